package partition

import (
	"time"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/partition/replica"
	"github.com/troupe-broker/troupe/actors/stage"
)

// rejoin keeps a follower out of the ISR while many replicas of its node are behind after a start.
//
// Those fill a small disk for half a minute, and one follower in the ISR is enough to make a
// producer wait for that disk. The follower copies as usual, but reports no synced records. That is
// always safe, since a leader only ever waits for a report. It ends as soon as the ISR needs it.
type rejoin struct {
	// isPending lasts from the node's start until the replica has caught up and may join.
	isPending bool
	// isInUse is set if it had records to replay or to copy. No producer waits for an idle replica.
	isInUse bool
	// isBehind is its entry in the node's ledger.
	isBehind bool
	// staysOut keeps the log open, for the report that the leader is owed at the end.
	staysOut bool
}

// checkRejoin is sent every rejoinPause to a follower that stays out.
type checkRejoin struct{}

const rejoinPause = 500 * time.Millisecond

// advance follows each message while the rejoin is pending. It returns true if the follower may
// join from now on, and has to report that.
func (j *rejoin) advance(c stage.Context, l localLog, r *replica.Replica, k *commits, timer *stage.Once) bool {
	node := &l.carried.Restart.Recovery
	_, stops := c.Message().(*stage.Stopping)
	follows := r.Follows() && !stops
	if isBehind := follows && (r.Unproven() || (j.isBehind && k.pending())); isBehind != j.isBehind {
		j.isBehind = isBehind
		node.SetBehind(isBehind, c.Now())
	}
	stayedOut := j.staysOut
	j.staysOut = follows && l.open && j.isInUse && isSpare(r) && node.IsCrowded(c.Now())
	j.isPending = r.Unproven() || j.isBehind || j.staysOut
	if j.staysOut {
		timer.Set(c, rejoinPause, &checkRejoin{})
	}
	return stayedOut && !j.staysOut && follows && l.open
}

// isSpare reports whether writes go on without a follower, and still have two copies.
func isSpare(r *replica.Replica) bool {
	return !r.InSync() && r.HasMinISR() && len(r.Leadership().ISR) > 1
}

// withhold takes the synced records out of a report. One before the leader's first answer keeps
// them, because a restarted leader compares the logs by it.
func (j *rejoin) withhold(m *message.ReplicaFetch) *message.ReplicaFetch {
	if j.staysOut && m.HighWatermark >= 0 {
		m.SyncedEnd = min(m.SyncedEnd, m.LogStart)
	}
	return m
}
