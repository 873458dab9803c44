package log

import (
	"errors"
	"fmt"
	"slices"

	"github.com/troupe-broker/troupe/persistence/logview"
)

// Replacement is a new segment that replaces others.
type Replacement struct {
	old []*segment
	new *segment

	// newAborts: the new segment has its own index of aborted transactions, even if that is empty.
	newAborts bool
	state     compactionState
	done      bool // the files are swapped
}

// newReplacement finishes the segment that a pass has written.
func newReplacement(c *Compaction, old []*segment) (*Replacement, error) {
	out := c.out
	x := &Replacement{old: old, new: newSegment(c.dir, old[0].base)}
	c.dir.inheritArrival(x.new.log.path()+cleanedExt, old)
	x.new.size = out.size
	x.new.bound = old[len(old)-1].bound
	x.new.cachedSummary.Store(&summary{next: out.next, size: out.size, maxTime: out.index.maxTime, count: len(out.index.entries), entries: out.index.entries})
	return x, x.mergeAborts(c)
}

// mergeAborts merges the old segments' indexes of aborted transactions, without the removed
// markers. If a reader got a transaction from the index and found no marker, it would take the
// producer's next batches for a part of it. Views of the old segments have their index in memory
// from then on.
func (x *Replacement) mergeAborts(c *Compaction) error {
	all := []logview.AbortedTxn{}
	for _, seg := range x.old {
		x.new.hasAborts = x.new.hasAborts || seg.hasAborts
		of, err := c.view.abortsOf(slices.Index(c.view.layout.segments, seg))
		if err != nil {
			return err
		}
		all = append(all, of...)
	}
	before := len(all)
	all = slices.DeleteFunc(all, func(a logview.AbortedTxn) bool { return contains(c.out.dropped, a.LastOffset) })
	x.new.aborted.Store(&all)
	x.new.abortCount = len(all)
	x.newAborts = x.new.hasAborts && (len(x.old) > 1 || len(all) < before)
	if !x.newAborts {
		x.new.aborts = x.old[0].aborts
		return nil
	}
	raw, _ := encodeAborts(all)
	return c.dir.writeSynced(x.new.aborts.path()+cleanedExt, raw)
}

// writeSynced writes a small file and syncs it.
func (p *logDir) writeSynced(path string, b []byte) error {
	f, err := p.fs.Create(path)
	if err != nil {
		return err
	}
	_, err = f.WriteAt(b, 0)
	if err == nil {
		err = f.Sync()
	}
	return errors.Join(err, f.Close())
}

// CanSwap reports whether the log still has the segments that are to be replaced, so that Swap may
// be called.
func (l *Log) CanSwap(c *Compaction) bool {
	at := slices.Index(l.layout.segments, c.ready.old[0])
	return at >= 0 && at+len(c.ready.old) < len(l.layout.segments) && slices.Equal(l.layout.segments[at:at+len(c.ready.old)], c.ready.old)
}

// Swap replaces the files durably. Meanwhile the log must not be truncated, repaired, deleted from
// or closed. After an error other than ErrCanceled the log has to be opened again, which finishes
// or undoes the replacement.
func (c *Compaction) Swap() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.canceled.Load() {
		return ErrCanceled
	}
	x := c.ready
	if err := c.swap(x); err != nil {
		c.swapFailed = true
		return fmt.Errorf("replacing segments of %s by a compacted one: %w", c.dir.name, err)
	}
	c.stats.After += x.new.size
	for _, seg := range x.old {
		c.stats.Before += seg.size
	}
	x.state = c.state
	x.done = true
	return nil
}

func (c *Compaction) swap(x *Replacement) error {
	if err := c.savePurge(); err != nil {
		return err
	}
	for _, seg := range x.old {
		// Readers need the file open: another file takes its name soon.
		if _, err := seg.log.open(); err != nil {
			return err
		}
		// This must be durable, or the old index could look like the new segment's.
		if err := seg.index.remove(); err != nil {
			return err
		}
	}
	if err := c.dir.fs.SyncDir(c.dir.name); err != nil {
		return err
	}
	c.state.exists = true
	c.state.rewrittenBelow = max(c.state.rewrittenBelow, x.new.bound)
	c.state.compactedThrough = max(c.state.compactedThrough, c.mappedTo)
	c.state.swap = swap{base: x.new.base, bound: x.new.bound, size: x.new.size}
	if err := c.dir.saveCompactionState(c.state); err != nil {
		return err
	}
	if err := c.rename(x); err != nil {
		return err
	}
	c.state.swap = noSwap
	if err := c.dir.saveCompactionState(c.state); err != nil {
		return err
	}
	// If this fails the index stays in memory, and SaveIndexes tries again.
	_ = saveSealed(x.new, x.new.cachedSummary.Load())
	return nil
}

func (c *Compaction) rename(x *Replacement) error {
	for _, seg := range x.old {
		if err := c.dir.renameForReaders(seg.log); err != nil {
			return err
		}
	}
	if err := c.dir.fs.Rename(x.new.log.path()+cleanedExt, x.new.log.path()); err != nil {
		return err
	}
	if err := x.renameAborts(c.dir); err != nil {
		return err
	}
	return c.dir.fs.SyncDir(c.dir.name)
}

// renameForReaders frees the name of a replaced file, which its readers may still need.
func (p *logDir) renameForReaders(h *handle) error {
	p.deletedFiles++
	h.deletedPath = fmt.Sprintf("%s.%d%s", h.path(), p.deletedFiles, deletedExt)
	return p.fs.Rename(h.path(), h.deletedPath)
}

// renameAborts replaces the old segments' indexes of aborted transactions.
func (x *Replacement) renameAborts(p *logDir) error {
	if !x.newAborts {
		return nil
	}
	for _, seg := range x.old {
		if err := seg.aborts.remove(); err != nil {
			return err
		}
	}
	return p.fs.Rename(x.new.aborts.path()+cleanedExt, x.new.aborts.path())
}

// ReplaceSegments makes the log use the new segment. Older views keep the old ones.
func (l *Log) ReplaceSegments(c *Compaction) {
	x := c.ready
	at := slices.Index(l.layout.segments, x.old[0])
	if !x.done || at < 0 {
		panic(fmt.Sprintf("log: %s: the segment at %d replaces no others", l.dir.name, x.new.base))
	}
	l.setSegments(slices.Replace(slices.Clone(l.layout.segments), at, at+len(x.old), x.new))
	l.setCompactionState(x.state)
	for _, seg := range x.old {
		seg.log.renamed.Store(true)
		l.replacedFiles = append(l.replacedFiles, seg.log, &seg.index)
		if x.newAborts {
			l.replacedFiles = append(l.replacedFiles, seg.aborts)
		}
	}
	c.ready = nil
	c.beginGroup(c.group + len(x.old))
}

// FinishCompaction takes over the state of a finished pass.
func (l *Log) FinishCompaction(c *Compaction) { l.setCompactionState(c.state) }

// ReplacedFiles returns, once, a function that deletes the replaced files; nil if there are none.
// The function may run on any goroutine. Readers that still use the files get an error.
func (l *Log) ReplacedFiles() func() error {
	if len(l.replacedFiles) == 0 {
		return nil
	}
	dir, files := l.dir, l.replacedFiles
	l.replacedFiles = nil
	return func() error { return deleteReplaced(dir, files) }
}

func deleteReplaced(dir *logDir, files []*handle) (err error) {
	for _, h := range files {
		h.removed.Store(true)
		err = errors.Join(err, h.close())
		if h.deletedPath != "" {
			err = errors.Join(err, unlessMissing(dir.fs.Remove(h.deletedPath)))
		}
	}
	return err
}
