package admin

import (
	"fmt"
	"slices"

	"github.com/troupe-broker/troupe/sdk/vitals"
)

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

// checkTokenKeys finds nodes that have started while their identity provider was down.
func checkTokenKeys(reports []*NodeVitals) []Finding {
	found := Finding{Kind: FindingNoTokenKeys, Severity: SeverityWarning,
		Remedy: "Make the identity provider reachable at sasl.oauthbearer.jwks.endpoint.url. Nodes keep trying, " +
			"and their log has the cause."}
	for _, v := range reports {
		if at := slices.IndexFunc(v.Ports, func(p vitals.Port) bool { return p.LacksTokenKeys }); at >= 0 {
			found.Nodes = append(found.Nodes, v.ID)
			found.Evidence = append(found.Evidence, fmt.Sprintf("Node %d lacks them at %s.", v.ID, v.Ports[at].Name))
		}
	}
	if len(found.Nodes) == 0 {
		return nil
	}
	found.Summary = "OAuth tokens cannot log in at " + nodesInWords(found.Nodes) + ", for lack of the provider's keys."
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
