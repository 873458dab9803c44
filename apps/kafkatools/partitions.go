package kafkatools

import (
	"cmp"
	"maps"
	"slices"
	"strconv"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// The timestamps that stand for the ends of a log in ListOffsets.
const (
	latest   int64 = -1
	earliest int64 = -2
)

type topicPartition struct {
	topic     string
	partition int32
}

func (p topicPartition) String() string { return p.topic + "-" + strconv.Itoa(int(p.partition)) }

// hash is the hashCode of Java's TopicPartition.
func (p topicPartition) hash() uint32 { return 31*(31+uint32(p.partition)) + stringHash(p.topic) }

func comparePartitions(a, b topicPartition) int {
	return cmp.Or(cmp.Compare(a.topic, b.topic), cmp.Compare(a.partition, b.partition))
}

func sortedPartitions[V any](m map[topicPartition]V) []topicPartition {
	return slices.SortedFunc(maps.Keys(m), comparePartitions)
}

// partitionsOf returns a topic's partitions in the order of their numbers.
func partitionsOf(t *kmsg.MetadataResponseTopic) (all []topicPartition) {
	for _, p := range t.Partitions {
		all = append(all, topicPartition{*t.Topic, p.Partition})
	}
	slices.SortFunc(all, comparePartitions)
	return all
}

// leaders reports for each partition of some topics whether it has a leader. A missing topic is an
// error.
func (c *cluster) leaders(topics []string) (map[topicPartition]bool, error) {
	hasLeader := map[topicPartition]bool{}
	if len(topics) == 0 {
		return hasLeader, nil
	}
	r, err := c.metadata("describeTopics", slices.Compact(slices.Sorted(slices.Values(topics))))
	if err != nil {
		return nil, err
	}
	for _, t := range r.Topics {
		if t.ErrorCode != 0 {
			return nil, responseError(t.ErrorCode, nil)
		}
		for _, p := range t.Partitions {
			hasLeader[topicPartition{*t.Topic, p.Partition}] = p.Leader >= 0
		}
	}
	return hasLeader, nil
}

func topicsOf(partitions []topicPartition) (topics []string) {
	for _, p := range partitions {
		topics = append(topics, p.topic)
	}
	return topics
}

// listOffsets returns the offset of each partition at a timestamp. It is -1 if no record is that
// new. With onlyCommitted, a log ends before its first open transaction.
func (c *cluster) listOffsets(partitions []topicPartition, timestamp int64,
	onlyCommitted bool) (map[topicPartition]int64, error) {
	offsets := map[topicPartition]int64{}
	if len(partitions) == 0 {
		return offsets, nil
	}
	request := kmsg.NewPtrListOffsetsRequest()
	if onlyCommitted {
		request.IsolationLevel = 1
	}
	for _, p := range slices.Compact(slices.SortedFunc(slices.Values(partitions), comparePartitions)) {
		if n := len(request.Topics); n == 0 || request.Topics[n-1].Topic != p.topic {
			request.Topics = append(request.Topics, kmsg.ListOffsetsRequestTopic{Topic: p.topic})
		}
		wanted := kmsg.NewListOffsetsRequestTopicPartition()
		wanted.Partition = p.partition
		wanted.Timestamp = timestamp
		topic := &request.Topics[len(request.Topics)-1]
		topic.Partitions = append(topic.Partitions, wanted)
	}
	_, err := send(c, "listOffsets", request, func(r *kmsg.ListOffsetsResponse) (err error) {
		for _, t := range r.Topics {
			for _, p := range t.Partitions {
				err = cmp.Or(err, responseError(p.ErrorCode, nil))
				offsets[topicPartition{t.Topic, p.Partition}] = p.Offset
			}
		}
		return err
	})
	return offsets, err
}
