package message

import (
	"github.com/troupe-broker/troupe/actors/message/setting"
	"github.com/troupe-broker/troupe/actors/message/usage"
	"github.com/troupe-broker/troupe/persistence/logview"
)

// Leadership is a partition's leadership record: who leads in which epoch, which replicas there
// are, and which are in sync. The broker actor sends it to a replica when it starts the replica,
// and whenever the metadata image changes it.
type Leadership struct {
	TopicName      string // for logs and errors
	Partitions     int    // of the topic; it is kept up to date only if the topic is a stream
	Leader         NodeID
	LeaderEpoch    int32 // rises with every change of leader and every unclean restart
	PartitionEpoch int32 // rises with every change of the partition's record
	Replicas       []NodeID
	ISR            []NodeID
	Config         setting.Topic
	Internal       bool // of an internal topic: clients may not write to it
	// TooFewRacks: the ISR is in fewer racks than min.insync.racks asks for.
	TooFewRacks bool
	// OnProbation are the nodes on probation.
	OnProbation []NodeID
	// KeptOut are the replicas that may not join this ISR. Only the leader's record has them.
	KeptOut []NodeID
	// LeaderThrottled: while this node leads, it sends at the throttled rate to followers that are
	// not in sync. FollowerThrottled: while it is not in sync, it copies at that rate (KIP-73).
	LeaderThrottled, FollowerThrottled bool
	// ThrottlesStoredOnly: FollowerThrottled ends at the first high watermark that the leader sends.
	ThrottlesStoredOnly bool
	// Committed is a high watermark that this node has saved; 0 if there is none. Only a replica that
	// starts uses it.
	Committed int64
	// FromDisk: the replica starts with its process, so its log may be an older copy.
	FromDisk bool
	// ELR are the replicas that are out of sync, but may be elected without loss (KIP-966).
	ELR []NodeID
	// UncleanEpoch is the leader epoch of the last unclean election; 0 or less if there was none.
	// Records of earlier epochs that the leader lacks may have been acknowledged.
	UncleanEpoch int32
	// SetAsideFirst: after a recovery, Config deletes more than this node's earlier settings. The
	// replica deletes nothing before it has set its log aside, and then sends LogSetAside.
	SetAsideFirst bool
	// Tier is the part of the log in the object store; nil if it never had one.
	Tier *logview.Tier
	// Restoring: the topic is being restored from a backup. Only RestoreBatches appends.
	Restoring bool
	// Deleted: the topic waits to be purged or undeleted. Only transaction markers are appended.
	Deleted bool
	// Mirrored: the topic is a mirror's copy. Only MirrorBatches appends.
	Mirrored bool
	// Mirror is nil unless a mirror copies the partition, or has copied it.
	Mirror *MirroredPartition
}

// LogSetAside reports to the broker actor that a replica has done what SetAsideFirst asks for.
type LogSetAside struct{ Partition PartitionID }

// LowerWatermark reports to the broker actor that a replica will remove its records from End on.
// The next start then does not take them for lost. WatermarkLowered answers it.
type LowerWatermark struct {
	Partition PartitionID
	End       int64
}

// WatermarkLowered answers LowerWatermark once the watermarks are saved, or could not be saved.
type WatermarkLowered struct{}

// SetAsideReplica is DeleteReplica for a replica that is not assigned to this node after a recovery
// or an unclean election. It may be the only one with its records, so they are set aside first.
type SetAsideReplica struct {
	// UnlessCompared: a log that has agreed with a leader's since the election is only deleted.
	UnlessCompared bool
}

// DeleteReplica ends a replica whose topic was deleted or whose partition has moved to other nodes.
// The replica answers all waiting requests, deletes its files and stops.
type DeleteReplica struct {
	// Reassigned: the partition still exists, and may return to this node. Its old journal entries
	// must not return with it.
	Reassigned bool
}

// Sweep asks a replica to do its housekeeping: delete segments that retention no longer keeps,
// forget producers that have been silent for too long, and free unused memory.
//
// The broker actor sends it to every replica once per log.retention.check.interval.ms, spread over
// the interval. A replica ignores it if nothing of it on disk can expire.
type Sweep struct {
	// ForSpace marks an additional sweep of a full disk. It only frees space.
	ForSpace bool
}

// Append asks the leader to append one record batch. Appended answers it.
//
// Batch is exactly one v2 batch that the client's connection has checked in full: magic, length,
// CRC, offset deltas, count. The partition sets base offset and leader epoch in place, so it owns
// the bytes until it answers. After the answer nobody else reads them, and the sender may reuse the
// memory. After TimedOut or Down a commit may still be reading them: leave that memory to the
// garbage collector.
//
// The connection also does what needs the records themselves before it sends the batch:
// compression.type (S25) and the keys that a compacted topic requires (S139).
type Append struct {
	Batch []byte
	// Acks is -1 for all in-sync replicas, 1 for the leader, and 0 for none (Appended is sent all
	// the same).
	Acks int16
	// MaxTimestamp of the batch's records, in milliseconds since 1970; -1: none.
	MaxTimestamp int64
	FromClient   bool // refused on internal topics
	// TxnV2: the producer uses transaction version 2. A first sequence other than 0 is refused, and
	// the partition adds itself to the transaction (KIP-890).
	TxnV2 bool
	// Follows: the producer has sent an earlier batch that may not have reached the replica.
	Follows bool
	// OnlyDeletes: the batch has only tombstones of a compacted topic, which a full budget takes.
	OnlyDeletes bool
	// TransactionalID is set for a transactional batch from a client. Its coordinator is asked
	// before a transaction begins in this partition.
	TransactionalID string
	Trace           Trace
	// If makes the append depend on the state of the log; nil: it does not.
	If *AppendCondition
	// Client has sent the batch; nil: an actor has, and the limit of producers does not apply.
	Client *usage.Client
}

// AppendCondition is the state that the log must have. Another leader epoch is refused with
// FencedLeaderEpoch, and another end with OffsetOutOfRange.
type AppendCondition struct {
	LeaderEpoch int32
	LogEnd      int64
}

// Appended answers Append.
type Appended struct {
	Code          Code
	Message       string // for people; empty on success
	BaseOffset    int64  // -1 on error
	LogAppendTime int64  // milliseconds; -1 on CreateTime topics
	LogStart      int64
	Leader        NodeID // on NotLeaderOrFollower: the leader, as far as known
	LeaderEpoch   int32
	RecordErrors  []RecordError
	// Unwritten is set with KafkaStorageError if a shortage has kept the batch out of the log. It is
	// also set if an append with a condition was refused before it was tried.
	Unwritten bool
}

// AppendRefused reports that a client's connection has refused a batch with a retriable error, to
// the replica on the same node. If that one leads, or does a moment later, it refuses the batches
// that the client has sent meanwhile.
type AppendRefused struct {
	Header []byte // of the batch
	Code   Code
	// Message is why; empty: the usual reason for the code.
	Message string
}

// RecordError names the invalid record of a refused batch (KIP-467).
type RecordError struct {
	Index   int32 // from 0, within the batch
	Message string
}

// WatchLog asks for LogChanged as soon as the partition's published view differs from this high
// watermark and log start, the leadership changes, or the replica is deleted. If that is the case
// already, the answer is immediate.
//
// WatchLog also makes a replica open its log. With HighWatermark -1 it asks for nothing else: the
// answer is sent as soon as a view is published.
type WatchLog struct {
	HighWatermark int64
	LogStart      int64
	LeaderEpoch   int32
}

// LogChanged answers WatchLog: the view has to be read again. Code is not OK if there is no view.
type LogChanged struct{ Code Code }

// UnwatchLog withdraws the sender's WatchLog. A connection sends it when it closes.
type UnwatchLog struct{}

// DeleteRecords asks the leader to raise the log start offset to Offset; -1: to the high watermark.
type DeleteRecords struct {
	Offset int64
	// OfMirror: a mirror follows the log start of its source. Nobody else may move that of its copy.
	OfMirror bool
}

// RecordsDeleted answers DeleteRecords.
type RecordsDeleted struct {
	Code         Code
	LowWatermark int64 // the new log start offset; -1 on error
}

// DescribeProducers asks for the idempotent and transactional producers that a partition remembers.
type DescribeProducers struct{}

// ProducersDescribed answers DescribeProducers.
type ProducersDescribed struct {
	Code      Code
	Producers []ProducerState
}

// ProducerState is one producer's state in one partition (KIP-664).
type ProducerState struct {
	ID               int64
	Epoch            int16
	LastSequence     int32
	LastTimestamp    int64 // milliseconds
	CoordinatorEpoch int32 // -1 before the first marker
	TxnStart         int64 // -1: no open transaction
}

// NodeUnreachable reports to a replica that its node has not reached another node for a while, even
// if the controller has. A leader need not wait for followers on that node. It has no answer.
type NodeUnreachable struct{ Node NodeID }
