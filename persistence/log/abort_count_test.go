package log

import (
	"errors"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/troupe-broker/troupe/persistence/logview"
	"github.com/troupe-broker/troupe/persistence/vfs"
)

func TestLostEntriesOfAbortsAreRestoredBelowTheRecoveryPoint(t *testing.T) {
	for seed := range uint64(24) {
		files, chance := vfs.Memory(vfs.MemoryOptions{}), rand.New(rand.NewPCG(seed, 0))
		// One large segment stays active, and gets its index at the end.
		o := Options{FS: files, Config: Config{SegmentBytes: []int64{8000, 1 << 20}[seed%2]}}
		l, _ := mustOpen(t, o)
		for range 500 {
			err := errors.Join(l.Append(inTransaction(t, l.End(), 1, chance.Int64N(3)), epoch0),
				l.Append(markerOf(t, l.End(), 1, chance.Int64N(3), chance.IntN(2) == 0), epoch0))
			if err != nil {
				t.Fatal(err)
			}
		}
		want, seg := aborted(t, l), l.layout.segments[chance.IntN(len(l.layout.segments))]
		stored, err := seg.storedAborts()
		err = errors.Join(err, l.SaveIndexes(), l.Close())
		if f, _ := files.Open(seg.aborts.path()); seed%3 == 0 {
			err = errors.Join(err, files.Remove(seg.aborts.path()))
		} else {
			err = errors.Join(err, f.Truncate(abortSize*chance.Int64N(int64(stored))))
		}
		if seed >= 12 { // the count is lost too
			err = errors.Join(err, unlessMissing(files.Remove(seg.index.path())))
		}
		if err != nil {
			t.Fatal(err)
		}
		o.RecoveryPoint = l.End()
		l, _ = mustOpen(t, o)
		if got := aborted(t, l); !slices.Equal(got, want) {
			t.Fatalf("seed %d: %d aborted transactions, want %d", seed, len(got), len(want))
		}
		if again, err := seg.storedAborts(); again != stored {
			t.Fatalf("seed %d: the file has %d entries, want %d: %v", seed, again, stored, err)
		}
	}
}

func TestIndexesThatAreEmptiedUnderAnOpenLogAreRebuilt(t *testing.T) {
	files, written, want := abortedLog(t)
	l, _ := mustOpen(t, Options{FS: files, Config: small(400), RecoveryPoint: written.End()})
	v, seg := l.View(logview.Bounds{}), l.layout.segments[0]
	before, err := v.Read(1, l.End(), 1<<20, true)
	for _, h := range []*handle{&seg.index, seg.aborts} {
		f, _ := files.Open(h.path())
		err = errors.Join(err, f.Truncate(0))
	}
	if err != nil {
		t.Fatal(err)
	}
	if after, err := v.Read(1, l.End(), 1<<20, true); after != before {
		t.Errorf("a read finds %+v, want %+v: %v", after, before, err)
	}
	if got := aborted(t, l); !slices.Equal(got, want) {
		t.Errorf("the aborted transactions are %+v, want %+v", got, want)
	}
}

func TestAnIndexWithoutTheCountGetsItAtTheNextOpen(t *testing.T) {
	files, l, _ := abortedLog(t)
	seg := l.layout.segments[0]
	h, err := checkIndex(&seg.index, seg.base, nil)
	f, opened := seg.index.open()
	if err := errors.Join(err, opened); err != nil || h.abortCount != 1 {
		t.Fatalf("the index counts %d markers: %v", h.abortCount, err)
	}
	// Release 0.5.0 has written the index without the count.
	if err := f.Truncate(indexHeader + entrySize*int64(h.count)); err != nil {
		t.Fatal(err)
	}
	reopened, _ := mustOpen(t, Options{FS: files.Kill(), Config: small(400), RecoveryPoint: l.End()})
	seg = reopened.layout.segments[0]
	if h, err := checkIndex(&seg.index, seg.base, nil); err != nil || h.abortCount != 1 {
		t.Fatalf("the index counts %d markers: %v", h.abortCount, err)
	}
}

func TestATransactionWhoseMarkerIsLostHasNoOutcome(t *testing.T) {
	files := vfs.Memory(vfs.MemoryOptions{})
	o := Options{FS: files, Config: small(100)} // a segment for each batch
	l, _ := mustOpen(t, o)
	for _, commits := range []bool{true, false, true} {
		err := errors.Join(l.Append(inTransaction(t, l.End(), 1, 7), epoch0),
			l.Append(markerOf(t, l.End(), 1, 7, commits), epoch0), l.IndexAborted(nil))
		if err != nil {
			t.Fatal(err)
		}
	}
	first, lost := l.layout.segments[2].base, l.layout.segments[3]
	if err := errors.Join(l.Close(), files.Remove(lost.log.path())); err != nil {
		t.Fatal(err)
	}
	o.RecoveryPoint = l.End()
	l, _ = mustOpen(t, o)
	v := l.View(logview.Bounds{})
	if _, err := v.AbortedTxns(0, first); err != nil {
		t.Errorf("the earlier transaction: %v", err)
	}
	found, err := v.AbortedTxns(first, lost.base)
	if _, isNamed := errors.AsType[*logview.Damaged](err); !isNamed {
		t.Errorf("the aborted transaction: %v, %v", found, err)
	}
}
