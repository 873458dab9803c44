package group

import (
	"cmp"
	"math"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors/message"
)

// A group without members is active if its commits span activeSpan, and the last one is younger
// than activeFor. Consumers that assign their partitions themselves have such groups.
const (
	activeSpan = time.Minute
	activeFor  = 10 * time.Minute
)

// listCommitted returns the offsets of the groups whose lag is measured.
func (k *committedOffsets) listCommitted(now time.Time, m *message.ListCommitted) *message.CommittedListed {
	answer := &message.CommittedListed{}
	for _, o := range measuredGroups(k.sorted(), m.Excess, now) {
		var offsets []message.PartitionCommitted
		for _, topic := range o.visibleTopics() {
			offsets = k.appendCommitted(offsets, o, topic)
		}
		if len(offsets) > 0 && !o.isOfRedrive() {
			answer.Groups = append(answer.Groups, message.GroupCommitted{Group: o.name, Offsets: offsets})
		}
	}
	return answer
}

// appendCommitted appends a group's offsets in a topic. If it has some and subscribes to the topic,
// the other partitions follow with the offset -1.
func (k *committedOffsets) appendCommitted(
	to []message.PartitionCommitted, o *Group, topic string,
) []message.PartitionCommitted {
	before := len(to)
	for _, p := range o.offsetPartitions(topic) {
		if at := o.committedOffset(topic, p); at >= 0 {
			to = append(to, message.PartitionCommitted{Topic: topic, Partition: p, Offset: at})
		}
	}
	t, _ := k.cluster.Topic(topic)
	if count := len(to) - before; count == 0 || count >= int(t.Partitions) || !o.hasMembers() || !o.subscribes(topic) {
		return to
	}
	for p := range t.Partitions {
		if o.committedOffset(topic, p) < 0 {
			to = append(to, message.PartitionCommitted{Topic: topic, Partition: p, Offset: -1})
		}
	}
	return to
}

// groupUse is how a group has committed, in milliseconds.
type groupUse struct {
	group *Group
	// last is the time of the last commit, and span the time since the first, up to activeSpan.
	last, span int64
}

func useOf(o *Group) groupUse {
	u := groupUse{group: o}
	for _, partitions := range o.offsets {
		for _, is := range partitions {
			if is.start != noStart {
				continue
			}
			u.last = max(u.last, is.commitTime)
			u.span = max(u.span, min(is.commitTime-is.moves.first, activeSpan.Milliseconds()))
		}
	}
	return u
}

// measuredGroups returns the active groups, and as many idle ones as there are groups without the
// excess. Those that were used for longer come first: their lag shows that a service has stopped.
func measuredGroups(all []*Group, excess float64, now time.Time) (measured []*Group) {
	if excess <= 0 {
		return all
	}
	var idle []groupUse
	for _, o := range all {
		u := useOf(o)
		commits := u.span == activeSpan.Milliseconds() && now.UnixMilli()-u.last < activeFor.Milliseconds()
		if o.hasMembers() || commits {
			measured = append(measured, o)
		} else {
			idle = append(idle, u)
		}
	}
	slices.SortStableFunc(idle, func(a, b groupUse) int {
		return cmp.Or(cmp.Compare(b.span, a.span), cmp.Compare(b.last, a.last))
	})
	for _, u := range idle[:min(len(idle), int(math.Ceil((1-excess)*float64(len(all)))))] {
		measured = append(measured, u.group)
	}
	return measured
}
