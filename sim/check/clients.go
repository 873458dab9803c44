package check

import "time"

// Invariants for clients with faulty libraries, for transactions that time out, and for waiting
// consumers.
var (
	UnreadableIsRefused = invariant("unreadable-is-refused", "Unreadable records are not acknowledged.")
	TimeoutForgives     = invariant("timeout-forgives", "A producer that shares its transactional id with no other gets its next epoch, even if its transaction has timed out.")
	EndsAreAwaited      = invariant("ends-are-awaited", "A request to a transaction's coordinator waits for the end of the last transaction.")
	ReadersHear         = invariant("readers-hear", "A consumer that waits at the end of a partition gets the next record when it is committed, however many consumers wait.")
)

// deliveryBound is how long a consumer may wait for a committed record when only its own connection
// is slow.
const deliveryBound = 3 * time.Second

// CheckDelivered checks that a consumer gets a record in time. It has waited for the offset since a
// time.
func (h *History) CheckDelivered(p *Partition, offset int64, since time.Duration) {
	at := p.batchAt(offset)
	if h.Nodes > 1 || at == nil || at.ackedAt <= since || h.Now()-at.ackedAt <= deliveryBound {
		return
	}
	h.Fail(ReadersHear, "%s: the record at offset %d arrived %v after its acknowledgement.", p, offset, h.Now()-at.ackedAt)
}
