package delivery

import (
	"fmt"

	"github.com/troupe-broker/troupe/actors/message"
)

// Acknowledge applies a member's acknowledgements, or none of them if one is invalid. Offsets below
// the start offset are ignored.
func (q *Queue) Acknowledge(now int64, m *message.AcknowledgeRecords) message.Problem {
	q.Advance(now)
	if p := checkBatches(m.Batches); p.Code != message.OK {
		return p
	}
	start := q.Start()
	if p := q.checkLocks(m, start); p.Code != message.OK {
		q.dropRefused(now, m)
		return p
	}
	var renewed *lease
	for i := range m.Batches {
		b := &m.Batches[i]
		for offset, kind := range acknowledged(m.Batches[i:i+1], start) {
			switch s := q.pages.at(offset); kind {
			case message.AckAccept:
				q.finish(s)
			case message.AckGap: // the offset had a record when it was indexed
				q.countDeleted(now, 1)
				q.finish(s)
			case message.AckRelease:
				q.release(now, s, b, m.Closes)
			case message.AckReject:
				q.locks.unlock(offset)
				s.failures.put(s.i, s.failures.get(s.i)+1)
				q.kill(s, Rejected)
				q.noteError(s, b.Error)
			case message.AckRenew:
				if renewed == nil {
					renewed = q.beginRenewal(now, m, q.locks.of(offset))
				}
				q.locks.lock(offset, renewed)
			}
		}
	}
	q.headerDirty = true
	q.placeUnblocked(now)
	return message.Problem{}
}

// checkLocks refuses a request that names a record of which its member has no lock.
func (q *Queue) checkLocks(m *message.AcknowledgeRecords, start int64) message.Problem {
	for offset, kind := range acknowledged(m.Batches, start) {
		if one := q.locks.of(offset); one == nil || !one.takes(m) {
			return message.Problem{Code: message.InvalidRecordState,
				Message: fmt.Sprintf("The member has not acquired the record at offset %d.", offset)}
		}
		if kind == message.AckRenew && !q.settings.Renews {
			return message.Problem{Code: message.InvalidRecordState,
				Message: "The group's setting share.renew.acknowledge.enable is false."}
		}
	}
	return message.Problem{}
}

// release ends the delivery of a record that its member gives back. franz-go releases the records
// that it has fetched ahead in the request that closes its session.
func (q *Queue) release(now int64, s slot, b *message.AckBatch, closes bool) {
	switch {
	case b.Returned:
		q.excuse(now, s)
	case closes && b.Error == "":
		q.suspect(now, s, stopSuspicion)
	default:
		s.suspicion.put(s.i, 0) // its member has survived it
		q.fail(now, s.offset(), true)
		q.noteError(s, b.Error)
	}
}

// beginRenewal returns the lease that follows another one.
func (q *Queue) beginRenewal(now int64, m *message.AcknowledgeRecords, before *lease) *lease {
	one := q.beginLease(now, m.Session)
	one.renewed = true
	one.isolated = before.isolated
	if m.Relayed {
		one.blameless = true
		q.locks.detach(one)
	}
	return one
}

// checkBatches refuses batches that do not ascend, or whose types do not fit.
func checkBatches(batches []message.AckBatch) message.Problem {
	last := int64(-1)
	for _, b := range batches {
		if b.First <= last || b.Last < b.First {
			return message.Problem{Code: message.InvalidRequest, Message: "The acknowledged offsets must ascend."}
		}
		if n := int64(len(b.Types)); n == 0 || n > 1 && b.Last-b.First != n-1 {
			return message.Problem{Code: message.InvalidRequest, Message: "A batch needs one acknowledge type, or one for each offset."}
		}
		for _, kind := range b.Types {
			if kind < message.AckGap || kind > message.AckRenew {
				return message.Problem{Code: message.InvalidRequest, Message: fmt.Sprintf("The acknowledge type %d is unknown.", kind)}
			}
		}
		last = b.Last
	}
	return message.Problem{}
}

// acknowledged yields the offsets of valid batches from start on, with their types.
func acknowledged(batches []message.AckBatch, start int64) func(yield func(int64, message.AckType) bool) {
	return func(yield func(int64, message.AckType) bool) {
		for _, b := range batches {
			for offset := max(b.First, start); offset <= b.Last; offset++ {
				if !yield(offset, b.Types[min(offset-b.First, int64(len(b.Types)-1))]) {
					return
				}
			}
		}
	}
}

// fail ends the delivery of a locked record that has failed by its own fault.
func (q *Queue) fail(now, offset int64, backsOff bool) {
	q.locks.unlock(offset)
	s := q.pages.at(offset)
	failures := s.failures.get(s.i) + 1
	s.failures.put(s.i, failures)
	q.pages.markDirty(s.page)
	if int(failures) >= q.settings.DeliveryLimit {
		q.kill(s, Exhausted)
		return
	}
	due := int64(0)
	if backsOff && q.settings.BackoffMillis > 0 {
		due = later(now+1, q.backoff(failures)) // now is rounded down
	}
	s.due.put(s.i, due)
	q.placeIfIndexed(now, s)
}

// backoff returns the milliseconds that a record waits after so many failures.
func (q *Queue) backoff(failures uint8) int64 {
	wait := q.settings.BackoffMillis
	for range failures - 1 {
		wait = later(wait, wait)
	}
	if most := q.settings.BackoffMaxMillis; most > 0 {
		return min(wait, most)
	}
	return wait
}

// placeIfIndexed places a record that was locked. While the index is being built again, it may have
// to wait for that.
func (q *Queue) placeIfIndexed(now int64, s slot) {
	if s.offset() < q.indexed {
		q.place(now, s)
	}
}
