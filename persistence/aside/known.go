package aside

import "github.com/troupe-broker/troupe/persistence/ids"

// KnownTopics has the partitions that the metadata accounts for. The broker actor sends it to the
// disk before message.PartitionsStarted. The journal's records of any other are set aside.
type KnownTopics struct {
	// Partitions has the count for each topic. It is math.MaxInt32 for a deleted one.
	Partitions map[ids.TopicID]int32
}

// Lacks reports whether the metadata does not know a partition. It is false for a nil k.
func (k *KnownTopics) Lacks(id ids.PartitionID) bool {
	return k != nil && id.Index >= k.Partitions[id.Topic]
}
