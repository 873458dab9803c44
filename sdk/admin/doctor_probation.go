package admin

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/sdk/vitals"
)

func (f *clusterFacts) isOnProbation(id int32) bool {
	m := f.Node(id)
	return m != nil && m.Probation != "" && !f.hasNoController()
}

// explainsProbation reports whether a finding is about a fault that begins or prolongs a probation.
func explainsProbation(kind FindingKind) bool {
	return slices.Contains([]FindingKind{FindingSlowDisk, FindingDiskFailed, FindingNodeCutOff, FindingLinkDown,
		FindingLinkCongested, FindingNodeDown, FindingNodeSilent, FindingNoReport}, kind)
}

// withProbations adds each probation to the finding of its cause. It is a finding of its own if the
// fault has ended, or no longer shows because the node is idle.
func (f *clusterFacts) withProbations(findings []Finding) []Finding {
	for _, m := range f.Nodes {
		if !f.isOnProbation(m.ID) {
			continue
		}
		at := slices.IndexFunc(findings, func(found Finding) bool {
			if found.Kind == FindingSlowDisk && m.Probation == string(vitals.FollowerSlow) {
				return false // pings do not wait for the disk
			}
			return explainsProbation(found.Kind) && slices.Contains(found.Nodes, m.ID)
		})
		if at >= 0 {
			findings[at].Evidence = append(findings[at].Evidence, f.probationEvidence(m)...)
		} else {
			findings = append(findings, f.withConsequences(f.probationFinding(m)))
		}
	}
	return findings
}

func (f *clusterFacts) probationFinding(m Node) Finding {
	cause := "of " + m.Probation
	check := "the disk of " + cmp.Or(f.nodes[m.ID].disk().Path, "its data directory") + " (dmesg, iostat -x 1)"
	switch vitals.ProbationReason(m.Probation) {
	case vitals.DiskHangs:
		cause = "its disk stopped responding"
	case vitals.DiskSlow:
		cause = "its disk was far slower than those of the other nodes"
	case vitals.FollowerSlow:
		cause = "it acknowledged records and answered pings far later than the other nodes"
		check = "its CPU for a limit or other load (top, cpu.stat), and its network for packet loss (ss -ti)"
	case vitals.LinkCut:
		cause = "it could not reach another node"
		check = "the firewalls and routes between the nodes"
	case vitals.LinkUnstable:
		cause = "it lost its link to the controller again and again"
		check = "its network for packet loss and a lack of bandwidth (sar -n DEV 1, ss -ti)"
	}
	return Finding{Kind: FindingNodeOnProbation, Severity: SeverityWarning, Nodes: []int32{m.ID},
		Summary:  fmt.Sprintf("Node %d has stepped aside, because %s.", m.ID, cause),
		Evidence: f.probationEvidence(m),
		Remedy:   "Check " + check + ". The node returns by itself; do not stop another node until then."}
}

// probationEvidence describes a probation, and the partitions that cannot do without the node.
func (f *clusterFacts) probationEvidence(m Node) []string {
	lines := []string{fmt.Sprintf("Node %d is on probation (%s).", m.ID, m.Probation)}
	for _, v := range f.reports() {
		at := slices.IndexFunc(v.Probations, func(p vitals.Probation) bool { return p.Node == m.ID })
		if at < 0 || !hasCurrentMetadata(&v.Report) {
			continue
		}
		p := v.Probations[at]
		lines[0] = fmt.Sprintf("Node %d has been on probation for %s (%s), and returns once it is healthy for %s.",
			m.ID, text.Duration(max(0, v.Clock.Sub(p.Since)).Truncate(time.Second)), p.Reason, text.Duration(p.Length))
		if p.Relapses > 0 {
			lines = append(lines, fmt.Sprintf("It has had %s.", text.Plural(p.Relapses, "relapse")))
		}
		break
	}
	if kept := f.waitingFor(m.ID); len(kept) > 0 {
		lines = append(lines, kept.sentence("cannot spare it, and still depends on it",
			"cannot spare it, and still depend on it"))
	}
	return lines
}

// waitingFor returns the partitions whose acknowledgements wait for a node.
func (f *clusterFacts) waitingFor(id int32) partitionSet {
	return f.partitionsWhere(func(s Partition) bool { return !s.Leaderless() && slices.Contains(s.ISR, id) })
}
