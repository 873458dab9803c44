package admin

import (
	"fmt"
	"slices"

	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/internal/protocol/progress"
)

// A consumer whose offset is outside of the log continues by its auto.offset.reset, which is the
// end for most clients. So it skips more than the records that were deleted.

const keepRemaining = "Stop its consumers, and move the group to the start of these partitions with " +
	"'troupe group seek'."

func (b *partitionBacklog) isBelowStart() bool {
	return b.bounds != nil && b.committed >= 0 && b.committed < b.bounds.start
}

func (b *partitionBacklog) isBeyondEnd() bool { return b.bounds != nil && b.committed > b.bounds.end }

// isOutOfRange reports whether the group has a committed offset that the log lacks.
func (b *partitionBacklog) isOutOfRange() bool { return b.isBelowStart() || b.isBeyondEnd() }

// risksSkip reports whether the next consumer of a partition can skip records. Below the log start,
// an owner has already chosen where it reads.
func (b *partitionBacklog) risksSkip() bool {
	if slices.Contains([]progress.State{progress.Retired, progress.Unsubscribed, progress.Mirrored}, b.verdict.Pace) {
		return false
	}
	return b.isBeyondEnd() || (b.isBelowStart() && b.owner == nil && b.waits())
}

// outOfRange returns a cause if committed offsets lie outside of their logs.
func outOfRange(backlog []*partitionBacklog) []Cause {
	outside := backlogWhere(backlog, (*partitionBacklog).isOutOfRange)
	if len(outside) == 0 {
		return nil
	}
	return []Cause{rangeCause(outside)}
}

func rangeCause(outside []*partitionBacklog) Cause {
	c := Cause{Reason: ReasonOffsetOutOfRange, Remedies: []Remedy{{Text: keepRemaining}},
		Text: "Its committed offset is outside of the log in " + backlogText(outside) + "."}
	for _, b := range outside {
		c.Evidence = append(c.Evidence, b.rangeEvidence())
	}
	return c
}

func (b *partitionBacklog) rangeEvidence() string {
	if b.isBeyondEnd() {
		return b.evidence() + " Once the log has grown, a consumer skips the records before that offset. " +
			"Until then, auto.offset.reset decides where it begins."
	}
	deleted := text.Plural(b.bounds.lagAt(b.committed).Deleted, "record")
	return fmt.Sprintf("%s starts at %d, after the committed offset %d: up to %s were deleted unread.%s",
		b.partitionRef, b.bounds.start, b.committed, deleted, b.skipRemark())
}

// skipRemark returns a sentence on the records that remain after deleted ones, after a space.
func (b *partitionBacklog) skipRemark() string {
	if !b.isBelowStart() || !b.waits() {
		return ""
	}
	return " A consumer that starts with auto.offset.reset=latest also skips the remaining " +
		text.Plural(b.lag(), "record") + "."
}

// skipFindings returns a finding if a group is about to skip records. One that only retention or a
// deletion has passed may have been a single run, so that is a notice.
func skipFindings(group string, backlog []*partitionBacklog) []Finding {
	atRisk := backlogWhere(backlog, (*partitionBacklog).risksSkip)
	if len(atRisk) == 0 {
		return nil
	}
	c := rangeCause(atRisk)
	c.isUnsure = !slices.ContainsFunc(atRisk, (*partitionBacklog).isBeyondEnd)
	f := findingOfCause(FindingUnreadRecords,
		"Group "+nameText(group)+" can skip records, because it has committed an offset outside of the log.", c)
	f.Groups = []string{group}
	for _, b := range atRisk {
		f.Topics = append(f.Topics, b.topic)
	}
	f.Topics = slices.Compact(f.Topics)
	return []Finding{f}
}

// withoutRestoredCommits removes the findings of skipFindings in topics that are being restored. A
// restore commits its groups before it copies their records.
func (f *clusterFacts) withoutRestoredCommits(findings []Finding) []Finding {
	isOpen := func(topic string) bool { return !f.isRestoring(topic) }
	return slices.DeleteFunc(findings, func(found Finding) bool {
		return found.Kind == FindingUnreadRecords && len(found.Topics) > 0 && !slices.ContainsFunc(found.Topics, isOpen)
	})
}
