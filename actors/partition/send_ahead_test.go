package partition

import (
	"bytes"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/internal/memory/shares"
	"github.com/troupe-broker/troupe/persistence/bufpool"
)

const (
	roundTrip = 60 * time.Millisecond
	// oneRoundTrip allows for the pause between two messages, and for two syncs of the simulated disk.
	oneRoundTrip = roundTrip * 12 / 10
)

// newDistantCluster returns three nodes that are a round trip apart, and have compared their logs.
func newDistantCluster(t *testing.T, change func(w *cluster)) *cluster {
	w := newClusterWith(t, 1, 3, func(w *cluster) {
		w.delay = roundTrip / 2
		w.fetchBytes = 16 << 10
		w.lagMax = time.Minute
		w.leadership.Config.SegmentBytes = 1 << 20
		change(w)
	})
	t.Cleanup(w.close)
	w.world.RunFor(time.Second)
	return w
}

// load appends n batches of so many records, with a pause between them, without waiting for
// acknowledgements. It returns how long each of those took.
func (w *cluster) load(n, records int, pause time.Duration) (took []time.Duration) {
	w.t.Helper()
	leader := w.nodes[w.leadership.Leader-1]
	for range n {
		began := w.world.Elapsed()
		leader.stage.Ask(message.PartitionAt(leader.id, here), plain(records), time.Minute, func(answer any) {
			if a, ok := answer.(*message.Appended); ok && a.Code == message.OK {
				took = append(took, w.world.Elapsed()-began)
			}
		})
		w.world.RunFor(pause)
	}
	for began := w.world.Elapsed(); len(took) < n; w.world.RunFor(roundTrip) {
		if w.world.Elapsed()-began > 30*time.Second {
			w.t.Fatalf("%d of %d appends are acknowledged", len(took), n)
		}
	}
	return took
}

// checkCopies checks that all nodes have committed the same log, and that their ledgers are empty.
func (w *cluster) checkCopies() {
	w.t.Helper()
	w.world.RunFor(2 * time.Second)
	first, bounds := w.read(w.nodes[0])
	for _, m := range w.nodes {
		if raw, b := w.read(m); !bytes.Equal(raw, first) || b.HighWatermark != bounds.LogEnd {
			w.t.Errorf("node %d has %d committed bytes, %+v; node 1 has %d, %+v", m.id, len(raw), b, len(first), bounds)
		}
		for _, account := range w.nodes {
			if n := m.ledger.Bytes(int32(account.id)); n != 0 {
				w.t.Errorf("node %d counts %d bytes for node %d", m.id, n, account.id)
			}
		}
	}
}

// recordsAhead returns the message of an envelope if it has records that are sent ahead, else nil.
func recordsAhead(env stage.Envelope) *message.ReplicaFetched {
	if m, ok := env.Message.(*message.ReplicaFetched); ok && m.Ahead != nil && len(m.Batches) > 0 {
		return m
	}
	return nil
}

func TestAReportLeavesTheFetchParked(t *testing.T) {
	h := newHarness(t, func(_ *harness, o *message.Leadership) { o.Replicas = []message.NodeID{1, 2} })
	follower := message.PartitionAt(2, here)
	fetch := &message.ReplicaFetch{LeaderEpoch: 5, LastFetchedEpoch: -1, MaxBytes: 1 << 20}
	const parked = 1000
	h.mailbox = append(h.mailbox, delivery{what: fetch, from: stage.Caller{Address: follower, Request: parked}},
		delivery{what: fetch, from: stage.Caller{Address: follower}})
	h.run()
	h.unanswered(parked)
	h.ask(plain(3))
	if a := answerTo[*message.ReplicaFetched](h, parked); len(a.Batches) == 0 {
		t.Errorf("the fetch was answered with %+v", a)
	}
}

func TestAWriteTakesOneRoundTrip(t *testing.T) {
	for _, fsync := range []bool{true, false} {
		for _, pause := range []time.Duration{500 * time.Microsecond, 7 * time.Millisecond, roundTrip + 20*time.Millisecond} {
			t.Run(fmt.Sprintf("fsync %v, every %v", fsync, pause), func(t *testing.T) {
				w := newDistantCluster(t, func(w *cluster) {
					w.fetchBytes = 1 << 20
					w.leadership.Config.Fsync = fsync
				})
				if longest := slices.Max(w.load(300, 1, pause)); longest > oneRoundTrip {
					t.Errorf("an acknowledgement took %v", longest)
				}
				w.checkCopies()
			})
		}
	}
}

// TestOnePartitionFillsTheLink checks a backlog of 200 fetches. It takes a few round trips, in
// which the window doubles.
func TestOnePartitionFillsTheLink(t *testing.T) {
	w := newDistantCluster(t, func(*cluster) {})
	if trips := slices.Max(w.load(200, 600, 0)) / roundTrip; trips < 1 || trips > 10 {
		t.Errorf("%d round trips", trips)
	}
	w.checkCopies()
}

// TestSendingAheadTakesNoMoreMessagesNearby checks slow and fast producers without a distance.
func TestSendingAheadTakesNoMoreMessagesNearby(t *testing.T) {
	// The same appends take so many messages with a fetch for each batch.
	for pause, byFetches := range map[time.Duration]int{
		50 * time.Microsecond: 90, time.Millisecond: 1250, 20 * time.Millisecond: 2402,
	} {
		sent := 0
		w := newDistantCluster(t, func(w *cluster) { w.delay = 200 * time.Microsecond })
		w.drop = func(stage.Envelope) bool {
			sent++
			return false
		}
		w.load(300, 1, pause)
		if sent > byFetches*21/20 {
			t.Errorf("an append every %v takes %d messages, and fetches took %d", pause, sent, byFetches)
		}
	}
}

// TestOnlyCollectedAppendsAreReadForFollowers checks appends that are sent at once, and a burst.
func TestOnlyCollectedAppendsAreReadForFollowers(t *testing.T) {
	for pause, wantsReads := range map[time.Duration]bool{roundTrip / 5: false, 100 * time.Microsecond: true} {
		w := newDistantCluster(t, func(w *cluster) { w.fetchBytes = 1 << 20 })
		reads := 0
		w.world.Trace = func(s stage.Step) {
			if _, ok := s.Message.(*followerRead); ok {
				reads++
			}
		}
		w.load(50, 3, pause)
		if reads > 0 != wantsReads {
			t.Errorf("an append every %v: %d reads", pause, reads)
		}
		w.checkCopies()
	}
}

func TestAnIdlePartitionIsSentNothing(t *testing.T) {
	w := newDistantCluster(t, func(*cluster) {})
	w.load(50, 10, time.Millisecond)
	w.checkCopies()
	w.drop = func(env stage.Envelope) bool {
		t.Errorf("%+v was sent", env.Message)
		return false
	}
	for range 3 {
		for _, m := range w.nodes {
			m.stage.Send(message.PartitionAt(m.id, here), &message.Sweep{})
		}
		w.world.RunFor(time.Minute)
	}
	for _, m := range w.nodes {
		if p := m.stage.Actor(message.PartitionAt(m.id, here)).(*Partition); p.phase != closed {
			t.Errorf("node %d has its log open", m.id)
		}
	}
	w.drop = nil
	w.load(50, 10, time.Millisecond)
	w.world.RunFor(2 * fetchTimeout)
	w.load(50, 10, time.Millisecond)
	w.checkCopies()
}

// TestAFollowerNoticesMissingRecords checks a message that is lost before the follower learns that
// its session has ended. The log is compacted, so the next records would fit.
func TestAFollowerNoticesMissingRecords(t *testing.T) {
	w := newDistantCluster(t, func(w *cluster) { w.leadership.Config.CleanupCompact = true })
	sent := 0
	w.drop = func(env stage.Envelope) bool {
		if recordsAhead(env) == nil {
			return false
		}
		sent++
		return sent == 5
	}
	w.load(100, 3, 3*time.Millisecond)
	if sent < 5 {
		t.Errorf("%d messages were sent ahead", sent)
	}
	w.checkCopies()
}

// TestSendingAheadSurvivesFaults checks faults while records are in flight.
func TestSendingAheadSurvivesFaults(t *testing.T) {
	for name, fault := range map[string]func(w *cluster, m *member){
		"a lost session": func(w *cluster, m *member) {
			w.disconnect(m)
			w.world.After(2*roundTrip, func() { w.reconnect(m) })
		},
		"a restart": func(w *cluster, m *member) {
			w.kill(m)
			w.world.After(2*roundTrip, func() { w.restart(m) })
		},
		"a full disk": func(w *cluster, m *member) {
			w.fill(m)
			w.world.After(4*roundTrip, m.empty)
		},
	} {
		t.Run(name, func(t *testing.T) {
			w := newDistantCluster(t, func(*cluster) {})
			w.world.After(5*roundTrip, func() { fault(w, w.nodes[2]) })
			w.load(600, 10, time.Millisecond)
			w.world.RunFor(time.Minute)
			w.checkCopies()
			w.load(300, 1, 3*time.Millisecond) // the window grows
			if longest := slices.Max(w.load(100, 1, 3*time.Millisecond)); longest > oneRoundTrip || len(w.leadership.ISR) != 3 {
				t.Errorf("afterwards %v are in sync, and an acknowledgement takes %v", w.leadership.ISR, longest)
			}
		})
	}
}

func TestAThrottledFollowerIsSentNothingAhead(t *testing.T) {
	for _, leader := range []bool{true, false} {
		w := newDistantCluster(t, func(w *cluster) {
			w.leadership.LeaderThrottled = leader
			w.leadership.FollowerThrottled = !leader
			w.leadership.ISR = []message.NodeID{1, 2}
			w.noController = true
		})
		ahead := map[message.NodeID]int{}
		w.drop = func(env stage.Envelope) bool {
			if recordsAhead(env) != nil {
				ahead[env.To.Node]++
			}
			return false
		}
		w.load(100, 3, 3*time.Millisecond)
		if ahead[2] == 0 || ahead[3] > 0 {
			t.Errorf("throttled by the leader: %v: sent ahead to each node: %v", leader, ahead)
		}
		w.checkCopies()
	}
}

// TestARemovedReplicaLeavesNothingInFlight checks a reassignment that keeps the leader epoch.
func TestARemovedReplicaLeavesNothingInFlight(t *testing.T) {
	w := newDistantCluster(t, func(*cluster) {})
	w.noController = true
	w.drop = func(env stage.Envelope) bool { return env.To.Node == 3 }
	leader := w.nodes[0]
	leader.stage.Send(message.PartitionAt(1, here), plain(3))
	w.world.RunFor(time.Second)
	before := leader.ledger.Bytes(3)
	w.leadership.ISR = []message.NodeID{1, 2}
	w.leadership.Replicas = w.leadership.ISR
	w.sendLeadership()
	w.world.RunFor(time.Second)
	if after := leader.ledger.Bytes(3); before == 0 || after != 0 {
		t.Errorf("in flight were %d bytes, and are %d", before, after)
	}
}

// TestPartitionsShareWhatMayBeInFlight checks a node that has its share in flight from other
// partitions. This one still sends, one message at a time.
func TestPartitionsShareWhatMayBeInFlight(t *testing.T) {
	w := newDistantCluster(t, func(*cluster) {})
	others := []bufpool.Entry{{Account: 3, Bytes: aheadBytesMax}}
	w.nodes[0].ledger.Replace(nil, others)
	ahead := map[message.NodeID]int{}
	w.drop = func(env stage.Envelope) bool {
		if recordsAhead(env) != nil {
			ahead[env.To.Node]++
		}
		return false
	}
	w.load(100, 1, roundTrip/10)
	if ahead[2] < 50 || ahead[3] > 12 {
		t.Errorf("messages to each node in ten round trips: %v", ahead)
	}
	w.nodes[0].ledger.Replace(others, nil)
	w.checkCopies()
}

// TestRecordsInFlightStayWithinTheLimit checks a backlog of 2 MB with a share of 64 KiB.
func TestRecordsInFlightStayWithinTheLimit(t *testing.T) {
	const share = 64 << 10
	w := newDistantCluster(t, func(w *cluster) { w.memoryBytes = shares.SentAhead.Divisor * share })
	unreported, most := map[int64]int{}, 0
	w.drop = func(env stage.Envelope) bool {
		if m := recordsAhead(env); m != nil && env.To.Node == 2 {
			unreported[m.Ahead.From] = len(m.Batches)
			reached := w.nodes[1].stage.Actor(env.To).(*Partition).Reach()
			sum := 0
			for from, n := range unreported {
				if from >= reached {
					sum += n
				}
			}
			most = max(most, sum)
		}
		return false
	}
	w.load(200, 600, 0)
	if most < share/2 || most > share+int(w.fetchBytes) {
		t.Errorf("%d bytes were in flight", most)
	}
	w.checkCopies()
}

// TestFollowersOfASlowDiskStayWithinTheLimit checks a thousand followers of one node whose disk
// does not answer. Those that find no room for their buffers have their files synced.
func TestFollowersOfASlowDiskStayWithinTheLimit(t *testing.T) {
	const share = 1 << 20
	ledger, leadership := new(bufpool.Ledger), testLeadership()
	leadership.Leader = 2
	leadership.Replicas = []message.NodeID{1, 2}
	leadership.ISR = leadership.Replicas
	var all []*harness
	journaled := 0
	for range 1000 {
		h := newHarness(t)
		h.new = New(Options{ID: here, Leadership: leadership,
			MemoryBytes: shares.Followers.Divisor * share, Ledger: ledger})
		h.silentDisk = true // and so is the leader
		h.start()
		h.send(&message.Recovered{})
		raw := plain(300).Batch
		h.send(&message.ReplicaFetched{LeaderEpoch: 5, DivergingEpoch: -1, Batches: raw,
			Ahead: &message.Ahead{Fetch: int64(h.actor.(*Partition).fetcher.request.ID())}})
		for _, commit := range h.commits() {
			journaled += len(commit.Batch)
		}
		all = append(all, h)
	}
	if journaled < share/2 || journaled > share {
		t.Errorf("%d bytes wait for the journal", journaled)
	}
	for _, h := range all {
		h.sync()
		if end := h.actor.(*Partition).Durable(); end != 300 {
			t.Fatalf("a log is durable up to %d", end)
		}
	}
	if n := ledger.Bytes(1); n != 0 {
		t.Errorf("%d bytes are held after the syncs", n)
	}
}
