package story

import (
	"testing"

	"github.com/troupe-broker/troupe/persistence/vfs"
	"github.com/troupe-broker/troupe/sim"
	"github.com/troupe-broker/troupe/sim/workload"
	"github.com/troupe-broker/troupe/tests/long"
)

// runOneNode runs a scenario with many seeds: one topic, an idempotent producer, and a consumer.
func runOneNode(t *testing.T, faults ...sim.Fault) {
	t.Helper()
	for seed := range long.Sample[uint64](t, 12, 2) {
		s := oneNodeScenario(seed, faults)
		if r := sim.Run(s, sim.Options{}); r.Violation != nil {
			t.Errorf("seed %d: %v", seed, r.Violation)
		} else if r.Acked == 0 {
			t.Errorf("seed %d: nothing was acknowledged", seed)
		}
	}
}

func oneNodeScenario(seed uint64, faults []sim.Fault) *sim.Scenario {
	return &sim.Scenario{Seed: seed, Millis: 300, Recoveries: 2, Faults: faults, Disk: sim.Disk{Slow: 1},
		Broker: map[string]string{"journal.file.bytes": "65536", "journal.files": "2"},
		Topics: []sim.Topic{{Partitions: 2, Configs: map[string]string{"segment.bytes": "2048"}}},
		Clients: []workload.Spec{
			{Name: "producer", Kind: workload.Producer, Lanes: []int{0, 1}, Acks: -1, Idempotent: true, InFlight: 5, Records: 5, Bytes: 60, PaceMillis: 2, PatienceMillis: 200, Version: 9},
			{Name: "consumer", Kind: workload.Consumer, Lanes: []int{0, 1}, PaceMillis: 2, PatienceMillis: 200, WaitMillis: 100, MinBytes: 1, MaxBytes: 4096, Version: 11},
		}}
}

func trigger(op vfs.Op, path string, skip int) *sim.Trigger {
	return &sim.Trigger{Op: op, Path: path, Skip: skip}
}

func TestPowerLossBetweenAppendAndSync(t *testing.T) {
	runOneNode(t, sim.Fault{Kind: sim.Power, AtMillis: 50, On: trigger(vfs.OpWrite, "topics/", 3), ForMillis: 5},
		sim.Fault{Kind: sim.Power, AtMillis: 150, On: trigger(vfs.OpWrite, "journal/", 1), ForMillis: 5})
}

func TestPowerLossAfterAnAcknowledgement(t *testing.T) {
	runOneNode(t, sim.Fault{Kind: sim.Power, AtMillis: 50, On: &sim.Trigger{Skip: 5}, ForMillis: 5},
		sim.Fault{Kind: sim.Power, AtMillis: 150, On: &sim.Trigger{Skip: 1}, ForMillis: 5})
}

func TestPowerLossDuringACheckpoint(t *testing.T) {
	runOneNode(t, sim.Fault{Kind: sim.Power, AtMillis: 10, On: trigger(vfs.OpRename, "checkpoint", 0), ForMillis: 5},
		sim.Fault{Kind: sim.Kill, AtMillis: 100, On: trigger(vfs.OpRename, "checkpoint", 0), ForMillis: 5})
}

func TestPowerLossAfterAKill(t *testing.T) {
	runOneNode(t, sim.Fault{Kind: sim.KillAndPower, AtMillis: 50, On: trigger(vfs.OpWrite, "journal/", 2), ForMillis: 10},
		sim.Fault{Kind: sim.KillAndPower, AtMillis: 150, On: trigger(vfs.OpWrite, "topics/", 2), ForMillis: 30})
}

func TestCrashLoopDuringRecovery(t *testing.T) {
	runOneNode(t, sim.Fault{Kind: sim.PowerLoop, AtMillis: 60, ForMillis: 3, Times: 6},
		sim.Fault{Kind: sim.PowerLoop, AtMillis: 160, On: trigger(vfs.OpTruncate, "topics/", 0), ForMillis: 3, Times: 3})
}

func TestFullDisk(t *testing.T) {
	runOneNode(t, sim.Fault{Kind: sim.Full, AtMillis: 50, ForMillis: 60, Amount: 500}, sim.Fault{Kind: sim.Full, AtMillis: 180, ForMillis: 40})
}

func TestReadOnlyDisk(t *testing.T) {
	runOneNode(t, sim.Fault{Kind: sim.ReadOnly, AtMillis: 50, ForMillis: 60})
}

func TestFailedSync(t *testing.T) {
	runOneNode(t, sim.Fault{Kind: sim.SyncError, AtMillis: 50, Times: 2, Path: ".log"}, sim.Fault{Kind: sim.SyncError, AtMillis: 90, Times: 1, Path: "journal/"},
		sim.Fault{Kind: sim.Power, AtMillis: 120, ForMillis: 5})
}

func TestShortWrite(t *testing.T) {
	runOneNode(t, sim.Fault{Kind: sim.ShortWrite, AtMillis: 50, Times: 2, Path: "topics/"}, sim.Fault{Kind: sim.Power, AtMillis: 80, ForMillis: 5})
}

func TestPauseAndClockJumps(t *testing.T) {
	runOneNode(t, sim.Fault{Kind: sim.Pause, AtMillis: 50, ForMillis: 100}, sim.Fault{Kind: sim.Clock, AtMillis: 180, Amount: -5000},
		sim.Fault{Kind: sim.Clock, AtMillis: 220, Amount: 3000})
}

func TestCleanRestart(t *testing.T) {
	runOneNode(t, sim.Fault{Kind: sim.Restart, AtMillis: 80, ForMillis: 5}, sim.Fault{Kind: sim.Power, AtMillis: 200, ForMillis: 5})
}
