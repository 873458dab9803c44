package sim

import (
	"github.com/troupe-broker/troupe/persistence/logview"
	"github.com/troupe-broker/troupe/sim/check"
)

// logStarts has the log start of each replica, and the leader epoch in which it got there.
type logStarts struct{ last map[partitionCopy]logStart }

type logStart struct {
	offset int64
	epoch  int32
}

// check notes the bounds of a replica. If it leads after an unclean election, no follower in sync
// may have kept a higher log start from before. Followers may move theirs ahead later, since each
// applies retention by itself. A log start within the tier has deleted nothing.
func (s *logStarts) check(o *clusterChecker, h *host, of *check.Partition, b logview.Bounds) {
	if s.last == nil {
		s.last = map[partitionCopy]logStart{}
	}
	if at := (partitionCopy{h.ID, of}); s.last[at].offset != b.LogStart {
		s.last[at] = logStart{b.LogStart, b.LeaderEpoch}
	}
	_, p := o.newestImage.Partition(of.ID())
	if p == nil || !b.IsLeader || p.LeaderEpoch != b.LeaderEpoch || p.Unclean.Last().LeaderEpoch != b.LeaderEpoch {
		return
	}
	for _, n := range p.ISR {
		kept := s.last[partitionCopy{n, of}]
		if kept.epoch < b.LeaderEpoch && kept.offset > max(b.LogStart, p.Tier.OrZero().End) && o.bounds(n, of).LogStart == kept.offset {
			o.trial.history.Fail(check.LogStartIsTheLeaders, "%s: node %d is in sync with the log start %d of epoch %d, and node %d leads from %d.",
				of, n, kept.offset, kept.epoch, h.ID, b.LogStart)
		}
	}
}
