package txn

import (
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/coordinator/brain"
	"github.com/troupe-broker/troupe/actors/message"
)

// witnessed is what this coordinator has seen of a producer since it has replayed its log.
type witnessed struct {
	// epochStart is set if it gave the producer its epoch.
	epochStart bool
	// begunIn is the metadata at the begin of the open transaction; nil if it was replayed.
	begunIn *image.Image
	// markers has the offset of the last marker of version 1 in each partition; -1: not known.
	markers map[message.TopicPartition]int64
}

func (w *witnessed) noteMarker(p message.TopicPartition, offset int64) {
	if w.markers == nil {
		w.markers = map[message.TopicPartition]int64{}
	}
	w.markers[p] = offset
}

// provesNewest reports whether a transaction of the producer's epoch that begins at an offset is
// certainly its newest: no earlier one has ended in the partition after that offset.
func (w *witnessed) provesNewest(p message.TopicPartition, first int64) bool {
	if marker, found := w.markers[p]; found {
		return 0 <= marker && marker < first
	}
	return w.epochStart
}

// findOutcome returns the outcome of a transaction that was open in a partition's log at an unclean
// election. If the coordinator has it open too, it is aborted: it may have lost records.
//
// A commit is reported only if it is certainly that of this transaction. In transaction version 1
// the transactions of a producer share an epoch, so only their offsets distinguish them.
func (t *Transactions) findOutcome(now time.Time, m *message.FindTxnOutcome) message.TxnOutcome {
	x := t.ofProducer(m.ProducerID)
	if x == nil {
		return message.TxnOfOtherCoordinator
	}
	if deferred, isDeferred := t.deferredFor(x, m.Partition); isDeferred {
		return deferred.outcome(m)
	}
	awaited := x.producerID == m.ProducerID && x.producerEpoch == m.ProducerEpoch && x.has(m.Partition)
	last := x.producerID == m.ProducerID && x.producerEpoch == m.ProducerEpoch+1 && x.clientTxnVersion >= 2
	switch {
	case x.state == ongoing && awaited:
		t.abortIncomplete(now, x)
		return message.TxnAborted
	case x.state == prepareCommit && awaited && x.clientTxnVersion < 2 && x.seen.provesNewest(m.Partition, m.First),
		last && (x.state == prepareCommit || x.state == completeCommit):
		return message.TxnCommitted
	case x.state == prepareAbort && x.has(m.Partition), last && x.state == completeAbort:
		return message.TxnAborted
	}
	return message.TxnForgotten
}

// mayBeIncomplete reports whether an open transaction may have lost records in an unclean election
// of one of its partitions, or partitions in one of this coordinator. A partition that has lost all
// of its records does not ask for the outcome.
func (t *Transactions) mayBeIncomplete(x *transaction) bool {
	if x.seen.begunIn == nil {
		return t.mayBeBehind(x) || slices.ContainsFunc(x.partitions, func(p message.TopicPartition) bool {
			return x.started <= lastElection(t.image, p).Millis
		})
	}
	return x.seen.begunIn != t.image && slices.ContainsFunc(x.partitions, func(p message.TopicPartition) bool {
		return lastElection(x.seen.begunIn, p).LeaderEpoch < lastElection(t.image, p).LeaderEpoch
	})
}

// lastElection returns the last unclean election of a partition, which need not exist.
func lastElection(img *image.Image, p message.TopicPartition) message.UncleanElection {
	var all message.UncleanElections
	if topic := img.Topic(p.Topic); topic != nil && topic.Partition(p.Index) != nil {
		all = topic.Partition(p.Index).Unclean
	}
	return all.Last()
}

// abortIncomplete aborts an open transaction that must not commit in part, and fences its producer.
func (t *Transactions) abortIncomplete(now time.Time, x *transaction) {
	t.effects.Warnings = append(t.effects.Warnings, brain.Warning{
		Text:       "transaction aborted and its producer fenced: it may have lost records in an unclean election or a recovery",
		Attributes: []any{"transactional_id", x.id, "producer", x.producerID}})
	t.abort(now, x)
}

// mayHaveMissedBegin reports whether the producer may be within a transaction whose begin this
// coordinator has lost in an unclean election. It must start again, or the rest would commit alone.
func (t *Transactions) mayHaveMissedBegin(x *transaction) bool {
	return x.state.idle() && !x.seen.epochStart && t.mayBeBehind(x)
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
