package polling

import (
	"slices"
	"time"
)

// startMargin covers the moment between the time that a transaction takes from the clock and its
// appearance in the database's list.
const startMargin = 50 * time.Millisecond

// horizon follows the open transactions. Its times are on the worker's clock.
type horizon struct {
	// at is a time before which only ended transactions have begun. It is zero if none is known.
	at time.Time
	// holder is the session whose transaction keeps at in the past, or empty.
	holder string

	// listed is a time before which each transaction has either ended or is in open.
	listed time.Time
	open   []hold
}

// hold is an open transaction that began after a time.
type hold struct {
	Transaction
	since time.Time
}

// margin returns the part of startMargin that a poll has to wait for. A transaction is in the list
// before it takes a counter, and a delay already keeps the bound in the past.
func (o *options) margin() time.Duration {
	if !o.usesTime {
		return 0
	}
	return min(max(startMargin-o.delay, 0), startMargin)
}

// advance takes the transactions that a listing has found. asked is a time before that listing.
func (h *horizon) advance(asked time.Time, margin time.Duration, found []Transaction) {
	known := make(map[string]time.Time, len(h.open))
	for _, old := range h.open {
		known[old.ID] = old.since
	}
	inherited := h.earliestGone(found)
	next := horizon{at: asked.Add(-margin), listed: asked.Add(-margin)}
	for _, t := range found {
		since, isKnown := known[t.ID]
		if !isKnown || t.ID == "" {
			since = h.listed
			if t.CanContinue {
				since = inherited
			}
			if began := asked.Add(-t.Age); t.HasAge && (since.IsZero() || began.Before(since)) {
				since = began
			}
		}
		next.open = append(next.open, hold{t, since})
		if since.Before(next.at) {
			next.at = since
			next.holder = t.Session
		}
	}
	*h = next
}

// earliestGone returns the earliest start of the work that a new transaction can continue.
func (h *horizon) earliestGone(found []Transaction) time.Time {
	earliest := h.listed
	for _, old := range h.open {
		if old.CanContinue || !old.since.Before(earliest) {
			continue
		}
		if old.ID == "" || !slices.ContainsFunc(found, func(t Transaction) bool { return t.ID == old.ID }) {
			earliest = old.since
		}
	}
	return earliest
}
