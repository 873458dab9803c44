package sim

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
	"github.com/troupe-broker/troupe/sim/workload"
)

// Racks describes a cluster in three racks.
type Racks struct {
	// OfNodes has the rack of each node, in the order of their ids.
	OfNodes []string
	// Late lists the nodes that begin without broker.rack. Each gets it with the fault SetRack, or
	// else when the faults are over.
	Late []message.NodeID `json:",omitempty"`
	// RoundTripMillis has the round trips between the two other racks of each of rackNames.
	RoundTripMillis [3]int
	// Leaving is a node that is removed from the cluster after its drain; 0: none.
	Leaving message.NodeID `json:",omitempty"`
	// Losses happen one after the other at the end, each in a cluster that has settled.
	Losses []RackLoss
}

// RackLoss is the loss of one rack.
type RackLoss struct {
	Rack string
	Kind FaultKind
	// ForMillis is how long the rack stays away after the others have proved that they serve.
	ForMillis int `json:",omitempty"`
}

// rackNames are the racks of every such world.
var rackNames = []string{"a", "b", "c"}

// NodesMax is the size of the largest cluster.
const NodesMax = 12

// firstNodes is the least number of nodes that run from the start, so that a topic can have three
// replicas.
const firstNodes = 3

// DrawRacks makes the scenario of a seed for a cluster in three racks. If nodes is below 3, the
// seed draws their number too. The load is light, since the nodes are many.
func DrawRacks(seed uint64, nodes int) *Scenario {
	s := &Scenario{Seed: seed, Tails: true,
		Nodes: nodes, Broker: map[string]string{}, Racks: &Racks{}, Disk: Disk{Slow: 1}}
	s.drawLayout(stream(seed, "racks/layout"))
	s.drawRackSettings(stream(seed, "racks/settings"))
	s.drawUpgrade(stream(seed, "racks/upgrade"))
	s.drawRackFaults(stream(seed, "racks/faults"))
	s.drawRackTopics(stream(seed, "racks/topics"))
	s.drawRackClients(stream(seed, "racks/clients"))
	s.drawDrain(stream(seed, "racks/drain"))
	return s
}

// drawLayout draws the nodes, their racks, the order of their joins, and the distances.
func (s *Scenario) drawLayout(r *rand.Rand) {
	if drawn := pickInt(r, 3, 4, 4, 5, 5, 6, 6, 7, 7, 8, 9, 9, NodesMax); s.Nodes < firstNodes {
		s.Nodes = drawn
	}
	racks, even := slices.Clone(rackNames), r.IntN(2) == 0
	for len(racks) < s.Nodes {
		if even {
			racks = append(racks, rackNames[len(racks)%len(rackNames)])
		} else {
			racks = append(racks, pick(r, "a", "a", "a", "b", "b", "c"))
		}
	}
	r.Shuffle(len(racks), func(i, j int) { racks[i], racks[j] = racks[j], racks[i] })
	if r.IntN(3) == 0 { // the cluster begins in one rack
		slices.Sort(racks)
	}
	s.Racks.OfNodes = racks
	if r.IntN(4) > 0 {
		s.Founders = min(s.Nodes, pickInt(r, 1, 3, 3, 5))
		s.JoinMillis = pickInt(r, 0, 100, 400)
	}
	if r.IntN(4) == 0 {
		for _, i := range r.Perm(s.Nodes)[:pickInt(r, 1, 2, s.Nodes)] {
			s.Racks.Late = append(s.Racks.Late, message.NodeID(i+1))
		}
	}
	trips := [][3]int{{}, {1, 2, 1}, {2, 30, 30}, {60, 2, 60}, {60, 60, 60}, {120, 70, 60}}
	s.Racks.RoundTripMillis = trips[r.IntN(len(trips))]
}

// nodesAtStart returns how many nodes run before the clients begin.
func (s *Scenario) nodesAtStart() int {
	switch {
	case s.Founders == 0:
		return s.nodes()
	case s.Racks != nil:
		return max(s.Founders, firstNodes)
	}
	return s.Founders
}

// repairMillis is the length of a world in which a repair, which waits for the nodes to settle,
// meets clients and faults. In shorter ones it begins after them.
const repairMillis = 24_000

// changesMillis is the time within which racks are set.
const changesMillis = 3000

func (s *Scenario) drawRackSettings(r *rand.Rand) {
	s.Millis = pickInt(r, changesMillis, 5000, repairMillis, repairMillis)
	s.Net.Credits = pickInt(r, 0, 0, 4096, 65536)
	s.Broker["min.insync.replicas"] = "2"
	s.Broker["offsets.topic.num.partitions"] = "2"
	s.Broker["journal.file.bytes"] = "65536"
	s.Broker["broker.heartbeat.interval.ms"] = "250"
	s.Broker["broker.session.timeout.ms"] = pick(r, "2000", "3000")
	s.Broker["replica.lag.time.max.ms"] = pick(r, "1000", "5000")
	s.Broker["controller.quorum.voter.timeout.ms"] = pick(r, "1000", "3000", "60000")
	s.Broker["metadata.log.max.record.bytes.between.snapshots"] = pick(r, "4096", "20971520")
	if r.IntN(4) == 0 {
		racks := slices.Clone(rackNames)
		r.Shuffle(len(racks), func(i, j int) { racks[i], racks[j] = racks[j], racks[i] })
		s.Broker[setting.PreferredRacks] = strings.Join(racks[:1+r.IntN(2)], ",")
		s.Broker["leader.imbalance.check.interval.seconds"] = "1"
	}
}

// drawUpgrade gives one cluster in eight a founder of the previous release.
func (s *Scenario) drawUpgrade(r *rand.Rand) {
	if r.IntN(8) == 0 {
		s.Old = &OldRelease{Node: 1, Level: message.FloorLevel, Starts: 1}
	}
}

// rackOutages are the ways in which a rack is lost.
var rackOutages = []FaultKind{RackKill, RackPower, RackPause, RackCut}

// rackFaultMixes lists the faults of single nodes and links that come with the outage of a rack.
var rackFaultMixes = [][]FaultKind{
	{Kill, Power, Restart},
	{Isolate, Sever, Pause},
	{Lag, Jitter, Unlink, Clog},
	{Sever, Starve, HalfOpen, Power},
}

// drawRackFaults draws the faults, of which the outage of a rack is the first, and the losses at
// the end.
func (s *Scenario) drawRackFaults(r *rand.Rand) {
	outage := func() FaultKind { return rackOutages[r.IntN(len(rackOutages))] }
	s.Faults = []Fault{{Kind: outage(), Node: message.NodeID(1 + r.IntN(s.Nodes)), AtMillis: r.IntN(s.Millis / 2), ForMillis: pickInt(r, 300, 1500, 3000)}}
	mix := rackFaultMixes[r.IntN(len(rackFaultMixes))]
	for range r.IntN(4) {
		s.Faults = append(s.Faults, s.drawClusterFault(r, mix[r.IntN(len(mix))]))
	}
	for _, node := range s.Racks.Late {
		s.Faults = append(s.Faults, Fault{Kind: SetRack, Node: node, AtMillis: r.IntN(changesMillis), ForMillis: pickInt(r, 10, 200)})
	}
	if r.IntN(2) == 0 { // a rack is lost while replicas move
		moving := &Trigger{Op: replicaAdded, Skip: pickInt(r, 0, 0, 1, 3), Micros: pickInt(r, 0, 1000, 50_000, 200_000)}
		s.Faults = append(s.Faults, Fault{Kind: outage(), Who: TriggeringNode, On: moving, ForMillis: pickInt(r, 300, 3000)})
	}
	for _, i := range r.Perm(len(rackNames)) {
		s.Racks.Losses = append(s.Racks.Losses, RackLoss{Rack: rackNames[i], Kind: outage(), ForMillis: pickInt(r, 0, 0, 0, 2000)})
	}
}

// drawRackTopics draws a topic that exists from the start. Some worlds get another one during the
// outage, and some have one whose replicas an operator has placed.
func (s *Scenario) drawRackTopics(r *rand.Rand) {
	replicas := min(s.nodesAtStart(), pickInt(r, 2, 3, 3, 3, 3, 4, 5))
	s.Topics = []Topic{s.drawRackTopic(r, pickInt(r, 1, 2, 3), replicas)}
	if outage := s.Faults[0]; r.IntN(2) == 0 {
		t := s.drawRackTopic(r, pickInt(r, 1, 2), 3)
		t.AtMillis = outage.AtMillis + outage.ForMillis*2/3
		s.Topics = append(s.Topics, t)
	}
	if r.IntN(3) == 0 {
		t := s.drawRackTopic(r, 1, 3)
		t.PlacedOn = s.drawCrowdedNodes(r)
		if s.Racks.count(t.PlacedOn) == 1 { // it would refuse every write
			delete(t.Configs, setting.MinInsyncRacks)
		}
		s.Topics = append(s.Topics, t)
	}
}

// drawRackTopic returns a topic that takes writes without one rack, if its replicas are spread.
func (s *Scenario) drawRackTopic(r *rand.Rand, partitions, replicas int) Topic {
	t := Topic{Partitions: partitions, Replicas: replicas, Configs: map[string]string{"min.insync.replicas": "2", "segment.bytes": pick(r, "2048", "1048576")}}
	switch {
	case replicas == 2:
		t.Configs["min.insync.replicas"] = "1"
	case r.IntN(2) == 0:
		t.Configs[setting.MinInsyncRacks] = "2"
		t.Configs["min.insync.replicas"] = pick(r, "1", "2")
	}
	return t
}

// drawCrowdedNodes returns three of the first nodes. Two of them share a rack, if any do.
func (s *Scenario) drawCrowdedNodes(r *rand.Rand) []message.NodeID {
	var nodes []message.NodeID
	for _, i := range r.Perm(s.nodesAtStart()) {
		nodes = append(nodes, message.NodeID(i+1))
	}
	if i := slices.IndexFunc(nodes[1:], func(n message.NodeID) bool { return s.Racks.of(n) == s.Racks.of(nodes[0]) }); i > 0 {
		nodes[1], nodes[i+1] = nodes[i+1], nodes[1]
	}
	return nodes[:3]
}

// rackPatienceMillis is the request timeout of clients. It allows for several long round trips.
const rackPatienceMillis = 1500

// drawRackClients draws a writer for each topic and one consumer. Groups, transactions and NATS
// clients bring the internal topics into some worlds.
func (s *Scenario) drawRackClients(r *rand.Rand) {
	s.drawClassicGroup(r)
	s.drawChain(r)
	if r.IntN(8) == 0 {
		s.Broker["nats.listener"] = "127.0.0.1:4222"
		s.Clients = append(s.Clients, workload.Spec{Name: "nats", Kind: workload.Streamer, Copies: 3})
	}
	for i := range s.Clients {
		c := &s.Clients[i]
		c.PaceMillis = 200
		c.PatienceMillis = rackPatienceMillis
		c.WaitMillis = max(c.WaitMillis, 4*rackPatienceMillis) // the timeout of transactions
	}
	for i, t := range s.Topics {
		w := topicWriter(fmt.Sprintf("producer-%d", i), i, t.Partitions)
		w.PaceMillis = pickInt(r, 20, 50, 100)
		w.InFlight = 1 + r.IntN(5)
		if t.AtMillis > 0 {
			w.Kind = workload.Creator
			w.WaitMillis = t.AtMillis
		}
		s.Clients = append(s.Clients, w)
	}
	s.Clients = append(s.Clients, workload.Spec{Name: "consumer", Kind: workload.Consumer, Lanes: s.drawPartitions(r, 0), PaceMillis: 100,
		PatienceMillis: rackPatienceMillis, WaitMillis: 100, MinBytes: 1, MaxBytes: 1 << 20, Version: int16(pickInt(r, 11, 13, 16))})
	for i := range s.Clients {
		s.Clients[i].PaceMillis *= max(1, s.Millis/8000)
	}
}

// topicWriter returns an idempotent producer that writes to all partitions of a topic.
func topicWriter(name string, topic, partitions int) workload.Spec {
	w := workload.Spec{Name: name, Kind: workload.Producer, Topic: topic, Acks: -1, Idempotent: true, InFlight: 3, Records: 3, Bytes: 60,
		PaceMillis: 30, PatienceMillis: rackPatienceMillis, Version: 11}
	for i := range partitions {
		w.Lanes = append(w.Lanes, i)
	}
	return w
}

// drawDrain drains a node in every second cluster, and removes most of those nodes afterwards. Node
// 1 stays, and so do the last node of a rack and the nodes that a topic needs.
func (s *Scenario) drawDrain(r *rand.Rand) {
	node := message.NodeID(2 + r.IntN(s.Nodes-1))
	needed := slices.ContainsFunc(s.Topics, func(t Topic) bool { return t.Replicas == s.Nodes || slices.Contains(t.PlacedOn, node) })
	if r.IntN(3) == 0 || needed || len(s.Racks.nodesIn(s.Racks.of(node))) == 1 {
		return
	}
	s.Clients = append(s.Clients, workload.Spec{Name: "drainer", Kind: workload.Drainer, Lanes: []int{int(node)}, WaitMillis: r.IntN(s.Millis),
		PaceMillis: 300, PatienceMillis: rackPatienceMillis})
	if r.IntN(3) > 0 {
		s.Racks.Leaving = node
	}
}

// of returns the rack in which a node stands, whether its broker.rack is set or not.
func (r *Racks) of(node message.NodeID) string { return r.OfNodes[node-1] }

// nodesIn returns the nodes of a rack.
func (r *Racks) nodesIn(rack string) (nodes []message.NodeID) {
	for i, name := range r.OfNodes {
		if name == rack {
			nodes = append(nodes, message.NodeID(i+1))
		}
	}
	return nodes
}

// count returns the number of racks in which the nodes stand.
func (r *Racks) count(nodes []message.NodeID) (racks int) {
	for _, name := range rackNames {
		if slices.ContainsFunc(nodes, func(n message.NodeID) bool { return r.of(n) == name }) {
			racks++
		}
	}
	return racks
}

// outside returns those of the nodes that stand in other racks.
func (r *Racks) outside(rack string, nodes []message.NodeID) []message.NodeID {
	return slices.DeleteFunc(slices.Clone(nodes), func(n message.NodeID) bool { return r.of(n) == rack })
}
