package message

// ShareAction is what a ChangeShare does.
type ShareAction int8

// The actions.
const (
	PurgeRecords ShareAction = iota + 1 // it ends the records below the offset that no member has
	CancelRecord                        // it ends the record at the offset
	RetryRecord                         // it ends the backoff of the record at the offset
	RetryRecords                        // it ends all backoffs
)

// ChangeShare changes the waiting records of a group in a partition. ShareChanged answers it once
// that is saved.
type ChangeShare struct {
	Partition PartitionID
	Group     string
	Action    ShareAction
	// Offset is -1 for a purge of all that the group can read now.
	Offset int64
	// Discard ends records without dead letters.
	Discard bool
	DryRun  bool
}

// ShareChanged answers ChangeShare.
type ShareChanged struct {
	// Changed counts records, and InFlight those that a purge has left to their members.
	Changed, InFlight int64
	// End is the offset below which a purge applies.
	End int64
	// More: the change needs more of the log. The same request continues it.
	More bool
}

// SharePartition implements ShareRequest.
func (m *ChangeShare) SharePartition() PartitionID { return m.Partition }

func (m *ChangeShare) fields(c *codec) {
	partitionIDFields(c, &m.Partition)
	c.string(&m.Group)
	number(c, &m.Action)
	number(c, &m.Offset)
	c.bool(&m.Discard)
	c.bool(&m.DryRun)
}

func (m *ShareChanged) fields(c *codec) {
	number(c, &m.Changed)
	number(c, &m.InFlight)
	number(c, &m.End)
	c.bool(&m.More)
}
