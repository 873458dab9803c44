package message

import (
	"time"

	"github.com/troupe-broker/troupe/persistence/seqset"
)

// CleanerConfig sets how this node's disk compacts logs. The broker actor sends it whenever the
// settings may have changed.
type CleanerConfig struct {
	Enabled                bool          // log.cleaner.enable
	Threads                int           // log.cleaner.threads: how many logs are compacted at once
	DedupeBufferBytes      int64         // log.cleaner.dedupe.buffer.size, shared by all threads
	DedupeBufferLoadFactor float64       // log.cleaner.io.buffer.load.factor
	IOBufferBytes          int64         // log.cleaner.io.buffer.size
	BytesPerSecond         float64       // log.cleaner.io.max.bytes.per.second, for all threads
	Backoff                time.Duration // log.cleaner.backoff.ms
}

// DirtyReport reports to the disk how much of a partition's log has not been compacted yet, and
// whether compaction is due. It has no answer. The disk sends Compact when it is the partition's
// turn.
type DirtyReport struct {
	Partition PartitionID
	Ratio     float64 // dirty bytes of all bytes that a pass would read, from 0 to 1
	Bytes     int64   // dirty bytes
	// Due: the ratio is above min.cleanable.dirty.ratio (for an internal topic, above a half), or
	// the oldest dirty record is older than max.compaction.lag.ms.
	Due bool
	// Overdue: it is due because of max.compaction.lag.ms.
	Overdue bool
}

// MessagesDeleted reports to a partition which records its stream has deleted for good, so that
// compaction removes them. It has no answer, and Sequences does not change any more.
type MessagesDeleted struct {
	LeaderEpoch int32
	Sequences   seqset.Set
}

// Compact asks a partition to compact its log now. Compacted answers it, at once
// if there is nothing to do.
type Compact struct {
	DedupeBufferBytes      int64 // memory for keys
	DedupeBufferLoadFactor float64
	IOBufferBytes          int64   // how much to read at a time
	BytesPerSecond         float64 // the most to read and write
}

// Compacted reports to the disk that a compaction pass has ended, and what it did.
type Compacted struct {
	Partition     PartitionID
	Read, Written int64 // bytes
	Freed         int64 // bytes by which the log has shrunk
	Duration      time.Duration
	Finished      bool // the pass was not cut short
	Uncleanable   bool // the log cannot be compacted, and is left alone
}
