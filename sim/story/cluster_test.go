package story

import (
	"testing"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/sim"
	"github.com/troupe-broker/troupe/sim/workload"
	"github.com/troupe-broker/troupe/tests/long"
)

// runThreeNodes runs a scenario with three nodes and many seeds, twice each: one topic with three
// replicas and min.insync.replicas of 2, an idempotent producer, and a consumer.
func runThreeNodes(t *testing.T, faults ...sim.Fault) {
	t.Helper()
	for seed := range long.Sample[uint64](t, 6, 1) {
		s := threeNodeScenario(seed, faults)
		r, twin := sim.Run(s, sim.Options{}), sim.Run(s, sim.Options{})
		switch {
		case r.Violation != nil:
			t.Errorf("seed %d: %v", seed, r.Violation)
		case r.Acked == 0 || r.Read == 0:
			t.Errorf("seed %d: %d batches were acknowledged and %d read", seed, r.Acked, r.Read)
		case r.Hash != twin.Hash:
			t.Errorf("seed %d: hashes %x and %x", seed, r.Hash, twin.Hash)
		}
	}
}

func threeNodeScenario(seed uint64, faults []sim.Fault) *sim.Scenario {
	return &sim.Scenario{Seed: seed, Nodes: 3, Millis: 2500, Recoveries: 1, Faults: faults, Disk: sim.Disk{Slow: 1},
		Broker: map[string]string{"journal.file.bytes": "65536", "journal.files": "2",
			"broker.heartbeat.interval.ms": "50", "broker.session.timeout.ms": "300", "replica.lag.time.max.ms": "500"},
		Topics: []sim.Topic{{Partitions: 2, Replicas: 3, Configs: map[string]string{"segment.bytes": "4096", "min.insync.replicas": "2"}}},
		Clients: []workload.Spec{
			{Name: "producer", Kind: workload.Producer, Lanes: []int{0, 1}, Acks: -1, Idempotent: true, InFlight: 5, Records: 5, Bytes: 60, PaceMillis: 5, PatienceMillis: 500, Version: 9},
			{Name: "consumer", Kind: workload.Consumer, Lanes: []int{0, 1}, PaceMillis: 5, PatienceMillis: 300, WaitMillis: 50, MinBytes: 1, MaxBytes: 1 << 16, Version: 12},
		}}
}

func TestThreeNodesAgree(t *testing.T) { runThreeNodes(t) }

func TestKilledLeaderReturns(t *testing.T) {
	runThreeNodes(t, sim.Fault{Kind: sim.Kill, Who: sim.LeaderOfFirst, AtMillis: 300, ForMillis: 800})
}

func TestLeaderLosesPowerAfterAnAcknowledgement(t *testing.T) {
	runThreeNodes(t, sim.Fault{Kind: sim.Power, Who: sim.LeaderOfFirst, AtMillis: 300, On: &sim.Trigger{Skip: 3}, ForMillis: 500})
}

func TestIsolatedLeaderReturns(t *testing.T) {
	runThreeNodes(t, sim.Fault{Kind: sim.Isolate, Who: sim.LeaderOfFirst, AtMillis: 300, ForMillis: 1500})
}

func TestIsolatedQuorumLeader(t *testing.T) {
	runThreeNodes(t, sim.Fault{Kind: sim.Isolate, Who: sim.QuorumLeader, AtMillis: 300, ForMillis: 1500})
}

func TestQuorumLeaderReceivesNothing(t *testing.T) {
	runThreeNodes(t, sim.Fault{Kind: sim.Deafen, Who: sim.QuorumLeader, AtMillis: 300, ForMillis: 1500})
}

func TestRollingRestart(t *testing.T) {
	runThreeNodes(t, sim.Fault{Kind: sim.Restart, Node: 1, AtMillis: 300, ForMillis: 50}, sim.Fault{Kind: sim.Restart, Node: 2, AtMillis: 1000, ForMillis: 50},
		sim.Fault{Kind: sim.Restart, Node: 3, AtMillis: 1700, ForMillis: 50})
}

func TestEveryNodeLosesPowerAtOnce(t *testing.T) {
	runThreeNodes(t, sim.Fault{Kind: sim.Blackout, AtMillis: 400, ForMillis: 50})
}

func TestIsolatedFollowerDelaysProducersBriefly(t *testing.T) {
	runThreeNodes(t, sim.Fault{Kind: sim.Halves, Amount: 0b010, AtMillis: 300, ForMillis: 1000}, sim.Fault{Kind: sim.Halves, Amount: 0b100, AtMillis: 1500, ForMillis: 800})
}

// TestTwoNodesCannotReachEachOther cuts the link between two of three nodes. A leader among them
// must not wait for the other for replica.lag.time.max.ms, which is longer here than the world
// lasts.
func TestTwoNodesCannotReachEachOther(t *testing.T) {
	long.Skip(t)
	for _, pair := range [][2]message.NodeID{{1, 2}, {1, 3}, {2, 3}} {
		acked := func(faults ...sim.Fault) int {
			s := threeNodeScenario(1, faults)
			s.Millis, s.Broker["replica.lag.time.max.ms"] = 12_000, "60000"
			r := sim.Run(s, sim.Options{})
			if r.Violation != nil {
				t.Error(r.Violation)
			}
			return r.Acked
		}
		if all, some := acked(), acked(sim.Fault{Kind: sim.Sever, Node: pair[0], Peer: pair[1], AtMillis: 300, ForMillis: 11_500}); some < all*3/4 {
			t.Errorf("nodes %d: %d batches were acknowledged, and %d without the cut", pair, some, all)
		}
	}
}

// TestFailedReplicaStopsLeading checks a replica that stays down because its disk has failed for
// good. Another replica soon leads, and the rest of its node goes on.
func TestFailedReplicaStopsLeading(t *testing.T) {
	acked := func(faults ...sim.Fault) int {
		s := threeNodeScenario(1, faults)
		s.Millis = 12_000
		s.Topics[0].Partitions = 1
		for i := range s.Clients {
			s.Clients[i].Lanes = []int{0}
		}
		r := sim.Run(s, sim.Options{})
		if r.Violation != nil {
			t.Error(r.Violation)
		}
		return r.Acked
	}
	if all, some := acked(), acked(sim.Fault{Kind: sim.WriteError, Who: sim.LeaderOfFirst, AtMillis: 300, Times: 1000, Path: "topics/"}); some < all*2/3 {
		t.Errorf("%d batches were acknowledged, and %d without the fault", some, all)
	}
}

func TestPausedLeader(t *testing.T) {
	runThreeNodes(t, sim.Fault{Kind: sim.Pause, Who: sim.LeaderOfFirst, AtMillis: 300, ForMillis: 1500})
}

func TestBlockedReplication(t *testing.T) {
	runThreeNodes(t, sim.Fault{Kind: sim.Clog, Who: sim.LeaderOfFirst, AtMillis: 300, ForMillis: 800}, sim.Fault{Kind: sim.Lag, Node: 2, Amount: 100, AtMillis: 1300, ForMillis: 500})
}

// TestDamageIsRepairedFromAnotherReplica checks that damage on one disk is repaired, so that the
// replicas are the same in the end, byte for byte.
func TestDamageIsRepairedFromAnotherReplica(t *testing.T) {
	for _, kind := range []sim.FaultKind{sim.Rot, sim.Garbled} {
		runThreeNodes(t, sim.Fault{Kind: kind, Node: 2, Path: ".log", AtMillis: 1200, ForMillis: 100, Times: 3})
	}
}

func TestDamagedLeaderLosesPower(t *testing.T) {
	runThreeNodes(t, sim.Fault{Kind: sim.Garbled, Who: sim.LeaderOfFirst, Path: ".log", AtMillis: 800, ForMillis: 100, Times: 3},
		sim.Fault{Kind: sim.Power, Who: sim.LeaderOfFirst, AtMillis: 1500, ForMillis: 50}, sim.Fault{Kind: sim.Blackout, AtMillis: 2100, ForMillis: 50})
}

// TestLostDiskLosesNothing checks that any single disk may be lost when every acknowledged record
// is on two, and another one once the first loss is repaired.
func TestLostDiskLosesNothing(t *testing.T) {
	for _, target := range []string{sim.LeaderOfFirst, sim.QuorumLeader} {
		runThreeNodes(t, sim.Fault{Kind: sim.Wipe, Who: target, AtMillis: 300, ForMillis: 100}, sim.Fault{Kind: sim.Kill, Who: target, AtMillis: 1500, ForMillis: 500})
	}
}

func TestEveryDiskIsLostInTurn(t *testing.T) {
	runThreeNodes(t, sim.Fault{Kind: sim.Wipe, Node: 1, AtMillis: 200, ForMillis: 50}, sim.Fault{Kind: sim.Wipe, Node: 2, AtMillis: 1000, ForMillis: 50},
		sim.Fault{Kind: sim.Wipe, Node: 3, AtMillis: 1800, ForMillis: 50})
}

func TestDiskIsLostWhileTheLeaderIsPaused(t *testing.T) {
	runThreeNodes(t, sim.Fault{Kind: sim.Pause, Who: sim.LeaderOfFirst, AtMillis: 300, ForMillis: 200}, sim.Fault{Kind: sim.Wipe, Node: 2, AtMillis: 320, ForMillis: 10},
		sim.Fault{Kind: sim.Wipe, Node: 3, AtMillis: 1400, ForMillis: 10})
}

// TestOldDiskReturns puts a lost disk back into its node. Its data is outdated by then and must not
// be used.
func TestOldDiskReturns(t *testing.T) {
	runThreeNodes(t, sim.Fault{Kind: sim.Replace, Who: sim.LeaderOfFirst, AtMillis: 200, ForMillis: 50, Amount: 900}, sim.Fault{Kind: sim.Blackout, AtMillis: 2200, ForMillis: 50})
}
