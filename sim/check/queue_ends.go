package check

import (
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/internal/protocol"
)

// Every job ends as done or as a dead letter with its reason. These functions decide whether one
// can have ended.

// reasons are those for which a job dies even without a dead-letter topic.
var reasons = []string{protocol.DeadRejected, protocol.DeadExhausted, protocol.DeadExpired, protocol.DeadCancelled,
	protocol.DeadPurged}

// letterReasons are the reasons that need a dead-letter topic.
var letterReasons = []string{protocol.DeadUnreadableTime, protocol.DeadDistantTime, protocol.DeadRetention}

// reads reports whether the group has to deliver a job.
func (g *ShareGroup) reads(j *Job) bool { return j != nil && (j.committed || !g.ReadCommitted) }

// isKept reports whether a job has stayed in the log for as long as the group needed it. Without a
// dead-letter topic only retention by time can be held back.
func (g *ShareGroup) isKept(j *Job) bool {
	t := j.Partition.Topic
	isHeld := g.HoldsRetention && t.RetentionBytes < 0 && !t.Compacted
	stays := !g.queue.removesJobs() || (j.inLog && !t.Compacted)
	return t == g.queue.Topic && (g.hasRemovalLetters(t) || isHeld || stays)
}

// hasRemovalLetters reports whether no job leaves a topic's log without its letter. Implied letters
// give way to compaction and to a full disk.
func (g *ShareGroup) hasRemovalLetters(t *Topic) bool {
	givesWay := g.Implied && (t.Compacted || g.queue.ReadsMayFail)
	return g.DeadLetters && !givesWay
}

func (f *fate) isFetchedAfter(at time.Duration) bool {
	return slices.ContainsFunc(f.deliveries, func(d *Delivery) bool { return d.fetch.sent > at })
}

// mayApply reports whether the acknowledgement can have taken effect within a time.
func (a *ack) mayApply(kind message.AckType, in timeSpan) bool {
	return a.Kind == kind && !a.refused && a.sent < in.to && a.answered >= in.from
}

// mayBeDead reports whether a job can have died within a time, for the reason in a letter.
func (g *ShareGroup) mayBeDead(j *Job, reason string, in timeSpan) bool {
	q, t := g.queue, j.Partition.Topic
	by := in.to + q.history.ClockAhead
	switch reason {
	case protocol.DeadRejected:
		return slices.ContainsFunc(g.fateOf(j).acks, func(a *ack) bool { return a.mayApply(message.AckReject, in) })
	case protocol.DeadExhausted:
		return g.failuresAtMost(j, in.to) >= g.DeliveryLimit
	case protocol.DeadExpired:
		return g.expiry(j) <= by
	case protocol.DeadCancelled:
		return g.commanded(protocol.CancelJob, j, in)
	case protocol.DeadPurged:
		return g.commanded(protocol.PurgeJobs, j, in)
	case protocol.DeadUnreadableTime:
		return g.due(j) == never
	case protocol.DeadDistantTime:
		return g.DelayMaxMillis > 0 && g.due(j) > q.sinceStart(j.timestamp+g.DelayMaxMillis)
	case protocol.DeadRetention:
		isOld := t.RetentionMillis >= 0 && q.sinceStart(j.timestamp+t.RetentionMillis) <= by
		return t.RetentionBytes >= 0 || (isOld && !g.HoldsRetention)
	}
	return false
}

// mayHaveEnded reports whether a job can have been accepted, discarded or dead within a time. With
// a dead-letter topic only the reasons of its letters count, unless it was discarded while dead.
func (g *ShareGroup) mayHaveEnded(j *Job, in timeSpan) bool {
	q, f := g.queue, g.fateOf(j)
	accepts := func(a *ack) bool {
		// A reset may reach back into records whose removal has been decided.
		isRemovedReplay := !j.inLog && g.mayHaveGoneBack(j.Partition)
		return a.mayApply(message.AckAccept, in) && (isRemovedReplay || !f.isFetchedAfter(a.answered))
	}
	discards := func(c *QueueCommand) bool { return c.Discard && c.mayHit(j, in) }
	if !g.isKept(j) || slices.ContainsFunc(f.acks, accepts) || slices.ContainsFunc(g.commands, discards) {
		return true
	}
	mayApply := func(reason string) bool { return g.mayBeDead(j, reason, in) }
	if !g.DeadLetters {
		return slices.ContainsFunc(reasons, mayApply)
	}
	discardsLetter := func(c *QueueCommand) bool {
		return c.Discard && c.Action != ResetOffsets && c.mayHit(j, timeSpan{in.from, never})
	}
	if len(f.letters) == 0 && slices.ContainsFunc(g.commands, discardsLetter) {
		return slices.ContainsFunc(reasons, mayApply) || slices.ContainsFunc(letterReasons, mayApply)
	}
	return slices.ContainsFunc(f.letters, func(l letter) bool {
		return q.sinceStart(l.Timestamp)+q.skew() >= in.from && g.mayBeDead(j, l.reason(), in)
	})
}

// checkFinished checks that each job of a log has ended in a way that the rules allow.
func (g *ShareGroup) checkFinished(log []*Job) {
	h := g.queue.history
	for _, j := range log {
		if g.reads(j) && !g.mayHaveEnded(j, timeSpan{g.reopened(j), h.Now()}) {
			f := g.fateOf(j)
			h.Fail(JobIsNotLost, "Group %s has finished %v after %d deliveries, %d acknowledgements and %d letters.",
				g.Name, j, len(f.deliveries), len(f.acks), len(f.letters))
			return
		}
	}
}
