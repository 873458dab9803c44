package disk

import (
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/disk/plan"
	"github.com/troupe-broker/troupe/persistence/vfs"
)

// writebackFile is a file that counts its writebacks.
type writebackFile struct {
	can     bool
	written int
}

func (f *writebackFile) WriteBack() bool {
	f.written++
	return f.can
}
func (f *writebackFile) Sync() error { return nil }

// Files whose data is durable only in the journal are written back in portions, unless the system
// cannot do that.
func TestJournaledFilesAreWrittenBack(t *testing.T) {
	for _, can := range []bool{true, false} {
		b := newFakeStage(vfs.Memory(vfs.MemoryOptions{}), 1, Options{})
		b.runAll(false)
		d, f := b.Instance.(*Disk), &writebackFile{can: can}
		p := d.partitionOf(id(0))
		p.addFile(f)
		p.bytes = writebackBytes / 8
		for range 8 * 12 {
			d.queueWriteback(b, p)
			for b.step(true) {
			}
		}
		if want := map[bool]int{true: 12, false: 1}[can]; f.written != want {
			t.Fatalf("%d writebacks of twelve portions, want %d", f.written, want)
		}
		if got := p.unwritten; can != (got == 0) {
			t.Fatalf("%d bytes count as unwritten", got)
		}
	}
}

// When many partitions have much to write back, several of them share a portion. Otherwise
// the next checkpoint would have to write most of it.
func TestWritebackKeepsUpWithManyPartitions(t *testing.T) {
	if got := writebackPortions(1000, writebackOverdueBytes); got > 1000/8 {
		t.Fatalf("%d portions for 1000 partitions", got)
	}
}

// Partitions that fill evenly are due at the same moment. They do not flood the disk then.
func TestSmallWritebacksTakeTurns(t *testing.T) {
	if got := writebackPortions(1000, writebackBytes); got != 1000 {
		t.Fatalf("%d portions for 1000 partitions", got)
	}
}

// writebackPortions returns in how many portions partitions with so many bytes are written back.
func writebackPortions(partitions int, bytes int64) int {
	b := newFakeStage(vfs.Memory(vfs.MemoryOptions{}), 1, Options{})
	b.runAll(false)
	d := b.Instance.(*Disk)
	written := func() (n int) {
		for _, p := range d.order {
			n += p.unsyncedFiles[0].(*writebackFile).written
		}
		return n
	}
	for i := range partitions {
		p := d.partitionOf(id(i))
		p.addFile(&writebackFile{can: true})
		p.bytes = bytes
		d.queueWriteback(b, p)
	}
	portions := 0
	for before := 0; before < partitions; {
		b.step(true)
		if now := written(); now > before {
			before = now
			portions++
		}
	}
	return portions
}

// The plan does not even probe a direct sync while files have much to write back.
func TestNoDirectSyncWhileMuchIsUnwritten(t *testing.T) {
	p := plan.New(16)
	now := time.Unix(0, 0)
	for range 100_000 {
		partitions := []plan.Partition{{Files: 1, Bytes: 1000, Unwritten: 16 << 20}}
		if p.Choose(now, partitions, 1<<20); partitions[0].Way != plan.Journal {
			t.Fatalf("%v: chose %v", now, partitions[0].Way)
		}
		p.JournalWritten(now, 1000, 500*time.Microsecond)
		now = now.Add(time.Millisecond)
	}
}

// A checkpoint syncs a few files at a time, and more if the ring fills quickly.
func TestCheckpointTakesLargerGroupsWhileTheRingFillsQuickly(t *testing.T) {
	const parallel = 2
	for _, test := range []struct {
		sinceLast       time.Duration
		files, together int
	}{
		{time.Minute, 100, parallel},
		{4 * time.Second, 10, parallel},
		{4 * time.Second, 100, 100 / 8},
		{4 * time.Second, 1000, parallel * roundParallel},
		{0, 1000, parallel * roundParallel},
	} {
		b := newFakeStage(vfs.Memory(vfs.MemoryOptions{}), 1, Options{Parallel: parallel})
		b.runAll(false)
		d := b.Instance.(*Disk)
		d.beginCheckpoint(b)
		b.runAll(false)
		b.Time = b.Time.Add(test.sinceLast)
		for i := range test.files {
			d.partitionOf(id(i)).addFile(&noopSyncer{i})
		}
		if d.beginCheckpoint(b); len(d.checkpoint.files.list) != test.together {
			t.Errorf("%v after the last checkpoint, %d of %d files are synced at once, want %d",
				test.sinceLast, len(d.checkpoint.files.list), test.files, test.together)
		}
	}
}
