package sim

import (
	"fmt"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/sim/check"
	"github.com/troupe-broker/troupe/sim/workload"
)

const (
	// rackLossBound is how long two racks may take until they serve without the third.
	rackLossBound = 20 * time.Second
	// writeBeforeLoss is how long producers write before a rack is lost, so that it meets batches
	// in flight.
	writeBeforeLoss = 300 * time.Millisecond
)

// removeDrainedNode stops the node that leaves the cluster, and has it unregistered.
func (t *trial) removeDrainedNode() {
	if t.scenario.Racks == nil || t.scenario.Racks.Leaving == 0 || !t.scenario.hasClient(workload.Drainer) || t.ended() {
		return
	}
	h := t.hosts[t.scenario.Racks.Leaving-1]
	t.Note("node %d leaves the cluster", h.ID)
	h.left = true
	t.nemesis.shutDown(h)
	gone := false
	workload.Unregister(t, t.history, h.ID, func() { gone = true })
	if !t.runUntil(healClusterBound, func() bool { return gone }) {
		t.fail(check.EveryoneIsServed, "After %v node %d is not unregistered.", healClusterBound, h.ID)
	}
}

// members returns the nodes that have not left the cluster.
func (t *trial) members() []*host {
	return slices.DeleteFunc(slices.Clone(t.hosts), func(h *host) bool { return h.left })
}

// loseEachRack loses one rack after the other. The cluster settles after each.
func (t *trial) loseEachRack() {
	if t.scenario.Racks == nil {
		return
	}
	for _, loss := range t.scenario.Racks.Losses {
		if t.ended() {
			return
		}
		t.surviveLoss(loss)
		t.awaitSettled()
	}
	t.audit("audit-racks")
}

// surviveLoss loses a rack under load. Every partition must then take a write, and the other racks
// must have all that was ever acknowledged. A topic that an operator has placed need not serve. It
// gets writes all the same, since their acknowledgements are checked.
func (t *trial) surviveLoss(loss RackLoss) {
	var spread []*check.Topic
	var required, all []workload.Client
	for i, topic := range t.topics {
		if topic.State != check.Exists || topic.OfQueue || (t.lasting != nil && i > t.lasting.Topic) {
			continue
		}
		w := workload.New(t, t.history, topicWriter(fmt.Sprintf("without-%s-%d", loss.Rack, i), i, len(topic.Partitions)), t.topics)
		w.Start()
		all = append(all, w)
		if topic.PlacedOn == nil {
			spread = append(spread, topic)
			required = append(required, w)
		}
	}
	t.runFor(writeBeforeLoss)

	t.Note("fault: %s of rack %s", loss.Kind, loss.Rack)
	t.history.Settled = false
	restore := t.nemesis.loseRack(loss.Rack, loss.Kind)
	for _, w := range all {
		w.Heal()
	}
	waiting := ""
	served := t.runUntil(rackLossBound, func() bool {
		waiting = waitingClient(required)
		if waiting == "" {
			waiting = t.checker.unrecovered(loss.Rack)
		}
		return waiting == ""
	})
	if !served {
		t.fail(check.AnyRackCanBeLost, "%v after the %s of rack %s, %s.", rackLossBound, loss.Kind, loss.Rack, waiting)
	}
	for _, w := range all {
		w.Stop()
	}
	t.unreachableRack = loss.Rack
	t.auditTopics("audit-without-"+loss.Rack, spread)
	t.unreachableRack = ""
	t.runFor(time.Duration(loss.ForMillis) * time.Millisecond)
	t.Note("rack %s is back", loss.Rack)
	restore()
}

// reachable returns the node that a client connects to, or NoNode if the connection is refused.
func (t *trial) reachable(node message.NodeID) message.NodeID {
	if t.unreachableRack != "" && t.scenario.Racks.of(node) == t.unreachableRack {
		return message.NoNode
	}
	return node
}
