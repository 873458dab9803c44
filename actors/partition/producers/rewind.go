package producers

import (
	"cmp"
	"slices"
)

// Rewind returns the state from which the batches at and after offset lead to the present one. A
// log that starts at offset begins with it. The batches below committed are sure to be appended.
//
// A producer is left out if nothing shows its state at offset: its later batches bring it back, and
// if they are lost, an unknown producer may go on (S23). A transaction that has ended begins again
// with its first batch at or after offset, as it does after retention.
func (p *Producers) Rewind(offset, committed int64) Producers {
	var earlier Producers
	for _, id := range p.ids() {
		known := *p.byID[id]
		if !known.rewind(offset, committed) {
			continue
		}
		*earlier.add(id, known.epoch) = known
		if known.txnStart != none {
			at, _ := earlier.unstable.find(known.txnStart)
			earlier.unstable.list = slices.Insert(earlier.unstable.list, at, transaction{known.txnStart, pendingMarker})
		}
	}
	return earlier
}

// rewind forgets what is at or after offset, and reports whether the rest is worth keeping.
func (p *producer) rewind(offset, committed int64) bool {
	// A producer without batches must go on with sequence 0, unless an append replaces that.
	continues := p.count == 0 || p.batches[0].first == 0 || p.batches[0].base < committed
	for p.count > 0 && p.batches[p.count-1].base >= offset {
		p.count--
	}
	if p.lastMarker >= offset && p.lastMarker != pendingMarker {
		p.lastMarker = none
	}
	if p.txnStart >= offset {
		p.txnStart = none
	}
	return p.count > 0 || p.txnStart != none || p.lastMarker != none && continues
}

// KeepNewest forgets all but the n producers that have written last, and those with an open
// transaction.
func (p *Producers) KeepNewest(n int) {
	if len(p.byID) <= n {
		return
	}
	ids := p.ids()
	slices.SortStableFunc(ids, func(a, b int64) int { return cmp.Compare(p.byID[b].lastSeenMillis, p.byID[a].lastSeenMillis) })
	for _, id := range ids[n:] {
		if p.byID[id].txnStart == none {
			delete(p.byID, id)
		}
	}
}
