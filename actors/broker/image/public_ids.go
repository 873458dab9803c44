package image

import (
	"crypto/sha256"
	"slices"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/internal/protocol"
)

// An id that clients have seen under one name never serves another. A producer keeps the id of
// "orders", and would otherwise write to the topic that has returned as "orders-old".
//
// So a topic has a public id for each name. Files, objects, stored state and messages between nodes
// keep Topic.ID, and the Kafka listener translates. Both ids are equal unless a topic has returned
// under another name.

// PublicID returns the id by which clients know the topic, or knew it before its deletion.
func (t *Topic) PublicID() message.TopicID {
	if t.HasOtherID() {
		return t.otherID
	}
	return t.ID
}

// HasOtherID reports whether PublicID differs from ID.
func (t *Topic) HasOtherID() bool { return !t.otherID.IsZero() }

// PublicID returns the public id of a stored topic, and any other id as it is.
func (i *Image) PublicID(id message.TopicID) message.TopicID {
	if t := i.StoredTopic(id); t != nil {
		return t.PublicID()
	}
	return id
}

// TopicByPublicID returns the topic that a client means by an id; nil if there is none or it is
// deleted.
func (i *Image) TopicByPublicID(id message.TopicID) *Topic {
	if t := i.TopicByID(id); t != nil && !t.HasOtherID() {
		return t
	}
	if t := i.topicByOtherID(id); t != nil && !t.IsDeleted() {
		return t
	}
	return nil
}

// StoredTopicByAnyID returns the topic with this ID or public id, also if it is deleted; nil if
// there is none. It serves operators, who find the first in aliases and the second in lists.
func (i *Image) StoredTopicByAnyID(id message.TopicID) *Topic {
	if t := i.StoredTopic(id); t != nil {
		return t
	}
	return i.topicByOtherID(id)
}

// HasRenamedTopic reports whether a partition is of a topic that has had several public ids.
func (i *Image) HasRenamedTopic(partitions []message.PartitionID) bool {
	return slices.ContainsFunc(partitions, func(p message.PartitionID) bool {
		t := i.StoredTopic(p.Topic)
		return t != nil && t.IDName != ""
	})
}

func (i *Image) topicByOtherID(id message.TopicID) *Topic {
	if i == nil {
		return nil
	}
	t, _ := i.otherIDs.Get(string(id[:]))
	return t
}

// deriveOtherID sets otherID for the topic's present or last name. It is a function of id and name,
// so a topic that gets a name back also gets the id back, and its readers continue.
func (t *Topic) deriveOtherID() {
	t.otherID = message.TopicID{}
	name, _, _ := protocol.SplitAlias(t.Name)
	if t.IDName == "" || t.IDName == name {
		return
	}
	sum := sha256.Sum256(append(t.ID[:], name...))
	copy(t.otherID[:], sum[:])
	// A random UUID has these bits. Kafka's tools take an id for a flag if its text begins with "-".
	t.otherID[0] &= 0x7f
	t.otherID[6] = t.otherID[6]&0x0f | 0x40
	t.otherID[8] = t.otherID[8]&0x3f | 0x80
}

func (d *Draft) setIDName(r *message.IDNameRecord) error {
	t, err := d.topic(r.ID)
	if err != nil {
		return err
	}
	d.image.otherIDs.Delete(string(t.otherID[:]))
	t.IDName = r.Name
	t.deriveOtherID()
	d.putTopic(t)
	return nil
}
