package log

import (
	"errors"
	"math/rand/v2"
	"testing"

	"github.com/troupe-broker/troupe/persistence/logsync"
	"github.com/troupe-broker/troupe/persistence/logview"
	"github.com/troupe-broker/troupe/persistence/record"
	"github.com/troupe-broker/troupe/persistence/vfs"
)

func TestAMissingSegmentIsDamage(t *testing.T) {
	fs := vfs.Memory(vfs.MemoryOptions{})
	l, _ := mustOpen(t, Options{FS: fs, Config: small(1000)})
	want := mustAppend(t, l, 30, 1)
	gone := l.layout.segments[1]
	if err := fs.Remove(gone.log.path()); err != nil {
		t.Fatal(err)
	}
	from, to := gone.base, gone.bound
	l, _ = mustOpen(t, Options{FS: fs, RecoveryPoint: 30})
	if !equal(contents(t, l), append(want[:from:from], want[to:]...)) {
		t.Errorf("%d batches are left", len(contents(t, l)))
	}
	_, _, err := at(l.View(logview.Bounds{}), from+1)
	if d, ok := errors.AsType[*logview.Damaged](err); !ok || d.First != from || d.Next != to {
		t.Errorf("in it: %v", err)
	}
}

// If synced records are missing at the end, their offsets are not used again.
func TestTheEndNeverGoesBelowTheRecoveryPoint(t *testing.T) {
	for _, rest := range []int64{0, 700, 750} {
		fs := vfs.Memory(vfs.MemoryOptions{})
		l, _ := mustOpen(t, Options{FS: fs})
		want := mustAppend(t, l, 10, 1)
		whole := rest / int64(len(want[0]))
		f, _ := l.active().log.open()
		if err := f.Truncate(rest); err != nil {
			t.Fatal(err)
		}
		l, r := mustOpen(t, Options{FS: fs, RecoveryPoint: 10})
		if l.End() != 10 || len(r.Quarantine) != 1 || r.Quarantine[0].First != whole || r.Quarantine[0].Next != 10 {
			t.Fatalf("end %d, %+v", l.End(), r)
		}
		want = append(want[:whole:whole], mustAppend(t, l, 5, 2)...)
		for point := int64(10); point < 16; point++ {
			again, r := mustOpen(t, Options{FS: fs, RecoveryPoint: point})
			if !equal(contents(t, again), want) || r.Cut != 0 {
				t.Fatalf("point %d: %d batches, %+v", point, len(contents(t, again)), r)
			}
			if _, _, err := at(again.View(logview.Bounds{}), 9); err == nil {
				t.Fatalf("offset 9 was read")
			}
		}
	}
}

// A crash may bring back bytes that were cut at the end of a segment, after another segment was
// begun. They belong to no offset, so they are neither damage nor served to any reader.
func TestATruncationUndoneByACrashIsNoDamage(t *testing.T) {
	fs := vfs.Memory(vfs.MemoryOptions{})
	l, _ := mustOpen(t, Options{FS: fs})
	want := mustAppend(t, l, 10, 1)
	mustAppend(t, l, 1, 1)
	seg := l.active()
	whole, err := seg.log.open()
	if err != nil {
		t.Fatal(err)
	}
	stale := make([]byte, l.activeSize)
	if _, err := whole.ReadAt(stale, 0); err != nil {
		t.Fatal(err)
	}
	l, _ = mustOpen(t, Options{FS: fs, Config: small(100)})
	if err := l.Truncate(10); err != nil {
		t.Fatal(err)
	}
	want = append(want, mustAppend(t, l, 3, 2)...)
	if err := l.Close(); err != nil {
		t.Fatal(err)
	}
	put(t, fs, "00000000000000000000.log", stale)
	l, r := mustOpen(t, Options{FS: fs, RecoveryPoint: 13})
	if damaged, _, err := l.Verify(0, 13); err != nil || damaged != nil || r.Cut != 0 || r.Quarantine != nil {
		t.Fatalf("%+v %v %v", r, damaged, err)
	}
	if err := l.Scan(0, func(record.Batch) bool { return true }); err != nil || !equal(contents(t, l), want) {
		t.Fatalf("%d batches: %v", len(contents(t, l)), err)
	}
	if _, s, err := at(l.View(logview.Bounds{}), 0); err != nil || s.Next != 10 {
		t.Fatalf("%+v, %v", s, err)
	}
	if list, err := l.Segments(); err != nil || list[0].Next != 10 || list[0].Damaged != nil {
		t.Fatalf("%+v, %v", list, err)
	}
}

// TestACutPartialWriteIsSynced checks that a crash cannot bring back the bytes of a failed write
// that were cut: after them, newer segments would count as invalid.
func TestACutPartialWriteIsSynced(t *testing.T) {
	for seed := range uint64(50) {
		fs := vfs.Memory(vfs.MemoryOptions{})
		l, _ := mustOpen(t, Options{FS: fs, Config: small(1000)})
		want := mustAppend(t, l, 3, 1)
		mustSync(t, l.UnsyncedFiles())
		fs.Inject(vfs.Fault{Op: vfs.OpWrite, Path: dir + "/*.log", Short: true})
		if err := l.Append(batchOf(t, l.End(), 1, record.None, 100, 0), epoch0); err == nil || len(l.layout.segments) != 1 {
			t.Fatalf("%d segments after the failed write: %v", len(l.layout.segments), err)
		}
		next := batchOf(t, l.End(), 1, record.None, 2000, 0)
		if err := l.Append(next, epoch0); err != nil || len(l.layout.segments) != 2 {
			t.Fatalf("%d segments: %v", len(l.layout.segments), err)
		}
		mustSync(t, l.UnsyncedFiles())
		l, r := mustOpen(t, Options{FS: fs.Crash(rand.New(rand.NewPCG(seed, 1))), Config: small(1000)})
		if got := contents(t, l); !equal(got, append(want, next)) {
			t.Fatalf("seed %d: %d batches are left, %+v", seed, len(got), r)
		}
	}
}

// A read where the first segments are missing returns the damage, also after another restart.
// Nothing is skipped silently.
func TestMissingFirstSegmentsAreDamage(t *testing.T) {
	fs := vfs.Memory(vfs.MemoryOptions{})
	l, _ := mustOpen(t, Options{FS: fs, Config: small(1000)})
	want := mustAppend(t, l, 30, 1)
	mustSync(t, l.UnsyncedFiles())
	for _, seg := range l.layout.segments[:2] {
		if err := fs.Remove(seg.log.path()); err != nil {
			t.Fatal(err)
		}
	}
	from := l.layout.segments[2].base
	for i := range 2 {
		l, r := mustOpen(t, Options{FS: fs, RecoveryPoint: 30})
		if l.Start() != 0 || l.End() != 30 || i == 0 && (len(r.Quarantine) != 1 || r.Quarantine[0].Next != from) {
			t.Fatalf("%d to %d: %+v", l.Start(), l.End(), r)
		}
		mustSync(t, r.Unsynced)
		v := l.View(logview.Bounds{})
		for _, offset := range []int64{0, from - 1} {
			_, _, err := at(v, offset)
			if d, ok := errors.AsType[*logview.Damaged](err); !ok || d.First != 0 || d.Next != from {
				t.Errorf("at %d: %v", offset, err)
			}
		}
		if _, s, err := at(v, from); err != nil || s.First != from {
			t.Errorf("after: %+v, %v", s, err)
		}
		if !equal(contents(t, l), want[from:]) {
			t.Errorf("%d batches are left", len(contents(t, l)))
		}
		fs = fs.Crash(rand.New(rand.NewPCG(1, 1)))
	}
}

// The journal's entries for a missing segment are skipped: applying them would cut valid batches
// after it.
func TestReplaySkipsAMissingSegment(t *testing.T) {
	fs := vfs.Memory(vfs.MemoryOptions{})
	l, _ := mustOpen(t, Options{FS: fs, Config: small(1000)})
	all := mustAppend(t, l, 30, 1)
	gone := l.layout.segments[1]
	if err := fs.Remove(gone.log.path()); err != nil {
		t.Fatal(err)
	}
	var redo []logsync.JournalEntry
	more := batchOf(t, 30, 1, record.None, 10, 1)
	for _, b := range append(all[gone.base-1:30:30], more) {
		redo = append(redo, logsync.JournalEntry{LeaderEpoch: 1, BaseOffset: b.BaseOffset(), Batch: b})
	}
	l, _ = mustOpen(t, Options{FS: fs, RecoveryPoint: 30, Config: small(1000)})
	if err := l.ReplayJournal(redo, epoch0); err != nil {
		t.Fatal(err)
	}
	want := append(append(all[:gone.base:gone.base], all[gone.bound:]...), more)
	if !equal(contents(t, l), want) || l.End() != 31 {
		t.Errorf("%d batches, end %d", len(contents(t, l)), l.End())
	}
}

// A misdirected write leaves copies of whole batches in other places. The log does not continue
// where the copies belong: only the batches that they have overwritten are lost.
func TestCopiesInOtherPlacesAreNoPartOfTheLog(t *testing.T) {
	for _, c := range []struct{ to, from, batches int64 }{{5, 12, 1}, {5, 12, 3}, {12, 5, 3}, {5, 6, 4}} {
		fs := vfs.Memory(vfs.MemoryOptions{})
		l, _ := mustOpen(t, Options{FS: fs})
		want := mustAppend(t, l, 20, 1)
		f, _ := l.active().log.open()
		size := int64(len(want[0]))
		garble(t, f, 3*size, 1) // the batch before the copies has to be invalid first
		copied := make([]byte, c.batches*size)
		if _, err := f.ReadAt(copied, c.from*size); err != nil {
			t.Fatal(err)
		}
		if _, err := f.WriteAt(copied, c.to*size); err != nil {
			t.Fatal(err)
		}
		left := append(want[:3:3], want[4:c.to]...)
		left = append(left, want[c.to+c.batches:]...)
		l, _ = mustOpen(t, Options{FS: fs, RecoveryPoint: 20})
		if got := contents(t, l); !equal(got, left) {
			t.Errorf("%+v: %d batches of %d are left", c, len(got), len(left))
		}
	}
}

func garble(t *testing.T, f vfs.File, at int64, bytes int) {
	t.Helper()
	b := make([]byte, bytes)
	if _, err := f.ReadAt(b, at+30); err != nil {
		t.Fatal(err)
	}
	for i := range b {
		b[i] ^= 0xff
	}
	if _, err := f.WriteAt(b, at+30); err != nil {
		t.Fatal(err)
	}
}
