package log

import (
	"errors"
	"fmt"
	"io"
	"math"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/persistence/logsync"
	"github.com/troupe-broker/troupe/persistence/logview"
	"github.com/troupe-broker/troupe/persistence/record"
	"github.com/troupe-broker/troupe/persistence/vfs"
)

// Append writes one batch at the end of the log. The caller has set its base offset and leader
// epoch. now is for rolling by age. UnsyncedFiles then has the files that it changed. After an
// error the log is as before, without a partial write; CanRetry reports whether the error can pass
// by itself.
//
// If a partial write cannot be cut, the log refuses appends until it is opened again.
func (l *Log) Append(b record.Batch, now time.Time) error { return l.append(b, nil, now) }

// append is Append with an entry for the index of aborted transactions, if the batch is an abort
// marker and the caller has its entry.
func (l *Log) append(b record.Batch, aborted *logview.AbortedTxn, now time.Time) error {
	err := l.appendOnce(b, aborted, now)
	if err == nil || !l.mayRollToSpare(b, err) {
		return err
	}
	if err := l.roll(l.segmentBaseFor(b)); err != nil {
		return fmt.Errorf("beginning a segment of %s: %w", l.dir.name, err)
	}
	return l.appendOnce(b, aborted, now)
}

func (l *Log) appendOnce(b record.Batch, aborted *logview.AbortedTxn, now time.Time) error {
	if err := l.checkAppend(b); err != nil {
		return err
	}
	if err := l.dir.space().Admit(l.class, int64(len(b))); err != nil {
		return err
	}
	if l.active() == nil || l.mustRoll(b, now) {
		if err := l.roll(l.segmentBaseFor(b)); err != nil {
			return fmt.Errorf("beginning a segment of %s: %w", l.dir.name, err)
		}
	}
	before := l.layout.epochs
	if err := l.beginEpoch(b.LeaderEpoch(), b.BaseOffset()); err != nil {
		return fmt.Errorf("saving leader epoch %d of %s: %w", b.LeaderEpoch(), l.dir.name, err)
	}
	if err := l.writeWithAbort(b, aborted, now); err != nil {
		if l.layout.epochs.last() != before.last() {
			l.copyLayout().epochs = before
		}
		return err
	}
	if l.activeSize == 0 {
		l.activeSince = now
	}
	l.index.add(b, l.activeSize, l.layout.rules.indexInterval)
	l.activeSize += int64(len(b))
	l.end = b.NextOffset()
	l.recentEnds.add(position{l.activeSize, l.end})
	l.fresh.appended(b.BaseOffset(), now)
	l.unsynced.active = true
	return nil
}

// writeWithAbort writes a batch, and before it its entry in the index of aborted transactions: both
// or neither. An abort marker without an entry is noted as unindexed.
func (l *Log) writeWithAbort(b record.Batch, aborted *logview.AbortedTxn, now time.Time) error {
	if aborted == nil {
		err := l.write(b, now)
		if err == nil && isAbortMarker(b) {
			l.aborts.unindexed = append(l.aborts.unindexed, b.BaseOffset())
		}
		return err
	}
	sum, err := l.writeAbort(*aborted)
	if err != nil {
		return fmt.Errorf("indexing an aborted transaction of %s: %w", l.dir.name, err)
	}
	if err := l.write(b, now); err != nil {
		l.trimAborts()
		return err
	}
	l.aborts.list = append(l.aborts.list, *aborted)
	l.aborts.sum = sum
	return nil
}

// segmentBaseFor is the base offset of a new segment whose first batch is b. It is where the
// previous segment ends, even if offsets are missing there: so a segment that has lost its end can
// be distinguished from one that ended there. Only if b is too far away for the index, the segment
// begins at b.
func (l *Log) segmentBaseFor(b record.Batch) int64 {
	if l.active() == nil || b.LastOffset()-l.end > math.MaxInt32 {
		return b.BaseOffset()
	}
	return l.end
}

// checkAppend refuses a batch that would make the log invalid.
func (l *Log) checkAppend(b record.Batch) error {
	switch {
	case l.broken != nil:
		return fmt.Errorf("%s takes no appends until it is opened again: %w", l.dir.name, l.broken)
	case len(b) < record.HeaderSize || b.Size() != len(b):
		return fmt.Errorf("appending to %s: %d bytes are not one batch", l.dir.name, len(b))
	case b.BaseOffset() < l.end || b.BaseOffset() > l.end && !l.layout.rules.gaps:
		return fmt.Errorf("appending to %s: base offset %d, but the log ends at %d", l.dir.name, b.BaseOffset(), l.end)
	case b.LastOffset() < b.BaseOffset() || b.LastOffset() == math.MaxInt64:
		return fmt.Errorf("appending to %s: last offset %d of a batch that begins at %d", l.dir.name, b.LastOffset(), b.BaseOffset())
	case b.LeaderEpoch() < l.layout.epochs.last():
		return fmt.Errorf("appending to %s: leader epoch %d, but the log has %d already", l.dir.name, b.LeaderEpoch(), l.layout.epochs.last())
	}
	return nil
}

// mustRoll reports whether a batch must go to a new segment.
func (l *Log) mustRoll(b record.Batch, now time.Time) bool {
	if b.LastOffset()-l.index.base > math.MaxInt32 {
		return true
	}
	if l.activeSize == 0 {
		return false
	}
	return l.activeSize+int64(len(b)) > l.segmentBytes() || l.outgrown() ||
		(l.config.SegmentAge > 0 && now.Sub(l.activeSince) >= l.config.SegmentAge)
}

// outgrown reports whether the active segment is so large that it should roll for compaction; see
// Config.OutgrownBytes.
func (l *Log) outgrown() bool {
	return l.config.OutgrownBytes > 0 && l.activeSize > max(l.config.OutgrownBytes, l.layout.sealed)
}

// write writes a batch at the end of the active segment: all of it or nothing.
func (l *Log) write(b record.Batch, now time.Time) error {
	file, err := l.active().log.open()
	if err != nil {
		return err
	}
	if err := l.truncatePartialWrite(file); err != nil {
		return fmt.Errorf("appending to %s: %w", l.dir.name, err)
	}
	if l.appendToTail(file, b, now) {
		return nil
	}
	var n int
	err = vfs.WithSpare(l.class, file, int64(len(b)), func() (err error) {
		n, err = vfs.WriteAs(l.class, file, b, l.activeSize)
		return err
	})
	if err == nil && n < len(b) {
		err = io.ErrShortWrite
	}
	if err == nil {
		return nil
	}
	// os.File.WriteAt does not count the bytes that it has written before an error.
	size, unknown := file.Size()
	l.partialWrite = n > 0 || unknown != nil || size > l.activeSize
	if undo := l.truncatePartialWrite(file); undo != nil && !vfs.Shortage(undo) {
		l.broken = errors.Join(err, undo)
	}
	return fmt.Errorf("appending to %s: %w", l.dir.name, err)
}

// truncatePartialWrite cuts the bytes that a failed write has left after the log's end. After a
// shortage the next write tries again. The file must be synced afterwards: if a crash brought the
// bytes back, everything in newer segments would count as invalid.
func (l *Log) truncatePartialWrite(file vfs.File) error {
	if !l.partialWrite {
		return nil
	}
	l.unsynced.active = true
	err := file.Truncate(l.activeSize)
	l.partialWrite = err != nil
	return err
}

// Roll seals the active segment unless it is empty, so that DeleteOld can delete its records.
func (l *Log) Roll() error {
	if l.broken != nil || l.activeSize == 0 {
		return l.broken
	}
	if l.partialWrite {
		return fmt.Errorf("rolling %s: its last segment ends in a partial write", l.dir.name)
	}
	return l.roll(l.end)
}

// roll seals the active segment, if there is one, and begins another at an offset.
func (l *Log) roll(base int64) error {
	if err := l.WriteTail(); err != nil {
		return err
	}
	if l.active() == nil {
		if err := l.dir.fs.MkdirAll(l.dir.name); err != nil {
			return err
		}
		l.unsynced.parents = true
		if err := l.saveStart(base); err != nil {
			return err
		}
	} else if l.activeSize == 0 {
		return l.rebaseEmptySegment(base)
	}
	// The file saves Open from looking into every segment.
	if l.active() != nil && l.epochsFile.file.Load() == nil {
		if err := l.saveEpochs(l.layout.epochs); err != nil {
			return err
		}
	}
	next := newSegment(l.dir, base)
	if _, err := next.log.create(); err != nil {
		return err
	}
	l.unsynced.dir = true
	segments := l.layout.segments
	if old := l.active(); old != nil {
		l.seal(old, base)
		segments = segments[:len(segments):len(segments)]
	}
	l.startSegment(append(segments, next))
	return nil
}

// rebaseEmptySegment replaces an empty active segment by one with another base offset: the next
// offset is too far from the old one for the index.
func (l *Log) rebaseEmptySegment(base int64) error {
	old := l.active()
	next := newSegment(l.dir, base)
	if _, err := next.log.create(); err != nil {
		return err
	}
	n := len(l.layout.segments) - 1
	l.unsynced.dir = true
	if n == 0 {
		if err := l.saveStart(base); err != nil {
			return err
		}
	}
	l.startSegment(append(l.layout.segments[:n:n], next))
	return l.dropSegment(old)
}

// startSegment makes the last of the segments, which is empty, the active one.
func (l *Log) startSegment(segments []*segment) {
	next := segments[len(segments)-1]
	l.setSegments(segments).damaged = nil
	l.activeSize = 0
	l.index = indexBuilder{base: next.base, maxTime: noTime}
	l.setAborts(nil)
	l.unsynced.setActive(next.log)
	l.recentEnds.clear()
}

// seal sets what views read of a segment that gets no more appends. It writes the index to a file;
// if that fails the index stays in memory.
func (l *Log) seal(seg *segment, bound int64) {
	seg.size = l.activeSize
	seg.bound = bound
	sum := &summary{next: l.end, size: l.activeSize, maxTime: l.index.maxTime, count: len(l.index.entries), entries: l.index.entries, damaged: l.layout.damaged}
	seg.cachedSummary.Store(sum)
	seg.abortCount = l.activeAbortCount()
	aborted := l.aborts.list
	seg.aborted.Store(&aborted)
	l.unsynced.sealActive()
	_ = saveSealed(seg, sum) // SaveIndexes tries again
}

// unsynced is what has to be synced: nearly always only the active segment's file.
type unsynced struct {
	active     bool // the active segment's file
	activeOnly []logsync.Syncer
	files      []logsync.Syncer // other files
	dir        bool
	parents    bool // the directories above it, too
}

// add notes that a file other than the active segment's is unsynced.
func (d *unsynced) add(h *handle) {
	if !slices.Contains(d.files, logsync.Syncer(h)) {
		d.files = append(d.files, h)
	}
}

// setActive notes that another file is the active segment's.
func (d *unsynced) setActive(h *handle) {
	d.active = false
	d.activeOnly = []logsync.Syncer{h}
}

// sealActive moves the active segment's file to the other files, before another file becomes
// active.
func (d *unsynced) sealActive() {
	if d.active {
		d.files = append(d.files, d.activeOnly...)
		d.active = false
	}
}

// UnsyncedFiles returns, once, everything that has changed since the last call and must be synced
// to make the log durable: first files, then directories. The caller must not change the slice. The
// Syncers outlive the log: they can be synced after Close, and the sync of a removed file does
// nothing.
func (l *Log) UnsyncedFiles() []logsync.Syncer {
	d := &l.unsynced
	if d.files == nil && !d.dir && !d.parents {
		if !d.active {
			return nil
		}
		d.active = false
		return d.activeOnly
	}
	d.sealActive()
	out := d.files
	switch {
	case d.parents:
		out = append(out, l.dir.withParents()...)
	case d.dir:
		out = append(out, l.dir.withParents()[0])
	}
	*d = unsynced{activeOnly: d.activeOnly}
	return out
}
