package sdk

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/internal/client/fault"
)

// TopicSpec is what a topic must have. A zero field leaves the choice to the broker.
type TopicSpec struct {
	Partitions int32
	Replicas   int16
	// Settings has settings of the topic, such as "cleanup.policy".
	Settings map[string]string
}

// ErrTopicDiffers is wrapped by the error of Ensure for a topic that exists and is not as required.
var ErrTopicDiffers = errors.New("the topic exists and differs")

// Ensure creates the topic unless it exists. Several programs can call it at once. It never changes
// a topic, because more partitions would move keys and a shorter retention would delete records. If
// the topic differs, the error lists the differences and wraps ErrTopicDiffers.
//
// During an outage it waits until ctx ends or delivery.timeout.ms has passed.
func (t *Topic[V]) Ensure(ctx context.Context, spec TopicSpec) error {
	if spec.Partitions < 0 || spec.Replicas < 0 {
		return fmt.Errorf("%s: a topic cannot have %d partitions with %d replicas", t.name, spec.Partitions, spec.Replicas)
	}
	err := t.client.persist(ctx, func(ctx context.Context) error {
		partitions, err := t.client.describeTopic(ctx, t.name)
		if errors.Is(err, kerr.UnknownTopicOrPartition) {
			if err := t.client.createTopic(ctx, t.name, spec); err != nil {
				return err
			}
			partitions, err = t.client.describeTopic(ctx, t.name)
		}
		if err != nil {
			return err
		}
		return t.client.compareTopic(ctx, t.name, partitions, spec)
	})
	if err != nil {
		return fmt.Errorf("%s: %w", t.name, err)
	}
	return nil
}

// persist repeats requests until they succeed, no wait can cure their error, or a context of
// Client.bound ends.
func (c *Client) persist(ctx context.Context, try func(context.Context) error) error {
	ctx, cancel := c.bound(ctx)
	defer cancel()
	var trouble error
	for failures := 1; ; failures++ {
		err := try(ctx)
		_, answered := errors.AsType[*kerr.Error](err)
		if err == nil || fault.Incurable(err) || errors.Is(err, ErrTopicDiffers) || answered && !kerr.IsRetriable(err) {
			return err
		}
		if ctx.Err() == nil {
			trouble = err
		}
		if !requestBackoff.Wait(ctx, failures) {
			return gaveUp(ctx, trouble)
		}
	}
}

// describeTopic returns the partitions of a topic. It does not create the topic.
func (c *Client) describeTopic(ctx context.Context, name string) ([]kmsg.MetadataResponseTopicPartition, error) {
	request := kmsg.NewPtrMetadataRequest()
	request.Topics = []kmsg.MetadataRequestTopic{{Topic: &name}}
	response, err := request.RequestWith(ctx, c.producer)
	if err != nil {
		return nil, fault.WithRemedy(err)
	}
	if len(response.Topics) != 1 {
		return nil, kerr.UnknownServerError
	}
	if err := kerr.ErrorForCode(response.Topics[0].ErrorCode); errors.Is(err, kerr.TopicAuthorizationFailed) {
		return nil, fmt.Errorf("the user needs the right to describe the topic: add an ACL (%w)", err)
	} else if err != nil {
		return nil, fault.WithRemedy(err)
	}
	if len(response.Topics[0].Partitions) == 0 {
		return nil, kerr.LeaderNotAvailable
	}
	return response.Topics[0].Partitions, nil
}

// createTopic creates a topic. It is no error if another program was faster.
func (c *Client) createTopic(ctx context.Context, name string, spec TopicSpec) error {
	topic := kmsg.NewCreateTopicsRequestTopic()
	topic.Topic = name
	topic.NumPartitions = cmp.Or(spec.Partitions, -1)
	topic.ReplicationFactor = cmp.Or(spec.Replicas, -1)
	for setting, value := range spec.Settings {
		topic.Configs = append(topic.Configs, kmsg.CreateTopicsRequestTopicConfig{Name: setting, Value: &value})
	}
	request := kmsg.NewPtrCreateTopicsRequest()
	request.Topics = append(request.Topics, topic)
	response, err := request.RequestWith(ctx, c.producer)
	if err != nil {
		return fault.WithRemedy(err)
	}
	for _, result := range response.Topics {
		err := kerr.ErrorForCode(result.ErrorCode)
		switch {
		case err == nil || errors.Is(err, kerr.TopicAlreadyExists):
		case errors.Is(err, kerr.TopicAuthorizationFailed):
			return fmt.Errorf("the user needs the right to create the topic: add an ACL (%w)", err)
		case result.ErrorMessage != nil:
			return fmt.Errorf("the topic cannot be created: %s (%w)", *result.ErrorMessage, err)
		default:
			return fmt.Errorf("the topic cannot be created: %w", err)
		}
	}
	return nil
}

// topicSettings returns the values that apply to a topic. The map is nil if there is no response.
func topicSettings(ctx context.Context, kafka *kgo.Client, topic string, names ...string) (map[string]string, error) {
	request := kmsg.NewPtrDescribeConfigsRequest()
	request.Resources = []kmsg.DescribeConfigsRequestResource{
		{ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: topic, ConfigNames: names},
	}
	response, err := request.RequestWith(ctx, kafka)
	if err != nil {
		return nil, fault.WithRemedy(err)
	}
	values := map[string]string{}
	for _, resource := range response.Resources {
		err := kerr.ErrorForCode(resource.ErrorCode)
		if errors.Is(err, kerr.TopicAuthorizationFailed) {
			return values, fmt.Errorf("the user needs the right DescribeConfigs on the topic: add an ACL (%w)", err)
		}
		if err != nil {
			return values, err
		}
		for _, setting := range resource.Configs {
			if setting.Value != nil {
				values[setting.Name] = *setting.Value
			}
		}
	}
	return values, nil
}

// compareTopic returns an error that lists how a topic differs from spec.
func (c *Client) compareTopic(ctx context.Context, name string, partitions []kmsg.MetadataResponseTopicPartition, spec TopicSpec) error {
	var differences []string
	if spec.Partitions != 0 && len(partitions) != int(spec.Partitions) {
		differences = append(differences, fmt.Sprintf("it has %d partitions instead of %d", len(partitions), spec.Partitions))
	}
	replicas := len(partitions[0].Replicas)
	for _, p := range partitions { // a partition that moves has more for a while
		replicas = min(replicas, len(p.Replicas))
	}
	if spec.Replicas != 0 && replicas != int(spec.Replicas) {
		differences = append(differences, fmt.Sprintf("it has %d replicas instead of %d", replicas, spec.Replicas))
	}
	if names := slices.Sorted(maps.Keys(spec.Settings)); len(names) > 0 {
		values, err := topicSettings(ctx, c.producer, name, names...)
		if err != nil {
			return err
		}
		for _, setting := range names {
			value, known := values[setting]
			if !known {
				differences = append(differences, "it has no setting "+setting)
			} else if !sameSetting(value, spec.Settings[setting]) {
				differences = append(differences, fmt.Sprintf("%s is %q instead of %q", setting, value, spec.Settings[setting]))
			}
		}
	}
	if differences != nil {
		return fmt.Errorf("%w: %s", ErrTopicDiffers, strings.Join(differences, "; "))
	}
	return nil
}

// sameSetting reports whether two values are equal but for the way in which brokers write numbers,
// booleans and lists.
func sameSetting(a, b string) bool {
	items := func(value string) []string {
		all := strings.Fields(strings.ToLower(strings.ReplaceAll(value, ",", " ")))
		for i, item := range all {
			if strings.Contains(item, ".") {
				all[i] = strings.TrimSuffix(strings.TrimRight(item, "0"), ".")
			}
		}
		return slices.Sorted(slices.Values(all))
	}
	return slices.Equal(items(a), items(b))
}
