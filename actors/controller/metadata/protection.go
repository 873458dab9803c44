package metadata

import (
	"fmt"
	"slices"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
	"github.com/troupe-broker/troupe/internal/protocol"
)

const policySetting = "cleanup.policy"

// whyUndeletable returns why a topic may not be deleted; empty if it may.
//
// A restore replaces a _schemas that has never had a record. The metadata does not show that, so
// the Kafka listener guards this topic. Only the deletion of a stream does not pass it.
func whyUndeletable(topic string, own image.Overrides) string {
	switch {
	case topic != message.SchemasTopic, own["nats.stream"] != "":
		return protocol.WhyProtected(topic, own)
	case protocol.IsProtected(own):
		return protocol.ProtectionClause(topic)
	}
	return ""
}

func isOnlyCompacted(t *setting.Topic) bool { return t.CleanupCompact && !t.CleanupDelete }

// hasCompactPolicy reports whether overrides have cleanup.policy=compact. An inherited policy does
// not count, since any node can start with another default.
func hasCompactPolicy(own image.Overrides) bool {
	policy := setting.Elements(own[policySetting])
	return slices.Contains(policy, "compact") && !slices.Contains(policy, "delete")
}

// withStatePolicy gives a new state topic cleanup.policy=compact, unless it names a policy.
func withStatePolicy(topic string, configs []message.ConfigEntry) []message.ConfigEntry {
	isPolicy := func(c message.ConfigEntry) bool { return c.Name == policySetting }
	if protocol.StateOf(topic) == "" || slices.ContainsFunc(configs, isPolicy) {
		return configs
	}
	return append(slices.Clip(configs), message.ConfigEntry{Name: policySetting, Value: new("compact")})
}

// checkNewStateTopic refuses the overrides of a new state topic under which it would lose records.
func checkNewStateTopic(topic string, own image.Overrides, l setting.Layers) error {
	if protocol.StateOf(topic) == "" {
		return nil
	}
	return checkProtected(topic, image.Overrides{policySetting: "compact"}, own, l, l)
}

// checkProtected refuses new overrides or defaults that would expire a state topic, or a compacted
// topic with deletion.protection. Settings from an earlier release may stay, but not get worse.
func checkProtected(topic string, own, next image.Overrides, before, after setting.Layers) error {
	why := protocol.WhyProtected(topic, next)
	if why == "" {
		return nil
	}
	was, is := setting.TopicFrom(own, before), setting.TopicFrom(next, after)
	const mustCompact = "cleanup.policy must be compact, because %s"
	switch {
	case isOnlyCompacted(&was) && !isOnlyCompacted(&is):
		return fmt.Errorf(mustCompact, why)
	case protocol.StateOf(topic) == "":
		return nil
	case own[policySetting] != next[policySetting] && !hasCompactPolicy(next):
		return fmt.Errorf(mustCompact, why)
	case is.CleanupDelete && shortensRetention(was, is):
		return fmt.Errorf("retention cannot be shortened, because %s: give it cleanup.policy=compact", why)
	case is.IsStream() && !was.IsStream(), is.NATSStream != "" && is.NATSStream != was.NATSStream:
		return fmt.Errorf("the limits and purges of a stream would delete records, but %s", why)
	case setting.AsksForTiering(next) && !setting.AsksForTiering(own):
		return fmt.Errorf("remote.storage.enable cannot be set, because %s", why)
	}
	return checkBatchLimits(&was, &is, stateBatchBytesMin, why)
}

// Lower bounds for the size limits of a state topic.
const (
	// stateBatchBytesMin holds for all, also when they are created or inherit a default.
	stateBatchBytesMin = 1000
	// coordinatorBatchBytes has room for the largest batch of a coordinator with default settings.
	coordinatorBatchBytes = 1_000_000
)

// checkBatchLimits refuses to lower a limit for batches to less than least.
func checkBatchLimits(was, is *setting.Topic, least int64, why string) error {
	const tooSmall = "%s must be at least %d for its records to fit, because %s"
	switch {
	case int64(is.MaxMessageBytes) < min(int64(was.MaxMessageBytes), least):
		return fmt.Errorf(tooSmall, "max.message.bytes", least, why)
	case is.SegmentBytes < min(was.SegmentBytes, least):
		return fmt.Errorf(tooSmall, "segment.bytes", least, why)
	}
	return nil
}

// checkCoordinatorBatches refuses overrides under which a coordinator's batches would not fit its
// topic. It sizes them by the static message.max.bytes, while the registry reads the topic's.
func checkCoordinatorBatches(topic string, own, next image.Overrides, l setting.Layers) error {
	if protocol.StateOf(topic) == "" || topic == message.SchemasTopic {
		return nil
	}
	was, is := setting.TopicFrom(own, l), setting.TopicFrom(next, l)
	least := min(setting.Layers{Static: l.Static}.Number("message.max.bytes"), coordinatorBatchBytes)
	return checkBatchLimits(&was, &is, least, protocol.WhyProtected(topic, next))
}

// shortensRetention compares only what the policy delete removes.
func shortensRetention(was, is setting.Topic) bool {
	is.CleanupCompact = false
	return is.DeletesMore(&was) != ""
}

// guardedDefaults are the dynamic settings of brokers for the retention and the limits of topics.
var guardedDefaults = slices.Concat(retentionDefaults, []string{"message.max.bytes", "log.segment.bytes"})

// retentionDefaults are the dynamic settings of brokers from which topics inherit their retention.
var retentionDefaults = []string{"log.cleanup.policy", "log.retention.ms", "log.retention.bytes"}

// layersOf returns the layers of the broker with this resource name, or those of all brokers.
func layersOf(img *image.Image, broker string, static setting.Values) setting.Layers {
	l := img.Layers(message.NoNode, static)
	l.Broker = nil
	if broker != "" {
		l.Broker = img.Config(message.ResourceBroker, broker)
	}
	return l
}

// checkProtectedDefaults applies checkProtected to the topics that inherit a change of brokers.
func checkProtectedDefaults(img *image.Image, broker string, after setting.Layers) error {
	before := layersOf(img, broker, after.Static)
	differs := func(name string) bool { return before.Text(name) != after.Text(name) }
	if !slices.ContainsFunc(guardedDefaults, differs) {
		return nil
	}
	for topic := range img.Topics() {
		own := img.Config(message.ResourceTopic, topic.Name)
		if err := checkProtected(topic.Name, own, own, before, after); err != nil {
			return fmt.Errorf("%s would inherit this default, so give it its own setting first: %w", topic.Name, err)
		}
	}
	return nil
}
