package disk

import (
	"testing"

	"github.com/troupe-broker/troupe/persistence/vfs"
)

func TestSmallPiecesTakeTheJournal(t *testing.T) {
	w := newWorld(t, 1)
	w.fake.Instance.(*Disk).sweeper.tails = new(vfs.Tails)
	for range 3 {
		w.prefer(false)
		w.append(w.replicas[0], 100, true)
		if direct, journal := w.ways(); direct > 0 || journal == 0 {
			t.Fatalf("%d bytes were synced directly, and %d in the journal", direct, journal)
		}
	}
}
