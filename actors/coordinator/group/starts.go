package group

import (
	"bytes"
	"maps"
	"math"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/internal/protocol"
)

// A member without a committed offset starts by its auto.offset.reset, usually at the end.
// It would skip what has arrived since its group first had the partition. So the group keeps a
// start in the place of the missing commit, and only the partition's owner gets it.
//
// A start is stored like a commit, so it follows its topic, is rewound, deleted and expired in the
// same way, and the first commit replaces it. Its reader gets no less than the log start.

// startKind distinguishes the starts of a group from its commits. The log holds these numbers.
type startKind uint8

const (
	noStart startKind = iota // the offset is a commit
	// firstFetch is where a member began to read. It counts for later tenures, and only once the
	// group has committed anything.
	firstFetch
	// youngPartition is the beginning of a partition that is younger than the subscription, or whose
	// offset may be lost.
	youngPartition
)

// keepsStarts reports whether starts may be stored. Older releases would read them as commits.
func (e *environment) keepsStarts() bool {
	return e.settings.KeepsStarts && e.image != nil && e.image.Level() >= message.Level8
}

// assignedTopics returns what a classic member reads; nothing if its assignment cannot be parsed.
func (o *Group) assignedTopics(m *member) []kmsg.ConsumerMemberAssignmentTopic {
	var assignment kmsg.ConsumerMemberAssignment
	if o.protocolType != consumerProtocol || assignment.ReadFrom(m.assignment) != nil {
		return nil
	}
	return assignment.Topics
}

// hasCommits reports whether the group has committed in any topic, also in a deleted one.
func (o *Group) hasCommits() bool {
	for topic := range o.offsets {
		if o.hasCommitsIn(topic) {
			return true
		}
	}
	return false
}

func (o *Group) hasCommitsIn(topic string) bool {
	for _, is := range o.offsets[topic] {
		if is.start == noStart {
			return true
		}
	}
	return false
}

// storeFirstFetches stores where members have begun. A start only ever moves back.
func (k *committedOffsets) storeFirstFetches(now time.Time, m *message.GroupStarted) {
	o := k.byName[m.Group]
	if o == nil || !o.hasMembers() || !k.keepsStarts() {
		return
	}
	for _, p := range m.Positions {
		if p.Offset == message.FromEarliest && o.earliestTenure != p.Tenure {
			k.startAtEarliest(now, o, p.Tenure)
		}
	}
	for _, p := range m.Positions {
		t := k.image.TopicByID(p.Partition.Topic)
		if t == nil {
			continue
		}
		if p.Tenure == o.earliestTenure {
			p.Offset = 0
		}
		was, isKnown := o.offsets[t.Name][p.Partition.Index]
		if isLower := was.start == firstFetch && p.Offset < was.offset; isLower || !isKnown {
			k.storeStart(now, o, t, p, firstFetch)
		}
	}
}

// startAtEarliest moves the starts of a member that resets to the earliest offset. Any higher one
// is the fetch of another consumer with its host and client ID, and would make it skip records.
func (k *committedOffsets) startAtEarliest(now time.Time, o *Group, tenure int32) {
	o.earliestTenure = tenure
	for _, topic := range o.offsetTopics() {
		t := k.image.Topic(topic)
		for _, p := range o.offsetPartitions(topic) {
			is := o.offsets[topic][p]
			if isOwn := is.start == firstFetch && is.tenure == tenure; t != nil && isOwn && is.offset > 0 {
				k.storeStart(now, o, t, message.ReadPosition{Partition: t.PartitionID(p), Tenure: tenure}, firstFetch)
			}
		}
	}
}

// storeStart stores a start, unless a transaction is open on the partition. In a replay the record
// would win over that transaction's offset.
func (k *committedOffsets) storeStart(now time.Time, o *Group, t *image.Topic, at message.ReadPosition,
	kind startKind) {
	index := at.Partition.Index
	if k.txns.unstable[groupPartition{o.name, t.Name, index}] > 0 {
		return
	}
	is := k.newOffset(now, o.name, &message.CommittedOffset{Topic: t.Name, TopicID: t.ID, Partition: index,
		Offset: at.Offset, LeaderEpoch: -1})
	is.start = kind
	is.tenure = at.Tenure
	o.setOffset(t.Name, index, is)
	k.addRecord(offsetRecord(o.name, t.Name, index, &is))
}

// startYoung starts a topic's partitions from an index on at their beginning, unless the group has
// offsets in them. Those of a purged topic of that name do not count.
func (k *committedOffsets) startYoung(now time.Time, o *Group, t *image.Topic, first int32) {
	for p := first; int(p) < len(t.Partitions); p++ {
		is, isKnown := o.offsets[t.Name][p]
		if isOfPurged := !is.topicID.IsZero() && is.topicID != t.ID; isOfPurged || !isKnown {
			k.storeStart(now, o, t, message.ReadPosition{Partition: t.PartitionID(p)}, youngPartition)
		}
	}
}

// knownPartitions returns offset.partitions for a new offset. It stays as it was until followGrowth
// has seen the added partitions, because a commit can overtake TopicsChanged.
func (k *committedOffsets) knownPartitions(group string, c *message.CommittedOffset) int32 {
	if !k.keepsStarts() {
		return 0
	}
	if o := k.byName[group]; o != nil {
		if was := o.offsets[c.Topic][c.Partition]; was.partitions > 0 && was.topicID == c.TopicID {
			return was.partitions
		}
	}
	t, _ := k.cluster.Topic(c.Topic)
	return t.Partitions
}

// followGrowth starts the partitions that a topic has gained since the group's offsets in it.
func (k *committedOffsets) followGrowth(now time.Time, o *Group, topic string) {
	t := k.image.Topic(topic)
	if t == nil {
		return
	}
	first := o.firstAdded(topic)
	for p, is := range o.offsets[topic] {
		is.partitions = int32(len(t.Partitions))
		o.offsets[topic][p] = is
	}
	k.startYoung(now, o, t, first)
}

// firstAdded returns the first partition of a topic that is younger than an offset of the group.
func (o *Group) firstAdded(topic string) int32 {
	first := int32(math.MaxInt32)
	for _, is := range o.offsets[topic] {
		if is.partitions > 0 {
			first = min(first, is.partitions)
		}
	}
	return first
}

// TopicsCreated is part of brain.CreationFollower. A group starts at the beginning of a topic for
// which it was waiting, or whose predecessor it has read.
func (g *Groups) TopicsCreated(now time.Time, names []string) Effects {
	if !g.keepsStarts() {
		return Effects{}
	}
	found := g.subscribers.find(names)
	for _, name := range names {
		if t := g.image.Topic(name); t.IsNew() && len(g.byName) > 0 {
			g.recent.add(now, t.ID)
			for former := range g.image.FormerlyNamed(name) {
				maps.Copy(found, g.byOffsets.groupsOf(former.Name))
			}
		}
	}
	for _, o := range sortGroups(maps.Keys(found)) {
		for _, name := range names {
			if t := g.image.Topic(name); t.IsNew() && (o.awaits(name) || o.hasReadFormer(g.image, name)) {
				g.offsets.startYoung(now, o, t, 0)
			}
		}
	}
	return g.takeEffects(now)
}

// awaits reports whether a consumer group is known to subscribe to a topic. Unlike subscribes it
// does not count a subscription that cannot be parsed, and it parses only those that have the name.
func (o *Group) awaits(topic string) bool {
	if o.consumerGroup != nil {
		return o.consumerGroup.subscribes(topic)
	}
	return o.protocolType == consumerProtocol && slices.ContainsFunc(o.members, func(m *member) bool {
		var subscription kmsg.ConsumerMemberMetadata
		raw := m.protocols[0].Metadata
		return bytes.Contains(raw, []byte(topic)) && subscription.ReadFrom(raw) == nil &&
			slices.Contains(subscription.Topics, topic)
	})
}

// hasReadFormer reports whether the group has offsets in a deleted topic that had a name.
func (o *Group) hasReadFormer(img *image.Image, name string) bool {
	for t := range img.FormerlyNamed(name) {
		if len(o.offsets[t.Name]) > 0 {
			return true
		}
	}
	return false
}

// loadStarts makes up for the changes of topics that no coordinator has seen.
func (g *Groups) loadStarts(now time.Time, o *Group) {
	if !g.keepsStarts() {
		return
	}
	// The members may still have a deleted topic, if the group has no offsets under its name.
	var lost []assignedTopic
	for _, stored := range o.offsetTopics() {
		name, _, isAlias := protocol.SplitAlias(stored)
		if !isAlias {
			g.offsets.followGrowth(now, o, name)
		} else if len(o.offsets[name]) == 0 {
			lost = append(lost, assignedTopic{name: name})
			if t := g.image.Topic(name); t.IsNew() {
				g.offsets.startYoung(now, o, t, 0)
			}
		}
	}
	o.assigned = lost
	g.noteAssignedTopics(o)
	for i, a := range o.assigned {
		if slices.Contains(lost, assignedTopic{name: a.name}) {
			o.assigned[i].id = message.TopicID{}
		}
	}
	g.fenceOutdated(now, o)
}
