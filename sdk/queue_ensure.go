package sdk

import (
	"context"
	"fmt"
	"strings"

	"github.com/troupe-broker/troupe/internal/client/declare"
)

// EnsureQueue does what "troupe queue create" does, and returns the queue. It creates the topic, a
// share group of the same name, and the dead-letter topic "dlq." + name. The group retries with a
// backoff, has priorities and delays, and keeps unfinished jobs from retention. It needs Troupe.
//
// Like Ensure, it overwrites nothing, and its error wraps ErrTopicDiffers if the topic differs.
func (t *Topic[V]) EnsureQueue(ctx context.Context, spec TopicSpec) (*Queue[V], error) {
	err := t.client.persist(ctx, func(ctx context.Context) error {
		result, err := declare.Queue(ctx, t.client.producer, t.name,
			declare.Spec{Partitions: spec.Partitions, Replicas: spec.Replicas, TopicSettings: spec.Settings})
		if err == nil && len(result.Differences) > 0 {
			return fmt.Errorf("%w: %s", ErrTopicDiffers, strings.Join(result.Differences, "; "))
		}
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("queue %s: %w", t.name, err)
	}
	return t.Queue(t.name), nil
}
