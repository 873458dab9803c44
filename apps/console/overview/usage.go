package overview

import (
	"cmp"
	"errors"
	"maps"
	"slices"

	"github.com/troupe-broker/troupe/apps/console/web"
	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/sdk/admin"
	"github.com/troupe-broker/troupe/sdk/vitals"
)

const usageIcon = "M5 20v-7M12 20V4M19 20v-11"

// UsageSection returns the page with the traffic of topics, users and racks.
func UsageSection() web.Section {
	return web.Section{Title: "Usage", Path: "usage", Icon: usageIcon,
		Pages: map[string]web.PageFunc{"usage": usagePage}}
}

func usagePage(r *web.Request) (*web.Page, error) {
	page := &web.Page{Title: "Usage", Refresh: refresh, Lead: "What clients write and read, without replication."}
	trends, err := r.Admin().Trends(r.Context())
	if err != nil {
		page.Add(web.Problem("The traffic of topics is unknown", err))
	} else {
		page.Add(topicUsage(r, trends.Topics))
	}
	if r.User.HasOwnToken && r.User.IsRestricted { // the users can be another team's
		return page, nil
	}
	users, missing, err := r.Admin().UserTraffic(r.Context())
	switch {
	case errors.Is(err, admin.ErrNotReported):
		page.Add(web.Notice{Tone: web.Info, Text: "These brokers do not report the traffic of users and racks."})
	case err != nil:
		page.Add(web.Problem("The traffic of users is unknown", err))
	default:
		table := userUsage(r, users)
		table.IsPartial = len(missing) > 0
		page.Add(table)
		reports, _ := r.Admin().Vitals(r.Context()) // the table above shows a failure
		if crossing := admin.CrossRackTraffic(reports); crossing != (vitals.RackTraffic{}) {
			page.Add(rackUsage(r, crossing))
		}
	}
	return page, nil
}

// rateColumns returns the columns for names, which sort the busiest first.
func rateColumns(names []string, of func(name string) vitals.Rates) []web.Column[string] {
	slices.SortStableFunc(names, func(a, b string) int {
		return cmp.Compare(of(b).BytesIn+of(b).BytesOut, of(a).BytesIn+of(a).BytesOut)
	})
	records := func(n float64) web.Cell { return web.Measure(n, text.Rounded(n)+"/s") }
	return []web.Column[string]{
		{Name: "Written", Numeric: true, Cell: func(name string) web.Cell { return bytesRate(of(name).BytesIn) }},
		{Name: "Read", Numeric: true, Cell: func(name string) web.Cell { return bytesRate(of(name).BytesOut) }},
		{Name: "Records written", Numeric: true, Minor: true,
			Cell: func(name string) web.Cell { return records(of(name).RecordsIn) }},
		{Name: "Records read", Numeric: true, Minor: true,
			Cell: func(name string) web.Cell { return records(of(name).RecordsOut) }},
	}
}

func topicUsage(r *web.Request, topics map[string]vitals.Rates) *web.Table {
	names := slices.Sorted(maps.Keys(topics))
	columns := append([]web.Column[string]{
		{Name: "Topic", Cell: func(name string) web.Cell { return web.Name(name, web.TopicURL(name)) }},
	}, rateColumns(names, func(name string) vitals.Rates { return topics[name] })...)
	table := web.NewTable(r, "topics", names, columns...).Titled("Topics")
	table.Empty = "No topic that you may see has had traffic in the last ten seconds."
	return table
}

func userUsage(r *web.Request, users map[string]vitals.UserTraffic) *web.Table {
	names := slices.Sorted(maps.Keys(users))
	columns := slices.Concat([]web.Column[string]{
		{Name: "User", Cell: func(name string) web.Cell { return web.Name(name, "") }},
	}, rateColumns(names, func(name string) vitals.Rates { return users[name].Rates }), []web.Column[string]{
		{Name: "Written since start", Numeric: true, Minor: true,
			Cell: func(name string) web.Cell { return web.Bytes(users[name].TotalIn) }},
		{Name: "Read since start", Numeric: true, Minor: true,
			Cell: func(name string) web.Cell { return web.Bytes(users[name].TotalOut) }},
	})
	table := web.NewTable(r, "users", names, columns...).Titled("Users")
	table.Empty = "No user has written or read records since the nodes started."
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
