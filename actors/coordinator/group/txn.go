package group

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/actors/coordinator/brain"
	"github.com/troupe-broker/troupe/actors/message"
)

// txns are the offsets of transactions that have not ended (S96, KIP-447). They are written as a
// batch of the producer's. Nobody can read them before the marker, which passes through this
// coordinator and follows them in the log.
type txns struct {
	open            map[int64]*openTxn     // by producer id
	unstable        map[groupPartition]int // number of offsets in open transactions, by partition
	unstableInGroup map[string]int         // the same by group
	verifications
}

// openTxn holds the offsets that a producer has committed in one epoch.
type openTxn struct {
	producerEpoch int16
	ending        bool            // the partition has been asked to write its marker
	offsets       []pendingOffset // in the order in which they were committed
	// marker is the outcome once it is on its way to the log; else nil.
	marker *message.WriteTxnMarker
}

type pendingOffset struct {
	partition groupPartition
	offset    offset
}

// groupPartition is a partition of which a group commits offsets.
type groupPartition struct {
	group, topic string
	partition    int32
}

func (a groupPartition) compare(b groupPartition) int {
	return cmp.Or(strings.Compare(a.group, b.group), strings.Compare(a.topic, b.topic),
		cmp.Compare(a.partition, b.partition))
}

func newTxns() txns {
	return txns{open: map[int64]*openTxn{}, unstable: map[groupPartition]int{}, unstableInGroup: map[string]int{}}
}

// add keeps an offset until its transaction ends. Offsets of an older producer epoch are dropped:
// their transaction can no longer be ended.
func (t *txns) add(by brain.Txn, p pendingOffset) {
	x := t.open[by.ProducerID]
	if x == nil || x.producerEpoch < by.ProducerEpoch {
		t.removeProducer(by.ProducerID)
		x = &openTxn{producerEpoch: by.ProducerEpoch}
		t.open[by.ProducerID] = x
	}
	x.marker = nil
	x.offsets = append(x.offsets, p)
	t.unstable[p.partition]++
	t.unstableInGroup[p.partition.group]++
}

// removeProducer drops a producer's pending offsets and returns them.
func (t *txns) removeProducer(producer int64) []pendingOffset {
	x := t.open[producer]
	if x == nil {
		return nil
	}
	delete(t.open, producer)
	for _, p := range x.offsets {
		t.subtractUnstable(p.partition, 1)
	}
	return x.offsets
}

// subtractUnstable subtracts n pending offsets of a partition.
func (t *txns) subtractUnstable(at groupPartition, n int) {
	t.unstable[at] -= n
	if t.unstable[at] <= 0 {
		delete(t.unstable, at)
	}
	t.unstableInGroup[at.group] -= n
	if t.unstableInGroup[at.group] <= 0 {
		delete(t.unstableInGroup, at.group)
	}
}

// removePartition drops the pending offsets of a partition, because its offsets were deleted after
// they were written.
func (t *txns) removePartition(at groupPartition) {
	if t.unstable[at] == 0 {
		return
	}
	t.subtractUnstable(at, t.unstable[at])
	for _, x := range t.open {
		kept := x.offsets[:0]
		for _, p := range x.offsets {
			if p.partition != at {
				kept = append(kept, p)
			}
		}
		x.offsets = kept
	}
}

// partitions returns the wanted partitions with pending offsets, in order.
func (t *txns) partitions(wanted func(groupPartition) bool) (all []groupPartition) {
	for at := range t.unstable {
		if wanted(at) {
			all = append(all, at)
		}
	}
	slices.SortFunc(all, groupPartition.compare)
	return all
}

// partitionsOf returns the partitions of a group with pending offsets.
func (t *txns) partitionsOf(group string) []groupPartition {
	if t.unstableInGroup[group] == 0 {
		return nil
	}
	return t.partitions(func(at groupPartition) bool { return at.group == group })
}

// dropPending deletes pending offsets, and writes tombstones for them.
func (k *committedOffsets) dropPending(all []groupPartition) {
	for _, at := range all {
		k.txns.removePartition(at)
		k.addRecord(offsetRecord(at.group, at.topic, at.partition, nil))
	}
}

// storeTxnOffsets stores the offsets of a commit that is allowed. It returns nil if the transaction
// has to be verified first.
func (k *committedOffsets) storeTxnOffsets(
	now time.Time, from Caller, m *message.CommitTxnOffsets, verified bool,
) *message.OffsetsCommitted {
	if commitSize(&m.CommitOffsets) > k.settings.BatchBytesMax {
		return &message.OffsetsCommitted{Code: message.InvalidCommitOffsetSize}
	}
	by := brain.Txn{ProducerID: m.ProducerID, ProducerEpoch: m.ProducerEpoch}
	x := k.txns.open[m.ProducerID]
	switch {
	case x != nil && x.producerEpoch > m.ProducerEpoch:
		return &message.OffsetsCommitted{Code: message.InvalidProducerEpoch}
	case (x == nil || x.producerEpoch < m.ProducerEpoch || x.ending) && !verified &&
		(m.TxnVersion >= 2 || k.cluster.VerifiesTxns()):
		k.verifyTxn(now, from, m)
		return nil
	}
	answer := &message.OffsetsCommitted{Codes: make([]message.Code, len(m.Offsets))}
	for i, c := range m.Offsets {
		if len(c.Metadata) > k.settings.MetadataMax {
			answer.Codes[i] = message.OffsetMetadataTooLarge
			continue
		}
		if hasLostName(k.image, &c) || k.commitsReplaced(k.byName[m.Group].consumerMember(m.Member), &c) {
			answer.Codes[i] = message.UnknownTopicOrPartition
			continue
		}
		is := k.newOffset(now, m.Group, &c)
		k.txns.add(by, pendingOffset{groupPartition{m.Group, c.Topic, c.Partition}, is})
		k.addRecord(offsetRecord(m.Group, c.Topic, c.Partition, &is))
	}
	k.effects.Txn = &by
	return answer
}

// markerTimeout is how long the partition may take to write a marker.
const markerTimeout = 10 * time.Second

// pendingMarker is a marker that the partition beside this coordinator is asked to write.
type pendingMarker struct {
	from   Caller
	marker brain.Marker
}

// writeTxnMarker asks the partition to write a transaction marker. The transaction's offsets are
// committed or dropped after that.
func (k *committedOffsets) writeTxnMarker(from Caller, m *message.WriteTxnMarker) {
	k.markVerificationsStale(m.ProducerID)
	if x := k.txns.open[m.ProducerID]; x != nil {
		x.ending = true
		if m.ProducerEpoch >= x.producerEpoch {
			x.marker = m
		}
	}
	marker := brain.Marker{Txn: brain.Txn{ProducerID: m.ProducerID, ProducerEpoch: m.ProducerEpoch}, Commit: m.Commit}
	k.effects.Asks = append(k.effects.Asks, brain.Ask{Ref: pendingMarker{from, marker},
		To: message.PartitionAt(k.env.Node, k.env.Partition), Message: m, Timeout: markerTimeout})
}

// txnMarkerWritten handles the partition's answer.
func (k *committedOffsets) txnMarkerWritten(now time.Time, ref pendingMarker, answer any) {
	m, _ := answer.(*message.TxnMarkerWritten)
	if m == nil {
		m = &message.TxnMarkerWritten{Code: message.RequestTimedOut, Message: "no answer from the partition", Offset: -1}
	}
	if m.Code == message.OK {
		k.txnEnded(now, ref.marker)
	}
	k.reply(ref.from, m)
}

// txnEnded commits or drops the offsets of a transaction that has ended. An offset that was
// committed later without a transaction stays.
func (k *committedOffsets) txnEnded(now time.Time, m brain.Marker) {
	if x := k.txns.open[m.ProducerID]; x == nil || x.producerEpoch > m.ProducerEpoch {
		return
	}
	for _, p := range k.txns.removeProducer(m.ProducerID) {
		if !m.Commit {
			continue
		}
		o := k.getOrCreate(now, p.partition.group)
		if was, there := o.offsets[p.partition.topic][p.partition.partition]; !there || was.order < p.offset.order {
			o.setOffset(p.partition.topic, p.partition.partition, p.offset)
		}
	}
}
