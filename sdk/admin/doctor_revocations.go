package admin

import (
	"context"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// The setting by which a deleted user's connections end, and the feature level that it needs.
const (
	disconnectSetting = "deleted.user.disconnect.enable"
	disconnectLevel   = 6
)

// isDefaultAt reports whether nobody has chosen the value of a node's setting.
func isDefaultAt(ctx context.Context, to kmsg.Requestor, node, name string) bool {
	response, err := settingsRequest(kmsg.ConfigResourceTypeBroker, []string{node}, name).RequestWith(ctx, to)
	if err != nil || len(response.Resources) != 1 || len(response.Resources[0].Configs) != 1 {
		return false
	}
	return response.Resources[0].Configs[0].Source == kmsg.ConfigSourceDefaultConfig
}

// hasStoredUsers is false also if the node does not list its users.
func hasStoredUsers(ctx context.Context, to kmsg.Requestor) bool {
	response, err := kmsg.NewPtrDescribeUserSCRAMCredentialsRequest().RequestWith(ctx, to)
	return err == nil && response.ErrorCode == 0 && len(response.Results) > 0
}

// adviseOnDeletedUsers suggests the default of new clusters to an upgraded cluster with users.
func (f *clusterFacts) adviseOnDeletedUsers() []Finding {
	var nodes []int32
	for _, m := range f.Nodes {
		if f.nodes[m.ID].servesDeletedUsers {
			nodes = append(nodes, m.ID)
		}
	}
	if len(nodes) == 0 || f.Level < disconnectLevel {
		return nil
	}
	return []Finding{{Kind: FindingDeletedUsersStay, Severity: SeverityNotice, Nodes: nodes,
		Summary:  "Deleting a user does not end the user's open Kafka connections.",
		Evidence: []string{disconnectSetting + " is false on " + nodesInWords(nodes) + ". New clusters have it on."},
		Remedy:   "Set it to false to keep that and end this advice, or turn it on:",
		Commands: []string{f.command("config set broker", []string{"default", disconnectSetting + "=true"})}}}
}

// checkRevocations is a notice, since teams also revoke access to close the source after a move.
func (m mirrorFacts) checkRevocations() []Finding {
	var lines []string
	for _, g := range m.Gaps {
		if g.IsRevocation {
			lines = append(lines, g.Problem)
		}
	}
	if len(lines) == 0 {
		return nil
	}
	f := m.finding(FindingMirrorKeepsAccess, "keeps access for moved services that the source has revoked",
		"Repeat each revocation here, unless it was only meant to close the source. To list them:", "status")
	f.Severity = SeverityNotice
	f.Evidence = firstLines(lines)
	return []Finding{f}
}
