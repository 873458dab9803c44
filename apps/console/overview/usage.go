package overview

import (
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/apps/console/lag"
	"github.com/troupe-broker/troupe/apps/console/web"
	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/sdk/admin"
	"github.com/troupe-broker/troupe/sdk/vitals"
)

const usageIcon = "M5 20v-7M12 20V4M19 20v-11"

// UsageSection returns the page with the usage of prefixes, topics, users and racks.
func UsageSection() web.Section {
	return web.Section{Title: "Usage", Path: "usage", Icon: usageIcon,
		Pages: map[string]web.PageFunc{"usage": usagePage}}
}

func usagePage(r *web.Request) (*web.Page, error) {
	page := &web.Page{Title: "Usage", Refresh: refresh, Lead: "What topics store and clients write and read, " +
		"without replication. Rates cover ten seconds, and totals begin at each node's start."}
	addBudgets(r, page)
	u, err := r.Admin().Usage(r.Context())
	if errors.Is(err, admin.ErrNotReported) {
		page.Add(web.Notice{Tone: web.Info, Text: "These brokers do not report their usage."})
		return page, nil
	} else if err != nil {
		page.Add(web.Problem("The usage is unknown", err))
		return page, nil
	}
	view := usageView{r, len(u.Missing) > 0}
	if view.isPartial {
		page.Add(web.Notice{Tone: web.Warning, Title: "The sums are incomplete", Text: u.MissingText()})
	}
	showsUsers := !r.User.HasOwnToken || !r.User.IsRestricted // the users can be another team's
	if showsUsers && len(u.Throttles) > 0 {
		page.Add(view.throttles(u.Throttles))
	}
	page.Add(view.prefixes(u.ByPrefix()), view.topics(u.Topics))
	if !showsUsers {
		return page, nil
	}
	page.Add(view.users(u.Users))
	reports, _ := r.Admin().Vitals(r.Context()) // a user without the right gets no table
	if crossing := admin.CrossRackTraffic(reports); crossing != (vitals.RackTraffic{}) {
		page.Add(rackUsage(r, crossing))
	}
	return page, nil
}

// usageView makes the tables of the page.
type usageView struct {
	r *web.Request
	// isPartial is set if the part of a node is missing.
	isPartial bool
}

type usageColumn = web.Column[admin.UsageRow]

// sum marks the cells of numbers that add up over nodes, if a node is missing.
func (v usageView) sum(cell func(admin.UsageRow) web.Cell) func(admin.UsageRow) web.Cell {
	return func(row admin.UsageRow) web.Cell { return lag.AtLeast(cell(row), v.isPartial) }
}

func (v usageView) stored() usageColumn {
	return usageColumn{Name: "Stored", Numeric: true,
		Cell: v.sum(func(row admin.UsageRow) web.Cell { return web.Bytes(row.StoredBytes) })}
}

// table returns one with the columns for traffic after the first ones.
func (v usageView) table(id, title, empty string, rows []admin.UsageRow, first ...usageColumn) *web.Table {
	type row = admin.UsageRow
	records := func(n float64) web.Cell { return web.Measure(n, text.Rounded(n)+"/s") }
	table := web.NewTable(v.r, id, rows, slices.Concat(first, []usageColumn{
		{Name: "Written", Numeric: true,
			Cell: v.sum(func(r row) web.Cell { return bytesRate(r.PerSecond.BytesIn) })},
		{Name: "Read", Numeric: true,
			Cell: v.sum(func(r row) web.Cell { return bytesRate(r.PerSecond.BytesOut) })},
		{Name: "Records written", Numeric: true, Minor: true,
			Cell: v.sum(func(r row) web.Cell { return records(r.PerSecond.RecordsIn) })},
		{Name: "Records read", Numeric: true, Minor: true,
			Cell: v.sum(func(r row) web.Cell { return records(r.PerSecond.RecordsOut) })},
		{Name: "Written since start", Numeric: true, Minor: true,
			Cell: v.sum(func(r row) web.Cell { return web.Bytes(r.BytesIn) })},
		{Name: "Read since start", Numeric: true, Minor: true,
			Cell: v.sum(func(r row) web.Cell { return web.Bytes(r.BytesOut) })},
		{Name: "Throttled", Numeric: true, Minor: true,
			Cell: v.sum(func(r row) web.Cell { return web.Duration(r.Throttled()) })},
	})...).Titled(title)
	table.Empty = empty
	table.IsPartial = v.isPartial
	return table
}

const noTopicUsage = "No topic that you may see has records or traffic."

func (v usageView) prefixes(rows []admin.UsageRow) *web.Table {
	name := usageColumn{Name: "Prefix", Cell: func(row admin.UsageRow) web.Cell { return web.Name(row.Name, "") }}
	return v.table("prefixes", "Prefixes", noTopicUsage, rows, name, v.stored())
}

func (v usageView) topics(rows []admin.UsageRow) *web.Table {
	name := usageColumn{Name: "Topic", Cell: func(row admin.UsageRow) web.Cell {
		if strings.HasPrefix(row.Name, "(") { // (other) and (backups) are no topics
			return web.Name(row.Name, "")
		}
		return web.Name(row.Name, web.TopicURL(row.Name))
	}}
	return v.table("topics", "Topics", noTopicUsage, rows, name, v.stored())
}

func (v usageView) users(rows []admin.UsageRow) *web.Table {
	columns := []usageColumn{{Name: "User", Cell: func(row admin.UsageRow) web.Cell { return web.Name(row.Name, "") }}}
	if slices.ContainsFunc(rows, func(row admin.UsageRow) bool { return row.ReadableName != "" }) {
		columns = append(columns, usageColumn{Name: "Name", Searched: true,
			Cell: func(row admin.UsageRow) web.Cell { return web.Text(row.ReadableName) }})
	}
	return v.table("users", "Users", "No user that you may see has written or read records since the nodes started.",
		rows, columns...)
}

func (v usageView) throttles(all []admin.Throttle) *web.Table {
	type row = admin.Throttle
	table := web.NewTable(v.r, "throttles", all, []web.Column[row]{
		{Name: "User", Cell: func(t row) web.Cell { return web.Name(t.User, "").WithNote(t.Name) }},
		{Name: "Client ID", Searched: true,
			Cell: func(t row) web.Cell { return web.Name(t.ClientID, "").WithNote(t.Host) }},
		{Name: "Quota", Cell: func(t row) web.Cell { return web.Text(t.QuotaText()) }},
		{Name: "Node", Numeric: true, Minor: true, Cell: func(t row) web.Cell { return web.ID(t.Node) }},
		{Name: "Throttled", Numeric: true, Minor: true, Cell: func(t row) web.Cell { return web.Duration(t.Total) }},
		{Name: "Last", Numeric: true, Minor: true, Cell: func(t row) web.Cell {
			if ago := t.Ago.Round(time.Second); ago > 0 {
				return web.Measure(ago.Seconds(), text.Duration(ago)+" ago")
			}
			return web.Measure(0, "now")
		}},
	}...).Titled("Throttled in the last hour")
	table.IsPartial = v.isPartial
	return table
}

func rackUsage(r *web.Request, t vitals.RackTraffic) *web.Table {
	type cause struct {
		name, basis string
		bytes       int64
	}
	const measured, estimated = "measured", "estimated, for clients that are spread evenly"
	return web.NewTable(r, "racks", []cause{
		{"Replication", measured, t.Replication},
		{"Consumers with another client.rack", measured, t.FetchFromOtherRack},
		{"Consumers without client.rack", estimated, t.FetchWithoutRack}, {"Queue workers", estimated, t.QueueFetch},
		{"Producers", estimated, t.Produce},
	}, []web.Column[cause]{
		{Name: "Cause", Cell: func(c cause) web.Cell { return web.Name(c.name, "") }},
		{Name: "Last five minutes", Numeric: true, Cell: func(c cause) web.Cell { return bytesRate(float64(c.bytes)) }},
		{Name: "Basis", Minor: true, Cell: func(c cause) web.Cell { return web.Muted(c.basis) }},
	}...).Titled("Between racks")
}
