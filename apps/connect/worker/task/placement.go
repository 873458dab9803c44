package task

import (
	"errors"
	"hash/crc32"
	"hash/fnv"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/apps/connect/tables/tablestatus"
	"github.com/troupe-broker/troupe/apps/connect/worker/convert"
	"github.com/troupe-broker/troupe/apps/connect/worker/plan"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// Compaction works within a partition. A key that has moved keeps its last record in the old
// partition, also after its tombstone has left the new partition. No log shows that tombstone or
// that the topic has grown, but the key's hash no longer leads to its record.

// placement finds a compacted topic whose old records fit none of the usual partitioners.
type placement struct {
	// refuted has the partitioners that some record of a topic contradicts.
	refuted map[string][partitioners]bool
	// moved is the first topic that has refuted all, or empty.
	moved      string
	isReported bool
}

const partitioners = 4

// usualPartitions returns the choices of Java's client, our sources, librdkafka and Sarama.
func usualPartitions(in *kgo.Record, key connect.Data, count int) [partitioners]int {
	murmur, sum := kgo.StickyKeyPartitioner(nil).ForTopic(in.Topic), fnv.New32a()
	sum.Write(in.Key)
	signed := int(int32(sum.Sum32())) % count
	plain, _ := convert.AppendJSON([]byte{}, key) // a source hashes the bytes of any other key
	return [...]int{murmur.Partition(in, count), murmur.Partition(&kgo.Record{Key: plain}, count),
		int(crc32.ChecksumIEEE(in.Key) % uint32(count)), max(signed, -signed)}
}

// checkPlacement examines a record that is old enough to have outlasted a later tombstone.
func (s *sinkRun) checkPlacement(in *kgo.Record, r *connect.Record, at *place) {
	found := &s.placement
	if !at.backlog.isCompacted || found.moved != "" || in.Key == nil || in.Value == nil ||
		s.topics[in.Topic].Partitions < 2 || time.Since(in.Timestamp) <= at.backlog.retention {
		return
	}
	if found.refuted == nil {
		found.refuted = map[string][partitioners]bool{}
	}
	refuted := found.refuted[in.Topic]
	for i, number := range usualPartitions(in, r.Key, int(s.topics[in.Topic].Partitions)) {
		refuted[i] = refuted[i] || number != int(in.Partition)
	}
	found.refuted[in.Topic] = refuted
	if !slices.Contains(refuted[:], false) {
		found.moved = in.Topic
	}
}

// judgePlacement comes before a flush. It stops the sink, unless key.order leaves moved keys to the
// user.
func (s *sinkRun) judgePlacement() error {
	found := &s.placement
	if found.moved == "" || found.isReported || !s.replacesRows {
		return nil
	}
	finding := found.moved + " is compacted, and has old keys outside their usual partitions: " +
		"if it has got more partitions, rows that were deleted since can be back, so "
	if s.plan.Config.Text(plan.KeyOrderSetting) == "" {
		return errors.New(finding + "fill a new topic from the source, or set key.order=true to go on")
	}
	found.isReported = true
	s.log.Warn("a compacted topic seems to have grown, so deleted rows can be back", "topic", found.moved)
	s.report.setDetail(tablestatus.DeletedRows, finding+"compare the copy with its source")
	return nil
}
