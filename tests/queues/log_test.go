//go:build integration

package queues

import (
	"fmt"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/internal/protocol"
	"github.com/troupe-broker/troupe/tests/wait"
)

func TestLogs(t *testing.T) {
	startNode(t).runAll(t, []scenario{
		{"offset resets", offsetResets},
		{"transactions", transactions},
		{"compacted before the first fetch", func(q *queue) { compactedTopic(q, false) }},
		{"compacted after the first fetch", func(q *queue) { compactedTopic(q, true) }},
		{"retention", retentionBeforeDelivery},
		{"deleted records", deletedRecords},
	})
}

func offsetResets(q *queue) {
	q.produce(aged(3*time.Hour, job("")), aged(2*time.Hour, job("")), aged(time.Minute, job("")), job(""))
	q.newMember().gets("0-3")
	q.otherGroup("share.auto.offset.reset=by_duration:PT1H").newMember().gets("2-3")
	latest := q.otherGroup().newMember()
	latest.getsNothing()
	latest.awaitProgress(4, 0)
	q.produce(job(""))
	latest.gets("4")
}

// TestLatestIsFixedByTheFirstFetch writes a record while the topics for the group and its state are
// being created.
func TestLatestIsFixedByTheFirstFetch(t *testing.T) {
	q := startNode(t).newQueue(t).otherGroup()
	q.produce(job(""))
	m := q.newMember()
	q.must(m.fetch(1, 0).err)
	q.produce(job(""))
	m.gets("1")
}

const readsUncommitted = "share.isolation.level=read_uncommitted"

func transactions(q *queue) {
	producer := q.newProducer(kgo.TransactionalID(q.group), kgo.TransactionTimeout(5*patience))
	write := func() {
		q.must(producer.BeginTransaction())
		q.produceWith(producer, jobs(2)...)
	}
	end := func(commit kgo.TransactionEndTry, next int64) {
		q.must(producer.EndTransaction(q.limited(), commit))
		wait.Until(q, patience, "the marker is written", func() bool {
			ends, err := q.admin.ListCommittedOffsets(q.limited(), q.topic)
			return err == nil && ends[q.topic][0].Offset == next
		})
	}
	write() // 0-1
	end(kgo.TryCommit, 3)
	write() // 3-4
	end(kgo.TryAbort, 6)
	write()            // 6-7
	q.produce(job("")) // 8 is behind the open transaction
	m := q.newMember()
	m.gets("0-1")
	m.getsNothing()
	q.otherGroup("share.auto.offset.reset=earliest", readsUncommitted).newMember().gets("0-1 3-4 6-8")
	end(kgo.TryCommit, 10)
	m.gets("6-8")
	write() // 10-11
	q.produce(job(""))
	m.getsNothing()
	end(kgo.TryAbort, 14)
	m.gets("12")
	m.acknowledge(span(0, 1, accept), span(6, 8, accept), one(12, accept))
	q.awaitProgress(14, 0)
}

// logBytes returns the size of partition 0 on the disk of node 1.
func (q *queue) logBytes() int64 {
	dirs, err := q.admin.DescribeBrokerLogDirs(q.limited(), 1, kadm.TopicsSet{q.topic: {0: {}}})
	q.must(err)
	return dirs.Size()
}

// compactedTopic has batches that compaction thins out, and others that it removes.
func compactedTopic(q *queue, fetchesFirst bool) {
	q.setTopic("segment.ms=100", "min.cleanable.dirty.ratio=0", "max.compaction.lag.ms=100")
	q.produce(job("first"), job("a"), job("kept"), job("b"))
	q.produce(job("a"), job("b"))
	q.produce(job("a"), job("b"))
	time.Sleep(150 * time.Millisecond) // the next record begins a segment
	q.produce(job("last"))
	m := q.newMember()
	if fetchesFirst {
		m.getsOf(1, "0")
		m.acknowledge(one(0, accept))
	}
	before := q.logBytes()
	q.setTopic("cleanup.policy=compact")
	wait.Until(q, patience, "four records are compacted away", func() bool {
		return q.logBytes() <= before-4*int64(len(padding))
	})
	var got deliveries
	for len(got) == 0 || got[len(got)-1].offset < 8 {
		f := m.fetch(plenty, patience)
		if f.err != nil || len(f.acquired) == 0 {
			q.Fatalf("after %v the fetch gives %v and no records", got, f.err)
		}
		for _, d := range f.acquired {
			if d.record == nil {
				m.acknowledge(one(d.offset, gap))
				continue
			}
			m.acknowledge(one(d.offset, accept))
			got = append(got, d)
		}
	}
	if want := map[bool]string{false: "0 2 6-8", true: "2 6-8"}[fetchesFirst]; got.String() != want {
		q.Errorf("the records are %v, want %s", got, want)
	}
	q.awaitProgress(9, 0)
	q.awaitTotals(protocol.QueueTotals{Deleted: map[bool]int64{false: 0, true: 4}[fetchesFirst]})
}

func retentionBeforeDelivery(q *queue) {
	q.set("errors.deadletterqueue.topic.name=")
	q.produce(jobs(10)...)
	m := q.newMember()
	m.getsOf(3, "0-2")
	m.acknowledge(span(0, 2, accept))
	q.setTopic("retention.ms=1")
	q.awaitProgress(10, 0)
	q.awaitTotals(protocol.QueueTotals{Deleted: 7})
	q.setTopic("retention.ms=-1")
	q.produce(job(""))
	m.gets("10")
}

func deletedRecords(q *queue) {
	q.produce(jobs(10)...)
	m := q.newMember()
	m.getsOf(2, "0-1")
	_, err := q.admin.DeleteRecords(q.limited(), kadm.Offsets{q.topic: {0: {Topic: q.topic, At: 6}}})
	q.must(err)
	m.gets("6-9")
	m.acknowledge(span(0, 1, accept))
	q.awaitTotals(protocol.QueueTotals{Deleted: 6})
	q.awaitLog("records were deleted before the share group had finished them")
}

func TestTieredTopic(t *testing.T) {
	q := startNode(t, "remote.storage.url=file://"+t.TempDir(), "remote.storage.upload.interval.ms=200").newQueue(t, "share.priority.enable=true")
	q.setTopic("segment.bytes=65536", "remote.storage.enable=true", "local.retention.ms=1")
	q.keepDeadLetters()
	const batches, size = 60, 200 // more than the node reads at once
	for i := range batches {
		records := jobs(size)
		if i == batches-2 {
			records[5] = job("urgent", "troupe-priority=9")
		}
		for _, r := range records {
			aged(time.Duration(batches-i)*time.Hour, r)
		}
		q.produce(records...)
	}
	wait.Until(q, patience, "the records have left the disk", func() bool { return q.logBytes() == 0 })
	q.produce(job(""))

	const urgent, end = (batches-2)*size + 5, batches*size + 1
	m := q.newMember()
	m.gets(fmt.Sprint(urgent))
	m.acknowledge(one(urgent, reject))
	if letter := q.deadLetters(1)[0]; string(letter.Key) != "urgent" {
		t.Errorf("the dead letter has the key %q", letter.Key)
	}
	for next := int64(0); next < end; {
		var acks []ack
		for _, d := range m.next(700).acquired {
			if next == urgent {
				next++
			}
			if d.offset != next {
				t.Fatalf("offset %d has arrived, want %d", d.offset, next)
			}
			acks = append(acks, one(next, accept))
			next++
		}
		m.acknowledge(acks...)
	}
	q.awaitProgress(end, 0)
	q.otherGroup("share.auto.offset.reset=by_duration:PT10H30M").newMember().getsOf(1, fmt.Sprint((batches-10)*size))
}
