//go:build integration

package claims

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/persistence/record"
	"github.com/troupe-broker/troupe/tests/wait"
)

// batch returns a batch with one record of the producer. The flags set whether it belongs to a
// transaction.
func (x txnProducer) batch(sequence int32, flags record.Attributes) []byte {
	b := record.NewBuilder(0)
	b.Add(time.Now().UnixMilli(), []byte("key"), []byte("value"))
	b.ProducerID = x.producerID
	b.ProducerEpoch = x.epoch
	b.BaseSequence = sequence
	b.Flags = flags
	batch, err := b.Build(nil)
	if err != nil {
		panic(err)
	}
	return batch
}

// produce sends a batch in a version of Produce and returns the error code.
func (f *fixture) produce(x txnProducer, version int16, topic string, batch []byte) int16 {
	f.b.t.Helper()
	q := produceRequest(version, topic, f.id)
	if x.id != "" {
		q.TransactionID = &x.id
	}
	q.Topics[0].Partitions[0].Records = batch
	return request[*kmsg.ProduceResponse](f.b, version, q).Topics[0].Partitions[0].ErrorCode
}

// fetchCommitted fetches a topic from its start with read_committed.
func (f *fixture) fetchCommitted(topic string) kmsg.FetchResponseTopicPartition {
	f.b.t.Helper()
	q := fetchRequest(12, topic, f.id)
	q.IsolationLevel = 1
	q.SessionEpoch = -1
	return request[*kmsg.FetchResponse](f.b, 12, q).Topics[0].Partitions[0]
}

// latestOffset returns the latest offset for an isolation level, as ListOffsets reports it.
func (f *fixture) latestOffset(topic string, isolation int8) int64 {
	f.b.t.Helper()
	q := listOffsetsRequest(6, topic, f.id)
	q.IsolationLevel = isolation
	q.Topics[0].Partitions[0].Timestamp = -1
	return request[*kmsg.ListOffsetsResponse](f.b, 6, q).Topics[0].Partitions[0].Offset
}

// TestProduceOutsideTransaction produces to a partition that is not in the transaction. Old
// versions of Produce are refused, and from v12 on the broker adds the partition. During the
// transaction a batch of the same producer that is not transactional is refused too (S92).
func TestProduceOutsideTransaction(t *testing.T) {
	f := newFixture(newBroker(t, "transaction.state.log.num.partitions=3"))
	x := f.newProducer()
	for version := int16(3); version <= 11; version++ {
		want := int16(48)
		if version == 11 {
			want = 120 // TRANSACTION_ABORTABLE (KIP-890)
		}
		f.b.checkCode("a partition outside the transaction", f.produce(x, version, f.topic, x.batch(0, record.Transactional)), want)
	}
	f.b.checkCode("a request without transactional id", f.produce(txnProducer{}, 9, f.topic, x.batch(0, record.Transactional)), 53)
	f.b.checkCode("a partition that the broker adds", f.produce(x, 12, f.topic, x.batch(0, record.Transactional)), 0)
	f.b.checkCode("the next batch, in an old version", f.produce(x, 9, f.topic, x.batch(1, record.Transactional)), 0)
	f.b.checkCode("a batch that is not transactional", f.produce(x, 9, f.topic, x.batch(2, 0)), 48)
}

// TestLastStableOffset checks that read_committed consumers get nothing from the start of an open
// transaction on, and everything after its marker (S95). It also checks the list of aborted
// transactions (S34) and the latest offset of both isolation levels (S48).
func TestLastStableOffset(t *testing.T) {
	f := newFixture(newBroker(t, "transaction.state.log.num.partitions=3"))
	for _, commit := range []bool{true, false} {
		topic := f.newName()
		f.id = f.b.createTopic(topic, 1)
		x := f.newProducer()
		f.b.checkCode("before the transaction", f.produce(txnProducer{}, 9, topic, batchOf("first")), 0)
		f.b.checkCode("in the transaction", f.produce(x, 12, topic, x.batch(0, record.Transactional)), 0)
		f.b.checkCode("after the transaction has begun", f.produce(txnProducer{}, 9, topic, batchOf("last")), 0)
		p := f.fetchCommitted(topic)
		if p.LastStableOffset != 1 || p.HighWatermark != 3 || countBatches(p.RecordBatches) != 1 || p.AbortedTransactions == nil || len(p.AbortedTransactions) != 0 {
			t.Errorf("during the transaction: %+v", p)
		}
		if all, stable := f.latestOffset(topic, 0), f.latestOffset(topic, 1); all != 3 || stable != 1 {
			t.Errorf("the latest offset is %d, and %d with read_committed, want 3 and 1", all, stable)
		}
		end := endTxnRequest(x)
		end.Commit = commit
		f.b.checkCode("EndTxn", request[*kmsg.EndTxnResponse](f.b, 5, end).ErrorCode, 0)
		wait.Until(f.b.t, 5*time.Second, "the last stable offset moves after the marker", func() bool {
			return f.fetchCommitted(topic).LastStableOffset == 4
		})
		p = f.fetchCommitted(topic)
		if aborted := len(p.AbortedTransactions); countBatches(p.RecordBatches) != 4 || commit && aborted != 0 || !commit && (aborted != 1 || p.AbortedTransactions[0].ProducerID != x.producerID || p.AbortedTransactions[0].FirstOffset != 1) {
			t.Errorf("after EndTxn with commit=%v: %+v", commit, p)
		}
		if stable := f.latestOffset(topic, 1); stable != 4 {
			t.Errorf("the latest offset with read_committed is %d, want 4", stable)
		}
	}
}

// countBatches returns the number of batches.
func countBatches(bytes []byte) (n int) {
	for len(bytes) >= record.HeaderSize {
		bytes = bytes[record.Batch(bytes).Size():]
		n++
	}
	return n
}

// TestAbortHangingTransaction aborts a transaction by WriteTxnMarkers with coordinator epoch 0, as
// Admin.abortTransaction does. The marker is accepted and moves the LSO (S128).
func TestAbortHangingTransaction(t *testing.T) {
	f := newFixture(newBroker(t, "transaction.state.log.num.partitions=3"))
	x := f.newProducer()
	f.b.checkCode("a batch", f.produce(x, 12, f.topic, x.batch(0, record.Transactional)), 0)
	described := func() kmsg.DescribeProducersResponseTopicPartitionActiveProducer {
		return request[*kmsg.DescribeProducersResponse](f.b, 0, describeProducersRequest(0, f.topic, f.id)).Topics[0].Partitions[0].ActiveProducers[0]
	}
	if p := described(); p.CoordinatorEpoch != -1 || p.CurrentTxnStartOffset != 0 || p.ProducerID != x.producerID || p.LastSequence != 0 {
		t.Errorf("%+v", p)
	}
	q := writeMarkersRequest(1, f.topic, f.id)
	q.Markers[0].ProducerID = x.producerID
	q.Markers[0].ProducerEpoch = x.epoch
	f.b.checkCode("the marker", request[*kmsg.WriteTxnMarkersResponse](f.b, 1, q).Markers[0].Topics[0].Partitions[0].ErrorCode, 0)
	if p := described(); p.CoordinatorEpoch != 0 || p.CurrentTxnStartOffset != -1 {
		t.Errorf("%+v", p)
	}
	if p := f.fetchCommitted(f.topic); p.LastStableOffset != 2 || len(p.AbortedTransactions) != 1 {
		t.Errorf("%+v", p)
	}
	q.Markers[0].ProducerEpoch--
	f.b.checkCode("a marker with an older producer epoch", request[*kmsg.WriteTxnMarkersResponse](f.b, 1, q).Markers[0].Topics[0].Partitions[0].ErrorCode, 47)
}
