// Package partitioner lets single records choose their partition.
package partitioner

import (
	"math"

	"github.com/twmb/franz-go/pkg/kgo"
)

// As the ProducerID of a record that is not yet written, these mark its Partition as the caller's
// choice, or as a hash. franz-go sets ProducerID only when the record has its result.
const (
	partitionChosen = -2
	partitionHashed = -3
)

// Choose makes a record go to a partition.
func Choose(r *kgo.Record, partition int32) {
	r.Partition = partition
	r.ProducerID = partitionChosen
}

// HashAs makes a record go to the partition in which Java would put another key.
func HashAs(r *kgo.Record, key []byte) {
	r.Partition = int32(kgo.StickyKeyPartitioner(nil).ForTopic(r.Topic).Partition(&kgo.Record{Key: key}, math.MaxInt32))
	r.ProducerID = partitionHashed
}

// Over returns a partitioner that obeys Choose and HashAs, and leaves all other records to others.
func Over(others kgo.Partitioner) kgo.Partitioner {
	if _, obeys := others.(choosingPartitioner); obeys {
		return others
	}
	return choosingPartitioner{others}
}

type choosingPartitioner struct{ others kgo.Partitioner }

func isMarked(r *kgo.Record) bool {
	return r.ProducerID == partitionChosen || r.ProducerID == partitionHashed
}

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
	return isMarked(r) || t.others.RequiresConsistency(r)
}

// Partition implements kgo.TopicPartitioner.
func (t *topicPartitioner) Partition(r *kgo.Record, n int) int {
	switch r.ProducerID {
	case partitionChosen:
		return int(r.Partition)
	case partitionHashed:
		return int(r.Partition) % n
	}
	return t.others.Partition(r, n)
}

// PartitionByBackup implements kgo.TopicBackupPartitioner.
func (t *topicPartitioner) PartitionByBackup(r *kgo.Record, n int, backup kgo.TopicBackupIter) int {
	if isMarked(r) || t.byBackup == nil {
		return t.Partition(r, n)
	}
	return t.byBackup.PartitionByBackup(r, n, backup)
}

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
