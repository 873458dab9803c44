package partition

import (
	"slices"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
)

// newRestingCluster returns three nodes whose replicas may rest. A follower that is not woken stays
// in the ISR for longer than appendAcked waits.
func newRestingCluster(t *testing.T) *cluster {
	w := newClusterWith(t, 1, 3, func(w *cluster) {
		w.rests = true
		w.lagMax = time.Hour
	})
	t.Cleanup(w.close)
	w.world.RunFor(time.Second)
	return w
}

// sweep sends the running nodes three sweeps, after which an idle log is closed and released.
func (w *cluster) sweep(nodes ...*member) {
	for range 3 {
		for _, m := range nodes {
			m.stage.Send(message.PartitionAt(m.id, here), &message.Sweep{})
		}
		w.world.RunFor(time.Second)
	}
}

// idleAfterAppends appends some batches, and waits until all replicas are dormant.
func (w *cluster) idleAfterAppends() {
	w.t.Helper()
	w.appendAcked(3)
	w.world.RunFor(w.lagMax) // for the check of the ISR
	w.sweep(w.nodes...)
	w.requireDormant(w.nodes...)
}

func (w *cluster) requireDormant(nodes ...*member) {
	w.t.Helper()
	for _, m := range nodes {
		if p := m.stage.Actor(message.PartitionAt(m.id, here)).(*Partition); p.activity != nil || !m.dormant || p.Parked() != 0 {
			w.t.Fatalf("node %d is not dormant: %+v", m.id, p.activity)
		}
	}
}

// requireSilence fails if a node sends anything to another during a function.
func (w *cluster) requireSilence(during func()) {
	w.drop = func(env stage.Envelope) bool {
		w.t.Errorf("%T was sent from %v to %v", env.Message, env.From, env.To)
		return false
	}
	during()
	w.drop = nil
}

func TestANewPartitionIsDormantUntilItsFirstRecord(t *testing.T) {
	w := newRestingCluster(t)
	w.requireDormant(w.nodes...)
	w.requireSilence(func() { w.sweep(w.nodes...) })
	w.requireDormant(w.nodes...)
	w.appendAcked(1)
	if w.tries != 1 {
		t.Errorf("the first batch took %d tries", w.tries)
	}
	w.checkLog()
}

// TestAFailoverLeavesAnIdlePartitionAlone also checks that the next leader, which was sent no
// leadership record, accepts the first batch at once.
func TestAFailoverLeavesAnIdlePartitionAlone(t *testing.T) {
	w := newRestingCluster(t)
	w.idleAfterAppends()
	w.requireSilence(func() {
		w.world.RunFor(3 * fetchTimeout)
		w.kill(w.nodes[0])
		w.fence()
		w.world.RunFor(time.Minute)
	})
	w.requireDormant(w.nodes[1:]...)
	w.appendAcked(3)
	if len(w.refused) > 0 || len(w.leadership.ISR) != 2 {
		t.Errorf("refused %v, in sync %v", w.refused, w.leadership.ISR)
	}
	w.waitUntilInSync()
	w.checkLog()
}

func TestALostWakeIsRepeated(t *testing.T) {
	w := newRestingCluster(t)
	w.idleAfterAppends()
	wakes := 0
	w.drop = func(env stage.Envelope) bool {
		_, isWake := env.Message.(*message.WakeFollower)
		if isWake {
			wakes++
		}
		return isWake && wakes <= 6
	}
	w.appendAcked(3)
	w.world.RunFor(time.Minute)
	if wakes != 8 || len(w.leadership.ISR) != 3 {
		t.Errorf("%d wakes, in sync %v", wakes, w.leadership.ISR)
	}
	w.checkLog()
}

// TestAFollowerWithoutTheHighWatermarkDoesNotRest loses the offsets that are sent ahead.
func TestAFollowerWithoutTheHighWatermarkDoesNotRest(t *testing.T) {
	w := newRestingCluster(t)
	w.appendAcked(3)
	w.world.RunFor(time.Hour - time.Minute) // the check of the ISR is over
	w.drop = func(env stage.Envelope) bool {
		m, ok := env.Message.(*message.ReplicaFetched)
		return ok && m.Ahead != nil && len(m.Batches) == 0
	}
	w.appendAcked(1)
	leader, follower := w.nodes[0].stage.Actor(message.PartitionAt(1, here)).(*Partition), w.nodes[1].stage.Actor(message.PartitionAt(2, here)).(*Partition)
	if follower.replica.HighWatermark() == leader.replica.HighWatermark() {
		t.Fatal("the follower has the high watermark")
	}
	w.drop = nil
	leader.followers.checkingISR.Clear() // it would outlast the fetch
	w.sweep(w.nodes[0])
	if got, want := follower.replica.HighWatermark(), leader.replica.HighWatermark(); got != want {
		t.Errorf("the follower's high watermark is %d, the leader's %d", got, want)
	}
}

func TestARestingFollowerRejoinsTheISR(t *testing.T) {
	w := newRestingCluster(t)
	w.idleAfterAppends()
	w.leadership.ISR = []message.NodeID{1, 2}
	w.sendLeadership()
	w.world.RunFor(time.Second)
	if !slices.Contains(w.leadership.ISR, 3) {
		t.Errorf("in sync: %v", w.leadership.ISR)
	}
}

// TestAnUnusedPartitionIsReadableBelowItsMinISR has a leader that opens its log for the first time
// after a follower was lost.
func TestAnUnusedPartitionIsReadableBelowItsMinISR(t *testing.T) {
	w := newRestingCluster(t)
	w.leadership.Config.MinInsyncReplicas = 3
	w.kill(w.nodes[2])
	w.fence()
	if _, b := w.read(w.nodes[0]); b.HighWatermark != 0 {
		t.Errorf("%+v", b)
	}
}

// TestFollowersLearnWhatRetentionHasDeleted sweeps only the leader. A follower that kept the
// records would serve them again as the next leader.
func TestFollowersLearnWhatRetentionHasDeleted(t *testing.T) {
	for _, resting := range []bool{false, true} {
		w := newRestingCluster(t)
		w.appendAcked(30)
		w.world.RunFor(time.Second)
		if resting {
			w.idleAfterAppends()
		}
		w.leadership.Config.RetentionBytes = 100
		w.leadership.Config.CleanupDelete = true
		leader := w.nodes[0]
		leader.stage.Send(message.PartitionAt(leader.id, here), w.copyLeadership())
		w.world.RunFor(time.Second)
		leader.stage.Send(message.PartitionAt(leader.id, here), &message.Sweep{})
		w.world.RunFor(time.Second)
		want := leader.stage.Actor(message.PartitionAt(leader.id, here)).(*Partition).knownLogStart()
		for _, m := range w.nodes[1:] {
			if got := m.stage.Actor(message.PartitionAt(m.id, here)).(*Partition).knownLogStart(); got != want || got == 0 {
				t.Errorf("resting %v: the log of node %d starts at %d, the leader's at %d", resting, m.id, got, want)
			}
		}
	}
}

// TestTheFirstRecordOfAPartitionKeepsItsISR has followers that fetch only after the first append.
// The time for which they have rested is no lag.
func TestTheFirstRecordOfAPartitionKeepsItsISR(t *testing.T) {
	w := newRestingCluster(t)
	w.world.RunFor(2 * w.lagMax)
	before := w.leadership.PartitionEpoch
	w.appendAcked(1)
	w.world.RunFor(time.Second)
	if w.leadership.PartitionEpoch != before {
		t.Errorf("the ISR has changed %d times, and is %v", w.leadership.PartitionEpoch-before, w.leadership.ISR)
	}
}
