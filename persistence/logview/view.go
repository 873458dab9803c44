// Package logview is a log as its readers see it. It opens no file, so messages and state machines
// may use it; package log implements it.
package logview

import (
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/troupe-broker/troupe/persistence/ids"
)

// View is an immutable snapshot of a partition's log, published by its replica after every commit.
// Any reader may keep it, and read from it without asking the replica, as long as its files exist.
type View interface {
	// Bounds are the offsets that limit reads, and the leadership.
	Bounds() Bounds
	// Read finds whole batches in one file. They start with the batch that holds offset, and end
	// before the batch at limit, which is a high watermark or last stable offset. They are at most
	// maxBytes long, except that with oneAtLeast there is always one batch.
	//
	// An empty Slice without an error means that there is nothing yet, or that even one batch
	// exceeds maxBytes. Errors are ErrOffsetOutOfRange, a *Damaged that names the range, or the
	// file system's.
	Read(offset, limit int64, maxBytes int, oneAtLeast bool) (Slice, error)
	// ReadBatch reads and checks the batch that holds offset, or the next one. It is nil if there is
	// none below limit. Its memory is room if that is large enough.
	ReadBatch(offset, limit int64, room []byte) ([]byte, error)
	// TrimEmpty cuts off the batches at the end of a slice that compaction has emptied. The result
	// is an empty Slice if there are no others, and the whole slice if that cannot be determined.
	TrimEmpty(Slice) Slice
	// OffsetForTime finds the first record below limit whose timestamp is at least millis. It may
	// read and decompress, so callers offload it.
	OffsetForTime(millis, limit int64) (at TimedOffset, found bool, err error)
	// MaxTimestamp finds the record below limit with the largest timestamp. It may read.
	MaxTimestamp(limit int64) (at TimedOffset, found bool, err error)
	// AbortedTxns lists the aborted transactions whose batches a reader of the offsets from from up
	// to to may meet. to is at most the last stable offset. It may read.
	AbortedTxns(from, to int64) ([]AbortedTxn, error)
	// EpochEnd finds the largest leader epoch that is at most epoch, and the offset at which it
	// ends; (-1, -1) if there is none.
	EpochEnd(epoch int32) (found int32, end int64)
	// EpochAt is the leader epoch of the batch at offset; -1 if the log does not know it.
	EpochAt(offset int64) int32
	// Bytes is the size of the log's segments on disk.
	Bytes() int64
}

// InspectableView is the View of a log on disk.
type InspectableView interface {
	View
	// Verify checks every batch in a range of offsets with its checksum. It returns the damaged
	// ranges and how many bytes it read.
	Verify(from, limit int64) (damaged []Damaged, read int64, err error)
	// Unreadable is how many batches with unreadable records were found so far.
	Unreadable() int
	// IsFresh reports whether the batches from an offset on were appended within the last minute.
	IsFresh(offset int64, now time.Time) bool
	// ArrivedBy returns a time by which the record at an offset had reached the cluster.
	ArrivedBy(offset int64) (time.Time, error)
}

// NeedsCheck reports whether a disk may have changed the batches of a slice. A reader must then
// call FindDamage before it passes them on.
func NeedsCheck(v View, s Slice, now time.Time) bool {
	inspectable, ok := v.(InspectableView)
	return ok && s.Bytes > 0 && (v.Bounds().Damaged > 0 || !inspectable.IsFresh(s.First, now))
}

// FindDamage checks the batches of a slice. The first damage is returned as a *Damaged.
func FindDamage(v View, s Slice) error {
	inspectable, ok := v.(InspectableView)
	if !ok || s.Bytes == 0 {
		return nil
	}
	damaged, _, err := inspectable.Verify(max(s.First, v.Bounds().LogStart), s.Next)
	if len(damaged) > 0 {
		return &damaged[0]
	}
	return err
}

// Bounds are a log's offsets and its replica's leadership.
type Bounds struct {
	LogStart         int64 // of this disk; clients see Start
	HighWatermark    int64 // consumers read below it
	LastStableOffset int64 // read_committed consumers read below it
	LogEnd           int64
	SyncedEnd        int64 // the log is durable below it; it may lag above the high watermark
	SealedEnd        int64 // where the active segment begins
	Leader           ids.NodeID
	LeaderEpoch      int32
	IsLeader         bool
	// Resigned: this leader has asked for another leader, and does not know yet whether there is
	// one.
	Resigned bool
	// AtCut: HighWatermark is the cut of a mirror, above which no client has seen a record.
	AtCut bool
	// Healing: this copy is damaged, and another replica may be about to repair it.
	Healing bool
	// DamagedFollowers are the followers whose copies this leader knows to be damaged.
	DamagedFollowers NodeMask
	// Damaged is the number of ranges of this copy that are known to be damaged and not repaired
	// yet.
	Damaged int
	// PurgedBelow is the offset after the last tombstone or marker that compaction may have removed.
	PurgedBelow int64
	// Tier is the part of the log in the object store; nil if it never had one.
	Tier *Tier
}

// Slice is a range of whole batches in one file. An empty one has no File.
type Slice struct {
	File     io.ReaderAt // may be a vfs.Sender or *Memory, which are sent without a copy
	Position int64
	Bytes    int
	First    int64 // base offset of the first batch
	Next     int64 // the offset after the last batch
}

// TimedOffset is a record's offset with its timestamp.
type TimedOffset struct {
	Offset, Timestamp int64
	LeaderEpoch       int32
}

// AbortedTxn is an aborted transaction, with what a read_committed reader needs to skip it
// (KIP-98).
type AbortedTxn struct {
	ProducerID  int64
	FirstOffset int64 // of its first batch; of its marker if it has none
	LastOffset  int64 // of its marker
	// LastStableOffset is where the first of the transactions begins that were open when this one
	// ended; LastOffset+1 if none was.
	LastStableOffset int64
}

// RememberedBatches is how many batches of a producer a partition remembers: as many as the
// producer may have in flight.
const RememberedBatches = 5

// ProducerOffsets are the batches of a producer that a log has to keep. Read again, they give the
// producer's next sequence, and its duplicates are recognised.
type ProducerOffsets struct {
	// FirstBatch and LastBatch are the base offsets of the first and the last remembered batch; -1:
	// none is remembered in the producer's epoch.
	FirstBatch, LastBatch int64
	// LastMarker is the offset of the marker that ended its last transaction; -1: there is none;
	// math.MaxInt64: unknown.
	LastMarker int64
}

// ErrOffsetOutOfRange is the error of a read outside of the log.
var ErrOffsetOutOfRange = errors.New("the offset is outside of the log")

// Damaged is the error of a read in a range whose bytes are invalid although they were durable
// once.
//
// The range is kept, answered with this error, and never truncated. A reader that gets the error
// sends it to the partition, which repairs the range from another replica if there is one.
type Damaged struct {
	File        string
	From, To    int64 // bytes within the file
	First, Next int64 // offsets: readable records end before First and continue at Next
	Why         string
}

// Error names the file, the bytes and the offsets.
func (d *Damaged) Error() string {
	return fmt.Sprintf("%s: bytes %d to %d are damaged (%s): offsets %d to %d cannot be read", d.File, d.From, d.To, d.Why, d.First, d.Next-1)
}
