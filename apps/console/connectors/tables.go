package connectors

import (
	"time"

	"github.com/troupe-broker/troupe/apps/connect/tablestatus"
	"github.com/troupe-broker/troupe/apps/console/web"
)

// progressTable lists the tables that a sink writes.
func progressTable(r *web.Request, tables tablestatus.Tables) *web.Table {
	type row = tablestatus.Table
	type column = web.Column[row]
	return web.NewTable(r, "tables", tables.Sorted(),
		column{Name: "Table", Searched: true, Cell: func(t row) web.Cell { return web.Name(t.Name, "") }},
		column{Name: "Last commit", Cell: func(t row) web.Cell {
			if t.Committed.IsZero() {
				return web.None()
			}
			return web.Time(t.Committed)
		}},
		column{Name: "Waiting records", Numeric: true, Minor: true,
			Cell: func(t row) web.Cell { return web.Count(t.Waiting) }},
		column{Name: "Behind", Numeric: true,
			Cell: func(t row) web.Cell { return web.Duration(t.Behind(time.Now())) }},
	).Titled("Tables")
}
