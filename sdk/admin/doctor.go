package admin

import (
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/internal/format/text"
)

// DiagnoseOptions are the options of [Client.Diagnose].
type DiagnoseOptions struct {
	// Flags are added to each command, so that it reaches this cluster: "-b", "host:9092".
	Flags []string
	// Cluster is the state of the cluster if the caller has just loaded it. It is not changed.
	Cluster *Cluster
	// Vitals are the nodes' reports if the caller has just loaded them.
	Vitals []NodeVitals
}

// Diagnose checks the cluster and returns what is wrong with it. It changes nothing. Nodes that
// do not answer delay it by seconds.
//
// It has no error: a cluster that does not answer is a finding, and a request that is refused
// leaves its checks in [Diagnosis.NotChecked].
func (c *Client) Diagnose(ctx context.Context, options DiagnoseOptions) Diagnosis {
	facts, err := c.gatherFacts(ctx, options)
	if err != nil {
		d := newDiagnosis([]Finding{noBrokerFinding(err)}, []SkippedCheck{{"the cluster", "no broker answers"}})
		d.Err = err
		return d
	}
	return facts.diagnose()
}

// diagnose runs the checks. They read only the facts.
func (f *clusterFacts) diagnose() Diagnosis {
	f.links = f.findLinkFaults()
	checks := []func() []Finding{f.checkMajority, f.checkLinks, f.checkAddresses, f.checkReports}
	skipped := f.skipped
	var advice []Finding
	if f.hasNoController() {
		skipped = append(slices.Clip(skipped), SkippedCheck{"partitions, groups and transactions", "the metadata is out of date"})
	} else {
		checks = append(checks, f.checkPresence, f.checkQuorum, f.checkVersions, f.checkLeaders, f.checkISR, f.checkPlacement,
			f.checkRacks, f.checkSettings, f.checkMoves, f.checkHotPartitions, f.checkPartitionSkew, f.checkMirrors)
		checks = append(checks, f.checkStateTopics, f.checkExpiredOnArrival, f.checkGroupRules,
			func() []Finding { return checkBudgets(f.budgets, f.flags) })
		advice = slices.Concat(f.adviseOnUnsignedTokens(), f.adviseOnGroupRules(),
			adviseOnCrossRackTraffic(f.reports()), adviseOnThrottling(f.throttles, f.flags))
	}
	checks = append(checks, f.checkDisks, f.checkDamage, f.checkCertificates, f.checkClocks, f.checkPorts, f.checkUploads,
		f.checkCopies, f.checkStoreAgreement, f.checkObjects, f.checkRestores, f.checkBackupAge, f.checkClientState,
		f.checkMemory, func() []Finding { return checkRefusedCertificates(f.reports()) },
		func() []Finding { return checkPrecedingAuthorities(f.reports()) },
		func() []Finding { return checkTokenKeys(f.reports()) })
	findings := foldClientFindings(f.withoutRestoredCommits(f.weighHolds()))
	for _, check := range checks {
		findings = append(findings, check()...)
	}
	d := newDiagnosis(absorbWaitingClients(f.withProbations(findings)), skipped)
	d.Advice = presentFindings(advice)
	return d
}

// clientFindingsMax is how many findings of one kind about groups or transactions stay apart.
const clientFindingsMax = 3

// foldClientFindings joins the findings of a kind if there are many: they likely have one cause.
func foldClientFindings(all []Finding) (folded []Finding) {
	all = slices.Clone(all)
	sortByHarm(all)
	byKind := map[FindingKind][]Finding{}
	for _, found := range all {
		byKind[found.Kind] = append(byKind[found.Kind], found)
	}
	for _, alike := range byKind {
		if len(alike) <= clientFindingsMax {
			folded = append(folded, alike...)
			continue
		}
		first := alike[0]
		var others []string
		for _, other := range alike[1:] {
			others = append(others, other.Summary)
			first.Groups = append(first.Groups, other.Groups...)
			first.Transactions = append(first.Transactions, other.Transactions...)
		}
		first.Summary = fmt.Sprintf("%s, and there are %s more like it.", strings.TrimSuffix(first.Summary, "."), text.Count(len(others)))
		first.Evidence = slices.Concat(first.Evidence, firstLines(others))
		folded = append(folded, first)
	}
	return folded
}

// newDiagnosis orders findings and escapes their texts. No list is nil, so that JSON has no null.
func newDiagnosis(findings []Finding, skipped []SkippedCheck) Diagnosis {
	d := Diagnosis{Findings: presentFindings(findings), Advice: []Finding{}, NotChecked: []SkippedCheck{}}
	for _, s := range skipped {
		d.NotChecked = append(d.NotChecked, SkippedCheck{text.Escape(s.Check), text.Escape(s.Reason)})
	}
	return d
}

func presentFindings(findings []Finding) []Finding {
	shown := []Finding{}
	for _, found := range findings {
		evidence := []string{}
		for _, line := range found.Evidence {
			evidence = append(evidence, text.Escape(line))
		}
		found.Summary = text.Escape(found.Summary)
		found.Evidence = evidence
		found.Runbook = found.Kind.Runbook()
		found.Remedy = text.Escape(found.Remedy)
		found.Commands = append([]string{}, found.Commands...)
		shown = append(shown, found)
	}
	sortByHarm(shown)
	return shown
}

func noBrokerFinding(err error) Finding {
	found := Finding{Kind: FindingNoBroker, Severity: SeverityCritical, Summary: "No broker answers.", Evidence: []string{err.Error() + "."},
		Remedy: "Start the nodes, or correct the address."}
	invalid, isInvalid := errors.AsType[x509.CertificateInvalidError](err)
	_, isUntrusted := errors.AsType[x509.UnknownAuthorityError](err)
	switch {
	case isUntrusted:
		found.Kind = FindingCertificateRefused
		found.Summary = "No broker can be used, because this client does not trust the CA of its certificate."
		found.Remedy = "Add that CA to the truststores of all clients, or give the nodes their old certificates again."
	case isInvalid && invalid.Reason == x509.Expired:
		found.Kind = FindingCertificate
		found.Summary = "No broker can be used, because its certificate is not valid at this time."
		found.Evidence = append(found.Evidence, fmt.Sprintf("The certificate of %s is valid from %s to %s.",
			invalid.Cert.Subject, invalid.Cert.NotBefore.Format(time.RFC3339), invalid.Cert.NotAfter.Format(time.RFC3339)))
		found.Remedy = "Check this machine's clock. Then renew the certificate and replace its file: the node reloads it without a restart."
	case errors.Is(err, context.DeadlineExceeded):
		found.Remedy = "Check the network and the process. " +
			"A node that is starting answers only when a majority of the metadata quorum is up: its /readyz and its log name the missing nodes."
	}
	return found
}

// command returns a command of troupe for this cluster.
func (f *clusterFacts) command(name string, args []string, flags ...string) string {
	return text.Command{Name: "troupe " + name, Args: args, Flags: flags}.With(f.flags...).String()
}

// nodesInWords returns "node 1" or "nodes 1 and 2".
func nodesInWords(ids []int32) string {
	if len(ids) == 1 {
		return "node " + nodeNumbers(ids)[0]
	}
	return "nodes " + text.List(nodeNumbers(ids))
}

func nodeNumbers(ids []int32) (numbers []string) {
	for _, id := range ids {
		numbers = append(numbers, strconv.Itoa(int(id)))
	}
	return numbers
}

// countWithVerb returns "1 topic has" or "2 topics have".
func countWithVerb(n int, noun, singular, plural string) string {
	if n == 1 {
		return text.Plural(n, noun) + " " + singular
	}
	return text.Plural(n, noun) + " " + plural
}

// evidenceLinesMax is how many lines of one sort a finding has.
const evidenceLinesMax = 5

// firstLines shortens a list of evidence.
func firstLines(lines []string) []string {
	if len(lines) <= evidenceLinesMax+1 {
		return lines
	}
	return append(lines[:evidenceLinesMax:evidenceLinesMax], fmt.Sprintf("There are %s more.", text.Count(len(lines)-evidenceLinesMax)))
}

// partitionSet is a list of partitions in the order of [Cluster.Partitions].
type partitionSet []Partition

func (set partitionSet) topics() (names []string) {
	for _, s := range set {
		names = append(names, s.Topic)
	}
	return slices.Compact(names)
}

// inWords returns "orders/1 and orders/2" for a few partitions, and else their topics.
func (set partitionSet) inWords() string {
	if len(set) > 3 {
		return "in " + text.List(set.topics())
	}
	return text.List(set.names())
}

func (set partitionSet) names() (names []string) {
	for _, s := range set {
		names = append(names, s.Name())
	}
	return names
}

// sentence returns a count of the partitions with a predicate, and names them.
func (set partitionSet) sentence(singular, plural string) string {
	return fmt.Sprintf("%s (%s).", countWithVerb(len(set), "partition", singular, plural), set.inWords())
}
