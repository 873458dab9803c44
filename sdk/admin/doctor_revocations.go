package admin

import (
	"context"
	"fmt"
	"slices"
	"sync"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/sdk/vitals"
)

// safeDefault is a setting that is true in new clusters, and false in upgraded ones.
type safeDefault struct {
	setting string
	// level is the feature level that the setting needs.
	level   int
	kind    FindingKind
	summary string
	// isForMirrors is set if it matters with mirrors. Otherwise it matters with users.
	isForMirrors bool
}

var safeDefaults = []safeDefault{
	{"deleted.user.disconnect.enable", 6, FindingDeletedUsersStay,
		"Deleting a user does not end the user's open Kafka connections.", false},
	{"changed.password.disconnect.enable", 7, FindingOldPasswordsStay,
		"Changing a password does not end the Kafka connections that have used the old one.", false},
	{"mirror.login.encryption.enable", 7, FindingMirrorLoginsInClear,
		"The logins of mirrors are stored unencrypted. With the setting, 'troupe mirror update' encrypts them.", true},
}

// unchosenDefaults returns the safeDefaults that are off at a node although nobody has chosen so.
// It leaves out those for users if there are none.
func unchosenDefaults(ctx context.Context, to kmsg.Requestor, node string, settings settingMap) (names []string) {
	hasUsers := sync.OnceValue(func() bool { return hasStoredUsers(ctx, to) })
	for _, d := range safeDefaults {
		if settings[d.setting] == "false" && isDefaultAt(ctx, to, node, d.setting) && (d.isForMirrors || hasUsers()) {
			names = append(names, d.setting)
		}
	}
	return names
}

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

// adviseOnDefaults suggests the defaults of new clusters to an upgraded cluster.
func (f *clusterFacts) adviseOnDefaults() (advice []Finding) {
	for _, d := range safeDefaults {
		var nodes []int32
		for _, m := range f.Nodes {
			if slices.Contains(f.nodes[m.ID].unchosenDefaults, d.setting) {
				nodes = append(nodes, m.ID)
			}
		}
		if len(nodes) == 0 || int(f.Level) < d.level || (d.isForMirrors && len(f.mirrors) == 0) {
			continue
		}
		advice = append(advice, Finding{Kind: d.kind, Severity: SeverityNotice, Nodes: nodes, Summary: d.summary,
			Evidence: []string{d.setting + " is false on " + nodesInWords(nodes) + ". New clusters have it on."},
			Remedy:   "Set it to false to keep that and end this advice, or turn it on:",
			Commands: []string{f.command("config set broker", []string{"default", d.setting + "=true"})}})
	}
	return advice
}

// adviseOnUnsignedTokens finds ports at which other machines can log in as anybody.
func (f *clusterFacts) adviseOnUnsignedTokens() []Finding {
	found := Finding{Kind: FindingUnsignedTokens, Severity: SeverityNotice,
		Summary: "Other machines can log in as anybody, with OAuth tokens that have no signature.",
		Remedy:  "Set sasl.oauthbearer.jwks.endpoint.url and restart the nodes: see docs/operate/security.md."}
	for _, v := range f.reports() {
		isOpen := func(p vitals.Port) bool { return p.Tokens == vitals.UnsignedTokens && !p.Local }
		if at := slices.IndexFunc(v.Ports, isOpen); at >= 0 {
			found.Nodes = append(found.Nodes, v.ID)
			found.Evidence = append(found.Evidence, fmt.Sprintf("Node %d takes them at %s.", v.ID, v.Ports[at].Address))
		}
	}
	if len(found.Nodes) == 0 {
		return nil
	}
	found.Evidence = firstLines(found.Evidence)
	return []Finding{found}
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
