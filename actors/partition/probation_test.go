package partition

import (
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/message"
)

func TestAFollowerOnProbationWaitsForItsDisk(t *testing.T) {
	w := newDistantCluster(t, func(w *cluster) {
		w.fetchBytes = 1 << 20
		w.leadership.Config.Fsync = true
		w.leadership.ISR = []message.NodeID{1, 2}
		w.leadership.OnProbation = []message.NodeID{3}
		w.leadership.KeptOut = w.leadership.OnProbation
	})
	sick := w.nodes[2].stage
	sick.Slow(1e9)
	w.load(3*backlogMax, 1, time.Millisecond)
	k := sick.Actor(message.PartitionAt(3, here)).(*Partition).commits
	if waiting := k.sent - k.answered; waiting < backlogMax || waiting > 2*backlogMax {
		t.Errorf("%d commits wait for the disk", waiting)
	}
	sick.Slow(1)
	w.checkCopies()
}

// The leader's window holds one message here, and only a report frees it.
func TestAFollowerOnProbationReportsBeforeItsSync(t *testing.T) {
	w := newDistantCluster(t, func(w *cluster) {
		w.fetchBytes = 1
		w.leadership.Config.Fsync = true
		w.leadership.ISR = []message.NodeID{1, 2}
		w.leadership.OnProbation = []message.NodeID{3}
		w.leadership.KeptOut = w.leadership.OnProbation
	})
	w.load(1, 1, time.Second)
	sick := w.nodes[2].stage
	sick.Slow(1e9)
	w.load(9, 1, 2*roundTrip)
	if end := sick.Actor(message.PartitionAt(3, here)).(*Partition).log.End(); end != 10 {
		t.Errorf("the follower has %d of 10 records for its next sync", end)
	}
	sick.Slow(1)
	w.checkCopies()
}
