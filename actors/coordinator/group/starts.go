package group

import (
	"math"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/coordinator/brain"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/internal/protocol"
)

// A member without a committed offset starts by its auto.offset.reset, usually at the end.
// It would skip what has arrived since its group first had the partition. So the group keeps a
// start in the place of the missing commit, and only the partition's owner gets it.
//
// A start is stored like a commit, so it follows its topic, is rewound, deleted and expired in the
// same way, and the first commit replaces it.

// startKind distinguishes the starts of a group from its commits. The log holds these numbers.
type startKind uint8

const (
	noStart startKind = iota // the offset is a commit
	// firstFetch is where a member began to read. It counts for later tenures, and only once the
	// group has committed anything.
	firstFetch
	// youngPartition is the beginning of a partition that is younger than the subscription.
	youngPartition
)

// watchTimeout is how long a FetchOffsets waits for a leader to watch for the first fetches.
const watchTimeout = time.Second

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

// tenureOf returns a number other than 0 for a member's assignment in a generation or an epoch.
func tenureOf(member string, generation int32) int32 {
	return (int32(message.NewClientKey(member, "")) + generation*2) | 1
}

// offsetReader is the sender of a FetchOffsets, who may be a member. Most requests name no member,
// so it is recognized by its client.
type offsetReader struct {
	*committedOffsets
	group   *Group
	request *message.FetchOffsets
	// tenures has the partitions that the client owns in a classic group. This field and the next
	// two are set at their first use.
	tenures    map[message.TopicPartition]int32
	hasCommits bool
	// firstYoung has the first young partition of the topics that were looked at.
	firstYoung map[string]int32
}

// tenure returns the reader's tenure of a partition; 0 if it is not the owner.
func (r *offsetReader) tenure(topic string, partition int32) int32 {
	o, m := r.group, r.request
	if m.All || m.Client == 0 || !r.keepsStarts() {
		return 0
	}
	if r.tenures == nil {
		r.load()
	}
	if o.consumerGroup == nil {
		return r.tenures[message.TopicPartition{Topic: topic, Index: partition}]
	}
	id, _ := r.cluster.Partition(topic, partition)
	c := o.consumerGroup.owners[id]
	switch {
	case c == nil, m.Member != "" && m.Member != c.id:
		return 0
	case m.Member == "" && message.NewClientKey(c.host, c.clientID) != m.Client:
		return 0
	}
	return tenureOf(c.id, c.assignedEpochs[id])
}

func (r *offsetReader) load() {
	o := r.group
	r.hasCommits = o.hasCommits()
	r.tenures = map[message.TopicPartition]int32{}
	r.firstYoung = map[string]int32{}
	for _, m := range o.members {
		if message.NewClientKey(m.host, m.clientID) != r.request.Client {
			continue
		}
		tenure := tenureOf(m.id, o.generation)
		for _, t := range o.assignedTopics(m) {
			for _, p := range t.Partitions {
				r.tenures[message.TopicPartition{Topic: t.Topic, Index: p}] = tenure
			}
		}
	}
}

// sees reports whether the reader gets a stored offset.
func (r *offsetReader) sees(topic string, partition int32, is *offset) bool {
	if is.start == noStart {
		return true
	}
	tenure := r.tenure(topic, partition)
	isLater := r.hasCommits && is.tenure != tenure
	return tenure != 0 && (is.start == youngPartition || isLater)
}

// ownsYoung reports whether the reader owns a young partition whose start is not stored yet. Its
// member may have newer metadata than this coordinator has followed.
func (r *offsetReader) ownsYoung(topic string, partition int32) bool {
	if r.tenure(topic, partition) == 0 {
		return false
	}
	if _, isKnown := r.firstYoung[topic]; !isKnown {
		r.firstYoung[topic] = r.group.firstAdded(topic)
		t := r.image.Topic(topic)
		if len(r.group.offsets[topic]) == 0 && (t == nil || isNew(t)) && r.group.hasReadFormer(r.image, topic) {
			r.firstYoung[topic] = 0
		}
	}
	return partition >= r.firstYoung[topic]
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

// firstFetchWatch refers to a WatchFirstFetches. The member gets its offsets after the answer, so
// its first fetch follows the watch.
type firstFetchWatch struct{ fetch *heldFetch }

// watchFirstFetches asks the leaders where the reader will begin in those of its partitions for
// which the answer has no offset.
func (r *offsetReader) watchFirstFetches(fetch *heldFetch, answer *message.OffsetsFetched) {
	watches := map[message.NodeID]*message.WatchFirstFetches{}
	for _, t := range answer.Topics {
		for _, f := range t.Offsets {
			if f.Offset >= 0 || f.Code != message.OK {
				continue
			}
			tenure := r.tenure(t.Topic, f.Partition)
			if tenure == 0 || r.group.offsets[t.Topic][f.Partition].tenure == tenure {
				continue
			}
			id, p := r.cluster.Partition(t.Topic, f.Partition)
			if p == nil || p.Leader == message.NoNode {
				continue
			}
			if watches[p.Leader] == nil {
				watches[p.Leader] = &message.WatchFirstFetches{Group: r.group.name, Client: r.request.Client}
				fetch.unanswered++
				r.effects.Asks = append(r.effects.Asks, brain.Ask{Ref: firstFetchWatch{fetch},
					To: message.BrokerAt(p.Leader), Message: watches[p.Leader], Timeout: watchTimeout})
			}
			watches[p.Leader].Partitions = append(watches[p.Leader].Partitions,
				message.ReadPosition{Partition: id, LeaderEpoch: p.LeaderEpoch, Tenure: tenure})
		}
	}
}

// storeFirstFetches stores where members have begun. A start only ever moves back.
func (k *committedOffsets) storeFirstFetches(now time.Time, m *message.GroupStarted) {
	o := k.byName[m.Group]
	if o == nil || !o.hasMembers() || !k.keepsStarts() {
		return
	}
	for _, p := range m.Positions {
		t := k.image.TopicByID(p.Partition.Topic)
		if t == nil {
			continue
		}
		was, isKnown := o.offsets[t.Name][p.Partition.Index]
		if isLower := was.start == firstFetch && p.Offset < was.offset; isLower || !isKnown {
			k.storeStart(now, o, t, p, firstFetch)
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

// isNew reports whether a topic exists and was not undeleted, which would bring back old records.
func isNew(t *image.Topic) bool { return t != nil && len(t.Deletions) == 0 }

// TopicsCreated is part of brain.CreationFollower. A group starts at the beginning of a topic for
// which it was waiting, or whose predecessor it has read.
func (g *Groups) TopicsCreated(now time.Time, names []string) Effects {
	if !g.keepsStarts() {
		return Effects{}
	}
	for _, o := range g.sorted() {
		isWaiting := o.subscriptions()
		for _, name := range names {
			if t := g.image.Topic(name); isNew(t) && (isWaiting[name] || o.hasReadFormer(g.image, name)) {
				g.offsets.startYoung(now, o, t, 0)
			}
		}
	}
	return g.takeEffects(now)
}

// subscriptions returns the topics that the members of a consumer group are known to subscribe to.
func (o *Group) subscriptions() map[string]bool {
	if o.consumerGroup != nil {
		return setOf(o.consumerGroup.subscribedTopics())
	}
	var names []string
	for _, m := range o.members {
		var subscription kmsg.ConsumerMemberMetadata
		if o.protocolType == consumerProtocol && subscription.ReadFrom(m.protocols[0].Metadata) == nil {
			names = append(names, subscription.Topics...)
		}
	}
	return setOf(names)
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
			if t := g.image.Topic(name); isNew(t) {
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
