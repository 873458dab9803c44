package check

import (
	"slices"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/internal/protocol"
)

// checkDeliveries checks all that the group's members have got. After a reset or a loss of records
// the group has gone back, and only the rules for single deliveries hold.
func (g *ShareGroup) checkDeliveries() {
	q := g.queue
	byPartition := map[*Partition][]*Delivery{}
	for _, j := range q.jobs {
		for _, d := range g.fateOf(j).deliveries {
			g.checkDelivery(d)
			byPartition[j.Partition] = append(byPartition[j.Partition], d)
		}
	}
	for i, p := range q.Topic.Partitions {
		if g.mayHaveGoneBack(p) {
			continue
		}
		for _, d := range byPartition[p] {
			g.checkAgainstFate(d)
		}
		g.checkLockLimit(byPartition[p])
		g.checkKeyOrder(q.logs[i])
		g.checkPriorities(q.logs[i], byPartition[p])
	}
	for _, c := range g.commands {
		g.checkCommand(c)
	}
	for _, r := range g.requests {
		g.checkRefusals(r)
	}
}

// checkDelivery checks a delivery against its own record.
func (g *ShareGroup) checkDelivery(d *Delivery) {
	h, fetch := g.queue.history, d.fetch
	switch {
	case fetch.answered+h.ClockAhead < g.due(d.Job):
		h.Fail(JobIsNotEarly, "Group %s: %v is before its due time %v.", g.Name, d, g.due(d.Job))
	case fetch.sent-h.ClockBehind >= g.expiry(d.Job):
		h.Fail(ExpiredJobStays, "Group %s: %v is after its expiry at %v.", g.Name, d, g.expiry(d.Job))
	case g.ReadCommitted && d.Transactional && (fetch.answered < d.commitRequested || d.inLog && !d.committed):
		h.Fail(AbortedJobIsHidden, "Group %s: %v was not committed.", g.Name, d)
	case d.count < 1:
		h.Fail(DeliveriesCount, "Group %s: %v has no count.", g.Name, d)
	case fetch.paused:
		h.Fail(PauseHolds, "Group %s: %v.", g.Name, d)
	}
}

// checkAgainstFate checks a delivery against the other deliveries of its job, and their
// acknowledgements.
func (g *ShareGroup) checkAgainstFate(d *Delivery) {
	h, f := g.queue.history, g.fateOf(d.Job)
	for _, a := range f.acks {
		released := a.confirmed && a.Kind == message.AckRelease
		switch {
		case a.confirmed && a.ends() && a.answered < d.fetch.sent:
			h.Fail(FinishedJobStays, "Group %s: %v, although the end of %v was confirmed at %v.", g.Name, d, a.of, a.answered)
		case released && a.answered < d.fetch.sent && d.count <= a.of.count:
			h.Fail(DeliveriesCount, "Group %s: %v, although the release of %v was confirmed at %v.", g.Name, d, a.of, a.answered)
		case released && a.fails() && d.count > a.of.count && g.metLock(a):
			g.checkBackoff(d, a)
		}
	}
	for _, other := range f.deliveries {
		if other != d {
			g.checkHolders(d, other)
		}
	}
	if most := g.deliveriesAtMost(d.Job, d.fetch.answered); d.count > most {
		h.Fail(DeliveriesCount, "Group %s: %v, although at most %d fetches had it.", g.Name, d, most)
	}
	if failures := g.failuresAtLeast(d.Job, d.fetch.sent); failures >= g.DeliveryLimit {
		h.Fail(DeliveriesCount, "Group %s: %v follows %d failures.", g.Name, d, failures)
	}
}

// checkBackoff checks a delivery against an earlier failure of its job.
func (g *ShareGroup) checkBackoff(d *Delivery, a *ack) {
	wait := g.backoff(1 + g.failuresAtLeast(d.Job, a.sent))
	isEarly := d.fetch.answered+g.queue.skew() < a.sent+wait
	if isEarly && !g.commanded(protocol.RetryJobs, d.Job, timeSpan{a.sent, d.fetch.answered}) {
		g.queue.history.Fail(JobIsNotEarly, "Group %s: %v is within the backoff of %v after its release at %v.",
			g.Name, d, wait, a.sent)
	}
}

// checkKeyOrder compares the first delivery of each job with the earlier jobs of its key.
func (g *ShareGroup) checkKeyOrder(log []*Job) {
	// waitsFor has the last delivered job of each key, and those after it without a delivery.
	h, waitsFor := g.queue.history, map[string][]*Job{}
	for _, j := range log {
		if !g.reads(j) || !g.ordersKeyOf(j) {
			continue
		}
		key, deliveries := string(j.Key), g.fateOf(j).deliveries
		if len(deliveries) > 0 {
			first := deliveries[0]
			for _, before := range waitsFor[key] {
				at := first.fetch.answered
				if g.fateOf(before).isFetchedAfter(at) || !g.mayHaveEnded(before, timeSpan{-never, at}) {
					h.Fail(KeyOrderHolds, "Group %s: %v has overtaken %v.", g.Name, first, before)
				}
			}
			delete(waitsFor, key)
		}
		waitsFor[key] = append(waitsFor[key], j)
	}
}

// crashesOfSuspect is the number of crashes after which a job is delivered alone, and out of turn.
const crashesOfSuspect = 2

// checkPriorities looks for a job that was ready during a fetch and should have gone first. A job
// was never locked before if its first delivery has the count 1 and is in the same leadership.
func (g *ShareGroup) checkPriorities(log []*Job, deliveries []*Delivery) {
	h := g.queue.history
	for _, j := range log {
		if !g.reads(j) || g.ordersKeyOf(j) || len(g.fateOf(j).deliveries) == 0 {
			continue
		}
		first, due, priority := g.fateOf(j).deliveries[0], g.due(j)+h.ClockBehind, g.priority(j)
		for _, d := range deliveries {
			if first.count > 1 || d.fetch.answered >= first.fetch.sent || d.fetch.sent < due {
				continue
			}
			if d.count-1-g.failuresAtLeast(d.Job, d.fetch.answered) >= crashesOfSuspect {
				continue
			}
			passed := priority >= g.priority(d.Job) && j.offset < d.offset || priority > g.priority(d.Job) && g.wasVisible(j, d)
			if passed && first.leadership().is(d.leadership()) && !g.overlapsLostFetch(d.fetch) &&
				!g.mayBeHandedBack(d) {
				h.Fail(PriorityHolds, "Group %s: %v with priority %d has passed %v with priority %d.", g.Name, d, g.priority(d.Job), j, priority)
				return
			}
		}
	}
}

// overlapsLostFetch reports whether the node of a fetch had another one at the time that got no
// response. The jobs of that one were locked, and have returned without a count.
func (g *ShareGroup) overlapsLostFetch(r *ShareRequest) bool {
	return slices.ContainsFunc(g.unseen, func(lost *ShareRequest) bool {
		s := lost.session
		return lost.answered == never && s.node == r.session.node &&
			lost.sent < r.answered && r.sent < s.endedAt+noticeTime
	})
}

// wasVisible reports whether the leader had to index a job before it made a delivery. An open
// transaction may hide it, and a new leader's high watermark may be below it.
func (g *ShareGroup) wasVisible(j *Job, d *Delivery) bool {
	return j.acked < d.fetch.sent && j.ackedIn.is(d.leadership()) && !g.ReadCommitted && !g.queue.ReadsMayFail
}
