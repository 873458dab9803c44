package objects

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/internal/connect/objects/store"
	"github.com/troupe-broker/troupe/internal/connect/tabular"
	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// source lists a prefix, and reads the objects that it has no finished offset for.
type source struct {
	sourceOptions
	task  *connect.Task
	store store.Store
	known map[string]progress
	// waiting has the rest of the last listing, and current is being read or nil.
	waiting []store.Object
	current *reading
	// listings counts them, and the next is due at nextListing.
	listings    int
	nextListing time.Time
	listingTook time.Duration
	// rereads counts the objects that were read again from their starts.
	rereads int
}

func openSource(_ context.Context, t *connect.SourceTask) (connect.Source, error) {
	task := t.Task // the offsets need not stay in memory
	options, err := newSourceOptions(&task)
	if err != nil {
		return nil, err
	}
	s := &source{sourceOptions: options, task: &task, known: map[string]progress{}}
	for _, o := range t.Offsets {
		// No listing shows whether the other objects exist, so their offsets must stay.
		if key := keyOf(o.Partition); s.covers(key) {
			s.known[key] = progressOf(o.Position)
		}
	}
	s.store, err = store.Open(s.task)
	return s, err
}

// covers reports whether an object is for this task, under the present settings.
func (s *source) covers(key string) bool {
	return s.task.Owns(key) && strings.HasPrefix(key, s.prefix) && s.topicOf(key) != ""
}

func (s *source) Close() error {
	s.closeCurrent()
	return s.store.Close()
}

func (s *source) closeCurrent() {
	if s.current != nil {
		s.current.close()
		s.current = nil
	}
}

func (s *source) Poll(ctx context.Context) (b connect.Batch, err error) {
	for err == nil && len(b.Offsets) == 0 {
		switch {
		case s.current != nil:
			b, err = s.read(ctx)
		case len(s.waiting) > 0:
			o := s.waiting[0]
			s.waiting = s.waiting[1:]
			s.current = &reading{options: &s.sourceOptions, in: store.Reader{Store: s.store, Object: o}, earlier: s.known[o.Key]}
		default:
			b.Offsets, err = s.list(ctx)
		}
	}
	return b, err
}

// read returns a batch of the current object. It is empty if the object has changed meanwhile.
func (s *source) read(ctx context.Context) (connect.Batch, error) {
	r, key := s.current, s.current.in.Object.Key
	r.in.Context = ctx
	b, err := r.nextBatch(s.topicOf(key))
	if err != nil {
		s.closeCurrent()
	}
	_, isDoubt := errors.AsType[*tabular.LayoutError](err)
	switch {
	case errors.Is(r.in.Err, store.ErrChanged):
		s.task.Log.Warn("an object was replaced or deleted before it was read to its end", "key", key)
		return connect.Batch{}, nil
	case r.in.Err != nil:
		return connect.Batch{}, fmt.Errorf("reading %s: %w", text.Escape(key), r.in.Err)
	case ctx.Err() != nil:
		return connect.Batch{}, ctx.Err()
	case isDoubt:
		return connect.Batch{}, err
	case err != nil && err != io.EOF:
		b.Skipped = append(b.Skipped, err)
		r.fault = text.Clip(err.Error(), 300)
		r.faultSettings = s.settingsHash
	}
	if r.isReread {
		r.isReread = false
		s.reportReread(key, r.earlier.records)
	}
	if r.isContinued {
		r.isContinued = false
		s.task.Log.Info("a changed object begins with known records, which are not read again", "key", key, "records", r.earlier.records)
	}
	r.isDone = err != nil
	r.listing = s.listings
	s.known[key] = r.progress
	b.Offsets = []connect.Offset{r.offset(key)}
	return b, nil
}

// reportReread warns that the records of an object's earlier version may repeat.
func (s *source) reportReread(key string, records int64) {
	s.rereads++
	s.task.Log.Warn("a changed object is read again from its start, so records can repeat", "key", key, "earlier_records", records)
	s.task.Report("reread", text.Plural(s.rereads, "changed object")+", so records can repeat; the last is "+text.Escape(key))
}
