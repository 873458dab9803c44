package admin

import (
	"cmp"
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/sdk/vitals"
)

// Thresholds for certificates and clocks.
const (
	expiryWarning  = 30 * 24 * time.Hour
	expiryCritical = 6 * time.Hour
	// shortLifetime is the lifetime below which a certificate is taken to be renewed by a program.
	shortLifetime = 24 * time.Hour

	nodeClockSpreadMax = 2 * time.Second
	clientClockSkewMax = time.Minute
)

// reports returns those of the nodes that have sent one.
func (f *clusterFacts) reports() (all []*NodeVitals) {
	for _, m := range f.Nodes {
		if v := f.nodes[m.ID].vitals; v != nil {
			all = append(all, v)
		}
	}
	return all
}

// badCertificate is a certificate that is not valid, or soon.
type badCertificate struct {
	vitals.Certificate
	nodes    []int32
	severity Severity
	state    string // a predicate
}

// judgeCertificate returns a severity, which is empty if all is well, and the state as a predicate.
func judgeCertificate(c vitals.Certificate, v *NodeVitals) (severity Severity, state string) {
	left, lifetime := c.NotAfter.Sub(v.Clock), c.NotAfter.Sub(c.NotBefore)
	severity, state = SeverityCritical, "expires in "+roughDuration(left)
	switch {
	case left < 0:
		state = "expired " + roughDuration(-left) + " ago"
	case v.Clock.Before(c.NotBefore):
		state = "is not valid for another " + roughDuration(c.NotBefore.Sub(v.Clock))
	case left > expiryWarning || lifetime < shortLifetime && left > lifetime/4:
		return "", ""
	case left > expiryCritical:
		severity = SeverityWarning
	}
	// A truststore may keep an old authority beside its successor, once no client needs it.
	if c.Authority && c.Connections == 0 && slices.ContainsFunc(v.Certificates, func(other vitals.Certificate) bool {
		return other.Authority && other.Port == c.Port && other.NotAfter.Sub(v.Clock) > expiryWarning && !v.Clock.Before(other.NotBefore)
	}) {
		severity = SeverityNotice
	}
	return severity, state
}

// badCertificates lists each certificate once, however many ports and nodes use it; the worst
// first.
func (f *clusterFacts) badCertificates() (all []badCertificate) {
	for _, v := range f.reports() {
		for _, c := range v.Certificates {
			severity, state := judgeCertificate(c, v)
			at := slices.IndexFunc(all, func(b badCertificate) bool { return b.Subject == c.Subject && b.NotAfter.Equal(c.NotAfter) })
			switch {
			case severity == "":
			case at < 0:
				all = append(all, badCertificate{c, []int32{v.ID}, severity, state})
			case !slices.Contains(all[at].nodes, v.ID):
				all[at].nodes = append(all[at].nodes, v.ID)
			}
		}
	}
	slices.SortStableFunc(all, func(a, b badCertificate) int {
		return cmp.Or(cmp.Compare(a.severity.rank(), b.severity.rank()), a.NotAfter.Compare(b.NotAfter))
	})
	return all
}

func (f *clusterFacts) checkCertificates() []Finding {
	all := f.badCertificates()
	if len(all) == 0 {
		return nil
	}
	found := Finding{Kind: FindingCertificate, Severity: all[0].severity,
		Summary: fmt.Sprintf("A certificate of %s %s.", nodesInWords(all[0].nodes), all[0].state),
		Remedy:  "Renew it and replace the file: nodes reload it without a restart. For a CA certificate, see docs/operate/security.md."}
	for _, c := range all {
		found.Nodes = append(found.Nodes, c.nodes...)
		found.Evidence = append(found.Evidence, fmt.Sprintf("%s in %s on %s %s (valid until %s).",
			c.Subject, c.Source, nodesInWords(c.nodes), c.state, c.NotAfter.UTC().Format(time.RFC3339)))
		// The command names its files after their subjects.
		if name, isPEM := strings.CutSuffix(path.Base(c.Source), ".pem"); isPEM && !c.Authority && c.Subject == "CN="+name {
			found.Commands = append(found.Commands,
				text.Command{Name: "troupe cert create", Flags: []string{"--nodes", name, "--out", path.Dir(c.Source), "--renew"}}.String())
		}
	}
	if len(found.Commands) > 0 {
		found.Remedy += " If 'troupe cert create' created it, run this on the machine that has ca.key:"
	}
	slices.Sort(found.Nodes)
	found.Nodes = slices.Compact(found.Nodes)
	found.Evidence = firstLines(found.Evidence)
	return []Finding{found}
}

// checkClocks compares the nodes with each other, and then with this machine. A difference counts
// only beyond what the round trips explain.
func (f *clusterFacts) checkClocks() []Finding {
	reports := f.reports()
	if len(reports) == 0 {
		return nil
	}
	ahead := slices.MaxFunc(reports, func(a, b *NodeVitals) int { return cmp.Compare(a.Skew-a.RoundTrip, b.Skew-b.RoundTrip) })
	behind := slices.MinFunc(reports, func(a, b *NodeVitals) int { return cmp.Compare(a.Skew+a.RoundTrip, b.Skew+b.RoundTrip) })
	least, most := ahead.Skew-ahead.RoundTrip, behind.Skew+behind.RoundTrip
	found := Finding{Kind: FindingClock, Severity: SeverityWarning,
		Remedy:   "Synchronize the clocks: 'timedatectl set-ntp true' on each machine.",
		Evidence: []string{"Timestamps of records, retention, and the expiry of certificates and tokens depend on the clocks."}}
	switch {
	case least-most > nodeClockSpreadMax:
		found.Nodes = []int32{ahead.ID, behind.ID}
		found.Summary = fmt.Sprintf("The clock of node %d is %s ahead of that of node %d.", ahead.ID, text.Duration(ahead.Skew-behind.Skew),
			behind.ID)
	case least > clientClockSkewMax || most < -clientClockSkewMax:
		found.Severity = SeverityNotice
		found.Summary = fmt.Sprintf("The clocks of the cluster and of this client differ by %s.", text.Duration(ahead.Skew.Abs()))
	default:
		return nil
	}
	return []Finding{found}
}

// checkPorts finds ports that other machines reach without a login.
func (f *clusterFacts) checkPorts() []Finding {
	found := Finding{Kind: FindingOpenPort, Severity: SeverityNotice, Summary: "Other machines reach the HTTP port without a login."}
	var remedies []string
	for _, v := range f.reports() {
		var open []string
		for _, p := range v.Ports {
			if p.Local || p.Login {
				continue
			}
			open = append(open, p.Name+" at "+p.Address)
			if remedy := loginSettingOf(p.Kind); !slices.Contains(remedies, remedy) {
				remedies = append(remedies, remedy)
			}
			if p.Kind != vitals.HTTPPort {
				found.Severity = SeverityWarning
				found.Summary = "Other machines can use the cluster without a login."
			}
		}
		if len(open) > 0 {
			found.Nodes = append(found.Nodes, v.ID)
			found.Evidence = append(found.Evidence, fmt.Sprintf("Node %d asks for no login on %s.", v.ID, text.List(open)))
		}
	}
	if len(found.Nodes) == 0 {
		return nil
	}
	found.Evidence = firstLines(found.Evidence)
	found.Remedy = "Listen on localhost, or " + strings.Join(remedies, "; ") + ". Then restart the nodes: see docs/operate/security.md."
	return []Finding{found}
}

// loginSettingOf returns the step that gives a port a login.
func loginSettingOf(kind vitals.PortKind) string {
	switch kind {
	case vitals.KafkaPort:
		return "use SASL_SSL in listeners"
	case vitals.ClusterPort:
		return "set cluster.secret"
	case vitals.LeafPort:
		return "unset nats.leaf.listener"
	}
	return "set " + string(kind) + ".security.protocol=SASL_SSL"
}
