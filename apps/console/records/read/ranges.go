package read

import (
	"context"
	"errors"
)

// ErrNoRecord is the error for an offset without a record.
var ErrNoRecord = errors.New("there is no record at the offset")

// Get returns a record, which is valid until Release or Close. One of them precedes the next call.
func (t *Topic) Get(ctx context.Context, p *Partition, offset int64) (found *Record, err error) {
	if p.Err == nil && (offset < p.Start || offset >= t.end(p)) {
		return nil, ErrNoRecord
	}
	s := &span{Partition: p, first: offset, next: offset, end: offset + 1, ask: 1, pins: true, flush: func() {}}
	s.visit = func(r *Record) (bool, error) {
		found = new(*r)
		return false, nil
	}
	for ; !s.isDone(); s.trim() {
		if err := t.advance(ctx, s); err != nil {
			return nil, err
		}
	}
	switch {
	case found != nil:
		return found, nil
	case p.Err != nil:
		return nil, p.Err
	case len(t.Unread) > 0:
		return nil, t.Unread[0].Err
	}
	return nil, ErrNoRecord
}

// Release gives up the memory of the record that Get has returned.
func (t *Topic) Release() {
	t.pinned()
	t.isPinned = false
}

// KeepsOthersWaiting reports whether other readers wait for the memory of that record.
func (t *Topic) KeepsOthersWaiting() bool {
	return t.isPinned && t.limits.waiting[largeMemory].Load() > 0
}

// Each visits the records between two cursors, one partition after the other. If visit returns
// false, pause is called before the next record. Only pause may wait: other readers run meanwhile.
// It returns the number of offsets that were deleted before it reached them.
func (t *Topic) Each(ctx context.Context, low, high Cursor, visit func(*Record) (bool, error), pause func() error) (lost int64, err error) {
	for _, p := range t.Partitions {
		if low.offset(p.ID) == unknown {
			continue
		}
		s := &span{Partition: p, next: low.offset(p.ID), end: high.offset(p.ID), ask: fetchBytes, visit: visit, flush: func() {}}
		for !s.isDone() {
			before := s.next
			s.trim()
			lost += s.next - before
			if s.isDone() {
				break
			}
			if err := t.advance(ctx, s); err != nil {
				return lost, err
			}
			if err := pause(); err != nil {
				return lost, err
			}
		}
	}
	return lost, nil
}
