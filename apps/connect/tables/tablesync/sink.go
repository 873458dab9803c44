package tablesync

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"time"

	"github.com/troupe-broker/troupe/sdk/connect"
)

// sink gives the records of each topic to its follower.
type sink struct {
	task      *connect.SinkTask
	target    Target
	followers map[connect.Partition]*follower
	// requests wait for the next flush.
	requests []Request
	isEnding bool
	// pending counts the changes since the last commits.
	pending int64
}

// pendingMax bounds the changes that wait for a commit. The task bounds only the bytes of records,
// and a block can have a change in two bytes.
const pendingMax = 32 << 10

// OpenSink returns a sink that writes to a target. It closes the target, also after an error.
func OpenSink(ctx context.Context, t *connect.SinkTask, target Target) (connect.Sink, error) {
	s := &sink{task: t, target: target, followers: map[connect.Partition]*follower{}}
	if err := s.open(ctx); err != nil {
		_ = s.Close() // the first error is the cause
		return nil, err
	}
	return s, nil
}

// open asks the sources for their positions, since the last records of a topic may have expired.
func (s *sink) open(ctx context.Context) error {
	probe := rand.Text()
	s.requests = []Request{{Probe: probe}}
	for p, c := range s.task.Checkpoints {
		if p.Number != 0 {
			continue
		}
		f := &follower{topic: p.Topic, target: s.target, task: s.task,
			standing: standing{probe: probe, pendingFrom: -1}}
		s.followers[p] = f
		if json.Unmarshal([]byte(c.State), &f.note) != nil { // it is empty, or an ordinary note
			f.note = note{}
		}
		if err := f.reopen(ctx); err != nil {
			return err
		}
	}
	return s.task.PrepareTopic(ctx, s.requestTopic())
}

func (s *sink) requestTopic() connect.NewTopic {
	return connect.NewTopic{Name: RequestTopic(s.task.Group), Partitions: 1}
}

// Put implements [connect.Sink].
func (s *sink) Put(ctx context.Context, records []connect.Record) error {
	for i := range records {
		f := s.followers[records[i].From]
		if f == nil {
			continue
		}
		if err := f.contain(ctx, f.takeRecord(ctx, &records[i])); err != nil {
			return err
		}
		s.pending += countChanges(&records[i])
		if s.pending >= pendingMax {
			if err := s.commitAll(ctx); err != nil {
				return err
			}
		}
	}
	return nil
}

// commitAll stores changes ahead of the checkpoints, as a crash within a flush does too.
func (s *sink) commitAll(ctx context.Context) error {
	s.pending = 0
	for _, f := range s.followers {
		if err := f.contain(ctx, f.commit(ctx, false)); err != nil {
			return err
		}
	}
	return nil
}

// Finish implements [connect.Finisher].
func (s *sink) Finish(context.Context) error {
	s.isEnding = true
	return nil
}

// Flush implements [connect.Sink].
func (s *sink) Flush(ctx context.Context, checkpoints connect.Checkpoints) error {
	s.pending = 0
	now := time.Now()
	for p, f := range s.followers {
		if f.isQuiet(now) {
			continue
		}
		if err := f.contain(ctx, f.flush(ctx, s.isEnding)); err != nil {
			return err
		}
		if r, isDue := f.nextRequest(time.Now()); isDue {
			s.requests = append(s.requests, r)
		}
		c := checkpoints[p]
		c.State = string(mustJSON(f.note))
		if f.pendingFrom >= 0 {
			c.Next = f.pendingFrom
		}
		checkpoints[p] = c
		f.report(s.task.Report)
	}
	for _, r := range s.requests {
		if err := s.task.Publish(ctx, s.requestTopic(), []byte(r.Topic+r.Probe), mustJSON(r), nil); err != nil {
			return err
		}
	}
	s.requests = nil
	return nil
}

// Close implements [connect.Sink].
func (s *sink) Close() error {
	for _, f := range s.followers {
		f.closeTable()
	}
	return s.target.Close()
}
