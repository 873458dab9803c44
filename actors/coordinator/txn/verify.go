package txn

import (
	"time"

	"github.com/troupe-broker/troupe/actors/message"
)

// verifyTxn is S91 and S92. It adds partitions to the producer's transaction, all or none, or only
// verifies that they belong to it.
func (t *Transactions) verifyTxn(now time.Time, m *message.VerifyTxn) *message.TxnVerified {
	x, code := t.findTransaction(m.TransactionalID, m.ProducerID, m.ProducerEpoch)
	switch {
	case code != message.OK:
		return &message.TxnVerified{Code: code}
	case m.VerifyOnly:
		return x.verifyPartitions(m)
	}
	if codes := t.unknownPartitions(m.Partitions); codes != nil {
		return &message.TxnVerified{Codes: codes}
	}
	for _, p := range m.Partitions {
		if _, lacksMarker := t.deferredFor(x, p); lacksMarker {
			return &message.TxnVerified{Code: message.ConcurrentTransactions}
		}
	}
	begins := x.state != ongoing
	if begins {
		t.setState(x, ongoing)
		x.started = now.UnixMilli()
		x.seen.begunIn = t.image
		x.joinedAt = nil
	}
	x.noteJoins(m.Partitions, t.image.Index)
	if x.addPartitions(m.Partitions) || begins {
		t.writeTransaction(now, x)
	}
	return &message.TxnVerified{Codes: make([]message.Code, len(m.Partitions))}
}

// findTransaction returns the transaction of a producer that is not fenced. While the transaction
// ends the answer is always ConcurrentTransactions, because its producer may already have
// been given the id that it will have afterwards.
func (t *Transactions) findTransaction(id string, producer int64, epoch int16) (*transaction, message.Code) {
	switch x := t.byID[id]; {
	case id == "":
		return nil, message.InvalidRequest
	case x == nil:
		return nil, message.InvalidProducerIDMapping
	case x.state.ending():
		return nil, message.ConcurrentTransactions
	case x.producerID != producer:
		return nil, message.InvalidProducerIDMapping
	case x.producerEpoch != epoch:
		return nil, message.ProducerFenced
	case t.mayHaveMissedBegin(x):
		return nil, message.ProducerFenced
	default:
		return x, message.OK
	}
}

func (x *transaction) verifyPartitions(m *message.VerifyTxn) *message.TxnVerified {
	answer := &message.TxnVerified{Codes: make([]message.Code, len(m.Partitions))}
	for i, p := range m.Partitions {
		if x.state != ongoing || !x.has(p) {
			answer.Codes[i] = message.TransactionAbortable
		}
	}
	return answer
}

// unknownPartitions returns an error code for each partition if some do not exist; nil if all do. A
// partition that this node does not know yet cannot be added: if it were still unknown when the
// transaction ends, it would be taken for a deleted one and get no marker.
func (t *Transactions) unknownPartitions(partitions []message.TopicPartition) (codes []message.Code) {
	for i, p := range partitions {
		if t.partitionExists(p) {
			continue
		}
		if codes == nil {
			codes = make([]message.Code, len(partitions))
			for j := range codes {
				codes[j] = message.OperationNotAttempted
			}
		}
		codes[i] = message.UnknownTopicOrPartition
	}
	return codes
}

func (t *Transactions) partitionExists(p message.TopicPartition) bool {
	topic := t.image.Topic(p.Topic)
	return topic != nil && topic.Partition(p.Index) != nil
}
