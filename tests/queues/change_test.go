//go:build integration

package queues

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/internal/protocol"
	"github.com/troupe-broker/troupe/tests/long"
	"github.com/troupe-broker/troupe/tests/wait"
)

func TestChangesOfQueues(t *testing.T) {
	startNode(t).runAll(t, []scenario{
		{"purge", purgeSparesLaterJobs},
		{"cancel", cancelOneJob},
		{"discard", discardEndsDeadJobs},
		{"retry", retryNow},
		{"never early", jobsAreNeverEarly},
		{"many deliveries", manyDeliveries},
	})
}

// change sends a change to the group's coordinator.
func (q *queue) change(c protocol.QueueChange) (reply protocol.QueueChanged) {
	q.Helper()
	c.Group = q.group
	body, err := json.Marshal(c)
	q.must(err)
	request := kmsg.NewPtrDescribeClusterRequest()
	request.UnknownTags.Set(protocol.QueueChangeTag, body)
	r, err := request.RequestWith(q.limited(), q.client.Broker(int(q.leaderOf(offsetsTopic, 0))))
	q.must(err)
	field, _ := protocol.Field(&r.UnknownTags, protocol.QueueChangeTag)
	q.must(json.Unmarshal(field, &reply))
	return reply
}

func (q *queue) changes(c protocol.QueueChange, want int64) protocol.QueueChanged {
	q.Helper()
	reply := q.change(c)
	if reply.Code != 0 || reply.Changed != want {
		q.Fatalf("%+v gives %+v, want %d jobs", c, reply, want)
	}
	return reply
}

func (q *queue) ofJob(action protocol.QueueAction, offset int64) protocol.QueueChange {
	return protocol.QueueChange{Action: action, Job: &protocol.QueuedJob{Topic: q.topic, Offset: offset}}
}

func purgeSparesLaterJobs(q *queue) {
	q.keepDeadLetters()
	q.produce(job(""), job(""), job("", "troupe-delay-ms="+hour))
	m := q.newMember()
	m.getsOf(1, "0")
	preview := q.changes(protocol.QueueChange{Action: protocol.PurgeJobs, DryRun: true}, 2)
	q.produce(job(""))
	for _, want := range []int64{2, 0} {
		if r := q.changes(protocol.QueueChange{Action: protocol.PurgeJobs, Ends: preview.Ends}, want); r.InFlight != 1 {
			q.Errorf("the answer is %+v", r)
		}
	}
	q.checkLetter(q.deadLetters(2)[1], 2, 0, protocol.DeadPurged)
	m.gets("3")
	q.produce(job(""))
	q.changes(protocol.QueueChange{Action: protocol.PurgeJobs, Discard: true}, 1)
	m.acknowledge(one(0, accept), one(3, accept))
	q.awaitProgress(5, 0)
	q.deadLetters(2)
}

func discardEndsDeadJobs(q *queue) {
	q.keepDeadLetters()
	// A compacted topic takes no letters.
	q.must(q.alter(kmsg.ConfigResourceTypeTopic, q.deadLetterTopic(), "cleanup.policy=compact"))
	q.produce(jobs(3)...)
	m := q.newMember()
	m.gets("0-2")
	m.acknowledge(span(0, 2, reject))
	cancel := q.ofJob(protocol.CancelJob, 0)
	if r := q.change(cancel); !strings.Contains(r.Message, "already dead") {
		q.Errorf("a cancellation with a letter gives %+v", r)
	}
	q.changes(protocol.QueueChange{Action: protocol.PurgeJobs}, 0)
	q.changes(protocol.QueueChange{Action: protocol.PurgeJobs, Discard: true, DryRun: true}, 3)
	cancel.Discard = true
	q.changes(cancel, 1)
	q.changes(protocol.QueueChange{Action: protocol.PurgeJobs, Discard: true}, 2)
	q.awaitProgress(3, 0)
	q.awaitTotals(protocol.QueueTotals{Rejected: 3})
}

func cancelOneJob(q *queue) {
	q.keepDeadLetters()
	q.produce(jobs(4000)...)
	m := q.newMember()
	m.getsOf(2, "0-1")
	m.acknowledge(one(1, accept))
	for range 3 { // the last of them are not indexed
		q.produce(jobs(4000)...)
	}
	q.changes(q.ofJob(protocol.CancelJob, 15_999), 1)
	q.checkLetter(q.deadLetters(1)[0], 15_999, 0, protocol.DeadCancelled)
	for wrong, why := range map[protocol.QueuedJob]string{
		{Topic: q.topic}:                 "in flight",
		{Topic: q.topic, Offset: 1}:      "finished",
		{Topic: q.topic, Offset: -1}:     "does not exist",
		{Topic: q.topic, Offset: 16_000}: "does not exist",
		{Topic: q.topic, Partition: -1}:  "has no job",
		{Topic: q.deadLetterTopic()}:     "has no job",
		{Topic: "missing"}:               "has no job",
	} {
		id := fmt.Sprintf("%s/%d@%d", wrong.Topic, wrong.Partition, wrong.Offset)
		for _, action := range []protocol.QueueAction{protocol.CancelJob, protocol.RetryJobs} {
			r := q.change(protocol.QueueChange{Action: action, Job: &wrong})
			if r.Code == 0 || !strings.Contains(r.Message, id) || !strings.Contains(r.Message, why) {
				q.Errorf("%s of %s gives %+v", action, id, r)
			}
		}
	}
	q.awaitProgress(0, 15_998)
	unknown := q.otherGroup().change(protocol.QueueChange{Action: protocol.PurgeJobs})
	q.fails(kerr.ErrorForCode(unknown.Code), kerr.GroupIDNotFound)
}

func retryNow(q *queue) {
	q.set("share.retry.backoff.ms=" + hour)
	q.produce(job(""), job(""), job("", "troupe-delay-ms="+hour))
	m := q.newMember()
	m.gets("0-1")
	m.acknowledge(span(0, 1, release))
	q.changes(protocol.QueueChange{Action: protocol.RetryJobs, DryRun: true}, 2)
	q.changes(q.ofJob(protocol.RetryJobs, 1), 1)
	m.gets("1#2")
	q.fails(kerr.ErrorForCode(q.change(q.ofJob(protocol.RetryJobs, 2)).Code), kerr.InvalidRecordState)
	q.changes(protocol.QueueChange{Action: protocol.RetryJobs}, 1)
	m.gets("0#2")
}

func jobsAreNeverEarly(q *queue) {
	q.set("share.delay.max.ms=3000")
	q.produce(job("", "troupe-deliver-at=tomorrow"), job(""))
	m := q.newMember()
	m.gets("1")
	q.keepDeadLetters() // the job that was held gets its letter
	q.produce(job("", fmt.Sprint("troupe-deliver-at=", time.Now().Unix()+86_400)), job(""))
	m.gets("3")
	letters := q.deadLetters(2)
	q.checkLetter(letters[0], 0, 0, protocol.DeadUnreadableTime)
	q.checkLetter(letters[1], 2, 0, protocol.DeadDistantTime)
	q.awaitTotals(protocol.QueueTotals{Unschedulable: 2, Malformed: 1})
}

func manyDeliveries(q *queue) {
	q.keepDeadLetters()
	q.set("share.delivery.count.limit=100")
	q.produce(job(""))
	m := q.newMember()
	for range 100 {
		m.next(1)
		m.acknowledge(one(0, release))
	}
	q.checkLetter(q.deadLetters(1)[0], 0, 100, protocol.DeadExhausted)
}

func TestAResumeWakesFetchesInTime(t *testing.T) {
	q := startNode(t).newQueue(t)
	q.produce(jobs(2)...)
	m := q.newMember()
	m.getsOf(1, "0")
	q.set("share.paused=true")
	m.getsNothing()
	m.acknowledge(one(0, accept))
	q.must(m.send(m.fetchRequest(1, patience)))
	q.newMember().getsNothing()
	q.set("share.paused=false")
	began := time.Now()
	if f := m.receiveFetch(); f.acquired.String() != "1" {
		t.Fatalf("the fetch gives %+v", f)
	}
	long.Within(t, "the resume", time.Since(began), time.Second)
}

func TestALargePurgeSurvivesAKill(t *testing.T) {
	long.Skip(t)
	s := startCluster(t)
	first := s.newQueueOn(t, []int32{1, 2, 3}) // it creates the internal topics
	first.produce(job(""))
	first.newWorker(acceptAll(0, 0)).seeAll()
	leader := first.leaderOf(offsetsTopic, 0)%3 + 1
	q := s.newQueueOn(t, []int32{leader, leader%3 + 1, (leader+1)%3 + 1})
	q.nameDeadLetterTopic() // it does not exist, so the dead jobs wait
	q.produce(job(""))
	q.newWorker(acceptAll(0, 0)).seeAll()
	const backlog, size = 1_000_000, 10_000
	for range backlog / size {
		records := make([]*kgo.Record, size)
		for i := range records {
			records[i] = &kgo.Record{}
		}
		q.produce(records...)
	}
	wait.For(q, patience, "the purge is complete", func() error {
		return kerr.ErrorForCode(q.change(protocol.QueueChange{Action: protocol.PurgeJobs}).Code)
	})
	q.awaitTotals(protocol.QueueTotals{Cancelled: backlog})
	s.Node(leader).Kill()
	q.produce(job(""))
	q.awaitState("only the new job waits", func(s protocol.QueueState) bool {
		return s.Lag == 1 && s.DeadPending == backlog && s.Totals.Cancelled == backlog
	})
}
