package log

import (
	"bytes"
	"slices"
	"testing"

	"github.com/troupe-broker/troupe/persistence/logview"
	"github.com/troupe-broker/troupe/persistence/vfs"
)

// Corrupt batches in a sealed or the active segment are replaced from another replica, and no other
// bytes are accepted.
func TestDamageIsRepaired(t *testing.T) {
	for _, at := range []int{0, 3, 29} {
		fs := vfs.Memory(vfs.MemoryOptions{})
		l, _ := mustOpen(t, Options{FS: fs, Config: small(1000)})
		want := mustAppend(t, l, 30, 1)
		s, err := l.View(logview.Bounds{}).Read(int64(at), 30, 1, true)
		if err != nil {
			t.Fatal(err)
		}
		seg := l.layout.segments[l.segmentAt(int64(at))]
		if err := fs.FlipBit(seg.log.path(), s.Position+70, 3); err != nil {
			t.Fatal(err)
		}
		found, _, err := l.Verify(0, 30)
		if err != nil || len(found) != 1 || found[0].First != int64(at) {
			t.Fatalf("%v, %v", found, err)
		}
		if _, err := l.Repair(found[0], want[(at+1)%30]); err == nil {
			t.Fatal("another batch was accepted")
		}
		corrupt := bytes.Clone(want[at])
		corrupt[70] ^= 8
		if _, err := l.Repair(found[0], corrupt); err == nil {
			t.Fatal("damage was accepted")
		}
		if rest, err := l.Repair(found[0], want[at]); err != nil || rest.To > 0 {
			t.Fatalf("%+v, %v", rest, err)
		}
		if len(l.UnsyncedFiles()) == 0 {
			t.Error("there is nothing to sync")
		}
		if found, _, _ := l.Verify(0, 30); len(found) > 0 || !equal(contents(t, l), want) {
			t.Errorf("offset %d: %v", at, found)
		}
		if _, err := l.Repair(found[0], want[at]); err == nil {
			t.Error("a valid batch was repaired")
		}
	}
}

// The leader epoch of the last batch may be lost with it.
func TestTheOnlyBatchOfAnEpochIsRepaired(t *testing.T) {
	for before := range 2 {
		fs := vfs.Memory(vfs.MemoryOptions{})
		l, _ := mustOpen(t, Options{FS: fs})
		mustAppend(t, l, before, 1)
		want, end := mustAppend(t, l, 1, 3)[0], int64(before+1)
		if err := fs.FlipBit(l.active().log.path(), int64(before*len(want))+70, 3); err != nil {
			t.Fatal(err)
		}
		l, r := mustOpen(t, Options{FS: fs, RecoveryPoint: end})
		if len(r.Quarantine) != 1 {
			t.Fatalf("%+v", r)
		}
		if rest, err := l.Repair(r.Quarantine[0], want); err != nil || rest.To > 0 || l.LastEpoch() != 3 {
			t.Errorf("%+v, %v, and its last epoch is %d", rest, err, l.LastEpoch())
		}
		mustAppend(t, l, 1, 4)
	}
}

// If the log starts inside damage, other replicas have only the later batches. Those are repaired,
// and deleted ones are not missed.
func TestDamageAtTheLogStartIsRepaired(t *testing.T) {
	for _, first := range []int{0, 25} { // in a sealed segment, and in the active one
		fs := vfs.Memory(vfs.MemoryOptions{})
		l, _ := mustOpen(t, Options{FS: fs, Config: small(1000)})
		want := mustAppend(t, l, 30, 1)
		seg := l.layout.segments[l.segmentAt(int64(first+1))]
		at := max(first, int(seg.base))
		for i := range 3 {
			s, err := l.View(logview.Bounds{}).Read(int64(at+i), 30, 1, true)
			if err != nil {
				t.Fatal(err)
			}
			if err := fs.FlipBit(seg.log.path(), s.Position+70, 3); err != nil {
				t.Fatal(err)
			}
		}
		l.SetStart(int64(at + 1))
		found, _, err := l.Verify(int64(at), 30)
		joined := MergeDamaged(found)
		if err != nil || len(joined) != 1 || joined[0].First != int64(at) || joined[0].Next != int64(at+3) {
			t.Fatalf("%v, %v", found, err)
		}
		d := joined[0]
		for _, wrong := range [][]byte{want[at+1], want[at+2], slices.Concat(want[at+1 : at+4]...)} {
			if _, err := l.Repair(d, wrong); err == nil {
				t.Fatal("bytes that do not fit were accepted")
			}
		}
		if rest, err := l.Repair(d, slices.Concat(want[at+1:at+3]...)); err != nil || rest.To > 0 {
			t.Fatalf("%+v, %v", rest, err)
		}
		v := l.View(logview.Bounds{LogStart: int64(at + 1), HighWatermark: 30, LogEnd: 30}).(*view)
		if left, _, err := v.Verify(int64(at+1), 30); err != nil || len(left) > 0 {
			t.Errorf("%v, %v", left, err)
		}
		s, err := v.Read(int64(at+1), 30, 1, true)
		got := make([]byte, s.Bytes)
		if err == nil {
			_, err = s.File.ReadAt(got, s.Position)
		}
		if err != nil || !bytes.Equal(got, want[at+1]) {
			t.Errorf("at %d: %v", at+1, err)
		}
	}
}
