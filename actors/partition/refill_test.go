package partition

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/persistence/logview"
)

// neededPair returns two replicas with several segments that min.insync.replicas both needs.
func neededPair(t *testing.T, seed uint64) *cluster {
	w := newClusterWith(t, seed, 2, func(w *cluster) {
		w.leadership.Config.MinInsyncReplicas = 2
	})
	t.Cleanup(w.close)
	w.appendAcked(80)
	w.world.RunFor(5 * time.Second)
	return w
}

// loseSegment restarts a node without one of its segments.
func (w *cluster) loseSegment(m *member, index int) {
	m.stage.Crash()
	m.files = m.files.Kill()
	m.down = true
	w.disconnected(m)
	names, _ := m.files.List(here.Dir())
	names = slices.DeleteFunc(names, func(name string) bool { return !strings.HasSuffix(name, ".log") })
	if err := m.files.Remove(here.Dir() + "/" + names[index]); err != nil {
		w.t.Fatal(err)
	}
	w.restart(m)
}

func (m *member) bounds() logview.Bounds {
	return m.stage.Published(message.PartitionAt(m.id, here)).(logview.View).Bounds()
}

func TestANeededReplicaHealsWithinTheISR(t *testing.T) {
	for seed := range uint64(8) {
		w := neededPair(t, seed)
		w.loseSegment(w.nodes[1], int(seed%4))
		for range 40 {
			w.appendAcked(1)
			if len(w.leadership.ISR) != 2 {
				t.Fatalf("seed %d: the ISR is %v", seed, w.leadership.ISR)
			}
		}
		w.world.RunFor(5 * time.Second)
		w.checkLog()
		if len(w.refused) > 0 || w.nodes[1].bounds().Damaged > 0 || w.nodes[0].bounds().DamagedFollowers != 0 {
			t.Errorf("seed %d: refused %v; %+v; %+v", seed, w.refused, w.nodes[0].bounds(), w.nodes[1].bounds())
		}
	}
}

func TestReplicasThatLackDifferentSegmentsHealEachOther(t *testing.T) {
	for seed := range uint64(4) {
		w := neededPair(t, seed)
		w.loseSegment(w.nodes[seed%2], 1)
		w.loseSegment(w.nodes[1-seed%2], 2+int(seed/2))
		w.world.RunFor(30 * time.Second)
		w.appendAcked(2)
		w.checkLog()
	}
}

// TestADamagedFollowerIsKnownUntilItHeals loses the refill for longer than readiness waits.
func TestADamagedFollowerIsKnownUntilItHeals(t *testing.T) {
	w := neededPair(t, 1)
	w.drop = func(e stage.Envelope) bool {
		_, isRefill := e.Message.(*message.RefillFetched)
		return isRefill
	}
	w.loseSegment(w.nodes[1], 1)
	w.world.RunFor(2 * time.Second)
	if b := w.nodes[1].bounds(); b.Damaged != 1 || !b.Healing {
		t.Errorf("at first: %+v", b)
	}
	w.world.RunFor(20 * time.Second)
	if b := w.nodes[1].bounds(); b.Damaged != 1 || b.Healing || !w.nodes[0].bounds().DamagedFollowers.Has(2) {
		t.Errorf("later: %+v, and the leader %+v", b, w.nodes[0].bounds())
	}
	w.drop = nil
	w.world.RunFor(20 * time.Second)
	if w.nodes[1].bounds().Damaged != 0 || w.nodes[0].bounds().DamagedFollowers.Has(2) {
		t.Errorf("in the end: %+v, and the leader %+v", w.nodes[1].bounds(), w.nodes[0].bounds())
	}
}

func TestAnOnlyReplicaKeepsReportingItsDamage(t *testing.T) {
	w := newCluster(t, 1, 1)
	defer w.close()
	w.appendAcked(80)
	w.world.RunFor(5 * time.Second)
	m := w.nodes[0]
	w.loseSegment(m, 1)
	m.stage.Ask(message.PartitionAt(1, here), &message.WatchLog{HighWatermark: -1}, time.Minute, func(any) {})
	for range 4 {
		m.stage.Send(message.PartitionAt(1, here), &message.Sweep{})
		w.world.RunFor(time.Second)
	}
	if b := m.bounds(); b.Damaged != 1 || b.Healing {
		t.Errorf("after the sweeps: %+v", b)
	}
}
