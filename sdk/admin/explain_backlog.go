package admin

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/internal/protocol/progress"
)

// backlogCauses returns the reasons why records of a group wait.
func (in *inquiry) backlogCauses(g *groupFacts, backlog []*partitionBacklog) []Cause {
	var partitions []partitionRef
	owned := map[*memberFacts][]*partitionBacklog{}
	for _, b := range backlog {
		partitions = append(partitions, b.partitionRef)
		if b.throttle == nil { // a throttled member is slow, but not stuck
			owned[b.owner] = append(owned[b.owner], b)
		}
	}
	causes := in.leaderCauses(partitions)
	if g.progress == nil && in.Watch == 0 && len(g.members) > 0 {
		in.skip("This broker does not report when offsets were committed. 'troupe explain group' watches them.")
	} else {
		for i := range g.members {
			if m := &g.members[i]; !in.isOverdue(g, m) {
				causes = append(causes, in.stuckConsumer(g, m, owned[m])...)
			}
		}
	}
	return slices.Concat(causes, in.unowned(g, owned[nil]), outOfRange(backlog), in.lossCauses(backlog),
		throttleCauses(backlog, in.Flags), growthCauses(backlog),
		in.crashesAtFirstRecord(g, backlog), in.neverCommitted(g, backlog))
}

// lateOf returns the partitions whose commits are late: first the sure ones, then by their wait.
func lateOf(backlog []*partitionBacklog) []*partitionBacklog {
	late := backlogWhere(backlog, func(b *partitionBacklog) bool { return b.verdict.Pace.IsLate() })
	slices.SortStableFunc(late, func(a, b *partitionBacklog) int {
		return cmp.Or(cmp.Compare(b.verdict.Pace, a.verdict.Pace), cmp.Compare(b.verdict.Waited, a.verdict.Waited))
	})
	return late
}

func backlogWhere(backlog []*partitionBacklog, is func(*partitionBacklog) bool) []*partitionBacklog {
	return slices.DeleteFunc(slices.Clone(backlog), func(b *partitionBacklog) bool { return !is(b) })
}

// stuckConsumer returns a cause if a member's commit is late.
func (in *inquiry) stuckConsumer(g *groupFacts, m *memberFacts, owned []*partitionBacklog) []Cause {
	late := lateOf(owned)
	switch {
	case len(late) == 0 && fetchesWithoutCommits(owned):
		return []Cause{{Reason: ReasonNoCommit, Text: "The " + m.label() + " keeps fetching records, and has not committed yet. " +
			"It commits rarely, keeps its offsets elsewhere, or only fills its buffer."}}
	case len(late) == 0:
		return nil
	}
	knowsInterval := slices.ContainsFunc(owned, func(b *partitionBacklog) bool {
		return b.offset.Interval > 0 || b.offset.Unchanged < g.progressOf(m.ID).Assigned
	})
	c := in.stuckAt(g, m, late[0], knowsInterval)
	if slices.ContainsFunc(owned, func(b *partitionBacklog) bool { return b.moving }) {
		c.Text += " It advances in other partitions, so it probably fails on a record."
	}
	for _, b := range late {
		c.Evidence = append(c.Evidence, b.evidence())
	}
	return []Cause{c}
}

// fetchesWithoutCommits reports whether a member keeps fetching, and has no committed offset.
func fetchesWithoutCommits(owned []*partitionBacklog) bool {
	return slices.ContainsFunc(owned, func(b *partitionBacklog) bool { return b.fetching }) &&
		!slices.ContainsFunc(owned, func(b *partitionBacklog) bool { return b.committed >= 0 })
}

// stuckAt describes a member by the partition in which records have waited longest. It offers to
// remove the member only if its time between commits is known.
func (in *inquiry) stuckAt(g *groupFacts, m *memberFacts, b *partitionBacklog, knowsInterval bool) Cause {
	c := Cause{Reason: ReasonStuckConsumer, Stuck: true, tentative: true, isUnsure: b.verdict.Pace == progress.Overdue}
	state := fmt.Sprintf("has not got past offset %d of %s", b.firstOffset(), b.partitionRef)
	if b.committed < 0 {
		state = "has committed nothing in " + b.partitionRef.String()
	}
	c.Text = fmt.Sprintf("The %s is alive, but %s for %s, while %s waited.",
		m.label(), state, spanText(b.verdict.Waited), text.Plural(b.lag(), "record")) + b.remark()
	if g.progress == nil {
		c.Text = fmt.Sprintf("The %s %s in %s of watching, while %s waited. It is stuck or dead, unless it commits less often than that.",
			m.label(), state, spanText(time.Since(in.began)), text.Plural(b.lag(), "record"))
	}
	restart := Remedy{Text: "If the member's log shows that it hangs, restart it."}
	if b.verdict.Restarts > 0 {
		restart = Remedy{Text: fixCrash}
	}
	if knowsInterval && b.verdict.Restarts == 0 {
		c.Member = m.handle()
		restart = in.removal(g, m,
			"If the member hangs, restart it, or pass its partitions to the others. They will reprocess its uncommitted records:", "--force")
	}
	if b.committed < 0 {
		// Its position is unknown, so a seek could skip records that it has not read.
		c.Text += " That is harmless only if it commits rarely, or keeps its offsets elsewhere."
		c.Remedies = []Remedy{restart}
		return c
	}
	c.Remedies = in.recordRemedies(g, b, restart)
	return c
}

const fixCrash = "Fix the consumer's crash, or have it send the record to a dead-letter topic."

// recordRemedies returns the steps for a record at which a group stands, around a harmless one.
func (in *inquiry) recordRemedies(g *groupFacts, b *partitionBacklog, harmless Remedy) []Remedy {
	offset := b.firstOffset()
	return []Remedy{
		in.remedy("Look at the consumer's log, and at the record:", "consume", []string{b.topic},
			"--partition", strconv.Itoa(int(b.index)), "--from", strconv.FormatInt(offset, 10), "-n", "1"),
		harmless,
		in.remedy(fmt.Sprintf("As a last resort, stop all members and skip the record. The group then never processes offset %d of %s:",
			offset, b.partitionRef), "group seek", []string{g.name, fmt.Sprintf("%s:%d=%d", b.topic, b.index, offset+1)}),
	}
}

// firstOffset returns the offset of the first record that waits.
func (b *partitionBacklog) firstOffset() int64 {
	if b.first == nil {
		return b.from
	}
	return b.first.offset
}

// remark returns a sentence on the history behind a late verdict, after a space.
func (b *partitionBacklog) remark() string {
	switch v := b.verdict; {
	case v.Restarts > 0:
		return fmt.Sprintf(" Its consumers have restarted %d times meanwhile, so they probably crash on a record.", v.Restarts)
	case v.Pace == progress.Overdue:
		return " Its history is too short to tell that from a long job or a planned pause."
	case v.Waited > v.Allowed:
		return " Based on its history, a commit was due within " + spanText(v.Allowed) + "."
	}
	return ""
}

func (b *partitionBacklog) evidence() string {
	committed := "no committed offset"
	if b.committed >= 0 {
		committed = fmt.Sprintf("the committed offset %d", b.committed)
	}
	line := fmt.Sprintf("%s has %s and ends at %d.", b.partitionRef, committed, b.bounds.end)
	if age := b.recordAge(); age > 0 && age != unknownAge {
		line += " The first unread record is " + spanText(age) + " old."
	}
	return line
}

// unowned returns a cause if records wait in partitions that no member has.
func (in *inquiry) unowned(g *groupFacts, backlog []*partitionBacklog) []Cause {
	waiting := lateOf(backlog)
	c := Cause{Stuck: len(waiting) > 0}
	if !c.Stuck && !g.isRebalancing() {
		// Clients that assign partitions themselves commit without being members.
		waiting = backlogWhere(backlog, func(b *partitionBacklog) bool {
			return b.waits() && !b.moving && b.verdict.Pace != progress.Unsubscribed && b.verdict.Pace != progress.Mirrored
		})
	}
	if len(waiting) == 0 {
		return nil
	}
	first := waiting[0]
	c.isUnsure = first.verdict.Pace == progress.Overdue
	for _, b := range waiting {
		c.Evidence = append(c.Evidence, b.evidence())
	}
	lag, partitions := text.Plural(totalLag(waiting), "record"), backlogText(waiting)
	switch {
	case first.committed >= 0 && first.verdict.Restarts > 0 && c.Stuck, g.isRebalancing():
		c.Reason = ReasonStuckConsumer
		c.Text = fmt.Sprintf("It has not got past offset %d of %s for %s, while %s waited.%s",
			first.firstOffset(), first.partitionRef, spanText(first.verdict.Waited), lag, first.remark())
		c.Remedies = []Remedy{{Text: "Look at the consumers' logs."}}
		if first.committed >= 0 && first.verdict.Restarts > 0 {
			c.Remedies = in.recordRemedies(g, first, Remedy{Text: fixCrash})
		}
	case len(g.members) == 0:
		c.Reason = ReasonNoMembers
		c.Text = fmt.Sprintf("It has no members, and a lag of %s in %s.%s", lag, partitions, first.absenceRemark())
		c.Remedies = in.absenceRemedies(g, first)
	default:
		c.Reason = ReasonNoOwner
		c.Text = fmt.Sprintf("No member owns %s, with a lag of %s. Members notice new partitions only when they refresh their metadata.",
			partitions, lag)
		c.Remedies = []Remedy{{Text: "Wait for the members' metadata.max.age.ms, or restart one of them, which starts a rebalance."}}
	}
	return []Cause{c}
}

// backlogText names the first of some partitions.
func backlogText(backlog []*partitionBacklog) string {
	partitions := make([]partitionRef, len(backlog))
	for i, b := range backlog {
		partitions[i] = b.partitionRef
	}
	slices.SortFunc(partitions, partitionRef.compare)
	return partitionsText(partitions)
}

// absenceRemark returns sentences on the rhythm of a group without members, after a space.
func (b *partitionBacklog) absenceRemark() string {
	if b.offset.Unchanged == unknownAge {
		return ""
	}
	last := " Its last new commit was " + spanText(b.offset.Unchanged) + " ago."
	switch {
	case b.verdict.Pace.IsLate():
		return last + b.remark()
	case b.verdict.Pace == progress.Retired:
		return last + " It counts as retired."
	case b.offset.Pause > 0:
		return last + " It has paused for " + spanText(b.offset.Pause) + " before, as jobs and consumers that assign partitions do."
	}
	return last
}

// absenceRemedies has none for a group whose next commit is not due.
func (in *inquiry) absenceRemedies(g *groupFacts, b *partitionBacklog) []Remedy {
	if b.verdict.Pace == progress.Paused {
		return nil
	}
	return []Remedy{{Text: "Start its consumers. If they are already running, check their logs: a consumer that hangs leaves its group."},
		in.remedy("If the group is no longer needed, delete it. That loses its offsets, so a later consumer skips or repeats records:",
			"group delete", []string{g.name})}
}

// crashesAtFirstRecord returns a cause if a group without any offset is in a crash loop. Its
// consumers may also be short jobs that keep their offsets elsewhere.
func (in *inquiry) crashesAtFirstRecord(g *groupFacts, backlog []*partitionBacklog) []Cause {
	restarts := in.progressFacts(g).Restarts(unknownAge)
	if g.committed == nil || len(g.committed) > 0 || restarts == 0 || len(lateOf(backlog)) > 0 {
		return nil
	}
	return []Cause{{Reason: ReasonStuckConsumer, Stuck: true, isUnsure: true, Remedies: []Remedy{{Text: fixCrash}},
		Text: fmt.Sprintf("Its consumers have started %d times and have never committed. "+
			"They fail at their first record, or keep their offsets elsewhere.", restarts)}}
}

// neverCommitted returns a cause if members of a group without any offset own older records.
func (in *inquiry) neverCommitted(g *groupFacts, backlog []*partitionBacklog) []Cause {
	var partitions []partitionRef
	for _, b := range backlog {
		if b.lacksPosition(in.Patience) {
			partitions = append(partitions, b.partitionRef)
		}
	}
	if len(g.committed) > 0 || len(partitions) == 0 {
		return nil
	}
	return []Cause{{Reason: ReasonNoCommit, Text: "It has never committed, though there are records in " + partitionsText(partitions) +
		". Its members have begun at the end, keep their offsets elsewhere, or are stuck at their first record."}}
}
