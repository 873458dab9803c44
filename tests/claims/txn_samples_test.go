//go:build integration

package claims

import (
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// txnSamples returns samples for the APIs of transactions.
func (f *fixture) txnSamples() map[kmsg.Key]sample {
	return map[kmsg.Key]sample{
		kmsg.AddPartitionsToTxn: {good: func(int16) kmsg.Request { return addPartitionsRequest(f.newProducer(), f.topic) },
			bad: func(int16) kmsg.Request { return addPartitionsRequest(f.newProducer(), "missing") }},
		kmsg.AddOffsetsToTxn: {good: func(int16) kmsg.Request { return addOffsetsRequest(f.newProducer(), "group") },
			bad: func(int16) kmsg.Request { return addOffsetsRequest(f.newProducer(), "") }},
		kmsg.EndTxn: {good: func(int16) kmsg.Request { return endTxnRequest(f.newTransaction()) }, bad: func(int16) kmsg.Request { return endTxnRequest(f.newProducer()) }},
		kmsg.TxnOffsetCommit: {good: func(int16) kmsg.Request { return txnOffsetCommitRequest(f.newTransaction(), f.topic) },
			bad: func(int16) kmsg.Request { return txnOffsetCommitRequest(f.newTransaction(), "missing") }},
		kmsg.DescribeTransactions: {good: func(int16) kmsg.Request {
			return &kmsg.DescribeTransactionsRequest{TransactionalIDs: []string{f.newTransaction().id}}
		},
			bad: func(int16) kmsg.Request {
				return &kmsg.DescribeTransactionsRequest{TransactionalIDs: []string{"missing"}}
			}},
		kmsg.ListTransactions: {good: func(int16) kmsg.Request { return listTransactionsRequest("") }, bad: func(v int16) kmsg.Request {
			if v < 2 {
				return nil // no field can be invalid
			}
			return listTransactionsRequest("(")
		}},
	}
}

// txnProducer is a producer with a transactional id.
type txnProducer struct {
	id         string
	producerID int64
	epoch      int16
}

// newProducer returns a producer with a new transactional id.
func (f *fixture) newProducer() txnProducer {
	x := txnProducer{id: f.newName()}
	q := kmsg.NewPtrInitProducerIDRequest()
	q.TransactionalID = &x.id
	q.TransactionTimeoutMillis = 60_000
	for range 100 {
		r := request[*kmsg.InitProducerIDResponse](f.b, 4, q)
		x.producerID = r.ProducerID
		x.epoch = r.ProducerEpoch
		if r.ErrorCode == 0 {
			return x
		}
		time.Sleep(50 * time.Millisecond) // the coordinator may be loading
	}
	f.b.t.Fatal("InitProducerId fails 100 times")
	return x
}

// newTransaction returns a new producer with an open transaction, which has a partition and the
// offsets of group "group".
func (f *fixture) newTransaction() txnProducer {
	x := f.newProducer()
	r := request[*kmsg.AddPartitionsToTxnResponse](f.b, 3, addPartitionsRequest(x, f.topic))
	f.b.checkCode("AddPartitionsToTxn", r.Topics[0].Partitions[0].ErrorCode, 0)
	f.b.checkCode("AddOffsetsToTxn", request[*kmsg.AddOffsetsToTxnResponse](f.b, 3, addOffsetsRequest(x, "group")).ErrorCode, 0)
	return x
}

func addPartitionsRequest(x txnProducer, topic string) *kmsg.AddPartitionsToTxnRequest {
	return &kmsg.AddPartitionsToTxnRequest{TransactionalID: x.id, ProducerID: x.producerID, ProducerEpoch: x.epoch,
		Topics: []kmsg.AddPartitionsToTxnRequestTopic{{Topic: topic, Partitions: []int32{0}}},
		Transactions: []kmsg.AddPartitionsToTxnRequestTransaction{{TransactionalID: x.id, ProducerID: x.producerID, ProducerEpoch: x.epoch,
			Topics: []kmsg.AddPartitionsToTxnRequestTransactionTopic{{Topic: topic, Partitions: []int32{0}}}}}}
}

func addOffsetsRequest(x txnProducer, group string) *kmsg.AddOffsetsToTxnRequest {
	return &kmsg.AddOffsetsToTxnRequest{TransactionalID: x.id, ProducerID: x.producerID, ProducerEpoch: x.epoch, Group: group}
}

func endTxnRequest(x txnProducer) *kmsg.EndTxnRequest {
	return &kmsg.EndTxnRequest{TransactionalID: x.id, ProducerID: x.producerID, ProducerEpoch: x.epoch, Commit: true}
}

func txnOffsetCommitRequest(x txnProducer, topic string) *kmsg.TxnOffsetCommitRequest {
	q := &kmsg.TxnOffsetCommitRequest{TransactionalID: x.id, Group: "group", ProducerID: x.producerID, ProducerEpoch: x.epoch, Generation: -1}
	q.Topics = []kmsg.TxnOffsetCommitRequestTopic{{Topic: topic, Partitions: []kmsg.TxnOffsetCommitRequestTopicPartition{{Offset: 1, LeaderEpoch: -1, Metadata: ptr("")}}}}
	return q
}

func listTransactionsRequest(pattern string) *kmsg.ListTransactionsRequest {
	q := kmsg.NewPtrListTransactionsRequest()
	q.StateFilters = []string{"Ongoing"}
	q.TransactionalIDPattern = &pattern
	return q
}
