package log

import "time"

// freshPeriod is a quarter of the longest time for which an appended batch counts as fresh.
const freshPeriod = 15 * time.Second

// freshness knows which batches were appended so recently that readers get them from memory. A disk
// cannot have changed those.
type freshness struct {
	// The batches from mark on were appended since the time began, in Unix milliseconds. Those from
	// first on were appended at most two periods before it.
	first, mark, began int64
}

// appended notes the append of a batch.
func (f *freshness) appended(base int64, now time.Time) {
	switch age := time.Duration(now.UnixMilli()-f.began) * time.Millisecond; {
	case f.began == 0 || age < 0 || age >= 2*freshPeriod || base < f.mark:
		*f = freshness{first: base, mark: base, began: now.UnixMilli()}
	case age >= freshPeriod:
		*f = freshness{first: f.mark, mark: base, began: now.UnixMilli()}
	}
}

// IsFresh implements logview.InspectableView.
func (v *view) IsFresh(offset int64, now time.Time) bool {
	age := now.UnixMilli() - v.freshSince
	return v.freshSince > 0 && offset >= v.freshFrom && age >= 0 && age < 2*freshPeriod.Milliseconds()
}
