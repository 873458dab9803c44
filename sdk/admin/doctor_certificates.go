package admin

import (
	"fmt"
	"slices"

	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/sdk/vitals"
)

// certificateProblemTexts has the finding for each kind of problem. A summary takes the nodes.
var certificateProblemTexts = []struct {
	kind            vitals.CertificateProblemKind
	summary, remedy string
}{
	{vitals.UnusableFiles, "The certificate files of %s cannot be used, so a restart would fail.",
		"Do not restart. Fix the files, or put the old ones back: nodes read them again within seconds."},
	{vitals.RefusedByNode, "New links of %s would fail for a certificate, so a restarted node could not rejoin.",
		"Do not restart. Put the CA of each node's certificate into cluster.tls.authority on all nodes."},
	{vitals.RefusedClients, "Clients fail to connect to %s since a certificate or a truststore was changed.",
		"Put the old file back, until all clients trust the new CA and have certificates from it."},
}

// checkRefusedCertificates finds what open connections hide until the next restart.
func checkRefusedCertificates(reports []*NodeVitals) (findings []Finding) {
	for _, texts := range certificateProblemTexts {
		found := Finding{Kind: FindingCertificateRefused, Severity: SeverityWarning, Remedy: texts.remedy}
		for _, v := range reports {
			for _, p := range v.CertificateProblems {
				if p.Kind == texts.kind {
					found.Nodes = append(found.Nodes, v.ID)
					found.Evidence = append(found.Evidence, fmt.Sprintf("Node %d, port %s: %s.", v.ID, p.Port, p.Cause))
				}
			}
		}
		if len(found.Nodes) > 0 {
			found.Nodes = slices.Compact(found.Nodes)
			found.Summary = fmt.Sprintf(texts.summary, nodesInWords(found.Nodes))
			found.Evidence = firstLines(found.Evidence)
			findings = append(findings, found)
		}
	}
	return findings
}

// checkPrecedingAuthorities names the clients that the last step of a rotation would disconnect.
func checkPrecedingAuthorities(reports []*NodeVitals) []Finding {
	found := Finding{Kind: FindingOldAuthority, Severity: SeverityNotice,
		Summary: "A CA was added, and clients are still connected with certificates from an earlier one.",
		Remedy:  "If you are rotating the CA, give them their new certificates before you remove the old CA."}
	for _, v := range reports {
		for _, c := range v.Certificates {
			if c.Client != "" {
				found.Nodes = append(found.Nodes, v.ID)
				found.Evidence = append(found.Evidence, fmt.Sprintf("Node %d, port %s: %s from %s, such as %s.",
					v.ID, c.Port, text.Plural(c.Connections, "connection"), c.Subject, c.Client))
			}
		}
	}
	if len(found.Nodes) == 0 {
		return nil
	}
	found.Nodes = slices.Compact(found.Nodes)
	found.Evidence = firstLines(found.Evidence)
	return []Finding{found}
}
