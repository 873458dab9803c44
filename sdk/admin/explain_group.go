package admin

import (
	"context"
	"fmt"
	"slices"

	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/internal/protocol/progress"
)

// ExplainGroup reports why a group of any type is stuck, or that it is not. A missing group
// is [ErrUnknownGroup]. It reads the headers of records that wait, which needs the right to read.
func (c *Client) ExplainGroup(ctx context.Context, name string, o ExplainOptions) (*Explanation, error) {
	seen := offsetHistory{}
	return c.explain(ctx, o, func(in *inquiry) (*Explanation, error) {
		g, err := in.group(ctx, name)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", name, err)
		}
		if g.err != nil {
			cause := in.noCoordinator(g.coordinator, groupStateTopic, "Members can neither join nor commit.")
			return newExplanation("group", name, []Cause{cause}, ""), nil
		}
		if g.kind == shareKind {
			return in.explainQueue(ctx, g), nil
		}
		backlog := in.loadBacklogs(ctx, []*groupFacts{g}, seen)[0]
		in.skipHiddenTopics(g)
		causes := slices.Concat(in.memberCauses(g), in.backlogCauses(g, backlog), in.heldBackCauses(ctx, backlog))
		var behind []partitionRef
		for _, b := range backlog {
			if b.bounds != nil && b.from < b.bounds.end {
				behind = append(behind, b.partitionRef)
			}
		}
		causes = append(causes, in.groupDamageCauses(ctx, behind)...)
		e := newExplanation("group", name, causes, wellGroupText(g, backlog))
		e.Evidence = groupEvidence(g, backlog)
		return e, nil
	})
}

// skipHiddenTopics notes the topics of a group that the metadata lacks. A coordinator leaves out
// their offsets without an error.
func (in *inquiry) skipHiddenTopics(g *groupFacts) {
	topics := slices.Clone(g.subscribed)
	for p := range g.owners() {
		topics = append(topics, p.topic)
	}
	var hidden []string
	for _, topic := range slices.Compact(slices.Sorted(slices.Values(topics))) {
		if in.log(partitionRef{topic, 0}) == nil {
			hidden = append(hidden, nameText(topic))
		}
	}
	switch {
	case len(hidden) > 0:
		in.skip("The lag is unknown in topics that do not exist, or on which this user lacks DESCRIBE: %s.", text.List(hidden))
	case len(in.topics) == 0:
		in.skip("The lag is unknown: there are no topics, or this user lacks DESCRIBE on them.")
	}
}

// heldBackCauses returns the transactions behind which a group waits.
func (in *inquiry) heldBackCauses(ctx context.Context, backlog []*partitionBacklog) []Cause {
	var held []partitionRef
	for _, b := range backlog {
		if b.heldBack() {
			held = append(held, b.partitionRef)
		}
	}
	causes := in.transactionCauses(ctx, held)
	for i := range causes {
		causes[i].Text = "The group has read up to the last stable offset. " + causes[i].Text
	}
	return causes
}

func totalLag(backlog []*partitionBacklog) (lag int64) {
	for _, b := range backlog {
		lag += b.lag()
	}
	return lag
}

// wellGroupText returns the reason why a group without causes is not stuck.
func wellGroupText(g *groupFacts, backlog []*partitionBacklog) string {
	members := "It has " + text.Plural(len(g.members), "member") + " and no rebalance"
	if len(g.members) == 0 {
		members = "It has no members"
	}
	lag := totalLag(backlog)
	switch {
	case len(backlog) == 0 && g.isRebalancing():
		return "It rebalances, and has no committed offsets."
	case len(backlog) == 0 && len(g.members) == 0:
		return "It has no members, and no commits in topics that this user may describe. So its lag is unknown."
	case len(backlog) == 0:
		return members + ", and reads no partitions that this user may describe."
	case slices.ContainsFunc(backlog, func(b *partitionBacklog) bool { return b.verdict.Pace == progress.Mirrored }):
		return members + ", and its offsets are for mirrored topics. Check its consumers on the source cluster."
	case lag == 0:
		return members + ", and no records wait."
	case slices.ContainsFunc(backlog, func(b *partitionBacklog) bool { return b.lag() > 0 && b.moving }):
		return fmt.Sprintf("%s. Its lag is %s, and its committed offsets advance.", members, text.Plural(lag, "record"))
	case slices.ContainsFunc(backlog, (*partitionBacklog).waits):
		return fmt.Sprintf("%s. Its lag is %s, and the next commit is not overdue.", members, text.Plural(lag, "record"))
	}
	return fmt.Sprintf("%s. Its lag of %s is only transaction markers or aborted records.", members, text.Count(lag))
}

func groupEvidence(g *groupFacts, backlog []*partitionBacklog) []string {
	lines := []string{fmt.Sprintf("The group is %s with %s. Node %d coordinates it.",
		nameText(g.state), text.Plural(len(g.members), "member"), g.coordinator)}
	if len(backlog) > 0 {
		lines = append(lines, fmt.Sprintf("Its lag is %s in %s.",
			text.Plural(totalLag(backlog), "record"), text.Plural(len(backlog), "partition")))
	}
	if unknown := backlogWhere(backlog, func(b *partitionBacklog) bool { return b.owner != nil && b.committed < 0 }); len(unknown) > 0 {
		lines = append(lines, "More may be unread in "+backlogText(unknown)+", where it has not committed yet.")
	}
	return lines
}
