package partition

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/message"
)

// ask sends a request to a node's replica, and waits for the answer.
func (w *cluster) ask(m *member, request any) (answer any) {
	m.stage.Ask(message.PartitionAt(m.id, here), request, time.Minute, func(a any) { answer = a })
	w.world.RunFor(time.Second)
	return answer
}

// appendPlain appends n batches of one record each.
func (w *cluster) appendPlain(m *member, n int) {
	w.t.Helper()
	for range n {
		if a, ok := w.ask(m, plain(1)).(*message.Appended); !ok || a.Code != message.OK {
			w.t.Fatalf("append: %+v", a)
		}
	}
}

// deleteBelow moves the log start.
func (w *cluster) deleteBelow(m *member, offset int64) {
	w.t.Helper()
	if a, ok := w.ask(m, &message.DeleteRecords{Offset: offset}).(*message.RecordsDeleted); !ok || a.Code != message.OK {
		w.t.Fatalf("delete: %+v", a)
	}
}

// replaceLeader kills the leader, and starts and elects a node that is out of sync.
func (w *cluster) replaceLeader(m *member) {
	w.kill(w.nodes[w.leadership.Leader-1])
	w.leadership.Leader = m.id
	w.leadership.ISR = []message.NodeID{m.id}
	w.leadership.LeaderEpoch++
	w.leadership.UncleanEpoch = w.leadership.LeaderEpoch
	w.startNode(m)
	w.sendLeadership()
}

// wantCopy waits until a node is in sync, and requires the leader's log there.
func (w *cluster) wantCopy(m *member) {
	w.t.Helper()
	w.world.RunFor(10 * time.Second)
	want, leader := w.read(w.nodes[w.leadership.Leader-1])
	got, b := w.read(m)
	if b.LogStart != leader.LogStart || !slices.Equal(got, want) || !slices.Contains(w.leadership.ISR, m.id) {
		w.t.Fatalf("node %d has %+v and its leader %+v; in sync are %v", m.id, b, leader, w.leadership.ISR)
	}
}

// TestALostLogStartDoesNotSurvive has logs that diverge at offset 3. The lost one ends at 13 and is
// trimmed.
func TestALostLogStartDoesNotSurvive(t *testing.T) {
	for _, start := range []int64{2, 3, 8, 13} {
		for _, added := range []int{0, 10, 20} {
			t.Run(fmt.Sprintf("start %d, %d new records", start, added), func(t *testing.T) {
				w := newCluster(t, uint64(start)+uint64(added), 2)
				defer w.close()
				old, stale := w.nodes[0], w.nodes[1]
				w.appendPlain(old, 3)
				w.kill(stale)
				w.fence()
				w.appendPlain(old, 10)
				w.deleteBelow(old, start)
				w.replaceLeader(stale)
				w.appendPlain(stale, added)
				w.restart(old)
				w.wantCopy(old)

				// The log start is lower on disk too: only the new leader's own copy counts here.
				w.kill(old)
				w.replaceLeader(old)
				if _, b := w.read(old); b.LogStart != 0 || b.LogEnd != int64(3+added) {
					t.Errorf("after a crash the log is %+v", b)
				}
			})
		}
	}
}

// TestAnEmptiedLogForgetsALostHistory has an emptied log that starts where the next leader's does.
// Its last epoch is later than that of the leader's records, and it knows a producer that the
// leader never had.
func TestAnEmptiedLogForgetsALostHistory(t *testing.T) {
	w := newCluster(t, 1, 2)
	defer w.close()
	first, second := w.nodes[0], w.nodes[1]
	w.appendPlain(first, 3)
	w.kill(second)
	w.fence()
	w.appendPlain(first, 6)
	w.deleteBelow(first, 7)
	w.replaceLeader(second)
	w.ask(second, batch(4, 9, 0))
	w.deleteBelow(second, 7)
	w.replaceLeader(first)
	w.restart(second)
	w.wantCopy(second)

	w.kill(first)
	w.fence()
	w.world.RunFor(time.Second)
	if d, ok := w.ask(second, &message.DescribeProducers{}).(*message.ProducersDescribed); !ok || d.Code != message.OK || len(d.Producers) > 0 {
		t.Errorf("producers: %+v", d)
	}
}
