package txn

import (
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/coordinator/brain"
	"github.com/troupe-broker/troupe/actors/message"
)

// markerTimeout is how long a partition may take to write a marker. markerBackoff is the time
// before a failed marker is sent again.
const (
	markerTimeout = 10 * time.Second
	markerBackoff = 100 * time.Millisecond
)

// pendingMarker is a marker that a partition has not written yet.
type pendingMarker struct {
	id            string
	producerID    int64
	producerEpoch int16
	partition     message.TopicPartition
}

// sendMarkers sends the markers of a transaction that ends.
func (t *Transactions) sendMarkers(now time.Time, x *transaction) {
	for _, p := range slices.Clone(x.partitions) {
		t.sendMarker(now, x, p)
	}
	t.tryComplete(now, x)
}

// sendMarker sends the marker for one partition. A purged partition needs none.
//
// A transaction has the names of its topics. So each topic that has lost such a name since it
// joined gets a marker too, by its alias.
func (t *Transactions) sendMarker(now time.Time, x *transaction, p message.TopicPartition) {
	ref := pendingMarker{x.id, x.producerID, x.producerEpoch, p}
	for former, deletion := range t.image.FormerlyNamed(p.Topic) {
		alias := message.TopicPartition{Topic: former.Alias(p.Topic), Index: p.Index}
		if x.mayHaveJoined(former, deletion, p.Index) && x.addPartitions([]message.TopicPartition{alias}) {
			t.sendMarker(now, x, alias)
		}
	}
	topic := t.image.TopicOrAlias(p.Topic)
	if topic == nil || topic.Partition(p.Index) == nil {
		x.removePartition(p)
		return
	}
	leader := topic.Partition(p.Index).Leader
	if leader == message.NoNode {
		t.retryMarker(now, x, ref)
		return
	}
	to := message.TxnMarkerAt(leader, topic.Name, topic.PartitionID(p.Index))
	t.effects.Asks = append(t.effects.Asks, brain.Ask{Ref: ref, To: to, Timeout: markerTimeout, Message: &message.WriteTxnMarker{
		ProducerID: x.producerID, ProducerEpoch: x.producerEpoch, CoordinatorEpoch: t.env.LeaderEpoch, Commit: x.state == prepareCommit, TxnVersion: x.clientTxnVersion}})
}

// noteJoins notes the topics that join the transaction with these partitions.
func (x *transaction) noteJoins(partitions []message.TopicPartition, index int64) {
	for _, p := range partitions {
		at, _ := slices.BinarySearchFunc(x.partitions, message.TopicPartition{Topic: p.Topic}, comparePartitions)
		if at == len(x.partitions) || x.partitions[at].Topic != p.Topic {
			x.setJoinedAt(p.Topic, index)
		}
	}
}

func (x *transaction) setJoinedAt(topic string, index int64) {
	if x.joinedAt == nil {
		x.joinedAt = map[string]int64{}
	}
	x.joinedAt[topic] = index
}

// mayHaveJoined reports whether a partition of a topic that has lost its name may have records of
// the transaction. If not, the transaction must not wait for it: it may never have a leader again.
//
// Without the index, only the clocks of two nodes can tell. They decide only for a partition that
// lacks replicas, since a needless marker does no harm to a healthy one.
func (x *transaction) mayHaveJoined(former *image.Topic, d message.Deletion, index int32) bool {
	if joined, isKnown := x.joinedAt[d.Name]; isKnown {
		return d.Index > joined
	}
	p := former.Partition(index)
	isHealthy := p != nil && p.Leader != message.NoNode && len(p.ISR) == len(p.Replicas)
	return isHealthy || d.Millis >= x.started
}

func (t *Transactions) retryMarker(now time.Time, x *transaction, ref pendingMarker) {
	if !t.deferMarker(now, x, ref.partition) {
		t.unwrittenMarkers = append(t.unwrittenMarkers, ref)
		t.scheduleRetry(now)
	}
}

func (t *Transactions) scheduleRetry(now time.Time) {
	if t.retryAt.IsZero() {
		t.retryAt = now.Add(markerBackoff)
	}
}

// txnMarkerWritten handles a partition's answer. After any error the marker is sent again.
func (t *Transactions) txnMarkerWritten(now time.Time, ref pendingMarker, answer any) {
	x := t.awaitingMarker(ref)
	if x == nil {
		return
	}
	m, _ := answer.(*message.TxnMarkerWritten)
	if m == nil || m.Code != message.OK && !t.isOvertaken(x, m) {
		t.retryMarker(now, x, ref)
		t.tryComplete(now, x)
		return
	}
	if x.clientTxnVersion < 2 {
		x.seen.noteMarker(ref.partition, m.Offset)
	}
	x.removePartition(ref.partition)
	t.tryComplete(now, x)
}

// awaitingMarker returns the transaction that still needs a marker; nil if there is none.
func (t *Transactions) awaitingMarker(ref pendingMarker) *transaction {
	x := t.byID[ref.id]
	if x == nil || !x.state.ending() || x.producerID != ref.producerID || x.producerEpoch != ref.producerEpoch || !x.has(ref.partition) {
		return nil
	}
	return x
}

// resendMarkers sends the failed markers again.
func (t *Transactions) resendMarkers(now time.Time) {
	failed := t.unwrittenMarkers
	t.unwrittenMarkers = nil
	deferred := t.unwrittenDeferred
	t.unwrittenDeferred = nil
	t.retryAt = time.Time{}
	for _, ref := range deferred {
		t.sendDeferred(now, ref)
	}
	for _, ref := range failed {
		if x := t.awaitingMarker(ref); x != nil {
			t.sendMarker(now, x, ref.partition)
			t.tryComplete(now, x)
		}
	}
}

// tryComplete completes a transaction that has all its markers; false if some are missing.
func (t *Transactions) tryComplete(now time.Time, x *transaction) bool {
	if len(x.partitions) > 0 || !x.state.ending() {
		return false
	}
	if x.nextProducerID != noProducerID {
		x.previousProducerID = x.producerID
		x.producerID = x.nextProducerID
		x.producerEpoch = 0
		x.nextProducerID = noProducerID
	}
	t.setState(x, x.state+completeCommit-prepareCommit)
	x.partitions = nil
	x.joinedAt = nil
	t.writeTransaction(now, x)
	x.noteCommit()
	t.holds.completed = append(t.holds.completed, x.id)
	return true
}
