package metadata

import (
	"fmt"
	"slices"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
	"github.com/troupe-broker/troupe/persistence/logview"
)

// commitTier replaces a partition's tier. The leader epoch keeps out a deposed leader, and the
// version a request that is late or repeated. So the store needs no conditional writes.
func (t *task) commitTier(m *message.CommitTier) *message.TierCommitted {
	topic, p := t.image().Partition(m.Partition)
	if p == nil {
		return &message.TierCommitted{Code: message.UnknownTopicID}
	}
	before, code := p.Tier.OrZero(), message.OK
	switch {
	case m.LeaderEpoch != p.LeaderEpoch:
		code = message.FencedLeaderEpoch
	case m.Tier.Version != before.Version+1:
		code = message.InvalidUpdateVersion
	case !setting.AsksForTiering(t.image().Config(message.ResourceTopic, topic.Name)):
		code = message.PolicyViolation
	case m.Tier.Start < before.Start || m.Tier.End < max(before.End, m.Tier.Start):
		code = message.InvalidRequest
	default:
		t.apply(&message.TierRecord{Partition: m.Partition, Tier: m.Tier})
		completeAfterUpload(t, m.Partition)
	}
	return &message.TierCommitted{Code: code}
}

// checkInheritedPolicy refuses new settings of brokers by which a tiered topic would be compacted.
func (t *task) checkInheritedPolicy(next setting.Layers, changed map[string]string) error {
	if _, changes := changed["log.cleanup.policy"]; !changes {
		return nil
	}
	for topic := range t.image().Topics() {
		own := t.image().Config(message.ResourceTopic, topic.Name)
		if setting.AsksForTiering(own) && setting.TopicFrom(own, t.layers()).Remote.Enabled && !setting.TopicFrom(own, next).Remote.Enabled {
			return fmt.Errorf("the tiered topic %s would inherit this log.cleanup.policy: give it cleanup.policy=delete first", topic.Name)
		}
	}
	return nil
}

// endsTiering reports whether new overrides switch off the tiering of a topic that may use the
// store.
func (t *task) endsTiering(topic *image.Topic, own, next image.Overrides) bool {
	hasRecords := func(p image.Partition) bool { return p.Tier.HasRecords() }
	return setting.AsksForTiering(own) && !setting.AsksForTiering(next) &&
		(t.layers().Text(setting.RemoteURL) != "" || slices.ContainsFunc(topic.Partitions, hasRecords))
}

// endsCopying reports whether new overrides end a topic's uploads. Retention then deletes from the
// disks of partitions without objects, and a late first upload would bring those records back.
func (t *task) endsCopying(own, next image.Overrides) bool {
	return setting.TopicFrom(own, t.layers()).Remote.Copy && !setting.TopicFrom(next, t.layers()).Remote.Copy
}

// emptyTiers gives up the objects of a topic's tiers that match. The new versions void uploads that
// are under way.
func (t *task) emptyTiers(topic *image.Topic, matches func(*logview.Tier) bool) {
	for i, p := range topic.Partitions {
		if !matches(p.Tier) {
			continue
		}
		noteFormerTier(t, topic.PartitionID(int32(i)), &p)
		before := p.Tier.OrZero()
		empty := logview.Tier{Version: before.Version + 1, Start: before.Start, End: before.Start, LastEpoch: -1}
		t.collect(&message.TierRecord{Partition: topic.PartitionID(int32(i)), Tier: empty})
	}
}
