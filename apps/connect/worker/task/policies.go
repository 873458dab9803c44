package task

import (
	"context"
	"errors"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe-broker/troupe/apps/connect/worker/plan"
	"github.com/troupe-broker/troupe/apps/connect/worker/state"
)

// policyAgeMax is how long a topic's cleanup.policy is taken as unchanged.
const policyAgeMax = 2 * time.Second

// cleanupPolicies looks up which topics are compacted, for a source.
type cleanupPolicies struct {
	limits *topicLimits
	plan   *plan.Plan
	// known has a knownPolicy for each topic.
	known sync.Map
}

type knownPolicy struct {
	isCompacted bool
	loaded      time.Time
}

func (c *cleanupPolicies) isCompacted(ctx context.Context, topic string) (bool, error) {
	stored, _ := c.known.Load(topic)
	if known, isKnown := stored.(knownPolicy); isKnown && time.Since(known.loaded) < policyAgeMax {
		return known.isCompacted, nil
	}
	ctx, cancel := context.WithTimeout(ctx, state.TransactionTimeout)
	defer cancel()
	limit, err := c.limits.describe(ctx, topic)
	if err != nil && !errors.Is(err, kerr.UnknownTopicOrPartition) && !errors.Is(err, kerr.InvalidTopicException) {
		return false, err
	}
	if limit.bytes == usualBatchBytes { // the topic is missing, or its settings are hidden
		limit.isCompacted = limit.isCompacted || strings.Contains(c.plan.TopicSpec(topic).Settings["cleanup.policy"], "compact")
	}
	c.known.Store(topic, knownPolicy{limit.isCompacted, time.Now()})
	return limit.isCompacted, nil
}
