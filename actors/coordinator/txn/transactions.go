// Package txn keeps the transactions of one coordinator: the producer id and epoch of each
// transactional id, the partitions of its transaction, and how the transaction ends. A request and
// the time go in; records to write, replies, and markers for partitions come out.
//
//	        InitProducerId       AddPartitionsToTxn         EndTxn, timeout, InitProducerId
//	nothing ──────────────▶ Empty ────────────────▶ Ongoing ─────▶ PrepareCommit, PrepareAbort
//	                                                   ▲                  │ every partition
//	                                AddPartitionsToTxn │                  ▼ has its marker
//	                                                   └──── CompleteCommit, CompleteAbort
//
// A transaction in a Prepare state is decided. Its markers are sent until every partition has
// written one, by the next coordinator if this one fails (KIP-98). In transaction version 2 each
// transaction has an epoch of its own, so that none of its records can follow its end (KIP-890).
//
// The rules are Kafka's (S88-S99 in docs/design/protocol.md, TransactionCoordinator and
// TransactionMetadata). There are no pending transitions: state changes at once, and is discarded
// if it cannot be written. Kafka's coordinators never stay in the states PrepareEpochFence and
// Dead, which have only their names here.
//
// This package knows no clients, disks or clocks.
package txn

import (
	"time"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/coordinator/brain"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
)

// Settings are the limits of transactions.
type Settings struct {
	// TimeoutMax is the longest timeout that a producer may request.
	TimeoutMax time.Duration
	// AbortCheckInterval is the time between two searches for transactions that have timed out.
	AbortCheckInterval time.Duration
	// Retention is how long an unused transactional id is kept.
	Retention time.Duration
	// RetentionCheckInterval is the time between two searches for expired transactional ids.
	RetentionCheckInterval time.Duration
}

// Transactions are the transactional ids of one coordinator.
type Transactions struct {
	settings Settings
	env      brain.Env
	image    *image.Image
	// byID has all transactional ids.
	byID map[string]*transaction
	// bytes estimates the memory of byID.
	bytes int64
	// open has exactly the transactions in state Ongoing.
	open map[*transaction]struct{}
	// producerIDs are requests that wait for a new producer id.
	producerIDs producerIDRequests
	// holds are requests that wait for the end of a transaction.
	holds holds
	// pauses keep commits from being decided.
	pauses []*pause
	// unwrittenMarkers and unwrittenDeferred are sent again at retryAt.
	unwrittenMarkers  []pendingMarker
	unwrittenDeferred []deferredRef
	retryAt           time.Time // zero: there are none
	// abortChecked is the time of the last search for transactions that have timed out.
	abortChecked time.Time
	// retentionChecked is the time of the last search for expired transactional ids.
	retentionChecked time.Time
	// effects are collected here until the current request has been handled.
	effects brain.Effects
}

// New returns a state machine without transactions.
func New(s Settings, at brain.Env) *Transactions {
	return &Transactions{settings: s, env: at, image: image.Empty(), byID: map[string]*transaction{}, open: map[*transaction]struct{}{},
		holds: holds{longest: holdTime, byID: map[string][]*heldRequest{}}}
}

var _ brain.StateMachine = (*Transactions)(nil)

// Count is the number of transactional ids.
func (t *Transactions) Count() int { return len(t.byID) }

// SetMetadata is part of brain.StateMachine.
func (t *Transactions) SetMetadata(img *image.Image, _ setting.Layers) { t.image = img }

// txnVersion is the transaction version of the cluster, in which the coordinator itself ends
// transactions.
func (t *Transactions) txnVersion() int16 { return t.image.Feature(message.TransactionVersionFeature) }

// Decide is part of brain.StateMachine.
func (t *Transactions) Decide(now time.Time, from brain.Caller, ask any) (out brain.Effects, known bool) {
	t.followClock(now)
	if !t.decide(now, waitingRequest{from, ask, now.Add(t.holds.longest)}, noProducerID) {
		return brain.Effects{}, false
	}
	return t.takeEffects(now), true
}

// decide handles a request. fresh is an unused producer id, or noProducerID. If the request needs
// one, it is decided again when a new id has arrived.
func (t *Transactions) decide(now time.Time, q waitingRequest, fresh int64) (known bool) {
	switch m := q.request.(type) {
	case *message.InitProducerID:
		if answer := t.initProducer(now, m, fresh); answer != nil {
			t.replyOrHold(q, m.TransactionalID, answer.Code, answer)
			return true
		}
	case *message.EndTxn:
		if answer := t.endTxn(now, m, fresh); answer != nil {
			t.replyOrHold(q, m.TransactionalID, answer.Code, answer)
			return true
		}
	case *message.VerifyTxn:
		answer := t.verifyTxn(now, m)
		t.replyOrHold(q, m.TransactionalID, answer.Code, answer)
		return true
	case *message.FindTxnOutcome:
		t.reply(q.from, &message.TxnOutcomeFound{Outcome: t.findOutcome(now, m)})
		return true
	case *message.PauseCommits:
		t.pauseCommits(now, q.from, m)
		return true
	case *message.ResumeCommits:
		t.resumeCommits(q.from, m)
		return true
	case *message.DescribeTransactions:
		t.reply(q.from, t.describeTransactions(m))
		return true
	case *message.ListTransactions:
		t.reply(q.from, t.listTransactions(now, m))
		return true
	default:
		return false
	}
	t.requestProducerID(q)
	return true
}

// HandleAnswer is part of brain.StateMachine.
func (t *Transactions) HandleAnswer(now time.Time, ref, answer any) brain.Effects {
	switch ref := ref.(type) {
	case pendingMarker:
		t.txnMarkerWritten(now, ref, answer)
	case deferredRef:
		t.deferredWritten(now, ref, answer)
	case producerIDRequest:
		t.producerIDReceived(now, ref, answer)
	}
	return t.takeEffects(now)
}

// TopicsChanged is part of brain.StateMachine. A deleted partition needs no marker, which
// sendMarker notices.
func (t *Transactions) TopicsChanged(time.Time, []string, []string) brain.Effects {
	return brain.Effects{}
}

// takeEffects ends the handling of a request, an answer or a timer.
func (t *Transactions) takeEffects(now time.Time) brain.Effects {
	t.updatePauses(now)
	t.releaseHeld(now)
	out := t.effects
	t.effects = brain.Effects{}
	return out
}

func (t *Transactions) reply(to brain.Caller, answer any) {
	if to != 0 {
		t.effects.Replies = append(t.effects.Replies, brain.Reply{To: to, Message: answer})
	}
}

// writeTransaction writes the record of a transactional id.
func (t *Transactions) writeTransaction(now time.Time, x *transaction) {
	x.updated = now.UnixMilli()
	t.effects.Records = append(t.effects.Records, x.record(t.txnVersion()))
}
