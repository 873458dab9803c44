package log

import (
	"encoding/binary"
	"errors"
	"math"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/troupe-broker/troupe/persistence/logview"
	"github.com/troupe-broker/troupe/persistence/record"
	"github.com/troupe-broker/troupe/persistence/snapshot"
)

// The file "purged" shows how far tombstones and transaction markers may be missing. It is written
// before they are removed. Releases that do not know it ignore it.
//
//	0 8 offset after the last one that may be missing
//	8 4 leader epoch; none is missing in later ones
const (
	purgedName   = "purged"
	purgedFormat = 1
	purgedSize   = 12
	// unknownPurgeEpoch stands for the epoch of a damaged file, until the next one is written.
	unknownPurgeEpoch = math.MaxInt32
)

// purge is the content of the file. The epoch keeps it valid when the log is truncated, or when it
// continues in another epoch before it has reached the offset.
type purge struct {
	below int64
	epoch int32
}

// within returns the offset, but at most the start of the later epochs in a log.
func (p purge) within(v *view) int64 {
	if v.layout.epochs.last() <= p.epoch {
		return p.below
	}
	_, end := v.EpochEnd(p.epoch)
	return max(0, min(p.below, end))
}

// purgedFile orders the writers of the file: the owner of the log, and a pass.
type purgedFile struct {
	mu    sync.Mutex
	saved atomic.Pointer[purge]
}

func (f *purgedFile) load() purge {
	if p := f.saved.Load(); p != nil {
		return *p
	}
	return purge{epoch: -1}
}

// savePurge writes the file durably, unless it covers p already. v is the log.
func (d *logDir) savePurge(p purge, v *view) error {
	d.purged.mu.Lock()
	defer d.purged.mu.Unlock()
	old := d.purged.load()
	p.below = max(p.below, old.within(v))
	if old.epoch != unknownPurgeEpoch {
		p.epoch = max(p.epoch, old.epoch)
	}
	if p == old {
		return nil
	}
	body := binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint64(nil, uint64(p.below)), uint32(p.epoch))
	if err := snapshot.Save(d.fs, d.path(purgedName), purgedFormat, body); err != nil {
		return err
	}
	d.purged.saved.Store(&p)
	return nil
}

// loadPurge reads the file. If it is damaged, anything in the rewritten segments may be missing.
func (r *recovery) loadPurge(names []string) error {
	if !slices.Contains(names, purgedName) {
		return nil
	}
	l := r.log
	format, b, err := snapshot.Load(l.dir.fs, l.dir.path(purgedName))
	switch {
	case err != nil && !errors.Is(err, snapshot.ErrCorrupt):
		return err
	case format != purgedFormat || len(b) != purgedSize:
		l.dir.purged.saved.Store(&purge{below: l.compaction.rewrittenBelow, epoch: unknownPurgeEpoch})
	default:
		l.dir.purged.saved.Store(&purge{below: int64(binary.BigEndian.Uint64(b)), epoch: int32(binary.BigEndian.Uint32(b[8:]))})
	}
	return nil
}

// PurgedBelow is the offset after the last tombstone or marker that compaction may have removed,
// here or in the log that this is a copy of. A copy that ends below it may still have the records
// that these have deleted or ended.
func (l *Log) PurgedBelow() int64 {
	p := l.dir.purged.load()
	if p.below == 0 {
		return 0
	}
	return p.within(l.view(logview.Bounds{}))
}

// NoteGaps must be called before batches of a leader's compacted log are appended. Any offset that
// they lack may have been a tombstone. The file then covers all that the leader has committed, so
// that a long copy writes it once.
func (l *Log) NoteGaps(raw []byte, committed int64, leaderEpoch int32) error {
	next, lacking := l.end, int64(0)
	for b := record.Batch(raw); len(b) >= record.HeaderSize && b.Size() >= record.HeaderSize && b.Size() <= len(b); b = b[b.Size():] {
		switch {
		case int64(b.Count()) < b.NextOffset()-b.BaseOffset():
			lacking = b.NextOffset()
		case b.BaseOffset() > next:
			lacking = b.BaseOffset()
		}
		next = b.NextOffset()
	}
	if p := l.dir.purged.load(); lacking == 0 || lacking <= p.below && leaderEpoch <= p.epoch {
		return nil
	}
	return l.dir.savePurge(purge{below: max(lacking, committed), epoch: leaderEpoch}, l.view(logview.Bounds{}))
}

// mayPurge reports whether the pass may remove a tombstone or marker at an offset.
func (c *Compaction) mayPurge(offset int64) bool {
	return !c.options.KeepTombstones || offset < c.options.KeepTombstonesFrom
}

// notePurged notes that the new segment lacks a tombstone or marker.
func (c *Compaction) notePurged(offset int64) { c.purgedBelow = max(c.purgedBelow, offset+1) }

// PurgedBelow is the offset after the last tombstone or marker that the pass has removed; 0 if
// there is none.
func (c *Compaction) PurgedBelow() int64 { return c.purgedBelow }

// savePurge must precede each swap.
func (c *Compaction) savePurge() error {
	if c.purgedBelow == 0 {
		return nil
	}
	return c.dir.savePurge(purge{below: c.purgedBelow, epoch: c.view.layout.epochs.last()}, c.view)
}
