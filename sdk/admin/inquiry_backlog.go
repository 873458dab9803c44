package admin

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/internal/protocol"
	"github.com/troupe-broker/troupe/internal/protocol/lag"
	"github.com/troupe-broker/troupe/internal/protocol/progress"
	"github.com/troupe-broker/troupe/sdk/vitals"
)

// unknownAge is longer than any age that is known.
const unknownAge = progress.UnknownAge

// partitionBacklog is what a group has left to read in a partition.
type partitionBacklog struct {
	partitionRef
	owner *memberFacts // nil: none
	// bounds is nil if no leader has answered.
	bounds *logBounds
	// committed is -1 if there is no committed offset.
	committed int64
	// from is the offset from which records are known to wait; -1: none is known.
	from int64
	// offset is how the committed offset has changed.
	offset protocol.OffsetProgress
	// unchanged is for how long members have had the partition without a new commit.
	unchanged time.Duration
	// moving is set if the offset has changed within the patience.
	moving bool
	// fetching is set if the owner keeps fetching the topic. It is looked for only if the owner's time
	// between commits is unknown or long.
	fetching bool
	// first is nil if it was not looked for, or could not be read.
	first *firstRecord
	// isExamined is set if it was looked for.
	isExamined bool
	// measured is empty unless the coordinator's node has reported it.
	measured vitals.Waits
	// retention has the topic's settings, if they were looked for and the user may see them.
	retention settingMap
	// throttle is set if the owner is held back in reading the topic.
	throttle *Throttle
	verdict  progress.Verdict
}

func (b *partitionBacklog) lag() int64 {
	if b.bounds == nil || b.from < 0 {
		return 0
	}
	return b.bounds.lagAt(b.from).Records
}

func (b logBounds) lagAt(offset int64) lag.Lag {
	return lag.Of(lag.Position{Committed: offset, Start: b.start, End: b.end})
}

// unread returns the range that a consumer can read next. One that has passed the last stable
// offset reads uncommitted records.
func (b *partitionBacklog) unread() logRange {
	if b.from > b.bounds.stable {
		return logRange{b.partitionRef, b.from, b.bounds.end, false}
	}
	return logRange{b.partitionRef, b.from, b.bounds.stable, true}
}

// waits reports whether records wait, or may wait.
func (b *partitionBacklog) waits() bool {
	return b.lag() > 0 && (b.first == nil || b.first.offset >= 0)
}

// heldBack reports whether only records after the last stable offset are left.
func (b *partitionBacklog) heldBack() bool {
	return b.lag() > 0 && !b.waits() && b.from <= b.bounds.stable && b.bounds.stable < b.bounds.end
}

// recordAge is the age of the first record that waits; 0 if none is known. Producers choose
// timestamps, so one that is missing or far ahead proves nothing.
func (b *partitionBacklog) recordAge() time.Duration {
	if b.first == nil || b.first.offset < 0 {
		return 0
	}
	if age := time.Since(b.first.written); b.first.written.UnixMilli() > 0 && age > -time.Minute {
		return max(age, 0)
	}
	return unknownAge
}

// lacksPosition reports whether it is unknown which records an owner has to read, although it has
// had the time to commit.
func (b *partitionBacklog) lacksPosition(patience time.Duration) bool {
	return b.from < 0 && b.bounds != nil && b.bounds.end > b.bounds.start && b.unchanged > patience
}

// readableFor is for how long the first record that waits has been readable; 0 if there is none.
// The node's measurement corrects a timestamp that is older than the record's arrival or commit.
func (b *partitionBacklog) readableFor() time.Duration {
	switch {
	case !b.waits():
		return 0
	case b.first == nil && b.isExamined: // it could not be read
		return max(b.measured.Waited, time.Nanosecond)
	case b.first == nil:
		return cmp.Or(b.measured.Waited, unknownAge)
	case b.measured.Waited > 0:
		return max(min(b.recordAge(), b.measured.Waited), time.Nanosecond)
	}
	return max(b.recordAge(), time.Nanosecond)
}

// waited is for how long records have waited for members without a commit.
func (b *partitionBacklog) waited() time.Duration { return min(b.readableFor(), b.unchanged) }

// offsetHistory has the offsets of one group in earlier looks, for brokers that report no times.
type offsetHistory map[partitionRef]seenOffset

type seenOffset struct {
	offset  int64
	changed time.Time // zero: before the first look
}

// unchanged notes an offset, and returns the time since it changed.
func (h offsetHistory) unchanged(p partitionRef, offset int64) time.Duration {
	seen, ok := h[p]
	if ok && seen.offset != offset {
		seen.changed = time.Now()
	}
	seen.offset = offset
	h[p] = seen
	return time.Since(seen.changed) // it saturates at unknownAge
}

// loadBacklogs returns the backlog of each group, with its verdicts. With a history there is one
// group, and all of its lag is looked at. Without one, records are read only where they matter.
func (in *inquiry) loadBacklogs(ctx context.Context, groups []*groupFacts, seen offsetHistory) [][]*partitionBacklog {
	in.loadCommitted(ctx, groups)
	backlogs, read := make([][]*partitionBacklog, len(groups)), map[partitionRef]bool{}
	for i, g := range groups {
		owners := g.owners()
		for _, p := range in.partitionsRead(g) {
			backlogs[i] = append(backlogs[i], in.newBacklog(g, p, owners[p], seen))
			read[p] = true
		}
	}
	bounds := in.bounds(ctx, slices.Collect(maps.Keys(read)))
	all := slices.Concat(backlogs...)
	for _, b := range all {
		if known, ok := bounds[b.partitionRef]; ok {
			b.bounds = &known
			if b.committed >= 0 || b.owner == nil {
				b.from = known.lagAt(b.committed).Next
			}
		}
	}
	in.findUncommitted(ctx, all)
	readers := topicReaders{}
	for _, backlog := range backlogs {
		in.findFetched(ctx, backlog, readers)
	}
	in.loadWaits(ctx, groups, backlogs)
	in.loadRetention(ctx, all)
	in.findThrottled(ctx, all)
	var examined []*partitionBacklog
	for i, backlog := range backlogs {
		in.judge(groups[i], backlog)
		if seen != nil || slices.ContainsFunc(backlog, in.needsRecord) {
			examined = append(examined, backlog...)
		}
	}
	in.findFirstRecords(ctx, examined)
	in.findFetching(ctx, examined, readers)
	for i, backlog := range backlogs {
		in.judge(groups[i], backlog)
	}
	return backlogs
}

// needsRecord reports whether the first record that waits may change a verdict, which has assumed
// the worst of it.
func (in *inquiry) needsRecord(b *partitionBacklog) bool {
	if b.lag() == 0 {
		return false
	}
	mayBeMarker := b.lag() <= 2 || b.bounds.stable < b.bounds.end
	return b.verdict.State().IsHarmful() || b.owner != nil && !b.moving || in.wantsEveryState && mayBeMarker
}

func (in *inquiry) newBacklog(g *groupFacts, p partitionRef, owner *memberFacts, seen offsetHistory) *partitionBacklog {
	b := &partitionBacklog{partitionRef: p, owner: owner, committed: -1, from: -1, offset: protocol.OffsetProgress{Unchanged: unknownAge}}
	if offset, ok := g.committed[p]; ok {
		b.committed = offset
	}
	if g.progress == nil && seen != nil {
		b.offset.Unchanged = seen.unchanged(p, b.committed)
	} else if g.progress != nil && b.committed >= 0 {
		// An offset that is missing here was committed a moment ago.
		b.offset = g.progress.Offsets[p.topic][p.index]
	}
	b.moving = b.offset.Unchanged <= in.Patience
	b.unchanged = b.offset.Unchanged
	if g.progress != nil && owner != nil {
		facts := in.progressFacts(g)
		b.unchanged = facts.Attended(owner.ID, b.unchanged)
		if b.committed < 0 && facts.Restarts(unknownAge) == 0 {
			b.unchanged = g.progressOf(owner.ID).Assigned
		}
	}
	return b
}

// findUncommitted sets from for owners that have never committed. They may have begun at the end,
// so only records since their assignment are known to wait.
func (in *inquiry) findUncommitted(ctx context.Context, all []*partitionBacklog) {
	since := map[partitionRef]int64{}
	var uncommitted []*partitionBacklog
	for _, b := range all {
		if b.lacksPosition(in.Patience) && b.unchanged != unknownAge {
			since[b.partitionRef] = max(since[b.partitionRef], time.Now().Add(-b.unchanged).UnixMilli())
			uncommitted = append(uncommitted, b)
		}
	}
	offsets := in.listOffsets(ctx, slices.Collect(maps.Keys(since)), false, func(p partitionRef) int64 { return since[p] })
	for _, b := range uncommitted {
		if offset, ok := offsets[b.partitionRef]; ok {
			b.from = offset
		}
	}
}

func (in *inquiry) findFirstRecords(ctx context.Context, all []*partitionBacklog) {
	all = slices.DeleteFunc(slices.Clone(all), func(b *partitionBacklog) bool { return b.lag() == 0 })
	var ranges []logRange
	for _, b := range all {
		b.isExamined = true
		switch r := b.unread(); {
		case r.from >= r.to:
			b.first = &firstRecord{offset: -1}
		case in.wantsEveryState && !in.byName[b.topic].Rights.Allow(kmsg.ACLOperationRead):
			// A page that loads again and again would fill the audit log with refusals.
		default:
			ranges = append(ranges, r)
		}
	}
	found := in.firstRecords(ctx, ranges)
	for _, b := range all {
		if first, ok := found[b.unread()]; ok {
			b.first = &first
		}
	}
}

// partitionsRead returns the partitions that a group has to read, sorted. Offsets of topics that
// its members have given up do not count. During a rebalance, only a coordinator that reports
// presences marks those.
func (in *inquiry) partitionsRead(g *groupFacts) []partitionRef {
	if g.committed == nil {
		return nil
	}
	all := slices.Collect(maps.Keys(g.owners()))
	if len(g.members) == 0 || g.isRebalancing() && g.progress != nil && len(g.progress.Presences) > 0 {
		all = slices.AppendSeq(all, maps.Keys(g.committed))
	}
	all = append(all, in.partitionsOf(g.subscribed...)...)
	slices.SortFunc(all, partitionRef.compare)
	return slices.DeleteFunc(slices.Compact(all), func(p partitionRef) bool { return in.log(p) == nil })
}
