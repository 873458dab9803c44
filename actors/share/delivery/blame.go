package delivery

import (
	"math"
	"slices"
)

// A delivery that ends without an acknowledgement is a failure only if its member had no other
// record. Otherwise it is excused, and adds to the record's suspicion.

const (
	// crashSuspicion is for a lost connection or an expired lock. stopSuspicion is for an orderly end,
	// because a worker may also close in order after its handler has thrown.
	crashSuspicion = 2
	stopSuspicion  = 1
	// From isolationSuspicion on, a record is a suspect, which is only delivered alone.
	isolationSuspicion = 4
	// suspicionMax is where excuses end, so that no record returns for ever.
	suspicionMax = 60

	// inquiryMillis is how long an Inquiry may take. Its record is excused after that.
	inquiryMillis = 10_000
	// crashSpreadMillis is how far apart two nodes may notice one crash.
	crashSpreadMillis = 2000
	// lossesMax is how many losses a queue remembers.
	lossesMax = 512
)

// loss is when a member's records were taken from it.
type loss struct {
	member string
	at     int64
}

// Inquiry asks whether a member that has lost its only record here had any in other partitions.
type Inquiry struct {
	Member string
	// Since is the time from which on records count that it has lost there.
	Since int64
	lease *lease
}

// Holds reports whether a member has records, or has lost some after a time.
func (q *Queue) Holds(member string, since int64) bool {
	return q.locks.heldBy(member) > 0 || q.hasLost(member, since)
}

func (q *Queue) hasLost(member string, since int64) bool {
	return slices.ContainsFunc(q.locks.losses, func(l loss) bool { return l.at > since && l.member == member })
}

func (q *Queue) noteLoss(now int64, member string) {
	all := slices.DeleteFunc(q.locks.losses, func(l loss) bool { return l.member == member })
	q.locks.losses = append(all[max(len(all)+1-lossesMax, 0):], loss{member, now})
}

// crashed ends a lease whose connection is lost or whose time is over. Losses in other partitions
// count from since on.
func (q *Queue) crashed(now int64, one *lease, since int64) {
	member := one.session.Member
	switch {
	case one.isolated:
		q.endCrashed(now, one, true)
	case one.accompanied || q.hasLost(member, one.began) || q.locks.heldBy(member) > 1:
		q.endCrashed(now, one, false)
	default:
		one.phase = inquired
		q.locks.endAt(one, now+inquiryMillis)
		q.locks.inquiries = append(q.locks.inquiries, Inquiry{Member: member, Since: since, lease: one})
	}
	q.noteLoss(now, member)
}

// NewInquiries returns those that have arisen since the last call. Judge ends each.
func (q *Queue) NewInquiries() []Inquiry {
	all := q.locks.inquiries
	q.locks.inquiries = nil
	return all
}

// Judge ends an inquiry. alone is set if the member is known to have had no other record.
func (q *Queue) Judge(now int64, i Inquiry, alone bool) {
	if i.lease.phase != inquired { // only its connection has ended so far
		i.lease.accompanied = !alone
		return
	}
	q.endCrashed(now, i.lease, alone)
	q.placeUnblocked(now)
}

func (q *Queue) endCrashed(now int64, one *lease, alone bool) {
	for offset := range q.locks.offsetsOf(one) {
		s := q.pages.at(offset)
		if !alone {
			q.suspect(now, s, crashSuspicion)
			continue
		}
		if !s.isSuspect() {
			s.suspicion.put(s.i, s.suspicion.get(s.i)+crashSuspicion)
		}
		q.fail(now, offset, true)
	}
}

// stopped ends a lease that has ended by an orderly stop of its member or its node.
func (q *Queue) stopped(now int64, one *lease) {
	for offset := range q.locks.offsetsOf(one) {
		q.suspect(now, q.pages.at(offset), stopSuspicion)
	}
	q.noteLoss(now, one.session.Member)
}

// suspect ends the delivery of a locked record that may or may not have stopped its member.
func (q *Queue) suspect(now int64, s slot, by uint8) {
	suspicion := s.suspicion.get(s.i)
	if suspicion >= suspicionMax {
		q.fail(now, s.offset(), false)
		return
	}
	s.suspicion.put(s.i, min(suspicion+by, suspicionMax))
	q.excuse(now, s)
}

// excuse ends the delivery of a locked record that has not failed.
func (q *Queue) excuse(now int64, s slot) {
	q.locks.unlock(s.offset())
	s.excused.put(s.i, min(s.excused.get(s.i), math.MaxUint8-1)+1)
	q.pages.markDirty(s.page)
	q.placeIfIndexed(now, s)
}
