package message

// DiskRoom compares the disks of a partition's replicas. A leader without room for an append sends
// it to its in-sync followers, and each sends one back.
type DiskRoom struct {
	// LeaderEpoch is that of the leader that asks.
	LeaderEpoch int32
	IsAnswer    bool
	// HasRoom is set if the sender's disk is well above its reserve.
	HasRoom bool
}

func (m *DiskRoom) fields(c *codec) {
	number(c, &m.LeaderEpoch)
	c.bool(&m.IsAnswer)
	c.bool(&m.HasRoom)
}

// ReserveReached reports to the broker actor that the node's disk has begun to refuse records.
type ReserveReached struct{}

// SpaceShort reports to the broker actor that its disk is getting close to the reserve.
type SpaceShort struct{}
