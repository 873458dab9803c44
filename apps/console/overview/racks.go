package overview

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/apps/console/web"
	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/sdk/admin"
)

// racksView is the block that shows the nodes by rack.
type racksView struct {
	Lead  string
	Racks []rackView
	// Repair is nil if no partition has too many replicas in one rack.
	Repair *repairView
}

type rackView struct {
	Name, Note string
	Nodes      []rackNode
	// Loss is what the loss of the rack would stop, in the colour Tone; empty if that is unknown.
	Loss    string
	Tone    web.Tone
	Details []string
}

type rackNode struct{ Name, Role, Status web.Cell }

type repairView struct {
	Text string
	// Copied is the progress of the moves; nil if there are none, or their bytes are unknown.
	Copied *web.Cell
}

func hasRacks(cluster *admin.Cluster) bool {
	return cluster != nil && slices.ContainsFunc(cluster.Nodes, func(m admin.Node) bool { return m.Rack != "" })
}

// racksBlock returns the block for a cluster that has racks. moves are those in progress.
func racksBlock(s *state, moves []admin.MoveProgress) web.Block {
	view := racksView{Repair: repairOf(s.cluster().CrowdedPartitions(), moves)}
	var outages []admin.Outage
	switch {
	case !s.isChecked:
		view.Lead = "The cluster has changed, and is being checked."
	case s.check.forecastErr != nil:
		view.Lead = "What their loss would stop is unknown: " + s.check.forecastErr.Error() + "."
	default:
		outages = s.check.forecast.Outages
	}
	byRack := map[string][]node{}
	for _, n := range s.nodes() {
		if n.member != nil && n.member.State != admin.Gone {
			byRack[n.member.Rack] = append(byRack[n.member.Rack], n)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(byRack)) {
		rack := rackOf(name, byRack[name])
		if at := slices.IndexFunc(outages, func(o admin.Outage) bool { return o.Racks[0] == name }); at >= 0 {
			rack.setLoss(&outages[at])
		}
		view.Racks = append(view.Racks, rack)
	}
	return web.Custom{Template: "overview-racks", Data: view}
}

func rackOf(name string, nodes []node) rackView {
	rack := rackView{Name: "Rack " + name}
	if name == "" {
		rack.Name = "Without a rack"
	}
	voters := 0
	for _, n := range nodes {
		rack.Nodes = append(rack.Nodes, rackNode{web.Name(nodeName(n.id), web.NodeURL(n.id)), roleCell(n.member), n.status()})
		if n.member.Role == admin.Voter || n.member.Role == admin.Leader {
			voters++
		}
	}
	rack.Note = text.Plural(len(nodes), "node") + ", " + text.Plural(voters, "voter")
	return rack
}

func (rack *rackView) setLoss(o *admin.Outage) {
	rack.Loss = "Its loss would stop " + o.Summary() + "."
	rack.Details = o.Details()
	switch {
	case o.LosesMajority:
		rack.Tone = web.Bad
	case o.StopsAnything():
		rack.Tone = web.Warning
	default:
		rack.Tone = web.Good
	}
}

// repairOf returns how far the crowded partitions are from being spread; nil if there are none.
func repairOf(crowded []admin.Partition, moves []admin.MoveProgress) *repairView {
	if len(crowded) == 0 {
		return nil
	}
	isCrowded, explicit := map[string]bool{}, 0
	for _, p := range crowded {
		isCrowded[p.Name()] = true
		if p.Explicit && !p.Moving() {
			explicit++
		}
	}
	var sum admin.MoveProgress
	moving := 0
	for _, m := range moves {
		if isCrowded[m.Name()] {
			moving++
			sum.Bytes += m.Bytes
			sum.Copied += m.Copied
		}
	}
	var parts []string
	for _, part := range []struct {
		count int
		state string
	}{{moving, "moving"}, {len(crowded) - moving - explicit, "waiting"}, {explicit, "placed explicitly"}} {
		if part.count > 0 {
			parts = append(parts, text.Count(part.count)+" "+part.state)
		}
	}
	repair := &repairView{Text: fmt.Sprintf("%s with too many replicas in one rack: %s.", text.Plural(len(crowded), "partition"), strings.Join(parts, ", "))}
	if sum.Bytes > 0 {
		repair.Text += fmt.Sprintf(" The moves have copied %s of %s.", text.Bytes(sum.Copied), text.Bytes(sum.Bytes))
		repair.Copied = new(copiedCell(sum))
	}
	return repair
}
