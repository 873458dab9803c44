package sim

import (
	"math/rand/v2"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/sim/check"
	"github.com/troupe-broker/troupe/sim/workload"
)

// readyPollInterval is how often the operator asks whether a node is ready.
const readyPollInterval = time.Millisecond

// addReplacements has an operator replace all nodes, in some of the clusters that lose no files.
func (s swarm) addReplacements(r *rand.Rand) {
	chance := 8
	if s.mix.Has(WithUndelete) {
		chance = 2
	}
	if r.IntN(chance) == 0 && s.Nodes >= 3 && s.Lasting == nil && !s.hasFault(fileLosses...) && !s.damagesFiles() {
		s.Faults = append(s.Faults, Fault{Kind: Wipe, InTurn: s.Nodes, Node: message.NodeID(1 + r.IntN(s.Nodes)),
			AtMillis: s.Millis/4 + r.IntN(s.Millis/4), ForMillis: 20})
		// The throttle stands for a large topic, which a new node has last.
		s.Broker["follower.replication.throttled.rate"] = "400"
		s.changeClients(workload.Undeleter, func(c *workload.Spec) {
			c.Throttled = true
			c.PaceMillis = 600
		})
	}
}

// replaceInTurn follows docs/operate/nodes.md: it gives a node an empty disk, waits until it is
// ready, and goes on to the next. It also waits while other faults make a node indispensable.
func (n *nemesis) replaceInTurn(h *host, left int, duration time.Duration) {
	if left == 0 {
		return
	}
	if !h.Serving() || h.frozenBy != "" || !n.trial.checker.mayLoseDisk(h) {
		n.later(20*readyPollInterval, func() { n.replaceInTurn(h, left, duration) })
		return
	}
	n.wipe(h, duration)
	next := n.trial.hosts[int(h.ID)%len(n.trial.hosts)]
	n.whenReady(h, func() { n.replaceInTurn(next, left-1, duration) })
}

// whenReady calls then once the node's /readyz would succeed, and checks what that promises.
func (n *nemesis) whenReady(h *host, then func()) {
	img := h.Image()
	if !h.Serving() || img == nil || img.Outdated(h.Stage.Now()) || !img.Alive(h.ID) || img.CatchingUp(h.ID) > 0 {
		n.later(readyPollInterval, func() { n.whenReady(h, then) })
		return
	}
	n.trial.Note("node %d is ready", h.ID)
	for t := range img.StoredTopics() {
		for i, p := range t.Partitions {
			if slices.Contains(p.Emptied, h.ID) && p.IsReplica(h.ID) && p.Leader != message.NoNode && !p.Reassigning() {
				n.trial.history.Fail(check.ReadyMeansCopied, "Node %d is ready, and has not copied %s/%d.", h.ID, t.Name, i)
			}
		}
	}
	then()
}
