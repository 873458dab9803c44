package connectors

import (
	"math"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/apps/connect/tables/tablestatus"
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

// syncTable lists the tables of a connector with table.sync, the gravest first.
func syncTable(r *web.Request, synced tablestatus.Syncs) *web.Table {
	type row = tablestatus.Sync
	type column = web.Column[row]
	tones := map[tablestatus.Phase]web.Tone{tablestatus.Following: web.Good, tablestatus.Reading: web.Info,
		tablestatus.Waiting: web.Warning, tablestatus.Blocked: web.Bad, tablestatus.Stopped: web.Bad,
		tablestatus.Dropped: web.Neutral}
	return web.NewTable(r, "synced", synced.Sorted(),
		column{Name: "Table", Searched: true, Cell: func(t row) web.Cell { return web.Name(t.Name, "") }},
		column{Name: "Phase", Searched: true, Cell: func(t row) web.Cell {
			phase := string(t.Phase)
			return web.Badge(strings.ToUpper(phase[:1])+phase[1:], tones[t.Phase]).WithNote(t.Progress())
		}},
		column{Name: "Behind", Numeric: true, Cell: func(t row) web.Cell {
			if !t.IsMeasured() {
				return web.None()
			}
			return web.Duration(t.Behind(time.Now()))
		}},
		column{Name: "Cause", Searched: true, Cell: func(t row) web.Cell { return web.Text(clip(t.Cause)) }},
	).Titled("Synced tables")
}

// withoutCauses returns only the synced tables and losses of a task. Their causes can quote rows.
func withoutCauses(details map[string]string) map[string]string {
	const hidden = "the cause is hidden because it can quote masked data"
	var synced tablestatus.Syncs
	synced.Add(details)
	for _, t := range synced.Tables {
		if t.Cause != "" {
			t.Cause = hidden
			synced.Set(t)
		}
	}
	shown := synced.Details(math.MaxInt)
	for _, name := range tablestatus.Loss.Details() {
		if details[name] != "" {
			shown[name] = hidden
		}
	}
	return shown
}
