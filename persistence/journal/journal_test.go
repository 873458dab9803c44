package journal

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/persistence/ids"
	"github.com/troupe-broker/troupe/persistence/logsync"
	"github.com/troupe-broker/troupe/persistence/record"
	"github.com/troupe-broker/troupe/persistence/vfs"
)

const dir, checkpointFile = "journal", "checkpoint"

func options(files vfs.FS, seed uint64) Options {
	return Options{FS: files, Dir: dir, FileBytes: 6 * pageSize, Files: 3, GrowBytes: pageSize, Seed: seed}
}

func partition(i int) ids.PartitionID {
	return ids.PartitionID{Topic: ids.TopicID{1}, Index: int32(i)}
}

// batch returns a batch without records, padded with bytes that its checksum covers.
func batch(base int64, size int, fill byte) []byte {
	b := make(record.Batch, record.HeaderSize+size)
	for i := record.HeaderSize; i < len(b); i++ {
		b[i] = fill
	}
	b[8], b[9], b[10], b[11] = 0, 0, byte((len(b)-12)>>8), byte(len(b)-12)
	b[16] = 2
	b.SetBaseOffset(base)
	b.UpdateChecksum()
	return b
}

func mustOpen(t testing.TB, files vfs.FS, c Checkpoint, seed uint64) (*Journal, []PartitionReplay) {
	t.Helper()
	j, found, err := Open(options(files, seed), c)
	if err != nil {
		t.Fatal(err)
	}
	return j, found
}

func mustWrite(t testing.TB, j *Journal, entries ...Entry) uint64 {
	t.Helper()
	sequence, err := j.Write(entries)
	if err != nil {
		t.Fatal(err)
	}
	return sequence
}

func entryOf(p int, base int64, size int) Entry {
	return Entry{Kind: Batch, Partition: partition(p), LeaderEpoch: 1, Offset: base, Batch: batch(base, size, byte(base))}
}

func crcOf(b []byte) uint32 {
	if b == nil {
		return 0
	}
	return record.Batch(b).CRC()
}

func TestEntriesAreReplayedInOrder(t *testing.T) {
	files := vfs.Memory(vfs.MemoryOptions{})
	j, found := mustOpen(t, files, Checkpoint{}, 1)
	if len(found) != 0 {
		t.Fatalf("an empty journal has %v", found)
	}
	mustWrite(t, j, entryOf(1, 0, 10), entryOf(2, 0, 3000))
	mustWrite(t, j, Entry{Kind: Truncate, Partition: partition(2), LeaderEpoch: 2, Offset: 1}, entryOf(1, 1, 20))
	mustWrite(t, j, Entry{Kind: MoveLogStart, Partition: partition(1), Offset: 1})
	_, found = mustOpen(t, files.Crash(rand.New(rand.NewPCG(1, 1))), Checkpoint{}, 2)
	got := fmt.Sprint(len(found), kinds(found[0]), kinds(found[1]), found[0].LogStart, found[0].FirstRound)
	if want := "2 [1 1 3] [1 2] 1 1"; got != want {
		t.Fatalf("got %s, want %s", got, want)
	}
	entries, err := LoadEntries(found[0].Entries)
	if err != nil || !bytes.Equal(entries[1].Batch, entryOf(1, 1, 20).Batch) || entries[1].LeaderEpoch != 1 || !entries[2].MoveLogStart {
		t.Fatalf("entries %v, %v", entries, err)
	}
}

// Large rounds bypass the page cache of a real disk, and small ones between them do not.
func TestLargeAndSmallRoundsShareAFile(t *testing.T) {
	files, err := vfs.OS(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	open := func(seed uint64) (*Journal, []PartitionReplay) {
		j, found, err := Open(Options{FS: files, Dir: dir, FileBytes: 4 * uncachedBytes, Files: 3, GrowBytes: pageSize, Seed: seed}, Checkpoint{})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = j.Close() })
		return j, found
	}
	j, _ := open(1)
	var written []Entry
	for _, count := range []int{10, 1, 20, 1, 1, 30, 10, 1} {
		for range count {
			written = append(written, entryOf(1, int64(len(written)), uncachedBytes/10))
		}
		mustWrite(t, j, written[len(written)-count:]...)
	}
	_, found := open(2)
	read, err := LoadEntries(found[0].Entries)
	if err != nil || !slices.EqualFunc(read, written, func(a logsync.JournalEntry, b Entry) bool { return bytes.Equal(a.Batch, b.Batch) }) {
		t.Fatalf("the %d entries differ from the %d that were written: %v", len(read), len(written), err)
	}
}

func kinds(f PartitionReplay) (all []Kind) {
	for _, r := range f.Entries {
		all = append(all, r.Kind)
	}
	return all
}

func TestSyncMarkerVoidsEarlierEntries(t *testing.T) {
	files := vfs.Memory(vfs.MemoryOptions{})
	j, _ := mustOpen(t, files, Checkpoint{}, 1)
	mustWrite(t, j, entryOf(1, 0, 10), entryOf(2, 0, 10))
	mustWrite(t, j, Entry{Kind: SyncMarker, Partition: partition(1), Offset: 7}, entryOf(2, 1, 10))
	mustWrite(t, j, entryOf(1, 7, 10))
	_, found := mustOpen(t, files.Kill(), Checkpoint{}, 2)
	if f := found[0]; f.RecoveryPoint != 7 || len(f.Entries) != 1 || f.Entries[0].Offset != 7 || f.FirstRound != 3 {
		t.Fatalf("found %+v", f)
	}
	if f := found[1]; len(f.Entries) != 2 {
		t.Fatalf("the other partition lost entries: %+v", f)
	}
}

func TestTruncationLowersRecoveryPoint(t *testing.T) {
	files := vfs.Memory(vfs.MemoryOptions{})
	j, _ := mustOpen(t, files, Checkpoint{}, 1)
	mustWrite(t, j, Entry{Kind: Truncate, Partition: partition(1), Offset: 50})
	_, found := mustOpen(t, files.Kill(), Checkpoint{FirstRound: 1, Partitions: []PartitionCheckpoint{{Partition: partition(1), RecoveryPoint: 100, LogStart: 3}}}, 2)
	if f := found[0]; f.RecoveryPoint != 50 || f.LogStart != 3 || len(found) != 1 {
		t.Fatalf("found %+v", found)
	}
}

func TestDamageInSyncedRoundsIsReported(t *testing.T) {
	for _, c := range []struct {
		name string
		at   int64
		want bool
	}{{"a round before another", pageSize + 40, true}, {"the file's header, with several rounds", 20, true}, {"the last round", 3*pageSize + 40, false}} {
		t.Run(c.name, func(t *testing.T) {
			files := vfs.Memory(vfs.MemoryOptions{})
			j, _ := mustOpen(t, files, Checkpoint{}, 1)
			for i := range 3 {
				mustWrite(t, j, entryOf(1, int64(i), 100))
			}
			if err := files.FlipBit(dir+"/00000001", c.at, 3); err != nil {
				t.Fatal(err)
			}
			_, _, err := Open(options(files, 2), Checkpoint{})
			var d *Damaged
			if errors.As(err, &d) != c.want {
				t.Fatalf("got %v", err)
			}
			if d != nil && d.FirstRound != 1 {
				t.Fatalf("the error has rounds %d to %d", d.FirstRound, d.LastRound)
			}
		})
	}
}

// A read that fails for lack of memory is not damage. The journal can be opened later.
func TestAShortageIsNoDamage(t *testing.T) {
	failed := 0
	for skip := range 12 {
		files := vfs.Memory(vfs.MemoryOptions{})
		j, _ := mustOpen(t, files, Checkpoint{}, 1)
		for i := range int64(20) {
			mustWrite(t, j, entryOf(1, i, 200))
		}
		files.Inject(vfs.Fault{Op: vfs.OpRead, Path: "journal/*", Skip: skip, Err: syscall.ENOMEM})
		_, _, err := Open(options(files, 2), Checkpoint{})
		if err == nil { // there are no more reads
			break
		}
		if failed++; !vfs.Shortage(err) {
			t.Errorf("read %d: %v", skip, err)
		}
		if _, found := mustOpen(t, files, Checkpoint{}, 3); len(found) != 1 {
			t.Errorf("read %d: %+v", skip, found)
		}
	}
	if failed == 0 {
		t.Error("no read failed")
	}
}

func TestDamageBeforeCheckpointIsIgnored(t *testing.T) {
	files := vfs.Memory(vfs.MemoryOptions{})
	j, _ := mustOpen(t, files, Checkpoint{}, 1)
	for i := range 4 {
		mustWrite(t, j, entryOf(1, int64(i), 100))
	}
	if err := files.FlipBit(dir+"/00000001", pageSize+40, 3); err != nil {
		t.Fatal(err)
	}
	_, found := mustOpen(t, files, Checkpoint{FirstRound: 3}, 2)
	if got := fmt.Sprint(found[0].FirstRound, len(found[0].Entries)); got != "3 2" {
		t.Fatal(got)
	}
}

func TestAMissingFileIsReported(t *testing.T) {
	files := vfs.Memory(vfs.MemoryOptions{})
	j, _ := mustOpen(t, files, Checkpoint{}, 1)
	for i := range 14 {
		mustWrite(t, j, entryOf(1, int64(i), 100))
	}
	for _, slot := range []int{1, 2} {
		damaged := files.CrashClone(rand.New(rand.NewPCG(1, 1)))
		if err := damaged.Remove(fmt.Sprintf("%s/%08d", dir, slot)); err != nil {
			t.Fatal(err)
		}
		var d *Damaged
		if _, _, err := Open(options(damaged, 2), Checkpoint{}); !errors.As(err, &d) {
			t.Fatalf("slot %d: %v", slot, err)
		}
	}
}

func TestFullDiskLosesNothing(t *testing.T) {
	files := vfs.Memory(vfs.MemoryOptions{})
	j, _ := mustOpen(t, files, Checkpoint{}, 1)
	mustWrite(t, j, entryOf(1, 0, 10))
	files.SetCapacity(3 * pageSize)
	// The file has this space already, or grows to exactly this size.
	mustWrite(t, j, entryOf(1, 1, 10))
	if _, err := j.Write([]Entry{entryOf(1, 2, 2*pageSize)}); !errors.Is(err, vfs.ErrDiskFull) {
		t.Fatalf("got %v", err)
	}
	files.SetCapacity(1 << 30)
	mustWrite(t, j, entryOf(1, 3, 10))
	_, found := mustOpen(t, files.Crash(rand.New(rand.NewPCG(1, 1))), Checkpoint{}, 2)
	if got := offsets(found[0]); got != "[0 1 3]" {
		t.Fatalf("replayed %s", got)
	}
}

func offsets(f PartitionReplay) string {
	var all []int64
	for _, r := range f.Entries {
		all = append(all, r.Offset)
	}
	return fmt.Sprint(all)
}

// A failed sync may have written the whole round. Once a later round is durable, the failed one
// must not be replayed.
func TestAFailedRoundIsVoidOnceALaterOneIsDurable(t *testing.T) {
	files := vfs.Memory(vfs.MemoryOptions{})
	j, _ := mustOpen(t, files, Checkpoint{}, 1)
	mustWrite(t, j, entryOf(1, 0, 10))
	files.Inject(vfs.Fault{Op: vfs.OpSync})
	if _, err := j.Write([]Entry{entryOf(1, 1, 10)}); err == nil {
		t.Fatal("the sync did not fail")
	}
	mustWrite(t, j, entryOf(1, 1, 33))
	_, found := mustOpen(t, files.Kill(), Checkpoint{}, 2)
	if f := found[0]; offsets(f) != "[0 1]" || f.Entries[1].length != record.HeaderSize+33 {
		t.Fatalf("found %+v", f)
	}
}

func TestARoundLargerThanAFileIsRefused(t *testing.T) {
	j, _ := mustOpen(t, vfs.Memory(vfs.MemoryOptions{}), Checkpoint{}, 1)
	if _, err := j.Write([]Entry{entryOf(1, 0, 5*pageSize)}); err == nil {
		t.Fatal("the round was accepted")
	}
	if room := j.Room(); room != 5*pageSize-roundSize {
		t.Fatalf("room %d", room)
	}
	mustWrite(t, j, entryOf(1, 0, int(j.Room()-EntryBytes(record.HeaderSize))))
}

func TestReadFindsOnePartitionWhileTheJournalIsInUse(t *testing.T) {
	files := vfs.Memory(vfs.MemoryOptions{})
	j, _ := mustOpen(t, files, Checkpoint{}, 1)
	for i := range 12 {
		mustWrite(t, j, entryOf(1, int64(i), 500), entryOf(2, int64(i), 500))
	}
	found, err := j.ReadPartition(partition(2), 4)
	if err != nil || offsets(found) != "[3 4 5 6 7 8 9 10 11]" || found.FirstRound != 4 {
		t.Fatalf("%+v, %v", found, err)
	}
	mustWrite(t, j, entryOf(1, 12, 500))
}

func TestRecycledFilesAreUsedAgain(t *testing.T) {
	files := vfs.Memory(vfs.MemoryOptions{})
	j, _ := mustOpen(t, files, Checkpoint{}, 1)
	for i := range 200 {
		sequence := mustWrite(t, j, entryOf(1, int64(i), 100))
		if err := (Checkpoint{FirstRound: sequence}).Save(files, checkpointFile); err != nil {
			t.Fatal(err)
		}
		if surplus := j.Recycle(sequence); surplus != nil {
			t.Fatalf("surplus files %v", surplus)
		}
	}
	names, _ := files.List(dir)
	if len(names) > 3 {
		t.Fatalf("the ring has %v", names)
	}
	c, err := LoadCheckpoint(files, checkpointFile)
	if err != nil || c.FirstRound != 200 {
		t.Fatalf("%+v, %v", c, err)
	}
	_, found := mustOpen(t, files.Kill(), c, 2)
	if offsets(found[0]) != "[199]" {
		t.Fatalf("found %s", offsets(found[0]))
	}
}

func TestARingThatOverflowedShrinksAgain(t *testing.T) {
	files := vfs.Memory(vfs.MemoryOptions{})
	j, _ := mustOpen(t, files, Checkpoint{}, 1)
	for i := range 40 {
		mustWrite(t, j, entryOf(1, int64(i), 100))
	}
	if j.Used() <= j.Size() || j.Room() != 0 && len(j.live) <= 3 {
		t.Fatalf("used %d of %d", j.Used(), j.Size())
	}
	for _, path := range j.Recycle(j.Next()) {
		if err := files.Remove(path); err != nil {
			t.Fatal(err)
		}
	}
	if names, _ := files.List(dir); len(names) != 3 {
		t.Fatalf("the ring has %v", names)
	}
	mustWrite(t, j, entryOf(1, 40, 100))
}

func BenchmarkWrite(b *testing.B) {
	for _, c := range []struct{ entries, bytes int }{{12, 4 << 10}, {1000, 1 << 10}, {12, 128 << 10}} {
		b.Run(fmt.Sprintf("%dx%d", c.entries, c.bytes), func(b *testing.B) {
			files, err := vfs.OS(b.TempDir())
			if err != nil {
				b.Fatal(err)
			}
			j, _, err := Open(Options{FS: files, Dir: dir, FileBytes: 64 << 20, Files: 2, GrowBytes: 1 << 20, Seed: 1}, Checkpoint{})
			if err != nil {
				b.Fatal(err)
			}
			entries := make([]Entry, c.entries)
			for i := range entries {
				entries[i] = Entry{Kind: Batch, Partition: partition(i), Batch: make([]byte, c.bytes)}
			}
			round := func() {
				if _, err := j.Write(entries); err != nil {
					b.Fatal(err)
				}
				j.Recycle(j.Next())
			}
			for began := j.fileNumber; j.fileNumber < began+3; { // until the files are allocated
				round()
			}
			b.SetBytes(int64(c.entries * c.bytes))
			b.ReportAllocs()
			began := time.Now()
			for b.Loop() {
				round()
			}
			b.ReportMetric(float64(time.Since(began).Microseconds())/1000/float64(b.N), "ms/round")
		})
	}
}

// Rounds of an earlier use of a file may have the sequences that the new use expects, if the node
// was reset.
func TestRoundsOfEarlierUseAreIgnored(t *testing.T) {
	old, files := vfs.Memory(vfs.MemoryOptions{}), vfs.Memory(vfs.MemoryOptions{})
	j, _ := mustOpen(t, old, Checkpoint{}, 1)
	for i := range 3 {
		mustWrite(t, j, entryOf(1, int64(i), 100))
	}
	k, _ := mustOpen(t, files, Checkpoint{}, 2)
	mustWrite(t, k, entryOf(1, 0, 100))
	stale := make([]byte, 2*pageSize)
	if _, err := j.live[0].f.ReadAt(stale, 2*pageSize); err != nil {
		t.Fatal(err)
	}
	if _, err := k.live[0].f.WriteAt(stale, 2*pageSize); err != nil {
		t.Fatal(err)
	}
	_, found := mustOpen(t, files.Kill(), Checkpoint{}, 3)
	if offsets(found[0]) != "[0]" {
		t.Fatalf("replayed %s", offsets(found[0]))
	}
}

// File systems that allocate late detect a full disk at the sync. The journal must find out before
// it writes a round, because a replay could find a round that was refused.
func TestFullDiskAtSyncLosesNothing(t *testing.T) {
	files := vfs.Memory(vfs.MemoryOptions{FullAtSync: true})
	j, _ := mustOpen(t, files, Checkpoint{}, 1)
	mustWrite(t, j, entryOf(1, 0, 10))
	files.SetCapacity(3 * pageSize)
	if _, err := j.Write([]Entry{entryOf(1, 1, 2*pageSize)}); !errors.Is(err, vfs.ErrDiskFull) {
		t.Fatalf("got %v", err)
	}
	_, found := mustOpen(t, files.CrashClone(rand.New(rand.NewPCG(1, 1))), Checkpoint{}, 2)
	if got := offsets(found[0]); got != "[0]" {
		t.Fatalf("replayed %s", got)
	}
	files.SetCapacity(1 << 30)
	mustWrite(t, j, entryOf(1, 1, 2*pageSize))
	_, found = mustOpen(t, files.Crash(rand.New(rand.NewPCG(1, 1))), Checkpoint{}, 2)
	if got := offsets(found[0]); got != "[0 1]" {
		t.Fatalf("replayed %s", got)
	}
}

// Few small rounds write where the file was never written, and the zeros after them hide no round.
func TestSmallRoundsFindWrittenSpace(t *testing.T) {
	var first, written int64
	files := vfs.Memory(vfs.MemoryOptions{Trace: func(op vfs.Op, _ string, at int64, n int, _ error) {
		if end := at + int64(n); op == vfs.OpWrite && end > written {
			first++
			written = end
		}
	}})
	o := Options{FS: files, Dir: dir, FileBytes: 8 * writeAheadBytes, Files: 3, GrowBytes: writeAheadBytes, Reserve: writeAheadBytes, Seed: 1}
	j, _, err := Open(o, Checkpoint{})
	if err != nil {
		t.Fatal(err)
	}
	const rounds = 1000
	for i := range int64(rounds) {
		mustWrite(t, j, entryOf(1, i, 100))
	}
	if first > rounds/100 {
		t.Errorf("%d of %d rounds wrote to new space", first, rounds)
	}
	o.FS = files.Crash(rand.New(rand.NewPCG(1, 1)))
	o.Seed++
	_, found, err := Open(o, Checkpoint{})
	if err != nil || len(found) != 1 || len(found[0].Entries) != rounds {
		t.Errorf("after a crash: %v, %d partitions", err, len(found))
	}
}
