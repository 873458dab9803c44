package image

import (
	"math"

	"github.com/troupe-broker/troupe/actors/message"
)

// HistoryEpoch returns the first leader epoch after the last unclean election, recovery or rewind.
// Leaders of earlier epochs may have had other committed records at the same offsets.
func (p *Partition) HistoryEpoch() int32 {
	epoch := max(p.Unclean.Last().LeaderEpoch, 0)
	if p.Mirror != nil {
		epoch = max(epoch, p.Mirror.Rewind.LeaderEpoch)
	}
	return epoch
}

// HistoryEpoch returns a partition's epoch, and one that no leader has if the partition is
// unknown. The image may be nil.
func (i *Image) HistoryEpoch(id message.PartitionID) int32 {
	if i == nil {
		return math.MaxInt32
	}
	switch t, p := i.Partition(id); {
	case p == nil:
		return math.MaxInt32
	case t.RestoredFrom != "": // the elections of its original are unknown
		return max(p.HistoryEpoch(), RecoveryEpochStep)
	default:
		return p.HistoryEpoch()
	}
}
