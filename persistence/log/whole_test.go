package log

import (
	"errors"
	"math/rand/v2"
	"testing"

	"github.com/troupe-broker/troupe/persistence/logview"
	"github.com/troupe-broker/troupe/persistence/vfs"
)

func TestOpenFindsEveryLostSegmentOfACompactedLog(t *testing.T) {
	for seed := range uint64(60) {
		files, chance := vfs.Memory(vfs.MemoryOptions{}), rand.New(rand.NewPCG(seed, 0))
		o := keyed(files, 1000)
		l, _ := mustOpen(t, o)
		d := newDiary(t, l, seed)
		for range 2 {
			d.write(30)
			d.clean(d.options())
		}
		segments, err := l.Segments()
		if err := errors.Join(err, l.Close()); err != nil {
			t.Fatal(err)
		}
		o.RecoveryPoint = l.End()
		if _, found := mustOpen(t, o); len(found.Quarantine) > 0 {
			t.Fatalf("seed %d: compaction passes for damage: %v", seed, found.Quarantine)
		}

		lost := segments[chance.IntN(len(segments)-1)]
		switch f, _ := files.Open(lost.File); seed % 3 {
		case 0:
			err = files.Remove(lost.File)
		case 1:
			err = f.Truncate(0)
		default:
			err = f.Truncate(chance.Int64N(lost.Bytes))
		}
		if err != nil {
			t.Fatal(err)
		}
		l, found := mustOpen(t, o)
		if q := found.Quarantine; len(q) != 1 || q[0].First < lost.Base || q[0].Next != lost.Next {
			t.Fatalf("seed %d: after the loss of %+v, Open finds %v", seed, lost, q)
		}
		_, err = l.View(logview.Bounds{}).Read(lost.Next-1, l.End(), 1<<20, true)
		if _, isNamed := errors.AsType[*logview.Damaged](err); !isNamed {
			t.Fatalf("seed %d: a read of the lost offsets ends with %v", seed, err)
		}
	}
}

func TestOpenFindsTheLostEndOfAnOnlyReplica(t *testing.T) {
	for kept := range 3 {
		files := vfs.Memory(vfs.MemoryOptions{})
		o := keyed(files, 1000)
		l, _ := mustOpen(t, o)
		newDiary(t, l, 1).write(60)
		segments, err := l.Segments()
		err = errors.Join(err, l.Close())
		for _, lost := range segments[kept:] {
			err = errors.Join(err, files.Remove(lost.File))
		}
		if err != nil {
			t.Fatal(err)
		}
		o.RecoveryPoint = l.End()
		o.OnlyReplica = true
		for range 2 {
			l, found := mustOpen(t, o)
			q := found.Quarantine
			if len(q) != 1 || q[0].First != segments[kept].Base || q[0].Next != o.RecoveryPoint {
				t.Fatalf("with %d segments left, Open finds %v", kept, q)
			}
			if l.Start() != 0 || l.End() != o.RecoveryPoint {
				t.Fatalf("with %d segments left, the log has the offsets %d to %d", kept, l.Start(), l.End())
			}
		}
	}
}

func TestADamagedCopyStaysUntilItIsReleased(t *testing.T) {
	o := keyed(vfs.Memory(vfs.MemoryOptions{}), 1000)
	l, _ := mustOpen(t, o)
	mustAppend(t, l, 30, 0)
	if err := errors.Join(l.KeepDamagedCopy(), l.TruncateAll(0), l.Close()); err != nil {
		t.Fatal(err)
	}
	l, _ = mustOpen(t, o)
	if !l.HasDamagedCopy() || l.End() != 0 {
		t.Fatalf("the log ends at %d, and has a copy: %v", l.End(), l.HasDamagedCopy())
	}
	fresh := mustAppend(t, l, 30, 0)
	if err := errors.Join(l.ReleaseDamagedCopy()(), l.Close()); err != nil {
		t.Fatal(err)
	}
	l, _ = mustOpen(t, o)
	if l.HasDamagedCopy() || !equal(contents(t, l), fresh) {
		t.Fatal("the copy is left, or the new records are not")
	}
}
