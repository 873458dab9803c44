package check

import (
	"slices"
	"time"
)

// A job dies only of its own failures. These functions bound how many it has had.

// noticeTime is how long the nodes of a calm world may take to handle the end of a session.
const noticeTime = 100 * time.Millisecond

// failuresAtMost returns how many deliveries can have counted against a job by a time.
func (g *ShareGroup) failuresAtMost(j *Job, by time.Duration) (n int) {
	for _, r := range g.unseen {
		if r.sent < by && r.answered-r.sent >= g.Lock()-g.queue.skew() && !g.endExcuses(r.session, j, r.sent+g.Lock()) {
			n++
		}
	}
	for _, d := range g.fateOf(j).deliveries {
		if d.fetch.sent < by && !g.isExcused(d) {
			n++
		}
	}
	return n
}

// failuresAtLeast returns how many failures of a job were confirmed before a time.
func (g *ShareGroup) failuresAtLeast(j *Job, before time.Duration) (n int) {
	for _, a := range g.fateOf(j).acks {
		if a.fails() && a.confirmed && a.answered < before && g.metLock(a) {
			n++
		}
	}
	return n
}

// isExcused reports whether a delivery has certainly ended without a failure of its job.
func (g *ShareGroup) isExcused(d *Delivery) bool {
	s := d.fetch.session
	for _, a := range g.fateOf(d.Job).acks {
		switch {
		case a.of != d:
		case a.Returned && a.confirmed && g.metLock(a):
			return true
		case a.session != s, a.fails():
			return false
		}
	}
	isSameLeader := d.leadership().is(s.last.leaderships[d.Partition.Index])
	if s.end == SessionClosed && isSameLeader && s.endedAt < g.lockedUntil(d) {
		return true
	}
	return g.endExcuses(s, d.Job, g.lockedUntil(d)) || g.endedWithAnother(d)
}

// endExcuses reports whether a session has ended, before a job's lock did, by the orderly stop of
// its node or by a crash with another job.
func (g *ShareGroup) endExcuses(s *ShareSession, j *Job, lockedUntil time.Duration) bool {
	noticed := s.endedAt + noticeTime
	if !g.queue.Calm || noticed >= lockedUntil {
		return false
	}
	isAnother := func(d *Delivery) bool { return d.Job != j && noticed < g.lockedUntil(d) && g.isKept(d.Job) }
	return s.end == SessionLost ||
		(s.endedAt == s.member.leftAt && slices.ContainsFunc(s.member.crashedWith, isAnother))
}

// endedWithAnother reports whether a delivery came with a second one of its partition, and neither
// was acknowledged. Under any fault, both have then ended at the same moment.
func (g *ShareGroup) endedWithAnother(d *Delivery) bool {
	isUntouched := func(one *Delivery) bool {
		return g.lockedUntil(one) != -never && g.isKept(one.Job) &&
			!slices.ContainsFunc(g.fateOf(one.Job).acks, func(a *ack) bool { return a.of == one })
	}
	return isUntouched(d) && slices.ContainsFunc(d.fetch.deliveries, func(other *Delivery) bool {
		return other != d && other.Partition == d.Partition && isUntouched(other)
	})
}
