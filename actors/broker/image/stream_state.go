package image

import (
	"strconv"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
)

const streamStatePartitions = 16

// NewStreamStateTopic returns the topic for the state of streams as a node creates it. It has the
// settings of the topic for groups.
func (i *Image) NewStreamStateTopic(node message.NodeID) message.NewTopic {
	l := i.Layers(node, setting.Values{})
	compact, segment := "compact", strconv.FormatInt(l.Number("offsets.topic.segment.bytes"), 10)
	return message.NewTopic{Name: message.StreamStateTopic, Partitions: streamStatePartitions,
		ReplicationFactor: int16(min(l.Number("offsets.topic.replication.factor"), max(1, int64(i.UncordonedCount())))),
		Configs:           []message.ConfigEntry{{Name: "cleanup.policy", Value: &compact}, {Name: "segment.bytes", Value: &segment}}}
}
