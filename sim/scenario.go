package sim

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/restart"
	"github.com/troupe-broker/troupe/actors/message/setting"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/sim/check"
	"github.com/troupe-broker/troupe/sim/workload"
)

// Scenario describes everything that happens in a world. It is plain data, so that it can be
// stored, shrunk and run again after its seed has come to draw something else.
type Scenario struct {
	// Seed seeds the world's random streams: its scheduler, disks and clients.
	Seed uint64
	// Order is added to Seed. It changes the random streams and keeps what the clients and faults
	// do.
	Order uint64 `json:",omitempty"`
	// Nodes is the number of nodes, whose ids begin at 1; 0 means 1.
	Nodes int `json:",omitempty"`
	// Founders is the number of nodes that form the cluster. Another node joins every JoinMillis.
	// 0: all nodes form it.
	Founders, JoinMillis int `json:",omitempty"`
	// Racks is nil in a world without racks.
	Racks *Racks `json:",omitempty"`
	// Lasting is nil in a world whose faults all pass.
	Lasting *Lasting `json:",omitempty"`
	// Greed is nil in a world without a greedy client.
	Greed *Greed `json:",omitempty"`
	// Restart has smaller limits than those of a real node; nil: it has not.
	Restart *restart.Limits `json:",omitempty"`
	// Crash is nil unless the run ends with one. It needs Restart.
	Crash *Crash `json:",omitempty"`
	// Old is an older release with which nodes begin; nil if there is none.
	Old *OldRelease `json:",omitempty"`
	// Schemas is the topic _schemas in a world with a schema registry. Without replicas the registry
	// creates it.
	Schemas *Topic `json:",omitempty"`
	// ShareGroups read the first topic, and write their dead letters to the second.
	ShareGroups []check.ShareRules `json:",omitempty"`
	// Declared: the share groups have their settings and their topic before the first job.
	Declared bool `json:",omitempty"`
	// Broker holds the settings of every broker.
	Broker  map[string]string
	Topics  []Topic
	Clients []workload.Spec
	Disk    Disk
	Net     Net
	Faults  []Fault `json:",omitempty"`
	// Millis is how long the clients work while the faults happen. After that every client must be
	// served.
	Millis int
	// Recoveries is the number of power losses at the end, with an audit after each.
	Recoveries int
	// Tails: logs keep small appends in memory, as on a real node. Schedules that were stored without
	// that keep their order of events.
	Tails bool `json:",omitempty"`
}

// Topic is a topic of a scenario.
type Topic struct {
	Partitions int
	Replicas   int `json:",omitempty"` // of each partition; 0 means 1
	Configs    map[string]string
	// AtMillis is when a workload.Creator creates the topic; 0: it exists from the start.
	AtMillis int `json:",omitempty"`
	// PlacedOn has the nodes that an operator chooses for every partition; nil: the cluster chooses.
	PlacedOn []message.NodeID `json:",omitempty"`
}

// Disk describes the disks.
type Disk struct {
	// Slow is the factor by which the disks are slower than usual.
	Slow float64
	// FullAtSync: a write to a full disk succeeds, and its sync fails.
	FullAtSync bool `json:",omitempty"`
	// ZerosAhead: small rounds of the journal write the space after them, as on a real node. Without
	// that, rounds meet what large ones leave: space that was never written.
	ZerosAhead bool `json:",omitempty"`
}

// Net describes the network.
type Net struct {
	// SlowReader is the share of connections with a client that reads slowly. Reset is the share of
	// frames that meet a reset of their connection.
	SlowReader, Reset float64
	// Credits and Queue are the bytes of the same fields of network.MeshOptions; 0 is the default.
	Credits, Queue int `json:",omitempty"`
}

// Draw makes the scenario of a seed. Each part has a random stream of its own, so that a change to
// one part does not shift the others.
func Draw(seed uint64) *Scenario {
	s := draw(seed)
	s.drawClassicGroup(stream(seed, "group"))
	s.drawConsumerGroup(stream(seed, "modern"))
	s.drawMarkerWriters(stream(seed, "marking"))
	s.drawChain(stream(seed, "chain"))
	s.drawCompaction(stream(seed, "compaction"))
	s.drawFaultyClients(stream(seed, "careless"))
	s.drawShortages(stream(seed, "shortages"))
	s.drawStreams(stream(seed, "streams"))
	s.drawGuests(stream(seed, "guests"))
	s.drawSchemas(stream(seed, "schemas"))
	s.drawTiers(stream(seed, "tiers"))
	s.addHolder()
	return s
}

// drawGuests adds access control to one world in eight, with clients whose rights change. All
// others are administrators.
func (s *Scenario) drawGuests(r *rand.Rand) {
	if r.IntN(8) > 0 {
		return
	}
	s.Broker["authorizer.class.name"] = "acl"
	s.Broker["super.users"] = "User:ANONYMOUS"
	s.Clients = append(s.Clients, workload.Spec{Name: "guard", Kind: workload.Guard, PaceMillis: pickInt(r, 5, 20, 100), PatienceMillis: pickInt(r, 300, 1000)})
	for i := range 1 + r.IntN(2) {
		s.Clients = append(s.Clients, workload.Spec{Name: fmt.Sprintf("guest-%d", i), Kind: workload.Guest, PaceMillis: pickInt(r, 2, 10, 50), PatienceMillis: pickInt(r, 300, 1000)})
	}
}

func draw(seed uint64) *Scenario {
	s := &Scenario{Seed: seed, Tails: true, Broker: map[string]string{}}
	s.drawBroker(stream(seed, "broker"))
	s.drawTopics(stream(seed, "topics"))
	s.drawClients(stream(seed, "clients"))
	s.drawFaults(stream(seed, "faults"))
	s.drawDisk(stream(seed, "disk"))
	s.Disk.ZerosAhead = stream(seed, "journal").IntN(2) == 0
	return s
}

func (s *Scenario) nodes() int { return max(s.Nodes, 1) }

func stream(seed uint64, name string) *rand.Rand { return stage.Stream(seed, "scenario/"+name) }

// fixedSettings are not drawn: the world needs their values, or a draw costs time and finds
// nothing.
var fixedSettings = map[string]bool{"num.partitions": true, "log.retention.check.interval.ms": true}

// drawBroker gives each setting its default, or sometimes one of the values that the table of
// settings lists for the simulator.
func (s *Scenario) drawBroker(r *rand.Rand) {
	s.Broker["log.retention.check.interval.ms"] = pick(r, "100", "300", "1000")
	// The first FindCoordinator request creates the topic.
	s.Broker["offsets.topic.num.partitions"] = "2"
	s.Broker["log.initial.task.delay.ms"] = pick(r, "10", "100")
	s.Broker["journal.file.bytes"] = pick(r, "65536", "65536", "131072", "1048576")
	for _, one := range setting.All(setting.OfBroker) {
		if len(one.SimValues) == 0 || fixedSettings[one.Name] || s.Broker[one.Name] != "" {
			continue
		}
		if r.IntN(2) == 0 {
			s.Broker[one.Name] = pick(r, one.SimValues...)
		}
	}
}

func pick(r *rand.Rand, values ...string) string { return values[r.IntN(len(values))] }

// pickInt returns one of the numbers.
func pickInt(r *rand.Rand, numbers ...int) int { return numbers[r.IntN(len(numbers))] }

func (s *Scenario) drawTopics(r *rand.Rand) {
	for range pickInt(r, 1, 1, 2, 3) {
		t := Topic{Partitions: pickInt(r, 1, 1, 2, 3, 6), Configs: map[string]string{}}
		for _, one := range setting.All(setting.OfTopic) {
			if len(one.SimValues) > 0 && r.IntN(4) == 0 {
				t.Configs[one.Name] = pick(r, one.SimValues...)
			}
		}
		if r.IntN(2) == 0 {
			t.Configs["segment.bytes"] = pick(r, "1024", "2048", "4096")
		}
		s.Topics = append(s.Topics, t)
	}
}

func (s *Scenario) drawClients(r *rand.Rand) {
	s.Millis = pickInt(r, 300, 600, 1000, 2000)
	for i := range pickInt(r, 1, 1, 2, 3) {
		s.Clients = append(s.Clients, s.drawProducer(r, i))
	}
	for i := range pickInt(r, 1, 1, 2) {
		s.Clients = append(s.Clients, s.drawConsumer(r, i))
	}
	if r.IntN(2) == 0 {
		s.Clients = append(s.Clients, workload.Spec{Name: "admin", Kind: workload.Admin, PaceMillis: pickInt(r, 10, 40, 100), PatienceMillis: pickInt(r, 200, 1000)})
	}
	if r.IntN(8) == 0 {
		s.Clients = append(s.Clients, workload.Spec{Name: "hostile", Kind: workload.Hostile, PaceMillis: 50})
	}
}

// drawClassicGroup adds a consumer group with the classic protocol to one world in four.
func (s *Scenario) drawClassicGroup(r *rand.Rand) {
	// With one node a damaged copy of the offsets is the only one.
	if r.IntN(4) > 0 || s.nodes() == 1 && s.damagesFiles() {
		return
	}
	s.Broker["group.min.session.timeout.ms"] = "100"
	s.Broker["group.initial.rebalance.delay.ms"] = pick(r, "0", "100", "500")
	s.drawHeartbeatHold(r)
	for i := range pickInt(r, 1, 2, 3, 5) {
		s.Clients = append(s.Clients, workload.Spec{Name: fmt.Sprintf("member-%d", i), Kind: workload.Member, Group: "group", Software: pick(r, "kgo", "librdkafka", "librdkafka", ""),
			PaceMillis: pickInt(r, 5, 20, 100), PatienceMillis: pickInt(r, 300, 1000), Version: int16(pickInt(r, 2, 4, 5, 9))})
	}
}

// drawConsumerGroup adds a KIP-848 group to one world in four. Some of its members may speak the
// classic protocol.
func (s *Scenario) drawConsumerGroup(r *rand.Rand) {
	if r.IntN(4) > 0 || s.nodes() == 1 && s.damagesFiles() {
		return
	}
	s.Broker["group.min.session.timeout.ms"] = "100"
	s.Broker["group.initial.rebalance.delay.ms"] = pick(r, "0", "100", "500")
	s.Broker["group.consumer.min.session.timeout.ms"], s.Broker["group.consumer.min.heartbeat.interval.ms"] = "1500", "50"
	s.Broker["group.consumer.session.timeout.ms"] = "1500"
	s.Broker["group.consumer.heartbeat.interval.ms"] = pick(r, "50", "200")
	s.Broker["offsets.topic.num.partitions"] = "2"
	s.drawHeartbeatHold(r)
	mixed := r.IntN(3) == 0
	for i := range pickInt(r, 1, 2, 3, 5) {
		one := workload.Spec{Name: fmt.Sprintf("subscriber-%d", i), Kind: workload.Member, Group: "modern", Modern: true, Static: r.IntN(3) == 0, Software: pick(r, "kgo", "librdkafka", "librdkafka", ""),
			PaceMillis: pickInt(r, 5, 20, 100), PatienceMillis: pickInt(r, 300, 1000)}
		if mixed && r.IntN(2) == 0 {
			one.Version = int16(pickInt(r, 2, 4, 5, 9))
			one.Name = fmt.Sprintf("veteran-%d", i)
			one.Modern = false
			one.Static = false
		}
		s.Clients = append(s.Clients, one)
	}
}

// drawChain adds a chain of transactions over one or two partitions to one world in four, with
// zombies.
func (s *Scenario) drawChain(r *rand.Rand) {
	loses := s.damagesFiles() || slices.ContainsFunc(s.Faults, func(f Fault) bool { return f.Kind == Wipe || f.Kind == Replace })
	// Without transaction.partition.verification.enable zombies' batches may arrive late, as in
	// Kafka.
	if r.IntN(4) > 0 || loses && s.nodes() < 3 || s.Broker["transaction.partition.verification.enable"] == "false" {
		return
	}
	// As for the transaction topic, which always has this, no committed record may be on one disk
	// alone.
	if loses {
		s.Broker["min.insync.replicas"] = "2"
		for _, t := range s.Topics {
			t.Configs["min.insync.replicas"] = cmp.Or(t.Configs["min.insync.replicas"], "1")
		}
	}
	s.Broker["transaction.state.log.num.partitions"] = "2"
	s.Broker["transaction.abort.timed.out.transaction.cleanup.interval.ms"] = pick(r, "50", "200")
	partitions := []int{0, 1}[:1+r.IntN(2)]
	one := workload.Spec{Group: "chain", Lanes: partitions, Copies: min(s.nodes(), 3), Records: pickInt(r, 1, 3), PaceMillis: pickInt(r, 5, 20), PatienceMillis: pickInt(r, 300, 1000),
		WaitMillis: pickInt(r, 500, 1000, 3000), MaxBytes: pickInt(r, 200, 1000, 1<<20), Version: int16(1 + r.IntN(2))}
	add := func(kind workload.Kind, name string, partition int, duplicate bool) {
		c := one
		c.Kind = kind
		c.Name = name
		c.Topic = partition
		c.Static = duplicate
		s.Clients = append(s.Clients, c)
	}
	add(workload.Source, "source", 0, false)
	add(workload.Reader, "reader", 0, false)
	if r.IntN(3) == 0 {
		s.Broker["group.min.session.timeout.ms"] = "100"
		for i := range 1 + r.IntN(3) {
			add(workload.GroupCopier, fmt.Sprintf("joiner-%d", i), i, false)
		}
		s.drawChainProtocol(r)
		return
	}
	for _, partition := range partitions {
		add(workload.Copier, fmt.Sprintf("link-%d", partition), partition, false)
		if r.IntN(3) > 0 {
			add(workload.Copier, fmt.Sprintf("zombie-%d", partition), partition, true)
		}
	}
}

// drawChainProtocol moves the group of every second chain to the KIP-848 protocol.
func (s *Scenario) drawChainProtocol(r *rand.Rand) {
	if r.IntN(2) == 0 {
		return
	}
	s.Broker["group.consumer.min.session.timeout.ms"], s.Broker["group.consumer.min.heartbeat.interval.ms"] = "1500", "50"
	s.Broker["group.consumer.session.timeout.ms"] = "1500"
	s.Broker["group.consumer.heartbeat.interval.ms"] = pick(r, "50", "200")
	for i := range s.Clients {
		if c := &s.Clients[i]; c.Kind == workload.GroupCopier {
			c.Name = strings.Replace(c.Name, "joiner", "sharer", 1)
			c.Modern = true
		}
	}
}

// drawHeartbeatHold sets how long heartbeats are held. Both groups of a world share the value.
func (s *Scenario) drawHeartbeatHold(r *rand.Rand) {
	if s.Broker["group.heartbeat.hold.ms"] == "" {
		s.Broker["group.heartbeat.hold.ms"] = pick(r, "0", "100", "2900", "2900")
	}
}

// drawMarkerWriters adds transactions to one world in four, in which partitions do not verify them
// with a coordinator.
func (s *Scenario) drawMarkerWriters(r *rand.Rand) {
	if r.IntN(4) > 0 {
		return
	}
	s.addMarkerWriters(r, r.IntN(len(s.Topics)))
}

// addMarkerWriters adds such transactions to a topic, and read_committed consumers.
func (s *Scenario) addMarkerWriters(r *rand.Rand, topic int) {
	s.Broker["transaction.partition.verification.enable"] = "false"
	for i := range pickInt(r, 1, 1, 2) {
		s.Clients = append(s.Clients, workload.Spec{Name: fmt.Sprintf("marking-%d", i), Kind: workload.MarkerWriter, Topic: topic, Lanes: s.drawPartitions(r, topic),
			Modern: r.IntN(2) == 0, Records: pickInt(r, 1, 3), Bytes: pickInt(r, 1, 20, 60), PaceMillis: pickInt(r, 1, 5, 20), PatienceMillis: pickInt(r, 200, 1000),
			Version: int16(pickInt(r, 3, 7, 9, 11))})
	}
	for i := range pickInt(r, 1, 2) {
		c := s.drawConsumer(r, i)
		c.Name = fmt.Sprintf("committed-%d", i)
		c.Topic = topic
		c.Committed = true
		c.Lanes = s.drawPartitions(r, topic)
		if s.nodes() > 1 { // as in drawClientTimeouts
			c.Session = false
			c.WaitMillis = min(c.WaitMillis, 100)
		}
		s.Clients = append(s.Clients, c)
	}
}

func (s *Scenario) drawProducer(r *rand.Rand, i int) workload.Spec {
	p := workload.Spec{Name: fmt.Sprintf("producer-%d", i), Kind: workload.Producer, Topic: r.IntN(len(s.Topics)),
		Acks: -1, Idempotent: r.IntN(3) > 0, InFlight: 1 + r.IntN(5), Records: pickInt(r, 1, 3, 10, 10), Bytes: pickInt(r, 1, 20, 60, 80),
		PaceMillis: pickInt(r, 2, 5, 20), PatienceMillis: pickInt(r, 100, 300, 1000), Version: int16(pickInt(r, 3, 7, 9, 11, 12, 13))}
	if r.IntN(6) == 0 {
		p.Codec = uint8(pickInt(r, 1, 2, 3))
	}
	p.Stutter = p.Idempotent && r.IntN(2) == 0
	if !p.Idempotent {
		p.Acks = int16(pickInt(r, -1, 1, 1, 0))
	}
	p.Lanes = s.drawPartitions(r, p.Topic)
	return p
}

func (s *Scenario) drawPartitions(r *rand.Rand, topic int) []int {
	all := r.Perm(s.Topics[topic].Partitions)
	return all[:1+r.IntN(len(all))]
}

func (s *Scenario) drawConsumer(r *rand.Rand, i int) workload.Spec {
	c := workload.Spec{Name: fmt.Sprintf("consumer-%d", i), Kind: workload.Consumer, Topic: r.IntN(len(s.Topics)),
		PaceMillis: pickInt(r, 1, 5, 20), PatienceMillis: pickInt(r, 200, 1000), WaitMillis: pickInt(r, 0, 10, 100, 500, 30000),
		MinBytes: pickInt(r, 1, 1, 1, 200), MaxBytes: pickInt(r, 100, 1000, 1<<20), Session: r.IntN(2) == 0, Version: int16(pickInt(r, 4, 7, 11, 12, 13, 16))}
	if c.WaitMillis == 30000 {
		c.MinBytes = 1 // else it waits for ever
	}
	c.Lanes = s.drawPartitions(r, c.Topic)
	return c
}

func (s *Scenario) drawDisk(r *rand.Rand) {
	s.Disk = Disk{Slow: []float64{0.1, 0.5, 1, 1, 5}[r.IntN(5)], FullAtSync: r.IntN(3) == 0}
	s.Net = Net{SlowReader: []float64{0, 0, 0.1}[r.IntN(3)], Reset: []float64{0, 0, 0, 0.002, 0.02}[r.IntN(5)]}
	s.Recoveries = pickInt(r, 0, 0, 1, 2)
}

// damagesFiles reports whether a fault damages files that a node may need.
func (s *Scenario) damagesFiles() bool {
	return slices.ContainsFunc(s.Faults, func(f Fault) bool { return f.Kind == Rot || f.Kind == Garbled || f.Kind == Misdirected })
}
