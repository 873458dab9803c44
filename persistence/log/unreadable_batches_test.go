package log

import (
	"encoding/binary"
	"testing"

	"github.com/troupe-broker/troupe/persistence/logview"
	"github.com/troupe-broker/troupe/persistence/record"
	"github.com/troupe-broker/troupe/persistence/vfs"
)

// withMaxTimestamp returns a batch whose header has another largest timestamp.
func withMaxTimestamp(b record.Batch, millis int64) record.Batch {
	binary.BigEndian.PutUint64(b[35:], uint64(millis))
	b.UpdateChecksum()
	return b
}

// unreadableBatch returns a batch that cannot be read though its checksum is right.
func unreadableBatch(t *testing.T, base int64) record.Batch {
	b := batchOf(t, base, 0, record.None, 40, epoch0.UnixMilli())
	copy(b[record.HeaderSize:], "no record")
	b.UpdateChecksum()
	return b
}

// Unreadable batches are skipped, counted, and reported once.
func TestUnreadableBatchesAreSkipped(t *testing.T) {
	l, _ := mustOpen(t, Options{FS: vfs.Memory(vfs.MemoryOptions{}), Config: small(1000)})
	reports := 0
	l.dir.unreadable.Report = func(offset int64, why error) { reports++ }
	for i := range int64(10) {
		b := batchOf(t, i, 0, record.Zstd, 100, epoch0.UnixMilli()+i)
		if i%4 == 1 {
			b = withMaxTimestamp(unreadableBatch(t, i), epoch0.UnixMilli()+i)
		}
		if err := l.Append(b, epoch0); err != nil {
			t.Fatal(err)
		}
	}
	v := l.View(logview.Bounds{HighWatermark: l.End()})
	for i, want := range []int64{0, 2, 2, 3, 4, 6, 6, 7, 8} {
		at, found, err := v.OffsetForTime(epoch0.UnixMilli()+int64(i), 10)
		if err != nil || !found || at.Offset != want {
			t.Errorf("the first record from %d on is %d, want %d: %v, %v", i, at.Offset, want, found, err)
		}
	}
	if n := v.(*view).Unreadable(); n != 2 || reports != 1 {
		t.Errorf("%d batches are counted, and reported %d times", n, reports)
	}
}

// An unreadable batch stays as it is and supersedes nothing, not even with its readable records.
// Everything else is compacted.
func TestCompactionSkipsUnreadableBatches(t *testing.T) {
	for codec := record.None; codec <= record.Zstd; codec++ {
		l, _ := mustOpen(t, keyed(vfs.Memory(vfs.MemoryOptions{}), 400))
		var broken record.Batch
		for i := range int64(30) {
			b := record.NewBuilder(l.End())
			b.Codec = codec
			b.LeaderEpoch = 0
			b.Add(epoch0.UnixMilli(), []byte{byte('a' + i%3)}, make([]byte, 50))
			batch, _ := b.Build(nil)
			if i == 29 { // the header has one record too many
				binary.BigEndian.PutUint32(batch[57:], 2)
				binary.BigEndian.PutUint32(batch[23:], 1)
				batch.UpdateChecksum()
				broken = batch
			}
			if err := l.Append(batch, epoch0); err != nil {
				t.Fatal(err)
			}
		}
		if err := l.roll(l.End()); err != nil {
			t.Fatal(err)
		}
		d := &diary{t: t, log: l}
		d.clean(d.options())
		left := map[int64]bool{}
		for _, b := range contents(t, l) {
			left[b.BaseOffset()] = b.Count() > 0
			if b.BaseOffset() == 29 && string(b) != string(broken) {
				t.Errorf("%s: the unreadable batch was changed", codec)
			}
		}
		if !left[26] || !left[27] || !left[28] || !left[29] || left[23] || l.dir.unreadable.count() != 1 {
			t.Errorf("%s: left are %v, %d batches are unreadable", codec, left, l.dir.unreadable.count())
		}
	}
}
