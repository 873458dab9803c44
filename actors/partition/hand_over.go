package partition

import (
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/partition/replica"
	"github.com/troupe-broker/troupe/actors/stage"
)

// handOvers counts how often a leader has resigned for damage that no repair in place removes.
type handOvers struct {
	// last is when the replica last led with such damage.
	last  time.Time
	count int
	// known are the followers that have been in sync during these hand-overs.
	known []message.NodeID
}

const (
	// handOversMax ends the changes of leader if all replicas are damaged.
	handOversMax = 3
	// handOversExpiry is the time as a follower after which the count starts again.
	handOversExpiry = time.Minute

	damagedLeaderEvent = "leadership resigned: records are damaged here that another replica has"
)

// handsOver decides whether the leader resigns.
func (b *handOvers) handsOver(now time.Time, canResign bool) bool {
	if now.Sub(b.last) > handOversExpiry {
		*b = handOvers{}
	}
	b.last = now
	if !canResign || b.count >= handOversMax {
		return false
	}
	b.count++
	return true
}

// meet starts the count again when another follower is in sync, whose log may be whole.
func (b *handOvers) meet(followers []message.NodeID) {
	for _, node := range followers {
		if !slices.Contains(b.known, node) {
			b.known = append(b.known, node)
			b.count = min(b.count, 1) // so that the followers take turns at once
		}
	}
}

// passedOver returns the followers that must not succeed. After the first hand-over they take
// turns, or two damaged replicas would elect each other and never the intact one.
func (b *handOvers) passedOver(followers []message.NodeID) []message.NodeID {
	if b.count < 2 {
		return nil
	}
	turn := b.count % len(followers)
	return slices.Delete(slices.Sorted(slices.Values(followers)), turn, turn+1)
}

// resigns reports whether another replica should lead.
func (b *handOvers) resigns(c stage.Context, l localLog, r *replica.Replica) bool {
	isSelf := func(n message.NodeID) bool { return n == c.Self().Node }
	followers := slices.DeleteFunc(slices.Clone(l.leadership.ISR), isSelf)
	b.meet(followers)
	if !b.handsOver(c.Now(), len(followers) > 0 && c.Now().Sub(l.carried.resignedAt) >= diskFullRetryDelay) {
		return false
	}
	r.PassOver(b.passedOver(followers))
	return true
}

// yieldsToEligible reports whether it has made a follower the successor. After a restart of
// the whole cluster, the damage can keep every follower from joining the ISR.
func yieldsToEligible(c stage.Context, l localLog, r *replica.Replica, node message.NodeID) bool {
	isDue := c.Now().Sub(l.carried.resignedAt) >= diskFullRetryDelay
	if !isDue || !r.YieldTo(node) {
		return false
	}
	l.carried.resignedAt = c.Now()
	c.Log().Warn(damagedLeaderEvent, "topic", l.leadership.TopicName, "node", node)
	return true
}
