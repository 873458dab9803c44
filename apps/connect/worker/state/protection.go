package state

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/internal/protocol"
	"github.com/troupe-broker/troupe/sdk"
)

// protectTimeout is how long the protection of an existing topic may delay a worker's start.
const protectTimeout = 2 * time.Second

// createProtected creates a missing topic with deletion.protection, which needs no right to alter
// it. Kafka refuses the setting, and gets the topic without it.
func (c *Cluster) createProtected(ctx context.Context, name string, spec sdk.TopicSpec) error {
	protected := spec
	protected.Settings = maps.Clone(spec.Settings)
	protected.Settings[protocol.DeletionProtection] = "true"
	err := c.CreateTopic(ctx, name, protected)
	if code, ok := errors.AsType[*kerr.Error](err); ok && !code.Retriable && code != kerr.TopicAuthorizationFailed {
		return c.CreateTopic(ctx, name, spec)
	}
	return err
}

// protectExisting sets deletion.protection if the brokers know it, the user may, and the topic has
// no value of its own. A worker runs without it too, so errors are left to its next start.
func (c *Cluster) protectExisting(ctx context.Context, name string) {
	ctx, cancel := context.WithTimeout(ctx, protectTimeout)
	defer cancel()
	described, err := c.Admin.DescribeTopicConfigs(ctx, name)
	if err != nil || len(described) != 1 || !slices.ContainsFunc(described[0].Configs, func(s kadm.Config) bool {
		return s.Key == protocol.DeletionProtection && s.Source != kmsg.ConfigSourceDynamicTopicConfig
	}) {
		return
	}
	// An attempt without the right would be a denial in the audit log.
	q := kmsg.NewPtrMetadataRequest()
	q.Topics = []kmsg.MetadataRequestTopic{{Topic: &name}}
	q.IncludeTopicAuthorizedOperations = true
	r, err := q.RequestWith(ctx, c.Kafka)
	if err != nil || len(r.Topics) != 1 || r.Topics[0].AuthorizedOperations&(1<<kmsg.ACLOperationAlterConfigs) == 0 {
		return
	}
	protect := []kadm.AlterConfig{{Name: protocol.DeletionProtection, Value: new("true")}}
	_, _ = c.Admin.AlterTopicConfigs(ctx, protect, name)
}
