package controller

import (
	"maps"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/controller/metadata"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
)

// probes find out whether nodes that report no level have Level1 or Level2.
//
// Such a node gets an empty CreateACLs, and then DescribeQuorum. With Level1 it answers the first
// with Down at once, because it does not know the tag. The answer to the second shows that this
// Down was not the loss of the connection. If any answer arrives before a Down, it has Level2.
type probes struct {
	// levels are the results by incarnation. Images share the map, so it is replaced and never
	// changed.
	levels map[message.TopicID]message.Level
	// running has at most one probe for each node.
	running []*probe
}

// probe is one attempt. Its requests are 0 once they are answered.
type probe struct {
	node        message.NodeID
	incarnation message.TopicID
	test, ping  stage.RequestID
	// testFailed is set after Down or a timeout.
	testFailed, testWasDown bool
}

const probeTimeout = 5 * time.Second

// start probes a node, unless its level is known or a probe is running.
func (p *probes) start(c stage.Context, n message.NodeID, incarnation message.TopicID) {
	if p.levels[incarnation] != 0 || slices.ContainsFunc(p.running, func(r *probe) bool { return r.node == n }) {
		return
	}
	r := &probe{node: n, incarnation: incarnation}
	r.test = c.Ask(message.ControllerAt(n), &message.CreateACLs{}, probeTimeout)
	r.ping = c.Ask(message.ControllerAt(n), &message.DescribeQuorum{}, probeTimeout)
	p.running = append(p.running, r)
}

// answered handles the answer to a request. It reports whether that belongs to a probe, and whether
// a level was found.
func (p *probes) answered(id stage.RequestID, answer any) (isProbe, found bool) {
	at := slices.IndexFunc(p.running, func(r *probe) bool { return id != 0 && (r.test == id || r.ping == id) })
	if at < 0 {
		return false, false
	}
	r := p.running[at]
	level := r.answered(id, answer)
	if r.test == 0 && r.ping == 0 {
		p.running = slices.Delete(p.running, at, at+1)
	}
	if level == 0 {
		return true, false
	}
	next := map[message.TopicID]message.Level{r.incarnation: level}
	maps.Copy(next, p.levels)
	p.levels = next
	return true, true
}

// answered returns the level that an answer proves; 0 if it proves none.
func (r *probe) answered(id stage.RequestID, answer any) message.Level {
	_, fromNode := answer.(message.WireMessage)
	if id == r.ping {
		r.ping = 0
	} else {
		r.test = 0
		r.testFailed = !fromNode
		_, r.testWasDown = answer.(*stage.Down)
	}
	switch {
	case fromNode && r.testWasDown:
		return message.Level1
	case fromNode && !r.testFailed:
		return message.Level2
	}
	return 0
}

// probeOldNodes probes the live nodes that have reported no level.
func (k *Controller) probeOldNodes(c stage.Context) {
	for b := range k.image.LiveBrokers() {
		if b.Release.Level == 0 && b.ID != c.Self().Node {
			k.probes.start(c, b.ID, b.Incarnation)
		}
	}
}

// probeAnswered handles the answer to a probe, and reports whether it is one.
func (k *Controller) probeAnswered(c stage.Context, answer any) bool {
	isProbe, found := k.probes.answered(c.Answers(), answer)
	if found {
		k.sendImage(c, []image.Change{})
	}
	return isProbe
}

// raiseLevel proposes a higher feature level if probes, or registrations with an earlier leader,
// allow it.
func (k *Controller) raiseLevel(c stage.Context) {
	if !k.leading || k.proposedImage.RecordedLevel() >= message.NewestLevel {
		return
	}
	d, _ := k.machine.Decide(k.proposedImage.WithProbed(k.probes.levels), k.store.nextIndex(), &metadata.RaiseLevel{})
	if len(d.Records) > 0 {
		k.propose(c, d, request{})
	}
}

// logTooOld logs a registration that is refused for the node's release. The node itself may end
// before it gets the answer, at the first record that it cannot read.
func logTooOld(c stage.Context, reply any) {
	if m, ok := reply.(*message.BrokerRegistered); ok && m.Code == message.UnsupportedVersion {
		c.Log().Warn("registration refused", "err", m.Message)
	}
}

// memberNodes returns the nodes of all voters and learners.
func (k *Controller) memberNodes() (nodes []message.NodeID) {
	for _, id := range slices.Concat(k.conf.GetVoters(), k.conf.GetLearners()) {
		nodes = append(nodes, nodeID(id))
	}
	return nodes
}
