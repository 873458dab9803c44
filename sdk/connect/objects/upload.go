package objects

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"
	"sync/atomic"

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
	for count := len(objects); count > 0; count = len(objects) {
		// A key must be free when it is committed: a later task takes any object there for the batch's.
		if err := s.freeKeys(ctx, objects); err != nil {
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
		s.written += count - len(objects)
	}
	for _, p := range due {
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

// freeKeys gives a random suffix to each key that an object has, such as one of an earlier topic
// with the same name.
func (s *sink) freeKeys(ctx context.Context, objects []*object) error {
	var renamed atomic.Int64
	err := each(ctx, objects, func(ctx context.Context, o *object) error {
		_, err := s.store.Stat(ctx, o.key)
		if errors.Is(err, fs.ErrNotExist) {
			return nil
		}
		if err == nil {
			taken := o.key
			o.key = strings.TrimSuffix(taken, s.extension) + "+" + strings.ToLower(rand.Text()[:10]) + s.extension
			s.task.Log.Warn("an older object has the name of a new one, and both are kept", "older", taken, "new", o.key)
			renamed.Add(1)
		}
		return err
	})
	s.renamed += int(renamed.Load())
	return err
}

// create writes an object and drops its buffer. The buffer stays if another writer has taken the
// key meanwhile.
func (s *sink) create(ctx context.Context, o *object) error {
	data, err := o.buffer.Encode()
	if err != nil {
		return err
	}
	err = s.store.Create(ctx, o.key, data)
	isWritten := err == nil
	if errors.Is(err, fs.ErrExist) { // the response to a first request can have been lost
		isWritten, err = s.hasContent(ctx, o.key, data)
	}
	if isWritten {
		o.buffer = nil
	}
	return err
}

func (s *sink) hasContent(ctx context.Context, key string, data []byte) (bool, error) {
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
