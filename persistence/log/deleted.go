package log

import "github.com/troupe-broker/troupe/persistence/seqset"

// DeletedRecords are records that a pass removes whatever their keys are.
type DeletedRecords struct {
	Sequences seqset.Set
	// Removed are those that an earlier pass has removed below the offset RemovedBelow. If some are
	// missing here, a pass only does more work.
	Removed      seqset.Set
	RemovedBelow int64
}

func (d *DeletedRecords) has(offset int64) bool {
	return d != nil && d.Sequences.Has(uint64(offset)+1)
}

// share estimates how much of a segment is deleted records, from 0 to 1. start is the log start.
func (d *DeletedRecords) share(seg *segment, start int64) float64 {
	from, to := uint64(max(seg.base, start))+1, uint64(seg.bound)+1
	removed := d.Removed.Count(from, min(to, uint64(d.RemovedBelow)+1))
	left := d.Sequences.Count(from, to) - removed
	if left <= 0 {
		return 0
	}
	return float64(left) / float64(to-from-uint64(removed))
}

// DeletedStats estimates what a pass could do about deleted records.
type DeletedStats struct {
	// End is the end of the last segment that has some, and Bytes the size of all that have some.
	End, Bytes int64
	// DeletedBytes is the size of these records, if all records in a segment have the same size.
	DeletedBytes float64
}

// Ratio is the share of deleted records in the segments that have some, from 0 to 1.
func (s DeletedStats) Ratio() float64 { return s.DeletedBytes / float64(max(s.Bytes, 1)) }

// DeletedStats considers the sealed segments that end at or below an offset. It reads no file.
func (l *Log) DeletedStats(below int64, d *DeletedRecords) (s DeletedStats) {
	if d == nil || l.AbortIndexIncomplete() {
		return s
	}
	for _, seg := range l.layout.segments[:l.SealedCount()] {
		if seg.bound > below {
			break
		}
		if share := d.share(seg, l.start); share > 0 {
			s.End = seg.bound
			s.Bytes += seg.size
			s.DeletedBytes += share * float64(seg.size)
		}
	}
	return s
}
