package replica

import (
	"math"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors/message"
)

// pendingISR is the in-sync set that this leader has proposed since the last leadership record.
// While the proposal may still be granted, the high watermark waits for every replica in the
// present and in the proposed set: a replica that the controller has just added could be the next
// leader, and so could one that it has not removed yet.
type pendingISR struct {
	inFlight bool             // the controller has not answered
	added    []message.NodeID // proposed for the ISR, and not in it
	refused  bool             // the controller has refused the last proposal
}

// ISRLags reports whether a replica in the ISR does not have all records. The ISR is then checked
// again, at the latest after half of the permitted lag.
func (r *Replica) ISRLags() bool {
	return slices.ContainsFunc(r.followers, func(f follower) bool {
		return f.durableEnd(r.leadership.Config.Fsync) < r.end && slices.Contains(r.leadership.ISR, f.node)
	})
}

// ProposeISR returns the in-sync set that should be, or nil if it is the present one or a proposal
// is in flight.
//
// A follower is removed if it has not had all records for longer than lag
// (replica.lag.time.max.ms). It is added once it has everything that is committed, has reached the
// start of this leader's epoch, and has deleted what the leader has deleted. The leader stays in
// the set unless it must resign. The caller fills in the partition.
//
// The controller refuses a whole set for one follower that may not join, so no such follower is
// proposed. Otherwise a node that has stopped with all records would keep the others out for ever:
// below min.insync.replicas no write arrives that could make it late. The leader may learn of a
// fencing late, so after a refusal no follower is added while another has to be removed.
func (r *Replica) ProposeISR(now time.Time, lag time.Duration) *message.NewISR {
	set := r.leadership.ISR
	switch {
	case !r.Leads() || r.pendingISR.inFlight:
		return nil
	case r.comparison.hasSuccessor:
		r.pendingISR.inFlight = true
		r.resigned = true
		r.addToMaximalISR(&r.followers[indexOf(r.followers, r.comparison.successor)])
		return r.newISR([]message.NodeID{r.comparison.successor})
	// The controller elects another of them, or has done so.
	case (r.mustResign || r.resigned) && len(set) > 1:
		r.pendingISR.inFlight = true
		r.mustResign = false
		r.resigned = true
		return r.newISR(r.successors(except(set, r.self)))
	case r.openedEnd == math.MaxInt64: // before the log is open no follower can lag
		return nil
	}
	onlyRemove := r.pendingISR.refused &&
		slices.ContainsFunc(r.followers, func(f follower) bool { return r.isrChange(&f, now, lag) == removeFromISR })
	for i := range r.followers {
		switch f := &r.followers[i]; r.isrChange(f, now, lag) {
		case removeFromISR:
			set = except(set, f.node)
		case addToISR:
			if !onlyRemove {
				set = append(slices.Clip(set), f.node)
				r.addToMaximalISR(f)
			}
		}
	}
	if slices.Equal(set, r.leadership.ISR) {
		return nil
	}
	r.pendingISR.inFlight = true
	return r.newISR(set)
}

func (r *Replica) newISR(set []message.NodeID) *message.NewISR {
	return &message.NewISR{LeaderEpoch: r.leadership.LeaderEpoch, PartitionEpoch: r.leadership.PartitionEpoch, ISR: set}
}

func except(set []message.NodeID, node message.NodeID) []message.NodeID {
	return slices.DeleteFunc(slices.Clone(set), func(n message.NodeID) bool { return n == node })
}

// MarkUnavailable reports that a node's replica cannot copy the next records, because its disk is
// full. The leader does not wait for such a follower until it has more records than before. If the
// node is this one and it leads, another replica in the ISR should lead.
func (r *Replica) MarkUnavailable(node message.NodeID) {
	if node == r.self {
		r.mustResign = r.Leads() && len(r.leadership.ISR) > 1
	} else if i := indexOf(r.followers, node); i >= 0 {
		f := &r.followers[i]
		f.unavailable = true
		f.mustReach = max(f.mustReach, f.appended+1)
	}
}

// unreachableFor is how long a report of a lost link counts. The broker actor repeats it twice in
// that time, and a follower that rests sends no fetch when the link returns.
const unreachableFor = time.Second

// MarkUnreachable reports that this node has no link to another. The leader does not wait for that
// follower until it fetches, or the reports end.
func (r *Replica) MarkUnreachable(node message.NodeID, now time.Time) {
	if i := indexOf(r.followers, node); i >= 0 {
		f := &r.followers[i]
		f.unreachableUntil = now.Add(unreachableFor)
		f.mustReach = max(f.mustReach, f.appended+1)
	}
}

// The changes of the ISR that a follower's progress can call for.
const (
	noChange = iota
	removeFromISR
	addToISR
)

func (r *Replica) isrChange(f *follower, now time.Time, lag time.Duration) int {
	durable := f.durableEnd(r.leadership.Config.Fsync)
	late := durable < r.end && now.Sub(f.caughtUpAt) > lag
	cannotCopy := f.unavailable || now.Before(f.unreachableUntil)
	switch in := slices.Contains(r.leadership.ISR, f.node); {
	case in && (late || (cannotCopy && durable < r.end)):
		return removeFromISR
	case !in && !f.inMaximalISR && slices.Contains(r.leadership.KeptOut, f.node):
	case !in && !f.inMaximalISR && durable < min(f.mustReach, r.end):
	case !in && durable >= max(r.maybeCommittedEnd(), r.epochStart) && f.logStart >= r.logStart && !late:
		return addToISR
	// A proposed follower holds back the high watermark until the controller answers, so the
	// proposal is repeated even if the follower is late by now.
	case !in && f.inMaximalISR && durable >= max(r.maybeCommittedEnd(), r.epochStart):
		return addToISR
	}
	return noChange
}

// OnProbation reports whether this node is on probation.
func (r *Replica) OnProbation() bool { return slices.Contains(r.leadership.OnProbation, r.self) }

// maybeCommittedEnd is the end of what may be committed. While the high watermark is unknown, that
// is everything that was in the log when it was opened.
func (r *Replica) maybeCommittedEnd() int64 {
	if r.highWatermark == unknown {
		return r.openedEnd
	}
	return r.highWatermark
}

// addToMaximalISR lets a follower hold back the high watermark from now on.
func (r *Replica) addToMaximalISR(f *follower) {
	f.inMaximalISR = true
	if !slices.Contains(r.pendingISR.added, f.node) {
		r.pendingISR.added = append(r.pendingISR.added, f.node)
	}
}

// RestorePendingISR restores the proposal of an earlier instance of this leader, whose outcome is
// unknown.
func (r *Replica) RestorePendingISR(proposed *message.NewISR) {
	if !r.Leads() || proposed == nil || proposed.LeaderEpoch != r.leadership.LeaderEpoch || proposed.PartitionEpoch != r.leadership.PartitionEpoch {
		return
	}
	r.resigned = !slices.Contains(proposed.ISR, r.self)
	mayYield := r.comparison.unproven || slices.Contains(r.leadership.ELR, proposed.ISR[0])
	r.comparison.hasSuccessor = mayYield && r.resigned && len(proposed.ISR) == 1
	r.comparison.successor = proposed.ISR[0]
	for i := range r.followers {
		if f := &r.followers[i]; !f.inMaximalISR && slices.Contains(proposed.ISR, f.node) {
			r.addToMaximalISR(f)
		}
	}
}

// ISRUnanswered reports that the outcome of the proposal is unknown. It may be repeated, and it may
// still be granted. A leader that has resigned repeats it until it gets an answer.
func (r *Replica) ISRUnanswered() { r.pendingISR.inFlight = false }

// ISRRefused reports that the proposal was refused for good. The high watermark no longer waits for
// the proposed followers.
func (r *Replica) ISRRefused() Effects {
	r.pendingISR = pendingISR{refused: true}
	r.resigned = false
	r.comparison.hasSuccessor = false
	for i := range r.followers {
		r.followers[i].inMaximalISR = slices.Contains(r.leadership.ISR, r.followers[i].node)
	}
	return r.advance()
}
