package partition

import (
	"slices"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/persistence/aside"
	"github.com/troupe-broker/troupe/persistence/logview"
)

// loseTail has node 2 elected without the last records of node 1, which is cut off. It returns the
// bounds of node 1's log.
func (w *cluster) loseTail() logview.Bounds {
	old, stale := w.nodes[0], w.nodes[1]
	w.appendAcked(3)
	w.disconnect(stale)
	w.fence()
	w.world.RunFor(time.Second)
	w.ask(old, plain(10))
	_, bounds := w.read(old)
	w.disconnect(old)
	w.leadership.ISR = []message.NodeID{2}
	w.elect()
	w.leadership.UncleanEpoch = w.leadership.LeaderEpoch
	w.sendLeadership()
	w.reconnect(stale)
	w.world.RunFor(time.Second)
	return bounds
}

func TestRecordsBelowTheLeadersStartAreSetAside(t *testing.T) {
	for name, beyondEnd := range map[string]int64{"inside the lost tail": -2, "at its end": 0, "beyond it": 5} {
		t.Run(name, func(t *testing.T) {
			w := newCluster(t, 1, 2)
			defer w.close()
			had := w.loseTail()
			for range 30 {
				w.ask(w.nodes[1], plain(1))
			}
			w.ask(w.nodes[1], &message.DeleteRecords{Offset: had.LogEnd + beyondEnd})
			w.reconnect(w.nodes[0])
			w.world.RunFor(10 * time.Second)
			files, err := aside.List(w.nodes[0].files)
			if err != nil || len(files) != 1 || files[0].First > had.LogEnd-10 || files[0].Next != had.LogEnd {
				t.Errorf("set aside: %+v, %v; want the 10 records before %d", files, err, had.LogEnd)
			}
			if !slices.Contains(w.leadership.ISR, 1) {
				t.Errorf("in sync are %v", w.leadership.ISR)
			}
		})
	}
}

func TestRetentionWaitsForTheComparison(t *testing.T) {
	w := newCluster(t, 1, 2)
	defer w.close()
	had, old := w.loseTail(), w.nodes[0]
	w.leadership.Config.RetentionMillis = 1
	old.stage.Send(message.PartitionAt(1, here), w.copyLeadership())
	w.ask(old, &message.Sweep{})
	w.ask(old, &message.Sweep{})
	w.reconnect(old)
	w.world.RunFor(10 * time.Second)
	files, err := aside.List(old.files)
	if err != nil || len(files) != 1 || files[0].First != had.LogEnd-10 || files[0].Next != had.LogEnd {
		t.Errorf("set aside: %+v, %v; want the 10 records before %d", files, err, had.LogEnd)
	}
}
