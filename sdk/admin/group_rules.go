package admin

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/sdk/vitals"
)

// groupsClaimSetting is the setting by which logins get groups.
const groupsClaimSetting = "sasl.oauthbearer.groups.claim.name"

// GroupMatching is how far the ACLs for principals such as Group:ops apply in a cluster.
type GroupMatching struct {
	// IsOff is set if no node reads groups from tokens.
	IsOff bool
	// Gap is a clause that names the logins which get no groups; empty if none is known.
	Gap string
}

// GroupMatching asks the nodes whether they read groups from tokens. The result is zero if none
// reports that, as in Apache Kafka. It needs DESCRIBE on the cluster.
func (c *Client) GroupMatching(ctx context.Context) GroupMatching {
	all, _ := c.Vitals(ctx) // without an answer nothing is known
	var reports []*NodeVitals
	for i := range all {
		if all[i].Err == nil {
			reports = append(reports, &all[i])
		}
	}
	return groupMatchingOf(reports)
}

func groupMatchingOf(reports []*NodeVitals) GroupMatching {
	var without []int32
	var ports []string
	for _, v := range reports {
		if !slices.ContainsFunc(v.Ports, func(p vitals.Port) bool { return p.Tokens == vitals.TokensWithGroups }) {
			without = append(without, v.ID)
		}
		for _, p := range v.Ports {
			if p.Tokens != "" && p.Tokens != vitals.TokensWithGroups && !slices.Contains(ports, p.Name) {
				ports = append(ports, p.Name)
			}
		}
	}
	switch {
	case len(without) > 0 && len(without) == len(reports):
		return GroupMatching{IsOff: true, Gap: "no node reads groups from signed tokens (" + groupsClaimSetting + ")"}
	case len(without) > 0:
		return GroupMatching{Gap: fmt.Sprintf("logins at %s get no groups (no %s)",
			nodesInWords(without), groupsClaimSetting)}
	case len(ports) > 0:
		return GroupMatching{Gap: fmt.Sprintf("tokens give no groups at %s (%s)", text.List(ports), groupsClaimSetting)}
	}
	return GroupMatching{}
}

// groupsWithRules returns the sorted principals of the ACLs for groups; none if they are not known.
func groupsWithRules(ctx context.Context, to kmsg.Requestor) (principals []string) {
	ctx, cancel := context.WithTimeout(ctx, answerTimeout)
	defer cancel()
	response, err := (&kmsg.DescribeACLsRequest{ResourceType: kmsg.ACLResourceTypeAny,
		ResourcePatternType: kmsg.ACLResourcePatternTypeAny, Operation: kmsg.ACLOperationAny,
		PermissionType: kmsg.ACLPermissionTypeAny}).RequestWith(ctx, to)
	if err != nil {
		return nil
	}
	for _, resource := range response.Resources {
		for _, a := range resource.ACLs {
			if strings.HasPrefix(a.Principal, "Group:") {
				principals = append(principals, a.Principal)
			}
		}
	}
	slices.Sort(principals)
	return slices.Compact(principals)
}

// checkGroupRules finds ACLs for groups that only some logins can match. Such rules are in use, and
// a member's rights depend on where it logs in.
func (f *clusterFacts) checkGroupRules() []Finding {
	if m := groupMatchingOf(f.reports()); !m.IsOff {
		return f.unmatchedGroupRules(m.Gap, SeverityWarning)
	}
	return nil
}

// adviseOnGroupRules finds ACLs for groups that no login can match.
func (f *clusterFacts) adviseOnGroupRules() []Finding {
	if m := groupMatchingOf(f.reports()); m.IsOff {
		return f.unmatchedGroupRules(m.Gap, SeverityNotice)
	}
	return nil
}

func (f *clusterFacts) unmatchedGroupRules(gap string, severity Severity) []Finding {
	if gap == "" || len(f.groupsWithRules) == 0 {
		return nil
	}
	return []Finding{{Kind: FindingGroupRulesUnmatched, Severity: severity,
		Summary: "ACLs for groups can lock out logins with a token, since " + gap + ".",
		Evidence: firstLines(append([]string{"They get every group's deny, and no allow. These have ACLs:"},
			f.groupsWithRules...)),
		Remedy: "Set it on every node and restart them, or write the ACLs for users: see docs/operate/teams.md."}}
}
