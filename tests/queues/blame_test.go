//go:build integration

package queues

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/internal/protocol"
	"github.com/troupe-broker/troupe/tests/wait"
)

func TestBlame(t *testing.T) {
	startNode(t).runAll(t, []scenario{
		{"poison job", poisonJobDiesAlone},
		{"lone job", loneJobIsBlamedAtOnce},
		{"orderly stops", orderlyStopsAreNoFailures},
		{"busy member", suspectWaitsForItsMemberToDrain},
	})
}

func TestAPoisonJobDiesAloneOnThreeNodes(t *testing.T) {
	poisonJobDiesAlone(startCluster(t).newQueue(t))
}

// spreadOverNodes gives the queue a new topic with three partitions, and returns their nodes.
func (q *queue) spreadOverNodes() (leaders []int32) {
	q.topic += "-spread"
	topic := kmsg.CreateTopicsRequestTopic{Topic: q.topic, NumPartitions: -1, ReplicationFactor: -1}
	for p := range int32(3) {
		leaders = append(leaders, p%int32(len(q.Nodes))+1)
		topic.ReplicaAssignment = append(topic.ReplicaAssignment,
			kmsg.CreateTopicsRequestTopicReplicaAssignment{Partition: p, Replicas: leaders[p:]})
	}
	q.keepDeadLetters()
	request := kmsg.CreateTopicsRequest{TimeoutMillis: 30000, Topics: []kmsg.CreateTopicsRequestTopic{topic}}
	r, err := request.RequestWith(q.limited(), q.client)
	q.must(err)
	q.must(kerr.ErrorForCode(r.Topics[0].ErrorCode))
	q.id = r.Topics[0].TopicID
	q.client = q.newProducer()
	return leaders
}

// sessionsAt returns a new member with one session for each partition.
func (q *queue) sessionsAt(leaders []int32) (all []*member) {
	for p, node := range leaders {
		m, err := q.dial(node)
		q.must(err)
		m.partitions[0] = int32(p)
		all = append(all, m)
		m.name = all[0].name
	}
	return all
}

func crash(sessions []*member) {
	for _, m := range sessions {
		m.conn.Close()
	}
}

// poisonJobDiesAlone has a job in each partition. That of partition 0 crashes its worker.
func poisonJobDiesAlone(q *queue) {
	q.set("share.delivery.count.limit=2")
	leaders, records := q.spreadOverNodes(), jobs(3)
	for p, r := range records {
		r.Partition = int32(p)
	}
	q.produce(records...)
	for _, want := range []string{"0", "0#2"} {
		sessions := q.sessionsAt(leaders)
		for _, m := range sessions {
			m.gets(want)
		}
		crash(sessions)
	}
	sessions, runs := q.sessionsAt(leaders), make([]int, 3)
	wait.Until(q, patience, "each job has run alone", func() bool {
		var holding []int
		for p, m := range sessions {
			if len(m.fetch(plenty, 20*time.Millisecond).acquired) > 0 {
				holding = append(holding, p)
				runs[p]++
			}
		}
		switch {
		case len(holding) > 1:
			q.Fatalf("one member has the suspects of the partitions %v", holding)
		case slices.Contains(holding, 0):
			crash(sessions)
			sessions = q.sessionsAt(leaders)
		case len(holding) == 1:
			sessions[holding[0]].acknowledge(one(0, accept))
		}
		return slices.Equal(runs, []int{2, 1, 1})
	})
	q.checkLetter(q.deadLetters(1)[0], 0, 4, protocol.DeadExhausted)
}

func loneJobIsBlamedAtOnce(q *queue) {
	q.set("share.delivery.count.limit=2")
	q.produce(job(""))
	for _, want := range []string{"0", "0#2"} {
		m := q.newMember()
		m.gets(want)
		m.conn.Close()
	}
	q.awaitTotals(protocol.QueueTotals{Exhausted: 1})
}

func orderlyStopsAreNoFailures(q *queue) {
	q.set("share.delivery.count.limit=2", "share.retry.backoff.ms="+hour)
	q.produce(job(""))
	for i := range 8 {
		m := q.newMember()
		m.next(1)
		m.closeSession([]ack{one(0, release)}[:i%2]...)
	}
	q.newMember().gets("0#9")
}

func suspectWaitsForItsMemberToDrain(q *queue) {
	q.produce(jobs(20)...)
	busy := q.newMember()
	busy.getsOf(1, "0")
	for _, want := range []string{"1-19", "1-19#2"} {
		m := q.newMember()
		m.gets(want)
		m.conn.Close()
	}
	q.awaitState("the records are released", func(s protocol.QueueState) bool { return s.InFlight == 1 })
	q.produce(job(""))
	busy.gets("20") // the claim has run out of patience
	busy.acknowledge(one(0, accept), one(20, accept))
	for offset := int64(1); offset < 20; offset++ {
		busy.gets(fmt.Sprint(offset, "#3"))
		busy.acknowledge(one(offset, accept))
	}
}
