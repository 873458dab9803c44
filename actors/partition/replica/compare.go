package replica

import (
	"math"
	"slices"

	"github.com/troupe-broker/troupe/actors/message"
)

// questionsMax bounds how often a leader asks one follower whether its log continues the leader's.
const questionsMax = 8

// comparison keeps a log that may be an older copy from leading over a longer one. Nothing in a log
// shows that it is a copy, so every log counts as one from the start of its process until it has
// caught up with a leader, or has been compared with all its followers.
//
//	fetch of a longer log ─▶ question ─▶ fetch that confirms ─▶ ISR of that follower alone
//	                                  ─▶ the follower truncates: the logs have diverged
//
// Only a log that begins with all of the leader's may succeed it. A later epoch is no proof: the
// leader's last records may have been committed after that epoch, without a record of a newer one.
type comparison struct {
	// unproven: this log may be an older copy.
	unproven bool
	// impatient: followers outside of the ISR are no longer awaited in this leader epoch.
	impatient bool
	// hasSuccessor is set while the log of successor continues this leader's, or after YieldTo.
	hasSuccessor bool
	successor    message.NodeID
	// confirms is set while this follower's log continues that of a leader whose last epoch is
	// leaderLastEpoch.
	confirms        bool
	leaderLastEpoch int32
}

// Unproven reports whether this log may be an older copy.
func (r *Replica) Unproven() bool { return r.comparison.unproven }

// Doubt marks the log as one that may be an older copy. It is called before the log is opened.
func (r *Replica) Doubt() { r.comparison.unproven = !r.electedUncleanly() }

// electedUncleanly reports whether it was decided that this leader's log counts, whatever it lacks.
func (r *Replica) electedUncleanly() bool {
	return r.Leads() && r.leadership.UncleanEpoch > 0 && r.leadership.UncleanEpoch == r.leadership.LeaderEpoch
}

// restartComparison begins the comparison of a new leader epoch.
func (r *Replica) restartComparison() {
	r.comparison = comparison{unproven: r.comparison.unproven && !r.electedUncleanly()}
}

// Compares reports whether this leader waits for the logs of followers, or for its successor. It
// then appends and commits nothing.
func (r *Replica) Compares() bool {
	k := &r.comparison
	return k.unproven && (k.hasSuccessor || slices.ContainsFunc(r.followers, func(f follower) bool {
		return !f.compared && (!k.impatient || slices.Contains(r.leadership.ISR, f.node))
	}))
}

// EndPatience stops waiting for the followers outside of the ISR. One that comes later still
// succeeds this leader if nothing was appended meanwhile.
func (r *Replica) EndPatience() Effects {
	r.comparison.impatient = true
	return r.advance()
}

// Compare looks at a fetch before HandleFetch. A result that is not nil answers it instead: it asks
// whether the follower's log continues this one. A damaged log cannot say where its epochs end.
func (r *Replica) Compare(from message.NodeID, m *message.ReplicaFetch, log LogHistory, damaged bool) *message.ReplicaFetched {
	k := &r.comparison
	if !k.unproven || r.CheckFollower(from, m.LeaderEpoch) != message.OK {
		return nil
	}
	f := &r.followers[indexOf(r.followers, from)]
	last, _ := log.EpochEnd(math.MaxInt32)
	// Until the controller has decided, no longer log is truncated.
	if f.compared || damaged || !r.mayBeContinuedBy(m, last) || f.questions == questionsMax && !k.hasSuccessor {
		f.compared = true
		k.unproven = k.hasSuccessor || slices.ContainsFunc(r.followers, func(f follower) bool { return !f.compared })
		return nil
	}
	if !k.hasSuccessor {
		f.questions++
		k.successor = from
		k.hasSuccessor = (m.LastFetchedEpoch == last || last < 0) && m.SyncedEnd >= r.end && m.LogStart >= r.logStart
	}
	question := r.EmptyFetched(message.OffsetNotAvailable, r.logStart)
	question.DivergingEpoch = last
	question.DivergingEnd = r.end
	return question
}

// mayBeContinuedBy reports whether a follower's log may begin with all of this one, whose last
// epoch is last. Records that an unclean election has given up stay lost.
func (r *Replica) mayBeContinuedBy(m *message.ReplicaFetch, last int32) bool {
	givenUp := r.leadership.UncleanEpoch > max(last, 0)
	return m.LogEnd > r.end && m.LastFetchedEpoch >= last && (last >= 0 || r.end == 0) && !givenUp
}

// Successor returns the follower that should lead because its log continues this leader's.
func (r *Replica) Successor() (message.NodeID, bool) {
	return r.comparison.successor, r.comparison.hasSuccessor
}

// YieldTo makes a follower the successor if it is an eligible leader, and so has all committed
// records. It reports whether it has done so.
func (r *Replica) YieldTo(node message.NodeID) bool {
	if r.comparison.hasSuccessor || r.pendingISR.inFlight || !slices.Contains(r.leadership.ELR, node) {
		return false
	}
	r.comparison.hasSuccessor = true
	r.comparison.successor = node
	return true
}

// answerQuestion handles a leader's question. If this log continues the leader's, the next fetch
// names the leader's last epoch in place of its own.
func (r *Replica) answerQuestion(m *message.ReplicaFetched, log LogHistory) (Step, int64) {
	if m.DivergingEpoch < 0 {
		return Confirm, m.LogStart
	}
	switch epoch, end := log.EpochEnd(m.DivergingEpoch); {
	case epoch < 0: // it no longer knows, and the leader stops asking
		return BackOff, unknown
	case epoch != m.DivergingEpoch || end < m.DivergingEnd:
		return r.truncationPoint(m, log)
	}
	r.comparison.confirms = true
	r.comparison.leaderLastEpoch = m.DivergingEpoch
	return Confirm, m.LogStart
}

// CaughtUpTo takes the high watermark of an answer whose batches are appended. A log that has all
// that its leader has committed is no older copy.
func (r *Replica) CaughtUpTo(high int64) {
	if high != unknown && r.end >= high {
		r.comparison.unproven = false
	}
}
