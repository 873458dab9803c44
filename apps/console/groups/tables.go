package groups

import (
	"cmp"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/apps/console/lag"
	"github.com/troupe-broker/troupe/apps/console/web"
	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/sdk/admin"
)

func (g group) memberTable(r *web.Request) *web.Table {
	lags := map[string]int64{}
	for i := range g.Partitions {
		if p := &g.Partitions[i]; p.Lag != nil {
			lags[p.Member] += *p.Lag
		}
	}
	members := slices.SortedFunc(slices.Values(g.Members), func(a, b admin.Member) int {
		return cmp.Or(cmp.Compare(nameOf(&a), nameOf(&b)), cmp.Compare(a.ID, b.ID))
	})
	table := web.NewTable(r, "members", members, []web.Column[admin.Member]{
		{Name: "Client", Cell: func(m admin.Member) web.Cell {
			return web.Name(m.Client, "").WithNote(text.Clip(m.ID, 100))
		}},
		{Name: "Instance", Searched: true, Minor: true, Cell: func(m admin.Member) web.Cell {
			return textOrNone(m.Instance)
		}},
		{Name: "Host", Searched: true, Minor: true, Cell: func(m admin.Member) web.Cell {
			return web.Text(lag.Host(&m))
		}},
		{Name: "Partitions", Searched: true, Minor: true, Cell: assignment},
		{Name: "Lag", Numeric: true, Cell: func(m admin.Member) web.Cell {
			if n, isKnown := lags[m.ID]; isKnown {
				return web.Count(n)
			}
			return web.None()
		}},
		{Numeric: true, Cell: func(m admin.Member) web.Cell { return web.Buttons(g.removal(m.Instance, "Remove")...) }},
	}...).Titled("Members")
	table.Empty = "The group has no active consumers."
	table.IsPartial = g.Err != nil && len(members) == 0
	return table
}

func textOrNone(s string) web.Cell {
	if s == "" {
		return web.None()
	}
	return web.Text(s)
}

// assignment returns a member's partitions, such as "orders 0–3".
func assignment(m admin.Member) web.Cell {
	var all []string
	for _, topic := range slices.Sorted(maps.Keys(m.Assigned)) {
		if partitions := m.Assigned[topic]; len(partitions) > 0 {
			all = append(all, topic+" "+text.Clip(lag.Partitions(partitions), 100))
		}
	}
	return textOrNone(text.List(all))
}

func (g group) topicTable(r *web.Request) *web.Table {
	topicOf := func(part *admin.Group) string { return part.Partitions[0].Topic }
	return web.NewTable(r, "topics", lag.ByTopic(g.Group), []web.Column[*admin.Group]{
		{Name: "Topic", Cell: func(part *admin.Group) web.Cell {
			return web.Name(topicOf(part), web.TopicURL(topicOf(part)))
		}},
		{Name: "Partitions", Numeric: true, Minor: true, Cell: func(part *admin.Group) web.Cell {
			return web.Count(len(part.Partitions))
		}},
		{Name: "Lag", Numeric: true, Cell: lag.Records},
		{Name: "Time lag", Numeric: true, Minor: true, Cell: lag.Age},
		{Numeric: true, Cell: func(part *admin.Group) web.Cell {
			isRead := slices.ContainsFunc(part.Partitions, func(p admin.PartitionLag) bool { return p.Member != "" })
			if isRead || !g.Rights.Allow(kmsg.ACLOperationDelete) || !g.mayRead(topicOf(part)) {
				return web.Buttons()
			}
			return web.Buttons(web.Link{Text: "Delete offsets", URL: g.url("delete-offsets", "topic", topicOf(part)), Tone: web.Bad})
		}},
	}...).Titled("Topics")
}

func countOrNone(n *int64) web.Cell {
	if n == nil {
		return web.None()
	}
	return web.Count(*n)
}

func (g group) partitionTable(r *web.Request) *web.Table {
	type row = *admin.PartitionLag
	rows, largest := make([]row, len(g.Partitions)), int64(0)
	for i := range g.Partitions {
		rows[i] = &g.Partitions[i]
		if rows[i].Lag != nil {
			largest = max(largest, *rows[i].Lag)
		}
	}
	owners := map[string]string{}
	for i := range g.Members {
		owners[g.Members[i].ID] = nameOf(&g.Members[i])
	}
	return web.NewTable(r, "partitions", rows, []web.Column[row]{
		{Name: "Topic", Cell: func(p row) web.Cell { return web.Name(p.Topic, "") }},
		{Name: "Partition", Cell: func(p row) web.Cell { return web.ID(p.Partition) }},
		{Name: "Consumer", Searched: true, Minor: true, Cell: func(p row) web.Cell {
			c := textOrNone(text.Clip(owners[p.Member], 100))
			c.Hint = p.Member
			return c
		}},
		{Name: "Committed offset", Numeric: true, Minor: true,
			Cell: func(p row) web.Cell { return countOrNone(p.Committed) }},
		{Name: "End offset", Numeric: true, Minor: true, Cell: func(p row) web.Cell { return countOrNone(p.End) }},
		{Name: "Lag", Numeric: true, Cell: func(p row) web.Cell { return g.lagCell(p, largest) }},
		{Name: "Time lag", Numeric: true, Minor: true, Cell: func(p row) web.Cell {
			if p.LagSeconds == nil || lag.OdditiesOf(*p).Beyond > 0 {
				return web.None()
			}
			return lag.Seconds(*p.LagSeconds)
		}},
	}...).Titled("Partitions")
}

// lagCell leads to the first unread record.
func (g group) lagCell(p *admin.PartitionLag, largest int64) web.Cell {
	o := lag.OdditiesOf(*p)
	if p.Lag == nil {
		c := o.WithoutCommit()
		if p.Err != nil {
			c.Hint = p.Err.Error()
		}
		return c
	}
	c := o.Mark(web.Count(*p.Lag)).WithBar(float64(*p.Lag), float64(largest))
	if *p.Lag > 0 && g.mayRead(p.Topic) {
		c.URL = web.RecordURL(p.Topic, p.Partition, *p.End-*p.Lag)
		c.Hint = "Show the first unread record"
	}
	return c
}
