//go:build integration

package queues

import (
	"fmt"
	"math"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// scenario is a subtest with a queue of its own.
type scenario struct {
	name string
	run  func(q *queue)
}

func (s *nodes) runAll(t *testing.T, all []scenario) {
	for _, one := range all {
		t.Run(one.name, func(t *testing.T) {
			t.Parallel()
			one.run(s.newQueue(t))
		})
	}
}

// TestStatements checks what was seen on Kafka 4.3.1. Troupe improves on Q7.
func TestStatements(t *testing.T) {
	startNode(t).runAll(t, []scenario{
		{"Q1 acquire modes", acquireModes},
		{"Q2 invalid record state", invalidRecordState},
		{"Q3 invalid ranges", invalidRanges},
		{"Q4 closed connection", closedConnection},
		{"Q5 member that has not joined", memberThatHasNotJoined},
		{"Q6 deliveries shrink", deliveriesShrink},
		{"Q7 delivery passes a held record", deliveryPassesHeldRecord},
		{"Q8 lag", lagExcludesFinishedRecords},
		{"Q9 settings", invalidSettings},
		{"Q10 sparse ranges", sparseRanges},
	})
}

func acquireModes(q *queue) {
	for range 3 {
		q.produce(jobs(10)...)
	}
	m := q.newMember()
	m.wholeBatches = true
	m.getsOf(5, "0-9")
	m.wholeBatches = false
	if f := m.getsOf(5, "10-14"); f.sent != 10 {
		q.Errorf("the response has %d records, want the whole batch", f.sent)
	}
	m.version = 1 // it has no field for the mode, and Kafka would round up
	m.getsOf(6, "15-20")
	q.keepDeadLetters() // a queue never rounds up
	m.version = 2
	m.wholeBatches = true
	m.getsOf(2, "21-22")
}

func invalidRecordState(q *queue) {
	q.produce(jobs(6)...)
	a, b := q.newMember(), q.newMember()
	a.getsOf(3, "0-2")
	b.getsOf(2, "3-4")
	a.acknowledge(one(2, accept))
	for _, offset := range []int64{2, 3, 5, 99} { // finished, another's, not acquired, not written
		q.fails(a.tryAcknowledge(one(0, accept), one(offset, accept)), kerr.InvalidRecordState)
	}
	a.acknowledge(one(0, release))
	a.gets("0#2 5")
}

func invalidRanges(q *queue) {
	q.produce(jobs(6)...)
	m := q.newMember()
	m.gets("0-5")
	for _, acks := range [][]ack{
		{one(3, accept), one(1, accept)},
		{span(3, 1, accept)},
		{span(0, 2, accept), span(2, 3, accept)},
		{span(0, 2, accept, accept)},
		{span(0, 2)},
		{one(0, 9)},
	} {
		q.fails(m.tryAcknowledge(acks...), kerr.InvalidRequest)
	}
	q.fails(m.tryAcknowledge(span(0, math.MaxInt64, accept)), kerr.InvalidRecordState)
	m.acknowledge(span(0, 2, accept))
	m.acknowledge(span(0, 1, release)) // below the start offset
	m.getsNothing()
}

func closedConnection(q *queue) {
	q.produce(jobs(3)...)
	a, b := q.newMember(), q.newMember()
	a.gets("0-2")
	q.must(a.send(a.fetchRequest(plenty, time.Hour))) // a fetch that waits must not hide the end
	a.conn.Close()
	b.gets("0-2#2")
	q.produce(jobs(2)...)
	b.closeSession()
	q.newMember().collects(5, "0-2#3 3-4")
}

func memberThatHasNotJoined(q *queue) {
	q.produce(job("key", "own=header"))
	r := q.newMember().gets("0").acquired[0].record
	if string(r.Key) != "key" || string(r.Value) != padding || len(r.Headers) != 1 {
		q.Errorf("the record has changed: %+v", r)
	}
}

func deliveriesShrink(q *queue) {
	q.produce(jobs(100)...)
	m := q.newMember()
	for _, want := range []string{"0-99", "0-99#2", "0-99#3"} {
		m.gets(want)
		m.acknowledge(span(0, 99, release))
	}
	m.gets("0-49#4")
	m.acknowledge(span(0, 49, release))
	m.gets("0#5")
	m.acknowledge(one(0, release))
	m.gets("1#5")
}

func deliveryPassesHeldRecord(q *queue) {
	for range 5 {
		q.produce(jobs(1000)...)
	}
	slow, m := q.newMember(), q.newMember()
	slow.getsOf(1, "0")
	m.collects(1999, "1-1999")
	m.getsNothing() // 2,000 records are locked
	m.acknowledge(span(1, 1999, accept))
	m.collects(1999, "2000-3998")
	m.acknowledge(span(2000, 3998, accept))
	m.collects(1001, "3999-4999")
	m.acknowledge(span(3999, 4999, accept))
	q.awaitProgress(0, 1)
	slow.acknowledge(one(0, accept))
	q.awaitProgress(5000, 0)
}

func lagExcludesFinishedRecords(q *queue) {
	q.produce(jobs(3000)...)
	m := q.newMember()
	m.collects(2000, "0-1999")
	m.acknowledge(span(1, 1999, accept))
	q.awaitProgress(0, 1001)
}

func invalidSettings(q *queue) {
	for _, s := range []string{"share.unknown=1", "share.auto.offset.reset=never", "share.priority.enable=maybe",
		"share.delay.max.ms=-2",
		"share.delivery.count.limit=1", "share.delivery.count.limit=11", "share.partition.max.record.locks=4001", "share.record.lock.duration.ms=600001"} {
		if err := q.alter(kmsg.ConfigResourceTypeGroupConfig, q.group, s); err != kerr.InvalidConfig {
			q.Errorf("%s gives %v, want INVALID_CONFIG", s, err)
		}
	}
}

// sparseRanges has franz-go for a client. TestOtherClients has sparse ranges for the others.
func sparseRanges(q *queue) {
	q.set("share.priority.enable=true")
	records := jobs(100, "troupe-priority=0")
	records[93], records[97] = job("", "troupe-priority=9"), job("", "troupe-priority=9")
	records[3], records[7], records[55] = job(""), job(""), job("")
	q.produce(records...)
	ctx, client := q.limited(), q.newConsumer()
	var got []int64
	for len(got) < len(records) {
		fetches := client.PollFetches(ctx)
		q.must(fetches.Err())
		fetches.EachRecord(func(r *kgo.Record) { got = append(got, r.Offset) })
		client.MarkAcks(kgo.AckAccept)
	}
	if first := fmt.Sprint(got[:9]); first != "[93 97 3 7 55 0 1 2 4]" {
		q.Errorf("the first records are %s", first)
	}
	q.awaitProgress(100, 0)
}

// newConsumer returns a member that is franz-go's share consumer.
func (q *queue) newConsumer(opts ...kgo.Opt) *kgo.Client {
	return q.NewClient(q.T, append([]kgo.Opt{kgo.ShareGroup(q.group), kgo.ConsumeTopics(q.topic), kgo.FetchMaxWait(100 * time.Millisecond)}, opts...)...)
}
