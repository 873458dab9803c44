package state

import (
	"math"

	"github.com/twmb/franz-go/pkg/kgo"
)

// As the ProducerID of a record that is not yet written, these mark its Partition as the
// connector's choice, or as a hash.
const (
	partitionChosen = -2
	partitionHashed = -3
)

// HashAs makes a record go to the partition in which Java would put another key.
func HashAs(r *kgo.Record, key []byte) {
	r.Partition = int32(kgo.StickyKeyPartitioner(nil).ForTopic(r.Topic).Partition(&kgo.Record{Key: key}, math.MaxInt32))
	r.ProducerID = partitionHashed
}

// ChoosePartition makes a record go to a partition.
func ChoosePartition(r *kgo.Record, partition int32) {
	r.Partition = partition
	r.ProducerID = partitionChosen
}

// partitioner obeys ChoosePartition and HashAs, and else hashes keys as Java does.
type partitioner struct{}

// ForTopic implements kgo.Partitioner.
func (partitioner) ForTopic(topic string) kgo.TopicPartitioner {
	return topicPartitioner{kgo.StickyKeyPartitioner(nil).ForTopic(topic)}
}

type topicPartitioner struct{ others kgo.TopicPartitioner }

// RequiresConsistency implements kgo.TopicPartitioner.
func (t topicPartitioner) RequiresConsistency(r *kgo.Record) bool {
	return r.ProducerID == partitionChosen || r.ProducerID == partitionHashed || t.others.RequiresConsistency(r)
}

// Partition implements kgo.TopicPartitioner.
func (t topicPartitioner) Partition(r *kgo.Record, n int) int {
	switch r.ProducerID {
	case partitionChosen:
		return int(r.Partition)
	case partitionHashed:
		return int(r.Partition) % n
	}
	return t.others.Partition(r, n)
}

// OnNewBatch implements kgo.TopicPartitionerOnNewBatch.
func (t topicPartitioner) OnNewBatch() { t.others.(kgo.TopicPartitionerOnNewBatch).OnNewBatch() }

// Route is how a record gets its partition. The client overwrites that in the record.
type Route struct {
	partition int32
	mark      int64
}

// RouteOf returns that of a record that the client has not had yet.
func RouteOf(r *kgo.Record) Route { return Route{r.Partition, r.ProducerID} }

// Copy returns a record that can be written again.
func (t Route) Copy(r *kgo.Record) *kgo.Record {
	return &kgo.Record{Topic: r.Topic, Partition: t.partition, ProducerID: t.mark, Key: r.Key, Value: r.Value, Headers: r.Headers,
		Timestamp: r.Timestamp}
}
