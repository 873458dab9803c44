package partition

import (
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/partition/replica"
	"github.com/troupe-broker/troupe/actors/stage"
)

// blockedLoad tracks a coordinator or schema registry that cannot load its state because of damage.
// A repair is impossible once the other replicas have compacted the range, but they have the state.
type blockedLoad struct {
	// The damage was reported from since to last.
	since, last time.Time
	handOvers   int
}

const (
	// handOverAfter is how long a repair may take before another replica should lead.
	handOverAfter = 3 * time.Second
	// handOversMax ends the changes of leader if all replicas are damaged.
	handOversMax = 3
	// blockedLoadExpiry is the time without a report after which the count starts again.
	blockedLoadExpiry = time.Minute
)

// handsOver notes a report of damage, and decides whether the leader resigns.
func (b *blockedLoad) handsOver(now time.Time, canResign bool) bool {
	if now.Sub(b.last) > blockedLoadExpiry {
		*b = blockedLoad{since: now}
	}
	b.last = now
	if !canResign || now.Sub(b.since) < handOverAfter || b.handOvers >= handOversMax {
		return false
	}
	b.handOvers++
	return true
}

// passedOver returns the followers that must not succeed. After the first hand-over they take
// turns, or two damaged replicas would elect each other and never the intact one.
func (b *blockedLoad) passedOver(followers []message.NodeID) []message.NodeID {
	if b.handOvers < 2 {
		return nil
	}
	turn := b.handOvers % len(followers)
	return slices.Delete(slices.Sorted(slices.Values(followers)), turn, turn+1)
}

// resigns notes a reader's report of damage, and reports whether another replica should lead.
func (b *blockedLoad) resigns(c stage.Context, l localLog, r *replica.Replica) bool {
	kind := c.Caller().Address.Kind
	loadsState := kind == message.KindCoordinator || kind == message.KindRegistry
	if !loadsState || !l.open || !r.Leads() {
		return false
	}
	isSelf := func(n message.NodeID) bool { return n == c.Self().Node }
	followers := slices.DeleteFunc(slices.Clone(l.leadership.ISR), isSelf)
	if !b.handsOver(c.Now(), len(followers) > 0 && c.Now().Sub(l.carried.resignedAt) >= diskFullRetryDelay) {
		return false
	}
	r.PassOver(b.passedOver(followers))
	return true
}
