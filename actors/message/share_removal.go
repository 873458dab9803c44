package message

// Messages that keep retention and compaction from taking unfinished records of share groups.

// ResourceQueue is no resource of Kafka, and clients can neither read nor alter it. It has the name
// of a share group, and its keys are the topics of the last SetQueueTopics.
const ResourceQueue ResourceKind = 100

// SetQueueTopics asks the controller to record the topics of a share group that has a dead-letter
// topic or holds back retention. Results answers it.
type SetQueueTopics struct {
	Group string
	// Topics are names, so that they also cover a topic that is created again.
	Topics []string
}

// PermitRemoval asks SharesAt of a partition's leader which records the share groups can do
// without. RemovalPermitted answers it once that is saved.
type PermitRemoval struct {
	Partition PartitionID
	// Compaction asks for a pass, which ends no record. The other fields are then empty.
	Compaction bool
	// Expired is what retention would delete, by age or by size, in ascending order.
	Expired []ExpiredPart
	// OversizeEnd is the end of what exceeds a limit that no group can hold back.
	OversizeEnd int64
}

// ExpiredPart is a part of a log that begins where the one before it ends.
type ExpiredPart struct{ End, Bytes int64 }

// End returns the offset below which the sender wants to delete.
func (m *PermitRemoval) End() int64 {
	if len(m.Expired) == 0 {
		return m.OversizeEnd
	}
	return max(m.OversizeEnd, m.Expired[len(m.Expired)-1].End)
}

// RemovalPermitted answers PermitRemoval. It is valid for one removal, because a reset can make
// records unfinished again.
type RemovalPermitted struct {
	// Below is the offset below which records may be removed.
	Below int64
	// More: dead letters are being written, and a further request continues that.
	More bool
}

// SharePartition implements ShareRequest.
func (m *PermitRemoval) SharePartition() PartitionID { return m.Partition }

func (m *SetQueueTopics) fields(c *codec) {
	c.string(&m.Group)
	list(c, &m.Topics, (*codec).string)
}

func (m *PermitRemoval) fields(c *codec) {
	partitionIDFields(c, &m.Partition)
	c.bool(&m.Compaction)
	list(c, &m.Expired, func(c *codec, p *ExpiredPart) {
		number(c, &p.End)
		number(c, &p.Bytes)
	})
	number(c, &m.OversizeEnd)
}

func (m *RemovalPermitted) fields(c *codec) {
	number(c, &m.Below)
	c.bool(&m.More)
}
