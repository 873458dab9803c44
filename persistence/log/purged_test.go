package log

import (
	"testing"
	"time"

	"github.com/troupe-broker/troupe/persistence/vfs"
)

func TestRemovedTombstonesAreRecorded(t *testing.T) {
	fs := vfs.Memory(vfs.MemoryOptions{})
	l, _ := mustOpen(t, keyed(fs, 1000))
	d := newDiary(t, l, 1)
	d.write(200)
	d.clean(d.options())
	late := d.options()
	late.Now = epoch0.Add(2 * time.Hour)
	late.KeepTombstones = true
	d.clean(late)
	d.check(l, "with tombstones kept", false)
	if got := l.PurgedBelow(); got != 0 {
		t.Fatalf("no tombstone was removed, and PurgedBelow is %d", got)
	}

	late.KeepTombstones = false
	d.clean(late)
	want := l.PurgedBelow()
	if want == 0 || want > l.FirstDirty() {
		t.Fatalf("PurgedBelow is %d after a pass up to %d", want, l.FirstDirty())
	}
	if again, _ := mustOpen(t, keyed(fs, 1000)); again.PurgedBelow() != want {
		t.Errorf("opened again it is %d, want %d", again.PurgedBelow(), want)
	}
}
