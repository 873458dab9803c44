package sim

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
	"github.com/troupe-broker/troupe/sim/workload"
)

// Lasting describes a fault that does not go away by itself. It begins after the scenario's other
// faults, and clients must be served in spite of it.
type Lasting struct {
	// Fault has the kind and the node. Amount is the milliseconds of a sync, or of a link's delay.
	Fault
	// Second is a further node with the fault; 0: none.
	Second message.NodeID `json:",omitempty"`
	// Topic is the index of the topic that must be served. If another topic follows it, that one
	// fills the disks, or else needs all of its replicas in sync.
	Topic int
	// CutsRoutes: a cut also separates the listeners for NATS clients.
	CutsRoutes bool `json:",omitempty"`
	// Foreign: another program takes the last byte of the disks that fill.
	Foreign bool `json:",omitempty"`
	// Restart ends the nodes while their disks are full: Restart, Kill, or empty for neither.
	Restart FaultKind `json:",omitempty"`
	// EndsOthers: all other faults are undone first, since they might not pass in time.
	EndsOthers bool `json:",omitempty"`
	// Remedy is the client that frees full disks; empty: the topic's own retention does.
	Remedy workload.Kind `json:",omitempty"`
	// Maintenance follows once all clients are served; empty: none.
	Maintenance Maintenance `json:",omitempty"`
}

// Faults that only exist as lasting ones.
const (
	Frozen    FaultKind = "frozen"    // like Hung, and writes hang as well as syncs
	Flapping  FaultKind = "flapping"  // a node's links work for ForMillis between outages
	Congested FaultKind = "congested" // like Flapping, and the links are slow while they work
	AllFull   FaultKind = "all-full"
	AllSlow   FaultKind = "all-slow"
)

// lastingKinds are the faults that seeds take in turn.
var lastingKinds = []FaultKind{
	Hung, AllFull, Isolate, Slow, Full, Flapping, AllSlow, Sever, AllFull, Mute,
	Frozen, AllFull, Isolate, Slow, Kill, Congested, Hung, Deafen, AllFull, Power,
}

const (
	// clientPatienceMillis is request.timeout.ms of real clients. It is above the bounds, so a
	// client that needs its timeout to go on fails the seed.
	clientPatienceMillis = 30_000
	// lastingDiskBytes is the size of every disk.
	lastingDiskBytes = 4 << 20
	// fillerRetentionMillis outlasts the filling of the disks and the checks while they are full.
	fillerRetentionMillis = 25_000
)

// DrawLasting makes the scenario of a seed for a world with a lasting fault. With 0 nodes the seed
// draws their number. Fewer than three have no minority, so their disks fill. The timeouts of
// nodes have their defaults, and the traffic is sparse, since a run covers about a minute.
func DrawLasting(seed uint64, nodes int) *Scenario {
	s := calmScenario(seed, nodes)
	s.Lasting = &Lasting{}
	s.drawLastingFault(stream(seed, "lasting/fault"))
	s.drawLastingClients(stream(seed, "lasting/clients"))
	s.drawLastingTopic(stream(seed, "lasting/topic"))
	s.drawEarlierFaults(stream(seed, "lasting/earlier"))
	s.drawMaintenance(stream(seed, "lasting/maintenance"))
	return s
}

// calmScenario returns nodes with default timeouts, and without topics, clients or faults.
func calmScenario(seed uint64, nodes int) *Scenario {
	s := &Scenario{Seed: seed, Tails: true, Nodes: nodes, Millis: 3000, Disk: Disk{Slow: 1}}
	s.Broker = map[string]string{
		"journal.file.bytes":                   "65536",
		"log.initial.task.delay.ms":            "100",
		"log.retention.check.interval.ms":      "2000",
		"offsets.topic.num.partitions":         "2",
		"transaction.state.log.num.partitions": "2",

		"transaction.abort.timed.out.transaction.cleanup.interval.ms": "1000",
	}
	return s
}

func (s *Scenario) drawLastingFault(r *rand.Rand) {
	l := s.Lasting
	l.Kind = lastingKinds[s.Seed%uint64(len(lastingKinds))]
	switch {
	case s.Nodes == 0 && l.Kind == AllFull:
		s.Nodes = pickInt(r, 1, 3, 3)
	case s.Nodes == 0:
		s.Nodes = pickInt(r, 3, 3, 3, 3, 5)
	case s.Nodes < 3:
		l.Kind = AllFull
	}
	if s.Nodes >= 3 && r.IntN(4) == 0 {
		s.spreadOverNearRacks()
	}
	l.Node = message.NodeID(1 + r.IntN(s.Nodes))
	if s.Nodes > 1 && l.Kind != Full && l.Kind != Sever && r.IntN(4) == 0 {
		l.Node = 1 // it usually leads the quorum
		l.Who = QuorumLeader
	}
	switch l.Kind {
	case Slow:
		l.Amount = pickInt(r, 700, 1500, 1500)
	case AllSlow:
		l.Amount = pickInt(r, 100, 250, 250)
	case Sever:
		l.Peer = s.drawOtherNode(r, l.Node)
		l.CutsRoutes = r.IntN(2) == 0
	case Isolate, Mute, Deafen:
		l.CutsRoutes = r.IntN(4) > 0
	case Flapping:
		l.ForMillis = pickInt(r, 2000, 4000)
	case Congested:
		l.ForMillis = pickInt(r, 3000, 4000)
		l.Amount = pickInt(r, 50, 200)
	case Full, AllFull:
		l.Foreign = r.IntN(2) == 0
		l.Restart = []FaultKind{"", "", Restart, Kill}[r.IntN(4)]
		remedies := []workload.Kind{workload.TopicDeleter, workload.RecordsDeleter, workload.RetentionCut, ""}
		l.Remedy = remedies[r.IntN(len(remedies))]
		s.Disk.ZerosAhead = r.IntN(2) == 0
	}
}

// drawLastingThrottle turns some isolations, which lastingKinds has twice, into a lack of CPU time.
func (s *Scenario) drawLastingThrottle(r *rand.Rand) {
	if l := s.Lasting; l.Kind == Isolate && r.IntN(2) == 0 {
		l.Kind = Throttle
		l.CutsRoutes = false
	}
}

func (s *Scenario) spreadOverNearRacks() {
	s.Racks = &Racks{RoundTripMillis: [3]int{1, 2, 1}}
	for i := range s.Nodes {
		s.Racks.OfNodes = append(s.Racks.OfNodes, rackNames[i%len(rackNames)])
	}
}

func (s *Scenario) drawOtherNode(r *rand.Rand, than message.NodeID) message.NodeID {
	return message.NodeID(1 + (int(than)+r.IntN(s.Nodes-1))%s.Nodes)
}

func (l *Lasting) fillsDisks() bool { return l.Kind == Full || l.Kind == AllFull }

func (l *Lasting) hasSickDisk() bool { return l.Kind == Slow || l.Kind == Hung || l.Kind == Frozen }

// slowsNode reports whether the fault makes a node slow, and leaves it a member of the cluster.
func (l *Lasting) slowsNode() bool { return l.hasSickDisk() || l.Kind == Throttle }

func (l *Lasting) flaps() bool { return l.Kind == Flapping || l.Kind == Congested }

// drawLastingClients adds a producer, a reader at the end of each partition, and one of: a group,
// a chain of transactions, a queue, a NATS client. Half of them begin at the faulty node.
func (s *Scenario) drawLastingClients(r *rand.Rand) {
	l, replicas := s.Lasting, min(s.Nodes, 3)
	kind := []workload.Kind{workload.Member, workload.Source, workload.Worker, workload.Streamer}[r.IntN(4)]
	hasFiveCopies := s.Nodes == 5 && s.Racks == nil && (kind == workload.Member || kind == workload.Source)
	if hasFiveCopies && (l.hasSickDisk() || slices.Contains([]FaultKind{Isolate, Kill}, l.Kind)) {
		l.Second = s.drawOtherNode(r, l.Node)
		replicas = 5
		s.Broker["offsets.topic.replication.factor"] = "5"
		s.Broker["transaction.state.log.replication.factor"] = "5"
	}
	switch kind {
	case workload.Worker:
		s.addLastingQueue(r, replicas)
	case workload.Source:
		s.addLastingChain(r, replicas)
	case workload.Streamer:
		s.addLastingStreamer(replicas)
	}
	s.addServedTopic(r, replicas, kind == workload.Member)
	for i, c := range s.Clients {
		s.Clients[i] = s.steady(c, message.NodeID(pickInt(r, int(l.Node), 1+r.IntN(s.Nodes))))
	}
}

// addServedTopic adds the topic that must be served during the fault, and its clients.
func (s *Scenario) addServedTopic(r *rand.Rand, replicas int, hasGroup bool) {
	l := s.Lasting
	l.Topic = len(s.Topics)
	s.Topics = append(s.Topics, lastingTopic(min(s.Nodes, 5), replicas))
	if hasGroup || l.Kind == AllFull {
		s.addLastingGroup(r, l.Topic)
	}
	s.Clients = append(s.Clients, s.lastingWriter("producer", l.Topic))
	for i := range s.Topics[l.Topic].Partitions {
		s.Clients = append(s.Clients, tailReader(fmt.Sprint("reader-", i), l.Topic, i, int16(pickInt(r, 11, 13, 16))))
	}
}

func (s *Scenario) addLastingStreamer(replicas int) {
	s.Broker["nats.listener"] = "127.0.0.1:4222"
	// At the end it reads its messages one by one, so a longer fault must not add to them.
	pace := int(s.Lasting.bounds().react.Milliseconds() / 10)
	s.Clients = append(s.Clients,
		workload.Spec{Name: "nats", Kind: workload.Streamer, PaceMillis: pace, Copies: replicas})
}

// steady gives a client the habits of a real one, and the node at which it begins.
func (s *Scenario) steady(c workload.Spec, bootstrap message.NodeID) workload.Spec {
	c.Bootstrap = bootstrap
	c.PatienceMillis = clientPatienceMillis
	if s.Lasting.Kind == Power { // only a timeout ends a request to a machine that is off
		c.PatienceMillis = 3000
	}
	return c
}

func lastingTopic(partitions, replicas int) Topic {
	return Topic{Partitions: partitions, Replicas: replicas,
		Configs: map[string]string{"min.insync.replicas": fmt.Sprint(min(replicas, 2)), "retention.ms": "-1"}}
}

func (s *Scenario) lastingWriter(name string, topic int) workload.Spec {
	w := topicWriter(name, topic, s.Topics[topic].Partitions)
	w.PaceMillis = 400
	return w
}

func tailReader(name string, topic, partition int, version int16) workload.Spec {
	return workload.Spec{Name: name, Kind: workload.Consumer, Topic: topic, Lanes: []int{partition},
		WaitMillis: 500, MinBytes: 1, MaxBytes: 1 << 20, Version: version}
}

func (s *Scenario) addLastingGroup(r *rand.Rand, topic int) {
	maps.Copy(s.Broker, map[string]string{
		"group.min.session.timeout.ms":             "100",
		"group.initial.rebalance.delay.ms":         "100",
		"group.consumer.min.session.timeout.ms":    "1500",
		"group.consumer.session.timeout.ms":        "1500",
		"group.consumer.min.heartbeat.interval.ms": "400",
		"group.consumer.heartbeat.interval.ms":     "400",
	})
	modern := r.IntN(2) == 0
	for i := range 1 + r.IntN(2) {
		s.Clients = append(s.Clients, workload.Spec{Name: fmt.Sprint("member-", i), Kind: workload.Member,
			Topic: topic, Group: "group", Modern: modern, PaceMillis: 1000, Version: 9})
	}
}

func (s *Scenario) addLastingChain(r *rand.Rand, replicas int) {
	c := workload.Spec{Group: "chain", Lanes: []int{0}, Copies: replicas, Records: 2, PaceMillis: 600,
		WaitMillis: 60_000, MaxBytes: 1 << 20, Version: int16(1 + r.IntN(2))}
	for _, kind := range []workload.Kind{workload.Source, workload.Copier, workload.Reader} {
		c.Name = "chain-" + string(kind)
		c.Kind = kind
		s.Clients = append(s.Clients, c)
	}
}

func (s *Scenario) addLastingQueue(r *rand.Rand, replicas int) {
	s.Broker["group.share.min.record.lock.duration.ms"] = "1000"
	s.Broker["group.share.min.session.timeout.ms"] = "5000"
	s.Broker["group.share.session.timeout.ms"] = "5000"
	s.Broker["group.share.min.heartbeat.interval.ms"] = "600"
	s.Broker["group.share.heartbeat.interval.ms"] = "600"
	s.Broker["share.coordinator.state.topic.num.partitions"] = "2"
	s.Broker[setting.DeadLetterPrefix] = "topic-"
	s.Topics = append(s.Topics, lastingTopic(2, replicas), lastingTopic(1, replicas))
	s.drawShareGroup(r, "queue")
	s.ShareGroups[0].LockMillis = 5000
	s.Clients = s.Clients[:min(len(s.Clients), 2)]
	for i := range s.Clients {
		s.Clients[i].Mishaps = 0
		s.Clients[i].WaitMillis = 500
	}
	s.Clients = append(s.Clients, workload.Spec{Name: "queue-admin", Kind: workload.QueueAdmin},
		workload.Spec{Name: "job-producer", Kind: workload.JobProducer, Records: 2, PaceMillis: 1000})
}

// drawLastingTopic adds the topic that fills the disks, or one that needs the sick node.
func (s *Scenario) drawLastingTopic(r *rand.Rand) {
	switch l := s.Lasting; {
	case l.fillsDisks():
		t := lastingTopic(1+r.IntN(2), s.Nodes)
		if l.Kind == Full {
			t = lastingTopic(1, 1)
			t.PlacedOn = []message.NodeID{l.Node}
		} else if l.Remedy == "" {
			t.Configs["retention.ms"] = fmt.Sprint(fillerRetentionMillis)
		}
		t.Configs["segment.bytes"] = pick(r, "262144", "262144", "1073741824")
		s.Topics = append(s.Topics, t)
	case l.slowsNode() && r.IntN(3) > 0:
		t := lastingTopic(2, 3)
		if s.Racks != nil {
			t.Configs[setting.MinInsyncRacks] = "3"
		} else {
			t.Configs["min.insync.replicas"] = "3"
		}
		s.Topics = append(s.Topics, t)
	}
}

// drawEarlierFaults gives one cluster in four a fault that passes, so that the lasting one meets
// moved leaders and a node that has just returned.
func (s *Scenario) drawEarlierFaults(r *rand.Rand) {
	if s.Nodes >= 3 && r.IntN(4) == 0 {
		s.Faults = []Fault{{Kind: []FaultKind{Kill, Restart, Isolate, Pause}[r.IntN(4)], AtMillis: 500 + r.IntN(500),
			Node: message.NodeID(1 + r.IntN(s.Nodes)), ForMillis: pickInt(r, 100, 1800)}}
	}
}
