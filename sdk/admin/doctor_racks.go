package admin

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/internal/format/text"
)

// rackChecks judges a cluster whose nodes have racks.
type rackChecks struct {
	facts *clusterFacts
	model *lossModel
}

func (f *clusterFacts) rackChecks() rackChecks {
	model := newLossModel(f.Cluster, f.topics)
	model.partitions = f.Partitions // nobody should rearrange a deleted topic
	return rackChecks{f, model}
}

// clusterSetting returns a setting of the whole cluster; empty if no node has reported it.
func (f *clusterFacts) clusterSetting(name string) (value string) {
	value = f.nodes[f.Controller].settings[name]
	for _, m := range f.Nodes {
		value = cmp.Or(value, f.nodes[m.ID].settings[name])
	}
	return value
}

// checkRacks judges the racks of the nodes, and the settings that name or count racks. A cluster in
// one rack is a choice, like one without racks.
func (f *clusterFacts) checkRacks() []Finding {
	c := f.rackChecks()
	findings := slices.Concat(c.checkPreferred(), c.checkUnmetMinRacks())
	if len(c.model.racks()) < 2 {
		return findings
	}
	// The number of racks and their sizes mean little while their names are wrong.
	layout := slices.Concat(c.checkNames(), c.checkUnnamed())
	if len(layout) == 0 {
		layout = slices.Concat(c.checkTwoRacks(), c.checkSizes())
	}
	return slices.Concat(findings, layout, c.checkVoters(), c.checkSpareRack())
}

// lossSentences returns a sentence for each rack whose loss would stop something.
func (c rackChecks) lossSentences(racks ...string) (lines []string) {
	for _, rack := range racks {
		if o := c.model.outage(c.model.lossOfRack(rack)); o.StopsAnything() {
			lines = append(lines, fmt.Sprintf("The loss of %s would stop %s.", o.Cause(), o.Summary()))
		}
	}
	return firstLines(lines)
}

// checkNames finds racks whose names differ only in case.
func (c rackChecks) checkNames() (findings []Finding) {
	racks := c.model.namedRacks()
	for i, rack := range racks {
		isAlike := func(other string) bool { return strings.EqualFold(rack, other) }
		alike := slices.DeleteFunc(slices.Clone(racks), func(other string) bool { return !isAlike(other) })
		if len(alike) < 2 || slices.IndexFunc(racks, isAlike) < i {
			continue
		}
		found := Finding{Kind: FindingRackNames, Severity: SeverityWarning,
			Summary: fmt.Sprintf("The names of the racks %s differ only in case, so they count as different racks.", text.List(alike)),
			Remedy:  "If they are the same location, give their nodes the same broker.rack, and restart them one at a time."}
		for _, name := range alike {
			found.Nodes = append(found.Nodes, c.model.nodesIn[name]...)
			found.Evidence = append(found.Evidence, fmt.Sprintf("Rack %s has %s.", name, nodesInWords(c.model.nodesIn[name])))
		}
		slices.Sort(found.Nodes)
		o := c.model.outage(Loss{Nodes: found.Nodes})
		found.Evidence = append(found.Evidence, fmt.Sprintf("Their loss together would stop %s.", o.Summary()))
		findings = append(findings, found)
	}
	return findings
}

// checkUnnamed finds nodes without a rack among nodes with one.
func (c rackChecks) checkUnnamed() []Finding {
	nodes := c.model.nodesIn[""]
	if len(nodes) == 0 {
		return nil
	}
	found := Finding{Kind: FindingNoRack, Severity: SeverityWarning, Nodes: nodes,
		Summary:  fmt.Sprintf("broker.rack is not set on %s, but it is on the other nodes.", nodesInWords(nodes)),
		Evidence: []string{"Nodes without a rack count as one rack of their own, wherever they are."},
		Remedy:   fmt.Sprintf("Set broker.rack on %s. This requires a rolling restart.", nodesInWords(nodes))}
	var risks []string
	for _, rack := range c.model.namedRacks() {
		if o := c.model.outage(Loss{Nodes: slices.Concat(c.model.nodesIn[rack], nodes)}); o.StopsAnything() {
			risks = append(risks, fmt.Sprintf("If they are in rack %s, its loss would stop %s.", rack, o.Summary()))
		}
	}
	found.Evidence = append(found.Evidence, firstLines(risks)...)
	return []Finding{found}
}

// checkTwoRacks finds a cluster in two racks. Two nodes are the finding of checkQuorum.
func (c rackChecks) checkTwoRacks() []Finding {
	racks := c.model.racks()
	if len(racks) != 2 || len(c.model.rackOf) < 3 || c.facts.quorumErr != nil {
		return nil
	}
	if voters, _ := c.model.countVotersWithout(nil); voters == 0 { // they may be in a third rack
		return nil
	}
	return []Finding{{Kind: FindingTwoRacks, Severity: SeverityWarning,
		Summary: fmt.Sprintf("The cluster has only the racks %s, and cannot survive the loss of each.", text.List(racks)),
		Evidence: append([]string{"One of two racks always has at least half of the metadata quorum's voters."},
			c.lossSentences(racks...)...),
		Remedy: "Add a node in a third rack: see docs/operate/racks.md."}}
}

// checkSizes finds racks that differ by more than one node, and by half.
func (c rackChecks) checkSizes() []Finding {
	sizes := map[string]int{}
	for _, m := range c.facts.Nodes {
		if m.State != Gone && !m.Cordoned {
			sizes[m.Rack]++
		}
	}
	racks := slices.DeleteFunc(c.model.racks(), func(rack string) bool { return sizes[rack] == 0 })
	if len(racks) < 3 {
		return nil
	}
	bySize := func(a, b string) int { return cmp.Compare(sizes[a], sizes[b]) }
	largest, smallest, all := slices.MaxFunc(racks, bySize), slices.MinFunc(racks, bySize), 0
	if sizes[largest]-sizes[smallest] < 2 || 2*sizes[largest] < 3*sizes[smallest] {
		return nil
	}
	for _, size := range sizes {
		all += size
	}
	return []Finding{{Kind: FindingUnevenRacks, Severity: SeverityNotice, Nodes: c.model.nodesIn[smallest],
		Summary: fmt.Sprintf("The racks are uneven: %s has %d nodes, and %s has %d.", largest, sizes[largest], smallest, sizes[smallest]),
		Evidence: []string{fmt.Sprintf("Rack awareness takes priority over load, so a node in rack %s gets more replicas than "+
			"one in rack %s.", smallest, largest),
			fmt.Sprintf("After the loss of rack %s, %d of %d nodes would have to carry all traffic.", largest, all-sizes[largest], all)},
		Remedy: fmt.Sprintf("Add nodes to rack %s, or give its nodes larger disks.", smallest)}}
}

// checkVoters finds a rack with half of the voters or more, although nodes run in three racks.
func (c rackChecks) checkVoters() []Finding {
	f := c.facts
	running := slices.DeleteFunc(c.model.racks(), func(rack string) bool {
		return !slices.ContainsFunc(c.model.nodesIn[rack], func(id int32) bool { return !f.isImpaired(id) })
	})
	all, _ := c.model.countVotersWithout(nil)
	if len(running) < 3 || all < 3 {
		return nil
	}
	for _, rack := range c.model.racks() {
		voters := f.nodesWhere(func(m Node) bool { return isVoter(m) && m.Rack == rack })
		if 2*len(voters) < all {
			continue
		}
		found := Finding{Kind: FindingRackMajority, Severity: SeverityWarning, Nodes: voters,
			Summary:  fmt.Sprintf("The loss of %s would stop the whole cluster.", racksInWords([]string{rack})),
			Evidence: []string{fmt.Sprintf("Of the %d voters of the metadata quorum, %d are there: %s.", all, len(voters), nodesInWords(voters))},
			Remedy:   "The controller picks voters in the other racks once their nodes have caught up. If this persists, see its log."}
		if f.Level == 0 {
			found.Remedy = "Move a controller to another rack. Troupe does that by itself."
		}
		return []Finding{found}
	}
	return nil
}

// checkPreferred finds names in preferred.racks that no node has. Its command corrects their case,
// or leaves them out.
func (c rackChecks) checkPreferred() []Finding {
	racks := c.model.namedRacks()
	var unknown, corrected []string
	for _, name := range splitList(c.facts.clusterSetting(preferredRacksSetting)) {
		at := slices.Index(racks, name)
		if at < 0 {
			unknown = append(unknown, name)
			at = slices.IndexFunc(racks, func(rack string) bool { return strings.EqualFold(rack, name) })
		}
		if at >= 0 && !slices.Contains(corrected, racks[at]) {
			corrected = append(corrected, racks[at])
		}
	}
	// The rack of a node that is not registered is unknown.
	if len(unknown) == 0 || c.facts.quorumErr != nil {
		return nil
	}
	found := Finding{Kind: FindingPreferredRacks, Severity: SeverityNotice,
		Summary:  fmt.Sprintf("%s names %s, which no node is in.", preferredRacksSetting, text.List(unknown)),
		Evidence: []string{"No node has a broker.rack."},
		Remedy:   "Unless nodes will join there, correct the setting:",
		Commands: []string{c.facts.command("config unset broker", []string{"default", preferredRacksSetting})}}
	if len(racks) > 0 {
		found.Evidence = []string{fmt.Sprintf("The nodes are in %s. Names are compared exactly.", racksInWords(racks))}
	}
	if len(corrected) > 0 {
		found.Commands = []string{c.facts.command("config set broker", []string{"default", preferredRacksSetting + "=" + strings.Join(corrected, ",")})}
	}
	return []Finding{found}
}
