package metadata

import (
	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/internal/protocol"
)

// deleteTopics deletes topics, each on its own (S104).
func (t *task) deleteTopics(m *message.DeleteTopics) *message.TopicsDeleted {
	answer := &message.TopicsDeleted{Results: make([]message.TopicDeleted, len(m.Topics))}
	names, ids, same := map[string]int{}, map[message.TopicID]int{}, map[message.TopicID]int{}
	for _, ref := range m.Topics {
		names[ref.Name]++
		ids[ref.ID]++
		if topic, _ := t.findTopic(ref); topic != nil {
			same[topic.ID]++
		}
	}
	allowed := t.layers().Bool("delete.topic.enable") || m.Purge == message.PurgeForSpace
	for i, ref := range m.Topics {
		r := &answer.Results[i]
		r.TopicRef = ref
		switch {
		case ref.Name != "" && names[ref.Name] > 1:
			r.Problem = refuse(message.InvalidRequest, "Duplicate topic name.")
		case !ref.ID.IsZero() && ids[ref.ID] > 1:
			r.Problem = refuse(message.InvalidRequest, "Duplicate topic id.")
		case t.namedTwice(ref, same):
			r.Problem = refuse(message.InvalidRequest, "The provided topic name maps to an ID that was already supplied.")
		case !allowed:
			r.Problem = refuse(message.TopicDeletionDisabled, "Topic deletion is disabled.")
		case m.Purge != message.NoPurge && protocol.IsAlias(ref.Name):
			r.Problem = purgeDeleted(t, ref.Name)
		default:
			r.TopicRef, r.Problem = t.deleteTopic(ref, m)
		}
	}
	return answer
}

// namedTwice reports whether a request names the topic both by its name and by its id. The intent
// is then unclear, and the topic stays.
func (t *task) namedTwice(ref message.TopicRef, count map[message.TopicID]int) bool {
	topic, _ := t.findTopic(ref)
	return topic != nil && count[topic.ID] > 1
}

func (t *task) deleteTopic(ref message.TopicRef, m *message.DeleteTopics) (message.TopicRef, message.Problem) {
	topic, p := t.findTopic(ref)
	if topic == nil {
		return ref, p
	}
	if why := whyUndeletable(topic.Name, t.image().Config(message.ResourceTopic, topic.Name)); why != "" {
		return ref, refuse(message.PolicyViolation, "The deletion is refused, because %s.", why)
	}
	t.apply(t.historyOfCopies(topic.Name)...)
	ref = message.TopicRef{Name: topic.Name, ID: topic.PublicID()}
	t.apply(deletionRecords(t, topic, m)...)
	return ref, message.Problem{}
}

// findTopic returns the topic with the given name or id, whichever is set.
func (t *task) findTopic(ref message.TopicRef) (*image.Topic, message.Problem) {
	switch {
	case ref.Name != "" && !ref.ID.IsZero():
		return nil, refuse(message.InvalidRequest, "You may not specify both topic name and topic id.")
	case ref.Name == "" && ref.ID.IsZero():
		return nil, refuse(message.InvalidRequest, "Neither topic name nor id were specified.")
	case ref.Name != "":
		return t.image().Topic(ref.Name), refuse(message.UnknownTopicOrPartition, "This server does not host this topic-partition.")
	}
	return t.image().TopicByPublicID(ref.ID), refuse(message.UnknownTopicID, "This server does not host this topic ID.")
}
