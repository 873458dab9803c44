package controller_test

import (
	"strings"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/controller"
	"github.com/troupe-broker/troupe/actors/message"
)

var (
	tooOld   = message.Release{Level: message.FloorLevel - 1}
	previous = message.Release{Level: message.FloorLevel}
	newest   = message.Release{Level: message.NewestLevel}
)

// foundedBy returns three nodes of a release, with the topic "old".
func foundedBy(t *testing.T, release message.Release) *world {
	w := newWorld(t, controller.Options{Contacts: []message.NodeID{1, 2, 3}})
	for _, n := range w.nodes {
		n.release = release
	}
	w.start(1, 2, 3)
	w.serving(1, 2, 3)
	w.create(1, "old", 3)
	w.pass(time.Second)
	return w
}

// replace restarts nodes with a release, and does not wait for them.
func (w *world) replace(release message.Release, ids ...message.NodeID) {
	for _, id := range ids {
		w.die(id)
		w.nodes[id].release = release
	}
	w.start(ids...)
}

// wantRefusal checks the answer to a node's start.
func (w *world) wantRefusal(id message.NodeID, code message.Code, texts ...string) {
	w.t.Helper()
	s := w.ask(message.BrokerAt(id), &message.AwaitServing{}).(*message.Serving)
	for _, text := range texts {
		if s.Code != code || !strings.Contains(s.Message, text) {
			w.t.Fatalf("node %d: got %v, want code %v and %q", id, s.Problem, code, text)
		}
	}
}

func (w *world) wantLevel(at message.NodeID, want message.Level) {
	w.t.Helper()
	w.pass(5 * time.Second)
	if img := w.image(at); img.RecordedLevel() != want || img.Topic("old") == nil {
		w.t.Fatalf("node %d has level %d, want %d and the topic", at, img.RecordedLevel(), want)
	}
}

func TestANewNodeAmongOldOnesOnlyWaits(t *testing.T) {
	w := foundedBy(t, tooOld)
	w.replace(newest, 3)
	w.wantRefusal(3, message.AwaitsFloor, "stop all nodes", "one by one to 0.7.0")
	if created := w.create(1, "meanwhile", 1); created.Code != message.OK {
		t.Fatal(created.Problem)
	}
	w.pass(30 * time.Second)
	for _, m := range w.nodes[3].disk {
		if commit, ok := m.(*message.Commit); ok && commit.LogEnd > w.image(1).Index {
			t.Errorf("the waiting node has stored entries up to %d", commit.LogEnd)
		}
	}
	if b := w.image(1).Broker(3); b.Release != tooOld || !b.Fenced {
		t.Errorf("the waiting node is registered as %+v", b)
	}
	w.replace(tooOld, 3)
	w.serving(3)
	w.wantLevel(3, tooOld.Level)
	w.unhurt()
}

func TestAMajorityMigratesAndRefusesOldNodes(t *testing.T) {
	w := foundedBy(t, tooOld)
	w.replace(newest, 1, 2)
	w.serving(1, 2)
	w.wantLevel(1, message.FloorLevel)
	if level := w.image(3).RecordedLevel(); level != tooOld.Level {
		t.Errorf("the old node has applied level %d", level)
	}
	w.replace(tooOld, 3)
	w.wantRefusal(3, message.UnsupportedVersion, "too old")
	w.replace(newest, 3)
	w.serving(3)
	w.wantLevel(3, message.NewestLevel)
	w.unhurt()
}

func TestAHoldBelowTheFloorEndsTheStartOnlyOnOldData(t *testing.T) {
	held := message.Release{Level: message.NewestLevel, Hold: tooOld.Level}
	w := foundedBy(t, tooOld)
	w.replace(held, 1, 2)
	w.replace(newest, 3)
	w.wantRefusal(1, message.PolicyViolation, "feature.level.hold=6")
	w.wantRefusal(3, message.AwaitsFloor, "no majority")
	w.replace(newest, 1, 2)
	w.serving(1, 2, 3)
	w.replace(held, 1)
	w.serving(1)
	w.wantLevel(1, message.NewestLevel)
	w.unhurt()
}

func TestAnEmptyNodeJoinsOnlyAClusterAtTheFloor(t *testing.T) {
	for _, release := range []message.Release{tooOld, previous} {
		w := foundedBy(t, release)
		w.nodes[4] = newNode(4)
		w.start(4)
		if release == previous {
			w.serving(4)
			w.wantLevel(4, message.FloorLevel)
			continue
		}
		w.wantRefusal(4, message.AwaitsFloor, "the cluster is below feature level 7")
		if w.image(1).Broker(4) != nil {
			t.Error("the node has registered with an old leader")
		}
	}
}

func TestAnEmptyNodeLearnsTheReasonFromAWaitingContact(t *testing.T) {
	w := foundedBy(t, tooOld)
	w.replace(newest, 3)
	w.wantRefusal(3, message.AwaitsFloor, "no majority")
	w.opts.Contacts = []message.NodeID{3}
	w.nodes[4] = newNode(4)
	w.start(4)
	w.wantRefusal(4, message.AwaitsFloor, "the cluster is below feature level 7")
}

// A restarted node knows its leader a moment before it has applied the entry with the floor.
func TestARollFromThePreviousReleaseNeedsNoStop(t *testing.T) {
	w := foundedBy(t, previous)
	for id := range message.NodeID(3) {
		began := w.now
		w.replace(newest, id+1)
		if w.serving(id + 1); w.now.Sub(began) > 5*time.Second {
			t.Errorf("node %d has started in %v", id+1, w.now.Sub(began))
		}
	}
	w.wantLevel(1, message.NewestLevel)
	w.unhurt()
}

func TestANodeThatIsBehindJoinsThePreviousRelease(t *testing.T) {
	w := foundedBy(t, tooOld)
	w.replace(previous, 1, 2)
	w.serving(1, 2)
	w.replace(newest, 3)
	w.serving(3)
	w.wantLevel(3, message.FloorLevel)
	w.unhurt()
}
