package task

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"sync"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/apps/connect/worker/state"
	"github.com/troupe-broker/troupe/internal/client/link"
	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/sdk"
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

// topicLimits creates the topics that a run writes, and knows what they take.
type topicLimits struct {
	cluster *state.Cluster
	// known has a topicLimit for each topic.
	known sync.Map
}

// topicLimit is what the settings of a topic demand of a record.
type topicLimit struct {
	bytes       int32
	isCompacted bool
}

// prepare creates a topic if it is missing, and returns its limit.
func (l *topicLimits) prepare(ctx context.Context, topic string, specOf func(topic string) sdk.TopicSpec) (topicLimit, error) {
	if limit, isKnown := l.known.Load(topic); isKnown {
		return limit.(topicLimit), nil
	}
	ctx, cancel := context.WithTimeout(ctx, state.TransactionTimeout)
	defer cancel()
	if err := l.cluster.CreateTopic(ctx, topic, specOf(topic)); err != nil {
		return topicLimit{}, err
	}
	limit, err := l.describe(ctx, topic)
	if err != nil && ctx.Err() != nil { // otherwise the usual limit does, until it refuses a record
		return limit, err
	}
	l.known.Store(topic, limit)
	return limit, nil
}

// confirm returns errReopen if a topic has another limit by now. A producer keeps its first one.
func (l *topicLimits) confirm(ctx context.Context, topic string, known topicLimit) error {
	ctx, cancel := context.WithTimeout(ctx, state.TransactionTimeout)
	defer cancel()
	limit, err := l.describe(ctx, topic)
	if err == nil && limit != known {
		return fmt.Errorf("the settings of %s have changed, so %w", topic, errReopen)
	}
	return err
}

// describe returns the usual limit with an error, and to a user who may not see the settings.
func (l *topicLimits) describe(ctx context.Context, topic string) (topicLimit, error) {
	limit := topicLimit{bytes: usualBatchBytes}
	described, err := l.cluster.Admin.DescribeTopicConfigs(ctx, topic)
	for _, resource := range described {
		err = cmp.Or(err, resource.Err)
		for _, setting := range resource.Configs {
			if n, err := strconv.Atoi(setting.MaybeValue()); setting.Key == "max.message.bytes" && err == nil {
				limit.bytes = int32(min(max(n, batchBytesMin), batchBytesMax))
			}
			if setting.Key == "cleanup.policy" {
				limit.isCompacted = strings.Contains(setting.MaybeValue(), "compact")
			}
		}
	}
	if err != nil && !errors.Is(err, kerr.TopicAuthorizationFailed) {
		return limit, fmt.Errorf("the settings of %s: %w", topic, err)
	}
	return limit, nil
}

// batchBytes returns the most bytes of a batch for a topic.
func (l *topicLimits) batchBytes(topic string) int32 {
	if limit, isKnown := l.known.Load(topic); isKnown {
		return limit.(topicLimit).bytes
	}
	return usualBatchBytes
}

// check returns the reason for which the topic would refuse a record.
func (l topicLimit) check(r *kgo.Record) error {
	if sizeOf(r) > int(l.bytes) {
		return tooLarge(r, l.bytes)
	}
	if r.Key == nil && l.isCompacted {
		return fmt.Errorf("it has no key, and %s is compacted", r.Topic)
	}
	return nil
}

// sizeOf returns at least the bytes of a batch with only this record.
func sizeOf(r *kgo.Record) int { return batchOverhead + link.BytesOf(r, headerOverhead) }

// sizeError is the error for a record above the limit of its topic.
type sizeError struct {
	topic string
	bytes int
	limit int32
}

func tooLarge(r *kgo.Record, limit int32) error { return sizeError{r.Topic, sizeOf(r), limit} }

func (e sizeError) Error() string {
	size := "it has " + text.Count(e.bytes) + " bytes"
	if e.bytes > batchBytesMax {
		return size + ", and a connector writes at most " + text.Count(batchBytesMax)
	}
	if e.limit == usualBatchBytes {
		return size + ": let the worker describe the settings of " + e.topic + ", and raise its max.message.bytes if need be"
	}
	return fmt.Sprintf("%s, and %s takes %s: raise the topic's max.message.bytes", size, e.topic, text.Count(e.limit))
}
