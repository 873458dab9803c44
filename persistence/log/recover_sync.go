package log

import (
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/troupe-broker/troupe/persistence/logsync"
)

// finish collects what has to be synced before the log is used: everything that may not be on disk,
// and above all names. Even an empty active segment may not have a durable name.
func (r *recovery) finish() error {
	l := r.log
	defer func() { l.unsynced.parents = l.activeSize == 0 }()
	if l.end == r.recoveryPoint && !r.suspect && !l.unsynced.active && !l.unsynced.dir && l.unsynced.files == nil {
		return r.syncExisting()
	}
	if err := r.rewriteTails(); err != nil {
		return err
	}
	r.markAllUnsynced()
	r.report.Unsynced = l.UnsyncedFiles()
	return nil
}

// syncExisting syncs at once what a process that was killed may have cut or removed. Nothing shows
// those changes any more, so nobody else would sync them, and a crash could bring the old bytes
// back after newer appends. Without such changes it costs next to nothing.
func (r *recovery) syncExisting() error {
	if r.reopened {
		return nil
	}
	if last := r.log.active(); last != nil {
		if err := last.log.Sync(); err != nil {
			return err
		}
		if last.hasAborts {
			if err := last.aborts.Sync(); err != nil {
				return err
			}
		}
	}
	return r.log.dir.withParents()[0].Sync()
}

// loadStart reads where the first segment begins, and syncs that if no other place is known to have
// it. An earlier sync may have failed, and a log start offset that clients have seen must not fall.
func (r *recovery) loadStart(known int64) error {
	l := r.log
	if err := l.loadStart(); err != nil || l.firstBase <= known {
		return err
	}
	if err := l.writeStart(l.firstBase); err != nil {
		return err
	}
	return l.syncStart()
}

// unsyncedTail is the part of a segment from a position on that may not be on disk.
type unsyncedTail struct {
	seg  *segment
	from int64
}

// rewriteTails writes everything above the recovery point once more, in the same place.
//
// A failed sync marks the pages as clean: the page cache still shows them, the disk does not have
// them, and no later sync writes them or reports an error, not even one of the next process after a
// kill. So it proves nothing that a tail can be read. Cutting the tail would lose acknowledged
// records if a power failure has lost the note of their sync. Writing the tail again makes it
// dirty, and the next sync is conclusive. The bytes and their place are the same, so a crash on the
// way cannot harm those that are on disk.
func (r *recovery) rewriteTails() error {
	l := r.log
	if r.reopened {
		return nil
	}
	last := l.active()
	for _, t := range r.unsyncedTails {
		if t.seg.log.removed.Load() { // the log begins after it
			continue
		}
		size := t.seg.size
		if t.seg == last {
			size = l.activeSize
		}
		if err := t.rewrite(size); err != nil {
			return fmt.Errorf("writing the tail of %s again: %w", t.seg.log.path(), err)
		}
		if err := r.rewriteAborts(t.seg); err != nil {
			return fmt.Errorf("writing %s again: %w", t.seg.aborts.path(), err)
		}
	}
	if l.epochsFile.file.Load() != nil && !slices.Contains(l.unsynced.files, logsync.Syncer(&l.epochsFile)) {
		if err := l.saveEpochs(l.layout.epochs); err != nil {
			return err
		}
	}
	if l.startFile.file.Load() != nil {
		return l.writeStart(l.firstBase)
	}
	return nil
}

// rewrite writes the tail again and truncates the file to size again, since it may have been cut
// there.
func (t unsyncedTail) rewrite(size int64) error {
	file, err := t.seg.log.open()
	if err != nil {
		return err
	}
	defer t.seg.keepArrival()()
	b := make([]byte, min(size-t.from, rewriteBytes))
	for at := t.from; at < size; at += int64(len(b)) {
		b = b[:min(size-at, rewriteBytes)]
		if n, err := file.ReadAt(b, at); n < len(b) {
			return err
		}
		if n, err := file.WriteAt(b, at); n < len(b) {
			return errors.Join(err, io.ErrShortWrite)
		}
	}
	return file.Truncate(size)
}

// rewriteBytes is how much of a tail is in memory at a time.
const rewriteBytes = 1 << 20

// markAllUnsynced marks everything as unsynced that the previous process may have written and not
// synced.
func (r *recovery) markAllUnsynced() {
	l := r.log
	l.unsynced.active = true
	l.unsynced.parents = true
	for _, t := range r.unsyncedTails {
		if t.seg != l.active() {
			l.unsynced.add(t.seg.log)
		}
		if t.seg.hasAborts {
			l.unsynced.add(t.seg.aborts)
		}
	}
	for _, h := range []*handle{&l.epochsFile, &l.startFile} {
		if h.file.Load() != nil {
			l.unsynced.add(h)
		}
	}
}
