package offsets

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe-broker/troupe/internal/client/delay"
	"github.com/troupe-broker/troupe/internal/protocol"
)

const (
	// deletionPatience is how long a deletion waits for new leaders.
	deletionPatience = 30 * time.Second
	// attemptTimeout is how long one leader may take.
	attemptTimeout = 5 * time.Second
)

// DeleteBefore deletes the records before offsets, and returns a result for every partition. If a
// leader does not answer, it tries again, at the next leader if there is one.
func DeleteBefore(ctx context.Context, a *kadm.Client, before kadm.Offsets) kadm.DeleteRecordsResponses {
	ctx, cancel := context.WithTimeout(ctx, deletionPatience)
	defer cancel()
	results := kadm.DeleteRecordsResponses{}
	for topic := range before {
		results[topic] = map[int32]kadm.DeleteRecordsResponse{}
	}
	for {
		before = tryDeletion(ctx, a, before, results)
		if len(before) == 0 {
			return results
		}
		if !delay.For(ctx, 250*time.Millisecond) {
			return results
		}
	}
}

// PreviewDeletion returns the results of [DeleteBefore] as far as the topics' settings decide them.
// It deletes nothing, and checks no rights.
func PreviewDeletion(ctx context.Context, a *kadm.Client, before kadm.Offsets) kadm.DeleteRecordsResponses {
	results := kadm.DeleteRecordsResponses{}
	for topic, partitions := range before {
		var refusal error
		settings := TopicSettings(ctx, a, topic)
		policy := settings["cleanup.policy"]
		isOnlyCompacted := strings.Contains(policy, "compact") && !strings.Contains(policy, "delete")
		if isOnlyCompacted || protocol.WhyProtected(topic, settings) != "" {
			refusal = kerr.PolicyViolation
		}
		results[topic] = map[int32]kadm.DeleteRecordsResponse{}
		for p, o := range partitions {
			results[topic][p] = kadm.DeleteRecordsResponse{Topic: topic, Partition: p, LowWatermark: o.At, Err: refusal}
		}
	}
	return results
}

// TopicSettings returns the settings in force, which explain a refused deletion. It returns none if
// they cannot be read.
func TopicSettings(ctx context.Context, a *kadm.Client, topic string) map[string]string {
	settings := map[string]string{}
	described, _ := a.DescribeTopicConfigs(ctx, topic)
	for _, r := range described {
		for _, s := range r.Configs {
			settings[s.Key] = s.MaybeValue()
		}
	}
	return settings
}

// tryDeletion stores the results of one attempt, and returns the offsets that are worth another.
func tryDeletion(ctx context.Context, a *kadm.Client, before kadm.Offsets, results kadm.DeleteRecordsResponses) (again kadm.Offsets) {
	ctx, cancel := context.WithTimeout(ctx, attemptTimeout)
	defer cancel()
	deleted, err := a.DeleteRecords(ctx, before)
	if shards, ok := errors.AsType[*kadm.ShardErrors](err); ok && len(shards.Errs) > 0 {
		err = shards.Errs[0].Err
	}
	if errors.Is(err, context.DeadlineExceeded) {
		err = fmt.Errorf("the deletion waits for a replica or the object store, and can still take effect: %w", err)
	}
	before.Each(func(o kadm.Offset) {
		r, ok := deleted.Lookup(o.Topic, o.Partition)
		if !ok {
			r = kadm.DeleteRecordsResponse{Topic: o.Topic, Partition: o.Partition, LowWatermark: -1, Err: cmp.Or(err, ErrNotListed)}
		}
		results[o.Topic][o.Partition] = r
		// A topic that is missing could return as another one.
		code, isRefusal := errors.AsType[*kerr.Error](r.Err)
		if r.Err != nil && (!isRefusal || code.Retriable && code != kerr.UnknownTopicOrPartition) {
			again.Add(o)
		}
	})
	return again
}
