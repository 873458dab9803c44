package overview

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/apps/console/history"
	"github.com/troupe-broker/troupe/apps/console/lag"
	"github.com/troupe-broker/troupe/apps/console/web"
	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/sdk/admin"
	"github.com/troupe-broker/troupe/sdk/vitals"
)

// topRows is how many topics and groups the overview lists.
const topRows = 5

func nodesTable(r *web.Request, s *state) *web.Table {
	type column = web.Column[node]
	columns := []column{
		{Name: "Node", Cell: func(n node) web.Cell {
			return web.Name(nodeName(n.id), web.NodeURL(n.id)).WithNote(n.place()).SortedAs(int64(n.id))
		}},
		{Name: "State", Cell: node.status, Searched: true},
		{Name: "Quorum", Minor: true, Cell: ofMember(roleCell)},
		{Name: "Leaders", Numeric: true, Cell: node.leadsCell},
		{Name: "Replicas", Numeric: true, Minor: true, Cell: node.replicasCell},
		{Name: "Bytes in", Numeric: true, Minor: true, Cell: func(n node) web.Cell {
			if n.history == nil {
				return web.None()
			}
			return bytesRate(history.Recent(n.history.BytesIn))
		}},
	}
	if slices.ContainsFunc(s.nodes(), node.reports) {
		columns = append(columns,
			column{Name: "Disk", Numeric: true, Cell: ofVitals(diskCell)},
			column{Name: "Uptime", Numeric: true, Minor: true, Cell: ofVitals(uptimeCell)},
			column{Name: "Version", Minor: true,
				Cell: ofVitals(func(v *admin.NodeVitals) web.Cell { return web.Muted(v.Version) })})
	}
	return web.NewTable(r, "nodes", s.nodes(), columns...).Titled("Nodes")
}

// place returns the node's address and rack.
func (n node) place() string {
	switch {
	case n.vitals == nil:
		return ""
	case n.vitals.Rack != "":
		return n.vitals.Address + ", rack " + n.vitals.Rack
	}
	return n.vitals.Address
}

func ofMember(cell func(*admin.Node) web.Cell) func(node) web.Cell {
	return func(n node) web.Cell {
		if n.member == nil {
			return web.None()
		}
		return cell(n.member)
	}
}

func ofVitals(cell func(*admin.NodeVitals) web.Cell) func(node) web.Cell {
	return func(n node) web.Cell {
		if !n.reports() {
			return web.None()
		}
		return cell(n.vitals)
	}
}

func roleCell(m *admin.Node) web.Cell {
	if name, has := map[admin.Role]string{admin.Leader: "Controller", admin.Voter: "Voter", admin.Observer: "Observer"}[m.Role]; has {
		return web.Text(name)
	}
	return web.None()
}

// visibleCount returns a number of partitions, which may lack those that the user may not see.
func (n node) visibleCount(count int) web.Cell {
	if !n.isPartial {
		return web.Count(count)
	}
	c := web.None()
	if count > 0 {
		c = lag.AtLeast(web.Count(count), true)
	}
	c.Hint = "Topics that you may not see are not counted"
	return c
}

func (n node) leadsCell() web.Cell {
	if n.member == nil {
		return web.None()
	}
	return n.visibleCount(n.member.Leads)
}

func (n node) replicasCell() web.Cell {
	switch m := n.member; {
	case m == nil:
		return web.None()
	case m.OutOfSync > 0:
		return n.visibleCount(m.Replicas).In(web.Warning).WithNote(text.Count(m.OutOfSync) + " out of sync")
	}
	return n.visibleCount(n.member.Replicas)
}

func diskCell(v *admin.NodeVitals) web.Cell {
	if v.Disk.Size <= 0 {
		return web.None()
	}
	share := usedShare(v.Disk)
	return web.Measure(share, percent(share)).WithBar(share, 1).In(diskTone(v.Disk))
}

func uptimeCell(v *admin.NodeVitals) web.Cell {
	return web.Duration(v.Clock.Sub(v.Started).Round(time.Second))
}

func bytesRate(v float64) web.Cell {
	if math.IsNaN(v) {
		return web.None()
	}
	return web.Measure(v, text.Bytes(v)+"/s")
}

func topicsTable(r *web.Request, t *admin.Trends) *web.Table {
	names := slices.SortedFunc(maps.Keys(t.Topics), func(a, b string) int {
		x, y := t.Topics[a], t.Topics[b]
		return cmp.Or(cmp.Compare(y.BytesIn, x.BytesIn), cmp.Compare(y.RecordsIn, x.RecordsIn), cmp.Compare(y.BytesOut, x.BytesOut), cmp.Compare(a, b))
	})
	type column = web.Column[string]
	table := web.NewTable(r, "topics", names[:min(len(names), topRows)],
		column{Name: "Topic", Unsorted: true, Cell: func(name string) web.Cell {
			return web.Name(name, web.TopicURL(name))
		}},
		column{Name: "Records", Unsorted: true, Numeric: true, Cell: func(name string) web.Cell {
			return web.Measure(t.Topics[name].RecordsIn, text.Rounded(t.Topics[name].RecordsIn)+"/s")
		}},
		column{Name: "Bytes in", Unsorted: true, Numeric: true, Cell: func(name string) web.Cell {
			return bytesRate(t.Topics[name].BytesIn).WithBar(t.Topics[name].BytesIn, t.Topics[names[0]].BytesIn)
		}}).Titled("Busiest topics")
	table.Empty = "No topic that you may see is written or read right now."
	table.Actions = []web.Link{{Text: "All topics", URL: web.URL("topics")}}
	return table
}

// groupsByLag returns the names of all groups, the furthest behind first.
func groupsByLag(t *admin.Trends) []string {
	return slices.SortedFunc(maps.Keys(t.Groups), func(a, b string) int {
		x, y := t.Groups[a], t.Groups[b]
		return cmp.Or(cmp.Compare(y.Seconds, x.Seconds), cmp.Compare(y.Records, x.Records), cmp.Compare(a, b))
	})
}

func groupsTable(r *web.Request, t *admin.Trends) *web.Table {
	names := groupsByLag(t)
	type column = web.Column[string]
	table := web.NewTable(r, "groups", names[:min(len(names), topRows)],
		column{Name: "Group", Unsorted: true, Cell: func(name string) web.Cell {
			return web.Name(name, web.GroupURL(name))
		}},
		column{Name: "Records", Unsorted: true, Numeric: true, Cell: func(name string) web.Cell {
			return web.Count(t.Groups[name].Records)
		}},
		column{Name: "Waiting for", Unsorted: true, Numeric: true, Cell: func(name string) web.Cell {
			return lagSeconds(t.Groups[name])
		}},
	).Titled("Groups furthest behind")
	table.Empty = "No group that you may see has committed an offset."
	if len(t.Missing) > 0 {
		table.Lead = "The groups of nodes that do not report are missing."
		table.Empty = "No group is known."
	}
	table.Actions = []web.Link{{Text: "All groups", URL: web.URL("groups")}}
	return table
}

func lagSeconds(l vitals.GroupLag) web.Cell {
	return lag.AtLeast(web.Measure(l.Seconds, history.Seconds(l.Seconds)), l.AtLeast)
}

// partitionCell links to the partitions of a topic, or to the list of deleted topics.
func partitionCell(p admin.Partition) web.Cell {
	if p.IsDeleted() {
		return web.Name(p.Name(), web.URL("deleted-topics"))
	}
	return web.Name(p.Name(), web.URL("partitions", "topic", p.Topic))
}

// riskTable lists the partitions that lack a leader or a replica in sync; nil if there are none.
func riskTable(r *web.Request, cluster *admin.Cluster) *web.Table {
	if cluster == nil {
		return nil
	}
	var rows []admin.Partition
	for _, p := range cluster.StoredPartitions() {
		if p.Leaderless() || p.UnderReplicated() {
			rows = append(rows, p)
		}
	}
	if len(rows) == 0 {
		return nil
	}
	slices.SortStableFunc(rows, func(a, b admin.Partition) int {
		return cmp.Or(cmp.Compare(copiesLeft(a), copiesLeft(b)), cmp.Compare(internalRank(a), internalRank(b)))
	})
	type column = web.Column[admin.Partition]
	table := web.NewTable(r, "partitions", rows,
		column{Name: "Partition", Cell: func(p admin.Partition) web.Cell {
			return partitionCell(p)
		}},
		column{Name: "Risk", Searched: true, Cell: riskCell},
		column{Name: "Leader", Minor: true, Cell: func(p admin.Partition) web.Cell { return nodeLinks(p.Leader) }},
		column{Name: "Out of sync", Minor: true, Cell: func(p admin.Partition) web.Cell {
			return nodeLinks(p.OutOfSync()...)
		}},
	).Titled("Partitions at risk")
	if cluster.Controller < 0 {
		table.Lead = "There is no controller, so this list is out of date."
	}
	return table
}

func copiesLeft(p admin.Partition) int {
	if p.Leaderless() {
		return 0
	}
	return len(p.ISR)
}

// internalRank sorts the partitions of internal topics after the others.
func internalRank(p admin.Partition) int {
	if strings.HasPrefix(p.Topic, "__") {
		return 1
	}
	return 0
}

func riskCell(p admin.Partition) web.Cell {
	switch left := copiesLeft(p); left {
	case 0:
		return web.Badge("No leader", web.Bad)
	case 1:
		return web.Badge("One replica left", web.Bad).SortedAs(1)
	default:
		return web.Badge(fmt.Sprintf("%d of %d in sync", left, len(p.Replicas)), web.Warning).SortedAs(int64(left))
	}
}

func nodeLinks(ids ...int32) web.Cell {
	var parts []web.Cell
	for _, id := range ids {
		if id >= 0 {
			parts = append(parts, web.Name(nodeName(id), web.NodeURL(id)))
		}
	}
	return web.Cells(parts...)
}
