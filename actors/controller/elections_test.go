package controller_test

import (
	"math/rand/v2"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/controller"
	"github.com/troupe-broker/troupe/actors/message"
)

// patience is that of a link between punctual nodes.
const patience = 1400 * time.Millisecond

// freeze cuts nodes off without ending a connection.
func (w *world) freeze(nodes ...message.NodeID) {
	for _, n := range nodes {
		w.cut[n] = true
		w.frozenAt[n] = w.now
	}
}

func (w *world) thaw() {
	clear(w.cut)
	clear(w.frozenAt)
}

func TestASilentRackIsFencedWhenItsLinksSaySo(t *testing.T) {
	for _, rack := range []string{"a", "b", "c"} {
		w := racked(t, 5, "aabbcc")
		w.patience = patience
		lost, rest := w.split(rack)
		began := w.now
		w.freeze(lost...)
		w.run("the rack is fenced", func() bool { return !w.image(rest[0]).Alive(lost[0]) && !w.image(rest[0]).Alive(lost[1]) })
		if took := w.now.Sub(began); took < patience || took > patience+400*time.Millisecond {
			t.Errorf("rack %s was fenced after %v", rack, took)
		}
		for _, n := range rest {
			if !w.image(rest[0]).Alive(n) {
				t.Errorf("node %d was fenced with rack %s", n, rack)
			}
		}
		w.thaw()
		w.run("it is back", func() bool { return w.image(rest[0]).Alive(lost[0]) && w.image(rest[0]).Alive(lost[1]) })
		w.unhurt()
	}
}

func TestAShortSilenceChangesNothing(t *testing.T) {
	w := three(t, controller.Options{})
	w.patience = patience
	w.pass(3 * time.Second)
	term, index := w.quorum(1).Term, w.image(1).Index
	for round := range 30 {
		w.freeze(message.NodeID(1 + round%3))
		w.pass(600 * time.Millisecond)
		w.thaw()
		w.pass(time.Second + time.Duration(round)*100*time.Millisecond)
	}
	if now := w.quorum(1).Term; now != term || w.image(1).Index != index {
		t.Fatalf("term %d became %d, and index %d became %d", term, now, index, w.image(1).Index)
	}
}

func TestAFollowerWaitsForItsLeaderAsLongAsTheLink(t *testing.T) {
	w := three(t, controller.Options{})
	w.patience = 2500 * time.Millisecond
	w.pass(3 * time.Second)
	leader := w.image(1).Leader
	w.freeze(leader)
	w.pass(2100 * time.Millisecond)
	for _, n := range others(leader, 1, 2, 3) {
		if w.image(n).Leader != leader {
			t.Fatalf("node %d has given up its leader", n)
		}
	}
}

// TestALeaderThatIsCutOffFencesNobody checks the leader's log, since its proposals could be
// committed after its return.
func TestALeaderThatIsCutOffFencesNobody(t *testing.T) {
	w := three(t, controller.Options{})
	w.patience = 500 * time.Millisecond
	w.pass(3 * time.Second)
	leader := w.image(1).Leader
	end := func() int64 { return w.quorum(leader).Voters[leader-1].LogEnd }
	before := end()
	w.freeze(leader)
	if w.pass(3 * time.Second); end() != before {
		t.Fatalf("its log has grown from %d to %d", before, end())
	}
}

// TestElectionsOverADistanceTakeOneTerm kills the leader of voters that are far apart (M19).
func TestElectionsOverADistanceTakeOneTerm(t *testing.T) {
	for _, roundTrip := range []time.Duration{60 * time.Millisecond, 250 * time.Millisecond} {
		for seed := range uint64(20) {
			w := five(t)
			w.chance = rand.New(rand.NewPCG(seed, 2))
			w.roundTrip = roundTrip
			w.pass(3 * time.Second)
			before := w.quorum(1)
			witness := others(before.Leader, 1, 2)[0]
			w.die(before.Leader)
			w.run("it is fenced", func() bool { return !w.image(witness).Alive(before.Leader) })
			w.pass(3 * time.Second)
			if term := w.quorum(witness).Term; term != before.Term+1 {
				t.Errorf("at %v, seed %d: term %d follows term %d", roundTrip, seed, term, before.Term)
			}
			w.unhurt()
		}
	}
}
