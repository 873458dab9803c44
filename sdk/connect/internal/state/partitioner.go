package state

import "github.com/twmb/franz-go/pkg/kgo"

// partitionChosen, as the ProducerID of a record that is not yet written, marks its Partition as
// the connector's choice.
const partitionChosen = -2

// ChoosePartition makes a record go to a partition.
func ChoosePartition(r *kgo.Record, partition int32) {
	r.Partition = partition
	r.ProducerID = partitionChosen
}

// partitioner obeys ChoosePartition, and else hashes keys as Java does.
type partitioner struct{}

// ForTopic implements kgo.Partitioner.
func (partitioner) ForTopic(topic string) kgo.TopicPartitioner {
	return topicPartitioner{kgo.StickyKeyPartitioner(nil).ForTopic(topic)}
}

type topicPartitioner struct{ others kgo.TopicPartitioner }

// RequiresConsistency implements kgo.TopicPartitioner.
func (t topicPartitioner) RequiresConsistency(r *kgo.Record) bool {
	return r.ProducerID == partitionChosen || t.others.RequiresConsistency(r)
}

// Partition implements kgo.TopicPartitioner.
func (t topicPartitioner) Partition(r *kgo.Record, n int) int {
	if r.ProducerID == partitionChosen {
		return int(r.Partition)
	}
	return t.others.Partition(r, n)
}

// OnNewBatch implements kgo.TopicPartitionerOnNewBatch.
func (t topicPartitioner) OnNewBatch() { t.others.(kgo.TopicPartitionerOnNewBatch).OnNewBatch() }
