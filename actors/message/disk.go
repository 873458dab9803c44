package message

import (
	"time"

	"github.com/troupe-broker/troupe/persistence/logsync"
)

// Recover asks the disk, when a replica starts, for what the replica must know before it opens its
// log. Recovered answers it.
type Recover struct{ Partition PartitionID }

// PrioritizeRecovery reports to the disk that a request waits for a partition which has sent
// Recover. The disk serves it before partitions that no request waits for.
type PrioritizeRecovery struct{ Partition PartitionID }

// Recovered answers Recover.
//
// The replica recovers the valid prefix of its log, replays Entries over it in order, and then
// sends Replayed. Without entries, the log need not be opened before it is used.
type Recovered struct {
	Entries []logsync.JournalEntry
	// RecoveryPoint: below this offset the log was synced and intact; 0 if nothing is known.
	RecoveryPoint int64
	// LogStart is a lower bound of the log start offset; 0 if nothing is known.
	LogStart int64
	// Suspect: an earlier sync of this log failed in this process. Records above RecoveryPoint
	// may be only in the page cache, and no other sync would write them. The replica has to write them
	// again and have them synced.
	Suspect bool
	// MaybeUnsynced is set if the last of Entries may be only in the page cache. They count as durable
	// once the log has been synced.
	MaybeUnsynced bool
	// Err: the journal cannot be read, and the replica must stay down.
	Err error
}

// Replayed reports to the disk that everything in Recovered is in the log's files (in the page
// cache).
type Replayed struct {
	Partition PartitionID
	// LogEnd is where the log ends.
	LogEnd int64
	// Files have to be synced before the journal may drop the entries.
	Files         []logsync.Syncer
	CommitFollows bool // a Commit follows
}

// Commit asks the disk to make an append durable. A replica sends one per append. Commits are not
// answered one by one: Synced shows up to which offset the sender's log is durable. The disk reads
// Batch no more once a Synced or SyncFailed covers it.
//
// A Commit with neither Batch nor Truncate adds no bytes to the journal: its Files are synced
// directly.
//
// A truncation is written ahead. The Commit with Truncate is sent before the log is truncated, and
// the log is truncated when that is Synced; the files that this changes belong to the next Commit.
// Truncating first is safe only if nothing above LogEnd was ever durable: after a crash in between,
// the log would end below what is known to be on disk, which looks like damage.
type Commit struct {
	Partition PartitionID
	// Incarnation of the replica: an answer to an earlier incarnation is ignored.
	Incarnation uint64
	LeaderEpoch int32
	// BaseOffset is the offset of the first appended record, LogEnd where the log ends after it.
	BaseOffset, LogEnd int64
	Batch              []byte
	Truncate           bool             // the log is about to be truncated to LogEnd
	MoveLogStart       bool             // the log start was moved to BaseOffset
	Files              []logsync.Syncer // every file and directory that this append changed
	Trace              Trace
}

// Synced reports to a replica that its log is durable up to End.
//
// Commits is how many of the replica's Commits this answers, the oldest unanswered ones. End alone
// does not distinguish a truncation or a moved log start from the state before it.
type Synced struct {
	Incarnation uint64
	End         int64
	Commits     int
}

// SyncFailed reports to a replica that a sync failed: nothing above the last Synced may be taken
// for durable. A failed sync is never retried. The replica fails and starts again from what is
// known to be durable.
type SyncFailed struct {
	Incarnation uint64
	Err         error
}

// DiskSharer is the view that the disk actor publishes.
type DiskSharer interface {
	// IsShared reports whether appends have lately waited for the disk. Other work then takes small
	// steps, and leaves the disk at least half of the time.
	IsShared(now time.Time) bool
}

// PartitionDeleted asks the disk to drop a deleted partition's journal entries and checkpoints.
type PartitionDeleted struct{ Partition PartitionID }

// PartitionsStarted reports to the disk that the broker actor has started every partition of this
// node. It is sent once after a start, with an image at least as new as everything that the
// controller had committed when the node registered.
//
// Journal entries of other partitions that have not sent Recover belong to deleted topics, and the
// disk may drop them. Until then it keeps them all.
type PartitionsStarted struct {
	Partitions []PartitionID
	// Known has the count of partitions for each topic of the metadata, and math.MaxInt32 for a
	// deleted one. The journal's records of any other partition are set aside first.
	Known map[TopicID]int32
}

// IsUnknown reports whether the metadata does not account for a partition.
func (m *PartitionsStarted) IsUnknown(id PartitionID) bool {
	return m.Known != nil && id.Index >= m.Known[id.Topic]
}

// FindLostLogs asks the disk, before replicas start, which logs end below what they once had.
// LostLogsFound answers it.
type FindLostLogs struct{ Logs []DurableLog }

// DurableLog is a log whose records below an offset were committed, and durable on this node.
type DurableLog struct {
	Partition PartitionID
	Durable   int64
}

// LostLogsFound answers FindLostLogs. After an error nothing is known.
type LostLogsFound struct {
	Logs []LostLog
	Err  error
}

// LostLog is a log that ends below its durable offset.
type LostLog struct {
	DurableLog
	End int64
	// SetAside is the file with later records that only the journal had; empty if there is none.
	SetAside string
}

// AwaitFailure asks the disk to report its failure, after which it makes nothing durable any more.
// The answer is DiskFailed, or the stage's report that the actor is down.
type AwaitFailure struct{}

// DiskFailed answers AwaitFailure.
type DiskFailed struct{ Err error }

// CloseDisk asks the disk to make durable everything that it was given, write its checkpoint and
// close: a clean shutdown. DiskClosed answers it.
type CloseDisk struct{}

// DiskClosed answers CloseDisk.
type DiskClosed struct{ Err error }

// Trace carries an OpenTelemetry span from one actor to another. The zero Trace is not recorded.
type Trace struct {
	ID         [16]byte
	ParentSpan [8]byte
}
