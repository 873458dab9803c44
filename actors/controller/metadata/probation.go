package metadata

import (
	"cmp"
	"slices"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
)

// StepAside takes the nodes on probation out of the leaderships and ISRs that can spare them. It
// has no answer.
type StepAside struct {
	// Change is applied first, in the same entry. It may be nil.
	Change *message.ProbationRecord
}

func (m *StepAside) decide(t *task) {
	if m.Change != nil {
		t.apply(m.Change)
	}
	img := t.image()
	// If a partition can spare only one, it keeps the least harmful.
	sick := slices.SortedStableFunc(slices.Values(img.NodesOnProbation()), func(a, b message.NodeID) int {
		return cmp.Compare(img.Broker(a).Probation.Reason, img.Broker(b).Probation.Reason)
	})
	affected := func(p *image.Partition) bool { return len(p.ISR) > 1 && slices.ContainsFunc(sick, p.InSync) }
	t.changePartitions(affected, func(r *partitionChange) {
		for _, n := range sick {
			if canSpare(r, n) {
				r.removeFromISR(n)
			}
		}
		if img.OnProbation(r.next.Leader) && slices.ContainsFunc(r.next.ISR, img.Fit) {
			r.next.Leader = r.firstElectable(r.next.ISR)
		}
	})
}

// canSpare reports whether the ISR can do without a node, by the settings of each node that may
// lead then.
func canSpare(r *partitionChange, n message.NodeID) bool {
	img, rest := r.image(), except(r.next.ISR, n)
	return !slices.ContainsFunc(rest, func(leader message.NodeID) bool {
		return !img.CanSpare(n, rest, img.MinInSync(r.topic, r.was, img.Layers(leader, r.Static)))
	})
}

// bestLeader returns the first of the nodes in the best rack for which may is true. Nodes on
// probation come last.
func bestLeader(t *task, nodes []message.NodeID, may func(message.NodeID) bool) message.NodeID {
	img, racks := t.image(), t.preferredRacks()
	isFit := func(n message.NodeID) bool { return may(n) && !img.OnProbation(n) }
	if n := img.FirstInBestRack(racks, nodes, isFit); n != message.NoNode {
		return n
	}
	return img.FirstInBestRack(racks, nodes, may)
}
