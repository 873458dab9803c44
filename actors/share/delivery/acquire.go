package delivery

import (
	"slices"

	"github.com/troupe-broker/troupe/actors/message"
)

// Response collects the batches for the records that are acquired.
type Response interface {
	// Cover adds batches for the offsets from first up to next, or for the first of them. The result
	// is the range of offsets of the batches. If from is above first, the log lacks the offsets in
	// between, and nothing was added. ok is false if the response can take nothing more.
	Cover(first, next int64) (from, to int64, ok bool)
}

// CanAcquire reports whether a record that is no suspect is ready, and another lock is allowed.
func (q *Queue) CanAcquire() bool {
	return q.pages.sizes[ready] > q.pages.suspects && q.locks.len() < q.settings.LocksMax
}

// Acquire locks ready records for a session, the lowest offsets first. All have the highest
// priority that is ready, because clients process a response in the order of offsets.
func (q *Queue) Acquire(now int64, m *message.AcquireRecords, response Response) (ranges []message.AcquiredRange) {
	q.Advance(now)
	var one *lease
	priority, wanted := q.pages.topPriority(), int64(m.MaxRecords)
	interrupted := int64(0)
	// Ready records below roundTo are taken beyond those wanted, since their batch is sent anyway.
	for from, roundTo := int64(0), int64(0); (wanted > 0 || from < roundTo) && q.CanAcquire(); {
		s, found := q.pages.nextReady(priority, from)
		if !found || (q.isFailing(s) && one != nil) {
			break
		}
		first, free := s.offset(), int64(q.settings.LocksMax-q.locks.len())
		most := max(wanted, roundTo-first)
		if q.wasInterrupted(s) {
			most = min(most, interruptedMax-interrupted)
		}
		if most <= 0 {
			break
		}
		next := first + q.runLength(s, min(most, free))
		coveredFrom, coveredTo, ok := response.Cover(first, next)
		if !ok {
			break
		}
		if coveredFrom > first {
			from = min(coveredFrom, next)
			q.dropMissing(now, first, from)
			continue
		}
		if m.WholeBatches {
			roundTo = coveredTo
		}
		from = min(next, coveredTo)
		if one == nil {
			one = q.beginLease(now, m.Session)
		}
		ranges = q.lockRun(one, s, from, ranges)
		wanted = max(wanted-(from-first), 0)
		if q.wasInterrupted(s) {
			interrupted += from - first
		}
		if q.isFailing(s) {
			break
		}
	}
	q.placeUnblocked(now)
	return ranges
}

// interruptedMax is the most interrupted records of a partition in one response. The next crash
// makes them all suspects, and each suspect takes a fetch of its own.
const interruptedMax = 16

// wasInterrupted reports whether a queue's record is one crash away from being a suspect.
func (q *Queue) wasInterrupted(s slot) bool {
	return s.suspicion.get(s.i)+crashSuspicion >= isolationSuspicion && q.settings.IsQueue()
}

// isFailing reports whether a record has failed so often that it may be what kills its members. It
// is then delivered with fewer neighbours, so that they do not reach the delivery limit with it.
func (q *Queue) isFailing(s slot) bool {
	return int(s.failures.get(s.i)) >= min(max((q.settings.DeliveryLimit+1)/2, 2), q.settings.DeliveryLimit-1)
}

// runLength returns how many records from a ready one on can be delivered as one range: up to most
// that are ready with the same priority and the same history. Of failing ones it takes half, and a
// single one for the last delivery.
func (q *Queue) runLength(s slot, most int64) int64 {
	failures, failing := s.failures.get(s.i), q.isFailing(s)
	if int(failures) >= q.settings.DeliveryLimit-1 {
		return 1
	}
	n := int64(1)
	for ; n < most; n++ {
		other := q.pages.at(s.offset() + n)
		if !other.in(ready) || other.priority() != s.priority() || other.failures.get(other.i) != failures ||
			other.excused.get(other.i) != s.excused.get(s.i) || other.isSuspect() {
			break
		}
	}
	if failing {
		return max(n/2, 1)
	}
	return n
}

// lockRun locks the records from a slot up to next, and adds them to the ranges.
func (q *Queue) lockRun(one *lease, s slot, next int64, ranges []message.AcquiredRange) []message.AcquiredRange {
	one.offsets = slices.Grow(one.offsets, int(next-s.offset()))
	for offset := s.offset(); offset < next; offset++ {
		q.pages.remove(q.pages.at(offset), ready)
		q.locks.lock(offset, one)
	}
	q.headerDirty = true // the save proves that this leader is the last one
	count := s.deliveries() + 1
	if last := len(ranges) - 1; last >= 0 && ranges[last].Last+1 == s.offset() && ranges[last].DeliveryCount == count {
		ranges[last].Last = next - 1
		return ranges
	}
	return append(ranges, message.AcquiredRange{First: s.offset(), Last: next - 1, DeliveryCount: count})
}

// Return makes records ready again that a session has acquired and its client has never got.
func (q *Queue) Return(now int64, m *message.ReturnRecords) {
	for _, r := range m.Ranges {
		for offset := r.First; offset <= r.Last; offset++ {
			if one := q.locks.of(offset); one != nil && one.session == m.Session && one.phase != inquired {
				q.locks.unlock(offset)
				q.placeIfIndexed(now, q.pages.at(offset))
			}
		}
	}
	q.placeUnblocked(now)
}
