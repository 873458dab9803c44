package txn

import (
	"math"
	"time"

	"github.com/troupe-broker/troupe/actors/message"
)

// endTxn is S93 and S94. It returns nil if it needs a fresh producer id.
func (t *Transactions) endTxn(now time.Time, m *message.EndTxn, fresh int64) *message.TxnEnded {
	if t.mustWait(m) {
		return endError(message.ConcurrentTransactions)
	}
	if m.TxnVersion < 2 {
		return t.endTxnV1(now, m)
	}
	x := t.byID[m.TransactionalID]
	if x == nil {
		return endError(message.InvalidProducerIDMapping)
	}
	switch again := x.isRetriedEnd(m); {
	case x.state.ending():
		return endError(message.ConcurrentTransactions)
	case again:
		return x.answerRetriedEnd(m)
	case m.ProducerID != x.producerID:
		return endError(message.InvalidProducerIDMapping)
	case m.ProducerEpoch != x.producerEpoch:
		return endError(message.ProducerFenced)
	case x.state != ongoing && m.Commit:
		return endError(message.InvalidTxnState)
	case m.Commit && t.mayBeIncomplete(x):
		t.abortIncomplete(now, x)
		return endError(message.ProducerFenced)
	case x.epochsExhausted() && fresh == noProducerID:
		return nil
	}
	if x.state != ongoing {
		x.started = now.UnixMilli() // an abort without a transaction ends the epoch too
	}
	next := noProducerID
	if x.epochsExhausted() {
		next = fresh
	}
	x.lastProducerEpoch = x.producerEpoch
	t.prepareEnd(now, x, m.Commit, 2, x.producerEpoch+1, next)
	if next != noProducerID {
		return &message.TxnEnded{ProducerID: next, ProducerEpoch: 0}
	}
	return &message.TxnEnded{ProducerID: x.producerID, ProducerEpoch: x.producerEpoch}
}

// isRetriedEnd reports whether a producer of version 2 repeats the end of its last transaction,
// because the response was lost. It then names the previous epoch.
func (x *transaction) isRetriedEnd(m *message.EndTxn) bool {
	switch {
	case x.state == empty, x.state == ongoing:
		return false
	case m.ProducerID == x.producerID:
		return m.ProducerEpoch == x.producerEpoch-1
	}
	return m.ProducerID == x.previousProducerID && m.ProducerEpoch == math.MaxInt16-1 && x.producerEpoch == 0
}

// answerRetriedEnd repeats the response, if the request asks for the same end. An epoch that only
// fences is given to no producer.
func (x *transaction) answerRetriedEnd(m *message.EndTxn) *message.TxnEnded {
	switch {
	case m.Commit != (x.state == completeCommit):
		return endError(message.InvalidTxnState)
	case x.producerEpoch == math.MaxInt16:
		return endError(message.ProducerFenced)
	}
	return &message.TxnEnded{ProducerID: x.producerID, ProducerEpoch: x.producerEpoch}
}

// endTxnV1 ends a transaction whose producer keeps its epoch.
func (t *Transactions) endTxnV1(now time.Time, m *message.EndTxn) *message.TxnEnded {
	x, code := t.findTransaction(m.TransactionalID, m.ProducerID, m.ProducerEpoch)
	if code != message.OK {
		return endError(code)
	}
	switch same := m.Commit == (x.state == completeCommit); {
	case x.state == empty, x.state != ongoing && !same:
		return endError(message.InvalidTxnState)
	case x.state == ongoing && m.Commit && t.mayBeIncomplete(x):
		t.abortIncomplete(now, x)
		return endError(message.ProducerFenced)
	case x.state == ongoing:
		t.prepareEnd(now, x, m.Commit, 0, x.producerEpoch, noProducerID)
	}
	return &message.TxnEnded{ProducerID: x.producerID, ProducerEpoch: x.producerEpoch}
}

// abort aborts an open transaction without a request from its producer (S89, S97). The
// transaction's epoch ends. Its producer may request the next one (KIP-360, KIP-588).
func (t *Transactions) abort(now time.Time, x *transaction) {
	x.lastProducerEpoch = x.producerEpoch
	t.prepareEnd(now, x, false, t.abortVersion(), x.producerEpoch+1, noProducerID)
}

// abortVersion is the transaction version of an abort by the coordinator. Versions below 2 are all
// alike.
func (t *Transactions) abortVersion() int16 {
	if v := t.txnVersion(); v >= 2 {
		return v
	}
	return 0
}

// prepareEnd writes how a transaction ends, and in which epoch, and sends the markers.
func (t *Transactions) prepareEnd(now time.Time, x *transaction, commit bool, version, epoch int16, next int64) {
	x.clientTxnVersion = version
	x.producerEpoch = epoch
	x.nextProducerID = next
	if commit {
		t.setState(x, prepareCommit)
	} else {
		t.setState(x, prepareAbort)
	}
	if t.tryComplete(now, x) {
		return
	}
	t.writeTransaction(now, x)
	t.sendMarkers(now, x)
}

func endError(code message.Code) *message.TxnEnded {
	return &message.TxnEnded{Code: code, ProducerID: noProducerID, ProducerEpoch: -1}
}
