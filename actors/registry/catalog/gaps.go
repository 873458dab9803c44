package catalog

// Clients cache ids, so those of lost records must not be used again. After a loss, the first new
// id of each context leaves a gap. A record notes that, so no later deletion or registration
// changes whether a gap is due.

// gapSubject follows the context in the key of a NOOP record that notes a gap. Other registries,
// and earlier releases, ignore that record.
const gapSubject = "__troupe_id_gap"

// gap describes the losses that a gap in the ids covers.
type gap struct {
	// lostMillis is the time of the last restore, failover or unclean election before the gap.
	lostMillis int64
	// damages counts the unreadable parts of the topic before the gap's record. Their ids are lower
	// than the one in that record, even if they were damaged later.
	damages int
}

// GapRecord returns the record that notes that a context has skipped to an id, after all losses
// until a time.
func GapRecord(context string, id int32, lostMillis int64) Record {
	value := smallValue{LastID: id, LostAt: lostMillis}
	return Record{key{Type: keyNoop, Subject: context + gapSubject}.bytes(), marshal(value)}
}

func (e *Editor) applyGap(context string, v smallValue) {
	e.raiseLastID(context, v.LastID)
	e.c.gaps.Set(context, gap{v.LostAt, e.c.damages})
}

// SkipDamage stands for records that cannot be read. They count as one skipped record.
func (e *Editor) SkipDamage() {
	e.c.skipped++
	e.c.damages++
}

// MayLackIDs reports whether clients may know ids of a context that are higher than its last one.
// lostMillis is the last time at which the topic may have lost its end; 0: never.
func (c *Catalog) MayLackIDs(context string, lostMillis int64) bool {
	last, _ := c.gaps.Get(context)
	return last.lostMillis < lostMillis || last.damages < c.damages
}
