package txn

import "github.com/troupe-broker/troupe/actors/message"

// findOutcome returns what is known of a transaction that is open in a partition's log.
//
// A commit is reported only if it is certainly that of this transaction. In transaction version 1
// the transactions of a producer share an epoch, so that holds only while its marker is awaited.
func (t *Transactions) findOutcome(m *message.FindTxnOutcome) message.TxnOutcome {
	x := t.ofProducer(m.ProducerID)
	if x == nil {
		return message.TxnOfOtherCoordinator
	}
	awaited := x.producerID == m.ProducerID && x.producerEpoch == m.ProducerEpoch && x.has(m.Partition)
	last := x.producerID == m.ProducerID && x.producerEpoch == m.ProducerEpoch+1 && x.clientTxnVersion >= 2
	switch {
	case x.state == ongoing && awaited:
		return message.TxnOngoing
	case x.state == prepareCommit && awaited && x.clientTxnVersion < 2, last && (x.state == prepareCommit || x.state == completeCommit):
		return message.TxnCommitted
	case x.state == prepareAbort && x.has(m.Partition), last && x.state == completeAbort:
		return message.TxnAborted
	}
	return message.TxnForgotten
}

// ofProducer returns the transactional id that has or last had a producer id; nil if there is none.
func (t *Transactions) ofProducer(id int64) *transaction {
	for _, x := range t.byID {
		if x.producerID == id || x.previousProducerID == id {
			return x
		}
	}
	return nil
}

// mayBeBehind reports whether an unclean election of this coordinator may have lost later epochs of
// a producer. Partitions would refuse the epochs that follow the known one, so the producer's next
// start gets a new id.
func (t *Transactions) mayBeBehind(x *transaction) bool {
	_, p := t.image.Partition(t.env.Partition)
	if p == nil {
		return false
	}
	election := p.Unclean.Last().Millis
	return x.updated <= election || x.started >= 0 && x.started <= election
}

// isOvertaken reports whether a partition needs no marker, because it has one of those lost epochs.
func (t *Transactions) isOvertaken(x *transaction, m *message.TxnMarkerWritten) bool {
	return m.Code == message.InvalidProducerEpoch && t.mayBeBehind(x)
}
