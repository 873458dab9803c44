package registry

import (
	"fmt"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/persistence/logview"
)

// topicDefaults are the settings that the topic gets unless it has its own.
var topicDefaults = [][2]string{{"durability", "fsync"}, {"max.message.bytes", "8388608"}, {"unclean.leader.election.enable", "false"}}

// topicRequired are the settings that the topic has while the registry uses it.
var topicRequired = [][2]string{{"cleanup.policy", "compact"}, {setting.RegistryState, "true"}}

func imageOf(c stage.Context) *image.Image {
	if img, _ := c.Published(message.BrokerAt(c.Self().Node)).(*image.Image); img != nil {
		return img
	}
	return image.Empty()
}

// logOf returns the view of the local replica; nil if its log is not open.
func logOf(c stage.Context, id message.PartitionID) logview.View {
	view, _ := c.Published(message.PartitionAt(c.Self().Node, id)).(logview.View)
	return view
}

func problemf(code message.Code, format string, args ...any) message.Problem {
	return message.Problem{Code: code, Message: fmt.Sprintf(format, args...)}
}

func noAnswerFrom(n message.NodeID) message.Problem {
	return problemf(message.LeaderNotAvailable, "node %d, the leader of the topic _schemas, does not respond", n)
}

var (
	notJoined  = problemf(message.LeaderNotAvailable, "this node is starting or stopping")
	noQuorum   = problemf(message.NotController, "the metadata quorum does not respond, so no leader of the topic _schemas is confirmed")
	newLeader  = problemf(message.NotLeaderOrFollower, "the leader of the topic _schemas is changing")
	noReplicas = problemf(message.NotEnoughReplicas, "too few replicas of the topic _schemas are in sync, or they are behind")
)

// hasJoined reports whether an image is that of a registered node. An earlier one is empty.
func hasJoined(c stage.Context, img *image.Image) bool { return img.Broker(c.Self().Node) != nil }

// isLasting reports whether only an operator can end a problem.
func isLasting(p message.Problem) bool { return p.Code == message.InvalidPartitions }

// checkTopic refuses a cluster or a topic that the registry cannot work with. The topic may be nil.
func checkTopic(t *image.Topic) message.Problem {
	if t != nil && len(t.Partitions) != 1 {
		return problemf(message.InvalidPartitions, "the topic _schemas has %d partitions, and the registry needs it to have one", len(t.Partitions))
	}
	return message.Problem{}
}

// findLeader returns the topic, if it has a leader that may be asked.
func findLeader(img *image.Image) (*image.Topic, message.Problem) {
	t := img.Topic(message.SchemasTopic)
	switch p := checkTopic(t); {
	case p.Code != message.OK:
		return nil, p
	case t == nil:
		return nil, problemf(message.UnknownTopicOrPartition, "the topic _schemas does not exist yet")
	case t.Partitions[0].Leader == message.NoNode:
		return nil, problemf(message.LeaderNotAvailable, "the topic _schemas has no leader: start %s", image.NodeNames(t.Partitions[0].Replicas))
	}
	return t, message.Problem{}
}

// findLed returns the topic, if this node leads it.
func findLed(c stage.Context) (*image.Topic, message.Problem) {
	t, p := findLeader(imageOf(c))
	if t != nil && t.Partitions[0].Leader != c.Self().Node {
		return nil, newLeader
	}
	return t, p
}

// mirrorOf returns the name of the mirror that alone may write the topic; empty if there is none.
func mirrorOf(img *image.Image) string {
	if t := img.Topic(message.SchemasTopic); t != nil && t.IsMirrored() {
		return t.Mirror.Mirror
	}
	return ""
}

// isInUse reports whether the topic exists and has the required settings. A mirror's copy needs
// none, because the registry only reads it.
func isInUse(img *image.Image) bool {
	if mirrorOf(img) != "" {
		return true
	}
	own := img.Config(message.ResourceTopic, message.SchemasTopic)
	for _, s := range topicRequired {
		if own[s[0]] != s[1] {
			return false
		}
	}
	return true
}

// useTopic returns the request to the controller that creates the topic or gives it its settings.
func useTopic(img *image.Image, l setting.Layers) any {
	own := img.Config(message.ResourceTopic, message.SchemasTopic)
	var configs []message.ConfigEntry
	for _, s := range topicDefaults {
		if _, has := own[s[0]]; !has {
			configs = append(configs, message.ConfigEntry{Name: s[0], Value: &s[1]})
		}
	}
	for _, s := range topicRequired {
		configs = append(configs, message.ConfigEntry{Name: s[0], Value: &s[1]})
	}
	if img.Topic(message.SchemasTopic) == nil {
		replicas := min(l.Number("offsets.topic.replication.factor"), max(1, int64(img.UncordonedCount())))
		return &message.CreateTopics{Topics: []message.NewTopic{
			{Name: message.SchemasTopic, Partitions: 1, ReplicationFactor: int16(replicas), Configs: configs}}}
	}
	change := message.AlterResource{Resource: message.Resource{Kind: message.ResourceTopic, Name: message.SchemasTopic}}
	for _, e := range configs {
		change.Ops = append(change.Ops, message.ConfigOp{Name: e.Name, Value: e.Value})
	}
	return &message.AlterConfigs{Resources: []message.AlterResource{change}}
}
