package sim

import (
	"cmp"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
	"github.com/troupe-broker/troupe/sim/workload"
)

// swarm draws a scenario from a mix. Each ingredient adds its own topics and clients, and may
// change the topics of the ingredients before it.
type swarm struct {
	*Scenario
	mix Mix
}

// DrawSwarm makes the scenario of a seed with these ingredients. With 0 nodes the seed draws their
// number.
func DrawSwarm(seed uint64, nodes int, mix Mix) *Scenario {
	s := swarm{calmScenario(seed, nodes), mix}
	for i, step := range []struct {
		needs Mix
		draw  func(*rand.Rand)
	}{
		{0, s.drawNodes},
		{WithQueues, s.addQueue}, // its topics must be the first two
		{WithTransactions, s.addTransactions},
		{WithNATS, s.addNATS},
		{WithCompaction, s.addCompaction},
		{WithTiers, s.addTiers},
		{0, s.addPlainTopic},
		{WithLastingFault, s.drawLastingTopic},
		{WithPassingFaults, s.addPassingFaults},
		{0, s.drawHabits},
		{WithPassingFaults, s.addFileLoss},
		{WithUndelete, s.addUndelete},
		{WithPassingFaults, s.addReplacements},
		{WithLastingFault, s.drawMaintenance},
		{WithPassingFaults, s.needEveryReplica},
		{WithPassingFaults, s.addBacklog},
		{0, s.drawRestart},
		{WithMigration, s.drawMigration},
		{WithTeams, s.addTeams},
		{WithGreedy, s.addGreedy},
	} {
		if mix.Has(step.needs) {
			step.draw(stream(seed, fmt.Sprint("swarm/", i)))
		}
	}
	return s.Scenario
}

func (s swarm) replicas() int { return min(s.Nodes, 3) }

// drawNodes draws the size of the cluster, its racks, and its timeouts or its lasting fault.
func (s swarm) drawNodes(r *rand.Rand) {
	mayGrow := s.Nodes == 0
	if s.mix.Has(WithRacks) && s.Nodes < len(rackNames) {
		s.Nodes = pickInt(r, 3, 3, 5, 6)
	}
	s.Millis = pickInt(r, 3000, 6000)
	if s.mix.Has(WithLastingFault) {
		s.Lasting = &Lasting{EndsOthers: true}
		s.drawLastingFault(r)
		s.drawLastingThrottle(stream(s.Seed, "swarm/throttle"))
		s.drawControllerCut(stream(s.Seed, "swarm/cut"), mayGrow)
	} else {
		if s.Nodes == 0 {
			s.Nodes = pickInt(r, 1, 3, 3, 3, 3, 4, 5)
		}
		s.drawDisk(r)
		s.drawSessionTimeouts(r)
		s.Broker["log.retention.check.interval.ms"] = "300"
	}
	s.Broker["min.insync.replicas"] = fmt.Sprint(min(s.Nodes, 2))
	s.Racks = nil
	if s.mix.Has(WithRacks) {
		s.spreadOverNearRacks()
		s.Racks.Losses = []RackLoss{{Rack: pick(r, rackNames...), Kind: rackOutages[r.IntN(len(rackOutages))]}}
	}
}

// addQueue adds a share group. In half of the worlds retention reaches its jobs while they wait.
func (s swarm) addQueue(r *rand.Rand) {
	s.addLastingQueue(r, s.replicas())
	s.Declared = true
	s.Recoveries = 0 // no worker is left to see what they undo
	jobs := s.Topics[0].Configs
	jobs["segment.bytes"] = "2048"
	if r.IntN(2) == 0 {
		jobs["retention.ms"] = pick(r, "500", "2000")
		jobs["segment.ms"] = "1000"
	}
	if g := &s.ShareGroups[0]; g.IsQueue() {
		g.HoldsRetention = r.IntN(2) == 0
	}
	if s.Lasting == nil {
		s.changeClients(workload.Worker, func(w *workload.Spec) { w.Mishaps = pickInt(r, 0, 10, 30) })
		s.drawKeepAlive(r)
	}
}

func (s swarm) addTransactions(r *rand.Rand) {
	s.addLastingChain(r, s.replicas())
	// Both have to catch up, also through a tier with an object for each marker.
	s.changeClients(workload.Copier, func(c *workload.Spec) { c.PaceMillis /= 3 })
	s.changeClients(workload.Reader, func(c *workload.Spec) { c.PaceMillis /= 5 })
	s.changeClients(workload.JobProducer, func(p *workload.Spec) {
		p.Version = int16(r.IntN(3))
		p.WaitMillis = 5000
	})
}

func (s swarm) addNATS(r *rand.Rand) {
	if s.Lasting != nil {
		s.addLastingStreamer(s.replicas())
		return
	}
	s.Broker["nats.listener"] = "127.0.0.1:4222"
	kinds := []workload.Kind{workload.Bucket, workload.Deleter, workload.Mirrorer}
	for _, kind := range []workload.Kind{workload.Streamer, kinds[r.IntN(len(kinds))]} {
		s.Clients = append(s.Clients,
			workload.Spec{Name: string(kind), Kind: kind, PaceMillis: 400, Copies: s.replicas()})
	}
}

// addCompaction adds a compacted topic, and has the state of coordinators compacted early.
func (s swarm) addCompaction(r *rand.Rand) {
	s.Broker["log.cleaner.backoff.ms"] = "200"
	s.Broker["offsets.topic.segment.bytes"] = "20000"
	s.Broker["transaction.state.log.segment.bytes"] = "20000"
	s.Topics[s.addBusyTopic(r, "compacted")].compact(r)
}

// addTiers adds a tiered topic. In half of the worlds the topics of chains, streams and queues are
// tiered too.
func (s swarm) addTiers(r *rand.Rand) {
	s.drawStore(r)
	s.Broker["remote.storage.upload.interval.ms"] = pick(r, "400", "2000")
	s.Broker["remote.storage.collect.interval.ms"] = "1000"
	s.Broker["log.retention.check.interval.ms"] = "500"
	maps.Copy(s.Topics[s.addBusyTopic(r, "tiered")].Configs, workload.TieredConfigs())
	s.Clients[len(s.Clients)-1].Cold = s.Lasting == nil
	if r.IntN(2) == 0 {
		return
	}
	for i := range s.Clients {
		s.Clients[i].Tiered = true
	}
	if s.mix.Has(WithQueues) {
		maps.Copy(s.Topics[0].Configs, workload.TieredConfigs())
		s.Topics[0].Configs["segment.bytes"] = "2048"
	}
}

// addBusyTopic adds a partition whose segments roll often, its producer, and then its consumer. It
// returns the topic's index.
func (s swarm) addBusyTopic(r *rand.Rand, name string) int {
	topic := len(s.Topics)
	s.Topics = append(s.Topics, lastingTopic(1, s.replicas()))
	s.Topics[topic].Configs["segment.bytes"] = "2048"
	writer := s.lastingWriter(name+"-producer", topic)
	writer.Records = 10
	writer.PaceMillis = 250
	s.Clients = append(s.Clients, writer, tailReader(name+"-reader", topic, 0, int16(pickInt(r, 11, 13, 16))))
	return topic
}

// addPlainTopic adds the topic that every world has, and a consumer group to some.
func (s swarm) addPlainTopic(r *rand.Rand) {
	hasGroup := r.IntN(3) == 0
	if s.Lasting != nil {
		s.addServedTopic(r, s.replicas(), hasGroup)
		return
	}
	if topic := s.addBusyTopic(r, "plain"); hasGroup {
		s.addLastingGroup(r, topic)
	}
}

// addPassingFaults adds faults of nodes and links, and the faults of other ingredients.
func (s swarm) addPassingFaults(r *rand.Rand) {
	mixes := slices.Concat(clusterFaultMixes[1:], networkFaultMixes, diskLossMixes)
	mix := slices.Concat(mixes[r.IntN(len(mixes))], []FaultKind{Throttle, ProxyDrop})
	if s.Racks != nil {
		mix = append(mix, rackOutages[r.IntN(len(rackOutages))])
	}
	if s.Nodes == 1 {
		mix = []FaultKind{Power, Kill, KillAndPower, Restart, Full, Slow, SyncError, Throttle, ProxyDrop}
	}
	for range 1 + r.IntN(4) {
		draw := s.drawClusterFault
		if s.Nodes == 1 {
			draw = s.drawFault
		}
		s.Faults = append(s.Faults, draw(r, mix[r.IntN(len(mix))]))
	}
	if s.hasStore() {
		s.drawTierFaults(r)
		s.drawMissingObject(r)
	}
}

// addFileLoss takes a file from a replica in half of the clusters that keep their disks. That
// happens late, when the logs have several segments.
func (s swarm) addFileLoss(r *rand.Rand) {
	if s.Nodes >= 3 && !s.hasFault(Wipe, Replace) && r.IntN(2) == 0 {
		s.Faults = append(s.Faults, Fault{Kind: fileLosses[r.IntN(len(fileLosses))], Path: pick(r, "", ".log", ".log"),
			AtMillis: s.Millis/2 + r.IntN(s.Millis/2), Node: message.NodeID(1 + r.IntN(s.Nodes)), ForMillis: 50})
		if f := &s.Faults[len(s.Faults)-1]; f.Path == "" && s.mix.Has(WithTransactions) {
			f.Path = pick(r, "", ".txnindex")
		}
	}
}

// needEveryReplica lets min.insync.replicas need the replica that loses a file, in half of the
// worlds that have one. It must then heal within the ISR.
func (s swarm) needEveryReplica(r *rand.Rand) {
	if s.Lasting != nil || s.Racks != nil || !s.hasFault(fileLosses...) || r.IntN(2) == 0 {
		return
	}
	for _, t := range s.Topics {
		t.Configs["min.insync.replicas"] = fmt.Sprint(t.Replicas)
	}
}

// addBacklog adds a producer that keeps many batches in flight. The last in-sync replica of a pair
// restarts together with its follower, and opens its logs slowly. The batches then wait there
// together with the follower's first fetch.
func (s swarm) addBacklog(r *rand.Rand) {
	if s.Lasting != nil || s.Racks != nil || s.Nodes < 3 || s.hasFault(Wipe, Replace) || r.IntN(4) > 0 {
		return
	}
	leader := message.NodeID(1 + r.IntN(s.Nodes))
	follower := s.drawOtherNode(r, leader)
	s.Topics = append(s.Topics, lastingTopic(1, 2))
	s.Topics[len(s.Topics)-1].PlacedOn = []message.NodeID{leader, follower}
	w := topicWriter("backlog-producer", len(s.Topics)-1, 1)
	w.Idempotent = false
	w.Acks = 1
	w.InFlight = 100
	w.PaceMillis = 10
	w.PatienceMillis = 2000
	s.Clients = append(s.Clients, w)
	s.Broker["replica.fetch.backoff.ms"] = "20"
	const alone = 1500
	at := 300 + r.IntN(s.Millis/4)
	s.Faults = append(s.Faults,
		Fault{Kind: Kill, Node: follower, AtMillis: at, ForMillis: alone + r.IntN(200)},
		Fault{Kind: Kill, Node: leader, AtMillis: at + alone, ForMillis: 10},
		Fault{Kind: Slow, Node: leader, AtMillis: at + alone, ForMillis: 1200, Amount: pickInt(r, 50, 100)})
}

// addUndelete keeps deleted topics, also those that other clients delete, and adds an undeleter
// and a latecomer.
func (s swarm) addUndelete(r *rand.Rand) {
	s.Broker[setting.DeletedTopicRetention] = fmt.Sprint(workload.DeletedRetention.Milliseconds())
	c := workload.Spec{Name: "undeleter", Kind: workload.Undeleter, Group: "undo", Copies: s.replicas(),
		PaceMillis: 200, PatienceMillis: 2000, WaitMillis: 3000, MaxBytes: 1 << 20, Version: int16(1 + r.IntN(2)),
		Tiered: s.hasStore() && r.IntN(2) == 0, FullDisks: s.hasFault(Full)}
	c.KeepsIDs = stream(s.Seed, "swarm/topic-ids").IntN(4) > 0
	c.MovesDeleted = s.Lasting == nil && s.Racks == nil
	if s.Lasting != nil {
		c = s.steady(c, message.NodeID(1+r.IntN(s.Nodes)))
		c.PaceMillis = 1000
		c.FullDisks = c.FullDisks || s.Lasting.Kind == Full || s.Lasting.Kind == AllFull
	}
	s.Clients = append(s.Clients, c)
	if s.Lasting == nil && !s.mix.Has(WithMigration) { // starts need the newest feature level
		s.Broker["group.min.session.timeout.ms"] = "100"
		s.Broker["group.initial.rebalance.delay.ms"] = cmp.Or(s.Broker["group.initial.rebalance.delay.ms"], "0")
		s.Clients = append(s.Clients, workload.Spec{Name: "latecomer", Kind: workload.Latecomer, Group: "late",
			Copies: s.replicas(), PaceMillis: 200, PatienceMillis: 2000, FullDisks: c.FullDisks})
	}
}

// drawMigration founds the cluster below the floor. Queues of level 4 have other rules for their
// jobs, so only DrawQueues begins there.
func (s swarm) drawMigration(r *rand.Rand) {
	if s.Lasting == nil {
		s.addMigration(r, message.Level(pickInt(r, 1, 2, 3, 5, 6)), 500+r.IntN(1000))
	}
}

// addTeams adds a tenant with a budget, and a guest whose guard also blocks it. They have topics of
// their own. Other ingredients may be forced on the mix.
func (s swarm) addTeams(r *rand.Rand) {
	if s.Lasting != nil || s.mix.Has(WithMigration) {
		return
	}
	s.Broker["authorizer.class.name"] = "acl"
	s.Broker["super.users"] = "User:ANONYMOUS"
	topic := len(s.Topics)
	s.Topics = append(s.Topics, lastingTopic(1, s.replicas()))
	s.Clients = append(s.Clients,
		workload.Spec{Name: "tenant", Kind: workload.Tenant, Group: "team", Copies: s.replicas(), PaceMillis: 40,
			PatienceMillis: 1000},
		workload.Spec{Name: "guard", Kind: workload.Guard, Topic: topic, Blocks: true, PaceMillis: pickInt(r, 50, 200),
			PatienceMillis: 1000},
		workload.Spec{Name: "guest-0", Kind: workload.Guest, Topic: topic, PaceMillis: 20, PatienceMillis: 1000})
}

// drawHabits makes the clients steady for a lasting fault. Other worlds are short, so their clients
// are quick and impatient.
func (s swarm) drawHabits(r *rand.Rand) {
	for i := range s.Clients {
		c := &s.Clients[i]
		if s.Lasting != nil {
			*c = s.steady(*c, message.NodeID(pickInt(r, int(s.Lasting.Node), 1+r.IntN(s.Nodes))))
			continue
		}
		c.PaceMillis = max(c.PaceMillis/4, min(c.PaceMillis, 20))
		c.PatienceMillis = pickInt(r, 1000, 2000)
		c.WaitMillis = min(c.WaitMillis, 3000)
	}
}
