package admin

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/troupe-broker/troupe/internal/client/fault"
	"github.com/troupe-broker/troupe/internal/format/text"
)

func (f *clusterFacts) hasNoController() bool { return f.Controller < 0 && f.quorumErr == nil }

func (f *clusterFacts) nodesWhere(is func(Node) bool) (ids []int32) {
	for _, m := range f.Nodes {
		if is(m) {
			ids = append(ids, m.ID)
		}
	}
	return ids
}

func isVoter(m Node) bool { return m.Role == Voter || m.Role == Leader }

// isMissing reports whether a node is down or does not answer.
func (f *clusterFacts) isMissing(id int32) bool { return !f.isAlive(id) || f.nodes[id].silence != nil }

// isImpaired reports whether a node has a finding that explains why its replicas fail. That finding
// names them, and no other does.
func (f *clusterFacts) isImpaired(id int32) bool {
	return f.isMissing(id) || f.hasKnownCause(id) || f.nodes[id].unreadiness() != ""
}

// hasKnownCause reports whether another finding explains why a node may be fenced or not ready.
func (f *clusterFacts) hasKnownCause(id int32) bool {
	n := f.nodes[id]
	hasSteppedAside := f.isOnProbation(id) && (n.vitals != nil || !f.isMissing(id))
	return hasSteppedAside || n.hasDiskFault() || n.withholdsReport() || slices.Contains(f.links.impaired, id)
}

func (f *clusterFacts) checkMajority() []Finding {
	if !f.hasNoController() {
		return nil
	}
	missing := f.nodesWhere(func(m Node) bool {
		runsFenced := m.State == Fenced && f.nodes[m.ID].vitals != nil
		return f.isMissing(m.ID) && !runsFenced
	})
	found := Finding{Kind: FindingNoMajority, Severity: SeverityCritical, Nodes: missing,
		Summary:  "The metadata quorum has no leader, so writes are refused and no partition can change its leader.",
		Evidence: []string{"A majority of the voters answers this client, but they have elected no leader."},
		Remedy:   "Check that the nodes reach each other at their cluster.listen addresses, and see their logs."}
	if f.NoMajority != "" && len(missing) > 0 {
		found.Summary = "The metadata quorum has no majority, so writes are refused and no partition can change its leader."
		found.Evidence = []string{f.NoMajority + "."}
		found.Remedy = fmt.Sprintf("Start %s again, or repair the network if they are running. "+
			"If the data directories are lost, stop the other nodes and run "+
			"'troupe cluster recover --data DIRECTORY' on them: see docs/operate/restore.md.", nodesInWords(missing))
	}
	for _, id := range missing {
		found.Evidence = append(found.Evidence, fmt.Sprintf("Node %d does not answer at %s.", id, cmp.Or(f.Node(id).Address, "any address")))
	}
	found.Evidence = firstLines(found.Evidence)
	hanging := f.nodesWhere(func(m Node) bool { return f.nodes[m.ID].disk().Syncing >= hangingSync })
	if len(hanging) > 0 && f.NoMajority == "" {
		found.Remedy = fmt.Sprintf("Repair the disks of %s: a node cannot vote while its disk hangs.",
			nodesInWords(hanging))
	}
	if cuts := f.links.cut; len(cuts) > 0 {
		found.Summary = fmt.Sprintf("The metadata quorum has no leader and writes are refused, because %s down.",
			cuts.subject("link"))
		found.Evidence = append(cuts.evidence(), found.Evidence[1:]...)
		found.Remedy = cuts.remedy()
		found.Nodes = sortedSet(append(cuts.nodes(), missing...))
	}
	return []Finding{found}
}

// checkPresence finds the nodes that are down, do not answer or are not ready, unless the cause is
// known.
func (f *clusterFacts) checkPresence() (findings []Finding) {
	for _, m := range f.Nodes {
		switch n := f.nodes[m.ID]; {
		case f.hasKnownCause(m.ID):
		case n.unreadiness() != "":
			findings = append(findings, f.withConsequences(unreadyNodeFinding(m, n.vitals)))
		case m.State != Alive:
			findings = append(findings, f.withConsequences(f.downNodeFinding(m)))
		case len(f.Nodes) == 1 && fault.IsDial(n.silence):
			findings = append(findings, unreachableAddressFinding(m, n.silence))
		case n.silence != nil:
			findings = append(findings, f.withConsequences(silentNodeFinding(m, n.silence)))
		}
	}
	return findings
}

func unreadyNodeFinding(m Node, v *NodeVitals) Finding {
	return Finding{Kind: FindingNodeNotReady, Severity: SeverityWarning, Nodes: []int32{m.ID},
		Summary:  fmt.Sprintf("Node %d runs, but is not ready.", m.ID),
		Evidence: []string{fmt.Sprintf("It has run for %s, and reports: %s.", text.Duration(v.Clock.Sub(v.Started)), v.Unready)},
		Remedy:   "If it has just started, wait, and do not stop any other node. If this persists, check its log and its connections to the other nodes."}
}

func (f *clusterFacts) downNodeFinding(m Node) Finding {
	number := nodeNumbers([]int32{m.ID})
	found := Finding{Kind: FindingNodeDown, Severity: SeverityWarning, Nodes: []int32{m.ID}, Summary: fmt.Sprintf("Node %d is down.", m.ID),
		Evidence: []string{fmt.Sprintf("The node at %s sends no heartbeats: its process has exited, is frozen, or is unreachable.", m.Address)},
		Remedy:   fmt.Sprintf("Start node %d again.", m.ID)}
	if m.State == Gone {
		found.Evidence = []string{"It has replicas, but is not among the cluster's brokers."}
	}
	if other := f.nodes[m.ID].wrongNode(); other != nil {
		found.Evidence = append(found.Evidence, fmt.Sprintf("Now %v.", other))
	}
	if f.isKnownToRun(m.ID) && f.nodes[m.ID].vitals == nil {
		found.Evidence = append(found.Evidence, "Its process runs: other nodes are connected to its cluster port.")
		found.Remedy = fmt.Sprintf("Check the log and the disk of node %d. It may still be starting.", m.ID)
	}
	if f.hidesTopics() {
		found.Remedy += " It may have replicas of topics that this user may not describe. " +
			"If it is gone for good, run the doctor as a user who may describe all topics."
		return found
	}
	if m.Replicas == 0 && !isVoter(m) {
		found.Severity = SeverityNotice
	}
	if _, err := f.planDrain(m.ID, false, nil, &partitionLoads{}); err != nil {
		found.Remedy += fmt.Sprintf(" If its disk is lost, start it with --node-id %d and an empty directory: see docs/operate/nodes.md.", m.ID)
		return found
	}
	found.Remedy += " If it is gone for good, decommission it:"
	if m.Replicas > 0 {
		found.Commands = append(found.Commands, f.command("node drain", number, "--wait"))
	}
	if m.State != Gone {
		found.Commands = append(found.Commands, f.command("node remove", number))
	}
	return found
}

// hidesTopics reports whether the user may not see all topics, so that counts of replicas are low.
func (f *clusterFacts) hidesTopics() bool {
	for _, v := range f.reports() {
		if v.HidesTopics {
			return true
		}
	}
	return false
}

func silentNodeFinding(m Node, silence error) Finding {
	found := Finding{Kind: FindingNodeSilent, Severity: SeverityWarning, Nodes: []int32{m.ID},
		Summary:  fmt.Sprintf("Node %d does not answer, though the cluster counts it as alive.", m.ID),
		Evidence: []string{fmt.Sprintf("%s: %s.", m.Address, skipReason(silence))},
		Remedy: fmt.Sprintf("Restart node %d if it is frozen. "+
			"If it is healthy, clients cannot reach %s: correct its advertised.listeners, or the firewall.", m.ID, m.Address)}
	if m.Leads > 0 {
		found.Severity = SeverityCritical
		found.Evidence = append(found.Evidence, fmt.Sprintf("It leads %s.", text.Plural(m.Leads, "partition")))
	}
	return found
}

// unreachableAddressFinding is for a cluster's only node. It has sent the metadata, so it runs.
func unreachableAddressFinding(m Node, silence error) Finding {
	return Finding{Kind: FindingNodeSilent, Severity: SeverityWarning, Nodes: []int32{m.ID},
		Summary: fmt.Sprintf("Node %d answers at the bootstrap address, but advertises %s, which cannot be reached from here.",
			m.ID, m.Address),
		Evidence: []string{fmt.Sprintf("%s: %s.", m.Address, skipReason(silence)), "Clients in this place can neither read nor write."},
		Remedy:   fault.AdvertisedRemedy}
}

// withConsequences adds to the finding of impaired nodes what follows from it for partitions and
// the quorum. It raises the severity if partitions have stopped.
func (f *clusterFacts) withConsequences(found Finding) Finding {
	if f.hasNoController() {
		return found
	}
	id := found.Nodes[0]
	affected := f.partitionsWhere(func(s Partition) bool {
		return slices.ContainsFunc(found.Nodes, func(id int32) bool {
			return slices.Contains(s.Replicas, id) && (s.Leaderless() || slices.Contains(s.OutOfSync(), id))
		})
	})
	risks := f.risksOf(affected)
	found.Evidence = append(found.Evidence, risks.evidence()...)
	found.Topics = affected.topics()
	if len(risks.leaderless)+len(risks.belowMin)+len(risks.belowRacks) > 0 {
		found.Severity = SeverityCritical
	}
	if voters, present := f.countVoters(); f.isMissing(id) && isVoter(*f.Node(id)) && present == voters/2+1 {
		found.Evidence = append(found.Evidence,
			fmt.Sprintf("The metadata quorum has %d of %d voters left: one more failure stops the cluster.", present, voters))
	}
	return found
}

func (f *clusterFacts) countVoters() (voters, present int) {
	for _, id := range f.nodesWhere(isVoter) {
		voters++
		if !f.isMissing(id) {
			present++
		}
	}
	return voters, present
}

// checkQuorum finds a quorum that survives no failure although all nodes run. A single node is a
// choice, and no finding.
func (f *clusterFacts) checkQuorum() []Finding {
	voters := f.nodesWhere(isVoter)
	if len(f.Nodes) < 2 || len(voters) == 0 || len(voters) > 2 || f.Node(f.Controller) == nil ||
		slices.ContainsFunc(f.Nodes, func(m Node) bool { return f.isMissing(m.ID) }) {
		return nil
	}
	remedy := "Add a third node: see docs/operate/nodes.md."
	if len(f.Nodes) > 2 {
		remedy = "A Troupe node becomes a voter once it has caught up: if this persists, see the nodes' logs. Kafka needs three controllers."
	}
	return []Finding{{Kind: FindingFragileQuorum, Severity: SeverityWarning, Nodes: voters, Remedy: remedy,
		Summary: "The failure of one node can stop the whole cluster.",
		Evidence: []string{fmt.Sprintf("The metadata quorum has %s (%s), and needs three to survive a failure.",
			text.Plural(len(voters), "voter"), nodesInWords(voters))}}}
}

func (f *clusterFacts) checkVersions() []Finding {
	if f.Level == 0 {
		return nil
	}
	releases := map[string][]int32{}
	var held []int32
	var newest int16
	for _, m := range f.Nodes {
		if m.State == Gone {
			continue
		}
		release := fmt.Sprintf("%s (feature level %d)", cmp.Or(m.Version, "an unknown release"), m.Level)
		releases[release] = append(releases[release], m.ID)
		newest = max(newest, m.Level)
		if m.Hold > 0 {
			held = append(held, m.ID)
		}
	}
	switch {
	case len(releases) > 1:
		found := Finding{Kind: FindingMixedVersions, Severity: SeverityNotice, Summary: "The nodes run different releases.",
			Remedy: "Finish the rolling upgrade, one node at a time: see docs/operate/upgrade.md."}
		for _, release := range slices.Sorted(maps.Keys(releases)) {
			found.Evidence = append(found.Evidence, fmt.Sprintf("There is %s on %s.", release, nodesInWords(releases[release])))
		}
		return []Finding{found}
	case f.Level < newest && len(held) > 0:
		return []Finding{{Kind: FindingLevelHeld, Severity: SeverityNotice, Nodes: held,
			Summary:  fmt.Sprintf("The feature level is held at %d, though all nodes have level %d.", f.Level, newest),
			Evidence: []string{fmt.Sprintf("feature.level.hold is set on %s.", nodesInWords(held))},
			Remedy:   "Raise it once you no longer need to roll back to the older release:",
			Commands: []string{f.command("cluster upgrade", nil)}}}
	}
	return nil
}
