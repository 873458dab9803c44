package image

import (
	"fmt"
	"iter"
	"slices"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
	"github.com/troupe-broker/troupe/internal/protocol"
	"github.com/troupe-broker/troupe/persistence/ids"
)

// A deleted topic is stored until it is purged, with an alias as its name. Topic, TopicByID, Topics
// and Configured leave it out, so code that serves clients does not see it. Code that keeps files,
// objects or replicas uses StoredTopic, StoredTopics and Partition.

// IsDeleted reports whether the topic only waits to be purged or undeleted.
func (t *Topic) IsDeleted() bool { return len(t.Deletions) > 0 && protocol.IsAlias(t.Name) }

// Deletion returns the last deletion of a topic that has had one.
func (t *Topic) Deletion() message.Deletion { return t.Deletions[len(t.Deletions)-1] }

// PurgeClass orders deleted topics for an early purge, the lowest class first.
type PurgeClass int

// The values of PurgeClass.
const (
	TinyAndShortLived PurgeClass = iota
	TinyOrShortLived
	Valuable
)

// PurgeClass returns the class of a deleted topic. The caller measures whether it is tiny.
func (t *Topic) PurgeClass(isTiny bool) PurgeClass {
	switch {
	case isTiny && t.IsShortLived:
		return TinyAndShortLived
	case isTiny || t.IsShortLived:
		return TinyOrShortLived
	}
	return Valuable
}

// Alias returns the name that stands for the topic after it has lost the given name.
func (t *Topic) Alias(name string) string { return protocol.TopicAlias(name, t.ID.String()) }

// StoredTopic returns the topic with this id, also if it is deleted; nil if there is none.
func (i *Image) StoredTopic(id message.TopicID) *Topic {
	if i == nil {
		return nil
	}
	t, _ := i.topicsByID.Get(string(id[:]))
	return t
}

// StoredTopics returns Topics, and then DeletedTopics.
func (i *Image) StoredTopics() iter.Seq[*Topic] {
	return func(yield func(*Topic) bool) {
		for t := range i.Topics() {
			if !yield(t) {
				return
			}
		}
		i.DeletedTopics()(yield)
	}
}

// DeletedTopics returns the topics that can be undeleted, in the order of their deletion.
func (i *Image) DeletedTopics() iter.Seq[*Topic] {
	return func(yield func(*Topic) bool) {
		i.deleted.Ascend("", func(_ string, t *Topic) bool { return yield(t) })
	}
}

// DeletedPartitionCount returns the number of partitions of DeletedTopics.
func (i *Image) DeletedPartitionCount() int { return i.deletedPartitions }

// TopicOrAlias returns the topic with a name or an alias; nil if there is none. An alias still
// finds its topic after an undelete.
func (i *Image) TopicOrAlias(name string) *Topic {
	_, text, isAlias := protocol.SplitAlias(name)
	if !isAlias {
		return i.Topic(name)
	}
	id, _ := ids.ParseTopicID(text) // no topic has the zero id
	return i.StoredTopicByAnyID(id)
}

// FormerlyNamed returns the stored topics that have lost a name and not got it back, each with the
// deletion.
func (i *Image) FormerlyNamed(name string) iter.Seq2[*Topic, message.Deletion] {
	return func(yield func(*Topic, message.Deletion) bool) {
		if i == nil || i.formerNames.Len() == 0 {
			return
		}
		prefix := protocol.TopicAlias(name, "")
		i.formerNames.Ascend(prefix, func(alias string, t *Topic) bool {
			for _, d := range t.Deletions {
				if d.Name == name && t.Name != name && strings.HasPrefix(alias, prefix) {
					return yield(t, d)
				}
			}
			return strings.HasPrefix(alias, prefix)
		})
	}
}

// Predecessor returns the latest topic of a name that can be undeleted; nil if there is none.
func (i *Image) Predecessor(name string) (latest *Topic) {
	for t := range i.FormerlyNamed(name) {
		if d := t.Deletion(); t.IsDeleted() && d.Name == name && (latest == nil || d.Index > latest.Deletion().Index) {
			latest = t
		}
	}
	return latest
}

// Successor returns the topic that a client creates automatically in place of a deleted one. It has
// the same partitions and settings, so keys stay in place and its records are kept and validated
// as before. Only a NATS client can create a stream.
func (i *Image) Successor(deleted *Topic) message.NewTopic {
	n := message.NewTopic{Name: deleted.Deletion().Name, Partitions: int32(len(deleted.Partitions)),
		ReplicationFactor: -1}
	if replicas := deleted.Partitions[0].ReplicationFactor(); replicas <= i.UncordonedCount() {
		n.ReplicationFactor = int16(replicas)
	}
	own := i.Config(message.ResourceTopic, deleted.Name)
	if stream := own["nats.stream"]; stream != "" && !setting.ParseStream(stream).Shared {
		return n
	}
	for name, value := range own.All() {
		isTemporary := name == protocol.RetentionPausedUntil || strings.HasSuffix(name, ".throttled.replicas")
		if !isTemporary && !strings.HasPrefix(name, "nats.") {
			n.Configs = append(n.Configs, message.ConfigEntry{Name: name, Value: &value})
		}
	}
	return n
}

// IsSuccessor reports whether a topic equals the Successor of a deleted one.
func (i *Image) IsSuccessor(t, deleted *Topic) bool {
	n, own := i.Successor(deleted), i.Config(message.ResourceTopic, t.Name)
	differs := func(c message.ConfigEntry) bool { return own[c.Name] != *c.Value }
	return t.Name == n.Name && t.IsNew() && len(t.Partitions) == int(n.Partitions) && len(own) == len(n.Configs) &&
		!slices.ContainsFunc(n.Configs, differs)
}

// IsNew reports whether a topic exists and began empty: it was not undeleted, restored or mirrored.
func (t *Topic) IsNew() bool {
	return t != nil && len(t.Deletions) == 0 && t.Mirror == nil && t.RestoredFrom == ""
}

// FirstLeaderEpoch returns a leader epoch above those of the stored topics that had a name. A
// consumer that has kept its position in one of them then finds that the log was truncated.
func (i *Image) FirstLeaderEpoch(name string) (epoch int32) {
	for t := range i.FormerlyNamed(name) {
		for p := range t.Partitions {
			epoch = max(epoch, t.Partitions[p].LeaderEpoch+1)
		}
	}
	return epoch
}

// Renames returns a number that changes whenever a topic is deleted without a purge, or undeleted.
// It differs between nodes.
func (i *Image) Renames() int64 { return i.renames }

// DeletionClock returns the value of the last message.DeletionClockRecord.
func (i *Image) DeletionClock() int64 { return i.deletionClock }

// DeletedFor returns how long a deleted topic has been kept, by the deletion clock.
func (i *Image) DeletedFor(t *Topic) time.Duration {
	return setting.Duration(i.deletionClock - t.Deletion().Clock)
}

func deletedKey(t *Topic) string { return numberKey(t.Deletion().Index) + t.Name }

// renameTopic applies a TopicNameRecord. In a snapshot, the topic has the name already.
func (d *Draft) renameTopic(r *message.TopicNameRecord) error {
	if other := d.image.Topic(r.Name); other != nil && other.ID != r.ID {
		return fmt.Errorf("the topic %q is there already, with the id %s", r.Name, other.ID)
	}
	t, err := d.topic(r.ID)
	if err != nil {
		return err
	}
	own := d.image.Config(message.ResourceTopic, t.Name)
	d.unlistTopic(t)
	for i := 0; i < len(t.Partitions) && t.Name != r.Name; i++ {
		t.Partitions[i].LeaderEpoch++
		t.Partitions[i].PartitionEpoch++
	}
	t.Name = r.Name
	t.Deletions = r.Deletions
	t.IsShortLived = false
	t.deriveOtherID()
	d.listTopic(t)
	if len(own) > 0 {
		d.setOverrides(message.ResourceTopic, t.Name, own)
	}
	d.image.renames++
	return nil
}

func (d *Draft) setShortLived(r *message.ShortLivedRecord) error {
	t, err := d.topic(r.ID)
	if err != nil {
		return err
	}
	t.IsShortLived = true
	return nil
}

// listTopic enters a topic under its name.
func (d *Draft) listTopic(t *Topic) {
	d.putTopic(t)
	d.countPartitions(t, len(t.Partitions))
	if hasCollisionChars(t.Name) && !t.IsDeleted() {
		d.image.collisionNames.Set(unifyCollisionChars(t.Name), t.Name)
	}
}

// unlistTopic undoes listTopic, and drops the topic's settings.
func (d *Draft) unlistTopic(t *Topic) {
	d.unshareTopics()
	d.image.topicsByID.Delete(string(t.ID[:]))
	d.image.otherIDs.Delete(string(t.otherID[:]))
	if t.IsDeleted() {
		d.image.deleted.Delete(deletedKey(t))
	} else {
		d.image.topics.Delete(t.Name)
		d.image.collisionNames.Delete(unifyCollisionChars(t.Name))
	}
	for _, former := range t.Deletions {
		d.image.formerNames.Delete(t.Alias(former.Name))
	}
	d.setOverrides(message.ResourceTopic, t.Name, nil)
	d.countPartitions(t, -len(t.Partitions))
}

func (d *Draft) countPartitions(t *Topic, more int) {
	if t.IsDeleted() {
		d.image.deletedPartitions += more
	} else {
		d.image.partitions += more
	}
}
