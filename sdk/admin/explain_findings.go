package admin

import (
	"context"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/internal/protocol"
)

// groupFindings returns the groups that are stuck, fall behind or lose records, without waiting.
func (c *Client) groupFindings(ctx context.Context, cluster *Cluster, flags []string) ([]Finding, []SkippedCheck) {
	return c.inquireFindings(ctx, "groups", cluster, flags, func(in *inquiry) (findings []Finding) {
		listed, _ := in.listGroups(ctx) // the failure is noted
		isOfRedrive := func(g *groupFacts) bool { return protocol.IsRedriveGroup(g.name, g.protocolType) }
		groups := in.reportingGroups(ctx, slices.DeleteFunc(slices.Clone(listed), isOfRedrive))
		for i, backlog := range in.loadBacklogs(ctx, groups, nil) {
			findings = append(findings, in.findingsOfGroup(groups[i], backlog)...)
		}
		return append(findings, in.queueFindings(ctx, listed)...)
	})
}

// reportingGroups describes groups, and returns those whose coordinators report their progress.
func (in *inquiry) reportingGroups(ctx context.Context, groups []*groupFacts) []*groupFacts {
	groups = slices.DeleteFunc(groups, func(g *groupFacts) bool { return !g.mayReportProgress() })
	in.describeGroups(ctx, groups, withProgress)
	return slices.DeleteFunc(groups, func(g *groupFacts) bool {
		if g.err == nil && g.progress == nil {
			in.skip("This broker reports no heartbeats and times of commits. 'troupe explain group' watches a group.")
		} else if lacksCoordinator(g.err) {
			in.skip("A coordinator of groups is not active.")
		}
		return g.err != nil || g.progress == nil
	})
}

// findingsOfGroup returns the finding for a group's worst cause, if it has one.
func (in *inquiry) findingsOfGroup(g *groupFacts, backlog []*partitionBacklog) []Finding {
	var all []Finding
	for _, c := range slices.Concat(in.memberCauses(g), in.backlogCauses(g, backlog)) {
		// Partitions without a leader are a finding of their own.
		isBehind := slices.Contains([]Reason{ReasonGrowingLag, ReasonThrottled, ReasonUnreadRecords}, c.Reason)
		if (c.Stuck && c.Reason != ReasonNoLeader) || (isBehind && !c.isHarmless) {
			all = append(all, in.groupFinding(g.name, c))
		}
	}
	all = append(all, skipFindings(g.name, backlog)...)
	if len(all) == 0 {
		return nil
	}
	sortByHarm(all)
	worst := all[0]
	if at := slices.IndexFunc(all, func(f Finding) bool { return f.Kind != worst.Kind }); at > 0 {
		worst.Evidence = append(worst.Evidence, all[at].Evidence[0])
	}
	return []Finding{worst}
}

func (in *inquiry) groupFinding(group string, c Cause) Finding {
	kind, state := FindingStuckConsumer, "has a stuck consumer"
	switch c.Reason {
	case ReasonBlockedRebalance:
		kind, state = FindingBlockedRebalance, "is in a blocked rebalance"
	case ReasonDeadMember:
		state = "has a dead member that keeps its partitions"
	case ReasonNoOwner:
		state = "has partitions that no member reads"
	case ReasonNoMembers:
		state = "has stopped reading, while records wait"
	case ReasonGrowingLag:
		kind, state = FindingGrowingLag, "reads more slowly than records arrive"
	case ReasonThrottled:
		kind, state = FindingGrowingLag, "falls behind, because a quota throttles it"
	case ReasonUnreadRecords:
		kind, state = FindingUnreadRecords, "will lose records to retention before it reads them"
		if c.isLoss {
			state = "loses records, which are deleted before it reads them"
		}
	case ReasonStuckConsumer:
		if c.isUnsure {
			state = "may have a stuck consumer"
		}
	}
	if c.Reason == ReasonStuckConsumer || c.Reason == ReasonNoOwner || c.Reason == ReasonNoMembers {
		c.Remedies = []Remedy{in.remedy("Look at the consumer's log, and restart it if it hangs or has exited. For other options, run:",
			"explain group", []string{group})}
	}
	f := findingOfCause(kind, "Group "+nameText(group)+" "+state+".", c)
	f.Groups = []string{group}
	return f
}

// transactionFindings returns the transactions that hold back consumers, without waiting.
func (c *Client) transactionFindings(ctx context.Context, cluster *Cluster, flags []string) ([]Finding, []SkippedCheck) {
	return c.inquireFindings(ctx, "transactions", cluster, flags, func(in *inquiry) (findings []Finding) {
		for _, c := range in.transactionCauses(ctx, in.unstablePartitions(ctx)) {
			if c.Stuck {
				findings = append(findings, in.transactionFinding(c))
			}
		}
		return findings
	})
}

func (in *inquiry) transactionFinding(c Cause) Finding {
	if c.Reason == ReasonOpenTransaction && c.Transaction != "" {
		c.Remedies = []Remedy{in.remedy("Look at the producer's log, and restart it if it hangs or has exited. For other options, run:",
			"explain transaction", []string{c.Transaction})}
	}
	f := findingOfCause(FindingHangingTransaction, "An open transaction holds back consumers.", c)
	if c.Transaction != "" {
		f.Summary = "Transaction " + nameText(c.Transaction) + " hangs, and holds back consumers."
		if c.isUnsure {
			f.Summary = "Transaction " + nameText(c.Transaction) + " may hang, and holds back consumers."
		}
		f.Transactions = []string{c.Transaction}
	}
	if c.Reason == ReasonHangingTransaction {
		f.Summary = "A hanging transaction holds back consumers, and no timeout will end it."
		f.Severity = SeverityCritical
	}
	return f
}

func findingOfCause(kind FindingKind, summary string, c Cause) Finding {
	f := Finding{Kind: kind, Severity: SeverityWarning, Summary: summary, Commands: []string{},
		Evidence: append([]string{c.Text}, c.Evidence[:min(len(c.Evidence), 3)]...), Remedy: "Wait for the timeout."}
	if c.isUnsure {
		f.Severity = SeverityNotice
	}
	if c.isLoss {
		f.Severity = SeverityCritical
	}
	if len(c.Remedies) > 0 {
		f.Remedy = c.Remedies[0].Text
		if command := c.Remedies[0].Command; command != "" {
			f.Commands = append(f.Commands, command)
		}
	}
	return f
}

// inquireFindings runs a check, and does not wait for nodes that are known to be down.
func (c *Client) inquireFindings(ctx context.Context, check string, cluster *Cluster, flags []string,
	find func(*inquiry) []Finding) ([]Finding, []SkippedCheck) {
	in, err := c.inquire(ctx, ExplainOptions{Flags: flags})
	if err != nil {
		return nil, []SkippedCheck{{check, err.Error()}}
	}
	defer in.close()
	for _, node := range cluster.Nodes {
		if node.State != Alive {
			in.silent[node.ID] = context.DeadlineExceeded
		}
	}
	findings := find(in)
	if len(in.unchecked) == 0 {
		return findings, nil
	}
	return findings, []SkippedCheck{{check, strings.Join(in.unchecked[:min(len(in.unchecked), 3)], " ")}}
}
