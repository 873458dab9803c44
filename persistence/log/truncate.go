package log

import (
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/troupe-broker/troupe/persistence/logview"
	"github.com/troupe-broker/troupe/persistence/record"
)

// Truncate cuts the log so that it ends at offset, which is the start of a batch; a batch that
// holds the offset is removed whole. An offset at or above the end changes nothing, and one below
// the start is a TruncateAll. If the log start lies inside the removed batch, it falls to the
// batch's base offset, so that the batch can be appended again; SetStart then raises it again.
//
// The caller must sync UnsyncedFiles before later appends count: otherwise a crash may bring back
// the old records after the new ones.
func (l *Log) Truncate(offset int64) error {
	switch {
	case offset >= l.end:
		return nil
	case offset < l.start || offset <= l.layout.segments[0].base:
		return l.TruncateAll(offset)
	}
	if err := l.markDirtyFrom(offset); err != nil {
		return err
	}
	i := l.segmentAt(offset)
	p, err := l.segmentView(i)
	if err != nil {
		return err
	}
	cut, err := p.locate(offset, l.layout.rules)
	if err != nil {
		return err
	}
	if err := l.dropSegments(l.layout.segments[i+1:]); err != nil {
		return err
	}
	return l.truncateSegment(i, &p, cut)
}

// segmentAt is the index of the segment that holds an offset.
func (l *Log) segmentAt(offset int64) int { return l.layout.segmentAt(offset) }

func (s *layout) segmentAt(offset int64) int {
	i, found := slices.BinarySearchFunc(s.segments, offset, func(seg *segment, o int64) int {
		if seg.base > o {
			return 1
		}
		if seg.base < o {
			return -1
		}
		return 0
	})
	if !found {
		i--
	}
	return max(i, 0)
}

// segmentView is a segment as the owner sees it.
func (l *Log) segmentView(i int) (segmentView, error) { return l.view(logview.Bounds{}).segmentView(i) }

// position is a position in a segment, and the offset of the batch there.
type position struct{ at, offset int64 }

// locate finds the batch or the damage that holds an offset, or the end of the segment.
func (p *segmentView) locate(offset int64, r rules) (position, error) {
	w, err := p.walk(p.find.lookup(offset), r, blockBytes)
	if err != nil {
		return position{}, err
	}
	for {
		from := position{w.pos, w.next}
		b, d, err := p.nextBatch(&w, (*walker).checkedHeader)
		switch {
		case err == io.EOF:
			return from, nil
		case err != nil:
			return from, err
		case d != nil && d.Next > offset:
			return from, nil
		case d == nil && b.LastOffset() >= offset:
			return from, nil
		case d == nil:
			w.advance(b)
		}
	}
}

// truncateSegment makes a segment the active one and cuts it at a position. Views keep the old
// segment, which has the same file.
func (l *Log) truncateSegment(i int, p *segmentView, to position) error {
	entries, maxTime, err := p.indexUntil(to.at, l.layout.rules)
	if err != nil {
		return err
	}
	file, err := p.log.open()
	if err != nil {
		return err
	}
	if err := file.Truncate(to.at); err != nil {
		return err
	}
	if err := p.index.remove(); err != nil {
		return err
	}
	damaged := slices.DeleteFunc(slices.Clone(p.damaged), func(d logview.Damaged) bool { return d.First >= to.offset })
	l.closeLater(&p.index)
	aborted, err := l.view(logview.Bounds{}).abortsOf(i)
	if err != nil {
		return err
	}
	seg := newSegment(l.dir, p.base)
	seg.log = p.log
	seg.aborts = p.aborts
	seg.hasAborts = p.hasAborts
	l.unsynced.active = false
	l.unsynced.dir = true
	l.startSegment(append(slices.Clone(l.layout.segments[:i]), seg))
	l.layout.damaged = damaged
	l.unsynced.active = true
	l.index.entries = entries
	l.index.maxTime = maxTime
	l.activeSize = to.at
	l.end = to.offset
	l.start = min(l.start, l.end)
	if err := l.cutAborts(aborted, to.offset); err != nil {
		return err
	}
	return l.cutEpochs(to.offset)
}

// indexUntil returns the segment's index up to a position, in memory.
func (p *segmentView) indexUntil(at int64, r rules) ([]entry, int64, error) {
	var entries []entry
	for i := range p.find.len() {
		if e := p.find.entry(i); int64(e.at) < at {
			entries = append(entries, e)
		}
	}
	maxTime := int64(noTime)
	if len(entries) > 0 {
		maxTime = entries[len(entries)-1].maxTimeBefore
	}
	w, err := p.walk(len(entries)-1, r, blockBytes)
	if err != nil {
		return nil, 0, err
	}
	for w.pos < at {
		b, d, err := p.nextBatch(&w, (*walker).checkedHeader)
		if err == io.EOF {
			break
		}
		if err != nil {
			return nil, 0, err
		}
		if d == nil {
			maxTime = max(maxTime, maxTimestampOf(b))
			w.advance(b)
		}
	}
	return entries, maxTime, nil
}

// TruncateAll empties the log and lets it start at offset. As with Truncate, the caller must sync
// before later appends count.
func (l *Log) TruncateAll(offset int64) error {
	if offset < 0 {
		return fmt.Errorf("truncating %s: offset %d is negative", l.dir.name, offset)
	}
	if err := l.markDirtyFrom(0); err != nil {
		return err
	}
	if err := l.dropSegments(l.layout.segments); err != nil {
		return err
	}
	l.setSegments(nil)
	l.recentEnds.clear()
	l.aborts = aborts{}
	l.start = offset
	l.end = offset
	l.activeSize = 0
	if err := l.cutEpochs(0); err != nil {
		return err
	}
	return l.roll(offset)
}

// dropSegments removes the newest segments, the last first: a crash leaves a prefix.
func (l *Log) dropSegments(segments []*segment) error {
	if err := l.closeRemoved(); err != nil {
		return err
	}
	for _, seg := range slices.Backward(segments) {
		if err := l.dropSegment(seg); err != nil {
			return err
		}
	}
	return nil
}

// dropSegment removes a segment's files.
func (l *Log) dropSegment(seg *segment) error {
	l.unsynced.dir = true
	l.closeLater(seg.log)
	l.closeLater(&seg.index)
	l.closeLater(seg.aborts)
	err := errors.Join(seg.log.remove(), seg.index.remove())
	if seg.hasAborts {
		err = errors.Join(err, seg.aborts.remove())
	}
	return err
}

func (l *Log) closeLater(h *handle) {
	if h.file.Load() != nil {
		l.removed = append(l.removed, h)
	}
}

func (l *Log) closeRemoved() error {
	var err error
	for _, h := range l.removed {
		err = errors.Join(err, h.close())
	}
	l.removed = nil
	return err
}

// HasBatch reports whether the log has this batch, with the same base offset, leader epoch and
// checksum.
func (l *Log) HasBatch(b record.Batch) (bool, error) {
	if len(b) < record.HeaderSize || b.BaseOffset() < l.start || b.BaseOffset() >= l.end {
		return false, nil
	}
	held := false
	err := l.Scan(b.BaseOffset(), func(have record.Batch) bool {
		held = have.BaseOffset() == b.BaseOffset() && have.LeaderEpoch() == b.LeaderEpoch() && have.CRC() == b.CRC()
		return false
	})
	if _, damaged := errors.AsType[*logview.Damaged](err); damaged {
		return false, nil
	}
	return held, err
}
