package admin

import (
	"context"
	"slices"
	"strings"
)

// groupFindings returns the stuck groups among those with members, without waiting.
func (c *Client) groupFindings(ctx context.Context, cluster *Cluster, flags []string) ([]Finding, []SkippedCheck) {
	return c.inquireFindings(ctx, "groups", cluster, flags, func(in *inquiry) (findings []Finding) {
		groups, _ := in.listGroups(ctx) // the failure is noted
		groups = slices.DeleteFunc(groups, func(g *groupFacts) bool { return g.state == "Empty" || !g.isDescribable() })
		in.describeGroups(ctx, groups, withProgress)
		groups = slices.DeleteFunc(groups, func(g *groupFacts) bool {
			if g.err == nil && g.progress == nil {
				in.skip("This broker reports no heartbeats and times of commits. 'troupe explain group' watches a group.")
			} else if lacksCoordinator(g.err) {
				in.skip("A coordinator of groups is not active.")
			}
			return g.err != nil || g.progress == nil || len(g.members) == 0
		})
		for i, backlog := range in.loadBacklogs(ctx, groups, nil) {
			g := groups[i]
			causes := slices.Concat(in.memberCauses(g), in.backlogCauses(g, backlog))
			// Partitions without a leader are a finding of their own.
			if at := slices.IndexFunc(causes, func(c Cause) bool { return c.Stuck && c.Reason != ReasonNoLeader }); at >= 0 {
				findings = append(findings, in.groupFinding(g.name, causes[at]))
			}
		}
		return findings
	})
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
	}
	if c.Reason == ReasonStuckConsumer || c.Reason == ReasonNoOwner {
		c.Remedies = []Remedy{in.remedy("Look at the consumer's log, and restart it if it hangs. This has the other ways:",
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
			if !c.Stuck {
				continue
			}
			f := findingOfCause(FindingHangingTransaction, "An open transaction holds back consumers.", c)
			if c.Transaction != "" {
				f.Summary = "Transaction " + nameText(c.Transaction) + " hangs, and holds back consumers."
				f.Transactions = []string{c.Transaction}
			}
			if c.Reason == ReasonHangingTransaction {
				f.Summary = "A hanging transaction holds back consumers, and no timeout will end it."
				f.Severity = SeverityCritical
			}
			findings = append(findings, f)
		}
		return findings
	})
}

func findingOfCause(kind FindingKind, summary string, c Cause) Finding {
	f := Finding{Kind: kind, Severity: SeverityWarning, Summary: summary, Commands: []string{},
		Evidence: append([]string{c.Text}, c.Evidence[:min(len(c.Evidence), 3)]...), Remedy: "Wait for the timeout."}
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
