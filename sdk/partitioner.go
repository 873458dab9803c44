package sdk

import "github.com/twmb/franz-go/pkg/kgo"

// partitionChosen, as the ProducerID of a record that is not yet written, marks its Partition as
// the caller's choice. franz-go sets ProducerID only when the record has its result.
const partitionChosen = -2

// choosePartition makes a record go to a partition.
func choosePartition(r *kgo.Record, partition int32) {
	r.Partition = partition
	r.ProducerID = partitionChosen
}

// choosingPartitioner obeys choosePartition, and leaves all other records to another partitioner.
type choosingPartitioner struct{ others kgo.Partitioner }

// ForTopic implements kgo.Partitioner.
func (p choosingPartitioner) ForTopic(topic string) kgo.TopicPartitioner {
	t := &topicPartitioner{others: p.others.ForTopic(topic)}
	t.byBackup, _ = t.others.(kgo.TopicBackupPartitioner)
	if batches, ok := t.others.(kgo.TopicPartitionerOnNewBatch); ok {
		return struct {
			*topicPartitioner
			kgo.TopicPartitionerOnNewBatch
		}{t, batches}
	}
	return t
}

// topicPartitioner is a choosingPartitioner for one topic.
type topicPartitioner struct {
	others   kgo.TopicPartitioner
	byBackup kgo.TopicBackupPartitioner // others, if it has that method
}

// RequiresConsistency implements kgo.TopicPartitioner.
func (t *topicPartitioner) RequiresConsistency(r *kgo.Record) bool {
	return r.ProducerID == partitionChosen || t.others.RequiresConsistency(r)
}

// Partition implements kgo.TopicPartitioner.
func (t *topicPartitioner) Partition(r *kgo.Record, n int) int {
	if r.ProducerID == partitionChosen {
		return int(r.Partition)
	}
	return t.others.Partition(r, n)
}

// PartitionByBackup implements kgo.TopicBackupPartitioner.
func (t *topicPartitioner) PartitionByBackup(r *kgo.Record, n int, backup kgo.TopicBackupIter) int {
	if r.ProducerID == partitionChosen || t.byBackup == nil {
		return t.Partition(r, n)
	}
	return t.byBackup.PartitionByBackup(r, n, backup)
}
