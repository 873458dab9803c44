package group

import (
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/coordinator/brain"
	"github.com/troupe-broker/troupe/actors/message"
)

// Most clients keep their positions when a name gets another topic, and commit them there. Many
// send no leader epoch that would show it. So a classic member loses its membership if a topic of
// its assignment is replaced: it then drops its positions, joins again and fetches the offsets.

// assignedTopic is the topic that a name of the classic members' assignment stood for.
type assignedTopic struct {
	name string
	id   message.TopicID
}

// noteAssignedTopics remembers the topics of a new assignment. A name without a topic keeps its
// former one, since the assignment was made from older metadata.
func (g *Groups) noteAssignedTopics(o *Group) {
	if !g.keepsStarts() {
		return
	}
	former := map[string]message.TopicID{}
	for _, a := range o.assigned {
		former[a.name] = a.id
	}
	o.assigned = nil
	o.assignedCheck = -1
	g.subscribers.markOutdated(o)
	seen := map[string]bool{}
	for _, m := range o.members {
		for _, assigned := range o.assignedTopics(m) {
			id, isKnown := former[assigned.Topic]
			if t := g.image.Topic(assigned.Topic); t != nil {
				id, isKnown = t.ID, true
			}
			if isKnown && !seen[assigned.Topic] {
				seen[assigned.Topic] = true
				o.assigned = append(o.assigned, assignedTopic{assigned.Topic, id})
			}
		}
	}
}

// fenceOutdated removes the classic members that were assigned a topic which has been replaced. It
// precedes each commit and each assignment, which can overtake TopicsChanged. o may be nil.
func (g *Groups) fenceOutdated(now time.Time, o *Group) {
	if o == nil || len(o.assigned) == 0 || o.assignedCheck == g.image.Index {
		return
	}
	o.assignedCheck = g.image.Index
	assigned := o.assigned // a group that becomes empty drops them
	for i, a := range assigned {
		if t := g.image.Topic(a.name); t != nil && t.ID != a.id {
			assigned[i].id = t.ID
			g.fenceReaders(now, o, t)
		}
	}
}

func (g *Groups) fenceReaders(now time.Time, o *Group, t *image.Topic) {
	isTopic := func(assigned kmsg.ConsumerMemberAssignmentTopic) bool { return assigned.Topic == t.Name }
	readers := slices.DeleteFunc(slices.Clone(o.members), func(m *member) bool {
		return !slices.ContainsFunc(o.assignedTopics(m), isTopic)
	})
	if len(readers) == 0 {
		return
	}
	g.effects.Warnings = append(g.effects.Warnings, brain.Warning{
		Text:       "members must join their group again: their topic was replaced by another of the same name",
		Attributes: []any{"group", o.name, "topic", t.Name, "members", len(readers)}})
	if t.IsNew() {
		g.offsets.startYoung(now, o, t, 0)
	}
	before := slices.Clone(o.members)
	for _, m := range readers {
		if o.member(m.id) == m { // a removal can end a rebalance, which drops others
			g.removeMember(now, o, m)
		}
	}
	g.storeRemoval(o, before)
}

// consumerMember returns a member by KIP-848; nil if there is none. o may be nil.
func (o *Group) consumerMember(id string) *consumerMember {
	if o == nil || o.consumerGroup == nil {
		return nil
	}
	return o.consumerGroup.member(id)
}

// commitsReplaced reports whether a member by KIP-848 commits a partition that it does not own,
// while it has yet to revoke one of a topic that is gone. Its position is then of that topic.
func (e *environment) commitsReplaced(c *consumerMember, at *message.CommittedOffset) bool {
	if c == nil || !e.keepsStarts() || c.has(message.PartitionID{Topic: at.TopicID, Index: at.Partition}) {
		return false
	}
	isGone := func(p message.PartitionID) bool { return p.Index == at.Partition && e.image.TopicByID(p.Topic) == nil }
	return slices.ContainsFunc(c.assigned, isGone) || slices.ContainsFunc(c.pendingRevocation, isGone)
}
