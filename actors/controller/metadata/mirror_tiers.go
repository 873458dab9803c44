package metadata

import (
	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/persistence/logview"
)

// rewoundTier returns the records by which the tier of an adopted partition ends at or below an
// offset. next is what remains of it, or zero. Its version proves that no upload has followed the
// records that were set aside.
func rewoundTier(t *image.Topic, index int32, end int64, diverged bool,
	next logview.Tier) (records []message.MetadataRecord, p message.Problem) {
	switch before := t.Partitions[index].Tier.OrZero(); {
	case before.End <= end:
	case diverged && end == 0 && !before.HasRecords():
		records = emptiedTier(t, index)
	case !diverged || next.Version != before.Version+1:
		p = refuse(message.InvalidUpdateVersion, "The object store has got records of %s meanwhile.", t.Name)
	case next.End != end || (end == 0 && next.Start != 0) || (end > 0 && next.Start != before.Start):
		p = refuse(message.InvalidRequest, "The tier of partition %d does not fit the offset %d.", index, end)
	default:
		records = append(records, &message.TierRecord{Partition: t.PartitionID(index), Tier: next})
	}
	return records, p
}

// emptiedTier returns the records that give up the objects of a log which begins again at offset 0.
func emptiedTier(t *image.Topic, index int32) []message.MetadataRecord {
	before := t.Partitions[index].Tier.OrZero()
	if before.End == 0 {
		return nil
	}
	empty := logview.Tier{Version: before.Version + 1, LastEpoch: -1}
	return []message.MetadataRecord{&message.TierRecord{Partition: t.PartitionID(index), Tier: empty}}
}
