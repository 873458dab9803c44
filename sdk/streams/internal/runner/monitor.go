package runner

import (
	"context"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/internal/client/delay"
	"github.com/troupe-broker/troupe/sdk/streams/internal/task"
)

// monitorInterval is the time between two looks at the inputs' ends and at the restoring tasks.
const monitorInterval = 5 * time.Second

// watchEnds finds what the tasks do not report: an outage, and the growth of inputs that they do
// not fetch.
func (s *session) watchEnds(ctx context.Context) {
	for delay.For(ctx, monitorInterval) {
		if err := s.listEnds(ctx); ctx.Err() == nil {
			s.outage.set(err)
		}
	}
}

// listEnds raises the ends of the active tasks' inputs. It returns an error if one has no leader
// that responds.
func (s *session) listEnds(ctx context.Context) (err error) {
	ctx, cancel := context.WithTimeout(ctx, monitorInterval)
	defer cancel()
	ends, failure := kadm.NewClient(s.client.Kafka()).ListEndOffsets(ctx, s.plan.Inputs()...)
	if failure != nil && len(ends) == 0 {
		return fmt.Errorf("no broker answers: %w", failure)
	}
	roles := s.group.roles()
	s.mu.Lock()
	defer s.mu.Unlock()
	for id, w := range s.workers {
		for _, in := range w.part.Inputs {
			if !roles[id].active() || id.Partition >= s.layout.topics[in.Topic].Partitions {
				continue
			}
			switch end, listed := ends.Lookup(in.Topic, id.Partition); {
			case listed && end.Err == nil:
				w.progress.raiseEnd(in.Topic, end.Offset)
			case listed:
				err = fmt.Errorf("%s/%d: %w", in.Topic, id.Partition, end.Err)
			case failure != nil:
				err = fmt.Errorf("%s/%d: %w", in.Topic, id.Partition, failure)
			}
		}
	}
	return err
}

// logRestores logs the progress of tasks whose restoring takes long, and its end.
func (s *session) logRestores(ctx context.Context) {
	logged := map[task.ID]bool{}
	for delay.For(ctx, monitorInterval) {
		before := logged
		logged = map[task.ID]bool{}
		for _, t := range s.tasks() {
			switch elapsed := time.Since(t.began); {
			case t.Phase == Restoring && t.Restored < t.ToRestore && elapsed >= monitorInterval/2:
				logged[t.ID] = true
				s.log(kgo.LogLevelInfo, "a task is being restored", "task", t.ID, "role", t.Role, "percent", 100*t.Restored/t.ToRestore,
					"restored", t.Restored, "of", t.ToRestore, "elapsed", elapsed.Round(time.Second))
			case t.Phase == Running && before[t.ID]:
				s.log(kgo.LogLevelInfo, "a task is restored", "task", t.ID, "role", t.Role)
			}
		}
	}
}
