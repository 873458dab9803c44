package group

import (
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors/coordinator/brain"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/internal/protocol"
)

// Offsets outlast the default retention while their topic has the records that they point to. A
// group without them would skip its backlog. A retention check asks the partitions' leaders, and
// runs again when all have answered.

// logRangeTimeout is how long a retention check waits for a partition.
const logRangeTimeout = 10 * time.Second

// logRange has the offsets of a log, each -1 while it is unknown. start is a lower bound.
type logRange struct{ start, end int64 }

// contains reports whether a group at an offset may have something to read, now or later.
func (r logRange) contains(offset int64) bool {
	isUnknown := r.start < 0 || r.end < 0
	return isUnknown || (r.start <= offset && r.start < r.end)
}

// logRanges has the ranges that the present retention check has asked for.
type logRanges struct {
	byPartition map[message.PartitionID]*logRange
	unanswered  int
}

// rangeAsk refers to a request for one end of a log's range.
type rangeAsk struct{ partition message.PartitionID }

// expireOffsets deletes a group's offsets after their retention (S75, KIP-211).
func (k *committedOffsets) expireOffsets(now time.Time, o *Group) {
	isUnused := !o.hasMembers() && !o.hasCommits()
	for _, topic := range slices.DeleteFunc(o.offsetTopics(), protocol.IsAlias) {
		var overdue []int32
		for _, p := range o.offsetPartitions(topic) {
			if k.txns.unstable[groupPartition{o.name, topic, p}] > 0 {
				continue
			}
			k.updateCopyMark(now, o, topic, p)
			switch is := o.offsets[topic][p]; {
			case isUnused && is.start == firstFetch:
				k.dropOffset(o, topic, p)
			case k.offsetExpiry(o, topic, is).After(now):
			case 0 < is.expireTime && is.expireTime < copiedExpiry: // its commit has chosen that time
				k.dropOffset(o, topic, p)
			default:
				overdue = append(overdue, p)
			}
		}
		if len(overdue) > 0 && !k.outlastsRetention(o, topic) {
			for _, p := range overdue {
				k.dropOffset(o, topic, p)
			}
		}
	}
}

// outlastsRetention reports whether a group's overdue offsets in a topic stay. They stay or go
// together, since the group would skip the later records of a partition that is empty now.
func (k *committedOffsets) outlastsRetention(o *Group, topic string) (stays bool) {
	if k.settings.KeepsOverdue == nil || !k.settings.KeepsOverdue() {
		return false
	}
	for _, index := range o.offsetPartitions(topic) {
		if at := o.offsets[topic][index].offset; at >= 0 && k.logRange(topic, index).contains(at) {
			stays = true
		}
	}
	return stays
}

// logRange returns what the present check knows of a partition, and asks its leader once.
func (k *committedOffsets) logRange(topic string, index int32) logRange {
	id, p := k.cluster.Partition(topic, index)
	if p == nil {
		return logRange{}
	}
	if known := k.ranges.byPartition[id]; known != nil {
		return *known
	}
	unknown := logRange{-1, -1}
	if p.Leader == message.NoNode {
		return unknown
	}
	if k.ranges.byPartition == nil {
		k.ranges.byPartition = map[message.PartitionID]*logRange{}
	}
	k.ranges.byPartition[id] = new(unknown)
	start := &message.FindEpochStart{Epoch: message.BeforeAllEpochs, LeaderEpoch: message.BeforeAllEpochs}
	for _, request := range []any{start, &message.ReadHighWatermark{}} {
		k.ranges.unanswered++
		k.effects.Asks = append(k.effects.Asks, brain.Ask{Ref: rangeAsk{id}, To: message.PartitionAt(p.Leader, id),
			Message: request, Timeout: logRangeTimeout})
	}
	return unknown
}

// rangeAnswered takes a leader's answer, and reports whether it was the last one.
func (k *committedOffsets) rangeAnswered(ask rangeAsk, answer any) (isLast bool) {
	r := k.ranges.byPartition[ask.partition]
	switch m := answer.(type) {
	case *message.EpochStartFound:
		if _, p := k.image.Partition(ask.partition); p != nil && m.Code == message.OK {
			r.start = p.Tier.LogStart(m.Offset)
		}
	case *message.HighWatermarkRead:
		r.end = m.Offset
	}
	k.ranges.unanswered--
	return k.ranges.unanswered == 0
}

// unusedSince returns when a group last used an offset, unless it still does.
func (o *Group) unusedSince(topic string, is offset) (since time.Time, isInUse bool) {
	since = time.UnixMilli(is.commitTime)
	switch {
	case o.hasMemberEpochs() && o.subscribes(topic):
		return since, true
	case o.hasMemberEpochs() && o.stateSince.After(since):
		return o.stateSince, false
	case o.hasMemberEpochs(), o.protocolType == "":
	case o.state == empty && o.stateSince.After(since):
		return o.stateSince, false
	case o.state == empty:
	case o.protocolType != consumerProtocol, o.state != stable, o.subscribes(topic):
		return since, true
	}
	return since, false
}

// offsetExpiry is when an offset expires. While it is in use that is in a far future.
func (k *committedOffsets) offsetExpiry(o *Group, topic string, is offset) time.Time {
	from, isInUse := o.unusedSince(topic, is)
	if isInUse || o.isOfRedrive() {
		return from.Add(1 << 62)
	}
	if promoted := is.expireTime - copiedExpiry; promoted > 0 {
		return time.UnixMilli(max(from.UnixMilli(), promoted)).Add(k.settings.Retention)
	}
	if is.expireTime != 0 {
		return time.UnixMilli(is.expireTime)
	}
	return from.Add(k.settings.Retention)
}

// isOfRedrive reports whether the offsets record which dead letters were redriven. They end only
// with their topic, because the letters would otherwise be redriven again.
func (o *Group) isOfRedrive() bool {
	return !o.hasMemberEpochs() && protocol.IsRedriveGroup(o.name, o.protocolType)
}
