package log

import "github.com/troupe-broker/troupe/persistence/logview"

var _ logview.SizedView = (*view)(nil)

// BytesFrom returns the size of the batches from the one that holds an offset. It reads only if the
// offset is inside a segment, and counts that whole segment if the read fails.
func (v *view) BytesFrom(offset int64) int64 {
	if offset >= v.bounds.LogEnd || len(v.layout.segments) == 0 {
		return 0
	}
	at, bytes := max(v.layout.segmentAt(offset), 0), v.Bytes()
	for _, seg := range v.layout.segments[:at] {
		bytes -= seg.size
	}
	if offset <= v.layout.segments[at].base {
		return bytes
	}
	// After a gap, the batch is the first of a later segment, and its position is 0.
	if first, err := v.Read(offset, v.bounds.LogEnd, 1, true); err == nil {
		bytes -= first.Position
	}
	return bytes
}
