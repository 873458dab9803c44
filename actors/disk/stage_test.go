package disk

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/persistence/journal"
	"github.com/troupe-broker/troupe/persistence/logsync"
	"github.com/troupe-broker/troupe/persistence/vfs"
)

// node is a disk actor on the simulated stage, with partitions that only record their messages.
type node struct {
	t        *testing.T
	world    *stage.Scheduler
	stage    *stage.Simulated
	files    *vfs.MemoryFS
	received map[message.PartitionID][]any
	logs     map[message.PartitionID]vfs.File
	ends     map[message.PartitionID]int64
}

func newNode(t *testing.T, files *vfs.MemoryFS, o Options) *node {
	w := stage.NewScheduler(1, time.Unix(1000, 0))
	n := &node{t: t, world: w, stage: stage.NewSimulated(w, stage.Options{Node: 1, FS: files}, 1), files: files,
		received: map[message.PartitionID][]any{}, logs: map[message.PartitionID]vfs.File{}, ends: map[message.PartitionID]int64{}}
	o.Parallel = 1
	setDefault(&o.Files, 4)
	n.stage.Spawn(message.DiskAt(1), New(o))
	t.Cleanup(n.stage.Close)
	return n
}

// topicPartitions is how many numbers in a row belong to one topic.
const topicPartitions = 1000

func id(i int) message.PartitionID {
	return message.PartitionID{Topic: message.TopicID{7, byte(i / topicPartitions)}, Index: int32(i)}
}

// startPartition starts a partition and creates its log file.
func (n *node) startPartition(i int) {
	n.stage.Spawn(message.PartitionAt(1, id(i)), func() stage.Actor {
		return stage.ActorFunc(func(c stage.Context) {
			if _, ok := c.Message().(*stage.Started); !ok {
				n.received[id(i)] = append(n.received[id(i)], c.Message())
			}
		})
	})
	f, err := n.files.Create(fmt.Sprintf("log%d", i))
	if err != nil {
		n.t.Fatal(err)
	}
	n.logs[id(i)] = logFile{f}
}

// commit appends a batch of this size to a partition and commits it.
func (n *node) commit(i int, size int) {
	n.send(i, &message.Commit{BaseOffset: n.ends[id(i)], LogEnd: n.ends[id(i)] + 1, Batch: makeBatch(n.ends[id(i)], 1, size, 1),
		Files: []logsync.Syncer{n.logs[id(i)]}})
	n.ends[id(i)]++
}

func (n *node) send(i int, m *message.Commit) {
	m.Partition = id(i)
	m.Incarnation = 1
	m.LeaderEpoch = 1
	n.stage.Send(message.DiskAt(1), m)
}

func (n *node) ask(m any) (answer any) {
	n.stage.Ask(message.DiskAt(1), m, time.Minute, func(a any) { answer = a })
	n.run(time.Second)
	return answer
}

func (n *node) run(d time.Duration) { n.world.RunFor(d) }

// want checks the messages that a partition received since the last call.
func (n *node) want(i int, words ...string) {
	n.t.Helper()
	var got []string
	for _, m := range n.received[id(i)] {
		switch m := m.(type) {
		case *message.Synced:
			got = append(got, fmt.Sprintf("synced %d", m.End))
		case *message.SyncFailed:
			got = append(got, "failed")
		default:
			got = append(got, fmt.Sprintf("%T", m))
		}
	}
	n.received[id(i)] = nil
	if fmt.Sprint(got) != fmt.Sprint(words) {
		n.t.Fatalf("partition %d received %q, want %q", i, got, words)
	}
}

func (n *node) stats() *Stats {
	s, _ := n.stage.Published(message.DiskAt(1)).(*Stats)
	return s
}

// fill leaves no free space on the disk.
func (n *node) fill() {
	total, free, err := n.files.Usage()
	if err != nil {
		n.t.Fatal(err)
	}
	n.files.SetCapacity(total - free)
}

// When the disk is full, batches are synced in their own files. The journal still has space for log
// starts, truncations and their markers, and no partition fails.
func TestFullDiskFailsNoPartition(t *testing.T) {
	n := newNode(t, vfs.Memory(vfs.MemoryOptions{Capacity: 1 << 30}), Options{FileBytes: 1 << 20, GrowBytes: 4096})
	for i := range 3 {
		n.startPartition(i)
		n.commit(i, 10)
	}
	n.run(time.Second)
	for i := range 3 {
		n.want(i, "synced 1")
	}
	n.fill()
	for range 5 {
		for i := range 2 {
			n.commit(i, 20_000)
		}
		n.send(2, &message.Commit{BaseOffset: 1, LogEnd: 1, MoveLogStart: true})
		n.run(10 * time.Millisecond)
	}
	n.send(1, &message.Commit{BaseOffset: 3, LogEnd: 3, Truncate: true})
	n.run(time.Second)
	n.want(0, "synced 2", "synced 3", "synced 4", "synced 5", "synced 6")
	n.want(1, "synced 2", "synced 3", "synced 4", "synced 5", "synced 6", "synced 3")
	n.want(2, "synced 1", "synced 1", "synced 1", "synced 1", "synced 1")
	if f := n.stats().SyncFailures; f > 0 {
		t.Fatalf("%d partitions failed", f)
	}
}

// The journal is used again once the disk has free space.
func TestJournalIsUsedAgainAfterFullDisk(t *testing.T) {
	n := newNode(t, vfs.Memory(vfs.MemoryOptions{Capacity: 1 << 30}), Options{FileBytes: 1 << 20, GrowBytes: 4096})
	n.startPartition(0)
	n.commit(0, 10)
	n.run(time.Second)
	n.fill()
	n.commit(0, 200_000)
	n.run(time.Second)
	n.files.SetCapacity(1 << 30)
	before := n.stats().Journal.Rounds
	for range 40 { // the plan probes the other way now and then
		n.run(time.Second)
		n.commit(0, 10)
	}
	n.run(time.Second)
	if n.stats().Journal.Rounds == before || n.stats().SyncFailures > 0 {
		t.Fatalf("%+v", n.stats())
	}
}

// A disk without space for the bytes of a file is a failed sync like any other. It fails that
// partition only.
func TestFullDiskAtDirectSyncFailsOnePartition(t *testing.T) {
	n := newNode(t, vfs.Memory(vfs.MemoryOptions{}), Options{FileBytes: 8192, GrowBytes: 4096})
	n.startPartition(0)
	n.startPartition(1)
	n.files.Inject(vfs.Fault{Op: vfs.OpSync, Path: "log0", Err: vfs.ErrDiskFull})
	n.commit(0, 20_000)
	n.commit(1, 20_000)
	n.run(time.Second)
	n.want(0, "failed")
	n.want(1, "synced 1")
	r := n.ask(&message.Recover{Partition: id(0)}).(*message.Recovered)
	if !r.Suspect || r.RecoveryPoint != 0 || r.Err != nil {
		t.Fatalf("%+v", r)
	}
	n.send(0, &message.Commit{LogEnd: 1, Batch: makeBatch(0, 1, 20_000, 1), Files: []logsync.Syncer{n.logs[id(0)]}})
	n.run(time.Second)
	n.want(0) // this incarnation has failed
	n.stage.Send(message.DiskAt(1), &message.Commit{Partition: id(0), Incarnation: 2, LogEnd: 1, Batch: makeBatch(0, 1, 20_000, 1),
		Files: []logsync.Syncer{n.logs[id(0)]}})
	n.run(time.Second)
	n.want(0, "synced 1")
}

// writeJournal writes one entry for each partition to a journal, as an earlier process would have.
func writeJournal(t *testing.T, files *vfs.MemoryFS, partitions int) {
	j, _, err := journal.Open(journal.Options{FS: files, Dir: "journal", FileBytes: 1 << 16, Files: 2, GrowBytes: 4096, Seed: 5}, journal.Checkpoint{})
	if err != nil {
		t.Fatal(err)
	}
	for i := range partitions {
		if _, err := j.Write([]journal.Entry{{Kind: journal.Batch, Partition: id(i), LeaderEpoch: 1, Batch: makeBatch(0, 1, 10, 1)}}); err != nil {
			t.Fatal(err)
		}
	}
	if err := j.Close(); err != nil {
		t.Fatal(err)
	}
}

// PartitionsStarted frees the entries of partitions that are neither on this node nor recovering.
// Before it, all entries stay.
func TestPartitionsStartedFreesDeletedPartitions(t *testing.T) {
	files := vfs.Memory(vfs.MemoryOptions{})
	writeJournal(t, files, 3)
	n := newNode(t, files, Options{FileBytes: 1 << 16, Files: 2})
	n.run(time.Second)
	if r := n.ask(&message.Recover{Partition: id(0)}).(*message.Recovered); len(r.Entries) != 1 {
		t.Fatalf("%+v", r)
	}
	n.stage.Send(message.DiskAt(1), &message.PartitionsStarted{Partitions: []message.PartitionID{id(1)}})
	n.run(time.Second)
	for i, want := range []int{1, 1, 0} {
		if r := n.ask(&message.Recover{Partition: id(i)}).(*message.Recovered); len(r.Entries) != want {
			t.Fatalf("partition %d: %+v", i, r)
		}
	}
	if done := n.ask(&message.CloseDisk{}).(*message.DiskClosed); done.Err != nil {
		t.Fatal(done.Err)
	}
	c, err := journal.LoadCheckpoint(files, "journal.checkpoint")
	if err != nil || len(c.Partitions) != 2 {
		t.Fatalf("checkpoint: %+v, %v", c, err)
	}
}

// PartitionsStarted also works if it arrives before the journal is open.
func TestPartitionsStartedBeforeJournalIsOpen(t *testing.T) {
	files := vfs.Memory(vfs.MemoryOptions{})
	writeJournal(t, files, 2)
	n := newNode(t, files, Options{FileBytes: 1 << 16, Files: 2})
	n.stage.Send(message.DiskAt(1), &message.PartitionsStarted{Partitions: []message.PartitionID{id(1)}})
	n.run(time.Second)
	for i, want := range []int{0, 1} {
		if r := n.ask(&message.Recover{Partition: id(i)}).(*message.Recovered); len(r.Entries) != want {
			t.Fatalf("partition %d: %+v", i, r)
		}
	}
}

// The entries of a deleted topic are not replayed, and a topic that takes its place starts empty.
func TestPartitionDeletedDropsEntries(t *testing.T) {
	files := vfs.Memory(vfs.MemoryOptions{})
	writeJournal(t, files, 2)
	n := newNode(t, files, Options{FileBytes: 1 << 16, Files: 2})
	n.run(time.Second)
	n.stage.Send(message.DiskAt(1), &message.PartitionDeleted{Partition: id(0)})
	n.run(time.Second)
	if r := n.ask(&message.Recover{Partition: id(0)}).(*message.Recovered); len(r.Entries) != 0 || r.RecoveryPoint != 0 {
		t.Fatalf("%+v", r)
	}
	if r := n.ask(&message.Recover{Partition: id(1)}).(*message.Recovered); len(r.Entries) != 1 {
		t.Fatalf("%+v", r)
	}
}

// A replica that returns to a node overwrites the journal entries of an earlier one of the same
// partition. Its first sync writes a marker, so that nothing of the earlier replica is replayed
// after a loss of power.
func TestEntriesOfEarlierReplicaAreNotReplayed(t *testing.T) {
	files := vfs.Memory(vfs.MemoryOptions{Capacity: 1 << 30})
	n := newNode(t, files, Options{FileBytes: 1 << 20, GrowBytes: 4096})
	n.startPartition(0)
	for range 3 {
		n.commit(0, 10)
		n.run(time.Second)
	}
	if n.stats().Journal.Rounds == 0 {
		t.Fatal("the earlier replica has no entries in the journal")
	}
	n.stage.Send(message.DiskAt(1), &message.PartitionDeleted{Partition: id(0)})
	n.run(time.Second)
	n.ends[id(0)] = 0
	// A commit without a batch syncs the files directly.
	n.send(0, &message.Commit{LogEnd: 1, Files: []logsync.Syncer{n.logs[id(0)]}})
	n.run(time.Second)

	next := newNode(t, files.Crash(rand.New(rand.NewPCG(1, 1))), Options{FileBytes: 1 << 20, GrowBytes: 4096})
	next.run(time.Second)
	if r := next.ask(&message.Recover{Partition: id(0)}).(*message.Recovered); len(r.Entries) != 0 {
		t.Fatalf("%d entries are replayed, want none", len(r.Entries))
	}
}

// A deleted partition that is only remembered for its journal entries is in no checkpoint, and is
// dropped with the entries.
func TestDeletedPartitionIsInNoCheckpoint(t *testing.T) {
	files := vfs.Memory(vfs.MemoryOptions{Capacity: 1 << 30})
	n := newNode(t, files, Options{FileBytes: 1 << 20, GrowBytes: 4096})
	n.startPartition(0)
	n.commit(0, 10)
	n.run(time.Second)
	n.stage.Send(message.DiskAt(1), &message.PartitionDeleted{Partition: id(0)})
	n.run(time.Second)
	if done := n.ask(&message.CloseDisk{}).(*message.DiskClosed); done.Err != nil {
		t.Fatal(done.Err)
	}
	c, err := journal.LoadCheckpoint(files, "journal.checkpoint")
	if err != nil || len(c.Partitions) != 0 {
		t.Fatalf("checkpoint: %+v, %v", c, err)
	}
}

// An idle disk publishes nothing. After commits it publishes once.
func TestStatsArePublished(t *testing.T) {
	n := newNode(t, vfs.Memory(vfs.MemoryOptions{}), Options{FileBytes: 1 << 16})
	n.startPartition(0)
	for range 3 {
		n.commit(0, 10)
	}
	n.run(time.Second)
	s := n.stats()
	if s == nil || s.Commits != 3 || s.Partitions != 1 || s.JournalSize != 4<<16 || s.Direct.Rounds+s.Journal.Rounds == 0 {
		t.Fatalf("%+v", s)
	}
	if n.run(10 * time.Second); n.stats() != s {
		t.Fatal("an idle disk published its stats")
	}
}

// A checkpoint that cannot be written frees nothing. The next one does.
func TestFailedCheckpointFreesNothing(t *testing.T) {
	files := vfs.Memory(vfs.MemoryOptions{})
	n := newNode(t, files, Options{FileBytes: 1 << 20, Files: 2, CheckpointInterval: 10 * time.Second})
	n.startPartition(0)
	for range 30 {
		n.commit(0, 10)
		n.run(10 * time.Millisecond)
	}
	files.Inject(vfs.Fault{Op: vfs.OpRename, Path: "journal.checkpoint*"})
	n.run(15 * time.Second)
	if c, err := journal.LoadCheckpoint(files, "journal.checkpoint"); err != nil || c.FirstRound != 0 {
		t.Fatalf("%+v, %v", c, err)
	}
	if s := n.stats(); s.Checkpoints != 0 {
		t.Fatalf("%+v", s)
	}
	n.run(15 * time.Second)
	if c, err := journal.LoadCheckpoint(files, "journal.checkpoint"); err != nil || len(c.Partitions) != 1 || c.Partitions[0].RecoveryPoint != 30 {
		t.Fatalf("%+v, %v", c, err)
	}
	n.commit(0, 10)
	n.run(time.Second)
	if s := n.stats(); s.Checkpoints != 1 || s.SyncFailures > 0 {
		t.Fatalf("%+v", s)
	}
}

// CloseDisk is answered when all earlier commits are durable. Later commits fail.
func TestCloseDiskLeavesNothingToReplay(t *testing.T) {
	files := vfs.Memory(vfs.MemoryOptions{})
	n := newNode(t, files, Options{FileBytes: 1 << 16, Files: 2})
	for i := range 5 {
		n.startPartition(i)
		n.commit(i, 10)
		n.commit(i, 10)
	}
	if done := n.ask(&message.CloseDisk{}).(*message.DiskClosed); done.Err != nil {
		t.Fatal(done.Err)
	}
	n.commit(0, 10)
	n.run(time.Second)
	if last := n.received[id(0)][len(n.received[id(0)])-1]; fmt.Sprintf("%T", last) != "*message.SyncFailed" {
		t.Fatalf("a commit after CloseDisk got %T, want SyncFailed", last)
	}
	c, err := journal.LoadCheckpoint(files, "journal.checkpoint")
	if err != nil || len(c.Partitions) != 5 {
		t.Fatalf("%+v, %v", c, err)
	}
	_, found, err := journal.Open(journal.Options{FS: files, Dir: "journal", FileBytes: 1 << 16, Files: 2, Seed: 2}, c)
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range found {
		if len(f.Entries) > 0 || f.RecoveryPoint != 2 {
			t.Fatalf("%+v", f)
		}
	}
}

// A failed disk actor has lost its list of unsynced files. All waiting commits fail, nothing
// becomes durable any more, and the journal is not opened a second time.
func TestFailedDiskStaysDown(t *testing.T) {
	n := newNode(t, vfs.Memory(vfs.MemoryOptions{}), Options{FileBytes: 1 << 16})
	n.startPartition(0)
	n.commit(0, 10)
	n.run(time.Second)
	n.want(0, "synced 1")
	n.commit(0, 10)
	n.run(time.Second)
	n.send(0, &message.Commit{BaseOffset: 2, LogEnd: 2, Files: []logsync.Syncer{panicking{}}})
	n.run(time.Second)
	n.want(0, "synced 2", "failed")
	n.commit(0, 10)
	n.run(time.Second)
	n.want(0, "failed")
	if r := n.ask(&message.Recover{Partition: id(0)}).(*message.Recovered); r.Err == nil {
		t.Fatal("a partition recovered on a failed disk")
	}
	if done := n.ask(&message.CloseDisk{}).(*message.DiskClosed); done.Err == nil || !n.stats().ActorFailed {
		t.Fatal("a failed disk closed without an error")
	}
}

type panicking struct{}

func (panicking) Sync() error { panic("planted") }

// A checkpoint ends while every partition is written without a pause. Direct syncs that overtake it
// count, so the journal has room again.
func TestCheckpointEndsUnderLoad(t *testing.T) {
	n := newNode(t, vfs.Memory(vfs.MemoryOptions{}), Options{FileBytes: 1 << 20, GrowBytes: 4096})
	const partitions = 50
	for i := range partitions {
		n.startPartition(i)
	}
	for range 1000 {
		for i := range partitions {
			n.received[id(i)] = nil
			n.commit(i, 2000)
		}
		n.run(2 * time.Millisecond)
	}
	n.run(time.Second)
	if s := n.stats(); s.Checkpoints < 4 || s.SyncFailures > 0 {
		t.Fatalf("%+v", s)
	}
}
