package replica

import (
	"slices"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/message"
)

func TestAFollowerIsReleasedOnlyWhenItCannotBeElected(t *testing.T) {
	type nodes = []message.NodeID
	for name, c := range map[string]struct {
		isr, elr, proposal     nodes
		isProposed, isReleased bool
	}{
		"in sync":     {isr: nodes{1, 2, 3}, proposal: nodes{1, 2}},
		"eligible":    {isr: nodes{1, 2}, elr: nodes{3}},
		"being added": {isr: nodes{1, 2}, isProposed: true, proposal: nodes{1, 2, 3}},
		"caught up":   {isr: nodes{1, 2}, isReleased: true},
	} {
		var now time.Time
		r := New(1, &message.Leadership{Leader: 1, Replicas: nodes{1, 2, 3}, ISR: c.isr, ELR: c.elr})
		r.Opened(10, 10, now)
		for _, node := range (nodes{2, 3}) {
			r.HandleFetch(node, &message.ReplicaFetch{LogEnd: 10, SyncedEnd: 10}, logOf(10, begin{0, 0}), now)
		}
		if c.isProposed {
			r.ProposeISR(now, time.Hour)
			r.ISRUnanswered()
		}
		isReleased, proposal := r.Release(3), nodes(nil)
		if p := r.ProposeISR(now, time.Hour); p != nil {
			proposal = p.ISR
		}
		if isReleased != c.isReleased || !slices.Equal(proposal, c.proposal) {
			t.Errorf("%s: released %v, and the proposal is %v", name, isReleased, proposal)
		}
	}
}

func TestAFollowerThatWritesNeedIsNotSpared(t *testing.T) {
	all := []message.NodeID{1, 2, 3}
	for _, c := range []struct {
		minISR      int32
		spans, want bool
	}{{2, true, true}, {3, true, false}, {2, false, false}} {
		l := &message.Leadership{Leader: 1, Replicas: all, ISR: all}
		l.Config.MinInsyncReplicas = c.minISR
		r := New(1, l)
		if r.CanSpare(3, func([]message.NodeID) bool { return c.spans }) != c.want {
			t.Errorf("%+v is not met", c)
		}
	}
}
