package log

import (
	"encoding/binary"
	"testing"

	"github.com/troupe-broker/troupe/persistence/logview"
	"github.com/troupe-broker/troupe/persistence/vfs"
)

// No checksum covers a batch's leader epoch. An epoch that cannot exist is ignored, wherever it is:
// otherwise the log would refuse appends.
func TestAnImpossibleEpochIsIgnored(t *testing.T) {
	for _, config := range []Config{{}, small(500)} {
		for corrupt := range int64(8) {
			for _, point := range []int64{0, 4, 8} {
				fs := vfs.Memory(vfs.MemoryOptions{})
				l, _ := mustOpen(t, Options{FS: fs, Config: config})
				mustAppend(t, l, 4, 1)
				mustAppend(t, l, 4, 2)
				s, err := l.View(logview.Bounds{HighWatermark: 8}).Read(corrupt, 8, 1, true)
				if err != nil {
					t.Fatal(err)
				}
				seg := l.layout.segments[0]
				for _, one := range l.layout.segments {
					if one.base <= corrupt {
						seg = one
					}
				}
				f, err := seg.log.open()
				if err != nil {
					t.Fatal(err)
				}
				if _, err := f.WriteAt(binary.BigEndian.AppendUint32(nil, 1<<15), s.Position+12); err != nil {
					t.Fatal(err)
				}
				for range 2 {
					l, _ = mustOpen(t, Options{FS: fs, Config: config, RecoveryPoint: point, EpochLimit: 4})
					if l.End() != 8 || l.LastEpoch() > 2 {
						t.Fatalf("offset %d, recovery point %d: it ends at %d in epoch %d", corrupt, point, l.End(), l.LastEpoch())
					}
				}
				mustAppend(t, l, 1, 3)
			}
		}
	}
}
