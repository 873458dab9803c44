package delivery

import (
	"iter"

	"github.com/troupe-broker/troupe/actors/message"
)

// backingOff yields the records that wait after a failure, also those that are not indexed yet.
func (q *Queue) backingOff(now int64) iter.Seq[slot] {
	return func(yield func(slot) bool) {
		for _, p := range q.pages.list {
			if p.failures.bytes() == 0 {
				continue
			}
			for s := range p.live() {
				if s.failures.get(s.i) > 0 && s.due.get(s.i) > now && !yield(s) {
					return
				}
			}
		}
	}
}

// Retry ends the backoff of one record or of all, and returns their number.
func (q *Queue) Retry(now int64, m *message.ChangeShare) (n int64) {
	for s := range q.backingOff(now) {
		if m.Action == message.RetryRecord && s.offset() != m.Offset {
			continue
		}
		n++
		if !m.DryRun {
			q.endBackoffAt(now, s, 0)
		}
	}
	q.placeUnblocked(now)
	return n
}

// shortenBackoffs lets no record wait for longer than if it failed now. It works once for each
// change of the settings, and once after a restore.
func (q *Queue) shortenBackoffs(now int64) {
	if q.backoffsFit {
		return
	}
	q.backoffsFit = true
	for s := range q.backingOff(now) {
		if due := later(now+1, q.backoff(s.failures.get(s.i))); due < s.due.get(s.i) {
			q.endBackoffAt(now, s, due)
		}
	}
}

func (q *Queue) endBackoffAt(now int64, s slot, due int64) {
	s.due.put(s.i, due)
	q.pages.markDirty(s.page)
	if s.in(delayed) {
		q.withdraw(s)
		q.place(now, s)
	}
}
