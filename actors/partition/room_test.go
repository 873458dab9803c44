package partition

import (
	"testing"
	"time"

	"github.com/troupe-broker/troupe/persistence/vfs"
)

// TestFullLeaderHandsOverOnlyToRoom lets another program fill some disks just beyond the reserve.
func TestFullLeaderHandsOverOnlyToRoom(t *testing.T) {
	for _, c := range []struct {
		full, minISR, changes int32
	}{{1, 2, 1}, {2, 1, 1}, {2, 2, 0}, {3, 1, 0}} {
		w := newClusterWith(t, 5, 3, func(w *cluster) {
			w.leadership.Config.MinInsyncReplicas = c.minISR
		})
		w.appendAcked(5)
		before := w.leadership.LeaderEpoch
		for _, m := range w.nodes[:c.full] {
			m.files.SetCapacity(64 << 20)
			other, err := m.files.Create("other")
			if err != nil || other.Truncate(59<<20) != nil {
				t.Fatal("the disk cannot be filled", err)
			}
			vfs.KeepSpace(m.cached, vfs.SpaceOptions{Reserve: -1, Now: m.stage.Now})
		}
		for range 60 {
			w.tries = -1
			w.produce()
			w.world.RunFor(500 * time.Millisecond)
		}
		l := w.leadership
		if l.LeaderEpoch-before != c.changes || len(l.ISR) != 3 || (len(w.acked) > 5) != (c.changes > 0) {
			t.Errorf("%+v: leader %d in epoch %d, ISR %v, %d batches", c, l.Leader, l.LeaderEpoch, l.ISR, len(w.acked))
		}
		w.close()
	}
}
