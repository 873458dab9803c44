package partition

import (
	"math"

	"github.com/troupe-broker/troupe/actors/partition/replica"
	"github.com/troupe-broker/troupe/persistence/log"
	"github.com/troupe-broker/troupe/persistence/logview"
	"github.com/troupe-broker/troupe/persistence/record"
)

// A truncation removes records. It does not undo what has happened below the cut in a history that
// was lost, so this file decides when a follower empties its log instead. The leader decides that
// for the log start: see replica.HandleFetch.

// truncationFor is the truncation that the leader's answer calls for. Below CompactedThrough,
// records may be missing because records above the cut have replaced them. After an unclean
// election that holds for any gap: it may be copied from the lost leader, or be a message that only
// the lost history has deleted. The copy is then emptied, and starts at the offset in the leader's
// next answer.
func (p *Partition) truncationFor(step replica.Step, at int64) truncation {
	if step == replica.Truncate && (at < p.log.CompactedThrough() || p.log.Compacted() && p.awaitsComparison()) {
		return truncation{fully: true}
	}
	return truncation{to: at, fully: step == replica.TruncateFully}
}

// hasOnlyLostState reports whether the log has no records that the leader could compare, but still
// knows producers or leader epochs that may be from before an unclean election.
func (p *Partition) hasOnlyLostState() bool {
	if p.log.Start() < p.log.End() || p.replica.Leadership().UncleanEpoch <= 0 || !p.awaitsComparison() {
		return false
	}
	return p.producers.Len() > 0 || lastKnownEpoch(p.log) >= 0
}

// lastKnownEpoch is the leader epoch of the log's last batch, even if that is deleted; -1 if the
// log knows none.
func lastKnownEpoch(l *log.Log) int32 {
	epoch, _ := l.View(logview.Bounds{}).EpochEnd(math.MaxInt32)
	return epoch
}

// restartFor reports whether an empty log cannot take the first fetched batch, and returns the
// offset at which it has to start again. The log may start inside the batch: a crash leaves such a
// log if the batch is lost and the log start is not. Or its deleted records have a later epoch than
// the batch, because the leader never had them.
func restartFor(l *log.Log, raw []byte) (start int64, ok bool) {
	if l.Start() < l.End() || len(raw) == 0 {
		return 0, false
	}
	b, err := record.Check(raw)
	if err != nil || b.NextOffset() <= l.End() {
		return 0, false
	}
	return min(b.BaseOffset(), l.End()), b.BaseOffset() < l.End() || b.LeaderEpoch() < lastKnownEpoch(l)
}
