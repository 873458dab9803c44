package sdk

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/internal/client/delay"
	"github.com/troupe-broker/troupe/internal/client/fault"
	"github.com/troupe-broker/troupe/internal/client/share"
)

// queueDefaults make a share group read what a consumer group of this package reads. With the
// broker's defaults it would skip the jobs from before its first worker, and run aborted ones.
var queueDefaults = map[string]string{"share.auto.offset.reset": "earliest", "share.isolation.level": "read_committed"}

// releaseBackoff stands in for the backoff of a group that has none.
var releaseBackoff = delay.Backoff{Min: time.Second, Max: 8 * time.Second}

// queueGroup is a worker's knowledge of its group at its start.
type queueGroup struct {
	// settings are the group's own; nil if the user may not read them.
	settings map[string]string
	// wasPrepared is set if the group had values for queueDefaults, as after its first worker.
	wasPrepared bool
}

// releaseDelay returns how long a worker keeps a failed job. Without any backoff, an outage of a
// moment would use up the deliveries of many jobs.
func (g queueGroup) releaseDelay(deliveries int) time.Duration {
	limit, _ := strconv.Atoi(g.settings["share.delivery.count.limit"])
	if g.settings["share.retry.backoff.ms"] != "" || deliveries == limit {
		return 0
	}
	return releaseBackoff.After(deliveries)
}

// prepareQueue checks that the brokers have queues, and applies the settings of the log's group. It
// outlasts outages, and returns no error if ctx ends.
func (c *Client) prepareQueue(ctx context.Context, log *groupLog, settings map[string]string) (queueGroup, error) {
	for {
		var group queueGroup
		err := c.persist(ctx, func(ctx context.Context) (err error) {
			if err := share.CheckBroker(ctx, c.producer); err != nil {
				return err
			}
			group, err = c.configureQueue(ctx, log.group, settings)
			return err
		})
		_, timedOut := errors.AsType[timeoutError](err)
		refused := errors.Is(err, kerr.GroupAuthorizationFailed)
		switch {
		case ctx.Err() != nil:
			return group, nil
		case timedOut:
			log.warn("the worker cannot fetch jobs, and tries again", "err", err)
			continue
		case refused && len(settings) == 0:
			log.warn("the worker may not check its group's settings: without share.auto.offset.reset=earliest, a new group skips earlier jobs")
		case refused: // without the error, whose usual remedy is the right to read
			return group, errors.New("for the queue's Settings, the user needs the rights DescribeConfigs and " +
				"AlterConfigs on the group: add an ACL")
		case err != nil:
			return group, err
		}
		if group.settings != nil && group.settings["errors.deadletterqueue.topic.name"] == "" {
			log.warn("the group has no dead-letter topic, so failed jobs are dropped",
				"remedy", "use EnsureQueue or troupe queue create, or set errors.deadletterqueue.topic.name")
		}
		return group, nil
	}
}

// configureQueue applies settings and defaults. It returns the group also if the change is refused.
func (c *Client) configureQueue(ctx context.Context, name string, settings map[string]string) (queueGroup, error) {
	own, err := c.ownGroupSettings(ctx, name)
	if err != nil {
		return queueGroup{}, err
	}
	group := queueGroup{settings: maps.Clone(queueDefaults)}
	maps.Copy(group.settings, own)
	group.wasPrepared = len(group.settings) == len(own)
	maps.Copy(group.settings, settings)
	return group, c.alterGroup(ctx, name, own, group.settings)
}

// alterGroup changes the settings of a group that differ. It sends no change if none does.
func (c *Client) alterGroup(ctx context.Context, group string, own, wanted map[string]string) error {
	resource := kmsg.IncrementalAlterConfigsRequestResource{ResourceType: kmsg.ConfigResourceTypeGroupConfig, ResourceName: group}
	for _, name := range slices.Sorted(maps.Keys(wanted)) {
		if value, has := own[name]; !has || value != wanted[name] {
			resource.Configs = append(resource.Configs, kmsg.IncrementalAlterConfigsRequestResourceConfig{Name: name, Value: new(wanted[name])})
		}
	}
	if len(resource.Configs) == 0 {
		return nil
	}
	request := kmsg.NewPtrIncrementalAlterConfigsRequest()
	request.Resources = append(request.Resources, resource)
	response, err := request.RequestWith(ctx, c.producer)
	if err != nil {
		return err
	}
	if len(response.Resources) != 1 {
		return errIncompleteResponse
	}
	if err := fault.OfResponse(response.Resources[0].ErrorCode, response.Resources[0].ErrorMessage); err != nil {
		return fmt.Errorf("the group's settings cannot be changed: %w", err)
	}
	return nil
}

// ownGroupSettings returns the settings that a group does not take from the broker.
func (c *Client) ownGroupSettings(ctx context.Context, group string) (map[string]string, error) {
	request := kmsg.NewPtrDescribeConfigsRequest()
	request.Resources = []kmsg.DescribeConfigsRequestResource{{ResourceType: kmsg.ConfigResourceTypeGroupConfig, ResourceName: group}}
	response, err := request.RequestWith(ctx, c.producer)
	if err != nil {
		return nil, err
	}
	if len(response.Resources) != 1 {
		return nil, errIncompleteResponse
	}
	resource := response.Resources[0]
	own := map[string]string{}
	for _, setting := range resource.Configs {
		if setting.Source == kmsg.ConfigSourceGroupConfig && setting.Value != nil {
			own[setting.Name] = *setting.Value
		}
	}
	return own, fault.OfResponse(resource.ErrorCode, resource.ErrorMessage)
}
