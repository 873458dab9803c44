package group

import (
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/internal/protocol"
)

// committedOffsets stores, returns and expires the offsets of a coordinator's groups. It knows
// nothing of rebalances or timers, and changes no membership.
type committedOffsets struct {
	*environment
	*directory
	*outbox
	// txns are the offsets of open transactions, which are not in their groups yet.
	txns txns
	// keepsDeleted is set if deleted topics can return.
	keepsDeleted bool
	// lastCommit numbers offset commits, so that the later of two wins.
	lastCommit int64
	// ranges describes the logs in which offsets are overdue.
	ranges logRanges
	// doubtedUntil is the end of the time in which a missing offset may be one that damage has taken.
	doubtedUntil time.Time
}

// offset is a committed offset, or a start.
type offset struct {
	offset      int64
	leaderEpoch int32 // -1: not known
	// partitions is how many partitions the topic had for the group; 0: not known.
	partitions int32
	metadata   string
	topicID    message.TopicID // zero: not known
	commitTime int64           // milliseconds
	expireTime int64           // milliseconds; 0: the general retention applies; see copiedExpiry
	order      int64           // position among all commits: the later of two wins
	// storesID is set if the record has topicID, as it must where deleted topics are kept.
	storesID bool
	start    startKind
	// tenure identifies the assignment in which a member made its first fetch. It is not stored.
	tenure int32
	// checkedEpoch is the last unclean election after which the offset was compared with the log. It
	// is not stored.
	checkedEpoch int32
	// moves are not stored either: a replay derives them from the commits in the log.
	moves moveHistory
}

// storeOffsets stores the offsets of a commit that is allowed. by is nil unless a member by KIP-848
// commits.
func (k *committedOffsets) storeOffsets(
	now time.Time, m *message.CommitOffsets, by *consumerMember,
) *message.OffsetsCommitted {
	if commitSize(m) > k.settings.BatchBytesMax {
		return &message.OffsetsCommitted{Code: message.InvalidCommitOffsetSize}
	}
	o := k.getOrCreate(now, m.Group)
	answer := &message.OffsetsCommitted{Codes: make([]message.Code, len(m.Offsets))}
	for i, c := range m.Offsets {
		if len(c.Metadata) > k.settings.MetadataMax {
			answer.Codes[i] = message.OffsetMetadataTooLarge
			continue
		}
		if hasLostName(k.image, &c) || k.commitsReplaced(by, &c) {
			answer.Codes[i] = message.UnknownTopicOrPartition
			continue
		}
		isUnexpected := m.Expected != nil && m.Expected[i] != o.committedOffset(c.Topic, c.Partition)
		if isUnexpected || by.isStaleCommit(m, &c) {
			answer.Codes[i] = message.StaleMemberEpoch
			continue
		}
		is := k.newOffset(now, m.Group, &m.Offsets[i])
		if m.Retention > 0 {
			is.expireTime = is.commitTime + m.Retention.Milliseconds()
		}
		if m.Expected != nil && k.marksCopies(c.Topic) { // a mirror's commits are conditional
			is.expireTime = copiedExpiry
		}
		o.setOffset(c.Topic, c.Partition, is)
		k.addRecord(offsetRecord(o.name, c.Topic, c.Partition, &is))
	}
	return answer
}

// committedOffset returns -1 if the group has none, or a negative one.
func (o *Group) committedOffset(topic string, partition int32) int64 {
	if is, ok := o.offsets[topic][partition]; ok && is.start == noStart {
		return max(is.offset, -1)
	}
	return -1
}

// newOffset returns what is stored of a committed offset.
func (k *committedOffsets) newOffset(now time.Time, group string, c *message.CommittedOffset) offset {
	k.lastCommit++
	return offset{offset: c.Offset, leaderEpoch: c.LeaderEpoch, metadata: c.Metadata, topicID: c.TopicID,
		storesID: k.keepsDeleted || k.keepsStarts(), partitions: k.knownPartitions(group, c),
		commitTime: now.UnixMilli(), order: k.lastCommit}
}

// commitSize is about how many bytes a commit takes in the log.
func commitSize(m *message.CommitOffsets) (n int) {
	for i := range m.Offsets {
		n += 64 + len(m.Group) + len(m.Offsets[i].Topic) + len(m.Offsets[i].Metadata)
	}
	return n
}

func (o *Group) setOffset(topic string, partition int32, is offset) {
	if o.offsets == nil {
		o.offsets = map[string]map[int32]offset{}
	}
	of := o.offsets[topic]
	if of == nil {
		of = map[int32]offset{}
		o.offsets[topic] = of
		o.grow(topicBytes + len(topic) + o.directory.byOffsets.add(topic, o))
	}
	was, existed := of[partition]
	switch {
	case !existed:
		o.grow(offsetBytes)
		o.directory.byOffsets[topic].count(is.topicID, 1)
	case was.topicID != is.topicID:
		o.directory.byOffsets[topic].count(was.topicID, -1)
		o.directory.byOffsets[topic].count(is.topicID, 1)
	}
	o.grow(len(is.metadata) - len(was.metadata))
	is.moves = was.moves
	if is.start == noStart && (!existed || was.start != noStart || was.offset != is.offset) {
		is.moves.add(is.commitTime, o.presentSince())
	}
	of[partition] = is
}

func (o *Group) removeOffset(topic string, partition int32) {
	was, existed := o.offsets[topic][partition]
	if !existed {
		return
	}
	o.grow(-offsetBytes - len(was.metadata))
	o.directory.byOffsets[topic].count(was.topicID, -1)
	delete(o.offsets[topic], partition)
	if len(o.offsets[topic]) == 0 {
		delete(o.offsets, topic)
		o.grow(-topicBytes - len(topic) - o.directory.byOffsets.remove(topic, o))
	}
}

// offsetTopics returns the topics with committed offsets, by name.
func (o *Group) offsetTopics() []string {
	names := make([]string, 0, len(o.offsets))
	for name := range o.offsets {
		names = append(names, name)
	}
	slices.Sort(names)
	return names
}

func (o *Group) offsetPartitions(topic string) []int32 {
	all := make([]int32, 0, len(o.offsets[topic]))
	for p := range o.offsets[topic] {
		all = append(all, p)
	}
	slices.Sort(all)
	return all
}

// fetchOffsets is S73. The offset is -1 where the reader sees none, whatever the reason.
func (r *offsetReader) fetchOffsets() *message.OffsetsFetched {
	o, m, wanted := r.group, r.request, r.request.Topics
	if code := o.validateFetch(m); code != message.OK {
		return &message.OffsetsFetched{Code: code}
	}
	if m.All {
		for _, name := range o.visibleTopics() {
			isStart := func(p int32) bool { return o.offsets[name][p].start != noStart }
			committed := slices.DeleteFunc(o.offsetPartitions(name), isStart)
			wanted = append(wanted, message.TopicPartitions{Topic: name, Partitions: committed})
		}
	}
	answer := &message.OffsetsFetched{Topics: make([]message.FetchedTopic, len(wanted))}
	for i, t := range wanted {
		answer.Topics[i] = message.FetchedTopic{Topic: t.Topic, Offsets: make([]message.FetchedOffset, len(t.Partitions))}
		for j, p := range t.Partitions {
			f := message.FetchedOffset{Partition: p, Offset: -1, LeaderEpoch: -1}
			is, ok := o.offsets[t.Topic][p]
			if !ok {
				is = offset{leaderEpoch: -1}
				ok = r.ownsYoung(t.Topic, p)
			}
			ok = ok && r.sees(t.Topic, p, &is)
			if m.RequireStable && r.txns.unstable[groupPartition{m.Group, t.Topic, p}] > 0 {
				f.Code = message.UnstableOffsetCommit
			} else if ok && !protocol.IsAlias(t.Topic) && (!m.OnlyCopies || is.expireTime == copiedExpiry) {
				f.Offset = is.offset
				f.LeaderEpoch = is.leaderEpoch
				f.Metadata = is.metadata
			}
			answer.Topics[i].Offsets[j] = f
		}
	}
	return answer
}

// validateFetch is S74: a client that names a member id must be a member, in its current epoch.
func (o *Group) validateFetch(m *message.FetchOffsets) message.Code {
	if !o.hasMemberEpochs() || m.Member == "" && m.MemberEpoch < 0 {
		return message.OK
	}
	if s := o.streamsGroup(); s != nil {
		return s.CheckFetch(m)
	}
	switch c := o.consumerGroup.member(m.Member); {
	case c == nil:
		return message.UnknownMemberID
	case c.epoch != m.MemberEpoch:
		return message.StaleMemberEpoch
	}
	return message.OK
}

// deleteOffsets is S76.
func (k *committedOffsets) deleteOffsets(m *message.DeleteOffsets) *message.OffsetsDeleted {
	o := k.byName[m.Group]
	switch {
	case o == nil, o.shareGroup() != nil:
		return &message.OffsetsDeleted{Code: message.GroupIDNotFound}
	case o.state != empty && o.protocolType != consumerProtocol:
		return &message.OffsetsDeleted{Code: message.NonEmptyGroup}
	}
	answer := &message.OffsetsDeleted{}
	for _, t := range m.Topics {
		used := o.subscribes(t.Topic)
		for _, p := range t.Partitions {
			code := message.OK
			if used {
				code = message.GroupSubscribedToTopic
			} else if _, there := o.offsets[t.Topic][p]; there ||
				k.txns.unstable[groupPartition{m.Group, t.Topic, p}] > 0 {
				k.dropOffset(o, t.Topic, p)
			}
			answer.Codes = append(answer.Codes, code)
		}
	}
	return answer
}

// dropOffset deletes an offset, and writes a tombstone for it.
func (k *committedOffsets) dropOffset(o *Group, topic string, partition int32) {
	o.removeOffset(topic, partition)
	k.txns.removePartition(groupPartition{o.name, topic, partition})
	k.addRecord(offsetRecord(o.name, topic, partition, nil))
}
