package sim

import (
	"fmt"
	"slices"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/persistence/logview"
	"github.com/troupe-broker/troupe/sim/check"
)

// partitionCopy is one node's copy of a partition.
type partitionCopy struct {
	node message.NodeID
	of   *check.Partition
}

// hasIntactCopy reports whether another in-sync node has everything committed up to an offset on an
// undamaged disk. Damage on this node must then be repaired.
func (o *clusterChecker) hasIntactCopy(node message.NodeID, of *check.Partition, next int64) bool {
	if o.damagedNode != 0 && o.damagedNode != node || !of.Topic.Fsync {
		return false
	}
	for _, h := range o.trial.hosts {
		if h.ID == node || !h.Up() || h.diskFailed || h.Image() == nil {
			continue
		}
		_, p := h.Image().Partition(of.ID())
		if p != nil && slices.Contains(p.ISR, h.ID) && o.bounds(h.ID, of).HighWatermark >= next {
			o.damagedNode = node
			return true
		}
	}
	return false
}

// checkRelease checks that a leader lets no follower empty its log that can still be elected.
func (o *clusterChecker) checkRelease(l stage.Envelope, m *message.RepairFetched) {
	if m.Code != message.OK || len(m.Batches) > 0 {
		return
	}
	o.compareImages()
	_, p := o.newestImage.Partition(l.From.Partition)
	if node := l.To.Node; p != nil && p.Leader == l.From.Node && (p.InSync(node) || slices.Contains(p.ELR, node)) {
		o.trial.history.Fail(check.EligibleKeepsLog, "%v lets node %d start over, and the ISR is %v.", l.From, node, p.ISR)
	}
}

// unrepaired returns which damaged copy of a partition is not repaired yet; empty if none.
func (o *clusterChecker) unrepaired(p *image.Partition, of *check.Partition) string {
	if !of.HasDamage() || len(p.Replicas) < 2 {
		return ""
	}
	for _, node := range p.Replicas {
		one := partitionCopy{node, of}
		if o.repaired[one] {
			continue
		}
		if what := o.findDamage(one); what != "" {
			return what
		}
		// Below DamagedTo the copy does not show all of the damaged range yet.
		o.repaired[one] = o.bounds(node, of).HighWatermark >= of.DamagedTo()
	}
	return ""
}

// findDamage reads a copy as a consumer near it does. It has an idle log opened, and reports damage
// to the partition.
func (o *clusterChecker) findDamage(one partitionCopy) string {
	h, to := o.trial.hosts[one.node-1], message.PartitionAt(one.node, one.of.ID())
	view, readable := h.View(one.of.ID()).(logview.InspectableView)
	if !readable {
		h.Stage.Send(to, &message.WatchLog{HighWatermark: -1})
		return fmt.Sprintf("%s on node %d publishes no view", one.of, one.node)
	}
	b := view.Bounds()
	damaged, _, err := view.Verify(b.LogStart, b.HighWatermark)
	switch {
	case err != nil:
		return fmt.Sprintf("%s on node %d cannot be read: %v", one.of, one.node, err)
	case len(damaged) > 0:
		h.Stage.Send(to, &damaged[0])
		return fmt.Sprintf("%s on node %d is not repaired: %v", one.of, one.node, &damaged[0])
	}
	return ""
}
