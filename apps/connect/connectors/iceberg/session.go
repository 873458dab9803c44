package iceberg

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"time"

	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/catalog"
	"github.com/troupe-broker/troupe/internal/client/bounded"
	"github.com/troupe-broker/troupe/internal/client/delay"
	"github.com/troupe-broker/troupe/sdk/connect"
)

var outageBackoff = delay.Backoff{Min: 100 * time.Millisecond, Max: 10 * time.Second}

// session has what the tables of a task share.
type session struct {
	task    *connect.SinkTask
	options *options
	catalog catalog.Catalog
	places  places
	// names has the open tables by their UUIDs.
	names map[string]string
	// workers and run are those of each new [mark].
	workers, run string
	status       status
	buffer       bounded.Buffer
}

// newBuffer returns the size of the changes that a task keeps in memory, until ctx ends.
func newBuffer(ctx context.Context, c connect.Config) bounded.Buffer {
	return bounded.NewBuffer(ctx, c.Int(bufferSetting), c.Has(bufferSetting))
}

func newSession(ctx context.Context, t *connect.SinkTask) (*session, error) {
	o, err := newOptions(t.Config)
	if err := cmp.Or(err, o.checkTopics(t.Partitions)); err != nil {
		return nil, err
	}
	s := &session{task: t, options: o, places: places{}, workers: workersOf(t), run: rand.Text()[:10],
		status: status{task: t, missing: map[string]string{}}, names: map[string]string{},
		buffer: newBuffer(ctx, t.Config)}
	o.rules.Losses = t.Losses
	for p, c := range t.Checkpoints {
		s.places[p] = newPlace(c)
	}
	s.catalog, err = catalog.Open(&t.Task)
	return s, err
}

func (s *session) newMark(p connect.Partition, next int64, checksum uint32) mark {
	return mark{Topic: p.Topic, Partition: p.Number, Lineage: s.places[p].lineage, Next: next, Checksum: checksum,
		Workers: s.workers, Run: s.run}
}

// checkFence fails if another task has replaced this one. It commits one unchanged checkpoint.
func (s *session) checkFence(ctx context.Context) error {
	for p, at := range s.places {
		return s.task.Commit(ctx, connect.Checkpoints{p: at.checkpoint()})
	}
	return nil
}

// retry repeats an attempt during an outage, and after conflicts with other writers. The task reads
// no records meanwhile.
func (s *session) retry(ctx context.Context, attempt func() error) error {
	const conflictsMax, conflictPause = 50, 20 * time.Millisecond
	for outages, conflicts := 0, 0; ; {
		err := attempt()
		var pause time.Duration
		switch {
		case ctx.Err() == nil && connect.IsUnavailable(err):
			outages++
			pause = outageBackoff.After(outages)
			s.status.noteOutage(err)
		case errors.Is(err, catalog.ErrConflict) && conflicts < conflictsMax:
			conflicts++
			// The clock is the jitter that keeps tasks from colliding again.
			pause = time.Duration(time.Now().UnixNano()) % (time.Duration(conflicts) * conflictPause)
		default:
			s.status.noteOutage(nil)
			return err
		}
		if !delay.For(ctx, pause) {
			return err
		}
	}
}
