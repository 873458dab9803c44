package message

// The built-in retention spares the records that consumer groups still need. A replica asks for
// them only when it has something to delete.
//
//	replica ─ ReadGroupHold ─▶ broker ─ ListGroupHolds ─▶ each coordinator of groups

// GroupHold is the lowest offset that a group in use needs in a partition.
type GroupHold struct {
	Partition PartitionID
	Offset    int64
	Group     string
}

// ListGroupHolds asks a coordinator for the holds of the partitions that have a replica on a node.
// GroupHoldsListed or CoordinatorInactive answers it.
type ListGroupHolds struct{ Node NodeID }

// GroupHoldsListed answers ListGroupHolds.
type GroupHoldsListed struct{ Holds []GroupHold }

// ReadGroupHold asks the broker actor for the hold of the sending replica.
type ReadGroupHold struct{ Partition PartitionID }

// GroupHoldRead answers ReadGroupHold.
type GroupHoldRead struct {
	// Hold is nil if no group needs a record.
	Hold *GroupHold
	// IsIncomplete is set if a coordinator has not answered, so that any record may be needed.
	IsIncomplete bool
}

func (m *ListGroupHolds) fields(c *codec) { number(c, &m.Node) }

func (m *GroupHoldsListed) fields(c *codec) {
	list(c, &m.Holds, func(c *codec, h *GroupHold) {
		partitionIDFields(c, &h.Partition)
		number(c, &h.Offset)
		c.string(&h.Group)
	})
}
