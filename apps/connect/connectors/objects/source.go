package objects

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/troupe-broker/troupe/apps/connect/connectors/objects/store"
	"github.com/troupe-broker/troupe/apps/connect/shared/tabular"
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
	waiting []listed
	current *reading
	// listings counts them, and the next is due at nextListing.
	listings    int
	nextListing time.Time
	listingTook time.Duration
	// rereads counts the objects that were read again from their starts.
	rereads int
	// skipped counts the rows and objects that behavior.on.error has skipped.
	skipped int
	// strays counts the objects of the last listing whose names give no place.
	strays int
	// loss fails the next Poll, after the records before it.
	loss error
}

func (v service) openSource(_ context.Context, t *connect.SourceTask) (connect.Source, error) {
	task := t.Task // the offsets need not stay in memory
	options, err := newSourceOptions(&task)
	if err != nil {
		return nil, err
	}
	s := &source{sourceOptions: options, task: &task, known: map[string]progress{}}
	for _, o := range t.Offsets {
		// No listing shows whether the other objects exist, so their offsets must stay.
		if key := keyOf(o.Partition); s.covers(s.placeOf(key)) {
			s.known[key] = progressOf(o.Position)
		}
	}
	s.store, err = v.open(s.task)
	return s, err
}

// covers reports whether an object is for this task, under the present settings.
func (s *source) covers(p place) bool {
	return p.topic != "" && s.task.Owns(p.sequence)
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
		case s.loss != nil:
			err = s.loss
		case s.current != nil:
			b, err = s.read(ctx)
		case len(s.waiting) > 0:
			o := s.waiting[0]
			s.waiting = s.waiting[1:]
			s.current = s.newReading(o)
		default:
			b.Offsets, err = s.list(ctx)
		}
	}
	return b, err
}

func (s *source) newReading(o listed) *reading {
	r := &reading{options: &s.sourceOptions, in: store.Reader{Store: s.store, Object: o.Object}, earlier: s.known[o.Key], part: o.part,
		record: connect.Record{Topic: o.topic, Partition: o.partition}, losses: s.task.Losses}
	if s.hasNameKeys {
		r.record.Key.Value = []byte(o.Key)
	}
	for _, c := range o.companions {
		r.companions = append(r.companions, s.newReading(c))
	}
	return r
}

// read returns a batch of the current object. It is empty if the object has changed meanwhile.
func (s *source) read(ctx context.Context) (connect.Batch, error) {
	r, key := s.current, s.current.in.Object.Key
	b, err := r.readBatch(ctx)
	if err != nil {
		s.closeCurrent()
	}
	_, isDoubt := errors.AsType[*tabular.LayoutError](err)
	_, isLoss := errors.AsType[*connect.LossError](err)
	switch {
	case errors.Is(r.in.Err, store.ErrChanged):
		s.task.Log.Warn("an object was replaced or deleted before it was read to its end", "key", key)
		return connect.Batch{}, nil
	case r.in.Err != nil:
		return connect.Batch{}, fmt.Errorf("reading %s: %w", text.Escape(key), r.in.Err)
	case ctx.Err() != nil:
		return connect.Batch{}, ctx.Err()
	case isDoubt, isLoss && len(b.Records) == 0:
		return connect.Batch{}, err
	case isLoss:
		s.loss = err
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
	r.isDone = err != nil && !isLoss
	r.listing = s.listings
	s.known[key] = r.progress
	b.Offsets = []connect.Offset{r.offset(key)}
	if s.logsBad && b.Skipped != nil {
		s.skipped += len(b.Skipped)
		s.task.Log.Warn("behavior.on.error skips unreadable rows or objects", "count", len(b.Skipped), "err", b.Skipped[0])
		s.task.Report("skipped", text.Count(s.skipped)+" by behavior.on.error; the last is in "+text.Escape(key))
		b.Skipped = nil
	}
	return b, nil
}

// reportReread warns that the records of an object's earlier version may repeat.
func (s *source) reportReread(key string, records int64) {
	s.rereads++
	s.task.Log.Warn("a changed object is read again from its start, so records can repeat", "key", key, "earlier_records", records)
	s.task.Report("reread", text.Plural(s.rereads, "changed object")+", so records can repeat; the last is "+text.Escape(key))
}
