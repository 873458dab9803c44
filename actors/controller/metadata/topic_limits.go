package metadata

import (
	"math"
	"regexp"
	"strings"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
	"github.com/troupe-broker/troupe/internal/protocol"
)

// topicShape has the numbers of a topic that the settings topic.limit.* restrict. A number that a
// change leaves alone can be 0 both before and after it.
type topicShape struct {
	partitions int
	replicas   int
	// inSync is min.insync.replicas, whether the topic sets or inherits it.
	inSync int
}

// beforeCreation is within every limit, so that a new topic must meet them all.
var beforeCreation = topicShape{replicas: math.MaxInt, inSync: math.MaxInt}

// checkLimits refuses a change that takes a topic beyond a limit, or further beyond it. A topic
// from before a limit can therefore be moved, repaired, and improved step by step.
func checkLimits(l setting.Layers, topic string, was, is topicShape) message.Problem {
	replicas, inSync := int(l.Number(setting.LimitReplicas)), int(l.Number(setting.LimitInSync))
	partitions := int(l.Number(setting.LimitPartitions))
	violation := func(what string, value int, limit string) message.Problem {
		return refuse(message.PolicyViolation, "The topic %s would have %s %d, but the cluster's %s is %s.",
			topic, what, value, limit, l.Text(limit))
	}
	switch {
	case protocol.StateOf(topic) != "":
	case partitions > 0 && is.partitions > max(partitions, was.partitions):
		return violation("a partition count of", is.partitions, setting.LimitPartitions)
	case is.replicas < min(replicas, was.replicas):
		return violation("a replication factor of", is.replicas, setting.LimitReplicas)
	case is.replicas < min(inSync, was.replicas): // a write never waits for more replicas than exist
		return violation("a replication factor of", is.replicas, setting.LimitInSync)
	case is.inSync < min(inSync, was.inSync):
		return violation("a min.insync.replicas of", is.inSync, setting.LimitInSync)
	}
	return message.Problem{}
}

// checkNameLimit refuses a new name that topic.limit.name.pattern does not allow.
//
// Queues and the SDK derive the name of a dead-letter topic, often long after its topic was
// created. Such a name passes if the topic behind it exists or would be allowed.
func checkNameLimit(img *image.Image, l setting.Layers, name string) message.Problem {
	pattern := l.Text(setting.LimitNames)
	if pattern == "" || protocol.StateOf(name) != "" || matchesWhole(pattern, name) {
		return message.Problem{}
	}
	for _, origin := range []string{strings.TrimPrefix(name, l.Text(setting.DeadLetterPrefix)),
		strings.TrimSuffix(name, ".dead-letters")} {
		if origin != name && (img.Topic(origin) != nil || matchesWhole(pattern, origin)) {
			return message.Problem{}
		}
	}
	return refuse(message.PolicyViolation, "The name %s does not match the cluster's %s, which is %s",
		name, setting.LimitNames, pattern)
}

func matchesWhole(pattern, name string) bool {
	compiled, err := regexp.Compile(pattern)
	if err != nil {
		return false
	}
	compiled.Longest()
	return name != "" && compiled.FindString(name) == name
}

// replicationShape returns the shape of partitions with so many replicas. Any node may come to
// lead them, so the lowest default of min.insync.replicas counts.
func replicationShape(t *task, own image.Overrides, replicas int) topicShape {
	shape := topicShape{replicas: replicas, inSync: math.MaxInt}
	for b := range t.image().Brokers() {
		shape.inSync = min(shape.inSync, t.image().Layers(b.ID, t.Static).MinInSync(own, replicas).Replicas)
	}
	return shape
}

// checkCreationLimits applies all limits to a new topic.
func checkCreationLimits(t *task, name string, own image.Overrides, placed [][]message.NodeID) message.Problem {
	if p := checkNameLimit(t.image(), t.layers(), name); p.Code != message.OK {
		return p
	}
	shape := replicationShape(t, own, len(placed[0]))
	shape.partitions = len(placed)
	return checkLimits(t.layers(), name, beforeCreation, shape)
}

// checkGrowthLimits applies the limits to a topic's new number of partitions.
func checkGrowthLimits(t *task, topic *image.Topic, count int) message.Problem {
	was, is := topicShape{partitions: len(topic.Partitions)}, topicShape{partitions: count}
	return checkLimits(t.layers(), topic.Name, was, is)
}

// checkMoveLimits applies the limits to a partition's new number of replicas.
func checkMoveLimits(t *task, topic string, p *image.Partition, replicas int) message.Problem {
	own := t.image().Config(message.ResourceTopic, topic)
	was, is := replicationShape(t, own, leastReplicas(p)), replicationShape(t, own, replicas)
	return checkLimits(t.layers(), topic, was, is)
}

// checkOverrideLimits applies the limits to a topic's new overrides.
func checkOverrideLimits(t *task, topic *image.Topic, next image.Overrides) message.Problem {
	own, replicas := t.image().Config(message.ResourceTopic, topic.Name), leastReplicasOfTopic(topic)
	return checkLimits(t.layers(), topic.Name, replicationShape(t, own, replicas), replicationShape(t, next, replicas))
}

// checkDefaultLimits applies the limits to the topics that inherit the new overrides of a broker,
// or of all brokers.
func checkDefaultLimits(t *task, broker string, next image.Overrides) message.Problem {
	img := t.image()
	if img.Config(message.ResourceBroker, broker)[minISRSetting] == next[minISRSetting] {
		return message.Problem{}
	}
	before := layersOf(img, broker, t.Static)
	after := before.WithOverrides(broker, next)
	for topic := range img.Topics() {
		own, replicas := img.Config(message.ResourceTopic, topic.Name), leastReplicasOfTopic(topic)
		was := topicShape{inSync: before.MinInSync(own, replicas).Replicas}
		is := topicShape{inSync: after.MinInSync(own, replicas).Replicas}
		if p := checkLimits(after, topic.Name, was, is); p.Code != message.OK {
			return p
		}
	}
	return message.Problem{}
}

// checkSettingLimits applies the limits to the new overrides of any resource.
func checkSettingLimits(t *task, r message.Resource, next image.Overrides) message.Problem {
	switch r.Kind {
	case message.ResourceTopic:
		return checkOverrideLimits(t, t.image().Topic(r.Name), next)
	case message.ResourceBroker:
		return checkDefaultLimits(t, r.Name, next)
	}
	return message.Problem{}
}

// leastReplicas returns the lower of the replication factors before and after a reassignment.
func leastReplicas(p *image.Partition) int {
	return len(p.Replicas) - max(len(p.Adding), len(p.Removing))
}

func leastReplicasOfTopic(topic *image.Topic) int {
	least := math.MaxInt
	for i := range topic.Partitions {
		least = min(least, leastReplicas(&topic.Partitions[i]))
	}
	return least
}
