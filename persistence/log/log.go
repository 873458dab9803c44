// Package log stores one partition's log on disk: segments of record batches, their sparse indexes,
// and the history of leader epochs. A log has one owner and no goroutines of its own. Readers use
// the views that it returns.
//
//	<dir>/00000000000000000000.log       record batches, one after the other, as on the wire
//	<dir>/00000000000000000000.index     sparse index of a sealed segment (index.go); can be rebuilt
//	<dir>/00000000000000000000.txnindex  aborted transactions, if any (aborts.go); can be rebuilt
//	<dir>/00000000000000004711.log       the active segment; its index file may cover only a part
//	<dir>/start                          where the first segment begins, if not at 0 (start.go)
//	<dir>/epochs                         where each leader epoch begins (epochs.go); can be rebuilt
//	<dir>/cleaned                        progress of compaction, if any (compaction_state.go)
//	<dir>/refill                         only while damaged segments are replaced (refill_install.go)
//
// A segment's name is the offset of its first record, or of the first that it will have. The first
// append creates the directory and the files.
//
// The package knows nothing about commits, syncs and producers, except for aborted transactions. It
// reports which files are unsynced; its owner has them synced.
package log

import (
	"errors"
	"time"

	"github.com/troupe-broker/troupe/persistence/logview"
	"github.com/troupe-broker/troupe/persistence/vfs"
)

// Options are what Open needs to know of a log. Configure can change Config later, and nothing
// else.
type Options struct {
	FS vfs.FS
	// Dir is "topics/<uuid>/<partition>". The first append creates it, not Open.
	Dir string
	// RecoveryPoint: below this offset everything was synced and valid. Invalid bytes below it are
	// damage and are quarantined; above it they are an unsynced tail and are cut. It must be
	// lowered durably before a Truncate below it, or a crash makes the missing records look like
	// damage.
	RecoveryPoint int64
	// LogStart is the least log start offset.
	LogStart int64
	// EpochLimit is above every leader epoch that the records can have; 0: unknown. No checksum
	// covers a batch's leader epoch, and a corrupt one that is too high would make the log refuse
	// appends.
	EpochLimit int32
	// Suspect: a sync of this log has failed in this process. Everything that was changed above the
	// recovery point is written again, even if the log ends there.
	Suspect bool
	// Reopened: this process has had the log open before, and nothing has failed. A sync of the
	// tail that it cut off is already on its way, and must not run at the same time here. Nothing
	// has to be written again.
	Reopened bool
	// OnlyReplica: no leader truncates this log, so it must reach the recovery point even if it has
	// gaps.
	OnlyReplica bool
	// Unreadable has the unreadable batches that an earlier Open has found; nil: none.
	Unreadable *Unreadable
	Config     Config
}

// Config sets how a log rolls and indexes.
type Config struct {
	// SegmentBytes is the largest size of a segment; 0: 1 GiB, which is also the maximum.
	SegmentBytes int64
	// SegmentAge is the time from the first append to a segment until the log rolls; 0: no limit.
	SegmentAge time.Duration
	// OutgrownBytes: the log also rolls when the active segment is larger than this and than all
	// sealed segments together, so that compaction can reach it; 0: never for that reason. The part
	// that was never compacted then stays within a small multiple of the compacted part.
	OutgrownBytes int64
	// IndexIntervalBytes is the distance between two index entries; 0: 4096.
	IndexIntervalBytes int32
	// Gaps: offsets may be missing between batches, because the log is compacted. Without it every
	// batch must begin where the previous one ended.
	Gaps bool
	// Tail: small appends may stay in memory for a while (vfs.Tails), because none counts before it
	// is synced or in the journal.
	Tail bool
}

const (
	segmentBytesMax    = 1 << 30
	indexIntervalBytes = 4096
)

func (c Config) withDefaults() Config {
	if c.SegmentBytes <= 0 || c.SegmentBytes > segmentBytesMax {
		c.SegmentBytes = segmentBytesMax
	}
	if c.IndexIntervalBytes <= 0 {
		c.IndexIntervalBytes = indexIntervalBytes
	}
	return c
}

func (c Config) rules() rules { return rules{gaps: c.Gaps, indexInterval: int64(c.IndexIntervalBytes)} }

// Log is an open log.
type Log struct {
	dir    *logDir
	config Config
	// class is that of the next appends.
	class vfs.Class
	// hasDamagedCopy: see KeepDamagedCopy.
	hasDamagedCopy bool
	tail           vfs.TailWriter

	// layout changes rarely and is shared with the views.
	layout *layout
	// start is the log start offset, end the log end offset.
	start int64
	end   int64
	// activeSize, activeSince, index and recentEnds are of the active segment. activeSince is the
	// time of its first append.
	activeSize  int64
	activeSince time.Time
	index       indexBuilder
	recentEnds  recentEnds

	fresh  freshness
	aborts aborts

	// epochsFile is the file "epochs", startFile the file "start", and firstBase the offset that
	// startFile has.
	epochsFile handle
	startFile  handle
	firstBase  int64
	unsynced   unsynced
	// removed are the handles of removed files. They stay open until the next removal or
	// CloseRemoved, for readers that are in the middle of one.
	removed []*handle
	// partialWrite: bytes of a failed write follow the log's end in the file.
	partialWrite bool
	// broken is why the log takes no appends: a failed write could not be undone, or a sync failed.
	broken error

	compaction compactionState
	// replacedFiles are files that compaction has replaced. They live on under other names for
	// their readers.
	replacedFiles []*handle
	// refill writes segments that will replace damaged ones; nil: none.
	refill *Refill
}

// layout is what views share until a segment rolls or is removed, an epoch begins or the log is
// configured. It is immutable: a change replaces it.
type layout struct {
	rules rules
	// segments are in ascending order; there are none before the first append.
	segments []*segment
	// sealed is the size of all segments but the last, in bytes.
	sealed int64
	// damaged are the damaged ranges of the active segment.
	damaged []logview.Damaged
	epochs  epochs
}

// copyLayout replaces the layout with a copy, which the caller may change.
func (l *Log) copyLayout() *layout {
	s := *l.layout
	l.layout = &s
	return l.layout
}

// setSegments replaces the segments.
func (l *Log) setSegments(segments []*segment) *layout {
	s := l.copyLayout()
	s.segments = segments
	s.sealed = 0
	for _, seg := range segments[:max(0, len(segments)-1)] {
		s.sealed += seg.size
	}
	return s
}

func (l *Log) active() *segment {
	if n := len(l.layout.segments); n > 0 {
		return l.layout.segments[n-1]
	}
	return nil
}

// Configure changes how the log rolls from now on.
func (l *Log) Configure(c Config) {
	if !c.Tail {
		_ = l.WriteTail() // the sync that follows each of its appends reports the error
	}
	l.config = c.withDefaults()
	if l.layout.rules != l.rules() {
		l.copyLayout().rules = l.rules()
	}
}

// SetStart raises the log start offset, at most to the end. DeleteOld removes the segments that lie
// wholly below it.
func (l *Log) SetStart(offset int64) {
	offset = min(offset, l.end)
	if offset > l.start {
		l.start = offset
		l.forgetEpochs()
	}
}

// CanRetry reports whether an operation that failed may be repeated on this log: it failed for a
// shortage (vfs.Shortage), and the log is unchanged. Otherwise the log has to be opened again.
func (l *Log) CanRetry(err error) bool { return l.broken == nil && vfs.Shortage(err) }

// Start is the log start offset: the first that may be read.
func (l *Log) Start() int64 { return l.start }

// End is the log end offset: that of the next record.
func (l *Log) End() int64 { return l.end }

// Gaps reports whether offsets may be missing between batches.
func (l *Log) Gaps() bool { return l.layout.rules.gaps }

// Bytes is the size of the segments on disk.
func (l *Log) Bytes() int64 { return l.layout.sealed + l.activeSize }

// LastEpoch is the leader epoch of the last batch; -1 in an empty log.
func (l *Log) LastEpoch() int32 {
	if l.start >= l.end {
		return -1
	}
	return l.layout.epochs.last()
}

// SaveIndexes writes the indexes that recovery would otherwise have to rebuild: that of the active
// segment, and those of sealed segments that were missing or bad. It writes to the page cache only,
// and only if there is enough to rebuild.
func (l *Log) SaveIndexes() error {
	for _, seg := range l.layout.segments {
		if sum := seg.cachedSummary.Load(); sum != nil && sum.entries != nil && seg != l.active() {
			if err := saveSealed(seg, sum); err != nil {
				return err
			}
		}
	}
	if l.UnindexedBytes() < minIndexBytes {
		return nil
	}
	l.index.saved = savedEntries{}
	return saveIndex(l.active(), l.lastHead(), l.index.entries)
}

// minIndexBytes is how many bytes the active segment must have gained for its index to be written.
const minIndexBytes = 64 << 10

func (l *Log) lastHead() head {
	return head{base: l.index.base, next: l.end, maxTime: l.index.maxTime, covered: l.activeSize,
		abortCount: l.activeAbortCount()}
}

// saveSealed writes a sealed segment's index and frees its entries. The index of a damaged segment
// stays in memory: a file cannot describe the damage, and without a file a restart finds it again.
func saveSealed(seg *segment, sum *summary) error {
	if len(sum.damaged) > 0 || seg.index.removed.Load() {
		return nil
	}
	h := head{base: seg.base, next: sum.next, maxTime: sum.maxTime, covered: sum.size, abortCount: seg.abortCount}
	if err := saveIndex(seg, h, sum.entries); err != nil {
		return err
	}
	seg.cachedSummary.Store(&summary{next: sum.next, size: sum.size, maxTime: sum.maxTime, count: sum.count})
	return nil
}

func saveIndex(seg *segment, h head, entries []entry) error {
	f, err := seg.index.create()
	if err != nil {
		return err
	}
	_, err = f.WriteAt(encodeIndex(h, entries), 0)
	if err == nil {
		seg.covered = h.covered
	}
	return err
}

// errRetired is why a retired log takes no appends.
var errRetired = errors.New("the log is retired")

// Retire saves the indexes and frees most memory. The log takes no more appends, but its views can
// be read until Close.
func (l *Log) Retire() error {
	l.DiscardRefill()
	err := l.SaveIndexes()
	l.broken = errRetired
	l.index = indexBuilder{base: l.index.base}
	l.recentEnds = recentEnds{}
	l.aborts = aborts{}
	return err
}

// Close saves the indexes and closes the files. It does not sync: the Syncers that UnsyncedFiles
// has returned can still be synced.
func (l *Log) Close() error {
	l.DiscardRefill()
	var err error
	if !errors.Is(l.broken, errRetired) { // otherwise another log may have the files by now
		err = l.SaveIndexes()
	}
	for _, seg := range l.layout.segments {
		err = errors.Join(err, seg.log.close(), seg.index.close(), seg.aborts.close())
	}
	return errors.Join(err, l.epochsFile.close(), l.startFile.close(), l.closeRemoved(), deleteReplaced(l.dir, l.replacedFiles))
}

// Remove deletes all files. The log must not be used any more.
func (l *Log) Remove() error {
	l.DiscardRefill()
	var err error
	for _, seg := range l.layout.segments {
		seg.log.removed.Store(true)
		seg.aborts.removed.Store(true)
		err = errors.Join(err, seg.log.close(), seg.index.close(), seg.aborts.close())
	}
	l.epochsFile.removed.Store(true)
	l.startFile.removed.Store(true)
	err = errors.Join(err, l.epochsFile.close(), l.startFile.close(), l.closeRemoved(), deleteReplaced(l.dir, l.replacedFiles))
	return errors.Join(err, l.dir.fs.RemoveAll(l.dir.name))
}
