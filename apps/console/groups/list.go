package groups

import (
	"strings"

	"github.com/troupe-broker/troupe/apps/console/history"
	"github.com/troupe-broker/troupe/apps/console/lag"
	"github.com/troupe-broker/troupe/apps/console/web"
	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/sdk/admin"
)

func listPage(r *web.Request) (*web.Page, error) {
	loadTrends := lag.Begin(r, history.Client(r).Trends)
	s, err := r.Admin().Survey(r.Context(), admin.SurveyOptions{Groups: true})
	if err != nil {
		return nil, err
	}
	// Reading records is costly, so the other pages of the table are left out unless the order needs
	// them.
	isByAge := strings.TrimPrefix(r.Value("groups.sort"), "-") == "behind"
	if isByAge {
		lag.Measure(r, s, s.Groups...)
	}
	trends, _ := loadTrends() // without them the list has no trend
	table := web.NewTable(r, "groups", s.Groups, []web.Column[*admin.Group]{
		{Name: "Name", Cell: func(g *admin.Group) web.Cell { return web.Name(g.Name, web.GroupURL(g.Name)) }},
		{Name: "State", Searched: true, Cell: lag.State},
		{Name: "Protocol", Minor: true, Cell: func(g *admin.Group) web.Cell { return web.Muted(protocol(g)) }},
		{Name: "Members", Numeric: true, Minor: true, Cell: lag.Members},
		{Name: "Topics", Searched: true, Minor: true, Cell: func(g *admin.Group) web.Cell {
			return topicsCell(g.Topics())
		}},
		{Name: "Lag", Numeric: true, Cell: lag.Records},
		{Name: "Time lag", Numeric: true, Minor: true, Cell: lag.Age},
		{Name: "Trend", Numeric: true, Minor: true, Cell: func(g *admin.Group) web.Cell {
			return lag.Trend(trends, g)
		}},
	}...)
	table.Empty = "There are no groups yet, or none that you may see. A group appears when a consumer joins it."
	table.IsPartial = lag.MissingGroups(s) != nil
	if !isByAge {
		lag.Measure(r, s, lag.Shown(table, s.Groups)...)
	}
	lag.Judge(r, s, lag.Shown(table, s.Groups)...)
	page := &web.Page{Title: "Groups", Refresh: lag.Refresh, Blocks: lag.Problems(r.User, s)}
	page.Add(listStats(s.Groups, table.IsPartial), table)
	return page, nil
}

func listStats(groups []*admin.Group, lacksGroups bool) web.Stats {
	lacksMembers, lacksLag := lacksGroups, lacksGroups
	var active, members int
	var sum int64
	slowest := &admin.Group{}
	for _, g := range groups {
		active += min(len(g.Members), 1)
		members += len(g.Members)
		sum += g.Lag
		lacksMembers = lacksMembers || g.Err != nil
		lacksLag = lacksLag || lag.IsPartial(g)
		if g.Lag > slowest.Lag {
			slowest = g
		}
	}
	stats := web.Stats{{Label: "Groups", Value: web.Sum(len(groups), lacksGroups), Note: web.Sum(active, lacksMembers) + " with members"},
		{Label: "Members", Value: web.Sum(members, lacksMembers)}, {Label: "Total lag", Value: web.Sum(sum, lacksLag)}}
	if slowest.Lag > 0 {
		stats = append(stats, web.Stat{Label: "Largest lag", Value: text.Count(slowest.Lag), Note: text.Clip(slowest.Name, 60),
			URL: web.GroupURL(slowest.Name)})
	}
	return stats
}

// topicsCell names the first topics of a group. A filter finds all of them.
func topicsCell(topics []string) web.Cell {
	const namedMax = 3
	var cells []web.Cell
	for _, name := range topics[:min(len(topics), namedMax)] {
		cells = append(cells, web.Text(name).To(web.TopicURL(name)))
	}
	if len(topics) <= namedMax {
		return web.Cells(cells...)
	}
	c := web.Cells(append(cells, web.Muted("and "+text.Count(len(topics)-namedMax)+" more"))...)
	c.Text = strings.Join(topics, ", ")
	return c
}

// protocol returns what kind of group it is.
func protocol(g *admin.Group) string {
	switch {
	case g.Streams || g.Protocol == "stream" || g.Type == "streams":
		return "stream application"
	case g.ProtocolType == "connect":
		return "Connect workers"
	case g.Type == "share":
		return "queue"
	case g.Type == "consumer":
		return "KIP-848"
	case g.Type == "classic" && g.ProtocolType != "" && g.ProtocolType != "consumer":
		return g.ProtocolType
	}
	return g.Type
}
