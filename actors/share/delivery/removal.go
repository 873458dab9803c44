package delivery

import (
	"math"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/persistence/record"
)

// evictedMax is the number of dead records from which on none is evicted. The others can still be
// delivered if the letters turn out to fail, and the index does not run ahead of the letters.
const evictedMax = 4096

// Claim is what a group demands of a removal of its unfinished records.
type Claim struct {
	// Letters: each of them gets a dead letter first.
	Letters bool
	// Holds: their age is no reason to remove them.
	Holds bool
}

// NeededFrom returns the offset from which on a group with a start offset permits no removal.
func (c Claim) NeededFrom(start int64, m *message.PermitRemoval) int64 {
	switch {
	case c.Letters:
		return start
	case c.Holds && !m.Compaction:
		return max(start, m.OversizeEnd)
	}
	return math.MaxInt64
}

// EvictionEnd returns the offset below which waiting records give way to a removal, as dead
// letters.
func (c Claim) EvictionEnd(m *message.PermitRemoval) int64 {
	switch {
	case !c.Letters:
		return 0
	case c.Holds:
		return m.OversizeEnd
	}
	return m.End()
}

// Evict kills the next indexed records below an offset. A record in flight is left to its member,
// and those that wait for its key stay with it.
func (q *Queue) Evict(now, end int64) {
	for from := int64(0); q.pages.sizes[dead] < evictedMax; {
		s, found := q.pages.next(open, from)
		if !found || s.offset() >= min(end, q.indexed) || q.pages.sizes[ready]+q.pages.sizes[delayed] == 0 {
			return
		}
		from = s.offset() + 1
		switch {
		case s.sizes[ready]+s.sizes[delayed] == 0:
			from = s.first + pageSize
		case s.in(ready) || s.in(delayed):
			q.withdraw(s)
			q.kill(s, Retention)
			q.placeUnblocked(now)
		}
	}
}

// Gap has the offsets from First up to Next, whose records compaction has removed.
type Gap struct{ First, Next int64 }

// FindGaps returns the gaps between two offsets of a part of the log. It may decompress, so it runs
// off the actor.
func FindGaps(part Batches, from, to int64) (gaps []Gap) {
	present := func(first, next int64) {
		if from < min(first, to) {
			gaps = append(gaps, Gap{from, min(first, to)})
		}
		from = max(from, next)
	}
	for _, b := range part.List {
		if b.BaseOffset() >= to || b.Attributes().Has(record.Control) || isAborted(b, part.Aborted) ||
			b.Count() == b.LastOffsetDelta()+1 {
			present(b.BaseOffset(), b.NextOffset())
			continue
		}
		err := eachRecord(b, func(offset int64, _ *record.Record) bool {
			present(offset, offset+1)
			return true
		})
		if err != nil && b.Count() > 0 { // Scan delivers the rest
			present(b.BaseOffset(), b.NextOffset())
		}
	}
	present(to, to)
	return gaps
}

// NoteFirstEnd takes the high watermark. A new state has not lost the records that compaction has
// removed below it.
func (q *Queue) NoteFirstEnd(end int64) {
	if q.oldGapsEnd < 0 {
		q.oldGapsEnd = end
		q.headerDirty = true
	}
}

// DropGaps counts the unfinished records in the gaps of a part as deleted. Index must follow with
// that part.
func (q *Queue) DropGaps(now int64, gaps []Gap) {
	for _, g := range gaps {
		q.dropMissing(now, max(g.First, q.indexed), g.Next)
		q.countDeleted(now, g.Next-max(g.First, q.frontier, q.oldGapsEnd))
	}
}

// dropMissing is finishMissing for records that were removed from the log.
func (q *Queue) dropMissing(now, first, next int64) {
	before := q.pages.sizes[open]
	q.finishMissing(first, next)
	q.countDeleted(now, before-q.pages.sizes[open])
}

func (q *Queue) countDeleted(now, records int64) {
	if records > 0 {
		q.totals.Deleted += records
		q.totals.DeletedMillis = now
		q.headerDirty = true
	}
}

// Deleted is the number of records that were removed from the log before they were finished.
func (q *Queue) Deleted() int64 { return q.totals.Deleted }
