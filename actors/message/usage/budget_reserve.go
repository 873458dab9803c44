package usage

// reserveMinBytes is the reserve of an empty partition.
const reserveMinBytes = 1 << 20

// BudgetReserve bounds what a partition still accepts under a full budget: deletions and dead
// letters. That is as much as the partition had when the first of them arrived, which leaves room
// for a tombstone for each key. Its owner resets it when the budget has room again.
type BudgetReserve struct{ limit, used int64 }

// Take reports whether a write is accepted, and counts it. stored is the size of the partition.
func (r *BudgetReserve) Take(stored, bytes int64) bool {
	if r.limit == 0 {
		r.limit = stored + reserveMinBytes
	}
	if r.used >= r.limit {
		return false
	}
	r.used += bytes
	return true
}
