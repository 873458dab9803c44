package controller

import (
	"time"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
)

// shortLife is the age below which a topic is short-lived at its deletion.
const shortLife = 10 * time.Minute

// youngTopics are the topics that this node has recently created as the quorum's leader. Only a
// leader knows that an entry is new: a node that replays its log would take every topic for young.
type youngTopics struct {
	created map[message.TopicID]time.Time
	// order has the keys of created, the oldest first.
	order []message.TopicID
}

// noteCreations adds the topics that an entry has created, and forgets those that have grown old.
func (y *youngTopics) noteCreations(now time.Time, before *image.Image, change image.Change) {
	for len(y.order) > 0 && !y.isYoung(y.order[0], now) {
		delete(y.created, y.order[0])
		y.order = y.order[1:]
	}
	for _, id := range change.Topics {
		if before.StoredTopic(id) != nil {
			continue
		}
		if y.created == nil {
			y.created = map[message.TopicID]time.Time{}
		}
		y.created[id] = now
		y.order = append(y.order, id)
	}
}

func (y *youngTopics) isYoung(id message.TopicID, now time.Time) bool {
	created, isKnown := y.created[id]
	return isKnown && now.Sub(created) < shortLife
}
