package replica

import (
	"slices"

	"github.com/troupe-broker/troupe/actors/message"
)

// CanSpare reports whether writes go on without a follower. spansRacks reports whether some
// replicas meet min.insync.racks.
func (r *Replica) CanSpare(node message.NodeID, spansRacks func([]message.NodeID) bool) bool {
	rest := except(r.leadership.ISR, node)
	return len(rest) >= int(r.leadership.Config.MinInsyncReplicas) && spansRacks(rest)
}

// Release forgets the progress of a follower that is about to empty its log, so that it leaves the
// ISR. It reports whether the follower cannot be elected any more before its next fetch.
func (r *Replica) Release(node message.NodeID) bool {
	l, f := r.leadership, &r.followers[indexOf(r.followers, node)]
	// A proposal that adds the follower is repeated until it has an answer, and needs its progress.
	if !f.inMaximalISR || slices.Contains(l.ISR, node) {
		f.appended = unknown
		f.synced = unknown
		f.unavailable = true
	}
	return !f.inMaximalISR && !slices.Contains(l.ELR, node)
}

// HasCaughtUp reports whether this follower has synced all that was committed when it began to
// follow its leader.
func (r *Replica) HasCaughtUp() bool {
	return r.follows && r.leaderHighWatermark != unknown && r.durable >= r.firstLeaderHighWatermark
}
