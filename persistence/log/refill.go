package log

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/persistence/logview"
	"github.com/troupe-broker/troupe/persistence/record"
	"github.com/troupe-broker/troupe/persistence/vfs"
)

// Refill writes new segments beside the log, which then replace damaged ones. Appends and reads go
// on meanwhile. A log has at most one, and only its owner uses it.
//
//	StartRefill ─▶ Write, … ─▶ Finish ─▶ sync UnsyncedFiles ─▶ InstallRefill
//
// Two compacted logs can be mixed only above the last tombstone or marker that either has removed.
// Suppose this log has removed a key at offset 100 together with its tombstone at 900, and the
// other replica has done neither. Its copy of offset 100 would bring the key back. So in such a
// case the refill takes everything from the log start up to the last removal, from one other
// replica.
type Refill struct {
	log *Log
	// from is the base of the first replaced segment, and to that of the segment after the last.
	from, to int64
	// next is the offset at which the new segments continue.
	next int64
	// isPrefix: the new segments begin at the log start, and have no batch of this log.
	isPrefix bool
	// purgedBelow is the log's PurgedBelow at the start. It must not change until the end.
	purgedBelow int64
	// isCompacted: the batches are from a compacted log, so they may differ from the journal's.
	isCompacted bool
	// hasTxns: a batch belongs to a transaction.
	hasTxns bool

	// done are the finished segments, and open is the one that is written; nil before any batch.
	done []*segment
	open *segment
	// files has the file of each of them, under its temporary name.
	files []*handle
	index indexBuilder
	// last is the header of the last batch.
	last record.Batch
}

// StartRefill begins to replace the segment with the damage, in place of any earlier refill. With
// isPrefix, or if this log has removed later tombstones, it replaces all earlier segments too.
func (l *Log) StartRefill(d logview.Damaged, isPrefix bool) (*Refill, error) {
	l.DiscardRefill()
	r := &Refill{log: l, purgedBelow: l.PurgedBelow(), isCompacted: l.compaction.exists}
	r.isPrefix = isPrefix || r.purgedBelow > d.First
	last := min(max(d.Next, r.purgedBelow), l.end) - 1
	if last >= l.SealedEnd() {
		if err := l.Roll(); err != nil {
			return nil, err
		}
	}
	if last < l.start || last >= l.SealedEnd() {
		return nil, fmt.Errorf("%s has no sealed segment with offset %d", l.dir.name, last)
	}
	r.to = l.layout.segments[l.segmentAt(last)].bound
	r.from = l.layout.segments[l.segmentAt(d.First)].base
	if r.isPrefix || r.from <= l.start {
		r.from = 0
	}
	r.next = max(r.from, l.start)
	l.refill = r
	return r, nil
}

// Next is the first offset that the new segments lack.
func (r *Refill) Next() int64 { return r.next }

// Replaces reports whether the new segments have a damaged range.
func (r *Refill) Replaces(d logview.Damaged) bool { return r.from <= d.First && d.Next <= r.to }

// End is the offset at which the new segments end.
func (r *Refill) End() int64 { return r.to }

// IsPrefix reports whether all batches must come from one other replica.
func (r *Refill) IsPrefix() bool { return r.isPrefix }

// SkipTo notes that compaction has removed all batches up to an offset.
func (r *Refill) SkipTo(offset int64) {
	r.next = max(r.next, offset)
	r.isCompacted = true
}

// Write adds batches. isCompacted reports whether the log that they are from may have gaps. After
// an error the refill must be discarded.
func (r *Refill) Write(raw []byte, isCompacted bool) error {
	l := r.log
	r.isCompacted = r.isCompacted || isCompacted
	if err := admitRefill(l.dir.space(), int64(len(raw))); err != nil {
		return err
	}
	var batches []record.Batch
	for ; len(raw) > 0; raw = raw[len(batches[len(batches)-1]):] {
		b, err := record.Check(raw)
		if err == nil {
			err = r.check(b)
		}
		if err == nil {
			err = r.add(b)
		}
		if err != nil {
			return fmt.Errorf("refilling %s: %w", l.dir.name, err)
		}
		batches = append(batches, b)
	}
	return l.addRepairedEpochs(batches)
}

// admitRefill keeps a refill far from the disk's reserve. Otherwise each attempt that does not fit
// would have deleted topics purged, and the records of other partitions refused.
func admitRefill(space *vfs.Space, bytes int64) error {
	after := space.State()
	after.Free -= bytes
	if after.Total > 0 && after.Shortfall() > 0 {
		space.Measure() // for the next attempt
		return vfs.ErrReserved
	}
	return space.Admit(vfs.Records, bytes)
}

// check refuses a batch that cannot be the next. The first one may hold the log start.
func (r *Refill) check(b record.Batch) error {
	base, holdsStart := b.BaseOffset(), r.open == nil && r.from == 0
	overlaps := b.NextOffset() <= r.next || (base < r.next && !holdsStart)
	if overlaps || (base > r.next && !r.isCompacted) || b.LastOffset() < base || b.NextOffset() > r.to {
		return fmt.Errorf("a batch with offsets %d to %d where %d to %d are missing", base, b.LastOffset(), r.next, r.to-1)
	}
	return nil
}

// add writes a batch to the open segment, or to a new one.
func (r *Refill) add(b record.Batch) error {
	l, seg := r.log, r.open
	if seg == nil || seg.size+int64(len(b)) > l.segmentBytes() || b.LastOffset()-seg.base > math.MaxInt32 {
		if err := r.roll(r.baseFor(b)); err != nil {
			return err
		}
	}
	seg, h := r.open, r.files[len(r.files)-1]
	file, err := h.open()
	if err == nil {
		_, err = vfs.WriteAs(vfs.Records, file, b, seg.size)
	}
	if err != nil {
		return err
	}
	l.unsynced.add(h)
	r.index.add(b, seg.size, l.layout.rules.indexInterval)
	seg.size += int64(len(b))
	if isAbortMarker(b) {
		seg.abortCount++
	}
	r.hasTxns = r.hasTxns || b.Attributes().Has(record.Transactional)
	r.last = append(r.last[:0], b[:record.HeaderSize]...)
	r.next = b.NextOffset()
	return nil
}

// baseFor keeps the chain of segments as segmentBaseFor does.
func (r *Refill) baseFor(b record.Batch) int64 {
	base := max(r.from, min(r.log.start, r.next, b.BaseOffset()))
	if r.open != nil {
		base = r.last.NextOffset()
	}
	if b.LastOffset()-base > math.MaxInt32 {
		return b.BaseOffset()
	}
	return base
}

// roll seals the open segment, and begins another.
func (r *Refill) roll(base int64) error {
	r.seal(base)
	r.open = newSegment(r.log.dir, base)
	r.index = indexBuilder{base: base, maxTime: noTime}
	h := &handle{dir: r.log.dir, name: r.open.log.name + refillExt}
	r.files = append(r.files, h)
	r.log.unsynced.dir = true
	_, err := h.create()
	return err
}

func (r *Refill) seal(bound int64) {
	if seg := r.open; seg != nil {
		seg.bound = bound
		seg.cachedSummary.Store(&summary{next: r.last.NextOffset(), size: seg.size, maxTime: r.index.maxTime,
			count: len(r.index.entries), entries: r.index.entries})
		r.done = append(r.done, seg)
	}
}

// Finish ends the last new segment, once Next has reached End. UnsyncedFiles must then be synced.
func (r *Refill) Finish() error {
	l := r.log
	if r.open == nil || r.last.NextOffset() < r.to { // an early end would count as damage
		if err := r.add(r.placeholder()); err != nil {
			return fmt.Errorf("refilling %s: %w", l.dir.name, err)
		}
	}
	r.seal(r.to)
	for _, seg := range l.layout.segments {
		if r.isCompacted && seg.base < r.to { // the journal's entries for them will not count
			l.unsynced.add(seg.log)
		}
	}
	return nil
}

// placeholder returns an empty batch for the last offset.
func (r *Refill) placeholder() record.Batch {
	like := r.last
	if like == nil {
		b := record.NewBuilder(0)
		b.Add(-1, nil, nil)
		like, _ = b.Build(nil) // it fails only without records, or to compress them
		like.SetLeaderEpoch(max(r.log.layout.epochs.at(r.to-1), 0))
	}
	return record.Placeholder(r.to-1, like)
}

// Refill returns the refill that is under way; nil if there is none.
func (l *Log) Refill() *Refill { return l.refill }

// DiscardRefill deletes what a refill has written. After an error the next Open does so.
func (l *Log) DiscardRefill() {
	if l.refill == nil {
		return
	}
	for _, h := range l.refill.files {
		_ = errors.Join(h.remove(), h.close())
	}
	l.refill = nil
	l.dir.space().Freed()
}

// replaced returns the range of the segments that the refill replaces. ok is false if retention or
// compaction has changed them too much.
func (r *Refill) replaced() (first, end int, ok bool) {
	l := r.log
	first = l.segmentAt(r.from)
	end = slices.IndexFunc(l.layout.segments, func(s *segment) bool { return s.base == r.to })
	return first, end, end > first && l.layout.segments[first].base >= r.from && l.PurgedBelow() == r.purgedBelow
}

func isRefilled(name string) bool { return strings.HasSuffix(name, logExt+refillExt) }
