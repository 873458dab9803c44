package metadata

import (
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/internal/protocol"
)

// formerNamesMax is how many lost names a topic remembers, for the markers of open transactions.
const formerNamesMax = 16

// deletionRecord returns the record that deletes a topic: for good, or so that it can be undeleted.
// An unfinished restore and a mirror's copy cannot continue later, and the registry has one topic.
func deletionRecord(t *task, topic *image.Topic, m *message.DeleteTopics) message.MetadataRecord {
	cannotReturn := topic.Restoring || topic.IsMirrored() || protocol.StateOf(topic.Name) != ""
	if m.Purge != message.NoPurge || cannotReturn || t.image().DeletedRetention(t.layers()) == 0 {
		return &message.TopicRemoved{ID: topic.ID}
	}
	hasSameName := func(d message.Deletion) bool { return d.Name == topic.Name }
	all := slices.DeleteFunc(slices.Clone(topic.Deletions), hasSameName)
	all = append(all, message.Deletion{Name: topic.Name, By: m.By, Index: t.index, Millis: t.Now.UnixMilli(),
		Clock: t.image().DeletionClock()})
	all = all[max(0, len(all)-formerNamesMax):]
	return &message.TopicNameRecord{ID: topic.ID, Name: topic.Alias(topic.Name), Deletions: all}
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
	retention := t.image().DeletedRetention(t.layers())
	for topic := range t.image().DeletedTopics() {
		if t.image().DeletedFor(topic) < retention {
			break
		}
		records = append(records, &message.TopicRemoved{ID: topic.ID})
	}
	t.apply(records...)
}
