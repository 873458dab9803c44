package log

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"
	"sync"

	"github.com/troupe-broker/troupe/persistence/logview"
	"github.com/troupe-broker/troupe/persistence/snapshot"
	"github.com/troupe-broker/troupe/persistence/vfs"
)

// The file "cleaned" exists if offsets may be missing between batches, because this log was
// compacted, or the log that it is a copy of. It shows how far compaction is, and which segments
// are being replaced. It is written whole and durably; package snapshot adds the checksum.
//
//	 0 8 below this offset everything is synced in its file and may have been rewritten, so journal
//	     entries there are ignored
//	 8 8 first offset that no pass has covered
//	16 8 base offset of the segment that replaces others; -1: there is none
//	24 8 base offset of the segment after the replaced ones
//	32 8 size of the new segment in bytes
//	40 8 offset after all records that may supersede removed ones; not in older files of 40 bytes
//
// A new segment is written beside those that it replaces, as <base>.log.cleaned, and synced. Then
// this file is written, which decides the replacement: after an earlier crash recovery keeps the
// old segments and deletes the new one, and after a later crash it finishes the replacement. The
// old files stay as <base>.log.<n>.deleted for their readers.
const (
	cleanedName = "cleaned"
	cleanedSize = 48
	cleanedOld  = 40
	cleanedExt  = ".cleaned"
	deletedExt  = ".deleted"
)

// compactionState is the content of the file.
type compactionState struct {
	exists           bool // the file exists
	rewrittenBelow   int64
	firstDirty       int64
	swap             swap
	compactedThrough int64
}

// swap is the replacement of all segments from base up to bound by one of size bytes.
type swap struct {
	base, bound, size int64 // base is -1 if there is none
}

var noSwap = swap{base: -1}

func (c compactionState) encode() []byte {
	b := make([]byte, 0, cleanedSize)
	for _, n := range [...]int64{c.rewrittenBelow, c.firstDirty, c.swap.base, c.swap.bound, c.swap.size, c.compactedThrough} {
		b = binary.BigEndian.AppendUint64(b, uint64(n))
	}
	return b
}

func decodeCompactionState(b []byte) (compactionState, error) {
	if len(b) != cleanedSize && len(b) != cleanedOld {
		return compactionState{}, fmt.Errorf("a compaction state of %d bytes", len(b))
	}
	n := func(i int) int64 { return int64(binary.BigEndian.Uint64(b[8*i:])) }
	c := compactionState{exists: true, rewrittenBelow: n(0), firstDirty: n(1), swap: swap{base: n(2), bound: n(3), size: n(4)}}
	c.compactedThrough = max(c.rewrittenBelow, c.firstDirty)
	if len(b) == cleanedSize {
		c.compactedThrough = n(5)
	}
	if c.rewrittenBelow < 0 || c.firstDirty < 0 || c.compactedThrough < 0 || c.swap.base < -1 || c.swap.base >= 0 && (c.swap.bound <= c.swap.base || c.swap.size < 0) {
		return compactionState{}, fmt.Errorf("impossible compaction state %+v", c)
	}
	return c, nil
}

// StoredCompaction returns, for a log that is not open, the offset below which journal entries are
// ignored, and whether offsets may be missing between batches.
func StoredCompaction(files vfs.FS, dir string) (rewrittenBelow int64, gaps bool, err error) {
	b, err := snapshot.Read(files, dir+"/"+cleanedName)
	if errors.Is(err, fs.ErrNotExist) {
		return 0, false, nil
	}
	if err != nil {
		return 0, false, err
	}
	c, err := decodeCompactionState(b)
	return c.rewrittenBelow, true, err
}

// cutAt returns the state after a truncation at an offset.
func (c compactionState) cutAt(offset int64) compactionState {
	c.rewrittenBelow = min(c.rewrittenBelow, offset)
	c.firstDirty = min(c.firstDirty, offset)
	c.compactedThrough = min(c.compactedThrough, offset)
	return c
}

// cleanedFile orders the writers of the file: the owner of the log, and a pass on another
// goroutine.
type cleanedFile struct {
	mu sync.Mutex
	// saved is the last state that was written since the log was opened. It is ahead of
	// Log.compaction until the owner takes over the state of the pass.
	saved compactionState
}

// saveCompactionState writes the file durably.
func (p *logDir) saveCompactionState(c compactionState) error {
	return p.saveCompactionStateIf(c, func(compactionState) bool { return true })
}

// saveCompactionStateIf writes the file durably if the state that was last written is outdated.
func (p *logDir) saveCompactionStateIf(c compactionState, outdated func(saved compactionState) bool) error {
	p.cleaned.mu.Lock()
	defer p.cleaned.mu.Unlock()
	if !outdated(p.cleaned.saved) {
		return nil
	}
	if err := snapshot.Write(p.fs, p.path(cleanedName), c.encode()); err != nil {
		return err
	}
	p.cleaned.saved = c
	return nil
}

// loadCompactionState reads the file. If it is damaged, everything is dirty, and journal entries
// below the recovery point are ignored, since the files are valid there.
func (r *recovery) loadCompactionState(names []string) error {
	l := r.log
	if !slices.Contains(names, cleanedName) {
		return nil
	}
	b, err := snapshot.Read(l.dir.fs, l.dir.path(cleanedName))
	if _, bad := errors.AsType[*snapshot.Damaged](err); err != nil && !bad {
		return err
	}
	l.compaction, err = decodeCompactionState(b)
	if err != nil {
		l.compaction = compactionState{exists: true, rewrittenBelow: r.recoveryPoint, compactedThrough: r.recoveryPoint, swap: noSwap}
		r.report.Quarantine = append(r.report.Quarantine, logview.Damaged{File: l.dir.path(cleanedName), Why: "the compaction state cannot be read"})
	}
	l.layout.rules = l.rules()
	return nil
}

// finishSwap finishes a replacement that a crash has interrupted, and deletes temporary files. It
// returns the names that remain.
func (r *recovery) finishSwap(names []string) ([]string, error) {
	dir, s, changed := r.log.dir, r.log.compaction.swap, false
	if s.base >= 0 {
		seg := newSegment(dir, s.base)
		for _, h := range []*handle{seg.log, seg.aborts} {
			if !slices.Contains(names, h.name+cleanedExt) {
				continue
			}
			if err := dir.fs.Rename(h.path()+cleanedExt, h.path()); err != nil {
				return nil, err
			}
		}
		names = slices.DeleteFunc(names, func(n string) bool { return n == seg.log.name+cleanedExt || n == seg.aborts.name+cleanedExt })
	}
	taken := s.base >= 0 && r.isSwapped(s)
	changed = changed || s.base >= 0
	for _, name := range names {
		base, ext, ok := parseSegmentName(name)
		if over := taken && ok && (ext == logExt || ext == indexExt || ext == abortsExt) && base > s.base && base < s.bound; !over && !isTemporary(name) {
			continue
		}
		if err := dir.fs.Remove(dir.path(name)); unlessMissing(err) != nil {
			return nil, err
		}
		changed = true
	}
	if changed {
		if err := dir.fs.SyncDir(dir.name); err != nil {
			return nil, err
		}
	}
	if s.base >= 0 {
		r.log.compaction.swap = noSwap
		if err := dir.saveCompactionState(r.log.compaction); err != nil {
			return nil, err
		}
	}
	if !changed {
		return names, nil
	}
	return dir.fs.List(dir.name)
}

// isSwapped reports whether the new segment has its final name.
func (r *recovery) isSwapped(s swap) bool {
	info, err := r.log.dir.fs.Stat(r.log.dir.path(segmentName(s.base)))
	return err == nil && info.Size() == s.size
}

// isTemporary reports whether a file was unfinished, or about to be deleted.
func isTemporary(name string) bool {
	return strings.HasSuffix(name, cleanedExt) || strings.HasSuffix(name, deletedExt)
}

// AllowGaps allows missing offsets between batches from now on, whatever the log's configuration,
// because the log is a copy of a compacted one. This is durable when AllowGaps returns.
//
// A pass may be running. If it has written the file, the file stays: without the replacement that
// it names, recovery would delete both the old segments and the new one.
func (l *Log) AllowGaps() error {
	if l.compaction.exists {
		return nil
	}
	c := compactionState{exists: true, swap: noSwap}
	if err := l.dir.saveCompactionStateIf(c, func(saved compactionState) bool { return !saved.exists }); err != nil {
		return err
	}
	l.setCompactionState(c)
	return nil
}

func (l *Log) setCompactionState(c compactionState) {
	l.compaction = c
	if l.layout.rules != l.rules() {
		l.copyLayout().rules = l.rules()
	}
}

// rules are those of the configuration, but a log that has gaps keeps them.
func (l *Log) rules() rules {
	r := l.config.rules()
	r.gaps = r.gaps || l.compaction.exists
	return r
}

// markDirtyFrom notes that the log is truncated at an offset. No pass has covered what is appended
// there, and the journal's entries for it count. The file may be ahead of the log, if a pass was
// canceled during its last step.
func (l *Log) markDirtyFrom(offset int64) error {
	c := l.compaction.cutAt(offset)
	outdated := func(saved compactionState) bool { return c != l.compaction || saved != saved.cutAt(offset) }
	if err := l.dir.saveCompactionStateIf(c, outdated); err != nil {
		return err
	}
	l.setCompactionState(c)
	return nil
}
