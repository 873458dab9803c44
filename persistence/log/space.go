package log

import (
	"errors"

	"github.com/troupe-broker/troupe/persistence/record"
	"github.com/troupe-broker/troupe/persistence/vfs"
)

// RollForCompaction rolls a segment that has earlyRollBytes, and this share of the sealed ones.
const (
	earlyRollBytes = 32 << 10
	earlyRollShare = 8
)

func (p *logDir) space() *vfs.Space { return vfs.SpaceOf(p.fs) }

// SetClass sets how much of a nearly full disk the next appends may take.
func (l *Log) SetClass(class vfs.Class) { l.class = class }

// DiskFull reports whether the log's disk refuses records.
func (l *Log) DiskFull() bool { return l.dir.space().Full() }

// segmentBytes is the size at which the log rolls. A small disk gets small segments.
func (l *Log) segmentBytes() int64 { return min(l.config.SegmentBytes, l.dir.space().FileBytesMax()) }

// RollForCompaction seals the active segment if it is worth a pass, and reports whether it has. On
// a full disk no append may come that would do so.
func (l *Log) RollForCompaction() (bool, error) {
	if l.activeSize <= max(earlyRollBytes, l.layout.sealed/earlyRollShare) {
		return false, nil
	}
	return l.Seal()
}

// Seal seals the active segment unless it is empty, and reports whether it has.
func (l *Log) Seal() (bool, error) {
	if l.broken != nil || l.partialWrite || l.activeSize == 0 {
		return false, nil
	}
	if l.dir.space().UsesSpares() { // the pass would have no room for its output
		return false, nil
	}
	err := l.roll(l.end)
	return err == nil, err
}

// mayRollToSpare reports whether a batch that the disk has refused fits into a new segment, which
// can take the blocks of a spare file.
func (l *Log) mayRollToSpare(b record.Batch, cause error) bool {
	return errors.Is(cause, vfs.ErrDiskFull) && !errors.Is(cause, vfs.ErrReserved) &&
		l.broken == nil && !l.partialWrite && l.activeSize > 0 &&
		l.dir.space().HasSpare(l.class, l.dir.name, int64(len(b)))
}

// CloseRemoved closes the files of deleted segments, which keep their space until then. Readers
// that are still in one of them get an error.
func (l *Log) CloseRemoved() error {
	if len(l.removed) == 0 {
		return nil
	}
	defer l.dir.space().Freed()
	return l.closeRemoved()
}
