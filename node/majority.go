package node

import (
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
)

// describeQuorumTimeout bounds the request for the voters. Without a leader, this node's own
// controller answers it at once.
const describeQuorumTimeout = 250 * time.Millisecond

// missingMajority names the voters that this node does not reach, if the others are no majority.
// During a start it names any that are missing, since one that is reached may have lost its data.
// Otherwise it returns the empty string.
func (n *Node) missingMajority() string {
	s := n.published.Load()
	if s == nil || n.closing.Load() {
		return ""
	}
	answer := make(chan any, 1)
	s.Ask(message.ControllerAt(s.Node()), &message.DescribeQuorum{}, describeQuorumTimeout, func(a any) { answer <- a })
	select {
	case a := <-answer:
		if d, ok := a.(*message.QuorumDescribed); ok && d.Leader == message.NoNode && n.peers != nil {
			return describeMissing(d.Voters, append(n.peers.Peers(), s.Node()), n.currentImage() == nil)
		}
	case <-n.closed:
	}
	return ""
}

// voidLease is the lease that a node had when a majority was last missing.
//
// Only a controller's answer makes the node ready again: it renews the lease. Otherwise voters that
// return with empty disks would make the survivor ready for the rest of its lease, and the
// Kubernetes operator would refuse the recovery as needless.
type voidLease struct{ end atomic.Pointer[time.Time] }

// check voids the image's lease if a majority is missing, and then names the missing voters.
func (v *voidLease) check(img *image.Image, missingMajority func() string) (missing string) {
	if img.Leader == message.NoNode {
		missing = missingMajority()
	}
	if missing != "" {
		v.end.Store(new(img.LeaseEnd))
	}
	return missing
}

// covers reports whether the image still has that lease.
func (v *voidLease) covers(img *image.Image) bool {
	end := v.end.Load()
	return end != nil && !end.IsZero() && end.Equal(img.LeaseEnd)
}

func describeMissing(voters []message.QuorumMember, reached []message.NodeID, isStarting bool) string {
	var missing []message.NodeID
	for _, v := range voters {
		if !slices.Contains(reached, v.Node) {
			missing = append(missing, v.Node)
		}
	}
	if len(voters) == 0 && len(reached) == 1 {
		return "no other node of the cluster is reached"
	}
	slices.Sort(missing)
	switch {
	case len(missing) > 0 && 2*len(missing) >= len(voters):
		return fmt.Sprintf("%d of %d voters are missing: %s", len(missing), len(voters), image.NodeNames(missing))
	case len(missing) > 0 && isStarting:
		return fmt.Sprintf("no controller is elected without %s, and a voter that has lost its data does not count",
			image.NodeNames(missing))
	}
	return ""
}
