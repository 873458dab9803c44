package image

import (
	"fmt"
	"slices"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
)

// HasProbations reports whether sick nodes are put on probation in this cluster.
func (i *Image) HasProbations(l setting.Layers) bool {
	return i.BrokerCount() > 1 && l.Bool(setting.ProbationEnable)
}

// OnProbation reports whether a node is on probation.
func (i *Image) OnProbation(id message.NodeID) bool { return slices.Contains(i.onProbation, id) }

// NodesOnProbation returns the nodes on probation, ordered by id. The slice must not be changed.
func (i *Image) NodesOnProbation() []message.NodeID { return i.onProbation }

// Fit reports whether a node is active and not on probation.
func (i *Image) Fit(id message.NodeID) bool { return i.Active(id) && !i.OnProbation(id) }

// CanSpare reports whether the replicas in rest can do without a node on probation.
//
// A node that can still copy records also stays as the leader's only successor.
// Otherwise a topic with two replicas would be offline while its healthy node restarts.
func (i *Image) CanSpare(n message.NodeID, rest []message.NodeID, least setting.InSync) bool {
	reason := i.Broker(n).Probation.Reason
	canCopy := reason != message.DiskHangs && reason != message.LinkCut
	if canCopy && len(rest) < 2 {
		return false
	}
	return len(rest) >= least.Replicas && i.SpansRacks(rest, least.Racks)
}

// KeptOut returns the replicas that may not join a partition's ISR: those of fenced and stopping
// nodes (KIP-841), and those on probation that the ISR can spare.
func (i *Image) KeptOut(p *Partition, least setting.InSync) (nodes []message.NodeID) {
	for _, n := range p.Replicas {
		switch {
		case p.InSync(n):
		case !i.Active(n), i.OnProbation(n) && i.CanSpare(n, p.ISR, least):
			nodes = append(nodes, n)
		}
	}
	return nodes
}

func (d *Draft) setProbation(r *message.ProbationRecord) error {
	b := d.image.Broker(r.Node)
	if b == nil {
		return fmt.Errorf("node %d is not registered", r.Node)
	}
	err := d.alterBroker(r.Node, b.Epoch, func(b *Broker) { b.Probation = r.Probation })
	d.listProbations()
	d.alterReplicated(r.Node, func(p *Partition) { p.PartitionEpoch++ })
	return err
}

func (d *Draft) listProbations() {
	d.image.onProbation = nil
	for b := range d.image.Brokers() {
		if b.Probation.Reason != message.NoProbation {
			d.image.onProbation = append(d.image.onProbation, b.ID)
		}
	}
}
