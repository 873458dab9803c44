package message

// RefillFetch asks another replica for committed batches that replace damaged segments of the
// sender (actors/partition/refill.go). Unlike those of RepairFetch, they need not have the bytes of
// the lost ones.
type RefillFetch struct {
	RepairFetch
	// LogStart is the sender's. A copy that begins there needs no tombstone that was removed.
	LogStart int64
}

// RefillFetched answers RefillFetch. Without batches, compaction has left none in the range.
type RefillFetched struct {
	// Code has the same values as in RepairFetched.
	Code Code
	// IsCompacted: offsets and records may be missing.
	IsCompacted bool
	// MissesTombstones: compaction has removed tombstones or markers above From. The sender of the
	// request has to begin at its log start.
	MissesTombstones bool
	Batches          []byte
}

func (m *RefillFetch) fields(c *codec) {
	m.RepairFetch.fields(c)
	number(c, &m.LogStart)
}

func (m *RefillFetched) fields(c *codec) {
	number(c, &m.Code)
	c.bool(&m.IsCompacted)
	c.bool(&m.MissesTombstones)
	c.raw(&m.Batches)
}
