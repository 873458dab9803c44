package logview

// SizedView is a View that can measure a part of its log.
type SizedView interface {
	// BytesFrom returns the size of the batches from the one that holds an offset.
	BytesFrom(offset int64) int64
}

// StoredBytes returns the size of one copy of a partition: its objects in the store, and the
// batches on this disk that follow them. Deleted records do not count, even while their segment is
// still on the disk. It may read.
func StoredBytes(v View) int64 {
	b, local := v.Bounds(), v.Bytes()
	if sized, ok := v.(SizedView); ok {
		local = sized.BytesFrom(max(b.LogStart, b.Tier.OrZero().End))
	}
	if b.Tier.HasRecords() {
		return b.Tier.Bytes + local
	}
	return local
}
