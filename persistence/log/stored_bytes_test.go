package log

import (
	"testing"

	"github.com/troupe-broker/troupe/persistence/logview"
	"github.com/troupe-broker/troupe/persistence/vfs"
)

func TestStoredBytesLeaveOutDeletedAndUploadedRecords(t *testing.T) {
	l, _ := mustOpen(t, Options{FS: vfs.Memory(vfs.MemoryOptions{}), Dir: "p", Config: small(700)})
	stored := func(tier *logview.Tier) int64 { return logview.StoredBytes(l.View(logview.Bounds{Tier: tier})) }
	if got := stored(nil); got != 0 {
		t.Errorf("an empty log stores %d bytes", got)
	}
	batches := mustAppend(t, l, 30, 1)
	if l.SealedCount() < 2 {
		t.Fatalf("only %d segments are sealed", l.SealedCount())
	}
	want := l.Bytes()
	for _, b := range batches {
		want -= int64(len(b))
		tier := &logview.Tier{End: b.NextOffset(), Bytes: 5000}
		if got := stored(tier); got != 5000+want {
			t.Errorf("with uploads up to %d: %d bytes, want %d", tier.End, got, 5000+want)
		}
		l.SetStart(b.NextOffset())
		if got := stored(nil); got != want {
			t.Errorf("from offset %d: %d bytes, want %d", l.Start(), got, want)
		}
	}
}
