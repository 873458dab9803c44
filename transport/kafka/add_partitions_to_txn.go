package kafka

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
)

// addPartitionsToTxnAPI serves AddPartitionsToTxn, which adds partitions to a producer's
// transaction, all of them or none (S91). v2 has a code for a fenced producer, v3 is flexible. v4
// has several transactions and may only verify, as brokers do among each other (KIP-890). v5 is
// transaction version 2.
var addPartitionsToTxnAPI = api{key: 24, min: 0, max: 5, handle: decoded(onAddPartitionsToTxn), schema: "s@-3 8@-3 2@-3 (s [4])@-3 (s 8 2 1 (s [4]))@4+"}

func onAddPartitionsToTxn(c stage.Context, r *Request, q *kmsg.AddPartitionsToTxnRequest) {
	resp := kmsg.NewPtrAddPartitionsToTxnResponse()
	if r.Version >= 4 && r.respondIfRefused(c, r.checkCluster(c, kmsg.ACLOperationClusterAction)) {
		return
	}
	g := newFanIn(func(c stage.Context) { r.Respond(c, resp) })
	if r.Version < 4 {
		g.pending++
		clientTxnPartitions(c, r, q, resp).send(c, r, g.arrived)
	}
	resp.Transactions = make([]kmsg.AddPartitionsToTxnResponseTransaction, len(q.Transactions))
	for i := range q.Transactions {
		g.pending++
		brokerTxnPartitions(r, &q.Transactions[i], &resp.Transactions[i]).send(c, r, g.arrived)
	}
	g.allAsked(c)
}

// clientTxnPartitions returns the partitions in a client's request, with the places for their error
// codes in the response.
func clientTxnPartitions(c stage.Context, r *Request, q *kmsg.AddPartitionsToTxnRequest, resp *kmsg.AddPartitionsToTxnResponse) *txnPartitions {
	e := &txnPartitions{request: message.VerifyTxn{TransactionalID: q.TransactionalID, ProducerID: q.ProducerID, ProducerEpoch: q.ProducerEpoch}}
	refused := r.checkTxn(c, kmsg.ACLOperationWrite, q.TransactionalID)
	resp.Topics = make([]kmsg.AddPartitionsToTxnResponseTopic, len(q.Topics))
	for i, t := range q.Topics {
		rt := &resp.Topics[i]
		rt.Topic = t.Topic
		rt.Partitions = make([]kmsg.AddPartitionsToTxnResponseTopicPartition, len(t.Partitions))
		failed := refused
		if failed == message.OK {
			failed = r.checkTopic(c, kmsg.ACLOperationWrite, t.Topic)
		}
		for j, p := range t.Partitions {
			rt.Partitions[j].Partition = p
			e.add(r, t.Topic, p, &rt.Partitions[j].ErrorCode)
			if failed != message.OK {
				rt.Partitions[j].ErrorCode = int16(failed)
				e.missing = true
			}
		}
	}
	return e
}

// brokerTxnPartitions returns the partitions of one transaction in a broker's request, with the
// places for their error codes in the response.
func brokerTxnPartitions(r *Request, q *kmsg.AddPartitionsToTxnRequestTransaction, resp *kmsg.AddPartitionsToTxnResponseTransaction) *txnPartitions {
	e := &txnPartitions{request: message.VerifyTxn{TransactionalID: q.TransactionalID, ProducerID: q.ProducerID, ProducerEpoch: q.ProducerEpoch, VerifyOnly: q.VerifyOnly}}
	resp.TransactionalID = q.TransactionalID
	resp.Topics = make([]kmsg.AddPartitionsToTxnResponseTransactionTopic, len(q.Topics))
	for i, t := range q.Topics {
		rt := &resp.Topics[i]
		rt.Topic = t.Topic
		rt.Partitions = make([]kmsg.AddPartitionsToTxnResponseTransactionTopicPartition, len(t.Partitions))
		for j, p := range t.Partitions {
			rt.Partitions[j].Partition = p
			e.add(r, t.Topic, p, &rt.Partitions[j].ErrorCode)
		}
	}
	return e
}
