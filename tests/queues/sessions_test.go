//go:build integration

package queues

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestSessions(t *testing.T) {
	startNode(t).runAll(t, []scenario{
		{"epochs", sessionEpochs},
		{"closing", closingSession},
		{"acknowledgements in a fetch", acknowledgementsInFetch},
		{"waiting fetches", waitingFetches},
		{"several partitions", severalPartitions},
		{"unknown partitions", unknownPartitions},
		{"deleted topic", deletedTopic},
		{"bytes", limitOfBytes},
		{"groups are independent", independentGroups},
	})
}

func sessionEpochs(q *queue) {
	q.produce(jobs(2)...)
	m := q.newMember()
	q.fails(m.fetch(1, 0, one(0, accept)).err, kerr.InvalidRequest)
	q.fails(m.tryAcknowledge(), kerr.InvalidShareSessionEpoch)
	for _, m.epoch = range []int32{1, -1} {
		q.fails(m.fetch(1, 0).err, kerr.ShareSessionNotFound)
		q.fails(m.tryAcknowledge(), kerr.ShareSessionNotFound)
	}
	m.epoch = 0
	m.getsOf(1, "0")
	m.epoch += 5
	q.fails(m.fetch(1, 0).err, kerr.InvalidShareSessionEpoch)
	q.fails(m.tryAcknowledge(one(0, accept)), kerr.InvalidShareSessionEpoch)
	m.epoch = 0 // the member keeps its records in a new session
	m.gets("1")
	m.acknowledge(span(0, 1, accept))
	m.name = ""
	q.fails(m.fetch(1, 0).err, kerr.InvalidRequest)
}

func closingSession(q *queue) {
	q.set("share.retry.backoff.ms=3600000") // it does not apply to an orderly end
	q.produce(jobs(4)...)
	m := q.newMember()
	m.gets("0-3")
	m.closeSession(one(1, accept))
	m.epoch = 1
	q.fails(m.fetch(1, 0).err, kerr.ShareSessionNotFound)
	m.epoch = 0
	m.gets("0#2 2-3#2")
	m.epoch = -1
	f := m.fetch(plenty, patience, one(0, accept))
	if f.err != nil || f.ackErr != nil || len(f.acquired) > 0 {
		q.Fatalf("the fetch that closes the session gives %v, %v and the records %v", f.err, f.ackErr, f.acquired)
	}
	q.newMember().gets("2-3#3")
}

func acknowledgementsInFetch(q *queue) {
	q.produce(jobs(6)...)
	m := q.newMember()
	m.getsOf(4, "0-3")
	f := m.fetch(2, patience, span(0, 3, accept, release, reject, gap))
	if f.err != nil || f.ackErr != nil || f.acquired.String() != "1#2 4" {
		q.Fatalf("the fetch gives %v, %v and the records %v", f.err, f.ackErr, f.acquired)
	}
	f = m.fetch(2, patience, one(2, accept))
	if f.err != nil || f.ackErr != kerr.InvalidRecordState || f.acquired.String() != "5" {
		q.Fatalf("the fetch gives %v, %v and the records %v", f.err, f.ackErr, f.acquired)
	}
	q.awaitProgress(1, 3)
}

// waitingFetches gives each of several waiting members one record.
func waitingFetches(q *queue) {
	var all []*member
	for range 4 {
		m := q.newMember()
		m.getsNothing()
		q.must(m.send(m.fetchRequest(1, patience)))
		all = append(all, m)
	}
	q.produce(jobs(len(all))...)
	seen := map[string]bool{}
	for _, m := range all {
		f := m.receiveFetch()
		if f.err != nil || len(f.acquired) != 1 || seen[f.acquired.String()] {
			q.Fatalf("%s gets %v and the records %v, after %v", m.name, f.err, f.acquired, seen)
		}
		seen[f.acquired.String()] = true
	}
}

func severalPartitions(q *queue) {
	_, err := q.admin.UpdatePartitions(q.limited(), 3, q.topic)
	q.must(err)
	q.client = q.newProducer() // the other one knows one partition
	records := jobs(300)
	for i, r := range records {
		r.Partition = int32(i % 3)
	}
	q.produce(records...)
	for p := range int32(3) { // a partition gets its turns once it has loaded its state
		first := q.newMember()
		first.partitions[0] = p
		first.getsOf(1, "0")
	}
	m := q.newMember()
	m.partitions = []int32{0, 1, 2}
	served := map[int32]int{}
	for len(served) < 3 {
		f := m.next(2)
		p := f.acquired[0].record.Partition
		served[p]++
		if len(f.acquired) != 2 || served[p] == 40 {
			q.Fatalf("a response has %d records, and the partitions have had these turns: %v", len(f.acquired), served)
		}
	}
	// Partition 0 stays in the session although no request names it.
	m.partitions = nil
	forget := m.fetchRequest(0, 0)
	forget.ForgottenTopicsData = []kmsg.ShareFetchRequestForgottenTopicsData{{TopicID: q.id, Partitions: []int32{1, 2}}}
	q.must(m.roundTrip(forget).err)
	if f := m.next(plenty); len(f.acquired) != 99-2*served[0] || f.acquired[0].record.Partition != 0 {
		q.Fatalf("the member has acquired %v, want the rest of partition 0", f.acquired)
	}
	m.getsNothing()
	m.partitions = []int32{1}
	m.acknowledge(span(1, 2, accept))
}

func unknownPartitions(q *queue) {
	m := q.newMember()
	m.partitions = []int32{7}
	q.fails(m.fetch(1, patience).err, kerr.UnknownTopicOrPartition)
	q.fails(m.tryAcknowledge(one(0, accept)), kerr.UnknownTopicOrPartition)
	q.id[0]++
	q.fails(q.newMember().fetch(1, patience).err, kerr.UnknownTopicID)
	for p := range int32(10_001) {
		m.partitions = append(m.partitions, p)
	}
	q.fails(m.fetch(1, 0).err, kerr.InvalidRequest)
}

func deletedTopic(q *queue) {
	q.produce(jobs(2)...)
	m := q.newMember()
	m.gets("0-1")
	m.acknowledge(one(0, accept))
	q.must(m.send(m.fetchRequest(1, patience)))
	_, err := q.admin.DeleteTopic(q.limited(), q.topic)
	q.must(err)
	if m.receiveFetch().err == nil {
		q.Fatal("the waiting fetch has no error")
	}
	q.fails(m.tryAcknowledge(one(1, accept)), kerr.UnknownTopicID)
	q.id = q.createTopic(q.topic, 1)
	q.client = q.newProducer()
	q.produce(jobs(2)...)
	q.newMember().gets("0-1")
}

func limitOfBytes(q *queue) {
	for range 4 {
		q.produce(jobs(10)...) // about 2,200 bytes
	}
	m := q.newMember()
	m.maxBytes = 1
	m.gets("0-9")
	m.maxBytes = 5000
	m.gets("10-29")
}

func independentGroups(q *queue) {
	q.produce(jobs(3)...)
	a, b := q.newMember(), q.otherGroup("share.auto.offset.reset=earliest").newMember()
	a.gets("0-2")
	a.acknowledge(span(0, 2, accept, reject, release))
	b.gets("0-2")
	a.gets("2#2")
	if n := len(q.ReadAll(q.T, q.topic, 1)); n != 3 {
		q.Errorf("a consumer reads %d records, want all 3", n)
	}
}

func TestLocks(t *testing.T) {
	startNode(t).runAll(t, []scenario{
		{"timeout", lockTimeout},
		{"renew", renewedLocks},
		{"invalid renewals", invalidRenewals},
		{"delivery limit", deliveryLimit},
		{"limit of locks", limitOfLocks},
	})
}

func lockTimeout(q *queue) {
	q.set("share.record.lock.duration.ms=1000")
	q.produce(jobs(2)...)
	a, b, began := q.newMember(), q.newMember(), time.Now()
	if f := a.gets("0-1"); f.AcquisitionLockTimeoutMillis != 1000 {
		q.Errorf("the response reports locks of %d ms", f.AcquisitionLockTimeoutMillis)
	}
	b.gets("0-1#2")
	q.notBefore(began.Add(time.Second))
	q.fails(a.tryAcknowledge(one(0, accept)), kerr.InvalidRecordState)
}

// renewedLocks renews two of three locks for ten minutes, each with another API.
func renewedLocks(q *queue) {
	q.set("share.record.lock.duration.ms=10000")
	q.produce(jobs(3)...)
	a, b := q.newMember(), q.newMember()
	a.gets("0-2")
	q.set("share.record.lock.duration.ms=600000")
	a.acknowledge(one(0, renew))
	request := a.fetchRequest(0, 0, one(1, renew))
	request.IsRenewAck = true
	request.MaxBytes = 0
	if f := a.roundTrip(request); f.err != nil || f.ackErr != nil {
		q.Fatalf("the renewal gives %v and %v", f.err, f.ackErr)
	}
	b.gets("2#2")
	a.acknowledge(span(0, 1, accept))
}

func invalidRenewals(q *queue) {
	q.produce(jobs(1)...)
	m := q.newMember()
	m.gets("0")
	q.fails(m.fetch(0, 0, one(0, renew)).ackErr, kerr.InvalidRequest) // it lacks IsRenewAck
	request := m.fetchRequest(1, 0, one(0, renew))
	request.IsRenewAck = true
	q.fails(m.roundTrip(request).err, kerr.InvalidRequest)
	q.set("share.renew.acknowledge.enable=false")
	q.fails(m.tryAcknowledge(one(0, renew)), kerr.InvalidRecordState)
	m.acknowledge(one(0, accept))
}

func deliveryLimit(q *queue) {
	q.produce(jobs(1)...)
	m := q.newMember()
	for _, want := range []string{"0", "0#2", "0#3", "0#4", "0#5"} {
		m.gets(want)
		m.acknowledge(one(0, release))
	}
	q.awaitProgress(1, 0)
	q.set("share.delivery.count.limit=2", "share.record.lock.duration.ms=1000")
	q.produce(jobs(1)...)
	m.gets("1")
	m.gets("1#2")
	q.awaitProgress(2, 0)
	m.getsNothing()
}

func limitOfLocks(q *queue) {
	q.set("share.partition.max.record.locks=100")
	q.produce(jobs(300)...)
	a, b := q.newMember(), q.newMember()
	a.wholeBatches = true
	a.getsOf(1, "0-99")
	b.getsNothing()
	a.acknowledge(span(10, 19, accept))
	b.gets("100-109")
}
