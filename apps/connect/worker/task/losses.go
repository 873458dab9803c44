package task

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/troupe-broker/troupe/apps/connect/tables/tablestatus"
	"github.com/troupe-broker/troupe/apps/connect/tables/tablesync"
	"github.com/troupe-broker/troupe/apps/connect/worker/state"
	"github.com/troupe-broker/troupe/internal/client/fault"
	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// lossesShown bounds the partitions that a status names. The log names all.
const lossesShown = 6

// Causes of a gap, after which it is unknown whether the sink has missed records.
const (
	causeWentBack  = "the log has gone back"
	causeGone      = "the partition is deleted, or access rules hide it"
	causeReplaced  = "the log lacks records that the sink has read"
	causeAhead     = causeReplaced + " from there on"
	causeUnproven  = "compaction has removed the record that would show whether the brokers were restored"
	causeCompacted = "compaction may have removed tombstones while the sink was behind, so raise delete.retention.ms"
	causeNoValues  = "compaction may have removed the long values that an update lacks, so set REPLICA IDENTITY FULL"
)

// isRefusal reports whether a gap keeps the task failed. Only with causeAhead is its From known to
// skip nothing.
func isRefusal(gap state.Gap) bool { return gap.Cause == causeReplaced || gap.Cause == causeAhead }

// noteGap reports a gap, which the next commit stores.
func (l *ledger) noteGap(p connect.Partition, gap state.Gap) {
	at := l.places[p]
	at.progress.Gap = gap
	at.isStored = false
	l.warnGap(p, gap)
	l.reportLosses()
}

func (l *ledger) warnGap(p connect.Partition, gap state.Gap) {
	l.log.Warn("the sink may have missed records", "topic", p.Topic, "partition", p.Number, "from", gap.From, "cause", gap.Cause)
}

func (l *ledger) warnDeleted(p connect.Partition, unread, start int64) {
	l.log.Warn("records were deleted before the sink had written them", "topic", p.Topic, "partition", p.Number, "from", unread, "before", start)
}

// noteGone finds the partitions among own that the sink is to read, and that the brokers do not
// list. Their gaps are not stored, since a hidden topic can return with all its records.
func (l *ledger) noteGone(own []connect.Partition, offsets state.SinkOffsets) {
	gone := map[connect.Partition]state.Progress{}
	for _, p := range own {
		progress, isStored := offsets.Stored(p)
		if !isStored || l.places[p] != nil || !l.plan.Reads(p.Topic) {
			continue
		}
		progress.Gap = state.Gap{Cause: causeGone, From: progress.Next}
		gone[p] = progress
		if _, isLogged := l.gone[p]; !isLogged {
			l.warnGap(p, progress.Gap)
		}
	}
	l.gone = gone
}

// reportLosses sets the detail "lost". Partitions that exist come first.
func (l *ledger) reportLosses() {
	if tablesync.IsOn(l.plan.Config) { // such a sink has its tables read again
		return
	}
	var losses []string
	add := func(p connect.Partition, progress state.Progress) {
		if gap := progress.Gap; gap.Cause != "" && gap.Cause != state.CauseMoved {
			losses = append(losses, fmt.Sprintf("%s: records from offset %d on may be missing, since %s", p, gap.From, gap.Cause))
		}
		if progress.Lost > 0 {
			losses = append(losses, fmt.Sprintf("%s: up to %s left the topic unwritten, so raise the retention", p,
				text.Plural(progress.Lost, "record")))
		}
	}
	for _, p := range slices.SortedFunc(maps.Keys(l.places), state.ComparePartitions) {
		add(p, l.places[p].progress)
	}
	for _, p := range slices.SortedFunc(maps.Keys(l.gone), state.ComparePartitions) {
		add(p, l.gone[p])
	}
	if more := len(losses) - lossesShown; more > 0 {
		losses = append(losses[:lossesShown], "and "+text.Count(more)+" more, which the log has named")
	}
	l.report.setDetail(tablestatus.Lost, l.plan.Redact(strings.Join(losses, "; ")))
}

// lowerEnds lowers the end of each place to that of the leader epoch that the sink has read last.
// A log that was truncated thus ends before the place, also after it has grown again.
func (l *ledger) lowerEnds(ctx context.Context, isProven func(connect.Partition) bool) error {
	var request kadm.OffsetForLeaderEpochRequest
	for p, at := range l.places {
		if at.progress.Epoch != nil && !isProven(p) {
			request.Add(p.Topic, p.Number, *at.progress.Epoch)
		}
	}
	if len(request) == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, state.TransactionTimeout)
	defer cancel()
	ends, err := l.env.Cluster.Admin.OffsetForLeaderEpoch(ctx, request)
	if err != nil {
		return fault.Explain("the leader epochs", err)
	}
	for p, at := range l.places {
		end, isListed := ends[p.Topic][p.Number]
		if end.Err != nil {
			return fault.Explain(p.String(), end.Err)
		}
		if isListed && end.EndOffset >= 0 {
			at.end = min(at.end, max(end.EndOffset, at.start))
		}
	}
	return nil
}

// checkEnds fails if the log of a partition has gone back behind its place. It commits the gap
// first: a log can grow past the place again without a new leader epoch.
func (l *ledger) checkEnds(ctx context.Context) (wentBack error) {
	for p, at := range l.places {
		if at.read <= at.end {
			continue
		}
		wentBack = fmt.Errorf("%s ends at offset %d or has gone back to it, but the connector was at %d",
			p, at.end, at.read)
		if end, isKnown := at.progress.CommonEnd(); isKnown {
			l.noteGap(p, state.Gap{Cause: causeWentBack, From: min(end, at.end)})
		} else if gap := at.progress.Gap; gap.Cause != causeWentBack || gap.From > at.end {
			l.noteGap(p, state.Gap{Cause: causeWentBack, From: at.end})
		}
	}
	if wentBack == nil {
		return nil
	}
	if err := l.commit(ctx, nil); err != nil {
		return err
	}
	return fmt.Errorf("%w: stop it and set its offsets, or run: %s", wentBack, l.seekCommand())
}
