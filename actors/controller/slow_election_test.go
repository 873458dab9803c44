package controller_test

import (
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/controller"
)

// A vote is synced before it counts. While that stalls, both survivors stand for election, and
// their quick tries run out.
func TestAStalledSyncDoesNotCostAnElectionTimeout(t *testing.T) {
	const stall = 300 * time.Millisecond
	w := three(t, controller.Options{})
	for round := range 100 {
		w.pass(3 * time.Second)
		old, began := w.image(1).Leader, w.now
		survivors := others(old, 1, 2, 3)
		for _, id := range survivors {
			w.nodes[id].syncTime = func() time.Duration { return max(began.Add(stall).Sub(w.now), time.Millisecond) }
		}
		w.die(old)
		w.run("the dead leader is fenced", func() bool { return !w.image(survivors[0]).Alive(old) })
		if took := w.now.Sub(began); took > stall+time.Second {
			t.Errorf("round %d: the failover took %v", round, took)
		}
		w.start(old)
		w.serving(old)
	}
}

// TestAVoterWithASlowDiskElectsALeader needs a vote that takes longer than the election timeout.
func TestAVoterWithASlowDiskElectsALeader(t *testing.T) {
	w := three(t, controller.Options{})
	for round := range 10 {
		w.pass(3 * time.Second)
		old := w.image(1).Leader
		survivors := others(old, 1, 2, 3)
		slow, quick := w.nodes[survivors[round%2]], survivors[1-round%2]
		slow.syncTime = func() time.Duration { return 3 * time.Second }
		w.die(old)
		w.pass(45 * time.Second)
		if w.image(quick).Alive(old) {
			t.Fatalf("round %d: the dead leader is not fenced", round)
		}
		slow.syncTime = func() time.Duration { return time.Millisecond }
		w.start(old)
		w.serving(old)
	}
}
