package group

import (
	"slices"
	"time"
)

// copiedExpiry is the expireTime that marks an offset as a mirror's copy: the start of the year
// 9999, which no client's retention reaches. Only the source deletes such an offset.
//
// After a promotion or an undelete, the time at which the retention starts is added to the mark.
// commitTime cannot carry that time, because checkOffset compares it with unclean elections. Older
// releases read all marks as a long retention.
const copiedExpiry = 253_370_764_800_000

// keptExpiry marks any other offset that follows the source: a copy by an older release, or a
// commit on the standby. It does not expire either, but does not count as a copy.
const keptExpiry = copiedExpiry - 1

// marksCopies reports whether a mirror's commit in a topic gets copiedExpiry. This node's image may
// not list the group among the mirror's yet.
func (k *committedOffsets) marksCopies(topic string) bool {
	if k.image == nil {
		return false
	}
	t := k.image.Topic(topic)
	return t != nil && t.IsMirrored()
}

// followsSource reports whether a mirror maintains a group's offsets in a topic. That ends with the
// promotion of either.
func (k *committedOffsets) followsSource(group, topic string) bool {
	if k.image == nil {
		return false
	}
	t := k.image.Topic(topic)
	if t == nil || !t.IsMirrored() {
		return false
	}
	m := k.image.Mirror(t.Mirror.Mirror)
	if m == nil {
		return false
	}
	_, isCopied := slices.BinarySearch(m.CopiedGroups, group)
	_, hasMoved := slices.BinarySearch(m.MovedGroups, group)
	return isCopied && !hasMoved
}

// updateCopyMark marks an offset that follows the source, such as a copy by an older release. It
// starts the retention of a marked offset that no longer does.
//
// No transaction may be open on the offset, because the new record would win over it in a replay.
func (k *committedOffsets) updateCopyMark(now time.Time, o *Group, topic string, partition int32) {
	is, follows := o.offsets[topic][partition], k.followsSource(o.name, topic)
	if follows == (is.expireTime == copiedExpiry || is.expireTime == keptExpiry) {
		return
	}
	is.expireTime = keptExpiry
	if !follows {
		is.expireTime = copiedExpiry + now.UnixMilli()
	}
	o.setOffset(topic, partition, is)
	k.addRecord(offsetRecord(o.name, topic, partition, &is))
}
