//go:build integration

package queues

import (
	"fmt"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/internal/protocol"
	"github.com/troupe-broker/troupe/tests/long"
)

const hour = "3600000"

// allAdditions switches on every addition that reads records.
var allAdditions = []string{"share.priority.enable=true", "share.delay.max.ms=" + hour, "share.record.ttl.ms=" + hour, "share.key.order.enable=true"}

func TestAdditions(t *testing.T) {
	startNode(t).runAll(t, []scenario{
		{"off by default", additionsAreOff},
		{"priority", priority},
		{"delay", delay},
		{"longest delay", longestDelay},
		{"time to live", timeToLive},
		{"expiry while waiting", expiryWhileWaiting},
		{"backoff", backoff},
		{"longest backoff", longestBackoff},
		{"key order", keyOrder},
		{"key order wins", keyOrderWins},
		{"key order with a client that fetches ahead", keyOrderWithFetchAhead},
		{"delayed records hold up nothing", delayedRecordsHoldUpNothing},
		{"a slow job holds up only its key", slowJobHoldsUpItsKey},
		{"malformed headers", malformedHeaders},
		{"switched on over a backlog", switchedOnOverBacklog},
	})
}

// mixed returns records that arrive as 6, then 0 and 4, and then 1 if all additions are on.
func mixed() []*kgo.Record {
	return []*kgo.Record{job("a"), job("a"), job("", "troupe-delay-ms="+hour), aged(time.Minute, job("", "troupe-ttl-ms=1000")), job("b"),
		job("", fmt.Sprint("troupe-deliver-at=", time.Now().Add(time.Hour).UnixMilli())), job("", "troupe-priority=9")}
}

func additionsAreOff(q *queue) {
	q.produce(mixed()...)
	m := q.newMember()
	m.gets("0-6")
	m.acknowledge(one(0, release))
	m.gets("0#2")
}

func TestAdditionsInCompressedBatches(t *testing.T) {
	s := startNode(t)
	for i, codec := range []kgo.CompressionCodec{kgo.NoCompression(), kgo.GzipCompression(), kgo.SnappyCompression(), kgo.Lz4Compression(),
		kgo.ZstdCompression()} {
		t.Run(fmt.Sprint("codec ", i), func(t *testing.T) {
			q := s.newQueue(t, allAdditions...)
			q.keepDeadLetters()
			q.produceWith(q.newProducer(kgo.ProducerBatchCompression(codec)), mixed()...)
			m := q.newMember()
			if got := m.gets("6").acquired[0].record.Attrs.CompressionType(); int(got) != i {
				t.Fatalf("the batch has codec %d", got)
			}
			m.gets("0 4")
			m.acknowledge(one(0, accept), one(4, accept), one(6, accept))
			m.gets("1")
			if letter := q.deadLetters(1)[0]; string(letter.Value) != padding || header(letter, "__dlq.errors.offset") != "3" {
				t.Errorf("the dead letter is %+v", letter)
			}
			q.awaitProgress(1, 3)
		})
	}
}

func priority(q *queue) {
	q.set("share.priority.enable=true")
	q.produce(job("", "troupe-priority=0"), job(""), job("", "troupe-priority=31"), job("", "troupe-priority=4"))
	q.produce(job("", "troupe-priority=5"), job("", "troupe-priority=31"), job("", "troupe-priority=3"))
	m := q.newMember()
	m.wholeBatches = true
	m.gets("2 5")
	m.gets("4")
	m.acknowledge(one(5, release)) // it keeps its priority
	for _, want := range []string{"5#2", "1 3", "6", "0"} {
		m.gets(want)
	}
}

func TestUrgentRecordOvertakesAMillion(t *testing.T) {
	long.Skip(t)
	q := startNode(t).newQueue(t, "share.priority.enable=true")
	const backlog, size = 1_000_000, 10_000
	for range backlog / size {
		records := make([]*kgo.Record, size)
		for i := range records {
			records[i] = &kgo.Record{}
		}
		q.produce(records...)
	}
	q.produce(job("", "troupe-priority=5"))
	m := q.newMember()
	m.gets("1000000")
	m.getsOf(10, "0-9")
	q.produce(job("", "troupe-priority=5"))
	m.gets("1000001")
}

func delay(q *queue) {
	q.set("share.delay.max.ms=" + hour)
	m := q.newMember()
	for i, header := range []func(due time.Time) string{
		func(time.Time) string { return "troupe-delay-ms=60400" },
		func(due time.Time) string { return fmt.Sprint("troupe-deliver-at=", due.UnixMilli()) },
		func(due time.Time) string {
			return "troupe-deliver-at=" + due.In(time.FixedZone("", -5*3600)).Format(time.RFC3339Nano)
		},
	} {
		due := time.Now().Add(400 * time.Millisecond)
		q.produce(aged(time.Minute, job("", header(due)))) // a delay counts from the timestamp
		m.gets(fmt.Sprint(i))
		q.notBefore(due)
	}
	q.produce(job("", "troupe-delay-ms="+hour), job("", "troupe-deliver-at=2001-01-01T00:00:00Z"), job("", "troupe-delay-ms=0"))
	m.gets("4-5")
}

func longestDelay(q *queue) {
	q.set("share.delay.max.ms=400")
	due := time.Now().Add(800 * time.Millisecond)
	q.produce(job("", "troupe-delay-ms=9223372036854775807"), job("", "troupe-delay-ms=800"))
	q.newMember().gets("1") // without a dead-letter topic, both wait for their time
	q.notBefore(due)
}

func timeToLive(q *queue) {
	q.set("share.record.ttl.ms=" + hour)
	q.produce(aged(2*time.Hour, job("")), aged(2*time.Hour, job("", "troupe-ttl-ms=36000000")), aged(time.Minute, job("", "troupe-ttl-ms=1000")),
		aged(time.Minute, job("", "troupe-ttl-ms=600000")), aged(time.Minute, job("")))
	q.newMember().gets("3-4")
	q.awaitProgress(3, 2)
	q.awaitTotals(protocol.QueueTotals{Expired: 3})
}

// expiryWhileWaiting lets records expire that wait behind others, and for their delay.
func expiryWhileWaiting(q *queue) {
	q.set("share.record.ttl.ms="+hour, "share.delay.max.ms="+hour)
	q.produce(job(""), job(""), job("", "troupe-ttl-ms=500"), job("", "troupe-ttl-ms=500", "troupe-delay-ms="+hour), job(""))
	m := q.newMember()
	m.getsOf(1, "0")
	q.awaitProgress(0, 3)
	m.gets("1 4")
}

func backoff(q *queue) {
	q.set("share.retry.backoff.ms=200")
	q.produce(job(""))
	m := q.newMember()
	m.gets("0")
	for i, wait := range []time.Duration{200, 400, 800} {
		due := time.Now().Add(wait * time.Millisecond)
		m.acknowledge(one(0, release))
		m.gets(fmt.Sprint("0#", i+2))
		q.notBefore(due)
	}
	q.set("share.retry.backoff.ms=" + hour)
	m.acknowledge(one(0, release))
	q.produce(job(""))
	m.gets("1")
}

func longestBackoff(q *queue) {
	q.set("share.retry.backoff.ms="+hour, "share.retry.backoff.max.ms=300")
	q.produce(job(""))
	lost := q.newMember()
	lost.gets("0")
	due := time.Now().Add(300 * time.Millisecond)
	lost.conn.Close()
	q.newMember().gets("0#2")
	q.notBefore(due)
}

func keyOrder(q *queue) {
	q.set("share.key.order.enable=true", "share.delivery.count.limit=2")
	q.produce(job("a"), job("a"), job("b"), job(""), job(""), job("a"), job("b"), job("a"))
	a, b := q.newMember(), q.newMember()
	a.wholeBatches = true
	a.gets("0 2-4")
	b.getsNothing()
	a.acknowledge(one(0, release))
	b.gets("0#2")
	b.acknowledge(one(0, release)) // it has reached the limit
	b.gets("1")
	b.acknowledge(one(1, reject))
	b.gets("5")
	b.acknowledge(one(5, accept))
	a.acknowledge(one(2, accept))
	b.collects(2, "6-7")
}

func keyOrderWins(q *queue) {
	q.set(allAdditions...)
	q.set("share.retry.backoff.ms=" + hour)
	q.produce(job("a", "troupe-priority=0"), job("a", "troupe-priority=31"), job("b", "troupe-delay-ms="+hour), job("b"), job("c"), job("c"))
	m := q.newMember()
	m.gets("4")
	m.gets("0")
	m.acknowledge(one(0, accept), one(4, release))
	m.gets("1")
	m.getsNothing()
}

// keyOrderWithFetchAhead has franz-go, whose acknowledgement cannot pass its own waiting fetch.
func keyOrderWithFetchAhead(q *queue) {
	q.set("share.key.order.enable=true")
	const n = 20
	for range n {
		q.produce(job("a"))
	}
	ctx, client := q.limited(), q.newConsumer(kgo.FetchMaxWait(5*time.Second))
	for want := range int64(n) {
		fetches := client.PollFetches(ctx)
		q.must(fetches.Err())
		if all := fetches.Records(); len(all) != 1 || all[0].Offset != want {
			q.Fatalf("%d records have arrived, want only offset %d", len(all), want)
		}
		time.Sleep(10 * time.Millisecond) // the client sends its next fetch during the job
		client.MarkAcks(kgo.AckAccept)
	}
	q.awaitProgress(n, 0)
}

func delayedRecordsHoldUpNothing(q *queue) {
	q.set("share.delay.max.ms="+hour, "share.partition.max.record.locks=100")
	for range 10 {
		q.produce(jobs(1000, "troupe-delay-ms="+hour)...)
	}
	q.produce(jobs(100)...)
	q.newMember().collects(100, "10000-10099")
}

func slowJobHoldsUpItsKey(q *queue) {
	q.set("share.key.order.enable=true", "share.partition.max.record.locks=100")
	for range 5 {
		records := jobs(1000)
		for _, r := range records {
			r.Key = []byte("slow")
		}
		q.produce(records...)
	}
	q.produce(job("quick"), job("quick"))
	slow, m := q.newMember(), q.newMember()
	slow.getsOf(1, "0")
	m.gets("5000")
	m.acknowledge(one(5000, accept))
	m.gets("5001")
	slow.acknowledge(one(0, accept))
	m.gets("1")
}

func malformedHeaders(q *queue) {
	q.set(allAdditions...)
	var records []*kgo.Record
	for _, h := range []string{"troupe-priority=high", "troupe-priority=\x00\x00\x00\x09", "troupe-ttl-ms=short",
		"troupe-ttl-ms=-1", "troupe-delay-ms=soon", "troupe-deliver-at=tomorrow"} {
		records = append(records, job("", h))
	}
	q.produce(append(records, job(""))...)
	q.newMember().gets("0-3 6")
	q.awaitProgress(0, 7)
	q.awaitTotals(protocol.QueueTotals{Malformed: 6})
}

func switchedOnOverBacklog(q *queue) {
	q.produce(jobs(2)...)
	q.produce(mixed()...)
	m := q.newMember()
	m.getsOf(2, "0-1")
	m.acknowledge(one(1, accept))
	q.set(allAdditions...)
	m.gets("8")
	m.gets("2 6")
	m.acknowledge(one(0, accept)) // its lock has stayed
	q.set("share.delay.max.ms=0", "share.key.order.enable=false")
	m.gets("3-4 7")
}
