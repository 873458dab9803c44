package group

import (
	"fmt"
	"maps"
	"slices"
	"testing"

	"github.com/troupe-broker/troupe/actors/message"
)

// checkIndexes compares both indexes with the groups. It runs after every step of every test, so a
// change of subscriptions that does not mark its group fails there.
func (s *harness) checkIndexes() {
	type key struct {
		topic string
		id    message.TopicID
	}
	g, counts, pairs := s.groups, map[key]int{}, 0
	listed := slices.Collect(g.subscribers.all())
	for _, o := range g.byName {
		for topic, partitions := range o.offsets {
			if _, isIndexed := g.byOffsets.groupsOf(topic)[o]; !isIndexed {
				s.t.Fatalf("the offsets of %s in %s are not indexed", o.name, topic)
			}
			pairs++
			for _, is := range partitions {
				counts[key{topic, is.topicID}]++
			}
		}
		s.checkSubscriber(o)
	}
	indexed := map[key]int{}
	for topic, t := range g.byOffsets {
		pairs -= len(t.groups)
		for _, c := range t.counts {
			indexed[key{topic, c.topicID}] = c.offsets
		}
	}
	if pairs != 0 || !maps.Equal(indexed, counts) {
		s.t.Fatalf("the index has %d groups too many, and the offsets %v instead of %v", -pairs, indexed, counts)
	}
	if slices.ContainsFunc(listed, func(o *Group) bool { return g.byName[o.name] != o }) {
		s.t.Fatal("the index has a group that is gone")
	}
}

func (s *harness) checkSubscriber(o *Group) {
	x := &s.groups.subscribers
	if _, isListed := x.listed[o]; !isListed && (o.hasMembers() || o.delegate != nil) {
		s.t.Fatalf("%s is not among the subscribers", o.name)
	}
	topics := o.followedTopics()
	if o.consumerGroup != nil {
		topics = append(topics, o.consumerGroup.subscribedTopics()...)
	}
	for _, topic := range topics {
		if _, isFound := x.find([]string{topic})[o]; !isFound {
			s.t.Fatalf("%s is not among the subscribers of %s", o.name, topic)
		}
	}
}

func namesOf(groups []*Group) string {
	var names []string
	for _, o := range groups {
		names = append(names, o.name)
	}
	return fmt.Sprint(names)
}

func TestAChangeOfATopicVisitsOnlyItsGroups(t *testing.T) {
	w := newSafeWorld(t, 2)
	w.restartMember()
	w.ask(commitOf("idle", 1))
	w.ask(&message.ConsumerGroupHeartbeat{Group: "named", Member: "m", Topics: []string{"u"}})
	w.ask(&message.ConsumerGroupHeartbeat{Group: "pattern", Member: "m", Pattern: new("[uv]")})
	w.ask(&message.ShareGroupHeartbeat{Group: "share", Member: "m", Topics: []string{"v"}})
	q := streamsJoin("m", "p", wordCount())
	q.Group = "streams"
	w.streamsBeat(q)
	for topic, want := range map[string]string{"t": "[g idle streams]", "u": "[named pattern]",
		"v": "[pattern share]", "store": "[streams]", "other": "[]"} {
		expect(t, topic, namesOf(w.groups.groupsToUpdate([]string{topic}, []string{topic})), want)
	}
	expect(t, "new settings", namesOf(w.groups.groupsToUpdate(nil, nil)), "[g named pattern share streams]")

	w.leave()
	for _, group := range []string{"named", "pattern"} {
		w.ask(&message.ConsumerGroupHeartbeat{Group: group, Member: "m", MemberEpoch: message.LeaveMemberEpoch})
	}
	expect(t, "after members have left", namesOf(w.groups.groupsToUpdate([]string{"t", "u"}, nil)), "[streams]")
	expect(t, "their patterns", len(w.groups.subscribers.byPattern), 0)
}

// The other groups are out of order here, so any visit to them or their offsets shows.
func TestNewAndDeletedTopicsLeaveOtherGroupsAlone(t *testing.T) {
	w := newSafeWorld(t, 2)
	w.restartMember()
	w.commitAt(0, 5)
	other, id := w.groups.byName["g"], w.setTopic("u", 1)
	m := commitOf("reader", 7)
	m.Offsets[0].Topic = "u"
	m.Offsets[0].TopicID = id
	w.ask(m)
	other.members = []*member{nil}
	other.offsets["t"][0] = offset{topicID: id}
	other.assignedCheck = -1

	alias := w.image.StoredTopic(id).Alias("u")
	w.image, _, _ = w.image.Apply(w.image.Index+1, renameRecord(w.world, w.image.StoredTopic(id), ""),
		&message.TopicRecord{Name: "new", ID: message.TopicID{99}})
	w.groups.SetMetadata(w.image, w.image.Layers(1, w.static))
	expect(t, "the records that move the reader's offset", len(w.groups.TopicsRenamed(w.now).Records), 2)
	expect(t, "further records", len(w.groups.TopicsChanged(w.now, nil, []string{"u", alias, "new"}).Records), 0)
	expect(t, "those for the new topic", len(w.groups.TopicsCreated(w.now, []string{"new"}).Records), 0)
	expect(t, "the last check of the other group", other.assignedCheck, -1)
}
