package admin

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/internal/format/text"
	policy "github.com/troupe-broker/troupe/internal/placement"
)

// CrowdedPartitions returns the partitions that have too many replicas in one rack: another rack
// has at least two fewer, and a node that is alive and could take one. A partition counts until its
// move has ended. Nodes without a rack are left out.
func (p *Cluster) CrowdedPartitions() (crowded []Partition) {
	plan := p.newPlacementOn(func(m Node) bool { return m.State == Alive && !m.Cordoned })
	for _, s := range p.Partitions {
		if plan.isCrowded(s.originReplicas()) {
			crowded = append(crowded, s)
		}
	}
	return crowded
}

// layout returns the nodes as the placement policy takes them. Those without a rack neither get nor
// lose replicas: it is unknown where they are.
func (p *placement) layout() *policy.Layout[int32] {
	var nodes []policy.Node[int32]
	for id, rack := range p.racks {
		n := policy.Node[int32]{ID: id, Rack: rack, State: policy.Closed}
		if load, takes := p.load[id]; rack == "" {
			n.Rack = fmt.Sprint("\x00", id) // shared with no other node
			n.State = policy.Fixed
		} else if takes {
			n.State = policy.Open
			n.Replicas = load
		}
		nodes = append(nodes, n)
	}
	return policy.NewLayout(nodes)
}

func (p *placement) isCrowded(replicas []int32) bool {
	if p.cachedLayout == nil {
		p.cachedLayout = p.layout()
	}
	return p.cachedLayout.CanSpread(replicas)
}

// spread returns the moves after which no partition of a set is crowded.
func (p *placement) spread(set partitionSet) (moves []Move) {
	layout := p.layout()
	for _, partitions := range set.byTopic() {
		var replicas [][]int32
		for _, s := range partitions {
			replicas = append(replicas, s.Replicas)
		}
		topic := layout.Topic(replicas)
		for _, s := range partitions {
			to := s.Replicas
			for next := to; next != nil; next = topic.Spread(to, s.Leader, 0) {
				to = next
			}
			moves = append(moves, Move{s.Topic, s.Partition, to})
		}
	}
	return moves
}

// checkCrowding finds partitions with too many replicas in one rack. Those that an operator has
// placed have a finding of their own, because no repair moves them.
func (c rackChecks) checkCrowding() (findings []Finding) {
	f := c.facts
	p := f.newPlacement()
	var automatic, explicit partitionSet
	for _, s := range f.Partitions {
		switch {
		case !p.isCrowded(s.originReplicas()), s.Leaderless(), s.UnderReplicated(), slices.ContainsFunc(s.Replicas, f.isImpaired):
		case s.Explicit && s.Moving(): // the operator is changing it
		case s.Explicit:
			explicit = append(explicit, s)
		default:
			automatic = append(automatic, s)
		}
	}
	if len(automatic) > 0 {
		findings = append(findings, c.withRepair(c.crowdingFinding(automatic), automatic))
	}
	if len(explicit) > 0 {
		findings = append(findings, c.withRelease(c.crowdingFinding(explicit), explicit))
	}
	return findings
}

// crowdingFinding returns a finding without its remedy. It is a notice if the partitions survive
// the loss of any rack all the same.
func (c rackChecks) crowdingFinding(set partitionSet) Finding {
	found := Finding{Kind: FindingCrowdedRack, Severity: SeverityNotice, Topics: set.topics(),
		Summary: set.sentence("has too many replicas in one rack", "have too many replicas in one rack")}
	var places []string
	inOneRack := 0
	for _, s := range set {
		var racks []string
		for _, id := range s.originReplicas() {
			racks = append(racks, cmp.Or(c.model.rackOf[id], "none"))
		}
		slices.Sort(racks)
		if racks[0] == racks[len(racks)-1] {
			inOneRack++
			places = append(places, fmt.Sprintf("%s is only in rack %s.", s.Name(), racks[0]))
		} else {
			places = append(places, fmt.Sprintf("%s has its replicas in the racks %s.", s.Name(), strings.Join(racks, ", ")))
		}
	}
	if inOneRack > 0 {
		found.Kind = FindingOneRack
	}
	if inOneRack == len(set) {
		found.Summary = set.sentence("has all replicas in one rack", "have all replicas in one rack")
	}
	var losses []string
	for _, rack := range c.model.namedRacks() {
		if stopped := c.stoppedWithout(rack, set); len(stopped) > 0 {
			found.Severity = SeverityWarning
			losses = append(losses, fmt.Sprintf("The loss of rack %s would stop %s.", rack, text.Plural(len(stopped), "partition")))
		}
	}
	found.Evidence = append(firstLines(losses), firstLines(places)...)
	return found
}

// stoppedWithout returns those partitions of a set that take no writes without a rack.
func (c rackChecks) stoppedWithout(rack string, set partitionSet) partitionSet {
	return slices.DeleteFunc(slices.Clone(set), func(s Partition) bool { return c.model.effect(s, c.model.nodesIn[rack]) == "" })
}

// withRepair adds the state of the cluster's own repair, and the step that lets it go on.
func (c rackChecks) withRepair(found Finding, set partitionSet) Finding {
	f := c.facts
	moving := len(set) - len(slices.DeleteFunc(slices.Clone(set), Partition.Moving))
	switch {
	case moving > 0:
		found.Remedy = fmt.Sprintf("The repair is under way: %s moving. Wait, and watch it:", countWithVerb(moving, "partition", "is", "are"))
		found.Commands = []string{f.command("partition list", nil, "--moving")}
		return found
	case f.Level == 0:
		found.Remedy = "Move a replica to another rack:"
	case strings.EqualFold(f.clusterSetting(rackRepairSetting), "false"):
		found.Remedy = "Rack repair is disabled. Enable it:"
		found.Commands = []string{f.command("config set broker", []string{"default", rackRepairSetting + "=true"})}
		return found
	default:
		found.Remedy = "The cluster repairs this by itself. If no move starts within minutes, see docs/operate/racks.md and the controller's log."
		return found
	}
	return f.withMoves(found, f.newPlacement().spread(set))
}

// withRelease adds the remedy for replicas that an operator has placed.
func (c rackChecks) withRelease(found Finding, set partitionSet) Finding {
	found.Evidence = append(found.Evidence, "An operator has placed these replicas explicitly, so the cluster does not move them.")
	found.Remedy = "Unless that is intended, release them to rack repair:"
	found.Commands = []string{c.facts.command("partition release", set[:min(len(set), partitionsPerCommand)].names())}
	if len(set) > partitionsPerCommand {
		found.Remedy = fmt.Sprintf("Unless that is intended, release them to rack repair (these are the first %d; run the doctor again for more):",
			partitionsPerCommand)
	}
	return found
}

// checkUnmetMinRacks finds partitions whose replicas are in fewer racks than min.insync.racks.
func (c rackChecks) checkUnmetMinRacks() []Finding {
	f := c.facts
	set := f.livePartitionsWhere(func(s Partition) bool {
		isGone := func(id int32) bool { return f.Node(id) == nil || f.Node(id).State == Gone }
		return !c.model.spansEnoughRacks(s, s.originReplicas()) && !c.model.spansEnoughRacks(s, s.ISR) && !slices.ContainsFunc(s.Replicas, isGone)
	})
	if len(set) == 0 {
		return nil
	}
	found := Finding{Kind: FindingBelowMinRacks, Severity: SeverityCritical, Topics: set.topics(),
		Summary: set.sentence("cannot meet min.insync.racks and refuses writes with acks=all", "cannot meet min.insync.racks and refuse writes with acks=all"),
		Remedy:  "Give the nodes a broker.rack, and the partitions replicas in more racks. Until then, lower the setting:"}
	for _, topic := range set.byTopic() {
		spanned := func(s Partition) int { return len(c.model.namedRacksOf(s.originReplicas())) }
		s := slices.MinFunc(topic, func(a, b Partition) int { return cmp.Compare(spanned(a), spanned(b)) })
		found.Evidence = append(found.Evidence, fmt.Sprintf("%s has replicas in %s, and %s is %s.", s.Name(), text.Plural(spanned(s), "rack"),
			minRacksSetting, f.topics[s.Topic][minRacksSetting]))
		found = f.withSetting(found, s.Topic, minRacksSetting, max(spanned(s), 1))
	}
	found.Evidence = firstLines(found.Evidence)
	return []Finding{found}
}

// checkSpareRack finds partitions that are spread as well as they can be, but whose settings need
// more than the loss of a rack leaves. While a node is away, it is unknown how well that is.
func (c rackChecks) checkSpareRack() []Finding {
	f, p := c.facts, c.facts.newPlacement()
	if slices.ContainsFunc(f.Nodes, func(n Node) bool { return f.isMissing(n.ID) }) {
		return nil
	}
	hasThreeRacks := len(c.model.namedRacks()) > 2
	set := f.livePartitionsWhere(func(s Partition) bool {
		if len(s.Replicas) < 2 || !f.isAtRest(s) || p.isCrowded(s.Replicas) || f.needsAllReplicas(s) || c.model.effect(s, nil) != "" {
			return false
		}
		replicas, racks := c.leftAtWorst(s)
		settings := f.topics[s.Topic]
		return settings.minRacksOf(s) > max(racks, 1) || hasThreeRacks && replicas > 0 && settings.minISROf(s) > replicas
	})
	if len(set) == 0 {
		return nil
	}
	found := Finding{Kind: FindingNoSpareRack, Severity: SeverityWarning, Topics: set.topics(),
		Summary: fmt.Sprintf("The loss of one rack would stop writes to %s.", text.List(set.topics())),
		Remedy:  "Add replicas in other racks, or require fewer acknowledgements:"}
	for _, topic := range set.byTopic() {
		s, settings := topic[0], f.topics[topic[0].Topic]
		replicas, racks := c.leftAtWorst(s)
		name, left := "min.insync.replicas", replicas
		if settings.minRacksOf(s) > max(racks, 1) {
			name, left = minRacksSetting, racks
		}
		found.Evidence = append(found.Evidence, fmt.Sprintf("%s would keep %s in %s, and %s is %s.", s.Name(), text.Plural(replicas, "replica"),
			text.Plural(racks, "rack"), name, settings[name]))
		found = f.withSetting(found, s.Topic, name, max(left, 1))
	}
	found.Evidence = firstLines(found.Evidence)
	return []Finding{found}
}

// leftAtWorst returns how many replicas and racks a partition keeps without its fullest rack.
func (c rackChecks) leftAtWorst(s Partition) (replicas, racks int) {
	named := c.model.namedRacksOf(s.Replicas)
	replicas = len(s.Replicas)
	for _, rack := range named {
		replicas = min(replicas, len(c.model.left(s.Replicas, c.model.nodesIn[rack])))
	}
	return replicas, max(len(named)-1, 0)
}

// withSetting adds a command that sets a number for a topic, unless the finding has enough.
func (f *clusterFacts) withSetting(found Finding, topic, name string, value int) Finding {
	if len(found.Commands) < moveCommandsMax {
		found.Commands = append(found.Commands, f.command("config set topic", []string{topic, fmt.Sprintf("%s=%d", name, value)}))
	}
	return found
}

// byTopic divides a set into the partitions of each topic.
func (set partitionSet) byTopic() (topics []partitionSet) {
	for len(set) > 0 {
		count := slices.IndexFunc(set, func(s Partition) bool { return s.Topic != set[0].Topic })
		if count < 0 {
			count = len(set)
		}
		topics = append(topics, set[:count])
		set = set[count:]
	}
	return topics
}
