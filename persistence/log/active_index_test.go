package log

import (
	"bytes"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/persistence/record"
	"github.com/troupe-broker/troupe/persistence/vfs"
)

func mustSaveActiveIndex(t *testing.T, l *Log) {
	t.Helper()
	if _, err := l.SaveActiveIndex(); err != nil || l.UnindexedBytes() != 0 {
		t.Fatalf("SaveActiveIndex: %v, and %d bytes are left", err, l.UnindexedBytes())
	}
}

func TestAnExtendedIndexEqualsOneThatIsWrittenWhole(t *testing.T) {
	written := 0
	files := vfs.Memory(vfs.MemoryOptions{Trace: func(op vfs.Op, _ string, _ int64, n int, _ error) {
		if op == vfs.OpWrite {
			written += n
		}
	}})
	l, _ := mustOpen(t, Options{FS: files, Config: small(1 << 20)})
	for round := range 50 {
		mustAppend(t, l, round%4, 1)
		if err := l.Append(markerOf(t, l.End(), 1, 7, round < 10), epoch0); err != nil {
			t.Fatal(err)
		}
		written = 0
		mustSaveActiveIndex(t, l)
		if most := indexHeader + 3*entrySize + abortCountSize; written > most {
			t.Errorf("round %d: %d bytes were written, want up to %d", round, written, most)
		}
		f, err := l.active().index.open()
		if err != nil {
			t.Fatal(err)
		}
		got := make([]byte, 1<<16)
		n, _ := f.ReadAt(got, 0)
		if want := encodeIndex(l.lastHead(), l.index.entries); !bytes.Equal(got[:n], want) {
			t.Fatalf("round %d: the file has\n%x, want\n%x", round, got[:n], want)
		}
	}
}

func TestAKilledLogIsReadFromItsSavedIndexOn(t *testing.T) {
	files := vfs.Memory(vfs.MemoryOptions{})
	l, _ := mustOpen(t, Options{FS: files, Config: small(1 << 20)})
	want := mustAppend(t, l, 1000, 1)
	mustSaveActiveIndex(t, l)
	want = append(want, mustAppend(t, l, 10, 1)...)
	unindexed := l.UnindexedBytes()
	mustSync(t, l.UnsyncedFiles())
	l, report := mustOpen(t, Options{FS: files.Kill(), RecoveryPoint: l.End(), Config: small(1 << 20)})
	if report.Scanned != unindexed || !equal(contents(t, l), want) {
		t.Errorf("%d bytes were read, want %d; the log ends at %d", report.Scanned, unindexed, l.End())
	}
}

func TestASegmentKeepsItsAgeWhenItIsOpenedByItsIndex(t *testing.T) {
	o := Options{FS: vfs.Memory(vfs.MemoryOptions{}), Dir: dir, Config: small(1 << 20)}
	o.Config.SegmentAge = time.Hour
	l, _ := mustOpen(t, o)
	mustAppend(t, l, 100, 1)
	mustSaveActiveIndex(t, l)
	o.RecoveryPoint = l.End()
	l, _, err := Open(o, epoch0.Add(30*time.Minute))
	if err != nil {
		t.Fatal(err)
	}
	for i, age := range []time.Duration{59 * time.Minute, 61 * time.Minute} {
		if err := l.Append(batchOf(t, l.End(), 1, record.None, 100, epoch0.UnixMilli()), epoch0.Add(age)); err != nil {
			t.Fatal(err)
		}
		if n := len(l.layout.segments); n != i+1 {
			t.Errorf("%d segments at the age of %v", n, age)
		}
	}
}
