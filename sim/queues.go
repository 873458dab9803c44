package sim

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
	"github.com/troupe-broker/troupe/sim/check"
	"github.com/troupe-broker/troupe/sim/workload"
)

// DrawQueues makes the scenario of a seed for a world with share groups. Its first topic has the
// jobs, and its second their dead letters. With 0 nodes the seed draws one or three.
func DrawQueues(seed uint64, nodes int) *Scenario {
	r := stream(seed, "queues")
	s := &Scenario{Seed: seed, Tails: true,
		Nodes: pickInt(r, 1, 3), Millis: pickInt(r, 2000, 3000, 5000), Broker: map[string]string{}}
	if nodes > 0 {
		s.Nodes = nodes
	}
	s.drawBroker(stream(seed, "broker"))
	s.drawDisk(stream(seed, "disk"))
	s.Recoveries = 0 // no worker is left to see what they undo
	s.drawQueueBroker(r)
	s.drawQueueTopics(stream(seed, "topics"))
	s.drawQueueFaults(stream(seed, "faults"))
	s.drawQueueTiers(stream(seed, "tiers"))
	s.drawQueueUpgrade(stream(seed, "releases"))
	groups := pickInt(r, 1, 1, 1, 2)
	if s.Old == nil && stream(seed, "implied").IntN(8) == 0 {
		groups--
		s.drawImpliedGroup(stream(seed, "implied-group"))
	}
	for i := range groups {
		s.drawShareGroup(stream(seed, fmt.Sprint("share-group-", i)), fmt.Sprint("queue-", i))
	}
	s.drawJobProducers(stream(seed, "clients"))
	s.Clients = append(s.Clients, workload.Spec{Name: "queue-admin", Kind: workload.QueueAdmin, PaceMillis: pickInt(r, 0, 0, 300)})
	if s.Nodes > 1 && r.IntN(2) == 0 {
		// With a node to spare, a move can begin a new leader epoch on the same node.
		s.Topics[0].Replicas = min(s.Topics[0].Replicas, max(s.Nodes-1, 2))
		s.Clients = append(s.Clients, workload.Spec{Name: "operator", Kind: workload.Operator, PaceMillis: pickInt(r, 15, 50), PatienceMillis: 1000})
	}
	s.drawQueueLife()
	return s
}

func (s *Scenario) drawQueueBroker(r *rand.Rand) {
	maps.Copy(s.Broker, map[string]string{
		"group.share.min.record.lock.duration.ms": "1000",
		"group.share.min.session.timeout.ms":      "1500",
		"group.share.session.timeout.ms":          "1500",
		"group.share.min.heartbeat.interval.ms":   "50",
		"group.share.heartbeat.interval.ms":       "150",
		"group.share.max.share.sessions":          "12", // sessions that leak soon use them up
		setting.DeadLetterPrefix:                  "topic-",

		"share.coordinator.state.topic.num.partitions": pick(r, "1", "2"),
		"transaction.state.log.num.partitions":         "1",

		"transaction.abort.timed.out.transaction.cleanup.interval.ms": "200",
	})
	if r.IntN(3) == 0 { // the state is compacted
		s.Broker["offsets.topic.segment.bytes"] = "20000"
		s.Broker["log.cleaner.backoff.ms"] = "50"
	}
	if s.Nodes > 1 {
		s.drawSessionTimeouts(r)
		s.Broker["broker.session.timeout.ms"] = pick(r, "500", "500", "1000")
	}
}

// drawQueueTopics draws the topics. One queue in six may lose the end of its log.
func (s *Scenario) drawQueueTopics(r *rand.Rand) {
	for _, partitions := range []int{pickInt(r, 1, 1, 2, 3), pickInt(r, 1, 2)} {
		t := Topic{Partitions: partitions, Replicas: min(s.Nodes, pickInt(r, 1, 2, 3, 3, 3)), Configs: map[string]string{"retention.ms": "-1",
			"retention.bytes": "-1", "durability": "fsync", "segment.bytes": "1048576", "message.timestamp.type": "CreateTime"}}
		t.Configs["min.insync.replicas"] = fmt.Sprint(min(t.Replicas, pickInt(r, 1, 2)))
		s.Topics = append(s.Topics, t)
	}
	jobs, letters := s.Topics[0].Configs, s.Topics[1].Configs
	jobs["segment.bytes"] = pick(r, "16384", "1048576")
	jobs["message.timestamp.type"] = pick(r, "CreateTime", "CreateTime", "LogAppendTime")
	letters["max.message.bytes"] = pick(r, "2000", "1048576")
	switch r.IntN(12) {
	case 0:
		jobs["durability"] = "replicated"
	case 1:
		jobs["unclean.leader.election.enable"] = "true"
		jobs["min.insync.replicas"] = "1"
	}
}

// drawQueueFaults draws the faults of other worlds, except those that destroy records, and adds
// some that hit the queue's leader or follow a confirmation.
func (s *Scenario) drawQueueFaults(r *rand.Rand) {
	kinds := []FaultKind{Power, Kill, Power, Restart}
	if s.Nodes > 1 {
		kinds = []FaultKind{Power, Kill, Pause, Pause, Isolate, Mute, Blackout}
		s.drawClusterFaults(r)
	} else {
		s.drawFaults(r)
	}
	s.drawShortages(stream(s.Seed, "shortages"))
	s.Faults = slices.DeleteFunc(s.Faults, func(f Fault) bool { return slices.Contains([]FaultKind{Rot, Garbled, Misdirected, Backup}, f.Kind) })
	if s.hasFault(Wipe, Replace) {
		s.Broker["min.insync.replicas"] = "2" // for the topics of coordinators
	}
	for range pickInt(r, 0, 1, 1, 2) {
		f := Fault{Kind: kinds[r.IntN(len(kinds))], AtMillis: r.IntN(s.Millis), ForMillis: pickInt(r, 10, 100)}
		if s.Nodes > 1 {
			f.Who = LeaderOfFirst
			f.ForMillis = pickInt(r, 100, 1000, 1500)
		}
		if r.IntN(2) == 0 {
			f.On = &Trigger{Micros: pickInt(r, 0, 0, 100, 1000)}
		}
		s.Faults = append(s.Faults, f)
	}
	// The first node usually leads the metadata quorum. A leader without a link to it is replaced,
	// and may still reach the coordinator of the state.
	if s.Nodes > 2 && r.IntN(2) == 0 {
		s.Faults = append(s.Faults, Fault{Kind: Sever, AtMillis: r.IntN(s.Millis / 2), Who: LeaderOfFirst, Peer: 1, ForMillis: 2000})
	}
	for _, f := range s.Faults {
		if f.On != nil && f.On.Op == "" { // here an acknowledgement is confirmed, and not a batch
			f.On.Op = changeAcked
		}
	}
}

// drawQueueTiers keeps the jobs of one world in eight in an object store.
func (s *Scenario) drawQueueTiers(r *rand.Rand) {
	if r.IntN(8) > 0 || s.mayLoseJobs() {
		return
	}
	s.drawStore(r)
	maps.Copy(s.Topics[0].Configs, workload.TieredConfigs())
	s.Topics[0].Configs["segment.bytes"] = "2048"
	s.drawTierFaults(r)
}

func (s *Scenario) mayLoseJobs() bool {
	c := s.Topics[0].Configs
	return c["durability"] == "replicated" || c["unclean.leader.election.enable"] == "true"
}

// drawQueueUpgrade upgrades one cluster in eight. Half of these have queues of edition 0.4, which a
// migration must keep. The others have a node of the previous release.
func (s *Scenario) drawQueueUpgrade(r *rand.Rand) {
	if r.IntN(8) > 0 || s.Nodes < 2 || s.hasStore() || s.hasFault(Wipe, Replace) {
		return
	}
	node, at := message.NodeID(1+r.IntN(s.Nodes)), s.Millis/2+r.IntN(s.Millis/3)
	if r.IntN(2) == 0 {
		s.addMigration(r, setting.Edition04Level, at)
		return
	}
	s.Old = &OldRelease{Node: node, Level: message.FloorLevel, Starts: 1}
	s.Faults = append(s.Faults, Fault{Kind: Restart, AtMillis: at, Node: node, ForMillis: 100})
}

// drawShareGroup adds a share group and its workers. A lock of a minute outlasts the bound for the
// queue to drain, so it shows records that stay locked for nobody.
func (s *Scenario) drawShareGroup(r *rand.Rand, name string) {
	g := check.ShareRules{Name: name, LockMillis: pickInt(r, 1000, 1000, 1000, 60_000), DeliveryLimit: pickInt(r, 2, 3, 5, 10),
		LocksMax: pickInt(r, 100, 2000), ReadCommitted: r.IntN(2) == 0, DeadLetters: r.IntN(4) > 0, CopiesRecords: r.IntN(2) == 0}
	if r.IntN(6) > 0 { // else it has only what Kafka has
		g.Priority = r.IntN(2) == 0
		g.KeyOrder = r.IntN(2) == 0
		g.DelayMaxMillis = int64(pickInt(r, 0, 300, 60_000, 60_000))
		g.TTLMillis = int64(pickInt(r, 0, 0, 1500, 600_000))
		g.BackoffMillis = int64(pickInt(r, 0, 20, 100))
		g.BackoffMaxMillis = int64(pickInt(r, 150, 1000))
	}
	s.ShareGroups = append(s.ShareGroups, g)
	mishaps := pickInt(r, 0, 10, 30, 30)
	for i := range pickInt(r, 1, 2, 3, 4) {
		w := workload.Spec{Name: fmt.Sprintf("%s-worker-%d", name, i), Kind: workload.Worker, Group: name, Version: int16(pickInt(r, 1, 2, 2)),
			Records: pickInt(r, 1, 5, 20, 500), MaxBytes: pickInt(r, 300, 1<<20, 1<<20), PaceMillis: pickInt(r, 5, 20, 60),
			WaitMillis: pickInt(r, 50, 200, 500), PatienceMillis: pickInt(r, 500, 2000), Prefetches: r.IntN(3) == 0, Mishaps: mishaps}
		w.ExactLimit = w.Version >= 2 && r.IntN(2) == 0
		s.Clients = append(s.Clients, w)
	}
}

// drawImpliedGroup adds a share group whose jobs only the safeguards protect. Its name is such that
// its implied dead-letter topic is the world's.
func (s *Scenario) drawImpliedGroup(r *rand.Rand) {
	s.drawShareGroup(r, "1")
	g := &s.ShareGroups[len(s.ShareGroups)-1]
	*g = check.ShareRules{Name: g.Name, LockMillis: g.LockMillis, DeliveryLimit: g.DeliveryLimit, LocksMax: g.LocksMax,
		Implied: true, DeadLetters: true, CopiesRecords: true, ReadCommitted: true}
}

// drawJobProducers adds producers. Some write large batches, so that the state has several pages
// and the locks reach their limit.
func (s *Scenario) drawJobProducers(r *rand.Rand) {
	for i := range pickInt(r, 1, 2, 2) {
		p := workload.Spec{Name: fmt.Sprintf("job-producer-%d", i), Kind: workload.JobProducer, Records: pickInt(r, 1, 3, 10),
			PaceMillis: s.Millis / pickInt(r, 20, 50), PatienceMillis: pickInt(r, 300, 1000), WaitMillis: 1000, Codec: uint8(pickInt(r, 0, 0, 1, 2, 3))}
		if r.IntN(5) == 0 && !s.hasStore() {
			p.Records = 300
			p.PaceMillis = s.Millis / 12
		}
		// A transaction whose marker is lost stays open.
		if r.IntN(3) == 0 && !s.mayLoseJobs() {
			p.Version = int16(1 + r.IntN(2))
		}
		s.Clients = append(s.Clients, p)
	}
}
