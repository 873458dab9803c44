package metadata

import (
	"slices"
	"strconv"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
)

// keepsSchemas reports whether a topic with these overrides is _schemas and is only compacted. Any
// registry may be using it then, also another than Troupe's.
func (t *task) keepsSchemas(topic string, own image.Overrides) bool {
	if topic != message.SchemasTopic {
		return false
	}
	c := setting.TopicFrom(own, t.layers())
	return isOnlyCompacted(&c)
}

// checkSchemasGrowth refuses a second partition for _schemas.
func (t *task) checkSchemasGrowth(topic *image.Topic) message.Problem {
	if len(topic.Partitions) == 1 && t.keepsSchemas(topic.Name, t.image().Config(message.ResourceTopic, topic.Name)) {
		return refuse(message.InvalidPartitions, "A schema registry needs _schemas to have one partition.")
	}
	return message.Problem{}
}

// markLostSchemas notes that a restore or a failover may have lost the newest records of a topic,
// if it is _schemas. The record must follow those of the topic's other settings.
func (t *task) markLostSchemas(topic string) {
	if topic == message.SchemasTopic && t.image().Level() >= message.Level8 {
		of := message.Resource{Kind: message.ResourceTopic, Name: topic}
		now := strconv.FormatInt(t.Now.UnixMilli(), 10)
		t.collect(&message.ConfigRecord{Resource: of, Key: setting.RegistryLostAt, Value: &now})
	}
}

// stateTopics returns the topics that gain replicas when nodes join.
func (t *task) stateTopics() []stateTopic {
	if t.image().Config(message.ResourceTopic, message.SchemasTopic)[setting.RegistryState] != "true" {
		return coordinatorTopics
	}
	return append(slices.Clip(coordinatorTopics), stateTopic{message.SchemasTopic, "offsets.topic.replication.factor", minISRSetting})
}
