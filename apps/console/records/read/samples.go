package read

import (
	"context"
	"math"
	"slices"
	"time"
)

const (
	// sampleOffsets is the length of a sample, and samplePatience the time for all of them.
	sampleOffsets  = 200
	samplePatience = 1500 * time.Millisecond
)

// AfterOlder moves a cursor from AtTime past the later records that are not newer than the time.
// Brokers stop at the first newer record, even if it is a single one with a wrong timestamp. This
// searches the rest with samples, and reports whether timestamps are out of order or time ran out.
func (t *Topic) AfterOlder(ctx context.Context, listed Cursor, at time.Time) (low Cursor, isUnsure bool, err error) {
	defer func(unread []Unread, count int) { // the samples are no part of the page
		t.Unread = unread
		t.UnreadCount = count
	}(t.Unread, t.UnreadCount)
	// The last older record of a partition lies before low, or between low and high.
	end := t.At(math.MaxInt64)
	low, high := listed.Or(t.newCursor()), t.At(math.MaxInt64)
	for deadline := time.Now().Add(samplePatience); t.Between(low, high) > 0; {
		from, to := t.nextSamples(listed, low, high)
		before := slices.Clone(low.offsets)
		scan := NewScan(t, Search[struct{}]{From: from, To: to, Limit: 1, Match: func(r *Record) (bool, error) {
			if r.Timestamp <= at.UnixMilli() {
				low.offsets[r.Partition] = r.Offset + 1
				isUnsure = true
			}
			return false, nil
		}})
		for !scan.IsDone() {
			if _, err := scan.Step(ctx); err != nil || time.Now().After(deadline) {
				return low, true, err
			}
		}
		for id, offset := range from.offsets {
			if offset != unknown && low.offsets[id] == before[id] {
				high.offsets[id] = offset
			} else if offset != unknown { // one more sample follows the record
				high.offsets[id] = max(high.offsets[id], min(low.offsets[id]+sampleOffsets, end.offset(int32(id))))
			}
		}
	}
	return low, isUnsure, nil
}

// nextSamples returns a sample of each partition between two cursors. It lies near the lower one
// until that has moved, since few samples then suffice for a partition in order.
func (t *Topic) nextSamples(listed, low, high Cursor) (from, to Cursor) {
	from, to = t.newCursor(), t.newCursor()
	for _, p := range t.Partitions {
		start := low.offset(p.ID)
		rest := high.offset(p.ID) - start
		switch {
		case start == unknown || rest <= 0 || p.Err != nil:
			continue
		case rest <= sampleOffsets:
		case start == listed.offset(p.ID):
			start += rest / 16
		default:
			start += rest / 2
		}
		from.offsets[p.ID] = start
		to.offsets[p.ID] = start + sampleOffsets
	}
	return from, to
}

// MayHaveRecords reports false if a short search finds only markers and aborted records between two
// cursors.
func (t *Topic) MayHaveRecords(ctx context.Context, from, to Cursor, backward bool) (found bool) {
	if !t.HasTransactions {
		return true
	}
	scan := NewScan(t, Search[struct{}]{From: from, To: to, Backward: backward, Limit: 1, Match: func(*Record) (bool, error) {
		found = true
		return false, nil
	}})
	for began := time.Now(); !found && !scan.IsDone(); {
		if _, err := scan.Step(ctx); err != nil || !scan.IsDone() && time.Since(began) > samplePatience {
			return true
		}
	}
	return found
}
