package task

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"sync"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/sdk"
	"github.com/troupe-broker/troupe/sdk/connect/internal/state"
	"github.com/troupe-broker/troupe/sdk/text"
)

const (
	// usualBatchBytes is the limit of a topic whose settings the user may not see.
	usualBatchBytes = 1_000_012
	batchBytesMin   = 512
	batchBytesMax   = 96 << 20
	// batchOverhead and headerOverhead are at least the bytes that framing adds.
	batchOverhead  = 128
	headerOverhead = 10
)

// topicLimits creates the topics that a run writes, and knows their max.message.bytes.
type topicLimits struct {
	cluster *state.Cluster
	// bytes has an int32 for each topic.
	bytes sync.Map
	// compacted has the topics that need keys.
	compacted sync.Map
}

// prepare creates a topic if it is missing, and returns its limit.
func (l *topicLimits) prepare(ctx context.Context, topic string, spec sdk.TopicSpec) (int32, error) {
	if limit, isKnown := l.bytes.Load(topic); isKnown {
		return limit.(int32), nil
	}
	ctx, cancel := context.WithTimeout(ctx, state.TransactionTimeout)
	defer cancel()
	if err := l.cluster.CreateTopic(ctx, topic, spec); err != nil {
		return 0, err
	}
	limit, err := l.describe(ctx, topic)
	if err == nil {
		l.bytes.Store(topic, limit)
	}
	return limit, err
}

func (l *topicLimits) describe(ctx context.Context, topic string) (int32, error) {
	described, err := l.cluster.Admin.DescribeTopicConfigs(ctx, topic)
	if ctx.Err() != nil {
		return 0, fmt.Errorf("%s: %w", topic, err)
	}
	limit := int32(usualBatchBytes)
	for _, resource := range described {
		for _, setting := range resource.Configs {
			if n, err := strconv.Atoi(setting.MaybeValue()); setting.Key == "max.message.bytes" && err == nil {
				limit = int32(min(max(n, batchBytesMin), batchBytesMax))
			}
			if setting.Key == "cleanup.policy" && strings.Contains(setting.MaybeValue(), "compact") {
				l.compacted.Store(topic, true)
			}
		}
	}
	return limit, nil
}

// batchBytes returns the most bytes of a batch for a topic.
func (l *topicLimits) batchBytes(topic string) int32 {
	if limit, isKnown := l.bytes.Load(topic); isKnown {
		return limit.(int32)
	}
	return usualBatchBytes
}

// sizeOf returns at least the bytes of a batch with only this record.
func sizeOf(r *kgo.Record) int {
	size := batchOverhead + len(r.Key) + len(r.Value)
	for _, h := range r.Headers {
		size += headerOverhead + len(h.Key) + len(h.Value)
	}
	return size
}

func tooLarge(r *kgo.Record, limit int32) error {
	if limit == usualBatchBytes {
		return fmt.Errorf("it has %s bytes: let the worker describe the settings of %s, and raise its max.message.bytes if need be",
			text.Count(sizeOf(r)), r.Topic)
	}
	if limit == batchBytesMax {
		return fmt.Errorf("it has %s bytes, and a connector writes at most %s", text.Count(sizeOf(r)), text.Count(limit))
	}
	return fmt.Errorf("it has %s bytes, and %s takes %s: raise the topic's max.message.bytes", text.Count(sizeOf(r)), r.Topic,
		text.Count(limit))
}
