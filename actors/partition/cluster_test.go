package partition

import (
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/persistence/vfs"
)

// TestAnOldLeaderTruncatesToTheNewOne checks one of three replicas that leads, is cut off and
// continues to append while another one is elected. When the old leader is back, it truncates the
// records that only it had.
func TestAnOldLeaderTruncatesToTheNewOne(t *testing.T) {
	for _, fsync := range []bool{true, false} {
		t.Run(fmt.Sprintf("fsync %v", fsync), func(t *testing.T) {
			w := newCluster(t, 1, 3, func(o *message.Leadership) { o.Config.Fsync = fsync })
			defer w.close()
			w.appendAcked(20)
			w.checkLog()
			old := w.nodes[0]
			w.disconnect(old)
			lonely := func(b *message.Append, acks int16) (answer any) {
				b.Acks = acks
				old.stage.Ask(message.PartitionAt(1, here), b, time.Minute, func(a any) { answer = a })
				w.world.RunFor(50 * time.Millisecond)
				return answer
			}
			var leaderAck *message.Appended
			b := plain(3)
			b.Acks = 1
			old.stage.Ask(message.PartitionAt(1, here), b, time.Minute, func(a any) {
				leaderAck, _ = a.(*message.Appended)
			})
			if a := lonely(batch(2, 8, 0), -1); a != nil {
				t.Fatalf("acks=all was answered with %+v by a disconnected leader", a)
			}
			w.fence()
			w.world.RunFor(time.Second)
			if w.leadership.Leader == 1 {
				t.Fatal("no other node leads")
			}
			w.appendAcked(5)
			_, before := w.read(old)
			w.reconnect(old)
			w.world.RunFor(5 * time.Second)
			w.checkLog()
			// Only under durability=replicated is acks=1 for the leader alone.
			if leaderAck == nil || (leaderAck.Code == message.OK) == fsync {
				t.Errorf("acks=1 was answered with %+v", leaderAck)
			}
			_, after := w.read(old)
			if after.HighWatermark <= before.HighWatermark || !slices.Contains(w.leadership.ISR, 1) {
				t.Errorf("the old leader had %+v and has %+v; in sync are %v", before, after, w.leadership.ISR)
			}
		})
	}
}

// TestAQuietFollowerReportsWithItsFetch checks that appends with pauses between them are
// acknowledged without a separate report of each sync, if the leader may not send ahead.
func TestAQuietFollowerReportsWithItsFetch(t *testing.T) {
	w := newClusterWith(t, 1, 3, func(w *cluster) {
		w.drop = func(e stage.Envelope) bool {
			if m, isFetch := e.Message.(*message.ReplicaFetch); isFetch {
				m.AheadBytes = 0
			}
			return false
		}
	})
	defer w.close()
	w.appendAcked(3)
	w.reports = 0
	w.appendAcked(20)
	if w.reports != 0 {
		t.Errorf("%d separate reports", w.reports)
	}
	w.checkLog()
}

// TestANewLeaderKnowsTheProducers checks that a new leader knows the producers of a leader that
// died. It answers a repeated batch like the first one.
func TestANewLeaderKnowsTheProducers(t *testing.T) {
	w := newCluster(t, 2, 2)
	defer w.close()
	w.appendAcked(10)
	w.kill(w.nodes[0])
	w.fence()
	w.world.RunFor(time.Second)
	var answer any
	for _, base := range slices.Sorted(maps.Keys(w.acked))[5:] { // five batches are remembered
		b := w.acked[base]
		w.nodes[1].stage.Ask(message.PartitionAt(2, here), batch(b.count, 7, b.sequence), time.Minute, func(a any) { answer = a })
		w.world.RunFor(100 * time.Millisecond)
		if a, ok := answer.(*message.Appended); !ok || a.Code != message.OK || a.BaseOffset != base {
			t.Errorf("%+v, at %d before: %+v", b, base, answer)
		}
	}
}

// TestAnEmptyFollowerStartsWhereTheLeaderDoes checks a follower with an empty disk after the leader
// has deleted the first records. The follower starts at the leader's log start.
func TestAnEmptyFollowerStartsWhereTheLeaderDoes(t *testing.T) {
	w := newCluster(t, 3, 2)
	defer w.close()
	w.appendAcked(30)
	w.kill(w.nodes[1])
	w.fence()
	w.world.RunFor(time.Second)
	w.nodes[0].stage.Ask(message.PartitionAt(1, here), &message.DeleteRecords{Offset: 21}, time.Minute, func(any) {})
	w.world.RunFor(time.Second)
	w.nodes[0].stage.Send(message.PartitionAt(1, here), &message.Sweep{})
	w.world.RunFor(time.Second)
	w.nodes[1].files = vfs.Memory(vfs.MemoryOptions{})
	w.restart(w.nodes[1])
	w.world.RunFor(5 * time.Second)
	w.appendAcked(3)
	w.world.RunFor(time.Second)
	_, one := w.read(w.nodes[0])
	_, two := w.read(w.nodes[1])
	if two.LogStart != 21 || two.LogEnd != one.LogEnd || two.HighWatermark != one.HighWatermark || len(w.leadership.ISR) != 2 {
		t.Errorf("%+v, %+v, in sync %v", one, two, w.leadership.ISR)
	}
}

// TestADeletionBelowTheLeadersStartWaitsForTheFollower checks DeleteRecords when retention has
// deleted the records from the leader only. It is answered once the follower has deleted them too.
func TestADeletionBelowTheLeadersStartWaitsForTheFollower(t *testing.T) {
	w := newCluster(t, 3, 2)
	defer w.close()
	w.appendAcked(30)
	w.world.RunFor(time.Second)
	w.disconnect(w.nodes[1])
	leadership := w.copyLeadership()
	leadership.Config.RetentionBytes = 100
	leadership.Config.CleanupDelete = true
	w.nodes[0].stage.Send(message.PartitionAt(1, here), leadership)
	w.nodes[0].stage.Send(message.PartitionAt(1, here), &message.Sweep{})
	w.world.RunFor(10 * time.Millisecond)
	var got *message.RecordsDeleted
	w.nodes[0].stage.Ask(message.PartitionAt(1, here), &message.DeleteRecords{Offset: 10}, time.Minute, func(a any) { got, _ = a.(*message.RecordsDeleted) })
	w.world.RunFor(10 * time.Millisecond)
	_, one := w.read(w.nodes[0])
	if one.LogStart < 10 || got != nil {
		t.Fatalf("the leader's log starts at %d, and the follower is cut off: %+v", one.LogStart, got)
	}
}

// TestIdleReplicasCloseTheirLogs checks that the leader and the follower of an idle partition close
// their logs, while the fetch keeps waiting. They open them when there is something to copy.
func TestIdleReplicasCloseTheirLogs(t *testing.T) {
	w := newCluster(t, 4, 2)
	defer w.close()
	w.appendAcked(3)
	for range 3 {
		for _, m := range w.nodes {
			m.stage.Send(message.PartitionAt(m.id, here), &message.Sweep{})
		}
		w.world.RunFor(time.Second)
	}
	for _, m := range w.nodes {
		if p := m.stage.Actor(message.PartitionAt(m.id, here)).(*Partition); p.phase != closed {
			t.Errorf("node %d has its log open", m.id)
		}
	}
	w.appendAcked(3)
	w.world.RunFor(time.Second)
	w.checkLog()
}

// TestAFencedFollowerRejoinsAnIdleLeader checks a follower that was removed from the ISR and has
// all records. The leader proposes it again, although its log is closed and no replica fetches.
func TestAFencedFollowerRejoinsAnIdleLeader(t *testing.T) {
	w := newCluster(t, 5, 2)
	defer w.close()
	w.appendAcked(3)
	for range 3 {
		w.nodes[0].stage.Send(message.PartitionAt(1, here), &message.Sweep{})
		w.world.RunFor(time.Second)
	}
	if p := w.nodes[0].stage.Actor(message.PartitionAt(1, here)).(*Partition); p.phase != closed {
		t.Fatal("the leader's log is open")
	}
	w.leadership.ISR = []message.NodeID{1}
	w.sendLeadership()
	w.world.RunFor(time.Second)
	if len(w.leadership.ISR) != 2 {
		t.Errorf("in sync: %v", w.leadership.ISR)
	}
}

// TestAScrubFindsDamageAndRepairsIt checks damage in a log that is in use, in a part that nobody
// reads. The sweeps find and repair it, on a follower and on a leader.
func TestAScrubFindsDamageAndRepairsIt(t *testing.T) {
	for _, rotten := range []int{0, 1} {
		w := newCluster(t, 6, 2)
		w.appendAcked(20)
		m := w.nodes[rotten]
		if err := m.files.FlipBit(here.Dir()+"/00000000000000000000.log", 70, 3); err != nil {
			t.Fatal(err)
		}
		m.stage.Send(message.PartitionAt(m.id, here), &message.Sweep{})
		w.world.RunFor(5 * time.Second)
		w.checkLog()
		if p := m.stage.Actor(message.PartitionAt(m.id, here)).(*Partition); len(p.repairs.damaged) > 0 || p.repairs.scrubbedTo == 0 {
			t.Errorf("node %d: %+v", m.id, p.repairs)
		}
		w.close()
	}
}

// TestALeaderWithADamagedLastRecordResigns checks a leader whose last record is damaged. It no
// longer knows the record's epoch, and cannot compare its log with that of its follower, which has
// the record. The follower should lead therefore.
func TestALeaderWithADamagedLastRecordResigns(t *testing.T) {
	for seed := range uint64(8) {
		w := newCluster(t, seed, 2)
		w.appendAcked(1)
		w.world.RunFor(5 * time.Second)
		m := w.nodes[w.leadership.Leader-1]
		m.stage.Crash()
		m.files = m.files.Kill()
		m.down = true
		if err := m.files.FlipBit(here.Dir()+"/00000000000000000000.log", 70, 3); err != nil {
			t.Fatal(err)
		}
		w.restart(m)
		w.world.RunFor(20 * time.Second)
		if p := m.stage.Actor(message.PartitionAt(m.id, here)).(*Partition); len(p.repairs.damaged) > 0 {
			t.Errorf("seed %d: %+v", seed, p.repairs.damaged)
		}
		w.checkLog()
		w.close()
	}
}

// TestClusters checks all faults at once: nodes are killed, disconnected and restarted, and leaders
// change. In the end every node has all records.
func TestClusters(t *testing.T) {
	for seed := range uint64(200) {
		w := newClusterWith(t, seed, 2+int(seed%2), func(w *cluster) {
			w.leadership.Config.MinInsyncReplicas = 1 + int32(seed/2%2)
		})
		for range 150 {
			m := w.nodes[w.r.IntN(len(w.nodes))]
			switch d := w.r.IntN(100); {
			case d < 40:
				if w.pending == nil || w.tries < 0 {
					w.tries = max(w.tries, -w.tries)
					w.produce()
				}
			case d < 85:
				w.world.RunFor(time.Duration(w.r.IntN(5000)) * time.Microsecond)
			case d < 89:
				w.fence()
			case d < 90:
				w.fill(m)
			case d < 91:
				m.empty()
			case d < 92:
				m.stage.Send(message.PartitionAt(m.id, here), &message.Sweep{})
			case d < 93:
				w.world.RunFor(time.Duration(w.r.IntN(2000)) * time.Millisecond)
			case m.down:
				w.restart(m)
			case m.cut:
				w.reconnect(m)
			case d < 97:
				w.kill(m)
			default:
				w.disconnect(m)
			}
		}
		w.waitUntilInSync()
		w.checkLog()
		w.close()
		if t.Failed() {
			t.Fatalf("seed %d", seed)
		}
	}
}
