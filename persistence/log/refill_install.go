package log

import (
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	"github.com/troupe-broker/troupe/persistence/logview"
	"github.com/troupe-broker/troupe/persistence/snapshot"
)

// The new segments of a refill are synced as <base>.log.refill. Then the file "refill" is written,
// which decides the replacement: after an earlier crash recovery deletes the new segments, and
// after a later one it finishes the replacement.
//
//	 0 8 the segments from this offset on are replaced
//	 8 8 base offset of the segment after them
//	16 . base offset of each new segment, 8 bytes each
const (
	refillName   = "refill"
	refillExt    = ".refill"
	refillFormat = 1
)

// refillPlan is the content of the file.
type refillPlan struct {
	from, to int64
	bases    []int64
}

func (p refillPlan) encode() (b []byte) {
	for _, n := range append([]int64{p.from, p.to}, p.bases...) {
		b = binary.BigEndian.AppendUint64(b, uint64(n))
	}
	return b
}

func decodeRefillPlan(b []byte) (p refillPlan, ok bool) {
	var all []int64
	for ; len(b) >= 8; b = b[8:] {
		all = append(all, int64(binary.BigEndian.Uint64(b)))
	}
	if len(all) < 3 {
		return p, false
	}
	return refillPlan{from: all[0], to: all[1], bases: all[2:]}, true
}

// apply replaces the files, and can be repeated after a crash at any step.
func (p refillPlan) apply(dir *logDir) error {
	names, err := dir.fs.List(dir.name)
	if err != nil {
		return err
	}
	for _, name := range names {
		base, ext, ok := parseSegmentName(name)
		isOld := ext == indexExt || ext == abortsExt || (ext == logExt && !slices.Contains(p.bases, base))
		if ok && isOld && p.from <= base && base < p.to {
			err = errors.Join(err, unlessMissing(dir.fs.Remove(dir.path(name))))
		}
	}
	for _, base := range p.bases {
		path := dir.path(segmentName(base))
		err = errors.Join(err, unlessMissing(dir.fs.Rename(path+refillExt, path)))
	}
	if err != nil {
		return err
	}
	// The plan must be gone for good before anything else changes these files.
	if err := dir.fs.SyncDir(dir.name); err != nil {
		return err
	}
	if err := dir.fs.Remove(dir.path(refillName)); err != nil {
		return err
	}
	return dir.fs.SyncDir(dir.name)
}

// finishRefill finishes a replacement that a crash has interrupted, or deletes new segments that
// were not decided on. It returns the names that remain.
func (r *recovery) finishRefill(names []string) ([]string, error) {
	dir := r.log.dir
	if !slices.Contains(names, refillName) && !slices.ContainsFunc(names, isRefilled) {
		return names, nil
	}
	_, body, err := snapshot.Load(dir.fs, dir.path(refillName))
	if err != nil && !errors.Is(err, snapshot.ErrMissing) && !errors.Is(err, snapshot.ErrCorrupt) {
		return nil, err
	}
	err = nil
	if plan, ok := decodeRefillPlan(body); ok {
		err = plan.apply(dir)
	}
	for _, name := range names { // without a plan, the chain of segments shows what is missing
		if err == nil && (isRefilled(name) || name == refillName) {
			err = unlessMissing(dir.fs.Remove(dir.path(name)))
		}
	}
	if err != nil {
		return nil, err
	}
	return dir.fs.List(dir.name)
}

// InstallRefill puts the finished and synced segments in the place of the old ones, durably. It
// returns nil, and discards the refill, if the old ones have changed too much. Older views keep the
// old files until those of ReplacedFiles are deleted. After an error the log has to be opened
// again.
//
// isTxnStateLost reports that transactions have ended while their first batches were unreadable.
func (l *Log) InstallRefill(isTxnStateLost bool) (installed *Refill, err error) {
	r := l.refill
	first, end, ok := r.replaced()
	if !ok {
		l.DiscardRefill()
		return nil, nil
	}
	l.refill = nil // after an error, recovery decides on the files
	old := l.layout.segments[first:end]
	err = r.saveCompaction()
	if err == nil {
		err = r.replaceFiles(old)
	}
	for _, h := range r.files {
		err = errors.Join(err, h.close())
	}
	if err != nil {
		return nil, fmt.Errorf("replacing damaged segments of %s: %w", l.dir.name, err)
	}
	l.setSegments(slices.Replace(slices.Clone(l.layout.segments), first, end, r.done...))
	for _, seg := range r.done {
		if seg.abortCount == 0 { // otherwise the first reader finds them in the batches
			seg.aborted.Store(&[]logview.AbortedTxn{})
		}
		_ = saveSealed(seg, seg.cachedSummary.Load()) // SaveIndexes tries again
	}
	if first == 0 {
		err = l.saveStart(max(l.firstBase, r.done[0].base))
	}
	if err == nil && isTxnStateLost && r.hasTxns {
		err = l.reindexAborts(first + len(r.done))
	}
	return r, err
}

// saveCompaction notes that the new batches are dirty, and may lack what the other replica has
// removed. Otherwise a pass would remove a tombstone here, and keep the record that has returned.
func (r *Refill) saveCompaction() error {
	l := r.log
	if !r.isCompacted {
		return nil
	}
	if r.from == 0 {
		all := purge{below: r.to, epoch: l.layout.epochs.last()}
		if err := l.dir.savePurge(all, l.view(logview.Bounds{})); err != nil {
			return err
		}
	}
	c := l.compaction
	c.exists = true
	c.firstDirty = min(c.firstDirty, r.from)
	c.rewrittenBelow = max(c.rewrittenBelow, r.to)
	c.compactedThrough = max(c.compactedThrough, r.to)
	if err := l.dir.saveCompactionState(c); err != nil {
		return err
	}
	l.setCompactionState(c)
	return nil
}

// replaceFiles saves the plan and applies it. Readers keep the old files under other names.
func (r *Refill) replaceFiles(old []*segment) error {
	l, plan := r.log, refillPlan{from: r.from, to: r.to}
	for _, seg := range r.done {
		plan.bases = append(plan.bases, seg.base)
	}
	if err := snapshot.Save(l.dir.fs, l.dir.path(refillName), refillFormat, plan.encode()); err != nil {
		return err
	}
	for _, seg := range old {
		if _, err := seg.log.open(); unlessMissing(err) != nil {
			return err
		}
		seg.index.removed.Store(true)
		seg.aborts.removed.Store(true)
		seg.log.renamed.Store(true)
		l.replacedFiles = append(l.replacedFiles, seg.log, &seg.index, seg.aborts)
		if err := unlessMissing(l.dir.renameForReaders(seg.log)); err != nil {
			return err
		}
	}
	return plan.apply(l.dir)
}

// reindexAborts writes the indexes of aborted transactions again, from a segment on.
func (l *Log) reindexAborts(first int) error {
	segments := l.layout.segments
	all, err := l.view(logview.Bounds{}).scanAborts(segments[first].base, l.end)
	for _, seg := range segments[first:] {
		if err != nil {
			return err
		}
		n := slices.IndexFunc(all, func(a logview.AbortedTxn) bool { return a.LastOffset >= seg.bound })
		if n < 0 || seg == l.active() {
			n = len(all)
		}
		own := slices.Clip(all[:n])
		all = all[n:]
		if seg == l.active() {
			l.setAborts(own)
		} else {
			seg.aborted.Store(&own)
		}
		err = l.saveAborts(seg, own)
	}
	return err
}
