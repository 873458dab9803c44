package capture

import (
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/apps/connect/tables/tablestatus"
	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// AlteredColumns is the detail for migrations that have changed rows without events.
const AlteredColumns = "altered columns"

// ReadAgain is the outcome of a migration after which a snapshot repairs copies.
const ReadAgain = "read again"

const notReadAgain = "not read again"

// Note is an entry of the status about a table whose topic may differ from it.
type Note struct {
	// Detail is [AlteredColumns], or the detail for missing deletes, rows or changes.
	Detail       string
	Table, Cause string
	// Outcome is set only for [AlteredColumns].
	Outcome string
}

// String returns the entry as it is stored and shown.
func (n Note) String() string {
	if n.Outcome == "" {
		return n.Table + " (" + n.Cause + ")"
	}
	return n.Table + " (" + n.Cause + "; " + n.Outcome + ")"
}

// Notes has the latest entries of each detail. It is a part of a source's offset, so it is a stored
// format. Its lists are replaced, never changed.
type Notes struct {
	Stale   []string `json:"missing_deletes,omitempty"`
	Lacking []string `json:"missing_rows,omitempty"`
	Missed  []string `json:"missing_changes,omitempty"`
	Altered []string `json:"altered_columns,omitempty"`
}

// Warn logs notes, stores them, and updates the status.
func (all *Notes) Warn(task *connect.SourceTask, notes ...Note) {
	for _, n := range notes {
		table, cause := text.Escape(n.Table), text.Escape(n.Cause)
		switch n.Detail {
		case tablestatus.MissingDeletes:
			task.Log.Warn("a topic may lack deletes, so copies can have rows that are gone",
				"table", table, "cause", cause)
		case tablestatus.MissingRows:
			task.Log.Warn("a topic may lack rows of its table", "table", table, "cause", cause)
		case AlteredColumns:
			task.Log.Warn("a change of columns has altered rows without events",
				"table", table, "change", cause, "outcome", n.Outcome)
		default:
			task.Log.Warn("a topic may lack changes of its table", "table", table, "missing", cause)
		}
		all.Add(task, n)
	}
}

// Add stores a note, and updates the status.
func (all *Notes) Add(task *connect.SourceTask, n Note) {
	list := all.list(n.Detail)
	*list = AppendLatest(*list, n.String())
	all.Report(task)
}

// Has reports whether a note is stored.
func (all *Notes) Has(n Note) bool { return slices.Contains(*all.list(n.Detail), n.String()) }

func (all *Notes) list(detail string) *[]string {
	switch detail {
	case tablestatus.MissingDeletes:
		return &all.Stale
	case tablestatus.MissingRows:
		return &all.Lacking
	case AlteredColumns:
		return &all.Altered
	}
	return &all.Missed
}

// Report puts the notes in the status.
func (all *Notes) Report(task *connect.SourceTask) {
	const remedy = ": a signal can read the present rows"
	ReportNotes(task, tablestatus.MissingDeletes, all.Stale, ": copies can have rows that are gone")
	ReportNotes(task, tablestatus.MissingRows, all.Lacking, remedy)
	ReportNotes(task, tablestatus.MissingChanges, all.Missed, remedy)
	ReportNotes(task, AlteredColumns, all.Altered, "")
	if len(all.Altered) > 0 {
		task.Report(tablestatus.MissingValues, Abridge(all.unrepaired(), ": see "+AlteredColumns))
	}
}

// unrepaired returns the tables that were not read again after their latest migration.
func (all *Notes) unrepaired() (tables []string) {
	seen := map[string]bool{}
	for _, entry := range slices.Backward(all.Altered) {
		table, _, _ := strings.Cut(entry, " (")
		if !seen[table] && !strings.HasSuffix(entry, "; "+ReadAgain+")") {
			tables = append(tables, table)
		}
		seen[table] = true
	}
	return tables
}
