package objects

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"

	"golang.org/x/sync/errgroup"

	"github.com/troupe-broker/troupe/sdk/connect"
)

// uploadsMax bounds the objects that are encoded and written at once.
const uploadsMax = 8

// writeDue writes the due batches. All records before them are written, so the intent of one
// replaces the last of its partition.
func (s *sink) writeDue(ctx context.Context) error {
	var due []*partition
	var objects []*object
	for _, p := range s.partitions {
		if p.due != nil {
			due = append(due, p)
			objects = append(objects, p.due.objects...)
		}
	}
	for len(objects) > 0 {
		// A key must be free when it is committed: a later task takes an unmarked object for the batch's.
		if err := each(ctx, objects, s.freeKey); err != nil {
			return err
		}
		intents := connect.Checkpoints{}
		for _, p := range due {
			intents[p.Partition] = connect.Checkpoint{Next: p.due.first(), State: p.due.intent()}
		}
		if err := s.task.Commit(ctx, intents); err != nil {
			return err
		}
		if err := each(ctx, objects, s.create); err != nil {
			return err
		}
		objects = slices.DeleteFunc(objects, func(o *object) bool { return o.buffer == nil })
	}
	for _, p := range due {
		s.count(p.due.objects)
		s.bytes -= p.due.bytes
		p.due = nil
	}
	return nil
}

// each calls a function for some objects at once. Its error names the object.
func each(ctx context.Context, objects []*object, do func(context.Context, *object) error) error {
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(uploadsMax)
	for _, o := range objects {
		group.Go(func() (err error) {
			defer func() {
				if cause := recover(); cause != nil { // the framework guards only its own goroutine
					err = fmt.Errorf("panic: %v", cause)
				}
				if err != nil {
					err = fmt.Errorf("writing %s: %w", o.key, err)
				}
			}()
			return do(ctx, o)
		})
	}
	return group.Wait()
}

// freeKey adds a random suffix to a key that an object has, such as one of an earlier topic with
// the same name.
func (s *sink) freeKey(ctx context.Context, o *object) error {
	_, err := s.store.Stat(ctx, o.key)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err == nil {
		o.taken = cmp.Or(o.taken, o.key)
		o.key = withSuffix(o.taken, randomName())
	}
	return err
}

// count notes written objects for the status.
func (s *sink) count(objects []*object) {
	s.written += len(objects)
	for _, o := range objects {
		if o.taken != "" {
			s.renamed++
			s.task.Log.Warn("an older object has the name of a new one, and both are kept", "older", o.taken, "new", o.key)
		}
	}
}

// create writes an object and drops its buffer. The buffer stays if another writer has taken the
// key meanwhile.
func (s *sink) create(ctx context.Context, o *object) error {
	data, err := o.buffer.Encode()
	if err != nil {
		return err
	}
	err = s.store.Create(ctx, o.key, s.writer, data)
	isWritten := err == nil
	if errors.Is(err, fs.ErrExist) { // the response to a first request can have been lost
		isWritten, err = s.isOwn(ctx, o.key, data)
	}
	if isWritten {
		o.buffer = nil
	}
	return err
}

// isOwn reports whether an object has the sink's mark, or else no mark and the same content.
func (s *sink) isOwn(ctx context.Context, key string, data []byte) (bool, error) {
	if writer, err := s.store.Writer(ctx, key); err != nil || writer != "" {
		return writer == s.writer, err
	}
	o, err := s.store.Stat(ctx, key)
	if err != nil || o.Size != int64(len(data)) {
		return false, err
	}
	stored := make([]byte, len(data))
	if len(data) > 0 {
		err = s.store.ReadAt(ctx, o, stored, 0)
	}
	return err == nil && bytes.Equal(stored, data), err
}
