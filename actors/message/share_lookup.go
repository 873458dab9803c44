package message

// LookUpShareTopics asks a share group's coordinator for the topics in which the group has state.
// It creates no group. ShareTopicsLookedUp answers it.
type LookUpShareTopics struct {
	Group string
	// Partition is set by its leader, which begins the group's state if the answer has IsYoung.
	Partition PartitionID
}

// ShareTopicsLookedUp answers LookUpShareTopics.
type ShareTopicsLookedUp struct {
	// Topics are listed only if the request has no partition.
	Topics []string
	// IsYoung: the partition is younger than the group's subscription to its topic.
	IsYoung bool
}

func (m *LookUpShareTopics) fields(c *codec) {
	c.string(&m.Group)
	partitionIDFields(c, &m.Partition)
}

func (m *ShareTopicsLookedUp) fields(c *codec) {
	list(c, &m.Topics, (*codec).string)
	c.bool(&m.IsYoung)
}
