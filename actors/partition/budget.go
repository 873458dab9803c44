package partition

import (
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/partition/producers"
	"github.com/troupe-broker/troupe/actors/stage"
)

// exceedsBudget reports whether a budget that is full refuses a batch. Tombstones and dead letters
// pass while the partition's reserve lasts.
//
// The retry of a stored batch is acknowledged. The batches after a refused one are out of sequence,
// but get the budget's error too, since their producer has made no mistake. Markers and the
// messages of streams come from actors, and a stream refuses messages itself.
func (l localLog) exceedsBudget(m *message.Append, v producers.Verdict) bool {
	bytes := int64(len(m.Batch))
	switch {
	case v.Duplicate:
		return false
	case v.Code == message.OutOfOrderSequenceNumber, v.Code == message.UnknownProducerID:
		bytes = 0
	case v.Code != message.OK:
		return false
	}
	if isLetter := m.FromClient && m.Client == nil; isLetter || m.OnlyDeletes {
		return !l.carried.budgetReserve.Take(l.Bytes()+l.leadership.Tier.OrZero().Bytes, bytes)
	}
	return m.Client != nil
}

// hurryForBudget has a log under a full budget compacted if it has new records. No append may come
// that would end its segment.
func (k *compaction) hurryForBudget(c stage.Context, l localLog, disk *commits) error {
	if l.leadership.Config.FullBudget == "" {
		return nil
	}
	return k.hurry(c, l, disk)
}

// rollEarly seals the active segment, so that a pass can compact it. Under a full budget even a few
// tombstones are worth that, since only they can free space.
func (l localLog) rollEarly() (rolled bool, err error) {
	if l.leadership.Config.FullBudget != "" && !l.DiskFull() {
		return l.Seal()
	}
	return l.RollForCompaction()
}
