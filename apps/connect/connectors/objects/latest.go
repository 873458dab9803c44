package objects

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/apps/connect/connectors/objects/store"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// latestSink keeps the last record of each key in an object, which it replaces. Repeating records
// ends in the same objects, so it needs no intents.
type latestSink struct {
	sinkOptions
	task  *connect.SinkTask
	store store.Store
	// pending has the unwritten objects by key, and bytes is their memory.
	pending map[string]*object
	bytes   int
	// committed has the checkpoints of the last Flush.
	committed connect.Checkpoints
}

func (v service) openLatestSink(t *connect.SinkTask, options sinkOptions) (connect.Sink, error) {
	opened, err := v.open(&t.Task)
	return &latestSink{sinkOptions: options, task: t, store: opened, pending: map[string]*object{}, committed: t.Checkpoints}, err
}

func (s *latestSink) Close() error { return s.store.Close() }

func (s *latestSink) Put(ctx context.Context, records []connect.Record) (err error) {
	s.bufferBytes = s.buffer.Bytes()
	for i := 0; i < len(records) && err == nil; i++ {
		if loss := s.checkLosses(&s.task.Task, &records[i]); loss != nil {
			return connect.Stop(&records[i], loss)
		}
		if fault := s.add(&records[i]); fault != nil {
			err = s.task.Reject(ctx, &records[i], fault)
		} else if s.bytes > s.bufferBytes {
			err = s.writePending(ctx)
		}
	}
	return err
}

func (s *latestSink) add(r *connect.Record) error {
	at, err := s.layout.timeFor(r, time.Now())
	o := newObject(s.layout.stem(nil, r, at), s.formats[0])
	if err := cmp.Or(err, checkKey(o.key), store.CheckKey(s.store, o.key), o.buffer.Add(r)); err != nil {
		return err
	}
	s.pending[o.key] = o
	s.bytes += objectBytes + o.buffer.Size()
	return nil
}

func (s *latestSink) Flush(ctx context.Context, c connect.Checkpoints) error {
	err := s.writePending(ctx)
	for id, checkpoint := range c {
		checkpoint.State = "" // an intent from the time of another template
		c[id] = checkpoint
	}
	s.committed = maps.Clone(c)
	return err
}

func (s *latestSink) writePending(ctx context.Context) error {
	if len(s.pending) == 0 {
		return nil
	}
	// The commit fails for a fenced task, which would replace newer objects.
	if err := s.task.Commit(ctx, s.committed); err != nil {
		return err
	}
	objects := slices.Collect(maps.Values(s.pending))
	clear(s.pending)
	s.bytes = 0
	return each(ctx, objects, func(ctx context.Context, o *object) error {
		data, err := o.buffer.Encode()
		if err != nil {
			return err
		}
		return s.store.Replace(ctx, o.key, data)
	})
}
