package image

import (
	"strconv"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
)

// NewShareStateTopic returns the topic for the state of share groups as a node with these layers
// creates it.
func (i *Image) NewShareStateTopic(l setting.Layers) message.NewTopic {
	replication := min(l.Number("share.coordinator.state.topic.replication.factor"), max(1, int64(i.UncordonedCount())))
	inSync := min(l.Number("share.coordinator.state.topic.min.isr"), replication)
	return message.NewTopic{Name: message.ShareStateTopic, Partitions: int32(l.Number("share.coordinator.state.topic.num.partitions")),
		ReplicationFactor: int16(replication),
		Configs: []message.ConfigEntry{
			{Name: "cleanup.policy", Value: new("compact")},
			{Name: "segment.bytes", Value: new(strconv.FormatInt(l.Number("offsets.topic.segment.bytes"), 10))},
			{Name: "unclean.leader.election.enable", Value: new("false")},
			{Name: "min.insync.replicas", Value: new(strconv.FormatInt(inSync, 10))},
		}}
}

// Share returns a share group's settings for the delivery of records on the node with these layers.
func (i *Image) Share(group string, l setting.Layers) setting.Share {
	return setting.ShareFrom(group, i.Config(message.ResourceGroup, group), l)
}
