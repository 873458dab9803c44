package declare

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/internal/client/fault"
	"github.com/troupe-broker/troupe/internal/protocol"
)

// facts are the parts of a queue that exist.
type facts struct {
	// topic has the values that it would get, if it does not exist.
	topic, letters topic
	// records counts the offsets in the topic. It is 0 if the group is subscribed.
	records     int64
	groupExists bool
	// reads are the topics in which the group has state.
	reads []string
	// own are those of the group's settings in force that do not come from the broker.
	own, inForce settings
}

func (f *facts) isSubscribed() bool { return f.topic.exists && slices.Contains(f.reads, f.topic.name) }

// isConfigured reports whether an earlier run has set the group's settings. One that is missing has
// then been removed on purpose.
func (f *facts) isConfigured() bool { return f.groupExists && IsQueue(f.own) }

// IsQueue reports whether a group's own settings have the marks of [Queue]. A single one may have
// been set by hand.
func IsQueue(own map[string]string) bool {
	marks := []string{protocol.QueueKeepAlive, protocol.QueueHoldsRetention, protocol.QueueTTLFrom}
	return len(slices.DeleteFunc(marks, func(name string) bool { return own[name] == "" })) > 1
}

func (c cluster) readFacts(ctx context.Context, name string, spec Spec) (f *facts, err error) {
	f = &facts{}
	f.topic, err = c.readTopic(ctx, name)
	if err != nil {
		return nil, err
	}
	if err := c.readGroup(ctx, f); err != nil {
		return nil, err
	}
	if !f.topic.exists {
		f.topic, err = c.createTopic(ctx, spec.newTopic(name), true)
	} else if !f.isSubscribed() {
		f.records, err = c.countRecords(ctx, name)
	}
	if err != nil {
		return nil, err
	}
	letters, err := c.letterTopicName(ctx, f, spec)
	if err == nil && letters != "" {
		f.letters, err = c.readTopic(ctx, letters)
	}
	return f, err
}

func (c cluster) readGroup(ctx context.Context, f *facts) (err error) {
	name := f.topic.name
	f.inForce, f.own, err = c.readSettings(ctx, kmsg.ConfigResourceTypeGroupConfig, name)
	if err != nil && !errors.Is(err, kerr.InvalidRequest) { // Kafka 3 has no settings of groups
		return err
	}
	if f.inForce[protocol.QueueHoldsRetention] == "" {
		return refuse(kerr.UnsupportedVersion, "creating a queue needs Troupe: this is Kafka, which lacks %s",
			protocol.QueueHoldsRetention)
	}
	described, err := (&kmsg.ShareGroupDescribeRequest{GroupIDs: []string{name}}).RequestWith(ctx, c.kafka)
	for i := 0; err == nil && i < len(described.Groups); i++ {
		err = fault.OfResponse(described.Groups[i].ErrorCode, described.Groups[i].ErrorMessage)
	}
	switch {
	case err == nil:
	case !errors.Is(err, kerr.GroupIDNotFound):
		return explain(err, "DESCRIBE", "group", name)
	case strings.Contains(err.Error(), "is not a share group"): // a missing group has the same code
		return refuse(kerr.InconsistentGroupProtocol,
			"there is a consumer group or streams group named %s: choose another name, or delete that group", name)
	default:
		return nil
	}
	f.groupExists = true
	request := kmsg.NewPtrDescribeShareGroupOffsetsRequest()
	request.Groups = []kmsg.DescribeShareGroupOffsetsRequestGroup{{GroupID: name}}
	offsets, err := request.RequestWith(ctx, c.kafka)
	for i := 0; err == nil && i < len(offsets.Groups); i++ {
		err = fault.OfResponse(offsets.Groups[i].ErrorCode, offsets.Groups[i].ErrorMessage)
		for _, t := range offsets.Groups[i].Topics {
			f.reads = append(f.reads, t.Topic)
		}
	}
	return explain(err, "DESCRIBE", "group", name)
}

// readTopic does not create the topic, and uses no cached metadata.
func (c cluster) readTopic(ctx context.Context, name string) (topic, error) {
	t := topic{name: name}
	request := &kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{{Topic: &name}}}
	response, err := request.RequestWith(ctx, c.kafka)
	for i := 0; err == nil && i < len(response.Topics); i++ {
		err = kerr.ErrorForCode(response.Topics[i].ErrorCode)
		t.id = topicID(response.Topics[i].TopicID)
		for _, p := range response.Topics[i].Partitions {
			replicas := int16(len(p.Replicas)) // a partition that moves has more
			t.replicas = min(cmp.Or(t.replicas, replicas), replicas)
			t.partitions++
		}
	}
	if errors.Is(err, kerr.UnknownTopicOrPartition) {
		return t, nil
	}
	if errors.Is(err, kerr.InvalidTopicException) {
		err = fault.WithRemedy(err)
	}
	if err != nil {
		return t, explain(err, "DESCRIBE", "topic", name)
	}
	t.exists = true
	t.settings, _, err = c.readSettings(ctx, kmsg.ConfigResourceTypeTopic, name)
	return t, err
}

func (c cluster) readSettings(ctx context.Context, kind kmsg.ConfigResourceType, name string) (
	inForce, ofGroup settings, err error,
) {
	inForce, ofGroup = settings{}, settings{}
	request := kmsg.NewPtrDescribeConfigsRequest()
	request.Resources = []kmsg.DescribeConfigsRequestResource{{ResourceType: kind, ResourceName: name}}
	response, err := request.RequestWith(ctx, c.kafka)
	for i := 0; err == nil && i < len(response.Resources); i++ {
		r := response.Resources[i]
		err = fault.OfResponse(r.ErrorCode, r.ErrorMessage)
		for _, s := range r.Configs {
			inForce[s.Name] = *cmp.Or(s.Value, new(""))
			if s.Source == kmsg.ConfigSourceGroupConfig {
				ofGroup[s.Name] = inForce[s.Name]
			}
		}
	}
	return inForce, ofGroup, explain(err, "DESCRIBE_CONFIGS", nouns[kind], name)
}

func (c cluster) countRecords(ctx context.Context, name string) (records int64, err error) {
	admin := kadm.NewClient(c.kafka)
	starts, startsErr := admin.ListStartOffsets(ctx, name)
	ends, endsErr := admin.ListEndOffsets(ctx, name)
	for partition, end := range ends[name] {
		records += end.Offset - starts[name][partition].Offset
	}
	return records, explain(cmp.Or(startsErr, endsErr, starts.Error(), ends.Error()), "DESCRIBE", "topic", name)
}

// letterTopicName returns the dead-letter topic that the group will have; empty if an operator has
// removed it.
func (c cluster) letterTopicName(ctx context.Context, f *facts, spec Spec) (string, error) {
	own, hasOwn := f.own[letterTopicSetting]
	wanted := strings.TrimSpace(spec.Settings[letterTopicSetting])
	switch {
	case f.isConfigured(), hasOwn && (f.groupExists || wanted == ""):
		return own, nil
	case wanted != "":
		return wanted, nil
	}
	nodes, err := (&kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{}}).RequestWith(ctx, c.kafka)
	if err != nil {
		return "", err
	}
	// If the user may not read the prefix and the usual one is wrong, the broker's refusal names it.
	var broker settings
	for _, node := range nodes.Brokers {
		broker, _, err = c.readSettings(ctx, kmsg.ConfigResourceTypeBroker, fmt.Sprint(node.NodeID))
		if err == nil || isForbidden(err) {
			break
		}
	}
	return cmp.Or(broker["errors.deadletterqueue.topic.name.prefix"], "dlq.") + f.topic.name, nil
}
