package sim

import (
	"maps"
	"math/rand/v2"
	"slices"

	"github.com/troupe-broker/troupe/actors/message/setting"
	"github.com/troupe-broker/troupe/sim/workload"
)

// The seeds with an object store are firstTierSeed and every tierSeedStride-th after it. So they
// can be run alone.
const firstTierSeed, tierSeedStride = 53, 8

// hasTiers reports whether a seed's world has an object store.
func hasTiers(seed uint64) bool {
	return seed >= firstTierSeed && (seed-firstTierSeed)%tierSeedStride == 0
}

// OnlyTiers returns the share with as many seeds, all of which have an object store.
func (s Share) OnlyTiers() Share {
	for !hasTiers(s.First) {
		s.First++
	}
	s.Stride = tierSeedStride
	return s
}

func (s *Scenario) hasStore() bool { return s.Broker[setting.RemoteURL] != "" }

func (s *Scenario) hasClient(kind workload.Kind) bool {
	return slices.ContainsFunc(s.Clients, func(c workload.Spec) bool { return c.Kind == kind })
}

// drawTiers adds an object store, tiered topics, their clients and the store's faults.
func (s *Scenario) drawTiers(r *rand.Rand) {
	if !hasTiers(s.Seed) {
		return
	}
	s.Millis = max(s.Millis, 1500)
	s.drawStore(r)
	s.drawTierClients(r)
	for i := range s.Topics {
		if i == 0 || r.IntN(2) == 0 {
			s.drawTieredTopic(r, i)
		}
	}
	s.drawBackups(r)
	s.drawTierFaults(r)
	s.addBacklogs()
}

// drawStore draws the brokers' settings for an object store.
func (s *Scenario) drawStore(r *rand.Rand) {
	s.Broker[setting.RemoteURL] = "file:///store"
	s.Broker["remote.storage.object.bytes"] = pick(r, "1", "1000", "1000", "3000", "20000")
	s.Broker["remote.storage.upload.interval.ms"] = pick(r, "20", "100", "400")
	s.Broker["remote.storage.collect.interval.ms"] = pick(r, "50", "200", "400")
	s.Broker["remote.fetch.max.wait.ms"] = pick(r, "10", "100", "500")
	s.Broker["follower.fetch.last.tiered.offset.enable"] = pick(r, "true", "true", "true", "false")
	s.Broker["log.retention.check.interval.ms"] = pick(r, "50", "100", "300")
}

// usesTiers are the kinds of clients that stay in a world with a store. Others cost more time than
// they find here.
var usesTiers = []workload.Kind{workload.Producer, workload.Consumer, workload.Admin, workload.Operator, workload.MarkerWriter,
	workload.Source, workload.Copier, workload.GroupCopier, workload.Reader, workload.Streamer, workload.Deleter, workload.Mirrorer}

func (s *Scenario) drawTierClients(r *rand.Rand) {
	s.Clients = slices.DeleteFunc(s.Clients, func(c workload.Spec) bool { return !slices.Contains(usesTiers, c.Kind) })
	s.Clients[0].Topic = 0
	s.Clients[0].Lanes = s.drawPartitions(r, 0)
	if !s.hasClient(workload.Source) {
		s.drawChain(r) // a second chance
	}
	if !s.hasClient(workload.Source) && !s.hasClient(workload.MarkerWriter) && r.IntN(2) == 0 {
		s.addMarkerWriters(r, 0)
	}
	if s.nodes() > 1 && !s.hasClient(workload.Operator) && r.IntN(3) == 0 {
		s.Clients = append(s.Clients, workload.Spec{Name: "operator", Kind: workload.Operator, PaceMillis: s.Millis / 15,
			PatienceMillis: 1000})
	}
	cold := workload.Spec{Name: "cold-reader", Kind: workload.Consumer, Lanes: s.Clients[0].Lanes, Committed: r.IntN(2) == 0,
		PaceMillis: s.Millis / 100, PatienceMillis: 1000, WaitMillis: pickInt(r, 10, 100), MinBytes: 1, Cold: true,
		MaxBytes: pickInt(r, 300, 3000, 1<<20), Session: s.nodes() == 1 && r.IntN(2) == 0, Version: int16(pickInt(r, 4, 11, 12, 16))}
	s.Clients = append(s.Clients, cold)
	for i := range s.Clients {
		c := &s.Clients[i]
		c.Tiered = true
		// Each record costs several times what it does on disk.
		c.PaceMillis = max(c.PaceMillis, s.Millis/100)
		if c.Kind == workload.Producer && r.IntN(4) == 0 {
			c.AheadMillis = 600_000
		}
	}
}

// drawTieredTopic tiers a topic, from the start or when an operator decides so.
func (s *Scenario) drawTieredTopic(r *rand.Rand, topic int) {
	c := s.Topics[topic].Configs
	delete(c, "cleanup.policy")
	maps.Copy(c, workload.TieredConfigs())
	c["segment.bytes"] = pick(r, "1024", "2048", "4096")
	c["file.delete.delay.ms"] = pick(r, "0", "50", "60000")
	c["local.retention.bytes"] = pick(r, "0", "0", "3000")
	if r.IntN(3) == 0 {
		delete(c, "local.retention.bytes")
		c["local.retention.ms"] = pick(r, "1", "200")
	}
	if r.IntN(5) == 0 {
		c["retention.bytes"] = pick(r, "4096", "12000")
	}
	if r.IntN(4) > 0 {
		return
	}
	c["remote.storage.enable"] = pick(r, "true", "true", "false")
	s.Clients = append(s.Clients, workload.Spec{Name: "switcher-" + string(rune('0'+topic)), Kind: workload.TierSwitcher, Topic: topic,
		PaceMillis: s.Millis / pickInt(r, 3, 6, 20), PatienceMillis: 1000})
}

// drawBackups adds a client that takes cuts through a chain of two partitions, and to every third
// world one that restores a partition which cannot lose records.
func (s *Scenario) drawBackups(r *rand.Rand) {
	if i := slices.IndexFunc(s.Clients, func(c workload.Spec) bool { return c.Kind == workload.Source && len(c.Lanes) > 1 }); i >= 0 {
		cutter := s.Clients[i]
		cutter.Name = "cutter"
		cutter.Kind = workload.Cutter
		s.Clients = append(s.Clients, cutter)
	}
	c := s.Topics[0].Configs
	if r.IntN(3) == 0 && c["durability"] != "replicated" && c["unclean.leader.election.enable"] != "true" && !s.damagesFiles() {
		s.Clients = append(s.Clients, workload.Spec{Name: "restored", Kind: workload.Restorer, PaceMillis: s.Millis / pickInt(r, 4, 8, 16),
			PatienceMillis: 1000})
	}
}

// The seeds in which a backup holds a log are firstHolderSeed and every holderSeedStride-th after
// it. None of them has an object store.
const firstHolderSeed, holderSeedStride = 51, 32

// addHolder adds a client that holds a log, and deletes its records.
func (s *Scenario) addHolder() {
	if s.Seed < firstHolderSeed || (s.Seed-firstHolderSeed)%holderSeedStride != 0 || s.damagesFiles() {
		return
	}
	s.Broker["log.retention.check.interval.ms"] = "50"
	s.Clients = append(s.Clients, workload.Spec{Name: "holder", Kind: workload.Holder, PaceMillis: s.Millis / 10, PatienceMillis: 1000})
}

// drawTierFaults adds faults of the store, and faults of nodes between an upload and its commit.
func (s *Scenario) drawTierFaults(r *rand.Rand) {
	// An earlier image of the only disk refers to objects that are deleted by now, and the only
	// copy of a damaged batch is never uploaded.
	s.Faults = slices.DeleteFunc(s.Faults, func(f Fault) bool { return f.Kind == Backup })
	if s.nodes() == 1 && s.damagesFiles() {
		s.Faults = nil
	}
	for range pickInt(r, 0, 1, 2, 3) {
		f := Fault{Kind: StoreDown, AtMillis: r.IntN(s.Millis), ForMillis: pickInt(r, 50, 300, s.Millis/2)}
		switch r.IntN(3) {
		case 0:
			f.Kind = StoreFlaky
			f.Amount = pickInt(r, 2, 4, 10)
			f.ForMillis = s.Millis
		case 1:
			f.Kind = StoreSlow
			f.Amount = pickInt(r, 50, 300, 1500)
		}
		f.Path = pick(r, "", "", "", "put", "put", "get", "delete")
		if s.nodes() > 1 {
			f.Who = pick(r, "", "", LeaderOfFirst, QuorumLeader)
		}
		s.Faults = append(s.Faults, f)
	}
	if s.hasFault(MajorityRollback) {
		return
	}
	if s.nodes() > 1 && r.IntN(4) == 0 { // a deposed leader's commit arrives before its successor's
		at := r.IntN(s.Millis / 2)
		s.Faults = append(s.Faults,
			Fault{Kind: Pause, AtMillis: at, Who: TriggeringNode, ForMillis: 1500, On: &Trigger{Op: objectWritten, Micros: 1}},
			Fault{Kind: StoreDown, AtMillis: at, Who: TriggeringNode, ForMillis: 2000, On: &Trigger{Op: leaderElected}})
	}
	kinds := []FaultKind{Kill, Power, Pause, Isolate, Mute}[:min(1+2*s.nodes(), 5)]
	for range pickInt(r, 0, 0, 1, 2) {
		s.Faults = append(s.Faults, Fault{Kind: kinds[r.IntN(len(kinds))], AtMillis: r.IntN(s.Millis), Who: TriggeringNode,
			ForMillis: pickInt(r, 10, 200, 1500), On: &Trigger{Op: objectWritten, Micros: pickInt(r, 1, 5000, 30_000)}})
	}
}
