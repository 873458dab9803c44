package declare

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/internal/client/fault"
	"github.com/troupe-broker/troupe/internal/protocol"
)

// cluster sends the requests of a run.
type cluster struct{ kafka *kgo.Client }

var nouns = map[kmsg.ConfigResourceType]string{
	kmsg.ConfigResourceTypeGroupConfig: "group",
	kmsg.ConfigResourceTypeTopic:       "topic",
	kmsg.ConfigResourceTypeBroker:      "node",
}

func isForbidden(err error) bool {
	return fault.IsOneOf(err, kerr.TopicAuthorizationFailed, kerr.GroupAuthorizationFailed,
		kerr.ClusterAuthorizationFailed)
}

// explain names the resource of a request in its error, and the right if that is missing.
func explain(err error, right, noun, name string) error {
	switch {
	case err == nil:
		return nil
	case noun == "group" && errors.Is(err, kerr.TopicAuthorizationFailed):
		// The broker's message names the topic.
	case isForbidden(err):
		return refuse(err, "the user needs the right %s on the %s %s: add an ACL", right, noun, name)
	}
	return fmt.Errorf("%s %s: %w", noun, name, err)
}

// createTopic returns the topic with the broker's defaults filled in.
func (c cluster) createTopic(ctx context.Context, t *topic, validates bool) (topic, error) {
	wanted := kmsg.CreateTopicsRequestTopic{Topic: t.name, NumPartitions: cmp.Or(t.partitions, -1),
		ReplicationFactor: cmp.Or(t.replicas, -1)}
	for _, name := range t.settings.names() {
		wanted.Configs = append(wanted.Configs,
			kmsg.CreateTopicsRequestTopicConfig{Name: name, Value: new(t.settings[name])})
	}
	request := kmsg.NewPtrCreateTopicsRequest()
	request.Topics = append(request.Topics, wanted)
	request.ValidateOnly = validates
	made := topic{name: t.name, settings: settings{}}
	response, err := request.RequestWith(ctx, c.kafka)
	for i := 0; err == nil && i < len(response.Topics); i++ {
		r := response.Topics[i]
		err = fault.OfResponse(r.ErrorCode, r.ErrorMessage)
		if hidden := kerr.ErrorForCode(r.ConfigErrorCode); err == nil && hidden != nil {
			return made, explain(hidden, "DESCRIBE_CONFIGS", "topic", t.name)
		}
		made.partitions = r.NumPartitions
		made.replicas = r.ReplicationFactor
		for _, s := range r.Configs {
			made.settings[s.Name] = *cmp.Or(s.Value, new(""))
		}
	}
	return made, explain(err, "CREATE", "topic", t.name)
}

// alter sends nothing for an empty alteration.
func (c cluster) alter(ctx context.Context, a alteration, validates bool) error {
	type change = kmsg.IncrementalAlterConfigsRequestResourceConfig
	resource := kmsg.IncrementalAlterConfigsRequestResource{ResourceType: a.kind, ResourceName: a.name}
	for _, name := range a.set.names() {
		resource.Configs = append(resource.Configs, change{Name: name, Value: new(a.set[name])})
	}
	for _, name := range a.unset {
		resource.Configs = append(resource.Configs, change{Name: name, Op: kmsg.IncrementalAlterConfigOpDelete})
	}
	if len(resource.Configs) == 0 {
		return nil
	}
	request := &kmsg.IncrementalAlterConfigsRequest{ValidateOnly: validates}
	request.Resources = append(request.Resources, resource)
	response, err := request.RequestWith(ctx, c.kafka)
	for i := 0; err == nil && i < len(response.Resources); i++ {
		err = fault.OfResponse(response.Resources[i].ErrorCode, response.Resources[i].ErrorMessage)
	}
	return explain(err, "ALTER_CONFIGS", nouns[a.kind], a.name)
}

// subscribe starts the group at the beginning of each partition in which it has no state. One
// partition stands for the whole topic. For one that does not exist, the broker only checks rights.
func (c cluster) subscribe(ctx context.Context, name string, validates bool) error {
	first := kmsg.AlterShareGroupOffsetsRequestTopicPartition{StartOffset: protocol.QueueStartIfNew}
	if validates {
		first.Partition = -1
	}
	request := &kmsg.AlterShareGroupOffsetsRequest{GroupID: name, Topics: []kmsg.AlterShareGroupOffsetsRequestTopic{
		{Topic: name, Partitions: []kmsg.AlterShareGroupOffsetsRequestTopicPartition{first}}}}
	response, err := request.RequestWith(ctx, c.kafka)
	if err == nil {
		err = fault.OfResponse(response.ErrorCode, response.ErrorMessage)
	}
	if err != nil {
		return explain(err, "READ", "group", name)
	}
	for _, t := range response.Topics {
		for _, p := range t.Partitions {
			err = fault.OfResponse(p.ErrorCode, p.ErrorMessage)
		}
	}
	if validates && errors.Is(err, kerr.UnknownTopicOrPartition) {
		return nil
	}
	return explain(err, "READ", "topic", name)
}
