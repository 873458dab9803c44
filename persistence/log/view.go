package log

import (
	"io"
	"math"
	"sync"

	"github.com/troupe-broker/troupe/persistence/logview"
	"github.com/troupe-broker/troupe/persistence/record"
)

// view is the logview.View of a log at one moment. It shares the layout with the log, which never
// changes. Of the active segment it has the size and a prefix of the index at that moment.
type view struct {
	bounds     logview.Bounds
	layout     *layout
	activeSize int64
	maxTime    int64
	entries    []entry
	aborted    []logview.AbortedTxn // of the active segment

	highWatermark, previous position // where batches end in the active segment; see recentEnds
	freshFrom, freshSince   int64    // first and began of the log's freshness
}

// View is an immutable view for readers, with the given bounds; the log fills in LogStart,
// LogEnd, SealedEnd and PurgedBelow. It stays readable when the log grows, rolls or is truncated
// above HighWatermark. A read of what retention has removed returns ErrOffsetOutOfRange.
func (l *Log) View(b logview.Bounds) logview.View {
	b.PurgedBelow = l.PurgedBelow()
	v := l.view(b)
	l.recentEnds.setHighWatermark(b.HighWatermark)
	v.highWatermark = l.recentEnds.highWatermark
	v.previous = l.recentEnds.previous
	v.freshFrom = l.fresh.first
	v.freshSince = l.fresh.began
	return v
}

func (l *Log) view(b logview.Bounds) *view {
	// The disk follows the tier's start at the next sweep. No search may look below it meanwhile.
	b.LogStart = max(l.start, min(b.Tier.OrZero().Start, b.LastStableOffset, l.end))
	b.LogEnd = l.end
	b.SealedEnd = l.SealedEnd()
	return &view{bounds: b, layout: l.layout, activeSize: l.activeSize, maxTime: l.index.maxTime, entries: l.index.entries, aborted: l.aborts.list}
}

// Bounds are the log start offset, the high watermark, the last stable offset and the end.
func (v *view) Bounds() logview.Bounds { return v.bounds }

// Bytes is the size of the log's segments on disk.
func (v *view) Bytes() int64 { return v.layout.sealed + v.activeSize }

// EpochEnd is the largest leader epoch that is at most epoch, and the offset at which it ends; (-1,
// -1) if there is none.
func (v *view) EpochEnd(epoch int32) (found int32, end int64) {
	return v.layout.epochs.end(epoch, v.bounds.LogEnd)
}

// EpochAt is the leader epoch of the batch at offset; -1 if the log does not know it.
func (v *view) EpochAt(offset int64) int32 {
	if offset < v.bounds.LogStart || offset >= v.bounds.LogEnd {
		return -1
	}
	return v.layout.epochs.at(offset)
}

// segmentView is the segment with an index in the layout.
func (v *view) segmentView(i int) (segmentView, error) {
	seg := v.layout.segments[i]
	if i < len(v.layout.segments)-1 {
		return seg.view(v.layout.rules)
	}
	return segmentView{
		segment: seg, next: v.bounds.LogEnd, maxTime: v.maxTime, size: v.activeSize, damaged: v.layout.damaged,
		find: finder{base: seg.base, entries: v.entries, count: len(v.entries)},
	}, nil
}

// Read finds whole batches; see logview.View. It reads only a few headers, from the nearest index
// entry to the batch that holds the offset. It does not read the bodies: Verify finds damage in
// them.
func (v *view) Read(offset, limit int64, maxBytes int, oneAtLeast bool) (logview.Slice, error) {
	if offset >= v.bounds.LogStart {
		if s, ok := v.newlyCommitted(offset, min(limit, v.bounds.LogEnd), maxBytes); ok {
			return s, nil
		}
	}
	r := reading{limit: limit, maxBytes: maxBytes, oneAtLeast: oneAtLeast}
	err := v.read(offset, &r)
	return r.slice, err
}

// ReadBatch reads and checks one batch; see logview.View. Usually it reads once, because the index
// shows where the batch ends.
func (v *view) ReadBatch(offset, limit int64, room []byte) ([]byte, error) {
	r := reading{limit: limit, oneAtLeast: true, room: room}
	err := v.read(offset, &r)
	return r.batch, err
}

// reading is what a read asks for, and what it has found.
type reading struct {
	limit      int64
	maxBytes   int
	oneAtLeast bool
	// room is memory for the first batch; nil: only headers are read.
	room  []byte
	slice logview.Slice
	batch record.Batch
}

func (v *view) read(offset int64, r *reading) error {
	if offset < v.bounds.LogStart || offset > v.bounds.LogEnd {
		return logview.ErrOffsetOutOfRange
	}
	r.limit = min(r.limit, v.bounds.LogEnd)
	room := scratchPool.Get().(*scratch)
	defer scratchPool.Put(room)
	for i := v.layout.segmentAt(offset); offset < r.limit; i++ {
		p, err := v.segmentView(i)
		if err != nil {
			return p.readError(err)
		}
		p.useScratch(room)
		err = v.readSegment(&p, offset, r)
		if p.find.err != nil {
			p, err = p.rebuiltView(v.layout.rules, p.find.err)
			if err == nil {
				err = v.readSegment(&p, offset, r)
			}
		}
		if err != io.EOF {
			return p.readError(err)
		}
		offset = p.next // a gap can reach to the segment's end
	}
	return nil
}

// scratch is memory that one Read at a time uses for headers and index entries.
type scratch struct {
	block [maxReadAhead]byte
	entry [entrySize]byte
	more  []byte
}

// large returns memory for n bytes, which the next call may return again.
func (s *scratch) large(n int64) []byte {
	if s == nil {
		return make([]byte, n)
	}
	if n > blockBytes { // the pool would keep it
		return make([]byte, n)
	}
	if s.more == nil {
		s.more = make([]byte, blockBytes)
	}
	return s.more[:n]
}

var scratchPool = sync.Pool{New: func() any { return new(scratch) }}

// useScratch lends memory to the segment's walker and finder, one of each at a time.
func (p *segmentView) useScratch(room *scratch) {
	p.scratch = room
	p.find.raw = room.entry[:]
}

// readError turns the error of a read into ErrOffsetOutOfRange if retention has removed the
// segment.
func (p *segmentView) readError(err error) error {
	if err != nil && p.segment != nil && p.log.removed.Load() && !p.log.renamed.Load() {
		return logview.ErrOffsetOutOfRange
	}
	return err
}

func (v *view) readSegment(p *segmentView, offset int64, r *reading) error {
	w, first, err := v.seek(p, offset, r.room)
	if err != nil {
		return err
	}
	at := w.pos
	w.advance(first)
	if w.next > r.limit || !r.oneAtLeast && w.pos-at > int64(r.maxBytes) {
		return nil
	}
	if r.room != nil {
		r.batch = first
		return nil
	}
	base := first.BaseOffset()
	if err := v.extend(p, &w, r.limit, at+int64(r.maxBytes)); err != nil {
		return err
	}
	r.slice = logview.Slice{File: w.file, Position: at, First: base, Bytes: int(w.pos - at), Next: w.next}
	return nil
}

// seek goes to the batch that holds an offset, or to the next one if the offset is in a gap. If the
// index leads to a bad batch, seek rebuilds the index, which shows whether the index or the segment
// is damaged. With room, it returns the whole batch.
func (v *view) seek(p *segmentView, offset int64, room []byte) (walker, record.Batch, error) {
	w, b, err := v.trySeek(p, offset, room)
	if _, damaged := err.(*logview.Damaged); !damaged || p.find.file == nil {
		return w, b, err
	}
	if _, err := p.rebuildIndex(v.layout.rules); err != nil {
		return w, nil, err
	}
	again, err := p.segment.view(v.layout.rules)
	if err != nil {
		return w, nil, err
	}
	again.useScratch(p.scratch)
	*p = again
	return v.trySeek(p, offset, room)
}

// trySeek goes from header to header. If that leads to a bad batch, the length or offset of an
// earlier header may be wrong, so trySeek starts again and checks the checksums. It does the same
// if the offset lies inside a batch: the header may only claim to reach that far.
func (v *view) trySeek(p *segmentView, offset int64, room []byte) (walker, record.Batch, error) {
	i := p.find.lookup(offset)
	if room != nil {
		w, err := p.walk(i, v.layout.rules, min(p.bytesAt(i), int64(cap(room))))
		if err != nil {
			return w, nil, err
		}
		w.buf = room[:0]
		w.scratch = nil // the caller keeps the batch
		b, err := p.seekFrom(&w, offset, (*walker).checkedBatch)
		return w, b, err
	}
	w, err := p.walk(i, v.layout.rules, p.readAhead(i, offset))
	if err != nil {
		return w, nil, err
	}
	start := w
	b, err := p.seekFrom(&w, offset, (*walker).header)
	if _, damaged := err.(*logview.Damaged); damaged || err == nil && b.BaseOffset() < offset {
		if !damaged { // usually, the first pass has read all that is needed
			start.buf = w.buf
			start.bufStart = w.bufStart
		}
		start.block = blockBytes
		w = start
		b, err = p.seekFrom(&w, offset, (*walker).checkedHeader)
	}
	return w, b, err
}

func (p *segmentView) seekFrom(w *walker, offset int64, next func(*walker) (record.Batch, error)) (record.Batch, error) {
	for {
		b, d, err := p.nextBatch(w, next)
		switch {
		case err != nil:
			return nil, err
		case d != nil && d.Next > offset:
			return nil, d
		case d != nil:
			// After damage the headers alone may lead into a stale copy.
			next = (*walker).checkedHeader
		case d == nil && b.LastOffset() >= offset:
			return b, nil
		case d == nil:
			w.advance(b)
		}
	}
}

// maxReadAhead is the most that a Read reads at a time.
const maxReadAhead = 8 << 10

// readAhead is how many bytes to read at an index entry: only the header if the entry is the wanted
// batch, otherwise the bytes up to the next entry, at most maxReadAhead.
func (p *segmentView) readAhead(i int, offset int64) int64 {
	if i >= 0 && p.base+int64(p.find.entry(i).offset) == offset {
		return record.HeaderSize
	}
	return min(maxReadAhead, p.bytesAt(i))
}

// bytesAt is how many bytes there are from an index entry to the next one, or to the end. -1 is the
// start of the segment.
func (p *segmentView) bytesAt(i int) int64 {
	end := p.size
	if i+1 < p.find.len() {
		end = int64(p.find.entry(i + 1).at)
	}
	if i < 0 {
		return end
	}
	return end - int64(p.find.entry(i).at)
}

// extend moves the walker from the end of the first batch to the end of the last batch that fits
// below the offset limit and the position end. It uses the index, and goes on by headers only if
// the offset is the limit.
func (v *view) extend(p *segmentView, w *walker, limit, end int64) error {
	limit = min(limit, p.next)
	if d := p.firstDamage(w.pos); d != nil {
		limit, end = min(limit, d.First), min(end, d.From)
	}
	if limit == p.next && p.size <= end { // everything fits
		w.pos = p.size
		w.next = limit
		return nil
	}
	if c := v.highWatermark; c.at > w.pos && c.at <= end && c.offset == limit && p.segment == v.layout.segments[len(v.layout.segments)-1] {
		w.pos = c.at
		w.next = limit
		return nil
	}
	i := p.find.last(func(e entry) bool { return int64(e.at) <= end && p.base+int64(e.offset) <= limit })
	if i >= 0 {
		if e := p.find.entry(i); int64(e.at) > w.pos {
			w.pos = int64(e.at)
			w.next = p.base + int64(e.offset)
			if i+1 < p.find.len() && int64(p.find.entry(i+1).at) > end {
				return p.find.err // the size is the limit, and this is close enough
			}
		}
	}
	if p.find.err != nil {
		return p.find.err
	}
	return v.scanTo(p, w, limit, end)
}

// scanTo moves the walker forward from header to header, up to the offset limit and the position
// end.
func (v *view) scanTo(p *segmentView, w *walker, limit, end int64) error {
	w.block = min(max(v.layout.rules.indexInterval, record.HeaderSize), maxReadAhead)
	for w.next < limit && w.pos < end {
		b, err := w.header()
		if _, bad := err.(invalidBatch); bad || err == io.EOF {
			return nil // the batches before it are returned; a read from here on returns the damage
		}
		if err != nil {
			return err
		}
		if b.NextOffset() > limit || w.pos+int64(b.Size()) > end {
			return nil
		}
		w.advance(b)
	}
	return nil
}

// firstDamage is the first known damage at or after a position.
func (p *segmentView) firstDamage(at int64) *logview.Damaged {
	for i := range p.damaged {
		if p.damaged[i].From >= at {
			return &p.damaged[i]
		}
	}
	return nil
}

var _ logview.InspectableView = (*view)(nil)

// Verify implements logview.InspectableView.
func (v *view) Verify(from, limit int64) (damaged []logview.Damaged, read int64, err error) {
	err = v.walkAll(max(from, v.bounds.LogStart), limit, (*walker).checkedHeader,
		func(record.Batch, *walker) bool { return true },
		func(d logview.Damaged) { damaged = append(damaged, d) },
		&read)
	return damaged, read, err
}

// walkAll visits every batch that ends at or after from and begins below limit. next is the method
// that reads a batch. Damage is skipped; known damage stays known even if its bytes look right.
func (v *view) walkAll(from, limit int64, next func(*walker) (record.Batch, error), each func(record.Batch, *walker) bool,
	skipped func(logview.Damaged), read *int64) error {
	limit = min(limit, v.bounds.LogEnd)
	room := scratchPool.Get().(*scratch)
	defer scratchPool.Put(room)
	for i := v.layout.segmentAt(from); i < len(v.layout.segments); i++ {
		p, err := v.segmentView(i)
		if err != nil {
			return p.readError(err)
		}
		if p.base >= limit {
			return nil
		}
		p.useScratch(room)
		w, err := p.walk(p.find.lookup(from), v.layout.rules, blockBytes)
		if err != nil {
			return p.readError(err)
		}
		more, err := p.walkBatches(&w, from, limit, next, each, skipped)
		if read != nil {
			*read += w.bytesRead
		}
		if err != nil || !more {
			return p.readError(err)
		}
	}
	return nil
}

func (p *segmentView) walkBatches(w *walker, from, limit int64, next func(*walker) (record.Batch, error),
	each func(record.Batch, *walker) bool, skipped func(logview.Damaged)) (more bool, err error) {
	for w.next < limit {
		b, d, err := p.nextBatch(w, next)
		switch {
		case err == io.EOF:
			return true, nil
		case err != nil:
			return false, err
		case d != nil:
			if d.Next > from {
				skipped(*d)
			}
			continue
		case b.BaseOffset() >= limit:
			return false, nil
		case b.LastOffset() >= from && !each(b, w):
			return false, nil
		}
		w.advance(b)
	}
	return w.next < math.MaxInt64, nil
}

// Scan passes every batch from an offset on to each, in order, until each returns false. The batch
// is valid during the call only. Scan skips damaged batches, and returns the first damage as a
// *logview.Damaged after all other batches.
func (l *Log) Scan(from int64, each func(b record.Batch) bool) error {
	var first *logview.Damaged
	err := l.view(logview.Bounds{}).walkAll(max(from, l.start), l.end, (*walker).checkedBatch,
		func(b record.Batch, _ *walker) bool { return each(b) },
		func(d logview.Damaged) {
			if first == nil {
				first = &d
			}
		}, nil)
	if err == nil && first != nil {
		return first
	}
	return err
}

// Verify checks every batch in a range of offsets. It returns the damaged ranges and how many bytes
// it read.
func (l *Log) Verify(from, limit int64) (damaged []logview.Damaged, read int64, err error) {
	return l.view(logview.Bounds{}).Verify(from, limit)
}

// Segment describes one segment for people.
type Segment struct {
	File         string
	Base, Next   int64 // offsets of the first record, and after the last
	Bytes        int64
	MaxTimestamp int64 // in milliseconds; -1 if there is none
	Entries      int   // of the index
	Damaged      []logview.Damaged
}

// Segments lists the segments in ascending order.
func (l *Log) Segments() ([]Segment, error) {
	list := make([]Segment, 0, len(l.layout.segments))
	for i := range l.layout.segments {
		p, err := l.segmentView(i)
		if err != nil {
			return nil, err
		}
		list = append(list, Segment{
			File: p.log.path(), Base: p.base, Next: p.next, Bytes: p.size,
			MaxTimestamp: max(p.maxTime, -1), Entries: p.find.len(), Damaged: p.damaged,
		})
	}
	return list, nil
}
