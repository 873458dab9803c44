package check

import (
	"cmp"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors/message"
)

// lockedUntil returns the earliest time at which the lock of a delivery can have expired. It is
// -never if the member has acknowledged an earlier delivery of the job, and may have hit this one.
func (g *ShareGroup) lockedUntil(d *Delivery) time.Duration {
	lock := g.Lock() - g.queue.skew()
	until := d.fetch.sent + lock
	for _, a := range g.fateOf(d.Job).acks {
		switch {
		case a.mayHitInstead(d):
			return -never
		case a.of == d && a.Kind == message.AckRenew && a.confirmed && a.answered < until:
			until = a.sent + lock
		}
	}
	return max(until, g.keptAliveUntil(d))
}

// keptAliveUntil returns up to when the broker has to extend a lock. That ends with the session,
// and with an acknowledgement that fails.
func (g *ShareGroup) keptAliveUntil(d *Delivery) time.Duration {
	if g.KeepAliveMillis == 0 {
		return -never
	}
	s, skew := d.fetch.session, g.queue.skew()
	until := d.fetch.sent + time.Duration(g.KeepAliveMillis)*time.Millisecond - skew
	for _, r := range s.failedAcks {
		if r.sent >= d.fetch.sent {
			until = min(until, r.answered)
		}
	}
	return min(until, s.openUntil, s.member.aliveUntil(d.fetch.answered, g.queue.SessionTimeout-skew))
}

// keptByMemberUntil returns up to when a lock is kept alive even without its connection. That ends
// with a request which may show that the member no longer works on the job, and after three
// intervals without a connection or a heartbeat.
func (g *ShareGroup) keptByMemberUntil(d *Delivery) time.Duration {
	if g.KeepAliveMillis == 0 || g.lockedUntil(d) == -never {
		return -never
	}
	s, skew := d.fetch.session, g.queue.skew()
	until := d.fetch.sent + time.Duration(g.KeepAliveMillis)*time.Millisecond - skew
	isUnconfirmed := func(a *ack) bool { return !a.confirmed }
	for _, r := range g.requests {
		if r.session.member != s.member || r.session.node != s.node || r.sent < d.fetch.sent {
			continue
		}
		if r.session != s || r.Closes || slices.ContainsFunc(r.acks, isUnconfirmed) {
			until = min(until, r.sent)
			break
		}
	}
	silence := 3*g.queue.HeartbeatInterval - skew
	return min(until, g.givenBackAt(d), s.member.aliveUntil(s.openUntil+silence, silence),
		s.member.aliveUntil(d.fetch.answered, g.queue.SessionTimeout-skew))
}

// mayHitInstead reports whether the acknowledgement of another delivery can have been applied to d.
func (a *ack) mayHitInstead(d *Delivery) bool {
	if a.of == d || a.session.member != d.fetch.session.member || a.of.fetch.sent > d.fetch.answered {
		return false
	}
	return (a.ShareRequest != d.fetch && a.answered > d.fetch.sent) || (!a.confirmed && !a.refused)
}

// heldUntil returns the earliest time at which the member can have ceased to have the job.
func (g *ShareGroup) heldUntil(d *Delivery) time.Duration {
	return min(g.lockedUntil(d), d.fetch.session.openUntil, g.givenBackAt(d))
}

// givenBackAt returns when the member has sent its verdict on a delivery.
func (g *ShareGroup) givenBackAt(d *Delivery) time.Duration {
	until := never
	for _, a := range g.fateOf(d.Job).acks {
		if a.of == d && a.Kind != message.AckRenew {
			until = min(until, a.sent)
		}
	}
	return until
}

// metLock reports whether an acknowledgement has certainly arrived while its delivery had the lock.
// Any other may be confirmed only because the job has ended in another way.
func (g *ShareGroup) metLock(a *ack) bool {
	return a.session == a.of.fetch.session && a.answered < g.lockedUntil(a.of) && g.isKept(a.of.Job) &&
		a.of.leadership().is(a.leaderships[a.of.Partition.Index])
}

// survivesUntil returns up to when a delivery's lock lasts whichever node leads; -never if the
// rules do not promise that.
func (g *ShareGroup) survivesUntil(d *Delivery) time.Duration {
	if !g.queue.Calm || !g.IsQueue() || !g.isKept(d.Job) {
		return -never
	}
	m := d.fetch.session.member
	until := min(g.lockedUntil(d), d.fetch.sent+min(g.Lock(), detachedLock), m.leftAt)
	for _, at := range m.letGo {
		if at >= d.fetch.sent {
			until = min(until, at)
		}
	}
	// A member that has got the job back gives its verdict on the later delivery.
	for _, later := range g.fateOf(d.Job).deliveries {
		if g.mayHandBack(d.fetch, later) {
			until = min(until, g.givenBackAt(later))
		}
	}
	return until
}

// detachedLock is how long a lock outlasts its session at least, if the client cannot renew it.
const detachedLock = 2 * time.Second

// checkHolders compares two deliveries of a job. Within a leadership their counts give their order.
func (g *ShareGroup) checkHolders(d, other *Delivery) {
	h, same := g.queue.history, d.leadership().is(other.leadership())
	switch {
	case same && d.count == other.count:
		h.Fail(JobHasOneHolder, "Group %s: %v has the count of %v.", g.Name, other, d)
	case d.count < other.count && g.mayHandBack(d.fetch, other): // the holder is the same
	case same && d.count < other.count && other.fetch.answered < g.heldUntil(d):
		h.Fail(JobHasOneHolder, "Group %s: %v, although %v lasted until %v.", g.Name, other, d, g.heldUntil(d))
	case same && d.count < other.count && other.fetch.answered < g.keptByMemberUntil(d):
		h.Fail(MemberKeepsJob, "Group %s: %v, although %v lasted until %v.", g.Name, other, d, g.keptByMemberUntil(d))
	case d.fetch.answered < other.fetch.sent && other.fetch.answered < min(g.survivesUntil(d), g.givenBackAt(d)):
		h.Fail(LockSurvives, "Group %s: %v, although %v lasted until %v.", g.Name, other, d, g.survivesUntil(d))
	case d.fetch.answered < other.fetch.sent && other.count < d.count:
		h.Fail(DeliveriesCount, "Group %s: %v follows %v.", g.Name, other, d)
	}
}

// checkRefusals checks that each refusal of a request's acknowledgements for a partition has a
// reason: one of their locks may have ended.
func (g *ShareGroup) checkRefusals(r *ShareRequest) {
	for _, p := range g.queue.Topic.Partitions {
		i := slices.IndexFunc(r.acks, func(a *ack) bool { return a.refused && a.of.Partition == p })
		mayBeLate := func(a *ack) bool {
			return a.of.Partition == p && !g.metLock(a) && r.answered >= g.survivesUntil(a.of)
		}
		if i >= 0 && !g.mayHaveGoneBack(p) && !slices.ContainsFunc(r.acks, mayBeLate) {
			g.queue.history.Fail(JobHasOneHolder, "Group %s: the acknowledgement of %v was refused at %v.", g.Name, r.acks[i].of, r.answered)
		}
	}
}

// checkLockLimit counts the deliveries of a partition that were certainly held at the same time.
func (g *ShareGroup) checkLockLimit(deliveries []*Delivery) {
	type change struct {
		at time.Duration
		by int
		of *Delivery
	}
	var changes []change
	for _, d := range deliveries {
		if until := g.heldUntil(d); until > d.fetch.answered && d.leadership() != (Leadership{}) && g.isKept(d.Job) {
			changes = append(changes, change{d.fetch.answered, 1, d}, change{until, -1, d})
		}
	}
	slices.SortStableFunc(changes, func(a, b change) int { return cmp.Or(cmp.Compare(a.at, b.at), a.by-b.by) })
	held := map[Leadership]int{}
	for _, c := range changes {
		held[c.of.leadership()] += c.by
		if held[c.of.leadership()] > g.LocksMax {
			g.queue.history.Fail(LocksAreBounded, "Group %s: %v exceeds the limit of %d locks.", g.Name, c.of, g.LocksMax)
			return
		}
	}
}

// findUnseen finds the fetches whose response was lost, or was so late that their locks may have
// expired before it. A fetch that fails may have stored its locks all the same.
func (g *ShareGroup) findUnseen() {
	g.unseen = nil
	for _, r := range g.requests {
		if r.fetches && (r.hides || r.answered-r.sent >= g.Lock()-g.queue.skew()) {
			g.unseen = append(g.unseen, r)
		}
	}
}

// deliveriesAtMost returns how often a job can have been acquired by a time.
func (g *ShareGroup) deliveriesAtMost(j *Job, by time.Duration) int {
	n, _ := slices.BinarySearchFunc(g.unseen, by, func(r *ShareRequest, at time.Duration) int {
		return cmp.Compare(r.sent, at)
	})
	for _, d := range g.fateOf(j).deliveries {
		if d.fetch.sent < by {
			n++
		}
	}
	return n
}
