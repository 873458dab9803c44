package sdk

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/internal/client/fault"
	"github.com/troupe-broker/troupe/internal/client/fetch"
	"github.com/troupe-broker/troupe/internal/client/partitioner"
)

// A redrive makes the record that it returns from the letter, or reads it from its topic.

// checkTarget sets the Err of a letter that names a topic to which it may not return. The right to
// write dead letters must not become the right to write any topic.
func (r *redrive) checkTarget(l *foundLetter) {
	if l.Err == nil && !r.mayReturn(l.from, l.Topic) {
		l.Err = fmt.Errorf("the group has no offsets for %s: wait for its first commit there", l.Topic)
	}
}

// restore returns the record of a letter, which keeps no batch in memory. It returns nil if it has
// set the letter's Err.
func (r *redrive) restore(ctx context.Context, h *letterHeaders, from *kgo.Record, letter *Letter) (
	*kgo.Record, error) {
	partitions, err := r.learnTopic(ctx, letter.Topic)
	if err != nil {
		return nil, err
	}
	recordOf := r.groupRecord
	if r.isOfShareGroup {
		recordOf = r.shareRecord
	} else if h.isSpring {
		recordOf = r.springRecord
	} else if h == streamsLetterHeaders {
		recordOf = r.streamsRecord
	}
	from, err = recordOf(ctx, from, letter)
	if from == nil {
		return nil, err
	}
	record := fetch.Clone(&kgo.Record{Topic: letter.Topic, Key: from.Key, Value: from.Value,
		Headers: h.Others(from.Headers, letter.Topic)})
	if r.options.IgnoreBadTimes && hasBadTime(letter) {
		record.Headers = slices.DeleteFunc(record.Headers, isTimeHeader)
	}
	letter.Addressed = r.address(record)
	if 0 <= letter.Partition && int(letter.Partition) < partitions { // a new topic can have fewer
		partitioner.Choose(record, letter.Partition)
	}
	return record, nil
}

// groupRecord returns the record of a letter of Group: the letter itself unless it is shortened. It
// returns nil if it has set the letter's Err.
func (r *redrive) groupRecord(ctx context.Context, from *kgo.Record, letter *Letter) (*kgo.Record, error) {
	if from.Headers[len(from.Headers)-1].Key != "dead-letter-shortened" {
		return from, nil
	}
	found, err := r.source(ctx, letter)
	// A topic that was created again has another record at the offset.
	if err != nil || found != nil && bytes.HasPrefix(found.Key, from.Key) && bytes.HasPrefix(found.Value, from.Value) {
		return found, err
	}
	letter.Err = errors.New("it was shortened, and its topic no longer has the whole record")
	return nil, nil
}

// streamsRecord returns the record of a letter of Kafka Streams: the original if it still exists,
// since processors can change the headers. A letter lacks its content if the record came out of a
// store's cache, and must not return as a tombstone then. It returns nil if it has set the Err.
func (r *redrive) streamsRecord(ctx context.Context, from *kgo.Record, letter *Letter) (*kgo.Record, error) {
	original, err := r.source(ctx, letter)
	if err != nil && !errors.Is(err, kerr.TopicAuthorizationFailed) {
		return nil, err
	}
	switch isEmpty := from.Key == nil && from.Value == nil; {
	case original != nil && bytes.Equal(original.Key, from.Key) && bytes.Equal(original.Value, from.Value),
		original != nil && isEmpty && original.Timestamp.Equal(from.Timestamp):
		letter.Key = string(original.Key)
		return original, nil
	case !isEmpty:
		return from, nil
	}
	letter.Err = errors.New("it has no copy of its record, and the record is gone or may not be read")
	return nil, nil
}

// source returns the record at the place that a letter names, or nil if it is gone.
func (r *redrive) source(ctx context.Context, letter *Letter) (*kgo.Record, error) {
	return r.recordAt(ctx, letter.Topic, letter.Partition, letter.Offset)
}

func (r *redrive) recordAt(ctx context.Context, topic string, partition int32, offset int64) (
	found *kgo.Record, err error) {
	err = r.client.persist(ctx, func(ctx context.Context) (err error) {
		found, err = r.picker.At(ctx, topic, partition, offset)
		return fault.WithRemedy(err)
	})
	return found, err
}

// learnTopic returns the number of partitions of a topic that gets letters back.
func (r *redrive) learnTopic(ctx context.Context, topic string) (int, error) {
	if partitions := r.partitions[topic]; partitions > 0 {
		return partitions, nil
	}
	partitions, err := r.countPartitions(ctx, topic)
	if err != nil {
		return 0, err
	}
	if partitions == 0 {
		return 0, fault.Explain(topic, kerr.UnknownTopicOrPartition)
	}
	r.partitions[topic] = partitions
	const name = "max.message.bytes"
	// Without the right to read it, the client's own limit applies.
	var settings map[string]string
	err = r.client.persist(ctx, func(ctx context.Context) (err error) {
		settings, err = topicSettings(ctx, r.client.producer, topic, name, "cleanup.policy")
		return err
	})
	if errors.Is(err, kerr.TopicAuthorizationFailed) {
		r.note("without DESCRIBE_CONFIGS on %s it is unknown whether the topic is compacted, "+
			"so its records return even if their keys have newer values", topic)
	} else if err != nil {
		return 0, fmt.Errorf("%s: %w", topic, err)
	} else {
		r.compacted[topic] = strings.Contains(settings["cleanup.policy"], "compact")
	}
	if limit, err := strconv.ParseInt(settings[name], 10, 32); err == nil {
		r.limits.Store(topic, int32(limit))
	}
	return partitions, r.checkOthers(ctx, topic)
}

// batchLimit returns the size of the largest batch for a topic. A letter can be larger than the
// client's own limit, because another client has written its record.
func (r *redrive) batchLimit(topic string) int32 {
	if limit, ok := r.limits.Load(topic); ok {
		return limit.(int32)
	}
	return r.client.producer.OptValue(kgo.ProducerBatchMaxBytesFn).(func(string) int32)(topic)
}
