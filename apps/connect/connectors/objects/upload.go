package objects

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"slices"
	"sync"

	"golang.org/x/sync/errgroup"

	"github.com/troupe-broker/troupe/apps/connect/connectors/objects/format"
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
		if err := valuesLast(ctx, objects, s.create); err != nil {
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
	uploads, ctx := errgroup.WithContext(ctx)
	uploads.SetLimit(uploadsMax)
	for _, o := range objects {
		uploads.Go(func() (err error) {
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
	return uploads.Wait()
}

// valuesLast is like each, but a reader that finds values also finds their keys and headers.
func valuesLast(ctx context.Context, objects []*object, write func(context.Context, *object) error) error {
	byPart := map[string][]*object{}
	for _, o := range objects {
		byPart[o.format.Part] = append(byPart[o.format.Part], o)
	}
	if err := each(ctx, append(byPart[format.Keys], byPart[format.Headers]...), write); err != nil {
		return err
	}
	return each(ctx, byPart[""], write)
}

// freeKeys renames the objects whose keys are taken: in the store, as by an earlier topic with the
// same name, or by another of them, as when a template names topics that routing has joined.
func (s *sink) freeKeys(ctx context.Context, objects []*object) error {
	var taken sync.Map
	err := each(ctx, objects, func(ctx context.Context, o *object) error {
		_, err := s.store.Stat(ctx, o.key)
		if errors.Is(err, fs.ErrNotExist) {
			return nil
		}
		taken.Store(o.key, true)
		return err
	})
	if err != nil {
		return err
	}
	for _, o := range objects {
		if _, isTaken := taken.Swap(o.key, true); isTaken {
			o.group.rename()
		}
	}
	return nil
}

// tagsOf returns nil unless objects are tagged.
func (s *sink) tagsOf(o *object) map[string]string {
	if s.tags == nil {
		return nil
	}
	return objectTags(o.first, o.last, o.buffer.Count(), s.tags)
}

func objectTags(first, last int64, count int, further map[string]string) map[string]string {
	tags := map[string]string{"startOffset": fmt.Sprint(first), "endOffset": fmt.Sprint(last), "recordCount": fmt.Sprint(count)}
	maps.Copy(tags, further)
	return tags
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
	err = s.store.Create(ctx, o.key, s.writer, data, s.tagsOf(o))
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
