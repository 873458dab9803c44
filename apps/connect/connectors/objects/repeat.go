package objects

import (
	"context"
	"errors"
	"io/fs"
	"slices"

	"github.com/troupe-broker/troupe/sdk/connect"
)

// repeat collects the records of an intent again, for those of its objects that are missing. An
// object that exists stays: compaction or retention may have left fewer records than it has.
type repeat struct {
	*batch
	// next is the run of the next record.
	next int
}

func (s *sink) openRepeat(ctx context.Context, state string) (*repeat, error) {
	b, err := parseIntent(state)
	if err != nil {
		return nil, err
	}
	return &repeat{batch: b}, each(ctx, b.objects, func(ctx context.Context, o *object) error {
		err := s.locate(ctx, o, b.writer)
		if o.isWritten {
			o.buffer = nil
		}
		return err
	})
}

// locate finds out whether an object of an intent is written. If another writer has taken its key,
// it gets one that all tasks derive alike from the intent.
func (s *sink) locate(ctx context.Context, o *object, writer string) (err error) {
	o.isWritten, err = s.store.Recover(ctx, o.key)
	if err != nil || !o.isWritten || writer == "" || o.taken != "" {
		return err
	}
	mark, err := s.store.Writer(ctx, o.key)
	if err != nil || mark == "" || mark == writer {
		return err
	}
	o.taken = o.key
	o.key = withSuffix(o.key, writer)
	return s.locate(ctx, o, writer)
}

// add adds a record before the end of the batch. One outside the runs was ignored or rejected when
// the batch was made. An error is the record's fault.
func (b *repeat) add(r *connect.Record) error {
	const remedy = "the settings have changed while its object was being written: restore them until the object exists"
	for b.runs[b.next].end <= r.Offset {
		b.next++
	}
	g := b.objects[b.runs[b.next].object].group
	switch {
	case r.Offset < b.runs[b.next].first:
		return nil
	case !g.fits(r):
		return errors.New(remedy)
	}
	if err := g.add(r); err != nil {
		return errors.Join(err, errors.New(remedy))
	}
	return nil
}

// endRepeat writes the repeated batch of a partition, if all of it is before an offset.
func (s *sink) endRepeat(ctx context.Context, p *partition, offset int64) error {
	if p.repeat == nil || offset < p.repeat.end() {
		return nil
	}
	missing := slices.DeleteFunc(p.repeat.objects, func(o *object) bool { return o.buffer == nil || o.buffer.Count() == 0 })
	writer := p.repeat.writer
	p.repeat = nil
	err := valuesLast(ctx, missing, func(ctx context.Context, o *object) error {
		data, err := o.buffer.Encode()
		for err == nil && !o.isWritten {
			err = s.store.Create(ctx, o.key, writer, data, s.tagsOf(o))
			if !errors.Is(err, fs.ErrExist) {
				break
			}
			err = s.locate(ctx, o, writer) // the fenced task has written it, or another connector
		}
		return err
	})
	if err == nil {
		s.count(missing)
	}
	return err
}
