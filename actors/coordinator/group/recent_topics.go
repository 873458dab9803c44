package group

import (
	"time"

	"github.com/troupe-broker/troupe/actors/message"
)

// A classic member sends the topics that match its pattern, and not the pattern. So it names a new
// topic only after its next refresh of the metadata, which takes up to ten minutes. A group starts
// at the beginning of a recent topic, if it has had members ever since the creation.

const (
	recentTopicAge  = 15 * time.Minute
	recentTopicsMax = 1000
)

// recentTopics are the topics that were created last, the oldest first.
type recentTopics []recentTopic

type recentTopic struct {
	id message.TopicID
	// created is in milliseconds.
	created int64
}

func (r *recentTopics) add(now time.Time, id message.TopicID) {
	r.expire(now)
	*r = append((*r)[max(len(*r)+1-recentTopicsMax, 0):], recentTopic{id, now.UnixMilli()})
}

func (r *recentTopics) expire(now time.Time) {
	for len(*r) > 0 && (*r)[0].created < now.Add(-recentTopicAge).UnixMilli() {
		*r = (*r)[1:]
	}
}

// startRecent starts the assigned topics that were created while the group had members.
func (g *Groups) startRecent(now time.Time, o *Group) {
	g.recent.expire(now)
	since, isSeen := o.presentSince(), map[message.TopicID]bool{}
	for _, r := range g.recent {
		if since >= 0 && r.created > since {
			isSeen[r.id] = true
		}
	}
	for _, a := range o.assigned {
		if t := g.image.TopicByID(a.id); isSeen[a.id] && t != nil {
			g.offsets.startYoung(now, o, t, 0)
		}
	}
}
