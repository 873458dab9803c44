package kafka

import (
	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
)

// findTopic finds a topic by its public id or by name.
func findTopic(img *image.Image, name string, id message.TopicID, byID bool) (*image.Topic, message.Code) {
	if byID {
		if t := img.TopicByPublicID(id); t != nil {
			return t, message.OK
		}
		return nil, message.UnknownTopicID
	}
	if t := img.Topic(name); t != nil {
		return t, message.OK
	}
	return nil, message.UnknownTopicOrPartition
}

// storedID returns the id by which actors know the topic with a public id, and any other id as it
// is. It grants no access: only findTopic does.
func storedID(img *image.Image, public message.TopicID) message.TopicID {
	if t := img.StoredTopicByAnyID(public); t != nil {
		return t.ID
	}
	return public
}

// invalidTopicName reports whether no topic can have the name (S44). Valid names have 1 to 249
// letters, digits, '.', '_' and '-', and are neither "." nor "..".
func invalidTopicName(name string) bool {
	if name == "" || name == "." || name == ".." || len(name) > 249 {
		return true
	}
	for i := 0; i < len(name); i++ {
		switch ch := name[i]; {
		case ch >= 'a' && ch <= 'z', ch >= 'A' && ch <= 'Z', ch >= '0' && ch <= '9', ch == '.', ch == '_', ch == '-':
		default:
			return true
		}
	}
	return false
}
