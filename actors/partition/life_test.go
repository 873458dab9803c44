package partition

import (
	"errors"
	"io/fs"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/persistence/logsync"
	"github.com/troupe-broker/troupe/persistence/record"
	"github.com/troupe-broker/troupe/persistence/vfs"
)

func TestAnIdlePartitionTouchesNoDisk(t *testing.T) {
	touched := 0
	h := newHarness(t, func(h *harness, _ *message.Leadership) {
		h.fs = vfs.Memory(vfs.MemoryOptions{Trace: func(vfs.Op, string, int64, int, error) { touched++ }})
	})
	h.send(&message.Sweep{})
	if p := h.actor.(*Partition); touched != 0 || p.log != nil || h.published != nil {
		t.Errorf("%d operations, published %v", touched, h.published)
	}
}

// TestRequestsBeforeTheDisksAnswerKeepTheirOrder checks that requests that arrive before the disk
// has answered are served in order.
func TestRequestsBeforeTheDisksAnswerKeepTheirOrder(t *testing.T) {
	h := newHarness(t, func(h *harness, _ *message.Leadership) { h.silentDisk = true })
	var ids []stage.RequestID
	for range 3 {
		ids = append(ids, h.ask(plain(2)))
	}
	knows := message.Recovered{}
	h.send(&knows)
	h.sync()
	for i, id := range ids {
		if a := answerTo[*message.Appended](h, id); a.BaseOffset != int64(2*i) {
			t.Errorf("append %d: %+v", i, a)
		}
	}
}

// answerRecover delivers a message as the answer to the partition's Recover.
func (h *harness) answerRecover(answer any) {
	h.mailbox = append(h.mailbox, delivery{what: answer, answers: h.actor.(*Partition).recoverRequest.ID()})
	h.run()
}

func TestADiskThatDoesNotAnswerFailsThePartition(t *testing.T) {
	h := newHarness(t, func(h *harness, _ *message.Leadership) { h.silentDisk = true })
	id := h.ask(plain(1))
	h.answerRecover(&stage.TimedOut{})
	if a := answerTo[*message.Appended](h, id); a.Code != message.KafkaStorageError || h.failed == nil {
		t.Errorf("%+v, %v", a, h.failed)
	}
}

func TestAnUnreadableJournalKeepsThePartitionDown(t *testing.T) {
	h := newHarness(t, func(h *harness, _ *message.Leadership) { h.recovered.Err = errors.New("damaged") })
	if h.failed == nil || !h.stopped {
		t.Errorf("%v, %d restarts", h.failed, h.restarts)
	}
}

// TestPowerLossKeepsSyncedRecords checks that after a power loss at any moment everything that was
// synced is there again, and its producers are known. No view shows records before they are synced.
func TestPowerLossKeepsSyncedRecords(t *testing.T) {
	for seed := range uint64(50) {
		h := newHarness(t)
		h.ask(batch(3, 7, 0))
		h.sync()
		h.ask(batch(3, 7, 3))
		h.fs = h.fs.Crash(rand.New(rand.NewPCG(seed, 1)))
		h.restart(message.Recovered{RecoveryPoint: 3})
		h.ask(&message.WatchLog{HighWatermark: -1})
		if h.published != nil && h.bounds().HighWatermark != 3 {
			t.Fatalf("seed %d: %+v is shown before it is synced", seed, h.bounds())
		}
		h.sync()
		if b := h.bounds(); b.HighWatermark != 3 && b.HighWatermark != 6 {
			t.Fatalf("seed %d: %+v", seed, b)
		}
		retry := h.ask(batch(3, 7, 0))
		if a := answerTo[*message.Appended](h, retry); a.BaseOffset != 0 {
			t.Fatalf("seed %d: %+v", seed, a)
		}
		retry = h.ask(batch(3, 7, 3))
		h.sync()
		if a := answerTo[*message.Appended](h, retry); a.Code != message.OK || a.BaseOffset != 3 || h.bounds().HighWatermark != 6 {
			t.Fatalf("seed %d: %+v", seed, a)
		}
	}
}

// TestTheJournalIsReplayedOverTheLog checks that records that only the journal made durable are
// restored from it once, however often it is replayed.
func TestTheJournalIsReplayedOverTheLog(t *testing.T) {
	for seed := range uint64(50) {
		h := newHarness(t)
		var redo []logsync.JournalEntry
		for i := range int32(5) {
			h.ask(batch(2, 7, 2*i))
		}
		for _, m := range h.commits() {
			redo = append(redo, logsync.JournalEntry{LeaderEpoch: m.LeaderEpoch, BaseOffset: m.BaseOffset, Batch: slices.Clone(m.Batch)})
		}
		r := rand.New(rand.NewPCG(seed, 2))
		for range 2 {
			h.fs = h.fs.Crash(r)
			h.restart(message.Recovered{Entries: redo})
			if i := slices.IndexFunc(h.disk, func(m any) bool {
				_, ok := m.(*message.Replayed)
				return ok
			}); i < 0 {
				t.Fatal("the disk got no Replayed")
			}
		}
		h.sync()
		if b := h.bounds(); b.LogEnd != 10 || b.HighWatermark != 10 {
			t.Fatalf("seed %d: %+v", seed, b)
		}
		retry := h.ask(batch(2, 7, 6))
		if a := answerTo[*message.Appended](h, retry); a.BaseOffset != 6 {
			t.Fatalf("seed %d: %+v", seed, a)
		}
	}
}

func TestACleanStopLeavesLittleToRead(t *testing.T) {
	h := newHarness(t)
	h.ask(batch(2, 7, 0))
	for range 30 {
		h.ask(plain(500))
	}
	h.sync()
	if p := h.actor.(*Partition); p.producers.bytesSinceSnapshot < snapshotMinBytes {
		t.Fatalf("%d bytes show nothing", p.producers.bytesSinceSnapshot)
	}
	h.send(&stage.Stopping{})
	if open, _ := h.fs.Descriptors(); open != 0 {
		t.Errorf("%d files are open", open)
	}
	h.restart(message.Recovered{RecoveryPoint: 15_002})
	if a := answerTo[*message.Appended](h, h.ask(batch(2, 7, 0))); a.BaseOffset != 0 {
		t.Errorf("the producer is forgotten: %+v", a)
	}
	if p := h.actor.(*Partition); p.producers.bytesSinceSnapshot != 0 {
		t.Errorf("%d bytes were read to know the producers", p.producers.bytesSinceSnapshot)
	}
}

// TestACleanStopWritesNothingBesideASmallLog checks that a clean stop adds no files to a small log.
// With many partitions of a few records each, additional files would be most of the cost of a stop
// and of closing idle logs.
func TestACleanStopWritesNothingBesideASmallLog(t *testing.T) {
	h := newHarness(t)
	h.ask(batch(2, 7, 0))
	h.sync()
	before, err := h.fs.List(here.Dir())
	h.send(&stage.Stopping{})
	after, gone := h.fs.List(here.Dir())
	if err != nil || gone != nil || !slices.Equal(before, after) {
		t.Errorf("%v was there, and %v is", before, after)
	}
	h.restart(message.Recovered{RecoveryPoint: 2})
	if a := answerTo[*message.Appended](h, h.ask(batch(2, 7, 0))); a.BaseOffset != 0 {
		t.Errorf("the producer is forgotten: %+v", a)
	}
}

func TestStoppingAnswersWaitingRequests(t *testing.T) {
	h := newHarness(t)
	append, await := h.ask(plain(1)), h.askAs(2, &message.WatchLog{LeaderEpoch: 5})
	h.send(&stage.Stopping{})
	h.down()
	answerTo[*stage.Down](h, append) // a commit may still be reading its bytes
	if a := answerTo[*message.LogChanged](h, await); a.Code != message.NotLeaderOrFollower {
		t.Errorf("%+v", a)
	}
}

// TestASnapshotThatDoesNotFitTheLogIsRemoved checks that a snapshot of producers that is damaged or
// ahead of the log is not used, and is deleted for good.
func TestASnapshotThatDoesNotFitTheLogIsRemoved(t *testing.T) {
	for _, spoil := range []func(h *harness){
		func(h *harness) {
			p := h.actor.(*Partition)
			if err := writeSnapshot(h.fs, here.Dir(), snapshotName, p.producers.Snapshot(99)); err != nil {
				t.Fatal(err)
			}
		},
		func(h *harness) {
			if err := writeSnapshot(h.fs, here.Dir(), snapshotName, []byte("TPS1 and then rubbish of some length")); err != nil {
				t.Fatal(err)
			}
		},
		func(h *harness) {
			if err := writeSnapshot(h.fs, here.Dir(), snapshotName, nil); err != nil {
				t.Fatal(err)
			}
		},
	} {
		h := newHarness(t)
		h.ask(batch(2, 7, 0))
		h.sync()
		spoil(h)
		h.restart(message.Recovered{RecoveryPoint: 2})
		if a := answerTo[*message.Appended](h, h.ask(batch(2, 7, 0))); a.BaseOffset != 0 {
			t.Errorf("%+v", a)
		}
		if _, err := h.fs.Stat(here.Dir() + "/" + snapshotName); !errors.Is(err, fs.ErrNotExist) {
			t.Errorf("the snapshot is still there: %v", err)
		}
	}
}

// TestWatchLog checks that a connection is answered if the high watermark, the log start or the
// leader epoch differs from the one that it knows.
func TestWatchLog(t *testing.T) {
	h := newHarness(t)
	if a := answerTo[*message.LogChanged](h, h.ask(&message.WatchLog{HighWatermark: -1})); a.Code != message.OK {
		t.Errorf("%+v", a)
	}
	seen := &message.WatchLog{HighWatermark: 0, LogStart: 0, LeaderEpoch: 5}
	for what, changed := range map[string]*message.WatchLog{
		"high watermark": {HighWatermark: 1, LeaderEpoch: 5}, "log start": {LogStart: 1, LeaderEpoch: 5}, "epoch": {LeaderEpoch: 4}} {
		if h.answers[h.ask(changed)] == nil {
			t.Errorf("a different %s was not answered at once", what)
		}
	}
	first := h.askAs(1, seen)
	again := h.askAs(1, seen) // its first request has timed out
	other := h.askAs(2, seen)
	h.mailbox = append(h.mailbox, delivery{what: &message.UnwatchLog{}, from: stage.Caller{Address: message.ConnectionAt(1, 2)}})
	h.ask(plain(1))
	h.unanswered(again)
	// The connection ignores it, but the request is no longer open.
	answerTo[*message.LogChanged](h, first)
	answerTo[*message.LogChanged](h, other)
	h.sync()
	answerTo[*message.LogChanged](h, again)
	if p := h.actor.(*Partition); p.watchers.len() != 0 {
		t.Errorf("%d still wait", p.watchers.len())
	}
}

func TestLosingTheLeadershipAnswersWaitingRequests(t *testing.T) {
	h := newHarness(t)
	append, await := h.ask(plain(1)), h.askAs(2, &message.WatchLog{LeaderEpoch: 5})
	o := testLeadership()
	o.Leader = 2
	o.LeaderEpoch = 6
	h.send(o)
	h.unanswered(append) // a commit may still be reading its bytes
	h.sync()
	if a := answerTo[*message.Appended](h, append); a.Code != message.NotLeaderOrFollower || a.Leader != 2 || a.LeaderEpoch != 6 {
		t.Errorf("%+v", a)
	}
	answerTo[*message.LogChanged](h, await)
	if b := h.bounds(); b.IsLeader || b.Leader != 2 || b.LeaderEpoch != 6 {
		t.Errorf("%+v", b)
	}
}

// TestARestartedInstanceKnowsTheLeaderEpoch checks that the instance after a failure appends in the
// newest leader epoch.
func TestARestartedInstanceKnowsTheLeaderEpoch(t *testing.T) {
	h := newHarness(t)
	o := testLeadership()
	o.LeaderEpoch = 9
	h.send(o)
	h.ask(plain(1))
	h.recovered.Suspect = true
	h.send(&message.SyncFailed{Incarnation: h.commits()[0].Incarnation, Err: errors.New("broken")})
	h.sync()
	h.ask(plain(1))
	got := h.commits()
	if last := got[len(got)-1]; h.restarts != 1 || last.LeaderEpoch != 9 || record.Batch(last.Batch).LeaderEpoch() != 9 {
		t.Errorf("%d restarts, %+v", h.restarts, last)
	}
}

func TestADeletedPartitionLeavesNothing(t *testing.T) {
	h := newHarness(t)
	h.ask(plain(1))
	h.sync()
	append, await := h.ask(plain(1)), h.askAs(2, &message.WatchLog{HighWatermark: 1, LeaderEpoch: 5})
	commit := h.commits()[0]
	h.send(&message.DeleteReplica{})
	h.unanswered(append) // a commit may still be reading its bytes
	if a := answerTo[*message.LogChanged](h, await); a.Code != message.UnknownTopicOrPartition {
		t.Errorf("%+v", a)
	}
	h.sync()
	if a := answerTo[*message.Appended](h, append); a.Code != message.UnknownTopicOrPartition {
		t.Errorf("%+v", a)
	}
	if _, err := h.fs.Stat(here.Dir()); !errors.Is(err, fs.ErrNotExist) || !h.stopped || h.published != nil {
		t.Errorf("stopped %v, %v", h.stopped, err)
	}
	if _, ok := h.disk[len(h.disk)-1].(*message.PartitionDeleted); !ok {
		t.Errorf("the last message to the disk is %T", h.disk[len(h.disk)-1])
	}
	for _, f := range commit.Files {
		if err := f.Sync(); err != nil {
			t.Errorf("a sync that was under way: %v", err)
		}
	}
}

// TestAMovedReplicaClearsTheJournalFirst checks that the files of a replica that was moved to
// another node are deleted only after the journal has recorded that the log is empty. The replica
// may come back.
func TestAMovedReplicaClearsTheJournalFirst(t *testing.T) {
	h := newHarness(t)
	h.ask(plain(1))
	h.sync()
	h.send(&message.DeleteReplica{Reassigned: true})
	commits := h.commits()
	if len(commits) != 1 || !commits[0].Truncate || commits[0].LogEnd != 0 {
		t.Fatalf("the disk was sent %+v", commits)
	}
	if _, err := h.fs.Stat(here.Dir()); err != nil || h.stopped {
		t.Fatalf("before the disk has answered: stopped %v, %v", h.stopped, err)
	}
	h.sync()
	if _, err := h.fs.Stat(here.Dir()); !errors.Is(err, fs.ErrNotExist) || !h.stopped {
		t.Errorf("stopped %v, %v", h.stopped, err)
	}
}

// failedClear returns a replica that was moved, after the disk has answered its Commit to the
// journal with an error.
func failedClear(t *testing.T, err error) (h *harness, got *message.Commit) {
	h = newHarness(t)
	h.ask(plain(1))
	h.sync()
	h.send(&message.DeleteReplica{Reassigned: true})
	got = h.commits()[0]
	h.disk = nil
	h.send(&message.SyncFailed{Incarnation: got.Incarnation, Err: err})
	return h, got
}

// TestAMovedReplicaWhoseJournalFailsLeavesItsFiles checks that the files stay if the journal cannot
// record that the log is empty. Otherwise the journal's entries would be replayed over the files of
// the next replica.
func TestAMovedReplicaWhoseJournalFailsLeavesItsFiles(t *testing.T) {
	h, _ := failedClear(t, errors.New("planted"))
	if _, err := h.fs.Stat(here.Dir()); err != nil || !h.stopped {
		t.Errorf("stopped %v, %v", h.stopped, err)
	}
}

// TestAMovedReplicaKeepsItsFilesWhileTheDiskIsFull checks a full disk, which cannot record that the
// log is empty either. The replica tries again until there is room, and deletes the files then.
func TestAMovedReplicaKeepsItsFilesWhileTheDiskIsFull(t *testing.T) {
	h, last := failedClear(t, vfs.ErrDiskFull)
	if _, err := h.fs.Stat(here.Dir()); err != nil || h.stopped {
		t.Fatalf("without room: stopped %v, %v", h.stopped, err)
	}
	h.sleep(diskFullRetryDelay)
	again := h.commits()
	if len(again) != 1 || !again[0].Truncate || again[0].Incarnation == last.Incarnation {
		t.Fatalf("the disk was sent %+v after the instance %d that it had no room for", again, last.Incarnation)
	}
	h.sync()
	if _, err := h.fs.Stat(here.Dir()); !errors.Is(err, fs.ErrNotExist) || !h.stopped {
		t.Errorf("stopped %v, %v", h.stopped, err)
	}
}

func TestAClosedPartitionIsDeletedUnopened(t *testing.T) {
	h := newHarness(t)
	if err := h.fs.MkdirAll(here.Dir()); err != nil {
		t.Fatal(err)
	}
	h.send(&message.DeleteReplica{})
	if _, err := h.fs.Stat(here.Dir()); !errors.Is(err, fs.ErrNotExist) || !h.stopped {
		t.Errorf("stopped %v, %v", h.stopped, err)
	}
}

// TestADeletedPartitionWaitsForTheDisk checks that the files of a deleted partition are removed
// only once the disk has answered, or has failed.
func TestADeletedPartitionWaitsForTheDisk(t *testing.T) {
	for _, answer := range []any{&message.Recovered{}, &message.Recovered{Err: errors.New("damaged")}, &stage.Down{}} {
		h := newHarness(t, func(h *harness, _ *message.Leadership) { h.silentDisk = true })
		h.send(&message.DeleteReplica{})
		if h.stopped {
			t.Fatal("the files were deleted too early")
		}
		h.answerRecover(answer)
		if !h.stopped || h.failed != nil {
			t.Errorf("%T: stopped %v, %v", answer, h.stopped, h.failed)
		}
	}
}

// TestDeleteRecords checks the offsets, errors and log starts of DeleteRecords (S52). Readers see
// the new log start afterwards.
func TestDeleteRecords(t *testing.T) {
	h := newHarness(t)
	h.ask(plain(10))
	h.sync()
	var starts []*message.Commit
	for _, c := range []struct {
		offset int64
		code   message.Code
		low    int64
	}{{4, 0, 4}, {2, 0, 4}, {0, 0, 4}, {11, message.OffsetOutOfRange, -1}, {-2, message.OffsetOutOfRange, -1}, {-1, 0, 10}} {
		id := h.ask(&message.DeleteRecords{Offset: c.offset})
		if m := h.commits(); len(m) > 0 && m[len(m)-1].MoveLogStart {
			h.unanswered(id)
			starts = append(starts, m[len(m)-1])
		}
		h.sync()
		a := answerTo[*message.RecordsDeleted](h, id)
		if a.Code != c.code || a.LowWatermark != c.low {
			t.Errorf("to %d: %+v", c.offset, a)
		}
		if c.code == 0 && h.bounds().LogStart != c.low {
			t.Errorf("to %d: readers see %+v", c.offset, h.bounds())
		}
	}
	if len(starts) != 2 || starts[0].BaseOffset != 4 || starts[1].BaseOffset != 10 || starts[1].LogEnd != 10 {
		t.Errorf("the disk was sent %+v", starts)
	}
	for code, change := range map[message.Code]func(*message.Leadership){
		message.PolicyViolation: func(o *message.Leadership) {
			o.Config.CleanupDelete = false
			o.Config.CleanupCompact = true
		},
		message.InvalidTopicException: func(o *message.Leadership) { o.Internal = true },
		message.NotLeaderOrFollower:   func(o *message.Leadership) { o.Leader = 2 },
	} {
		h := newHarness(t, func(_ *harness, o *message.Leadership) { change(o) })
		if a := answerTo[*message.RecordsDeleted](h, h.ask(&message.DeleteRecords{})); a.Code != code || a.LowWatermark != -1 {
			t.Errorf("want %d: %+v", code, a)
		}
	}
}

func TestDescribeProducers(t *testing.T) {
	h := newHarness(t)
	h.ask(batch(2, 9, 0))
	h.ask(batch(3, 7, 0))
	a := answerTo[*message.ProducersDescribed](h, h.ask(&message.DescribeProducers{}))
	if len(a.Producers) != 2 || a.Producers[0].ID != 7 || a.Producers[0].LastSequence != 2 || a.Producers[1].ID != 9 {
		t.Errorf("%+v", a)
	}
}

func short(h *harness, o *message.Leadership) {
	o.Config.RetentionMillis = time.Hour.Milliseconds()
	o.Config.SegmentBytes = 300
}

// TestASweepAppliesRetention checks that a sweep deletes expired records, moves the log start and
// answers waiting readers.
func TestASweepAppliesRetention(t *testing.T) {
	h := newHarness(t, short)
	for range 10 {
		h.ask(plain(3))
	}
	h.sync()
	h.send(&message.Sweep{})
	if b := h.bounds(); b.LogStart != 0 {
		t.Fatalf("deleted too early: %+v", b)
	}
	waits := h.askAs(2, &message.WatchLog{HighWatermark: 30, LeaderEpoch: 5})
	h.now = noon.Add(2 * time.Hour)
	h.send(&message.Sweep{})
	if b := h.bounds(); b.LogStart != 30 || b.LogEnd != 30 {
		t.Errorf("%+v", b)
	}
	answerTo[*message.LogChanged](h, waits)
	if got := h.commits(); len(got) != 1 || !got[0].MoveLogStart || got[0].BaseOffset != 30 {
		t.Errorf("%+v", got)
	}
	h.sync()
	id := h.ask(plain(1))
	h.sync()
	if a := answerTo[*message.Appended](h, id); a.BaseOffset != 30 || a.LogStart != 30 {
		t.Errorf("%+v", a)
	}
}

func TestASweepOnAFullDiskWaitsForRoom(t *testing.T) {
	h := newHarness(t, short)
	h.ask(plain(3))
	h.sync()
	h.now = noon.Add(2 * time.Hour)
	h.fs.Inject(vfs.Fault{Op: vfs.OpCreate, Path: "topics/*/*/*.log", Err: vfs.ErrDiskFull})
	h.send(&message.Sweep{})
	if b := h.bounds(); h.failed != nil || b.LogStart != 0 {
		t.Errorf("%v, %+v", h.failed, b)
	}
	h.send(&message.Sweep{})
	if b := h.bounds(); b.LogStart != 3 {
		t.Errorf("%+v", b)
	}
}

// TestAnIdleLogIsSweptAndClosedAgain checks that retention applies to idle topics too. A log that
// is opened only for it is closed again.
func TestAnIdleLogIsSweptAndClosedAgain(t *testing.T) {
	h := newHarness(t, short)
	for range 10 {
		h.ask(plain(3))
	}
	h.sync()
	h.send(&stage.Stopping{})
	h.restart(message.Recovered{RecoveryPoint: 30})
	h.send(&message.Sweep{})
	if open, _ := h.fs.Descriptors(); open != 0 || h.published != nil || h.actor.(*Partition).phase != closed {
		t.Errorf("%d files are open, %v is published", open, h.published)
	}
	h.now = noon.Add(2 * time.Hour)
	h.send(&message.Sweep{})
	h.sync()
	if b := h.bounds(); b.LogStart != 30 {
		t.Errorf("%+v", b)
	}
}

// TestASweepRemovesExpiredProducers checks that the state of a producer expires after
// producer.id.expiration.ms without writes (S24). The next write must then be accepted (S23).
func TestASweepRemovesExpiredProducers(t *testing.T) {
	h := newHarness(t)
	h.ask(batch(1, 7, 0))
	h.sync()
	h.now = noon.Add(25 * time.Hour)
	h.send(&message.Sweep{})
	id := h.ask(batch(1, 7, 500))
	h.sync()
	if a := answerTo[*message.Appended](h, id); a.Code != message.OK {
		t.Errorf("%+v", a)
	}
}

func TestAProducerSnapshotIsDueEverySoManyBytes(t *testing.T) {
	h := newHarness(t, func(_ *harness, o *message.Leadership) {
		o.Config.MaxMessageBytes = 1 << 30
		o.Config.SegmentBytes = 1 << 30
	})
	h.ask(batch(1, 7, 0))
	h.sync()
	h.actor.(*Partition).producers.bytesSinceSnapshot = snapshotEveryBytes + 1024
	h.ask(batch(1, 7, 1))
	h.sync()
	h.ask(batch(1, 7, 2))
	h.sync()
	h.restart(message.Recovered{RecoveryPoint: 3})
	id := h.ask(batch(1, 7, 1))
	if a := answerTo[*message.Appended](h, id); a.BaseOffset != 1 {
		t.Errorf("%+v", a)
	}
	if p := h.actor.(*Partition); p.producers.bytesSinceSnapshot == 0 || p.producers.bytesSinceSnapshot > 200 {
		t.Errorf("%d bytes were read to know the producers, want one batch", p.producers.bytesSinceSnapshot)
	}
}

// expectDeletedAfterRetry checks that a moved replica clears the journal in a new incarnation after
// its pause, and then deletes its files.
func expectDeletedAfterRetry(t *testing.T, h *harness, failed uint64) {
	t.Helper()
	if commits := h.commits(); len(commits) > 0 || h.stopped {
		t.Fatalf("before a recovery: stopped %v, and the disk was sent %+v", h.stopped, commits)
	}
	h.silentDisk = false
	h.sleep(diskFullRetryDelay)
	if again := h.commits(); len(again) != 1 || !again[0].Truncate || again[0].Incarnation == failed {
		t.Fatalf("the disk was sent %+v after the failure of incarnation %d", again, failed)
	}
	h.sync()
	if _, err := h.fs.Stat(here.Dir()); !errors.Is(err, fs.ErrNotExist) || !h.stopped {
		t.Errorf("stopped %v, %v", h.stopped, err)
	}
}

// TestAMovedReplicaOutlastsAShortageInItsRecovery checks a disk that lacks the memory to read its
// journal again. It refuses commits until a later Recover succeeds.
func TestAMovedReplicaOutlastsAShortageInItsRecovery(t *testing.T) {
	h, last := failedClear(t, vfs.ErrExhausted)
	h.silentDisk = true
	h.sleep(diskFullRetryDelay)
	h.send(&message.Recovered{Err: vfs.ErrExhausted})
	expectDeletedAfterRetry(t, h, last.Incarnation)
}

// TestAMovedReplicaOutlastsAFailedAppend checks a sync that fails while the deletion waits for it.
// The disk would not answer a truncation of the same incarnation.
func TestAMovedReplicaOutlastsAFailedAppend(t *testing.T) {
	h := newHarness(t)
	h.ask(plain(1))
	last := h.commits()[0]
	h.send(&message.DeleteReplica{Reassigned: true})
	h.disk = nil
	h.send(&message.SyncFailed{Incarnation: last.Incarnation, Err: vfs.ErrDiskFull})
	expectDeletedAfterRetry(t, h, last.Incarnation)
}
