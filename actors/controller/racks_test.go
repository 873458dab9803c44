package controller_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/controller"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
)

// racked starts a node in the rack of each letter. The first ones found the cluster, and the others
// join it in turn.
func racked(t *testing.T, founders int, racks string) *world {
	o := controller.Options{Static: setting.NewValues(map[string]string{"controller.quorum.voter.timeout.ms": "5000"})}
	for i := range founders {
		o.Contacts = append(o.Contacts, message.NodeID(i+1))
	}
	w := newWorld(t, o)
	for i := range racks {
		id := message.NodeID(i + 1)
		if i >= founders {
			w.nodes[id] = newNode(id)
		}
		w.nodes[id].rack = racks[i : i+1]
		if w.start(id); i >= founders-1 {
			w.serving(id)
			w.pass(time.Second)
		}
	}
	w.pass(3 * time.Second)
	return w
}

// votingRacks returns the rack of each voter, sorted.
func (w *world) votingRacks(at message.NodeID) string {
	var racks []string
	for _, n := range w.voters(at) {
		racks = append(racks, w.nodes[n].rack)
	}
	slices.Sort(racks)
	return strings.Join(racks, "")
}

// split returns the nodes in a rack and the others.
func (w *world) split(rack string) (in, out []message.NodeID) {
	for id := message.NodeID(1); w.nodes[id] != nil; id++ {
		if w.nodes[id].rack == rack {
			in = append(in, id)
		} else {
			out = append(out, id)
		}
	}
	return in, out
}

func (w *world) restart(id message.NodeID) {
	w.die(id)
	w.start(id)
	w.serving(id)
	w.pass(3 * time.Second)
}

// TestAnyRackCanBeLost loses each rack in turn, for longer than its voters keep their votes (M12).
func TestAnyRackCanBeLost(t *testing.T) {
	for _, c := range []struct {
		founders int
		racks    string
		voters   int
	}{{1, "abca", 3}, {4, "abca", 3}, {1, "aaabbcc", 5}, {5, "aaabbcc", 5}, {5, "aaabc", 3}, {3, "aaaabbbccc", 5}} {
		w := racked(t, c.founders, c.racks)
		for _, rack := range []string{"a", "b", "c"} {
			lost, rest := w.split(rack)
			if racks := w.votingRacks(1); len(racks) != c.voters {
				t.Fatalf("%+v: the voters are in %s", c, racks)
			}
			for _, n := range lost {
				w.die(n)
			}
			w.create(rest[0], "without-"+rack, 1)
			w.pass(8 * time.Second)
			w.start(lost...)
			w.serving(lost...)
			w.pass(3 * time.Second)
		}
		w.logs.Reset()
		if w.pass(20 * time.Second); strings.Contains(w.logs.String(), "changing members") {
			t.Fatalf("%+v: the voters do not settle:\n%s", c, w.logs.String())
		}
		w.unhurt()
	}
}

func TestVotesFollowNodesThatGetTheirRacks(t *testing.T) {
	w := racked(t, 3, "aaaaaa")
	for i, rack := range []string{"b", "b", "c"} {
		w.nodes[message.NodeID(4+i)].rack = rack
		w.restart(message.NodeID(4 + i))
	}
	if racks := w.votingRacks(1); racks != "aabbc" {
		t.Fatalf("the voters are in %s", racks)
	}
	w.unhurt()
}
