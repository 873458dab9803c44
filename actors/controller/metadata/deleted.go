package metadata

import (
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
	"github.com/troupe-broker/troupe/internal/protocol"
)

// formerNamesMax is how many lost names a topic remembers, for the markers of open transactions.
const formerNamesMax = 16

// deletionRecords returns the records that delete a topic, for good or until an undelete.
// An unfinished restore and a mirror's copy cannot continue later, and the registry has one topic.
func deletionRecords(t *task, topic *image.Topic, m *message.DeleteTopics) []message.MetadataRecord {
	cannotReturn := topic.Restoring || topic.IsMirrored() || protocol.StateOf(topic.Name) != ""
	if m.Purge != message.NoPurge || cannotReturn || t.layers().Millis(setting.DeletedTopicRetention) == 0 {
		return []message.MetadataRecord{&message.TopicRemoved{ID: topic.ID}}
	}
	hasSameName := func(d message.Deletion) bool { return d.Name == topic.Name }
	all := slices.DeleteFunc(slices.Clone(topic.Deletions), hasSameName)
	all = append(all, message.Deletion{Name: topic.Name, By: m.By, Index: t.index, Millis: t.Now.UnixMilli(),
		Clock: t.image().DeletionClock()})
	all = all[max(0, len(all)-formerNamesMax):]
	records := []message.MetadataRecord{
		&message.TopicNameRecord{ID: topic.ID, Name: topic.Alias(topic.Name), Deletions: all}}
	// A topic that somebody has undeleted has shown its worth.
	if len(topic.Deletions) == 0 && t.IsYoung != nil && t.IsYoung(topic.ID, t.Now) {
		records = append(records, &message.ShortLivedRecord{ID: topic.ID})
	}
	return records
}

// purgeDeleted purges a topic by its alias, unless it was undeleted meanwhile.
func purgeDeleted(t *task, alias string) message.Problem {
	topic := t.image().TopicOrAlias(alias)
	name, _, _ := protocol.SplitAlias(alias)
	if topic == nil || !topic.IsDeleted() || topic.Deletion().Name != name {
		return refuse(message.UnknownTopicOrPartition, "The topic was purged or undeleted.")
	}
	t.apply(&message.TopicRemoved{ID: topic.ID})
	return message.Problem{}
}

// AgeDeleted advances the deletion clock, and purges the expired topics. It has no answer.
type AgeDeleted struct{ By time.Duration }

func (m *AgeDeleted) decide(t *task) {
	records := []message.MetadataRecord{
		&message.DeletionClockRecord{Millis: t.image().DeletionClock() + m.By.Milliseconds()}}
	// This step does not count yet, because a topic was deleted for only a part of its first.
	retention := t.layers().Millis(setting.DeletedTopicRetention)
	for topic := range t.image().DeletedTopics() {
		if t.image().DeletedFor(topic) < retention {
			break
		}
		records = append(records, &message.TopicRemoved{ID: topic.ID})
	}
	t.apply(records...)
}
