//go:build integration

package queues

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/tests/broker"
)

const (
	takesLetters  = "errors.deadletterqueue.group.enable=true"
	copiesRecord  = "errors.deadletterqueue.copy.record.enable=true"
	copiesNothing = "errors.deadletterqueue.copy.record.enable=false"
)

func (q *queue) deadLetterTopic() string { return "dlq." + q.topic }

func (q *queue) nameDeadLetterTopic() {
	q.Helper()
	q.set("errors.deadletterqueue.topic.name=" + q.deadLetterTopic())
}

// keepDeadLetters creates a dead-letter topic with these settings, and has records copied to it.
func (q *queue) keepDeadLetters(settings ...string) {
	q.Helper()
	q.createTopic(q.deadLetterTopic(), 1, append(settings, takesLetters)...)
	q.nameDeadLetterTopic()
	q.set(copiesRecord)
}

// deadLetters waits for exactly n dead letters.
func (q *queue) deadLetters(n int) (all []*kgo.Record) {
	q.Helper()
	ctx, client := q.limited(), q.NewClient(q.T, broker.FromStart(q.deadLetterTopic(), 1), kgo.FetchMaxWait(100*time.Millisecond))
	for len(all) < n && ctx.Err() == nil {
		all = append(all, client.PollFetches(ctx).Records()...)
	}
	if len(all) != n {
		q.Fatalf("there are %d dead letters, want %d", len(all), n)
	}
	return all
}

// header returns the value of a header; empty if there is none.
func header(r *kgo.Record, name string) string {
	for _, h := range r.Headers {
		if h.Key == name {
			return string(h.Value)
		}
	}
	return ""
}

// checkLetter checks Kafka's headers.
func (q *queue) checkLetter(r *kgo.Record, offset, deliveries int, reason string) {
	q.Helper()
	for name, want := range map[string]any{"topic": q.topic, "partition": 0, "offset": offset, "group": q.group, "delivery.count": deliveries,
		"message": reason} {
		if got := header(r, "__dlq.errors."+name); got != fmt.Sprint(want) {
			q.Errorf("the letter for offset %d has %q for %s, want %v", offset, got, name, want)
		}
	}
}

const rejected = "Offset rejected by client."

func TestDeadLetters(t *testing.T) {
	startNode(t).runAll(t, []scenario{
		{"reasons", reasonsOfLetters},
		{"without the record", letterWithoutRecord},
		{"missing target", missingTarget},
		{"record beyond the target's limit", tooLargeRecord},
		{"many", manyLetters},
	})
}

func reasonsOfLetters(q *queue) {
	q.keepDeadLetters()
	q.set("share.delivery.count.limit=2", "share.record.ttl.ms="+hour)
	q.produce(job("a", "trace=1"), job("b", "trace=2"), job(""))
	m := q.newMember()
	m.gets("0-2")
	m.acknowledge(span(0, 2, reject, release, accept))
	m.gets("1#2")
	m.acknowledge(one(1, release))
	q.produce(aged(2*time.Hour, job("c", "trace=3")))
	q.awaitProgress(4, 0)
	all := q.deadLetters(3)
	q.checkLetter(all[0], 0, 1, rejected)
	q.checkLetter(all[1], 1, 2, "Offset delivery count exceeded the threshold.")
	q.checkLetter(all[2], 3, 0, "Offset expired.")
	for i, r := range all {
		if string(r.Key) != "abc"[i:i+1] || string(r.Value) != padding || header(r, "trace") != fmt.Sprint(i+1) {
			q.Errorf("letter %d lacks its record: %+v", i, r)
		}
	}
}

func letterWithoutRecord(q *queue) {
	q.createTopic(q.deadLetterTopic(), 1, takesLetters)
	q.nameDeadLetterTopic()
	q.set(copiesNothing)
	q.produce(job("a", "trace=1"))
	m := q.newMember()
	m.gets("0")
	m.acknowledge(one(0, reject))
	r := q.deadLetters(1)[0]
	q.checkLetter(r, 0, 1, rejected)
	if r.Key != nil || r.Value != nil || header(r, "trace") != "" {
		q.Errorf("the letter has parts of its record: %+v", r)
	}
}

func missingTarget(q *queue) {
	q.nameDeadLetterTopic()
	q.set(copiesRecord, "share.key.order.enable=true")
	q.produce(job("a"), job("a"))
	m := q.newMember()
	m.gets("0")
	m.acknowledge(one(0, reject))
	m.gets("1")
	m.acknowledge(one(1, accept))
	q.awaitLog("the topic " + q.deadLetterTopic() + " does not exist")
	q.createTopic(q.deadLetterTopic(), 1)
	q.awaitLog("the topic " + q.deadLetterTopic() + " lacks " + takesLetters)
	q.awaitProgress(0, 0)
	q.must(q.alter(kmsg.ConfigResourceTypeTopic, q.deadLetterTopic(), takesLetters))
	q.checkLetter(q.deadLetters(1)[0], 0, 1, rejected)
	q.awaitProgress(2, 0)
}

func tooLargeRecord(q *queue) {
	q.keepDeadLetters("max.message.bytes=2000")
	q.produce(job(""), kgo.StringRecord(strings.Repeat("x", 5000)), job(""))
	m := q.newMember()
	m.gets("0-2")
	m.acknowledge(span(0, 2, reject))
	for i, r := range q.deadLetters(3) {
		q.checkLetter(r, i, 1, rejected)
		if omitted := header(r, "__dlq.errors.omitted"); omitted != "" || (len(r.Value) == 5000) != (i == 1) {
			q.Errorf("letter %d has %d bytes, and the omission %q", i, len(r.Value), omitted)
		}
	}
}

func manyLetters(q *queue) {
	const n = 9000
	q.keepDeadLetters()
	q.set("share.record.ttl.ms=" + hour)
	for range 3 {
		records := jobs(n / 3)
		for _, r := range records {
			aged(2*time.Hour, r)
		}
		q.produce(records...)
	}
	q.produce(job(""))
	q.newMember().gets(fmt.Sprint(n))
	for i, r := range q.deadLetters(n) {
		if got := header(r, "__dlq.errors.offset"); got != fmt.Sprint(i) || string(r.Value) != padding {
			q.Fatalf("letter %d is for offset %s, and has %d bytes", i, got, len(r.Value))
		}
	}
}

func TestDeadLetterTopicIsCreated(t *testing.T) {
	q := startNode(t, "errors.deadletterqueue.auto.create.topics.enable=true").newQueue(t)
	q.nameDeadLetterTopic()
	q.produce(job(""))
	m := q.newMember()
	m.gets("0")
	m.acknowledge(one(0, reject))
	q.awaitProgress(1, 0)
	q.checkLetter(q.deadLetters(1)[0], 0, 1, rejected)
}
