package log

import (
	"errors"
	"fmt"
	"io"
	"math"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/troupe-broker/troupe/persistence/logview"
	"github.com/troupe-broker/troupe/persistence/record"
	"github.com/troupe-broker/troupe/persistence/vfs"
)

// CompactionOptions configure a pass.
type CompactionOptions struct {
	// End is DirtyStats.End.
	End int64
	// DedupeBufferBytes is the memory for keys (log.cleaner.dedupe.buffer.size), and
	// DedupeBufferLoadFactor the share of it that may be used; 0: 0.9.
	DedupeBufferBytes      int64
	DedupeBufferLoadFactor float64
	// IOBufferBytes is how much to read at a time (log.cleaner.io.buffer.size).
	IOBufferBytes int64
	// Secret must be impossible to guess: see keymap.
	Secret [16]byte
	// DeleteRetention is how long tombstones stay after the first pass that has seen them.
	DeleteRetention time.Duration
	// KeepTombstones keeps tombstones and markers from the offset KeepTombstonesFrom on, however old
	// they are.
	KeepTombstones     bool
	KeepTombstonesFrom int64
	// Producers are the producers that the partition remembers, with the offsets of their last
	// batches. Those batches stay, or at least their headers.
	Producers map[int64]logview.ProducerOffsets
	Now       time.Time
	// Deleted are removed, too; nil: none. With OnlyDeleted no other record is, and segments without
	// any stay as they are.
	Deleted     *DeletedRecords
	OnlyDeleted bool
	// NullIsKey keeps the last record without a key, like that of any key. Otherwise none stays.
	NullIsKey bool
	// Class is how much of a nearly full disk the output may take.
	Class vfs.Class
}

// Compaction is one pass of compaction over the sealed segments of a log. It reads the dirty
// segments to find the last offset of each key. Then it rewrites the segments, from the first on,
// without the records that later ones supersede.
//
//	aborted transactions ─▶ keys ─▶ (segments that fit into one ─▶ sync ─▶ swap)* ─▶ done
//
// Step does a part of the pass, on any goroutine; appends and reads go on meanwhile. The owner of
// the log does only two things: it allows a new segment to replace others (Swap), and then uses it
// (Log.ReplaceSegments).
//
// A pass may stop anywhere. The segments that it has replaced are valid by themselves, since a
// record is removed only if a later one of its key stays, and older segments come first. Only a
// finished pass moves the first dirty offset.
type Compaction struct {
	dir             *logDir
	rules           rules
	maxSegmentBytes int64
	options         CompactionOptions
	view            *view // the log when the pass began
	segments        []*segment
	firstDirty      int64 // no pass has covered the log from here on
	state           compactionState

	// canceled is set by the owner: nothing may be changed any more.
	canceled atomic.Bool
	// mu is held during a step.
	mu sync.Mutex

	phase   func(*Compaction) error
	source  source
	aborted abortedTxns
	// dirtyProducers are the last batches in the dirty segments, for each producer that is
	// remembered.
	dirtyProducers map[int64]producerBatches
	// openTxns are the producers with a batch of a transaction whose marker has not come yet.
	openTxns map[int64]bool
	keys     *keymap
	// lastNull is the offset of the last record without a key that is mapped.
	lastNull int64
	// mappedTo: the keys of all records below it are in keys.
	mappedTo int64
	// purgedBelow is the offset after the last tombstone or marker that was removed.
	purgedBelow int64
	// group is the index of the first segment that is still to be rewritten.
	group int
	out   *segmentWriter
	ready *Replacement
	// lastEpoch is the highest leader epoch so far.
	lastEpoch int32
	// retained lists which records of the current batch stay; rewritten is memory for the batch with
	// only those.
	retained  []bool
	rewritten record.Batch
	stats     CompactionStats
	done      bool
	// swapFailed: a swap has failed, and recovery has to finish or undo it.
	swapFailed bool

	// syncsOften is the value of SyncOften.
	syncsOften bool
}

// CompactionStats counts what a pass has done.
type CompactionStats struct {
	Read, Written int64 // in bytes
	// Before is the size of the segments that were replaced, After that of the new ones, in bytes.
	Before, After int64
	// FirstDirty: the pass has covered everything below it.
	FirstDirty int64
}

// Errors of a pass, for errors.Is.
var (
	// ErrCanceled: the owner of the log has canceled the pass.
	ErrCanceled = errors.New("the compaction was canceled")
	// ErrTooManyKeys: there is not enough memory for the keys of one batch.
	ErrTooManyKeys = errors.New("the keys of one batch do not fit into log.cleaner.dedupe.buffer.size")
)

// StartCompaction begins a pass. The log must not be truncated, repaired or deleted from until the
// pass has ended or is canceled.
func (l *Log) StartCompaction(o CompactionOptions) (*Compaction, error) {
	if l.broken != nil {
		return nil, l.broken
	}
	c := &Compaction{dir: l.dir, view: l.view(logview.Bounds{}), rules: l.layout.rules,
		options: o, firstDirty: max(l.compaction.firstDirty, l.start), state: l.compaction, lastEpoch: anyEpoch}
	c.maxSegmentBytes = l.segmentBytes()
	c.rules.gaps = true
	c.dirtyProducers = map[int64]producerBatches{}
	c.openTxns = map[int64]bool{}
	for _, seg := range l.layout.segments[:max(0, len(l.layout.segments)-1)] {
		if seg.bound <= o.End {
			c.segments = append(c.segments, seg)
		}
	}
	if o.OnlyDeleted {
		c.mappedTo = o.End
		c.beginGroup(0)
		return c, nil
	}
	c.options.End = c.firstDirty
	if n := len(c.segments); n > 0 {
		c.options.End = max(c.firstDirty, c.segments[n-1].bound)
	}
	c.phase = (*Compaction).loadAborted
	c.source.begin(c, c.dirtySegments())
	return c, nil
}

// dirtySegments are the segments that no pass has covered.
func (c *Compaction) dirtySegments() []*segment {
	for i, seg := range c.segments {
		if seg.bound > c.firstDirty {
			return c.segments[i:]
		}
	}
	return nil
}

// Step works until it has read and written about as many bytes, or until a new segment is ready for
// Swap. It returns whether the pass is over, and how many bytes it has read and written. Its errors
// are ErrCanceled; a *logview.Damaged, since damaged segments are not rewritten; ErrTooManyKeys;
// and those of the file system.
func (c *Compaction) Step(bytes int64) (over bool, moved int64, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	before := c.stats.Read + c.stats.Written
	for !c.done && c.ready == nil && c.stats.Read+c.stats.Written-before < bytes {
		if c.canceled.Load() {
			return false, 0, errors.Join(ErrCanceled, c.discardOutput())
		}
		if err := c.phase(c); err != nil {
			return false, 0, errors.Join(fmt.Errorf("compacting %s: %w", c.dir.name, err), c.discardOutput())
		}
	}
	return c.done, c.stats.Read + c.stats.Written - before, nil
}

// Ready reports whether a new segment waits for Swap.
func (c *Compaction) Ready() bool { return c.ready != nil }

// Cancel ends the pass: later steps change nothing. A step that is running may still finish.
func (c *Compaction) Cancel() { c.canceled.Store(true) }

// Canceled reports whether Cancel was called.
func (c *Compaction) Canceled() bool { return c.canceled.Load() }

// Close cancels the pass, waits for a running step, and removes unfinished files. After it the log
// may be opened again.
func (c *Compaction) Close() error {
	c.Cancel()
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.ready != nil && !c.ready.done && !c.swapFailed {
		base := c.ready.new.base
		c.ready = nil
		return c.dir.removeUnfinished(base)
	}
	return c.discardOutput()
}

// Stats returns what the pass has done so far.
func (c *Compaction) Stats() CompactionStats { return c.stats }

// discardOutput removes the unfinished segment.
func (c *Compaction) discardOutput() error {
	if c.out == nil {
		return nil
	}
	err := error(nil)
	if !c.out.closed {
		err = c.out.file.Close()
	}
	c.out = nil
	return errors.Join(err, c.dir.removeUnfinished(c.segments[c.group].base))
}

// removeUnfinished removes the files of a new segment that has not replaced others.
func (p *logDir) removeUnfinished(base int64) error {
	s := newSegment(p, base)
	return errors.Join(unlessMissing(p.fs.Remove(s.log.path()+cleanedExt)), unlessMissing(p.fs.Remove(s.aborts.path()+cleanedExt)))
}

// source reads the batches of some segments, one by one.
type source struct {
	segments []*segment // the segments still to read; the first of them is open
	current  segmentView
	walker   walker
	counted  int64
	open     bool
}

func (s *source) begin(c *Compaction, segments []*segment) { *s = source{segments: segments} }

// next reads the next batch with the method read, and reports whether it is the last of all. It
// returns io.EOF after that. Invalid bytes are returned as damage.
func (s *source) next(c *Compaction, read func(*walker) (record.Batch, error)) (b record.Batch, last bool, err error) {
	for {
		if len(s.segments) == 0 {
			return nil, false, io.EOF
		}
		if !s.open {
			if err := s.openSegment(c); err != nil {
				return nil, false, err
			}
		}
		b, d, err := s.current.nextBatch(&s.walker, read)
		c.stats.Read += s.walker.bytesRead - s.counted
		s.counted = s.walker.bytesRead
		switch {
		case err == io.EOF:
			s.segments = s.segments[1:]
			s.open = false
			continue
		case d != nil:
			return nil, false, d
		case err != nil:
			return nil, false, err
		}
		last = len(s.segments) == 1 && s.walker.pos+int64(b.Size()) >= s.walker.size
		s.walker.advance(b)
		return b, last, nil
	}
}

// readWhole is checkedBatch for reading everything: it reads a batch that exceeds the buffer only
// once, as a whole.
func (w *walker) readWhole() (record.Batch, error) {
	b, err := w.header()
	if err != nil {
		return nil, err
	}
	if size := int64(b.Size()); w.pos+size > w.bufStart+int64(len(w.buf)) {
		if err := w.fill(w.pos, w.block, size); err != nil {
			return nil, err
		}
	}
	return w.checkedBatch()
}

func (s *source) openSegment(c *Compaction) (err error) {
	s.current, err = s.segments[0].view(c.rules)
	if err != nil {
		return err
	}
	s.walker, err = s.current.walk(-1, c.rules, max(c.options.IOBufferBytes, blockBytes))
	s.counted = 0
	s.open = true
	return err
}

// loadAborted loads the transactions that were aborted in the dirty segments, wherever their
// markers are.
func (c *Compaction) loadAborted() error {
	if c.firstDirty < c.options.End {
		all, err := c.view.AbortedTxns(c.firstDirty, c.options.End)
		if err != nil {
			return err
		}
		c.aborted.add(all)
	}
	c.beginKeys()
	return nil
}

func (c *Compaction) beginKeys() {
	c.keys = newKeymap(c.options.Secret, c.options.End-c.firstDirty, c.options.DedupeBufferBytes, c.options.DedupeBufferLoadFactor)
	c.mappedTo = c.firstDirty
	c.phase = (*Compaction).mapKeys
	c.source.begin(c, c.dirtySegments())
}

// mapKeys adds the keys of one more batch, as long as there is memory.
func (c *Compaction) mapKeys() error {
	b, _, err := c.source.next(c, (*walker).readWhole)
	switch {
	case err == io.EOF:
		c.mappedTo = max(c.mappedTo, c.options.End)
		c.beginGroup(0)
		return nil
	case err != nil:
		return err
	case b.NextOffset() <= c.firstDirty:
		return nil
	}
	c.noteProducer(b)
	switch {
	case b.Attributes().Has(record.Control) || c.aborted.has(b):
		c.mappedTo = b.NextOffset()
		return nil
	case !c.keys.hasRoom(int(b.Count())) && c.mappedTo == c.firstDirty:
		return fmt.Errorf("%w: %d at offset %d", ErrTooManyKeys, b.Count(), b.BaseOffset())
	case !c.keys.hasRoom(int(b.Count())):
		c.beginGroup(0)
		return nil
	}
	c.mapBatch(b)
	c.mappedTo = b.NextOffset()
	return nil
}

// mapBatch adds a batch's keys. A batch that consumers cannot read supersedes nothing, so none of
// its keys may be added. Therefore the whole batch is read before the first key is added.
func (c *Compaction) mapBatch(b record.Batch) {
	if _, err := record.Inspect(b, maxDecompressedBytes); err != nil {
		c.dir.unreadable.add(b, err)
		return
	}
	s := record.OpenStream(b, maxDecompressedBytes)
	defer s.Close()
	s.KeepKeys = true
	for rec := (record.Entry{}); s.Next(&rec); {
		switch offset := b.BaseOffset() + int64(rec.OffsetDelta); {
		case offset < c.firstDirty:
		case rec.HasKey:
			c.keys.put(rec.Key, offset)
		default:
			c.lastNull = offset
		}
	}
}

// beginGroup begins to rewrite the next segments: as many as fit into one.
func (c *Compaction) beginGroup(first int) {
	for c.options.OnlyDeleted && first < len(c.segments) && !c.hasDeleted(c.segments[first:c.groupEnd(first)]) {
		first = c.groupEnd(first)
	}
	c.group = first
	if first == len(c.segments) || c.segments[first].base >= c.mappedTo {
		c.phase = (*Compaction).finish
		return
	}
	c.phase = (*Compaction).writeNext
	c.source.begin(c, c.segments[first:c.groupEnd(first)])
}

func (c *Compaction) hasDeleted(segments []*segment) bool {
	return slices.ContainsFunc(segments, func(seg *segment) bool { return c.options.Deleted.share(seg, c.view.bounds.LogStart) > 0 })
}

// groupEnd is the index after the last segment that fits into one with the first.
func (c *Compaction) groupEnd(first int) int {
	bytes, base, i := int64(0), c.segments[first].base, first
	for ; i < len(c.segments); i++ {
		seg := c.segments[i]
		bytes += seg.size
		if i > first && (bytes > c.maxSegmentBytes || seg.bound-base > math.MaxInt32 || seg.base >= c.mappedTo) {
			break
		}
	}
	return i
}

// writeNext writes the next batch, or what remains of it.
func (c *Compaction) writeNext() error {
	if c.out == nil {
		if err := c.createOutput(); err != nil {
			return err
		}
	}
	b, last, err := c.source.next(c, (*walker).readWhole)
	if err == io.EOF {
		return c.finishOutput()
	}
	if err != nil {
		return err
	}
	left, err := c.filter(b, last)
	if err != nil || left == nil {
		return err
	}
	return c.out.write(c, left)
}

// segmentWriter writes a new segment.
type segmentWriter struct {
	file     vfs.File
	index    indexBuilder
	size     int64
	next     int64
	unsynced int64
	changed  bool // it differs from the segments that it replaces
	closed   bool
	dropped  []int64 // offsets of the markers that were removed
}

// syncBytes is how many bytes of a new segment are written between two syncs: a gigabyte at once
// would delay all other syncs.
const syncBytes, syncBytesShared = 8 << 20, 512 << 10

// SyncOften makes the next steps sync less at a time, for a disk that appends are waiting for.
func (c *Compaction) SyncOften(on bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.syncsOften = on
}

func (c *Compaction) createOutput() error {
	base := c.segments[c.group].base
	f, err := c.dir.fs.Create(c.dir.path(segmentName(base) + cleanedExt))
	if err != nil {
		return err
	}
	c.out = &segmentWriter{file: f, index: indexBuilder{base: base, maxTime: noTime}, next: base}
	return nil
}

func (o *segmentWriter) write(c *Compaction, b record.Batch) error {
	if err := c.dir.space().Admit(c.options.Class, int64(len(b))); err != nil {
		return err
	}
	if n, err := vfs.WriteAs(c.options.Class, o.file, b, o.size); err != nil || n < len(b) {
		return errors.Join(err, shortWrite(n, len(b)))
	}
	o.index.add(b, o.size, c.rules.indexInterval)
	o.size += int64(len(b))
	o.next = b.NextOffset()
	c.stats.Written += int64(len(b))
	o.unsynced += int64(len(b))
	syncEvery := int64(syncBytes)
	if c.syncsOften {
		syncEvery = syncBytesShared
	}
	if o.unsynced < syncEvery {
		return nil
	}
	o.unsynced = 0
	return o.file.Sync()
}

func shortWrite(n, of int) error {
	if n < of {
		return io.ErrShortWrite
	}
	return nil
}

// finishOutput finishes a new segment. If it is the same as the old one, the old one stays,
// provided that it lies below rewrittenBelow, where everything is synced.
func (c *Compaction) finishOutput() error {
	old := c.segments[c.group:c.groupEnd(c.group)]
	if !c.out.changed && len(old) == 1 && old[0].bound <= c.state.rewrittenBelow {
		err := c.discardOutput()
		c.beginGroup(c.group + 1)
		return err
	}
	if err := c.out.file.Sync(); err != nil {
		return err
	}
	c.out.closed = true
	if err := c.out.file.Close(); err != nil {
		return err
	}
	x, err := newReplacement(c, old)
	if err == nil {
		c.ready = x
		c.out = nil
	}
	return err
}

// finish saves that the pass has covered everything up to mappedTo.
func (c *Compaction) finish() error {
	c.state.exists = true
	covered := min(c.mappedTo, c.options.End)
	if !c.options.OnlyDeleted {
		c.state.firstDirty = max(c.state.firstDirty, covered)
	}
	if err := c.dir.saveCompactionState(c.state); err != nil {
		return err
	}
	c.stats.FirstDirty = covered
	c.done = true
	c.keys = nil
	return nil
}

// abortedTxns are aborted transactions by producer id: from their first batch to their marker.
type abortedTxns map[int64][]offsetRange

type offsetRange struct{ from, to int64 }

func (t *abortedTxns) add(all []logview.AbortedTxn) {
	for _, a := range all {
		if *t == nil {
			*t = abortedTxns{}
		}
		(*t)[a.ProducerID] = append((*t)[a.ProducerID], offsetRange{a.FirstOffset, a.LastOffset})
	}
}

// has reports whether a batch belongs to an aborted transaction.
func (t abortedTxns) has(b record.Batch) bool {
	if !b.Attributes().Has(record.Transactional) || b.Attributes().Has(record.Control) {
		return false
	}
	return slices.ContainsFunc(t[b.ProducerID()], func(s offsetRange) bool { return s.from <= b.BaseOffset() && b.BaseOffset() < s.to })
}

// Compacted reports whether the log was ever compacted, or the log that it is a copy of.
func (l *Log) Compacted() bool { return l.compaction.exists }

// RewrittenBelow is an offset below which appended batches may be missing.
func (l *Log) RewrittenBelow() int64 { return l.compaction.rewrittenBelow }

// CompactedThrough is the offset after all records that may supersede removed ones. If the log is
// truncated below it, records may be missing that nothing in the log supersedes any more.
func (l *Log) CompactedThrough() int64 { return l.compaction.compactedThrough }

// SealedCount is the number of sealed segments.
func (l *Log) SealedCount() int { return max(0, len(l.layout.segments)-1) }

// SealedEnd is where the sealed segments end and the active one begins.
func (l *Log) SealedEnd() int64 {
	if last := l.active(); last != nil {
		return last.base
	}
	return l.start
}

// HasDirty reports whether there are sealed segments that no pass has covered.
func (l *Log) HasDirty() bool {
	return l.SealedCount() > 0 && l.SealedEnd() > max(l.compaction.firstDirty, l.start)
}

// FirstDirty is the first offset that no pass has covered.
func (l *Log) FirstDirty() int64 { return l.compaction.firstDirty }
