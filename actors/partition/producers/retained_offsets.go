package producers

import "github.com/troupe-broker/troupe/persistence/logview"

// RetainedOffsets returns, by producer id, where the remembered batches and the last marker of each
// producer are. Compaction must keep a header of these. Without them a replica could not tell after
// a crash which sequence is next, and which batch is a duplicate.
func (p *Producers) RetainedOffsets() map[int64]logview.ProducerOffsets {
	all := make(map[int64]logview.ProducerOffsets, len(p.byID))
	for id, known := range p.byID {
		offsets := logview.ProducerOffsets{FirstBatch: -1, LastBatch: -1, LastMarker: known.lastMarker}
		if known.count > 0 {
			offsets.FirstBatch = known.batches[0].base
			offsets.LastBatch = known.batches[known.count-1].base
		}
		all[id] = offsets
	}
	return all
}

// HasOpenTxn reports whether a transaction is open, or was at the time of the snapshot.
func (p *Producers) HasOpenTxn() bool { return p.unstable.firstOpen(none, none) != none }
