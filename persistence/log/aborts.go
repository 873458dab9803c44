package log

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"io/fs"
	"math"
	"slices"
	"sort"
	"time"

	"github.com/troupe-broker/troupe/persistence/logview"
	"github.com/troupe-broker/troupe/persistence/record"
	"github.com/troupe-broker/troupe/persistence/vfs"
)

// The file <base>.txnindex is the segment's index of aborted transactions: one entry for every
// abort marker in the segment, in the log's order. The file exists if there is such a marker. An
// entry is Kafka's AbortedTxn and a checksum:
//
//	 0  2 version, 0
//	 2  8 producer id
//	10  8 offset of the transaction's first batch; that of the marker if it has none
//	18  8 offset of the marker
//	26  8 last stable offset at the marker: where the first transaction begins that was open then;
//	      without one, the offset after the marker
//	34  4 CRC-32C of the whole file up to here, so that a mix of two versions is not valid
//
// The file is changed, synced and cut with the segment. Above the recovery point it may lack
// entries for markers of the segment: IndexAborted finds those in the batches. Below it the file is
// trusted unless a checksum is wrong or the segment's index counts more; then the log is read.
const (
	abortsExt  = ".txnindex"
	abortSize  = 38
	abortSumAt = 34
)

// appendAbort appends an entry. sum is the checksum of the entries before it.
func appendAbort(b []byte, a logview.AbortedTxn, sum uint32) ([]byte, uint32) {
	at := len(b)
	b = binary.BigEndian.AppendUint16(b, 0)
	for _, v := range []int64{a.ProducerID, a.FirstOffset, a.LastOffset, a.LastStableOffset} {
		b = binary.BigEndian.AppendUint64(b, uint64(v))
	}
	own := crc32.Update(sum, record.Castagnoli, b[at:])
	b = binary.BigEndian.AppendUint32(b, own)
	return b, crc32.Update(own, record.Castagnoli, b[at+abortSumAt:])
}

func encodeAborts(all []logview.AbortedTxn) (b []byte, sum uint32) {
	b = make([]byte, 0, abortSize*len(all))
	for _, a := range all {
		b, sum = appendAbort(b, a, sum)
	}
	return b, sum
}

// decodeAborts returns the entries up to the first that is bad or out of order. whole reports that
// there is none.
func decodeAborts(b []byte) (all []logview.AbortedTxn, whole bool) {
	sum, last := uint32(0), int64(-1)
	for ; len(b) >= abortSize; b = b[abortSize:] {
		field := func(at int) int64 { return int64(binary.BigEndian.Uint64(b[at:])) }
		a := logview.AbortedTxn{ProducerID: field(2), FirstOffset: field(10), LastOffset: field(18), LastStableOffset: field(26)}
		sum = crc32.Update(sum, record.Castagnoli, b[:abortSumAt])
		version := binary.BigEndian.Uint16(b)
		if sum != binary.BigEndian.Uint32(b[abortSumAt:]) || version != 0 || a.ProducerID < 0 || a.FirstOffset < 0 || a.FirstOffset > a.LastOffset || a.LastOffset <= last || a.LastStableOffset > a.LastOffset+1 {
			return all, false
		}
		sum = crc32.Update(sum, record.Castagnoli, b[abortSumAt:abortSize])
		all, last = append(all, a), a.LastOffset
	}
	return all, len(b) == 0
}

// aborts is the active segment's index of aborted transactions, and what is missing in all indexes.
type aborts struct {
	list []logview.AbortedTxn // only appended to, so that a view may keep a prefix
	sum  uint32               // of the file
	// unindexed are the offsets of the abort markers in all segments that have no entry, in
	// ascending order.
	unindexed []int64
}

// AppendAbort is Append for an abort marker. After an error the log has neither the marker nor the
// entry.
func (l *Log) AppendAbort(b record.Batch, a logview.AbortedTxn, now time.Time) error {
	return l.append(b, &a, now)
}

// writeAbort writes an entry to the active segment's index. It counts once the marker is written.
func (l *Log) writeAbort(a logview.AbortedTxn) (sum uint32, err error) {
	f, err := l.openAborts(l.active())
	if err != nil {
		return 0, err
	}
	raw, sum := appendAbort(nil, a, l.aborts.sum)
	if err := vfs.WriteSmall(f, raw, l.abortsSize()); err != nil {
		l.trimAborts()
		return 0, err
	}
	l.unsynced.add(l.active().aborts)
	return sum, nil
}

func (l *Log) abortsSize() int64 { return int64(len(l.aborts.list)) * abortSize }

// trimAborts removes an entry whose marker was not written. Otherwise it could look valid later,
// also after a crash that undoes the removal, so the file must be synced.
func (l *Log) trimAborts() {
	l.unsynced.add(l.active().aborts)
	f, err := l.active().aborts.open()
	if err == nil {
		err = f.Truncate(l.abortsSize())
	}
	if err != nil && !errors.Is(err, vfs.ErrReadOnly) {
		l.broken = err
	}
}

func (l *Log) openAborts(seg *segment) (vfs.File, error) {
	if seg.hasAborts {
		return seg.aborts.open()
	}
	f, err := seg.aborts.create()
	if err == nil {
		seg.hasAborts = true
		l.unsynced.dir = true
	}
	return f, err
}

// saveAborts writes a segment's index again.
func (l *Log) saveAborts(seg *segment, all []logview.AbortedTxn) error {
	if len(all) == 0 && !seg.hasAborts {
		return nil
	}
	f, err := l.openAborts(seg)
	if err != nil {
		return err
	}
	raw, _ := encodeAborts(all)
	if _, err := f.WriteAt(raw, 0); err != nil {
		return err
	}
	l.unsynced.add(seg.aborts)
	return f.Truncate(int64(len(raw)))
}

// setAborts replaces the entries of the active segment.
func (l *Log) setAborts(all []logview.AbortedTxn) {
	_, sum := encodeAborts(all)
	l.aborts.list = slices.Clip(all)
	l.aborts.sum = sum
}

// cutAborts removes the entries at or above an offset from the active segment's index, and the
// unindexed markers there.
func (l *Log) cutAborts(of []logview.AbortedTxn, offset int64) error {
	n := sort.Search(len(of), func(i int) bool { return of[i].LastOffset >= offset })
	l.setAborts(slices.Clone(of[:n]))
	at, _ := slices.BinarySearch(l.aborts.unindexed, offset)
	l.aborts.unindexed = l.aborts.unindexed[:at]
	if !l.active().hasAborts {
		return nil
	}
	f, err := l.active().aborts.open()
	if err != nil {
		return err
	}
	l.unsynced.add(l.active().aborts)
	return f.Truncate(int64(n) * abortSize)
}

// AbortIndexIncomplete reports whether abort markers lack an entry in the index.
func (l *Log) AbortIndexIncomplete() bool { return len(l.aborts.unindexed) > 0 }

// IndexAborted completes the index of aborted transactions. It takes the missing entries from
// known, and reads the log for the others, from where the first transaction may begin that was open
// then. UnsyncedFiles then has the files that it changed.
func (l *Log) IndexAborted(known []logview.AbortedTxn) error {
	missing := l.aborts.unindexed
	l.aborts.unindexed = nil
	if len(missing) == 0 {
		return nil
	}
	found := slices.DeleteFunc(slices.Clone(known), func(a logview.AbortedTxn) bool { return !contains(missing, a.LastOffset) })
	if len(found) < len(missing) {
		var err error
		found, err = l.view(logview.Bounds{}).scanAborts(missing[0], l.end)
		if err != nil {
			return err
		}
		found = slices.DeleteFunc(found, func(a logview.AbortedTxn) bool { return !contains(missing, a.LastOffset) })
	}
	for len(found) > 0 {
		i := l.segmentAt(found[0].LastOffset)
		n := len(found)
		if i+1 < len(l.layout.segments) {
			n = sort.Search(n, func(k int) bool { return found[k].LastOffset >= l.layout.segments[i+1].base })
		}
		if err := l.addAborts(i, found[:n]); err != nil {
			return err
		}
		found = found[n:]
	}
	return nil
}

func contains(sorted []int64, offset int64) bool {
	_, found := slices.BinarySearch(sorted, offset)
	return found
}

// addAborts adds entries to a segment's index.
func (l *Log) addAborts(i int, more []logview.AbortedTxn) error {
	seg, have := l.layout.segments[i], l.aborts.list
	if seg != l.active() {
		var err error
		have, err = l.view(logview.Bounds{}).abortsOf(i)
		if err != nil {
			return err
		}
	}
	all := append(slices.Clone(have), more...)
	slices.SortFunc(all, func(a, b logview.AbortedTxn) int { return cmp.Compare(a.LastOffset, b.LastOffset) })
	all = slices.CompactFunc(all, func(a, b logview.AbortedTxn) bool { return a.LastOffset == b.LastOffset })
	if seg == l.active() {
		l.setAborts(all)
	} else {
		seg.aborted.Store(&all)
	}
	return l.saveAborts(seg, all)
}

// loadAborts reads a segment's index file. whole is false if the file is damaged; the first entries
// may be valid then.
func (s *segment) loadAborts() (all []logview.AbortedTxn, whole bool, err error) {
	f, err := s.aborts.open()
	if errors.Is(err, fs.ErrNotExist) {
		return nil, true, nil
	}
	if err != nil {
		return nil, false, err
	}
	size, err := f.Size()
	if err != nil {
		return nil, false, err
	}
	b := make([]byte, min(size, math.MaxInt32))
	n, err := f.ReadAt(b, 0)
	if err != nil && err != io.EOF {
		return nil, false, err
	}
	all, whole = decodeAborts(b[:n])
	return all, whole, nil
}

// abortsOf returns the entries of a segment. If a sealed segment's file is damaged, it reads the
// log for them.
func (v *view) abortsOf(i int) ([]logview.AbortedTxn, error) {
	if i == len(v.layout.segments)-1 {
		return v.aborted, nil
	}
	seg := v.layout.segments[i]
	if known := seg.aborted.Load(); known != nil {
		return *known, nil
	}
	all, whole, err := seg.loadAborts()
	if err != nil {
		return nil, err
	}
	whole = whole && len(all) >= seg.abortCount
	if !whole || len(all) > 0 && (all[0].LastOffset < seg.base || all[len(all)-1].LastOffset >= seg.bound) {
		all, err = v.scanAborts(seg.base, seg.bound)
		if err != nil {
			return nil, err
		}
	}
	seg.aborted.CompareAndSwap(nil, &all)
	return *seg.aborted.Load(), nil
}

// scanAborts reads the log for the abort markers in a range of offsets.
func (v *view) scanAborts(from, limit int64) (found []logview.AbortedTxn, err error) {
	k := openTxns{}
	err = v.walkAll(v.lastStableBefore(from), limit, (*walker).checkedBatch, func(b record.Batch, _ *walker) bool {
		if a, aborts := k.add(b); aborts && a.LastOffset >= from {
			found = append(found, a)
		}
		return true
	}, func(logview.Damaged) {}, nil)
	return found, err
}

// lastStableBefore is an offset below which no transaction begins that was open at from. It is
// taken from the last earlier entry; without one it is the log start.
func (v *view) lastStableBefore(from int64) int64 {
	for i := v.layout.segmentAt(from); i >= 0 && i < len(v.layout.segments); i-- {
		known := v.aborted
		if i < len(v.layout.segments)-1 {
			p := v.layout.segments[i].aborted.Load()
			if p == nil {
				continue
			}
			known = *p
		}
		if n := sort.Search(len(known), func(k int) bool { return known[k].LastOffset >= from }); n > 0 {
			return max(known[n-1].LastStableOffset, v.bounds.LogStart)
		}
	}
	return v.bounds.LogStart
}

// openTxns are the transactions that are open while a log is read: their first offsets, by producer
// id.
type openTxns map[int64]int64

// add takes note of a batch. If it is an abort marker, a is its entry and aborts is true.
func (k openTxns) add(b record.Batch) (a logview.AbortedTxn, aborts bool) {
	id, attributes := b.ProducerID(), b.Attributes()
	if id < 0 || !attributes.Has(record.Transactional) {
		return a, false
	}
	first, open := k[id]
	if !attributes.Has(record.Control) {
		if !open {
			k[id] = b.BaseOffset()
		}
		return a, false
	}
	m, err := record.ParseControl(b)
	if err != nil || m.Type != record.Abort && m.Type != record.Commit {
		return a, false
	}
	delete(k, id)
	if m.Type == record.Commit {
		return a, false
	}
	a = logview.AbortedTxn{ProducerID: id, FirstOffset: b.BaseOffset(), LastOffset: b.BaseOffset(), LastStableOffset: b.BaseOffset() + 1}
	if open {
		a.FirstOffset = first
	}
	for _, other := range k {
		a.LastStableOffset = min(a.LastStableOffset, other)
	}
	return a, true
}

// isAbortMarker reports whether a batch is an abort marker.
func isAbortMarker(b record.Batch) bool {
	if a := b.Attributes(); !a.Has(record.Control) || !a.Has(record.Transactional) || b.ProducerID() < 0 {
		return false
	}
	m, err := record.ParseControl(b)
	return err == nil && m.Type == record.Abort
}

// AbortedTxns returns the aborted transactions that may have a batch in the offsets from from up to
// to, which is at most the last stable offset. They are in the order of their markers. The markers
// may be anywhere later: after a restart even above the high watermark, which was higher before.
// Transactions without a batch are left out.
func (v *view) AbortedTxns(from, to int64) (found []logview.AbortedTxn, err error) {
	for i := v.layout.segmentAt(from); i < len(v.layout.segments); i++ {
		all, err := v.abortsOf(i)
		if seg := v.layout.segments[i]; err != nil {
			if seg.log.removed.Load() {
				err = logview.ErrOffsetOutOfRange
			}
			return nil, fmt.Errorf("the aborted transactions of %s: %w", seg.log.path(), err)
		}
		for _, a := range all[sort.Search(len(all), func(k int) bool { return all[k].LastOffset >= from }):] {
			if a.FirstOffset < to && a.FirstOffset < a.LastOffset {
				found = append(found, a)
			}
			if a.LastStableOffset >= to {
				return found, nil
			}
		}
		if err := v.checkOutcomes(v.layout.segments[i], from, to); err != nil {
			return nil, err
		}
	}
	return found, nil
}
