package logview

// StoredBytes returns the size of one copy of a partition: its objects in the store, and the
// batches on this disk that follow them. Deleted records do not count, even while their segment is
// still on the disk. It may read.
func StoredBytes(v View) int64 {
	b, local := v.Bounds(), v.Bytes()
	if sized, ok := v.(interface{ BytesFrom(offset int64) int64 }); ok {
		local = sized.BytesFrom(max(b.LogStart, b.Tier.OrZero().End))
	}
	if b.Tier.HasRecords() {
		return b.Tier.Bytes + local
	}
	return local
}
