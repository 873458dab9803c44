package partition

import (
	"slices"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/message"
)

// clusterWithUnansweredProposal returns a cluster with the default lag of 30 s. Node 2 has left the
// ISR as in a controlled shutdown, and has fetched once more before it stopped. The leader has
// proposed it again, and there is no controller to answer.
func clusterWithUnansweredProposal(t *testing.T, nodes int) *cluster {
	w := newCluster(t, 1, nodes)
	t.Cleanup(w.close)
	w.lagMax = 30 * time.Second
	w.kill(w.nodes[0])
	w.restart(w.nodes[0])
	w.appendAcked(3) // schedules the regular check of the ISR
	w.noController = true
	w.leadership.ISR = slices.Delete(w.leadership.ISR, 1, 2)
	w.sendLeadership()
	w.world.RunFor(20 * time.Millisecond)
	w.kill(w.nodes[1])
	return w
}

// TestAnUnansweredProposalDelaysProducersOnlyUntilAControllerAnswers checks a proposed follower
// that has stopped. It holds back the high watermark until a controller refuses it.
func TestAnUnansweredProposalDelaysProducersOnlyUntilAControllerAnswers(t *testing.T) {
	for _, test := range []struct {
		name           string
		outage, within time.Duration
	}{
		{"an election", 100 * time.Millisecond, 300 * time.Millisecond},
		{"longer than the follower may lag", 40 * time.Second, 1100 * time.Millisecond},
	} {
		t.Run(test.name, func(t *testing.T) {
			w := clusterWithUnansweredProposal(t, 2)
			w.produce()
			w.world.RunFor(test.outage)
			if w.pending == nil {
				t.Fatal("acknowledged without a follower that may be in sync")
			}
			w.noController = false
			w.world.RunFor(test.within)
			if w.pending != nil {
				t.Errorf("not acknowledged %v after the controller is back", test.within)
			}
		})
	}
}

// TestARefusedFollowerDoesNotKeepAnotherInTheISR checks a proposal that adds a stopped follower and
// removes an unreachable one. The controller refuses it, and grants the removal alone.
func TestARefusedFollowerDoesNotKeepAnotherInTheISR(t *testing.T) {
	w := clusterWithUnansweredProposal(t, 3)
	w.disconnect(w.nodes[2])
	w.produce()
	w.nodes[0].stage.Send(message.PartitionAt(1, here), &message.NodeUnreachable{Node: 3})
	w.world.RunFor(100 * time.Millisecond)
	w.noController = false
	w.world.RunFor(2 * time.Second)
	if w.pending != nil || !slices.Equal(w.leadership.ISR, []message.NodeID{1}) {
		t.Errorf("not acknowledged: %v; in sync: %v", w.pending, w.leadership.ISR)
	}
}
