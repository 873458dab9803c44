package group

import (
	"cmp"
	"maps"
	"math"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/coordinator/brain"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/internal/protocol"
)

// Offsets are kept by the name of their topic, and follow it to its alias when it is deleted, and
// to the name under which it returns. An offset has its topic's id, so a coordinator needs only the
// present metadata for that, however many changes it has missed.

// ownerOf returns the topic of an offset that is kept under a name; nil if it is purged or unknown.
// An offset has no id if it was stored before deleted topics were kept. It then belongs to the
// first topic that lost the name after the commit.
func ownerOf(img *image.Image, name string, is *offset) (owner *image.Topic) {
	if !is.topicID.IsZero() {
		return img.StoredTopic(is.topicID)
	}
	var first int64
	for t, d := range img.FormerlyNamed(name) {
		if isEarlier := owner == nil || d.Index < first; isEarlier && d.Millis >= is.commitTime {
			owner, first = t, d.Index
		}
	}
	return owner
}

// hasLostName reports whether a commit was made for a name that its topic no longer has.
func hasLostName(img *image.Image, c *message.CommittedOffset) bool {
	t := img.StoredTopic(c.TopicID)
	return t != nil && t.Name != c.Topic
}

// strayOffset is a committed or pending offset whose topic is gone, or has another name.
type strayOffset struct {
	pendingOffset
	// txn is nil for a committed offset.
	txn *brain.Txn
	// owner is nil if the topic is purged.
	owner *image.Topic
}

// TopicsRenamed is part of brain.RenameFollower.
func (g *Groups) TopicsRenamed(now time.Time) Effects {
	g.offsets.followTopics(now, nil)
	return g.takeEffects(now)
}

// followTopics deletes the offsets of purged topics, and moves those of renamed topics. gone are
// names whose topics were just purged.
//
// The records can span batches, and a topic can have taken the name of another. So offsets first
// leave their names for aliases, and a key is deleted only after its offsets are copied.
func (k *committedOffsets) followTopics(now time.Time, gone []string) {
	for _, fromAliases := range []bool{false, true} {
		strays := k.findStrays(setOf(gone))
		if len(strays) == 0 {
			return
		}
		left := map[groupPartition]bool{}
		for _, s := range strays {
			switch {
			case protocol.IsAlias(s.partition.topic) != fromAliases:
				continue
			case s.owner != nil && fromAliases:
				k.copyStray(now, s, s.owner.Name)
			case s.owner != nil:
				k.copyStray(now, s, s.owner.Alias(s.partition.topic))
			}
			left[s.partition] = true
		}
		for _, at := range slices.SortedFunc(maps.Keys(left), groupPartition.compare) {
			k.dropOffset(cmp.Or(k.byName[at.group], &Group{name: at.group}), at.topic, at.partition)
		}
	}
}

// findStrays returns the stray offsets in the order of their commits. It checks each topic once,
// and visits only the offsets of topics that may have strays.
func (k *committedOffsets) findStrays(gone map[string]bool) (strays []strayOffset) {
	var removed map[message.TopicID]bool
	isPurged := func(name string, id message.TopicID) bool {
		if isGone := gone[name] || protocol.IsAlias(name); isGone || id.IsZero() || k.image == nil {
			return isGone
		}
		if removed == nil {
			removed = map[message.TopicID]bool{}
			for other := range k.image.RemovedTopics() {
				removed[other] = true
			}
		}
		return removed[id]
	}
	isStray := func(name string, is *offset) (*image.Topic, bool) {
		if owner := ownerOf(k.image, name, is); owner != nil {
			return owner, owner.Name != name
		}
		return nil, isPurged(name, is.topicID)
	}
	check := func(p pendingOffset, txn *brain.Txn) {
		if owner, ok := isStray(p.partition.topic, &p.offset); ok {
			strays = append(strays, strayOffset{p, txn, owner})
		}
	}
	for topic, indexed := range k.byOffsets {
		// If any offset without an id is a stray, the oldest possible one is.
		mayStray := func(c offsetCount) bool {
			_, ok := isStray(topic, &offset{topicID: c.topicID, commitTime: math.MinInt64})
			return ok
		}
		if !slices.ContainsFunc(indexed.counts, mayStray) {
			continue
		}
		for o := range indexed.groups {
			for index, is := range o.offsets[topic] {
				check(pendingOffset{groupPartition{o.name, topic, index}, is}, nil)
			}
		}
	}
	for producer, x := range k.txns.open {
		txn := &brain.Txn{ProducerID: producer, ProducerEpoch: x.producerEpoch}
		for _, p := range x.offsets {
			check(p, txn)
		}
	}
	slices.SortFunc(strays, func(a, b strayOffset) int { return cmp.Compare(a.offset.order, b.offset.order) })
	return strays
}

// copyStray commits an offset again under another name, within its transaction if that is open.
// A record must not follow the transaction's marker, so the marker's outcome applies at once.
func (k *committedOffsets) copyStray(now time.Time, s strayOffset, topic string) {
	at, is := groupPartition{s.partition.group, topic, s.partition.partition}, s.offset
	k.lastCommit++
	is.order = k.lastCommit
	is.topicID = s.owner.ID
	is.storesID = true
	if is.expireTime == 0 || is.expireTime > copiedExpiry { // its retention starts anew
		is.expireTime = copiedExpiry + now.UnixMilli()
	}
	record := offsetRecord(at.group, at.topic, at.partition, &is)
	switch {
	case s.txn != nil && k.txns.open[s.txn.ProducerID].marker == nil:
		record.Txn = s.txn
		k.txns.add(*s.txn, pendingOffset{at, is})
	case s.txn == nil || k.txns.open[s.txn.ProducerID].marker.Commit:
		k.getOrCreate(now, at.group).setOffset(at.topic, at.partition, is)
	default:
		return
	}
	k.addRecord(record)
}

// visibleTopics returns the topics with commits, without the deleted ones.
func (o *Group) visibleTopics() []string {
	isHidden := func(name string) bool { return protocol.IsAlias(name) || !o.hasCommitsIn(name) }
	return slices.DeleteFunc(o.offsetTopics(), isHidden)
}
