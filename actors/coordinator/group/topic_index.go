package group

import (
	"iter"
	"maps"
	"regexp"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/message"
)

// Two indexes lead from topics to groups, so that a change of a topic visits only its own groups.

type groupSet map[*Group]struct{}

// offsetIndex has the groups with offsets under each topic name. It is exact at all times.
type offsetIndex map[string]*topicOffsets

type topicOffsets struct {
	groups groupSet
	// counts has the number of offsets with each topic id, never 0. Usually there is one id.
	counts []offsetCount
}

type offsetCount struct {
	topicID message.TopicID
	offsets int
}

// add notes a group's first offset in a topic, and returns by how many bytes the index has grown.
func (x offsetIndex) add(topic string, o *Group) (bytes int) {
	if x[topic] == nil {
		x[topic] = &topicOffsets{groups: groupSet{}}
		bytes = indexedTopicBytes
	}
	x[topic].groups[o] = struct{}{}
	return bytes
}

// remove undoes add, and returns the bytes that it has freed.
func (x offsetIndex) remove(topic string, o *Group) (bytes int) {
	delete(x[topic].groups, o)
	if len(x[topic].groups) > 0 {
		return 0
	}
	delete(x, topic)
	return indexedTopicBytes
}

// count changes the number of offsets with a topic id.
func (t *topicOffsets) count(id message.TopicID, more int) {
	i := slices.IndexFunc(t.counts, func(c offsetCount) bool { return c.topicID == id })
	switch {
	case i < 0:
		t.counts = append(t.counts, offsetCount{id, more})
	case t.counts[i].offsets+more == 0:
		t.counts = slices.Delete(t.counts, i, i+1)
	default:
		t.counts[i].offsets += more
	}
}

// groupsOf returns the groups with offsets under a name. The caller must not change the set.
func (x offsetIndex) groupsOf(topic string) groupSet {
	if t := x[topic]; t != nil {
		return t.groups
	}
	return nil
}

// subscriberIndex has the groups with members or a delegate, by the topics that they follow.
//
// A group whose subscriptions change is only marked, and the next look-up lists it again. Otherwise
// each join would parse the subscriptions of all members.
type subscriberIndex struct {
	byTopic   map[string]groupSet
	byPattern map[string]*patternSubscribers
	// listed has the keys of each group in byTopic and byPattern.
	listed map[*Group]subscriptionKeys
	// outdated are the groups whose keys may differ from the listed ones.
	outdated groupSet
}

type patternSubscribers struct {
	regex  *regexp.Regexp
	groups groupSet
}

type subscriptionKeys struct{ topics, patterns []string }

func newSubscriberIndex() subscriberIndex {
	return subscriberIndex{byTopic: map[string]groupSet{}, byPattern: map[string]*patternSubscribers{},
		listed: map[*Group]subscriptionKeys{}, outdated: groupSet{}}
}

// markOutdated must accompany each change of a group's followedTopics or patterns.
func (x *subscriberIndex) markOutdated(o *Group) { x.outdated[o] = struct{}{} }

// find returns the groups that follow one of the topics by its name or by a pattern.
func (x *subscriberIndex) find(topics []string) groupSet {
	x.update()
	found := groupSet{}
	for _, name := range topics {
		maps.Copy(found, x.byTopic[name])
	}
	for _, p := range x.byPattern {
		if slices.ContainsFunc(topics, p.regex.MatchString) {
			maps.Copy(found, p.groups)
		}
	}
	return found
}

// all yields the groups with members or a delegate.
func (x *subscriberIndex) all() iter.Seq[*Group] {
	x.update()
	return maps.Keys(x.listed)
}

func (x *subscriberIndex) update() {
	if len(x.outdated) == 0 {
		return
	}
	for o := range x.outdated {
		x.remove(o)
		if o.hasMembers() || o.delegate != nil {
			x.add(o)
		}
	}
	x.outdated = groupSet{} // a map that was large stays slow to iterate
}

func (x *subscriberIndex) add(o *Group) {
	keys := subscriptionKeys{topics: o.followedTopics()}
	for _, name := range keys.topics {
		if x.byTopic[name] == nil {
			x.byTopic[name] = groupSet{}
		}
		x.byTopic[name][o] = struct{}{}
	}
	if k := o.consumerGroup; k != nil {
		for text, p := range k.patterns {
			if p.regex == nil {
				continue
			}
			if x.byPattern[text] == nil {
				x.byPattern[text] = &patternSubscribers{p.regex, groupSet{}}
			}
			x.byPattern[text].groups[o] = struct{}{}
			keys.patterns = append(keys.patterns, text)
		}
	}
	x.listed[o] = keys
}

func (x *subscriberIndex) remove(o *Group) {
	keys := x.listed[o]
	for _, name := range keys.topics {
		delete(x.byTopic[name], o)
		if len(x.byTopic[name]) == 0 {
			delete(x.byTopic, name)
		}
	}
	for _, text := range keys.patterns {
		delete(x.byPattern[text].groups, o)
		if len(x.byPattern[text].groups) == 0 {
			delete(x.byPattern, text)
		}
	}
	delete(x.listed, o)
	delete(x.outdated, o)
}

// followedTopics returns the topics that members name or were assigned, or that the delegate
// depends on. Each is there once, in no order.
func (o *Group) followedTopics() []string {
	names := map[string]bool{}
	add := func(more []string) {
		for _, name := range more {
			names[name] = true
		}
	}
	for _, a := range o.assigned {
		names[a.name] = true
	}
	for _, m := range o.members {
		var subscription kmsg.ConsumerMemberMetadata
		if o.protocolType == consumerProtocol && subscription.ReadFrom(m.protocols[0].Metadata) == nil {
			add(subscription.Topics)
		}
	}
	if o.consumerGroup != nil {
		for _, c := range o.consumerGroup.members {
			add(c.topicNames)
		}
	}
	if o.delegate != nil {
		add(o.delegate.FollowedTopics())
	}
	return slices.Collect(maps.Keys(names))
}
