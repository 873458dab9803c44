package admin

import (
	"fmt"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/internal/format/text"
)

// partitionRisks sorts partitions that lack replicas by their harm.
type partitionRisks struct {
	leaderless, belowMin, belowRacks, atMin, others partitionSet
	// unknown are those whose settings the user may not describe.
	unknown partitionSet
	// deleted has the partitions of deleted topics, which refuse no client.
	deleted partitionSet
}

func (f *clusterFacts) risksOf(set partitionSet) (r partitionRisks) {
	model := newLossModel(f.Cluster, f.topics)
	for _, s := range set {
		switch needed := f.topics[s.Topic].minISROf(s); {
		case s.IsDeleted():
			r.deleted = append(r.deleted, s)
		case s.Leaderless():
			r.leaderless = append(r.leaderless, s)
		case len(s.ISR) < needed:
			r.belowMin = append(r.belowMin, s)
		case !model.spansEnoughRacks(s, s.ISR):
			r.belowRacks = append(r.belowRacks, s)
		case len(s.ISR) == needed || model.needsEveryInSyncRack(s):
			r.atMin = append(r.atMin, s)
		case len(f.topics[s.Topic]) == 0:
			r.unknown = append(r.unknown, s)
		default:
			r.others = append(r.others, s)
		}
	}
	return r
}

func (r partitionRisks) evidence() (lines []string) {
	add := func(set partitionSet, singular, plural, rest string) {
		if len(set) > 0 {
			lines = append(lines, set.sentence(singular+rest, plural+rest))
		}
	}
	add(r.leaderless, "has", "have", " no leader and cannot be read or written")
	add(r.belowMin, "is below min.insync.replicas and refuses", "are below min.insync.replicas and refuse", " writes with acks=all")
	add(r.belowRacks, "is below min.insync.racks and refuses", "are below min.insync.racks and refuse", " writes with acks=all")
	add(r.atMin, "stops", "stop", " at the next failure")
	add(r.others, "lacks", "lack", " an in-sync replica, but can tolerate another failure")
	add(r.unknown, "lacks", "lack", " an in-sync replica, and min.insync.replicas could not be read")
	add(r.deleted, "of a deleted topic lacks", "of deleted topics lack", " an in-sync replica, which an undelete may need")
	return lines
}

// livePartitionsWhere is partitionsWhere without deleted topics. It is for advice on the settings
// and the placement of topics.
func (f *clusterFacts) livePartitionsWhere(is func(Partition) bool) partitionSet {
	return f.partitionsWhere(func(s Partition) bool { return !s.IsDeleted() && is(s) })
}

// partitionsWhere selects among all stored partitions.
func (f *clusterFacts) partitionsWhere(is func(Partition) bool) (set partitionSet) {
	for _, s := range f.StoredPartitions() {
		if is(s) {
			set = append(set, s)
		}
	}
	return set
}

// checkLeaders finds partitions without a leader whose nodes are all well.
func (f *clusterFacts) checkLeaders() []Finding {
	set := f.partitionsWhere(func(s Partition) bool { return s.Leaderless() && !slices.ContainsFunc(s.Replicas, f.isImpaired) })
	set, deleted := splitDeleted(set)
	if len(set) == 0 {
		return f.deletedWithoutLeader(deleted)
	}
	first := set[:min(len(set), partitionsPerCommand)]
	return append(f.deletedWithoutLeader(deleted), Finding{
		Kind: FindingNoLeader, Severity: SeverityCritical, Topics: set.topics(),
		Summary:  set.sentence("has no leader", "have no leader"),
		Evidence: []string{"The nodes run, but no replica is certain to have all acknowledged records."},
		Remedy:   "Restore lost files first if you have them (docs/operate/restore.md). Then elect a replica; records that it lacks are lost:",
		Commands: []string{f.command("partition elect", first.names(), "--unclean")}})
}

// checkISR finds replicas that are out of sync on nodes that are well. They share one finding,
// whose kind is the worst consequence.
func (f *clusterFacts) checkISR() []Finding {
	var nodes []int32
	set := f.partitionsWhere(func(s Partition) bool {
		if s.Leaderless() || f.isImpaired(s.Leader) {
			return false
		}
		behind := slices.DeleteFunc(s.OutOfSync(), f.isImpaired)
		nodes = append(nodes, behind...)
		return len(behind) > 0
	})
	if len(set) == 0 {
		return nil
	}
	slices.Sort(nodes)
	nodes = slices.Compact(nodes)
	risks := f.risksOf(set)
	found := Finding{Kind: FindingOutOfSync, Severity: SeverityWarning, Nodes: nodes, Topics: set.topics(), Evidence: risks.evidence(),
		Remedy: "Under-replicated partitions normally catch up after a restart. " +
			"If they do not, check the node's network, disk and log, and see how far they are behind:"}
	consequence, worst := "", set
	switch {
	case len(risks.belowMin) > 0:
		found.Kind = FindingBelowMinISR
		found.Severity = SeverityCritical
		consequence, worst = ", so writes are refused", risks.belowMin
	case len(risks.belowRacks) > 0:
		found.Kind = FindingBelowMinRacks
		found.Severity = SeverityCritical
		consequence, worst = ", so writes are refused", risks.belowRacks
	case len(risks.atMin) > 0:
		found.Kind = FindingAtMinISR
		consequence, worst = ", so one failure would stop writes", risks.atMin
	}
	found.Summary = fmt.Sprintf("Replicas on %s are out of sync%s.", nodesInWords(nodes), consequence)
	found.Commands = []string{f.command("explain topic", []string{worst[0].Topic})}
	if worst[0].IsDeleted() {
		found.Commands = []string{f.command("partition list", nil, "--troubled")}
	}
	return []Finding{found}
}

// checkMoves finds moves that cannot end, or not within a day.
func (f *clusterFacts) checkMoves() (findings []Finding) {
	var targets []int32
	blocked := f.partitionsWhere(func(s Partition) bool {
		at := slices.IndexFunc(s.Adding, func(id int32) bool { return f.isImpaired(id) && !slices.Contains(s.ISR, id) })
		if at >= 0 && !slices.Contains(targets, s.Adding[at]) {
			targets = append(targets, s.Adding[at])
		}
		return at >= 0
	})
	if len(blocked) > 0 {
		findings = append(findings, Finding{Kind: FindingStuckMove, Severity: SeverityWarning, Nodes: targets, Topics: blocked.topics(),
			Summary:  fmt.Sprintf("The move of %s waits for %s.", text.Plural(len(blocked), "partition"), nodesInWords(targets)),
			Evidence: []string{blocked.sentence("has a new replica that cannot copy", "have new replicas that cannot copy")},
			Remedy:   "Mend " + nodesInWords(targets) + ", or cancel the move:",
			Commands: []string{f.command("partition move", blocked[:min(len(blocked), partitionsPerCommand)].names(), "--cancel")}})
	}
	return slices.Concat(findings, f.checkThrottle("leader"), f.checkThrottle("follower"))
}

const (
	moveDurationMax = 24 * time.Hour
	// ampleThrottle is the rate that a remedy suggests, in bytes a second.
	ampleThrottle = 50 << 20
)

// checkThrottle finds nodes whose throttle as a "leader" or "follower" lets moves take too long.
func (f *clusterFacts) checkThrottle(side string) []Finding {
	left := map[int32]int64{}
	for _, s := range f.Partitions {
		if f.topics[s.Topic][side+".replication.throttled.replicas"] == "" {
			continue
		}
		for _, id := range s.Adding {
			missing := max(0, f.sizeOf(s, s.Leader)-f.sizeOf(s, id))
			if side == "leader" {
				id = s.Leader
			}
			left[id] += missing
		}
	}
	setting := side + ".replication.throttled.rate"
	found := Finding{Kind: FindingStuckMove, Severity: SeverityWarning, Remedy: "Raise the throttle:",
		Summary: fmt.Sprintf("Moves need more than a day at the %s.", setting)}
	for _, m := range f.Nodes {
		rate := f.nodes[m.ID].settings.number(setting, ampleThrottle)
		if rate >= ampleThrottle || float64(left[m.ID]) <= float64(rate)*moveDurationMax.Seconds() {
			continue
		}
		found.Nodes = append(found.Nodes, m.ID)
		found.Evidence = append(found.Evidence, fmt.Sprintf("Node %d has %s left, at %s a second.", m.ID, text.Bytes(left[m.ID]),
			text.Bytes(rate)))
		found.Commands = append(found.Commands,
			f.command("config set broker", []string{fmt.Sprint(m.ID), fmt.Sprintf("%s=%d", setting, ampleThrottle)}))
	}
	if len(found.Nodes) == 0 {
		return nil
	}
	return []Finding{found}
}
