package admin

import (
	"fmt"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/internal/format/text"
	policy "github.com/troupe-broker/troupe/internal/placement"
)

// checkPlacement judges where the replicas are. Skew comes last, since the moves for the other
// findings change it.
func (f *clusterFacts) checkPlacement() []Finding {
	if findings := slices.Concat(f.checkReplicaCounts(), f.checkSpareReplicas(), f.rackChecks().checkCrowding()); len(findings) > 0 {
		return findings
	}
	return f.checkNodeSkew()
}

// placement plans new replicas. It counts them, so that one node does not get all.
type placement struct {
	load  map[int32]int // of the nodes that take replicas
	racks map[int32]string
	moves []Move
	// cachedLayout is nil until isCrowded needs it.
	cachedLayout *policy.Layout[int32]
}

func (f *clusterFacts) newPlacement() *placement {
	return f.newPlacementOn(func(m Node) bool { return !m.Cordoned && !f.isImpaired(m.ID) })
}

func (p *Cluster) newPlacementOn(takesReplicas func(Node) bool) *placement {
	plan := &placement{load: map[int32]int{}, racks: map[int32]string{}}
	for _, m := range p.Nodes {
		plan.racks[m.ID] = m.Rack
		if takesReplicas(m) {
			plan.load[m.ID] = m.Replicas
		}
	}
	return plan
}

// grow plans that a partition has count replicas. It reports false if nodes are lacking.
func (p *placement) grow(s Partition, count int) bool {
	to := slices.Clone(s.Replicas)
	for len(to) < count {
		id, ok := leastLoaded(p.load, p.racks, to)
		if !ok {
			return false
		}
		p.load[id]++
		to = append(to, id)
	}
	p.moves = append(p.moves, Move{s.Topic, s.Partition, to})
	return true
}

// leastLoaded returns the node with the fewest replicas that has none of the partition yet. It
// prefers a rack without other replicas of the partition.
func leastLoaded(load map[int32]int, racks map[int32]string, taken []int32) (best int32, ok bool) {
	crowded := func(n int32) bool {
		return slices.ContainsFunc(taken, func(other int32) bool { return racks[other] == racks[n] })
	}
	better := func(n, than int32) bool {
		if crowded(n) != crowded(than) {
			return crowded(than)
		}
		return load[n] < load[than] || load[n] == load[than] && n < than
	}
	for n := range load {
		if !slices.Contains(taken, n) && (!ok || better(n, best)) {
			best, ok = n, true
		}
	}
	return best, ok
}

func (p *placement) countRacks(replicas []int32) int {
	racks := make([]string, len(replicas))
	for i, id := range replicas {
		racks[i] = p.racks[id]
	}
	slices.Sort(racks)
	return len(slices.Compact(racks))
}

// Limits for the commands of one finding.
const (
	partitionsPerCommand = 50
	moveCommandsMax      = 6
)

// withMoves adds the commands for moves to a finding: one for each list of replicas.
func (f *clusterFacts) withMoves(found Finding, moves []Move) Finding {
	var targets []string
	partitions := map[string][]string{}
	shown := 0
	for _, m := range moves {
		to := strings.Join(nodeNumbers(m.Replicas), ",")
		if partitions[to] == nil && len(targets) == moveCommandsMax || len(partitions[to]) == partitionsPerCommand {
			continue
		}
		if partitions[to] == nil {
			targets = append(targets, to)
		}
		partitions[to] = append(partitions[to], Partition{Topic: m.Topic, Partition: m.Partition}.Name())
		shown++
	}
	for _, to := range targets {
		found.Commands = append(found.Commands, f.command("partition move", partitions[to], "--to", to, "--wait"))
	}
	if shown < len(moves) {
		found.Remedy = fmt.Sprintf("%s (these are %s of %s moves; run the doctor again for more):",
			strings.TrimSuffix(found.Remedy, ":"), text.Count(shown), text.Count(len(moves)))
	}
	return found
}

// isAtRest reports whether a partition's replicas are as its operator has left them, and well.
func (f *clusterFacts) isAtRest(s Partition) bool {
	return !s.Moving() && !s.Leaderless() && !s.UnderReplicated() && !slices.ContainsFunc(s.Replicas, f.isImpaired)
}

// configuredReplicas returns the default replication factor of a topic; 0 if it is unknown.
func (f *clusterFacts) configuredReplicas(topic string) int {
	for _, m := range f.Nodes {
		if n := f.nodes[m.ID].settings.number(replicationOf(topic), 0); n > 0 {
			return int(n)
		}
	}
	return 0
}

// checkReplicaCounts finds topics with one replica, or fewer than configured, if there are nodes
// for more.
func (f *clusterFacts) checkReplicaCounts() (findings []Finding) {
	p := f.newPlacement()
	single := f.livePartitionsWhere(func(s Partition) bool {
		return len(s.Replicas) == 1 && len(p.load) > 1 && f.isAtRest(s) && p.grow(s, min(max(3, f.configuredReplicas(s.Topic)), len(p.load)))
	})
	if topics := single.topics(); len(topics) > 0 {
		findings = append(findings, f.withMoves(Finding{Kind: FindingOneReplica, Severity: SeverityWarning, Topics: topics,
			Summary:  countWithVerb(len(topics), "topic", "has", "have") + " only one replica: " + text.List(topics) + ".",
			Evidence: []string{countWithVerb(len(single), "partition", "stops", "stop") + " with one node, and a lost disk loses the records."},
			Remedy:   "Add replicas:"}, p.moves))
	}
	p.moves = nil
	var evidence []string
	short := f.livePartitionsWhere(func(s Partition) bool {
		configured := f.configuredReplicas(s.Topic)
		count := min(configured, len(p.load))
		if len(s.Replicas) == 1 || len(s.Replicas) >= count || f.needsAllReplicas(s) || !f.isAtRest(s) || !p.grow(s, count) {
			return false
		}
		evidence = append(evidence, fmt.Sprintf("%s has %d replicas, and %s is %d.", s.Topic, len(s.Replicas), replicationOf(s.Topic),
			configured))
		return true
	})
	if topics := short.topics(); len(topics) > 0 {
		findings = append(findings, f.withMoves(Finding{Kind: FindingFewReplicas, Severity: SeverityNotice, Topics: topics,
			Summary:  countWithVerb(len(topics), "topic", "has", "have") + " fewer replicas than configured.",
			Evidence: firstLines(slices.Compact(evidence)), Remedy: "Add replicas:"}, p.moves))
	}
	return findings
}

func (f *clusterFacts) needsAllReplicas(s Partition) bool {
	return len(s.Replicas) > 1 && f.topics[s.Topic].minISROf(s) == len(s.Replicas)
}

// checkSpareReplicas finds topics whose min.insync.replicas allows no replica to fail.
func (f *clusterFacts) checkSpareReplicas() []Finding {
	set := f.livePartitionsWhere(func(s Partition) bool { return f.needsAllReplicas(s) && f.isAtRest(s) })
	if len(set) == 0 {
		return nil
	}
	topics := set.topics()
	found := Finding{Kind: FindingAtMinISR, Severity: SeverityWarning, Topics: topics,
		Summary: fmt.Sprintf("The failure or restart of one node would stop writes to %s.", text.List(topics))}
	p := f.newPlacement()
	var lower []string
	for i, s := range set {
		setting := int(f.topics[s.Topic].number("min.insync.replicas", 1))
		grown := p.grow(s, setting+1)
		if i > 0 && set[i-1].Topic == s.Topic {
			continue
		}
		found.Evidence = append(found.Evidence, fmt.Sprintf("%s has %d replicas, and min.insync.replicas is %d.", s.Topic, len(s.Replicas),
			setting))
		if !grown && len(lower) < moveCommandsMax {
			lower = append(lower, f.command("config set topic", []string{s.Topic, fmt.Sprintf("min.insync.replicas=%d", len(s.Replicas)-1)}))
		}
	}
	found.Evidence = firstLines(found.Evidence)
	found.Remedy = "Add a replica:"
	if len(lower) > 0 {
		found.Remedy = "Add a node and a replica, or lower min.insync.replicas:"
		found.Commands = lower
	}
	return []Finding{f.withMoves(found, p.moves)}
}
