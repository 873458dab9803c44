package sim

import (
	"math/rand/v2"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/sim/check"
)

// Maintenance is a clean stop of a healthy node while a fault lasts.
type Maintenance string

// The kinds of maintenance.
const (
	// NodeRestarts needs the node to rejoin its ISRs beside the faulty one.
	NodeRestarts Maintenance = "restart"
	// NodeStaysDown needs the faulty node, which is only slow, to take its place.
	NodeStaysDown Maintenance = "stop"
)

// maintenanceBound is the time from the stop in which every partition takes a write.
const maintenanceBound = 75 * time.Second

// drawMaintenance adds a clean stop to half of the faults that a cluster can bear it with.
func (s *Scenario) drawMaintenance(r *rand.Rand) {
	switch l := s.Lasting; {
	case l.Kind == Sever && l.Who == QuorumLeader:
		l.Maintenance = NodeRestarts
	case s.Nodes < 3 || r.IntN(2) == 0:
	case (l.Kind == Slow || l.Kind == Throttle) && l.Second == 0:
		l.Maintenance = NodeStaysDown
	case slices.Contains([]FaultKind{Sever, Isolate, Mute, Deafen, Kill, Power}, l.Kind):
		l.Maintenance = NodeRestarts
	}
}

// drawControllerCut makes half of the cut links those of the controller, in a cluster of five. The
// other node is then fenced, and still copies from the leaders.
func (s *Scenario) drawControllerCut(r *rand.Rand, mayGrow bool) {
	if l := s.Lasting; l.Kind == Sever && mayGrow && r.IntN(2) == 0 {
		s.Nodes = max(s.Nodes, 5)
		l.Who = QuorumLeader
	}
}

// maintain stops a healthy node cleanly, and requires that every partition takes writes again.
func (r *lastingRun) maintain() {
	t := r.trial
	if r.Maintenance == "" || t.ended() {
		return
	}
	h, downFor := r.chooseMaintained(), 100*time.Millisecond
	if r.Maintenance == NodeStaysDown {
		downFor = time.Hour
	}
	r.isMaintained = true
	r.pacedFrom = 0
	t.handOver(h)
	t.nemesis.inject(Fault{Kind: Restart, Node: h.ID, ForMillis: int(downFor.Milliseconds())})
	t.runFor(time.Second)
	writer := r.startClient(t.scenario.lastingWriter("maintenance-producer", r.Topic))
	r.requireServed(check.EnoughReplicasServe, maintenanceBound, writer)
}

// handOver has the controller move a node's leaderships before it stops, as a real node does on
// SIGTERM. The node copies records until its listeners have closed.
func (t *trial) handOver(h *host) {
	const patience, closing = 3 * time.Second, 50 * time.Millisecond
	isAnswered := false
	h.Stage.Ask(message.BrokerAt(h.ID), &message.PrepareShutdown{}, patience, func(any) { isAnswered = true })
	for end := t.Now() + patience; !isAnswered && t.Now() < end && !t.ended(); {
		t.runFor(10 * time.Millisecond)
	}
	t.runFor(closing)
}

// chooseMaintained returns a node without the fault.
func (r *lastingRun) chooseMaintained() *host {
	isInvolved := func(n message.NodeID) bool { return r.isFaulty(n) || (r.Kind == Sever && n == r.Peer) }
	others := slices.DeleteFunc(slices.Clone(r.trial.hosts), func(h *host) bool { return isInvolved(h.ID) })
	return others[r.trial.Rand("maintenance").IntN(len(others))]
}
