package log

import (
	"github.com/troupe-broker/troupe/persistence/logview"
	"github.com/troupe-broker/troupe/persistence/record"
)

// checkOutcomes returns the hole after a sealed segment as an error, if a transaction with batches
// in a range of offsets is still open there. Its abort marker may be lost together with its entry.
func (v *view) checkOutcomes(seg *segment, from, to int64) error {
	sum := seg.cachedSummary.Load() // Open loads it where the chain of segments is broken
	if sum == nil || len(sum.damaged) == 0 {
		return nil
	}
	hole := sum.damaged[len(sum.damaged)-1]
	if hole.From != hole.To || hole.First <= from {
		return nil
	}
	open := openTxns{}
	err := v.walkAll(from, hole.First, (*walker).checkedBatch, func(b record.Batch, _ *walker) bool {
		if b.BaseOffset() < to || b.Attributes().Has(record.Control) {
			open.add(b)
		}
		return b.NextOffset() < to || len(open) > 0
	}, func(logview.Damaged) {}, nil)
	if err == nil && len(open) > 0 {
		return &hole
	}
	return err
}
