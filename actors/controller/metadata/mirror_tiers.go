package metadata

import (
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/persistence/logview"
)

// rewindTier has the tier of an adopted partition end at or below an offset. next is what remains
// of it, or zero. Its version proves that no upload has followed the records that were set aside.
func (t mirroredTopic) rewindTier(index int32, end int64, next logview.Tier) message.Problem {
	switch before := t.topic.Partitions[index].Tier.OrZero(); {
	case before.End <= end:
	case t.Diverged && end == 0 && !before.HasRecords():
		t.emptyTier(index)
	case !t.Diverged || next.Version != before.Version+1:
		return refuse(message.InvalidUpdateVersion, "The object store has got records of %s meanwhile.", t.Name)
	case next.End != end || (end == 0 && next.Start != 0) || (end > 0 && next.Start != before.Start):
		return refuse(message.InvalidRequest, "The tier of partition %d does not fit the offset %d.", index, end)
	default:
		t.collect(&message.TierRecord{Partition: t.topic.PartitionID(index), Tier: next})
	}
	return message.Problem{}
}

// emptyTier gives up the objects of a partition whose log begins again at offset 0.
func (t mirroredTopic) emptyTier(index int32) {
	if before := t.topic.Partitions[index].Tier.OrZero(); before.End > 0 {
		empty := logview.Tier{Version: before.Version + 1, LastEpoch: -1}
		t.collect(&message.TierRecord{Partition: t.topic.PartitionID(index), Tier: empty})
	}
}
