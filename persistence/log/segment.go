package log

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"strconv"
	"strings"
	"sync/atomic"

	"github.com/troupe-broker/troupe/persistence/logview"
	"github.com/troupe-broker/troupe/persistence/record"
)

// segment is one file of batches. The active segment uses only the files here: the log and each
// view have its size and index. A segment is sealed when another follows it, and never changes
// after that.
type segment struct {
	base int64
	// log is shared with the segment that replaces this one after a truncation; aborts likewise.
	log   *handle
	index handle

	aborts *handle
	// hasAborts: the file exists. Only the owner uses it.
	hasAborts bool
	// abortCount is the number of abort markers, once the segment is sealed.
	abortCount int
	// aborted are the entries of that file once the segment is sealed, loaded at first use.
	aborted atomic.Pointer[[]logview.AbortedTxn]

	// covered is how many bytes of the segment the index file covers. Only the owner uses it.
	covered int64

	// size is in bytes. bound is the next segment's base offset, where this segment should end.
	// Both are set when the segment is sealed.
	size          int64
	bound         int64
	cachedSummary atomic.Pointer[summary]
}

// summary is the content of the index of a sealed segment, loaded at first use.
type summary struct {
	next int64 // the offset after the last record
	// size is the number of valid bytes. Bytes after them were cut, and a crash has brought them
	// back.
	size    int64
	maxTime int64
	count   int
	entries []entry // nil: they are in the index file
	damaged []logview.Damaged
	// abortCount is the number of abort markers that rebuildIndex has found.
	abortCount int
}

const (
	logExt   = ".log"
	indexExt = ".index"
)

func newSegment(p *logDir, base int64) *segment {
	s := &segment{base: base, log: &handle{dir: p, name: segmentName(base)}}
	s.index.name = strings.TrimSuffix(segmentName(base), logExt) + indexExt
	s.index.dir = p
	s.aborts = &handle{dir: p, name: strings.TrimSuffix(segmentName(base), logExt) + abortsExt}
	return s
}

// segmentName is the name of a segment's file.
func segmentName(base int64) string { return fmt.Sprintf("%020d", base) + logExt }

// parseSegmentName splits the name of a segment's file into base offset and extension.
func parseSegmentName(name string) (base int64, ext string, ok bool) {
	stem, ext, _ := strings.Cut(name, ".")
	base, err := strconv.ParseInt(stem, 10, 64)
	if err != nil || len(stem) != 20 || base < 0 {
		return 0, "", false
	}
	return base, "." + ext, true
}

// summary loads the index file and checks it, once. It rebuilds a bad one in memory from the
// headers; the owner writes that when it saves the indexes.
func (s *segment) summary(r rules) (*summary, error) {
	if known := s.cachedSummary.Load(); known != nil {
		return known, nil
	}
	h, err := checkIndex(&s.index, s.base, nil)
	if errors.Is(err, errIndex) || err == nil && (h.covered != s.size || h.next > s.bound) {
		return s.rebuildIndex(r)
	}
	if err != nil {
		return nil, err
	}
	sum := &summary{next: h.next, size: h.covered, maxTime: h.maxTime, count: h.count, damaged: s.missingEnd(h.next, r)}
	s.cachedSummary.CompareAndSwap(nil, sum)
	return s.cachedSummary.Load(), nil
}

// rebuildIndex reads a sealed segment. It checks the checksums too, since something is already
// wrong.
func (s *segment) rebuildIndex(r rules) (*summary, error) {
	file, err := s.log.open()
	if err != nil {
		return nil, err
	}
	w := walker{file: file, size: s.size, bound: s.bound, rules: r, next: s.base, minEpoch: anyEpoch, block: blockBytes}
	k := indexBuilder{base: s.base, maxTime: noTime}
	sum := &summary{}
	for {
		b, err := w.checkedHeader()
		if err == nil && b.Attributes().Has(record.Control) {
			b, err = w.checkedBatch()
		}
		if err == io.EOF {
			break
		}
		if bad, ok := err.(invalidBatch); ok {
			d, err := w.skipDamage(s.log, s.bound, bad)
			if err != nil {
				return nil, err
			}
			sum.damaged = append(sum.damaged, d)
			continue
		}
		if err != nil {
			return nil, err
		}
		if isAbortMarker(b) {
			sum.abortCount++
		}
		k.add(b, w.pos, r.indexInterval)
		w.advance(b)
	}
	sum.damaged = append(sum.damaged, s.missingEnd(w.next, r)...)
	sum.next = w.next
	sum.size = w.pos
	sum.maxTime = k.maxTime
	sum.entries = k.entries
	sum.count = len(k.entries)
	s.cachedSummary.Store(sum)
	return sum, nil
}

// skipDamage returns the invalid range from the walker's position to the next valid batch, and
// moves the walker there. Without one the range reaches to the end of the file, and to the offset
// most.
func (w *walker) skipDamage(h *handle, most int64, why invalidBatch) (logview.Damaged, error) {
	d := logview.Damaged{File: h.path(), From: w.pos, First: w.next, Why: why.Error()}
	if err := w.resync(most); err != nil {
		if _, short := err.(invalidBatch); !short {
			return d, err
		}
		w.pos = w.size // the end of the file is missing
	}
	d.To = w.pos
	if w.pos == w.size {
		w.next = most
	}
	d.Next = w.next
	return d, nil
}

// segmentView is one segment as a view or the owner sees it.
type segmentView struct {
	*segment
	next    int64 // the offset where it ends, or should end
	maxTime int64
	size    int64
	damaged []logview.Damaged
	find    finder
	scratch *scratch // nil: each walker allocates its own
}

// view is the segmentView of a sealed segment.
func (s *segment) view(r rules) (segmentView, error) {
	sum, err := s.summary(r)
	if err != nil {
		return segmentView{segment: s}, err
	}
	p := segmentView{segment: s, next: s.bound, maxTime: sum.maxTime, size: sum.size, damaged: sum.damaged}
	p.find = finder{base: s.base, entries: sum.entries, count: sum.count}
	if sum.entries == nil && sum.count > 0 {
		p.find.file, err = s.index.open()
		if err != nil {
			return s.rebuiltView(r, err)
		}
	}
	return p, nil
}

// rebuiltView replaces a segmentView whose index file cannot be read. If the file is missing or
// short, as after a truncation under an older view, it rebuilds the index in memory.
func (s *segment) rebuiltView(r rules, failed error) (segmentView, error) {
	isLost := s.index.removed.Load() || errors.Is(failed, io.EOF) || errors.Is(failed, fs.ErrNotExist)
	if !isLost || s.log.removed.Load() {
		return segmentView{segment: s}, failed
	}
	if _, err := s.rebuildIndex(r); err != nil {
		return segmentView{segment: s}, err
	}
	return s.view(r)
}

// walk is a walker at an entry of the index; -1 is the start of the segment.
func (p *segmentView) walk(i int, r rules, block int64) (walker, error) {
	file, err := p.log.open()
	w := walker{file: file, size: p.size, bound: p.next, rules: r, next: p.base, minEpoch: anyEpoch, block: block}
	if p.scratch != nil {
		w.buf = p.scratch.block[:0]
		w.scratch = p.scratch
	}
	if i >= 0 {
		e := p.find.entry(i)
		w.pos = int64(e.at)
		w.next = p.base + int64(e.offset)
	}
	return w, errors.Join(err, p.find.err)
}

// nextBatch reads the batch at the walker's position with the method next. If the expected batch is
// not there it returns the damage, and moves the walker past it. It returns io.EOF at the end.
func (p *segmentView) nextBatch(w *walker, next func(*walker) (record.Batch, error)) (record.Batch, *logview.Damaged, error) {
	if d := p.knownDamageAt(w); d != nil {
		w.pos = d.To
		w.next = d.Next
		return nil, d, nil
	}
	b, err := next(w)
	if bad, ok := err.(invalidBatch); ok {
		d, err := w.skipDamage(p.log, p.next, bad)
		return nil, &d, err
	}
	return b, nil, err
}

// knownDamageAt is the known damage that holds the walker's position or its next offset. Damage may
// hold bytes and no offset: the remains of a stale copy.
func (p *segmentView) knownDamageAt(w *walker) *logview.Damaged {
	for i := range p.damaged {
		if d := &p.damaged[i]; d.From <= w.pos && (w.pos < d.To || w.next < d.Next) {
			return d
		}
	}
	return nil
}

// missingEnd is the damage of a sealed segment that ends too early.
func (s *segment) missingEnd(next int64, r rules) []logview.Damaged {
	if !isHole(next, s.bound, r.gaps) {
		return nil
	}
	return []logview.Damaged{{File: s.log.path(), From: s.size, To: s.size, First: next, Next: s.bound, Why: "the batches up to the next segment are missing"}}
}
