package share

import (
	"testing"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/persistence/logview"
)

// largeBatches is a log with batches of 100 records. It counts the reads that would check a batch.
type largeBatches struct {
	logview.View
	checks int
}

func (*largeBatches) Bounds() logview.Bounds { return logview.Bounds{HighWatermark: 1 << 40} }

func (v *largeBatches) Read(offset, _ int64, _ int, _ bool) (logview.Slice, error) {
	first := offset / 100 * 100
	if offset != first {
		v.checks++
	}
	return logview.Slice{Position: first * 100, Bytes: 10_000, First: first, Next: first + 100}, nil
}

func TestSplitBatchIsCheckedOnce(t *testing.T) {
	view := &largeBatches{}
	r := &reader{partition: &partition{view: view}}
	cover := func(offsets ...int64) []logview.Slice {
		out := &response{reader: r, request: &message.AcquireRecords{MaxBytes: 1 << 20}}
		for _, offset := range offsets {
			out.Cover(offset, offset+1)
		}
		return out.slices
	}
	for offset := int64(1); offset < 100; offset++ {
		if got := cover(offset, offset+100, offset+700); len(got) != 3 {
			t.Fatalf("the slices are %v, want one for each batch", got)
		}
	}
	if view.checks > 3 {
		t.Errorf("three batches were checked %d times", view.checks)
	}
	for i := range int64(2 * splitBatchesMax) {
		cover(100 * i)
	}
	if len(r.split) > splitBatchesMax {
		t.Errorf("%d batches are remembered", len(r.split))
	}
}
