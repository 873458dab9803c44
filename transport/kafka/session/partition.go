package session

import (
	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/persistence/logview"
)

// Key identifies a partition as a request does: by name up to version 12 of Fetch, by id from
// version 13 on.
type Key struct {
	Name  string
	ID    message.TopicID
	Index int32
}

// Want is what a client asks for of one partition.
type Want struct {
	Offset           int64
	MaxBytes         int32
	LeaderEpoch      int32 // the client's leader epoch; -1: not sent
	LastFetchedEpoch int32 // of the record before Offset; -1: not sent
}

// Metadata is a partition in one metadata image.
type Metadata struct {
	Image       *image.Image
	Code        message.Code // not OK: there is no such partition
	ID          message.PartitionID
	Leader      message.NodeID
	LeaderEpoch int32
	Follower    bool // this node is an unfenced follower of the partition
}

// Result is what was found in one partition.
type Result struct {
	Code   message.Code
	Bounds logview.Bounds // when Code is OK
	// AckedEnd is the offset below which records may have been acknowledged. A new leader's high
	// watermark may be lower.
	AckedEnd int64
	Slice    logview.Slice
	// Unchecked is the slice's view while its checksums have yet to be checked.
	Unchecked logview.View
	// Aborted has the aborted transactions with batches in the slice, for read_committed.
	Aborted  []logview.AbortedTxn
	Opening  bool // the partition has no view yet
	Deferred bool // there is data, but no room for it, or it is Downloading
	// Downloading is set if the data has yet to come from the object store.
	Downloading bool
	// Diverging is set if the client's log diverges. The common part ends with leader epoch Epoch,
	// at offset End.
	Diverging        bool
	Epoch            int32
	End              int64
	Redirected       bool // the client should read from PreferredReplica instead (KIP-392)
	PreferredReplica message.NodeID
}

// Partition is one partition of a session. Package kafka maintains the exported fields.
type Partition struct {
	Key
	Want
	Metadata Metadata
	Result   Result // what was found last
	// WatchError is the error in the last answer to a watch. The next read reports and clears it.
	WatchError  message.Code
	FetchNumber uint64 // the fetch that has found Result
	EmptyReads  int    // reads in a row that found nothing
	Skipped     SkippedRange
	// HasBegun is set once a fetch has had a valid offset.
	HasBegun bool

	sent       sentOffsets
	lastFull   int
	queued     bool
	stale      bool // no longer part of its session
	prev, next *Partition
}

// SkippedRange is a range of offsets without anything for a client of the old format: control
// batches, aborted transactions, batches emptied by compaction. The client does not learn of it and
// asks for From again, while the next fetch continues at To.
type SkippedRange struct {
	From, To    int64
	LeaderEpoch int32
}

// SkipTo records that there is nothing for the client from the wanted offset up to next, and
// continues at next.
func (p *Partition) SkipTo(next int64) {
	epoch := p.Result.Bounds.LeaderEpoch
	if p.Skipped.To != p.Offset || p.Skipped.LeaderEpoch != epoch {
		p.Skipped = SkippedRange{From: p.Offset, LeaderEpoch: epoch}
	}
	p.Skipped.To = next
	p.Offset = next
}

// SkipKnown continues after a range that is known to have nothing for the client.
func (p *Partition) SkipKnown(leaderEpoch int32) {
	if q := &p.Skipped; q.From == p.Offset && q.To > q.From && q.LeaderEpoch == leaderEpoch {
		p.Offset = q.To
	}
}

// sentOffsets is what a client knows of one partition: -1 for unknown, and after an error.
type sentOffsets struct{ highWatermark, logStart int64 }

var nothingSent = sentOffsets{-1, -1}

// HasNews reports whether an incremental response has to name the partition (S38).
func (p *Partition) HasNews() bool {
	o := &p.Result
	if o.Opening {
		return false
	}
	return o.Code != message.OK || o.Slice.Bytes > 0 || o.Diverging || o.Redirected ||
		o.Bounds.HighWatermark != p.sent.highWatermark || o.Bounds.Start() != p.sent.logStart
}

// MarkSent records that Result is sent to the client. After an error the client knows nothing
// (S38).
func (p *Partition) MarkSent() {
	p.sent = nothingSent
	if p.Result.Code == message.OK && !p.Result.Diverging && !p.Result.Opening {
		p.sent = sentOffsets{p.Result.Bounds.HighWatermark, p.Result.Bounds.Start()}
	}
}

// Stale reports whether the partition is no longer part of its session.
func (p *Partition) Stale() bool { return p.stale }
