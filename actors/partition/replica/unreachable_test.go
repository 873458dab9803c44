package replica

import (
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/message"
)

// TestAFollowerStaysInSyncOnceItsLinkIsBack checks the first append to a partition that was idle
// while the link to its follower was lost.
func TestAFollowerStaysInSyncOnceItsLinkIsBack(t *testing.T) {
	for name, c := range map[string]struct {
		after           time.Duration
		fetches, leaves bool
	}{
		"the link is lost":       {unreachableFor / 2, false, true},
		"the follower fetches":   {unreachableFor / 2, true, false},
		"the reports have ended": {unreachableFor, false, false},
	} {
		nodes, now := []message.NodeID{1, 2}, time.UnixMilli(0)
		r := New(1, &message.Leadership{Leader: 1, Replicas: nodes, ISR: nodes})
		r.Opened(0, 0, now)
		r.followers[0] = follower{node: 2, caughtUpAt: now}
		r.MarkUnreachable(2, now)
		now = now.Add(c.after)
		if c.fetches {
			r.followers[0].fetched(&message.ReplicaFetch{}, 0, false, now)
		}
		r.end = 1
		if proposal := r.ProposeISR(now, time.Minute); (proposal != nil) != c.leaves {
			t.Errorf("%s: the proposal is %+v", name, proposal)
		}
	}
}
