//go:build integration

package queues

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/tests/broker"
	"github.com/troupe-broker/troupe/tests/long"
	"github.com/troupe-broker/troupe/tests/wait"
)

// startCluster makes the test a parallel one, and starts three nodes for it.
func startCluster(t *testing.T) *nodes {
	t.Helper()
	long.Skip(t)
	t.Parallel()
	places := []broker.Place{{Data: t.TempDir()}, {Data: t.TempDir()}, {Data: t.TempDir()}}
	return checkLogsAtEnd(t, broker.NewCluster(t, places, append(slices.Clone(quick), "auto.leader.rebalance.enable=false")...))
}

// newQueueOn is newQueue for a partition with these replicas. All nodes know the settings once they
// know the topic.
func (s *nodes) newQueueOn(t *testing.T, replicas []int32, settings ...string) *queue {
	t.Helper()
	q := s.nameQueue(t)
	q.set(append(settings, "share.auto.offset.reset=earliest")...)
	request := kmsg.CreateTopicsRequest{TimeoutMillis: 30000, Topics: []kmsg.CreateTopicsRequestTopic{{Topic: q.topic, NumPartitions: -1,
		ReplicationFactor: -1, ReplicaAssignment: []kmsg.CreateTopicsRequestTopicReplicaAssignment{{Replicas: replicas}}}}}
	r, err := request.RequestWith(q.limited(), q.client)
	q.must(err)
	q.must(kerr.ErrorForCode(r.Topics[0].ErrorCode))
	q.id = r.Topics[0].TopicID
	return q
}

// leaderOf waits until partition 0 of a topic has a leader that runs, and so many in-sync replicas.
// With 0, any number will do.
func (q *queue) leaderOf(topic string, inSync int) (leader int32) {
	q.Helper()
	wait.Until(q, patience, topic+" has a leader and its replicas", func() bool {
		leaders, isr, err := broker.Topic(q.limited(), q.client, topic)
		if err != nil || leaders[0] < 0 {
			return false
		}
		leader = leaders[0]
		return q.Node(leader).Runs() && (inSync == 0 || len(isr[0]) == inSync)
	})
	return leader
}

const (
	stateTopic   = "__share_group_state"
	offsetsTopic = "__consumer_offsets"
)

func (q *queue) awaitAllInSync() {
	q.Helper()
	for _, topic := range []string{q.topic, stateTopic, offsetsTopic} {
		q.leaderOf(topic, 3)
	}
}

// hold is the plan for a record that is not acknowledged.
const hold int8 = -1

// worker follows the partition's leader, and treats records according to a plan. It allows for
// elections that the test has not caused.
type worker struct {
	*queue
	// plan has an acknowledgement for each record that may arrive.
	plan            map[int64]int8
	seen, confirmed map[int64]bool
	// member is connected to node; nil if there is no connection.
	member *member
	node   int32
	name   string
}

func (q *queue) newWorker(plan map[int64]int8) *worker {
	return &worker{queue: q, plan: plan, seen: map[int64]bool{}, confirmed: map[int64]bool{},
		name: fmt.Sprint("worker-", q.queues.Add(1))}
}

// step fetches once, and acknowledges what has arrived.
func (w *worker) step() {
	w.Helper()
	if leader := w.leaderOf(w.topic, 0); w.member == nil || leader != w.node {
		m, err := w.dial(leader)
		w.must(err)
		m.name = w.name
		m.version = 1 // its fetch gives up the locks of its earlier sessions
		w.member = m
		w.node = leader
	}
	f := w.member.fetch(plenty, 100*time.Millisecond)
	if _, refused := errors.AsType[*kerr.Error](f.err); f.err != nil && !refused {
		w.member = nil
	}
	for _, d := range f.acquired {
		if _, planned := w.plan[d.offset]; !planned || w.confirmed[d.offset] || d.record == nil {
			w.Fatalf("%v have arrived; the plan is %v, and confirmed are %v", f.acquired, w.plan, w.confirmed)
		}
		w.seen[d.offset] = true
		w.finish(d.offset)
	}
}

func (w *worker) finish(offset int64) {
	if kind := w.plan[offset]; kind != hold {
		w.confirmed[offset] = w.member.tryAcknowledge(one(offset, kind)) == nil
	}
}

// seeAll works until every planned record has arrived.
func (w *worker) seeAll() {
	w.Helper()
	wait.Until(w, patience, fmt.Sprint("the records of this plan arrive: ", w.plan), func() bool {
		w.step()
		return len(w.seen) == len(w.plan)
	})
}

// reach works until the group has this start offset and this lag.
func (w *worker) reach(start, lag int64) {
	w.Helper()
	wait.Until(w, patience, fmt.Sprintf("the start offset is %d and the lag %d", start, lag), func() bool {
		w.step()
		s, err := w.describe()
		return err == nil && s.Start == start && s.Lag == lag
	})
}

func acceptAll(first, last int64) map[int64]int8 {
	plan := map[int64]int8{}
	for offset := first; offset <= last; offset++ {
		plan[offset] = accept
	}
	return plan
}

// TestStateSurvivesKills kills the partition's leader, each coordinator, and all nodes.
func TestStateSurvivesKills(t *testing.T) {
	s := startCluster(t)
	first := s.newQueueOn(t, []int32{1, 2, 3}) // it creates the internal topics
	first.produce(job(""))
	first.newWorker(acceptAll(0, 0)).seeAll()
	for _, victim := range []string{"leader", stateTopic, offsetsTopic, "all"} {
		first.awaitAllInSync()
		leader := int32(1)
		for leader == first.leaderOf(stateTopic, 0) || leader == first.leaderOf(offsetsTopic, 0) {
			leader++
		}
		t.Log("the victim is", victim)
		q := s.newQueueOn(t, []int32{leader, leader%3 + 1, (leader+1)%3 + 1}, "share.key.order.enable=true", "share.delay.max.ms="+hour,
			"share.retry.backoff.ms="+hour)
		surviveFault(q, func() {
			switch victim {
			case "leader":
				s.Node(q.leaderOf(q.topic, 0)).Kill()
			case "all":
				for _, b := range s.Nodes {
					b.Kill()
				}
				s.StartAll()
			default:
				s.Node(q.leaderOf(victim, 0)).Kill()
			}
		})
		s.StartAll()
	}
}

func surviveFault(q *queue, fault func()) {
	q.produce(job("a"), job("a"), job("a"), job("b"), job("b"), job("", "troupe-delay-ms="+hour), job(""), job(""))
	w := q.newWorker(map[int64]int8{0: accept, 1: hold, 3: release, 6: accept, 7: reject})
	w.seeAll()
	fault()

	// Any earlier record that is ready by mistake arrives before this one.
	due := time.Now().Add(500 * time.Millisecond)
	q.produce(job("", "troupe-delay-ms=500"))
	w.plan[8] = accept
	w.seeAll()
	q.notBefore(due)

	w.plan[1] = accept
	w.plan[2] = accept
	w.finish(1)
	w.seeAll()
	w.reach(3, 3)
}

func TestFollowerNamesTheLeader(t *testing.T) {
	q := startCluster(t).newQueueOn(t, []int32{2, 3, 1})
	m := q.newMember()
	var f fetched
	wait.Until(q, patience, "node 1 knows the topic", func() bool {
		f = m.fetch(1, 0)
		return f.err != kerr.UnknownTopicID
	})
	q.fails(f.err, kerr.NotLeaderForPartition)
	leader := f.Topics[0].Partitions[0].CurrentLeader.LeaderID
	if e := f.NodeEndpoints; leader < 2 || len(e) != 1 || e[0].NodeID != leader || fmt.Sprint(e[0].Host, ":", e[0].Port) != q.Node(leader).Addr {
		t.Errorf("the response names the leader %d and the endpoints %+v", leader, e)
	}
	q.fails(m.tryAcknowledge(one(0, accept)), kerr.NotLeaderForPartition)
}

// TestUncleanElection loses finished records. Those that get their offsets must be delivered.
func TestUncleanElection(t *testing.T) {
	q := startCluster(t).newQueueOn(t, []int32{1, 2})
	q.setTopic("min.insync.replicas=1")
	q.produce(jobs(5)...)
	w := q.newWorker(acceptAll(0, 9))
	w.plan[2] = hold
	w.reach(2, 1)
	q.leaderOf(stateTopic, 3)
	q.leaderOf(offsetsTopic, 3)
	q.leaderOf(q.topic, 2)
	q.Node(2).Kill()
	q.leaderOf(q.topic, 1)
	q.produce(jobs(5)...)
	w.seeAll()
	w.reach(2, 1)

	q.Node(1).Kill()
	q.Node(2).Start()
	wait.Until(q, patience, "node 2 leads", func() bool {
		// The command may fail until there is a quorum.
		_ = broker.Command(t, "partition", "elect", q.topic+"/0", "--unclean", "-b", q.Node(3).Addr).Run()
		leaders, _, err := broker.Topic(q.limited(), q.client, q.topic)
		return err == nil && leaders[0] == 2
	})
	q.produceWith(q.newProducer(), jobs(8)...)
	w = q.newWorker(acceptAll(5, 12))
	w.plan[2] = accept
	w.seeAll()
	w.reach(13, 0)
	q.awaitLog("share group moved back")
}

// keyLedger checks that no record is delivered before the one before it with its key.
type keyLedger struct {
	mu sync.Mutex
	// next has the number of the first record of each key that has not been delivered.
	next   map[string]int
	faults []string
}

func (l *keyLedger) note(r *kgo.Record) {
	l.mu.Lock()
	defer l.mu.Unlock()
	n, _ := strconv.Atoi(string(r.Value)) // the test has written a number
	switch next := l.next[string(r.Key)]; {
	case n == next:
		l.next[string(r.Key)]++
	case n > next:
		l.faults = append(l.faults, fmt.Sprintf("record %d of key %s has overtaken record %d", n, r.Key, next))
	}
}

// TestConsumersWorkThroughKills has members of franz-go, while each node is killed in turn.
func TestConsumersWorkThroughKills(t *testing.T) {
	q := startCluster(t).newQueueOn(t, []int32{1, 2, 3}, "share.key.order.enable=true", "share.delivery.count.limit=10",
		"share.record.lock.duration.ms=5000")
	const keys, perRound = 10, 20
	ledger := &keyLedger{next: map[string]int{}}
	var workers sync.WaitGroup
	t.Cleanup(workers.Wait)
	for range 3 {
		client := q.newConsumer(kgo.ShareMaxRecords(3), kgo.ShareMaxRecordsStrict())
		workers.Go(func() {
			for t.Context().Err() == nil {
				client.PollFetches(t.Context()).EachRecord(ledger.note)
				client.MarkAcks(kgo.AckAccept)
			}
		})
	}
	for round := range 4 {
		var records []*kgo.Record
		for i := range keys * perRound {
			records = append(records, kgo.KeyStringRecord(fmt.Sprint(i%keys), fmt.Sprint(round*perRound+i/keys)))
		}
		q.produce(records...)
		if round > 0 {
			q.Node(int32(round)).Kill()
		}
		q.awaitProgress(int64((round+1)*len(records)), 0)
		q.StartAll()
		q.awaitAllInSync()
	}
	ledger.mu.Lock()
	defer ledger.mu.Unlock()
	for key := range keys {
		if n := ledger.next[fmt.Sprint(key)]; n != 4*perRound || len(ledger.faults) > 0 {
			t.Fatalf("key %d has had %d records; the faults are %q", key, n, ledger.faults)
		}
	}
}
