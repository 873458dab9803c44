package share

import (
	"slices"

	"github.com/troupe-broker/troupe/persistence/logview"
)

const (
	// splitBytesMin is the size from which a connection may send only a part of a batch.
	splitBytesMin = 4 << 10
	// splitBatchesMax is how many such batches a partition remembers.
	splitBatchesMax = 1024
)

// isSplit reports whether a slice is large, and has other offsets than those from first up to next.
func isSplit(s logview.Slice, first, next int64) bool {
	return s.Bytes >= splitBytesMin && (s.First < first || s.Next > next)
}

// splitBatches has the offsets of the last batches that were delivered in parts, the newest last.
// The log reads only the header of a batch for its first offset, and checks all of it for any
// other.
type splitBatches []batchOffsets

type batchOffsets struct{ first, next int64 }

// read returns the batch with the offset first, or the next one. next ends the wanted offsets.
func (known *splitBatches) read(view logview.View, first, next int64) (logview.Slice, error) {
	limit := view.Bounds().HighWatermark
	for i, b := range slices.Backward(*known) {
		if first < b.first || first >= b.next {
			continue
		}
		if s, err := view.Read(b.first, limit, 0, true); err == nil && s.First == b.first && s.Next == b.next {
			return s, nil
		}
		*known = slices.Delete(*known, i, i+1)
		break
	}
	s, err := view.Read(first, limit, 0, true)
	if err == nil && isSplit(s, first, next) {
		*known = append((*known)[max(len(*known)+1-splitBatchesMax, 0):], batchOffsets{s.First, s.Next})
	}
	return s, err
}
