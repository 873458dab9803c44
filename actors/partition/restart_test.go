package partition

import (
	"errors"
	"io/fs"
	"math/rand/v2"
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/persistence/vfs"
)

func (h *harness) carried() *carried { return h.actor.(*Partition).carried }

// appendGrains appends a little more than two grains of the node's ledger, without a sync.
func (h *harness) appendGrains() {
	for range 15 {
		h.ask(plain(500))
	}
}

func (h *harness) hasSnapshot() bool {
	_, err := h.fs.Stat(here.Dir() + "/" + snapshotName)
	return !errors.Is(err, fs.ErrNotExist)
}

func TestASnapshotSparesAKilledReplicaItsLog(t *testing.T) {
	read := 0
	h := newHarness(t, func(h *harness, _ *message.Leadership) {
		h.fs = vfs.Memory(vfs.MemoryOptions{Trace: func(op vfs.Op, _ string, _ int64, n int, _ error) {
			if op == vfs.OpRead {
				read += n
			}
		}})
	})
	h.ask(batch(2, 7, 0))
	for range 5 {
		h.appendGrains()
	}
	h.sync()
	scans, size := &h.carried().Restart.Scans, h.actor.(*Partition).log.Bytes()
	if taken := scans.TakeLargest(size/2, 1); !slices.Equal(taken, []message.PartitionID{here}) {
		t.Fatalf("the ledger has %v", taken)
	}
	answerTo[*message.SnapshotSaved](h, h.ask(&message.SaveSnapshot{}))
	if taken := scans.TakeLargest(0, 1); taken != nil {
		t.Errorf("the ledger still has %v", taken)
	}
	end := h.bounds().LogEnd
	h.fs, read = h.fs.Kill(), 0
	h.restart(message.Recovered{RecoveryPoint: end})
	if a := answerTo[*message.Appended](h, h.ask(batch(2, 7, 0))); a.BaseOffset != 0 || int64(read) > size/20 {
		t.Errorf("%d of %d bytes were read, and a retry gets %+v", read, size, a)
	}
}

// TestASnapshotWaitsForItsRecords checks that the last snapshot stays until a crash can no longer
// take the records of the next one away.
func TestASnapshotWaitsForItsRecords(t *testing.T) {
	h := newHarness(t)
	h.appendGrains()
	answerTo[*message.SnapshotSaved](h, h.ask(&message.SaveSnapshot{}))
	if h.hasSnapshot() {
		t.Fatal("the snapshot is ahead of the durable records")
	}
	h.sync()
	if err := h.fs.SyncDir(here.Dir()); err != nil || !h.hasSnapshot() {
		t.Fatalf("no snapshot after the sync: %v", err)
	}
	end := h.bounds().LogEnd
	h.fs = h.fs.Crash(rand.New(rand.NewPCG(1, 1)))
	h.restart(message.Recovered{RecoveryPoint: end})
	h.ask(&message.DescribeProducers{})
	if read := h.actor.(*Partition).producers.bytesSinceSnapshot; read != 0 {
		t.Errorf("%d bytes were read after a loss of power", read)
	}
}

func TestAFailedSnapshotIsNotTriedAgainAtOnce(t *testing.T) {
	for _, op := range []vfs.Op{vfs.OpCreate, vfs.OpSync, vfs.OpRename} {
		h := newHarness(t)
		h.appendGrains()
		h.sync()
		scans := &h.carried().Restart.Scans
		scans.TakeLargest(0, 1)
		h.fs.Inject(vfs.Fault{Op: op, Path: "topics/*/*/producers.*", Err: syscall.EIO})
		answerTo[*message.SnapshotSaved](h, h.ask(&message.SaveSnapshot{}))
		if taken := scans.TakeLargest(0, 1); taken != nil || h.hasSnapshot() || h.failed != nil {
			t.Errorf("%s: the ledger has %v, and the replica's error is %v", op, taken, h.failed)
		}
		h.appendGrains()
		if scans.TakeLargest(0, 1) == nil {
			t.Errorf("%s: later appends do not count", op)
		}
	}
}

func TestALogThatIsOnlyReplicatedIsSyncedAfterASnapshot(t *testing.T) {
	h := newHarness(t, func(_ *harness, o *message.Leadership) { o.Config.Fsync = false })
	h.appendGrains()
	h.ask(&message.SaveSnapshot{})
	h.sleep(replicatedSyncDelay - time.Second)
	if commits := h.commits(); len(commits) != 0 {
		t.Fatalf("synced too early: %+v", commits)
	}
	h.sleep(time.Second)
	if commits := h.commits(); len(commits) != 1 || commits[0].LogEnd != h.bounds().LogEnd {
		t.Errorf("the disk was sent %+v", commits)
	}
}

// withoutTurns returns a replica whose log waits for its turn, because other logs have all.
func withoutTurns(t *testing.T) (*harness, stage.RequestID) {
	h := newHarness(t)
	ledgers := h.carried().Restart
	for i := range ledgers.Limits.Opens {
		ledgers.Recovery.BeginOpen(message.PartitionID{Index: int32(i)}, false)
	}
	return h, h.ask(&message.DescribeProducers{})
}

func TestALogWaitsForItsTurnAndPassesItOn(t *testing.T) {
	h, request := withoutTurns(t)
	h.send(&message.OpenLog{}) // it was for an earlier instance
	h.unanswered(request)
	turns := &h.carried().Restart.Recovery
	turns.BeginOpen(message.PartitionID{Index: 99}, false)
	if next, _ := turns.EndOpen(message.PartitionID{}, h.now); next != here {
		t.Fatalf("it is the turn of %v", next)
	}
	h.send(&message.OpenLog{})
	answerTo[*message.ProducersDescribed](h, request)
	if _, ok := h.disk[0].(*message.OpenLog); !ok {
		t.Errorf("%T was sent", h.disk[0])
	}
}

func TestAStoppedReplicaWaitsForNoTurn(t *testing.T) {
	h, _ := withoutTurns(t)
	h.send(&stage.Stopping{})
	if next, ok := h.carried().Restart.Recovery.EndOpen(message.PartitionID{}, h.now); ok {
		t.Errorf("it is the turn of %v", next)
	}
}

// TestALeadersFirstUseIsARecoveryOnlyInABurst checks that idle logs, which are opened one by one
// long after the start, do not excuse a slow disk.
func TestALeadersFirstUseIsARecoveryOnlyInABurst(t *testing.T) {
	for _, isBurst := range []bool{false, true} {
		h := newHarness(t, func(_ *harness, l *message.Leadership) { l.FromDisk = true })
		ledgers := h.carried().Restart
		for i := 1; isBurst && i < ledgers.Limits.Opens; i++ {
			ledgers.Recovery.BeginOpen(message.PartitionID{Index: int32(i)}, false)
		}
		answerTo[*message.ProducersDescribed](h, h.ask(&message.DescribeProducers{}))
		if got := ledgers.Recovery.IsRunning(h.now); got != isBurst {
			t.Errorf("in a burst: %v, the node recovers: %v", isBurst, got)
		}
	}
}

func TestOnlyAFollowerThatGainsOnItsLeaderRecovers(t *testing.T) {
	h := newHarness(t)
	k := h.carried()
	for i, step := range []struct {
		unproven           bool
		highWatermark, end int64
		want               bool
	}{
		{false, 100, 0, false}, {true, -1, 0, false}, {true, 100, 100, false},
		{true, 100, 0, true}, {true, 300, 150, false}, {true, 300, 250, true},
	} {
		h.now = h.now.Add(time.Minute)
		k.unproven = step.unproven
		k.noteLag(h, step.highWatermark, step.end)
		if got := k.Restart.Recovery.IsRunning(h.now); got != step.want {
			t.Errorf("step %d: the node recovers: %v", i, got)
		}
	}
}
