package task

import (
	"cmp"
	"context"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/troupe-broker/troupe/apps/connect/worker/state"
	"github.com/troupe-broker/troupe/internal/client/fault"
	"github.com/troupe-broker/troupe/internal/client/mirrors"
	"github.com/troupe-broker/troupe/internal/protocol"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// After a failover or a restore, the cluster or the topic has another ID, and new records get the
// offsets of the lost ones. A sink then needs the offset at which the two logs part.

// setbacks has the ends of the copies and the backups that have replaced a sink's logs.
type setbacks struct {
	cluster  string
	offsets  state.SinkOffsets
	copies   map[connect.Partition]state.CopyEnd
	restores map[connect.Partition]int64
}

// findSetbacks sends no request unless an ID differs from the one that the sink has stored.
func (l *ledger) findSetbacks(partitions []connect.Partition, offsets state.SinkOffsets) (s setbacks, err error) {
	s = setbacks{cluster: l.clusterID, offsets: offsets}
	var epochs kadm.OffsetForLeaderEpochRequest
	for _, p := range partitions {
		stored, isStored := offsets.Stored(p)
		if !isStored || (stored.TopicID == l.topics[p.Topic].ID && !s.hasMoved(stored)) {
			continue
		}
		if s.copies == nil {
			s.copies = l.loadCopyEnds()
		}
		if _, isCopy := s.copies[p]; !isCopy {
			epochs.Add(p.Topic, p.Number, *cmp.Or(stored.Epoch, new(int32))+state.SkippedEpochs)
		}
	}
	if len(epochs) > 0 {
		s.restores, err = l.loadRestoredEnds(epochs)
	}
	return s, err
}

func (s setbacks) hasMoved(stored state.Progress) bool {
	return stored.Cluster != "" && stored.Cluster != s.cluster
}

// loadCopyEnds returns none if the brokers have no mirrors, or the user may not see them. A sink
// that needs an end then fails, and names a command.
func (l *ledger) loadCopyEnds() map[connect.Partition]state.CopyEnd {
	ctx, cancel := context.WithTimeout(l.ctx, state.TransactionTimeout)
	defer cancel()
	all, err := mirrors.NewClient(l.env.Cluster.Kafka).Status(ctx, "")
	if err != nil {
		l.log.Info("the sink cannot see whether a mirror has failed over", "err", err)
	}
	ends := map[connect.Partition]state.CopyEnd{}
	for _, m := range all {
		isComplete := m.State != protocol.MirrorFailedOver && m.LateRecords() == 0 &&
			(m.SourceError == "" || m.State == protocol.MirrorPromoted)
		for _, end := range m.Ends {
			p := connect.Partition{Topic: end.Topic, Number: end.Partition}
			ends[p] = state.CopyEnd{Cluster: m.SourceCluster, Source: end.SourceID, Offset: end.Offset,
				IsComplete: isComplete}
		}
	}
	return ends
}

// loadRestoredEnds asks for leader epochs that a restore or a failover has skipped. They end where
// the backup or the copy did. Any other log has not reached them.
func (l *ledger) loadRestoredEnds(epochs kadm.OffsetForLeaderEpochRequest) (map[connect.Partition]int64, error) {
	ctx, cancel := context.WithTimeout(l.ctx, state.TransactionTimeout)
	defer cancel()
	topics, err := l.env.Cluster.Admin.OffsetForLeaderEpoch(ctx, epochs)
	if err != nil {
		return nil, fault.Explain("the leader epochs", err)
	}
	ends := map[connect.Partition]int64{}
	for _, partitions := range topics {
		for _, end := range partitions {
			if end.Err == nil && end.EndOffset >= 0 {
				ends[connect.Partition{Topic: end.Topic, Number: end.Partition}] = end.EndOffset
			}
		}
	}
	return ends, nil
}

// decide is the verdict of the offsets, with a gap from where the logs part, or from before.
func (s setbacks) decide(p connect.Partition, log state.Log) state.Verdict {
	stored, _ := s.offsets.Stored(p)
	v, isCopy := s.offsets.InCopy(p, log.Topic, s.copies[p])
	if !isCopy {
		v = s.offsets.Decide(p, log)
	}
	common := s.offsets.Committed(p)
	if restored := s.restores[p]; restored > log.Start { // an epoch that is gone ends at the log start
		common = max(common, restored)
	}
	common = min(common, log.End)
	if earlier, isPending := stored.CommonEnd(); isPending {
		common = min(common, earlier)
	}
	// The gap of a move replaces no report of another loss.
	isClear := stored.Gap.Cause == "" || stored.HasSetback()
	if v.Reason == state.Stored && s.hasMoved(stored) && isClear && common >= stored.Next {
		v.Progress.Gap = state.Gap{Cause: state.CauseMoved, From: common}
		v.Progress.Epoch = nil
	}
	if v.Reason != state.Restored {
		return v
	}
	if !isCopy {
		v.Gap.From = common
		v.Progress.Gap = v.Gap
	}
	wentBack := stored.Gap.Cause == causeWentBack && stored.ReadEnd() > v.Gap.From
	if isRefusal(stored.Gap) || wentBack { // a move does not settle it
		v.Progress.Gap = stored.Gap
		if v.Gap.Cause != "" {
			v.Progress.Gap.From = min(stored.Gap.From, v.Gap.From)
		}
	}
	return v
}

// rewind is the function Rewind of the sink's task.
func (l *ledger) rewind(ctx context.Context, own connect.Checkpoints) error {
	matches, err := l.compareOwn(ctx, own)
	if err != nil {
		return err
	}
	for p, m := range matches {
		end, isKnown := l.places[p].progress.FailoverEnd()
		switch c := own[p]; {
		case !isKnown:
		case c.Next > end && (m != matchSame || c.Checksum == 0):
			l.log.Warn("the sink has written records that a failover lost", "topic", p.Topic, "partition", p.Number,
				"from", end, "before", c.Next)
			own[p] = connect.Checkpoint{Next: end}
			delete(matches, p)
		case m != matchOther:
			delete(matches, p)
		}
	}
	return l.refuseOwn(ctx, own, matches)
}

// hasSetback reports whether a failover or a restore is the latest gap of some partition.
func (l *ledger) hasSetback() bool {
	for _, at := range l.places {
		if at.progress.HasSetback() {
			return true
		}
	}
	return false
}

// seekCommand returns the command that moves each failed partition to the start of its gap.
func (l *ledger) seekCommand() string {
	starts := map[connect.Partition]int64{}
	for p, at := range l.places {
		gap := at.progress.Gap
		wentBack := gap.Cause == causeWentBack && at.read > at.end
		if wentBack || gap.Cause == causeAhead {
			starts[p] = gap.From
		}
	}
	return state.SeekCommand(l.plan.Group, starts, 1)
}
