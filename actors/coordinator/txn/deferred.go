package txn

import (
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kbin"

	"github.com/troupe-broker/troupe/actors/coordinator/brain"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/internal/protocol"
)

// deferredMarker is a marker that a deleted topic could not take. Its transaction has ended without
// it, since a deleted topic blocks no producer. It stays in the records of the transactional id
// until it is written or the topic is purged, so an undelete finds the right outcome.
//
// Meanwhile the producer cannot join that partition again. The marker would end its next
// transaction there.
type deferredMarker struct {
	// partition has the topic's alias.
	partition     message.TopicPartition
	producerID    int64
	producerEpoch int16
	txnVersion    int16
	commits       bool
}

// deferredRef identifies the request for a deferredMarker.
type deferredRef struct {
	id     string
	marker deferredMarker
}

// deferMarker lets a transaction end without a marker that has failed, and reports whether it does.
// That needs a deleted topic, and records that can hold the marker.
func (t *Transactions) deferMarker(now time.Time, x *transaction, p message.TopicPartition) bool {
	topic := t.image.TopicOrAlias(p.Topic)
	if topic == nil || !topic.IsDeleted() || t.txnVersion() < 1 {
		return false
	}
	x.removePartition(p)
	m := deferredMarker{p, x.producerID, x.producerEpoch, x.clientTxnVersion, x.state == prepareCommit}
	if !slices.Contains(x.deferred, m) {
		x.deferred = append(x.deferred, m)
		t.retryDeferred(now, deferredRef{x.id, m})
	}
	return true
}

func (t *Transactions) retryDeferred(now time.Time, ref deferredRef) {
	t.unwrittenDeferred = append(t.unwrittenDeferred, ref)
	t.scheduleRetry(now)
}

func (t *Transactions) sendDeferred(now time.Time, ref deferredRef) {
	m := ref.marker
	topic := t.image.TopicOrAlias(m.partition.Topic)
	switch {
	case topic == nil || topic.Partition(m.partition.Index) == nil:
		t.forgetDeferred(ref)
	case topic.Partition(m.partition.Index).Leader == message.NoNode:
		t.retryDeferred(now, ref)
	default:
		id := topic.PartitionID(m.partition.Index)
		marker := &message.WriteTxnMarker{ProducerID: m.producerID, ProducerEpoch: m.producerEpoch,
			CoordinatorEpoch: t.env.LeaderEpoch, Commit: m.commits, TxnVersion: m.txnVersion}
		t.effects.Asks = append(t.effects.Asks, brain.Ask{Ref: ref, Timeout: markerTimeout, Message: marker,
			To: message.TxnMarkerAt(topic.Partition(id.Index).Leader, topic.Name, id)})
	}
}

// deferredWritten handles a partition's answer. One that knows a later epoch has had its marker.
func (t *Transactions) deferredWritten(now time.Time, ref deferredRef, answer any) {
	m, _ := answer.(*message.TxnMarkerWritten)
	if m != nil && (m.Code == message.OK || m.Code == message.InvalidProducerEpoch) {
		t.forgetDeferred(ref)
	} else {
		t.retryDeferred(now, ref)
	}
}

// forgetDeferred writes no record. A successor may repeat the marker, but only if the producer has
// not joined the partition since, because that writes one.
func (t *Transactions) forgetDeferred(ref deferredRef) {
	if x := t.byID[ref.id]; x != nil {
		x.deferred = slices.DeleteFunc(x.deferred, func(m deferredMarker) bool { return m == ref.marker })
	}
}

// deferredFor returns the marker that a partition still lacks, by any name of its topic.
func (t *Transactions) deferredFor(x *transaction, p message.TopicPartition) (deferredMarker, bool) {
	for _, m := range x.deferred {
		topic := t.image.TopicOrAlias(m.partition.Topic)
		if topic != nil && m.partition.Index == p.Index && topic == t.image.TopicOrAlias(p.Topic) {
			return m, true
		}
	}
	return deferredMarker{}, false
}

// outcome is findOutcome for a transaction that is open in the marker's partition.
func (m deferredMarker) outcome(open *message.FindTxnOutcome) message.TxnOutcome {
	switch {
	case !m.commits:
		return message.TxnAborted
	case m.txnVersion >= 2 && m.producerID == open.ProducerID && m.producerEpoch == open.ProducerEpoch+1:
		return message.TxnCommitted
	}
	return message.TxnForgotten
}

// appendDeferred encodes the value of deferredTag.
func appendDeferred(to []byte, all []deferredMarker) []byte {
	for _, m := range all {
		to = kbin.AppendInt32(kbin.AppendString(to, m.partition.Topic), m.partition.Index)
		to = kbin.AppendInt16(kbin.AppendInt64(to, m.producerID), m.producerEpoch)
		to = kbin.AppendBool(kbin.AppendInt16(to, m.txnVersion), m.commits)
	}
	return to
}

func readDeferred(from *kbin.Reader) (all []deferredMarker) {
	for len(from.Src) > 0 && from.Ok() {
		p := message.TopicPartition{Topic: from.String(), Index: from.Int32()}
		m := deferredMarker{p, from.Int64(), from.Int16(), from.Int16(), from.Bool()}
		if protocol.IsAlias(p.Topic) {
			all = append(all, m)
		}
	}
	return all
}
