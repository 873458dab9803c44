package log

import (
	"math"

	"github.com/troupe-broker/troupe/persistence/logview"
)

// recentEndsMax is more than the usual number of appends between the high watermark and the end.
const recentEndsMax = 64

// recentEnds has the positions where the last batches of the active segment end. With them a read
// of newly committed records needs no look at the disk: it finds the current high watermark and the
// one before.
type recentEnds struct {
	ends  []position // a ring, allocated by the first append
	count int

	highWatermark, previous position // as of the last views; zero: unknown
}

// add records where the log ends now.
func (t *recentEnds) add(to position) {
	if t.ends == nil {
		t.ends = make([]position, recentEndsMax)
	}
	t.ends[t.count%recentEndsMax] = to
	t.count++
}

// clear drops all positions, after a roll or a truncation.
func (t *recentEnds) clear() { *t = recentEnds{ends: t.ends} }

// setHighWatermark records the high watermark of a view.
func (t *recentEnds) setHighWatermark(high int64) {
	if high == t.highWatermark.offset {
		return
	}
	t.previous = t.highWatermark
	t.highWatermark = position{}
	for i := t.count - 1; i >= max(0, t.count-recentEndsMax); i-- {
		if end := t.ends[i%recentEndsMax]; end.offset == high {
			t.highWatermark = end
			return
		}
	}
}

// newlyCommitted returns everything between the previous high watermark and that of the view, if
// exactly that is requested.
func (v *view) newlyCommitted(offset, limit int64, maxBytes int) (s logview.Slice, ok bool) {
	from, to := v.previous, v.highWatermark
	if from.at == 0 || to.at <= from.at || offset != from.offset || limit != to.offset || to.at-from.at > min(int64(maxBytes), math.MaxInt32) {
		return s, false
	}
	last := v.layout.segments[len(v.layout.segments)-1]
	file, err := last.log.open()
	return logview.Slice{File: file, Position: from.at, Bytes: int(to.at - from.at), First: from.offset, Next: to.offset}, err == nil
}
