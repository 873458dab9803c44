package check

import (
	"encoding/binary"
	"fmt"
	"math"
	"time"

	"github.com/cespare/xxhash/v2"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/persistence/record"
)

// History is what all clients together know of a broker.
type History struct {
	Now    func() time.Duration // virtual time since the world began
	Topics []*Topic             // every topic that was ever created
	// Damage: the disk was damaged, so offsets that are reported as unreadable are not lost.
	Damage bool
	// Nodes is the number of nodes. One of several may answer from older state than another, until
	// Settled is set: then all of them agree.
	Nodes   int
	Settled bool
	// NewestEpoch returns the newest leader epoch of a partition that any node knows. It is nil
	// with one node.
	NewestEpoch func(p *Partition) int32
	// ClockAhead is the furthest that a node's clock ever was ahead of its clients'.
	ClockAhead time.Duration
	// DiskWasShort is set once a disk was filled, which lets retention go by timestamps alone.
	DiskWasShort bool
	// ClockBehind is the furthest that one ever was behind.
	ClockBehind time.Duration
	// Queue has the jobs, in worlds with share groups.
	Queue *Queue
	// Access has the access rules and passwords, in worlds with access control.
	Access Access
	// Schemas has the versions, in worlds with a schema registry.
	Schemas Schemas

	violation   *Violation
	powerLosses int                   // how often a node has lost power
	diskFailed  bool                  // records may be lost that only the page cache held
	batches     map[uint64]*Batch     // by fingerprint
	records     map[uint64]sentRecord // of compacted topics, by fingerprint
	producers   map[int64]string      // the client that got each producer id
	acked       int
	onAck       func(b *Batch, base int64)
	onChange    func()
	read        int
	groups      []*Group
	markers     map[markerAt]*Batch
	chains      []*Chain
}

// New returns an empty history.
func New(now func() time.Duration) *History {
	return &History{Now: now, batches: map[uint64]*Batch{}, producers: map[int64]string{}}
}

// Fail records a violation. The first one counts.
func (h *History) Fail(i *Invariant, format string, args ...any) {
	if h.violation == nil {
		h.violation = i.Broken(h.Now(), format, args...)
	}
}

// Violation returns the first violation; nil if there is none.
func (h *History) Violation() *Violation { return h.violation }

// Counts returns how many batches were acknowledged and how many were read.
func (h *History) Counts() (acked, read int) { return h.acked, h.read }

// Batch is one record batch as a client built it.
type Batch struct {
	Client    string
	Partition *Partition
	Count     int32
	Bytes     int
	Time      int64 // of its records, in milliseconds
	Producer  int64 // -1: not idempotent
	Epoch     int16
	Sequence  int32
	// Built is when a producer built the batch, in milliseconds; 0 for other clients.
	Built int64
	// LeaderAckOnly: the batch was sent with acks=1, and its acknowledgement may cover only the
	// leader's copy.
	LeaderAckOnly bool
	// Transactional: the batch is part of a transaction. Marker is set if it is a marker instead.
	Transactional bool
	Marker        *Marker
	// KeyedRecords holds the records of a batch of a compacted topic.
	KeyedRecords []KeyedRecord

	fingerprint uint64
	// powerLosses is the number of power losses when the batch was last sent.
	powerLosses int
}

func (b *Batch) String() string {
	if b.Producer < 0 {
		return fmt.Sprintf("a batch of %d by %s", b.Count, b.Client)
	}
	return fmt.Sprintf("a batch of %d by %s (producer %d, epoch %d, sequence %d)", b.Count, b.Client, b.Producer, b.Epoch, b.Sequence)
}

// NewBatch adds a batch before it is first sent.
func (h *History) NewBatch(b *Batch, bytes record.Batch) {
	h.Sending(b)
	b.fingerprint = fingerprint(bytes)
	h.batches[b.fingerprint] = b
	h.noteRecords(b, bytes)
}

// Sending must be called each time before a batch is sent.
func (h *History) Sending(b *Batch) { b.powerLosses = h.powerLosses }

// fingerprint hashes everything in a batch that a broker may not change.
func fingerprint(b record.Batch) uint64 {
	var d xxhash.Digest
	var head [30]byte
	binary.BigEndian.PutUint16(head[:], uint16(b.Attributes()&^record.LogAppendTime))
	copy(head[2:], b[23:35])
	copy(head[14:], b[43:57])
	d.Reset()
	d.Write(head[:28])
	d.Write(b[57:])
	return d.Sum64()
}

// NewProducer records that a client got a producer id, and checks that no other client has it.
func (h *History) NewProducer(client string, id int64) {
	if who, taken := h.producers[id]; taken {
		h.Fail(ProducerIDsAreUnique, "Producer id %d was assigned to %s and then to %s.", id, who, client)
	}
	h.producers[id] = client
}

// OnAck sets a function that is called for each acknowledged batch. base is -1 if the broker did
// not return the offset.
func (h *History) OnAck(do func(b *Batch, base int64)) { h.onAck = do }

// OnChange sets a function that is called when a client learns of a change that must last, by a
// response or because it was watching.
func (h *History) OnChange(do func()) { h.onChange = do }

func (h *History) changed() {
	if h.onChange != nil {
		h.onChange()
	}
}

// PowerLoss records a loss of power. Topics that only promise the page cache may have lost their
// end.
func (h *History) PowerLoss() {
	h.powerLosses++
	for _, t := range h.Topics {
		if !t.Fsync {
			t.AllowLoss()
		}
	}
}

// NodeStarted records the start of a node, which must lead in a newer leader epoch than before.
func (h *History) NodeStarted() {
	if h.Nodes > 1 { // another node may lead
		return
	}
	for _, t := range h.Topics {
		for _, p := range t.Partitions {
			p.epochAtStart = p.leaderEpoch
		}
	}
}

// DiskFailed records a failed write or sync. Topics that only promise the page cache may lose their
// end.
func (h *History) DiskFailed() {
	h.diskFailed = true
	h.PowerLoss()
}

// DisksWork reports whether no disk was damaged or has failed. A full disk does not count as
// failed.
func (h *History) DisksWork() bool { return !h.diskFailed && !h.Damage }

// AllowLoss marks everything in a topic as possibly lost.
func (t *Topic) AllowLoss() {
	for _, p := range t.Partitions {
		p.highWatermark = 0
		p.logStart = 0
		p.deletedTo = 0
		for _, place := range p.byOffset {
			if place != nil {
				place.mayBeLost = true
			}
		}
	}
}

// UncleanElection records that a replica was elected that was not in sync. If the topic allows
// that, records that only the others had may be lost.
func (h *History) UncleanElection(id message.TopicID, index int) {
	for _, t := range h.Topics {
		if message.TopicID(t.ID) != id {
			continue
		}
		if !t.UncleanAllowed {
			h.Fail(CleanElection, "%s/%d: its leader was not in sync.", t.Name, index)
		}
		t.UncleanElected = true
		t.AllowLoss()
	}
}

// Recovered records the end of a log with which a recovered cluster continues.
func (h *History) Recovered(topic string, index int32, end int64) {
	for _, t := range h.Topics {
		if t.Name == topic && int(index) < len(t.Partitions) {
			t.Partitions[index].recoveredEnd = &end
		}
	}
}

// Topic is one topic from its creation to its deletion.
type Topic struct {
	Name       string
	ID         [16]byte
	Partitions []*Partition
	// Fsync: every acknowledged record survives a loss of power.
	Fsync bool
	// UncleanAllowed: unclean elections are allowed, or once were. UncleanElected: there was one,
	// and any record of the topic may be lost.
	UncleanAllowed, UncleanElected bool
	// MinInSync is the smallest min.insync.replicas that was ever set.
	MinInSync int
	// MinInSyncRacks is min.insync.racks; below 2 it demands nothing.
	MinInSyncRacks int
	// LogAppendTime: the broker may set the records' timestamps.
	LogAppendTime bool
	// RetentionBytes and RetentionMillis are the smallest limits that were ever set; -1 is no
	// limit.
	RetentionBytes, RetentionMillis int64
	// Compacted: batches lose records when a later one has the same key. DeleteRetentionMillis is
	// how long tombstones stay at least.
	Compacted bool
	// KeepsProducers: producer ids do not expire.
	KeepsProducers        bool
	DeleteRetentionMillis int64
	// Configs holds the acknowledged overrides. A config that is being changed is not among them.
	Configs map[string]string
	// pendingConfigs counts the changes of each config that were not acknowledged.
	pendingConfigs map[string]int
	// Replicas is the replication factor; 0 means 1.
	Replicas int
	// MayMove: replicas may be reassigned to other nodes.
	MayMove bool
	// PlacedOn has the nodes that an operator has chosen for every partition; nil if the cluster
	// chooses.
	PlacedOn []message.NodeID
	// Tiered: records leave the disk only after an upload. tieringMayEnd: a client has asked to end
	// tiering.
	Tiered, tieringMayEnd bool
	// OfQueue: Queue checks its records, and not the audit.
	OfQueue bool
	State   TopicState
}

// TopicState is what clients may expect of a topic.
type TopicState uint8

// Creating and Deleting: a client has sent the request. Exists and Deleted: a client knows that it
// was carried out.
const (
	Creating TopicState = iota
	Exists
	Deleting
	Deleted
)

// NewTopic adds a topic before its creation is requested.
func (h *History) NewTopic(name string, partitions int) *Topic {
	t := &Topic{Name: name, Fsync: true, MinInSync: 1, RetentionBytes: -1, RetentionMillis: -1, Configs: map[string]string{}}
	t.Grow(partitions)
	h.Topics = append(h.Topics, t)
	return t
}

// Grow raises the topic's number of partitions.
func (t *Topic) Grow(partitions int) {
	for len(t.Partitions) < partitions {
		t.Partitions = append(t.Partitions, &Partition{Topic: t, Index: int32(len(t.Partitions)), deleteRequestedTo: -1, leaderEpoch: -1, epochAtStart: -1})
	}
}

// SetState records what a client has learnt of a topic.
func (h *History) SetState(t *Topic, s TopicState) {
	if t.State != s {
		t.State = s
		h.changed()
	}
}

// PartitionsAdded records the number of partitions that a client was given.
func (h *History) PartitionsAdded(t *Topic, partitions int) {
	if len(t.Partitions) < partitions {
		t.Grow(partitions)
		h.changed()
	}
}

// ConfigRequested must be called before a change of a config is requested.
func (h *History) ConfigRequested(t *Topic, name string) {
	delete(t.Configs, name)
	if t.pendingConfigs == nil {
		t.pendingConfigs = map[string]int{}
	}
	t.pendingConfigs[name]++
}

// ConfigAcked records that a change of a config was acknowledged. In a cluster an earlier change
// without a response may take effect later, because it waits on some node for a leader.
func (h *History) ConfigAcked(t *Topic, name, value string) {
	if t.pendingConfigs[name]--; h.Nodes <= 1 || t.pendingConfigs[name] == 0 {
		t.Configs[name] = value
	}
	h.changed()
}

// Partition is one partition as clients know it.
type Partition struct {
	Topic *Topic
	Index int32

	byOffset []*batchAtOffset // by offset
	// highWatermark is the largest that a client has seen.
	highWatermark int64
	// ackedEnd is the end of the acknowledged records.
	ackedEnd int64
	// logStart is the largest that a client has seen.
	logStart int64
	// recoveredEnd is the end of the log at a recovery of the cluster; nil if there was none.
	recoveredEnd *int64
	// deleteRequestedTo is the largest offset of a DeleteRecords request.
	deleteRequestedTo int64
	// deletedTo is the largest offset of an acknowledged one.
	deletedTo int64
	// uploadedTo is the largest end that its tier has had.
	uploadedTo int64
	// lostObject has the offsets of the object that the store has lost.
	lostObject offsetRange
	// leaderEpoch is the largest that a client has seen.
	leaderEpoch int32
	// epochAtStart is the value of leaderEpoch when a node last started.
	epochAtStart int32
	damage       []offsetRange

	readOutcomes map[int64]readOutcome // of transactional batches, by offset
	// txnOutcomes holds for batches of ended transactions whether they were committed.
	txnOutcomes map[*Batch]bool
	sentBatches []*Batch         // of a compacted topic
	readMarkers map[int64]Marker // of a compacted topic, by offset
}

// batchAtOffset is a batch with its base offset.
type batchAtOffset struct {
	batch     *Batch
	ackedAt   time.Duration // 0: not acknowledged
	base      int64
	acked     bool
	mayBeLost bool
}

// ID returns the partition's id. It means nothing before the topic's id is known.
func (p *Partition) ID() message.PartitionID {
	return message.PartitionID{Topic: p.Topic.ID, Index: p.Index}
}

func (p *Partition) String() string { return fmt.Sprintf("%s/%d", p.Topic.Name, p.Index) }

// HighWatermark returns the largest high watermark that a client has seen.
func (p *Partition) HighWatermark() int64 { return p.highWatermark }

// LogStart returns the largest log start that a client has seen.
func (p *Partition) LogStart() int64 { return p.logStart }

func (p *Partition) batchAt(offset int64) *batchAtOffset {
	if offset < 0 || offset >= int64(len(p.byOffset)) {
		return nil
	}
	return p.byOffset[offset]
}

// Acked records that a batch was acknowledged. base is -1 if the broker did not return the offset.
func (h *History) Acked(b *Batch, base int64) {
	h.acked++
	if h.onAck != nil {
		h.onAck(b, base)
	}
	if base < 0 || b.LeaderAckOnly || h.outdated(b.Partition, b.powerLosses) {
		return
	}
	if base > math.MaxInt32 {
		h.Fail(OffsetsWithoutGap, "%s: %v was acknowledged at offset %d.", b.Partition, b, base)
		return
	}
	if p := h.placeBatch(b, base); p != nil {
		p.acked = true
		if p.ackedAt == 0 {
			p.ackedAt = h.Now()
		}
		b.Partition.ackedEnd = max(b.Partition.ackedEnd, base+int64(b.Count))
	}
}

// outdated reports whether a response proves nothing, because its request is older than a loss of
// power.
func (h *History) outdated(p *Partition, asOf int) bool {
	return asOf < h.powerLosses && !p.Topic.Fsync
}

// placeBatch records a batch at an offset, and checks that no other batch was there.
func (h *History) placeBatch(b *Batch, base int64) *batchAtOffset {
	p := b.Partition
	for len(p.byOffset) < int(base)+int(b.Count) {
		p.byOffset = append(p.byOffset, nil)
	}
	for o := base; o < base+int64(b.Count); o++ {
		old := p.byOffset[o]
		switch {
		case old == nil:
		case old.batch == b && old.base == base:
			old.mayBeLost = !h.survivesLoss(p)
			return old
		case old.mayBeLost:
			p.dropUncertain(old.base)
		default:
			h.Fail(lossInvariant(old), "%s: at offset %d there was %v, now there is %v from %d on.", p, o, old.batch, b, base)
			return nil
		}
	}
	fresh := &batchAtOffset{batch: b, base: base, mayBeLost: !h.survivesLoss(p)}
	for o := base; o < base+int64(b.Count); o++ {
		p.byOffset[o] = fresh
	}
	return fresh
}

// survivesLoss reports whether acknowledged records survive everything that has happened.
func (h *History) survivesLoss(p *Partition) bool {
	return p.Topic.Fsync || !h.diskFailed && !p.Topic.UncleanElected
}

func lossInvariant(old *batchAtOffset) *Invariant {
	if old.acked {
		return AckedIsKept
	}
	return OneAtAnOffset
}

// dropUncertain forgets batches from an offset on that may be lost.
func (p *Partition) dropUncertain(offset int64) {
	for o := offset; o < int64(len(p.byOffset)); o++ {
		if at := p.byOffset[o]; at != nil && at.mayBeLost {
			p.byOffset[o] = nil
		}
	}
}

// DeleteRequested must be called before DeleteRecords is requested up to an offset.
func (p *Partition) DeleteRequested(offset int64) {
	p.deleteRequestedTo = max(p.deleteRequestedTo, offset)
}

// DeleteAllRequested must be called before DeleteRecords is requested up to the high watermark.
func (p *Partition) DeleteAllRequested() { p.deleteRequestedTo = math.MaxInt64 }

// Deleted records that records below an offset were deleted.
func (h *History) Deleted(p *Partition, offset int64) {
	p.deletedTo = max(p.deletedTo, offset)
	h.changed()
}

// CheckLeaderEpoch checks a leader epoch that a client got.
func (h *History) CheckLeaderEpoch(p *Partition, floor, epoch int32) {
	if epoch < floor && !h.mayBeStale() {
		h.Fail(EpochsRise, "%s: the leader epoch was %d and is %d.", p, floor, epoch)
	}
	p.leaderEpoch = max(p.leaderEpoch, epoch)
}

// Floor holds lower bounds that a client knows when it sends a request. The response must not be
// below them.
type Floor struct {
	HighWatermark, LogStart int64
	LeaderEpoch             int32 // at least
	ackedEnd                int64 // of the acknowledged records
	newestEpoch             int32 // that any node knows
	powerLosses             int
}

// Floor returns what clients know of a partition now. A restarted node must lead in a newer epoch
// than before.
func (h *History) Floor(p *Partition) Floor {
	newest := int32(-1)
	if h.NewestEpoch != nil {
		newest = h.NewestEpoch(p)
	}
	return Floor{ackedEnd: p.ackedEnd, newestEpoch: newest, HighWatermark: p.highWatermark, LogStart: max(p.logStart, p.deletedTo), LeaderEpoch: max(p.leaderEpoch, p.epochAtStart+1), powerLosses: h.powerLosses}
}

// CheckBounds checks a high watermark and a log start that a client got; -1 means that it got none.
func (h *History) CheckBounds(p *Partition, floor Floor, high, start int64) {
	h.CheckBoundsUpTo(p, floor, high, high, start)
}

// CheckBoundsUpTo is CheckBounds for a high watermark that is only certain up to an offset.
func (h *History) CheckBoundsUpTo(p *Partition, floor Floor, high, certain, start int64) {
	if h.outdated(p, floor.powerLosses) {
		return
	}
	if !h.survivesLoss(p) {
		p.highWatermark = max(certain, 0)
		p.logStart = max(start, 0)
		return
	}
	fall := !h.topicMayBeStale(p.Topic) // a new leader learns the high watermark a little later
	if high >= 0 && high < floor.HighWatermark && fall {
		h.Fail(HighWatermarkNeverFalls, "%s: it was %d and is %d.", p, floor.HighWatermark, high)
	}
	// Each replica applies retention by itself.
	if start >= 0 && start < floor.LogStart && fall && (p.Topic.SingleReplica() || start < p.deletedTo) {
		i := LogStartNeverFalls
		if start < p.deletedTo {
			i = DeletedIsGone
		}
		h.Fail(i, "%s: it was %d and is %d.", p, floor.LogStart, start)
	}
	if high >= 0 && start > high {
		h.Fail(LogStartBelowHighWatermark, "%s: it starts at %d and its high watermark is %d.", p, start, high)
	}
	if p.Topic.UnlimitedRetention() && start > max(p.deleteRequestedTo, 0) {
		h.Fail(DeletedOnPurpose, "%s: it starts at %d, deletion was requested below %d, and there is no retention.", p, start, max(p.deleteRequestedTo, 0))
	}
	p.highWatermark = max(p.highWatermark, certain)
	p.logStart = max(p.logStart, start)
}

// CheckLatestOffset checks a latest offset and the leader epoch that came with it. A replaced
// leader may not know what was acknowledged since.
func (h *History) CheckLatestOffset(p *Partition, floor Floor, offset int64, epoch int32) {
	if offset < floor.ackedEnd && epoch >= floor.newestEpoch && h.keepsCommitted(p) {
		h.Fail(LatestHasAcked, "%s: it is %d in epoch %d, and records up to %d were acknowledged.", p, offset, epoch, floor.ackedEnd)
	}
}

// SingleReplica reports whether each partition has one replica that never moves.
func (t *Topic) SingleReplica() bool { return t.Replicas <= 1 && !t.MayMove }

// MayStartAt reports whether a replica's log may start at an offset, whatever the other replicas
// do. It must lack everything whose deletion was acknowledged, and may lack what was requested
// besides. A leader that was replaced during a deletion has done it alone, as in Kafka.
func (p *Partition) MayStartAt(at int64) bool { return at >= p.deletedTo && at <= p.deleteRequestedTo }

// UnlimitedRetention reports whether retention never deletes a record.
func (t *Topic) UnlimitedRetention() bool { return t.RetentionBytes < 0 && t.RetentionMillis < 0 }
