package tablestatus

import (
	"cmp"
	"fmt"
	"io"
	"text/tabwriter"
	"time"

	"github.com/troupe-broker/troupe/internal/format/text"
)

// Row is a synced table in the JSON that commands print.
type Row struct {
	Table string `json:"table"`
	Phase Phase  `json:"phase"`
	Rows  int64  `json:"rows,omitempty"`
	Total int64  `json:"estimated_rows,omitempty"`
	// Behind is nil if it is unknown.
	Behind *int64 `json:"behind_seconds,omitempty"`
	Cause  string `json:"cause,omitempty"`
}

// IsMeasured reports whether [Sync.Behind] is known. A source has no time for a table that it
// does not follow.
func (s Sync) IsMeasured() bool { return s.Phase == Following || !s.Since.IsZero() }

// Progress describes a reading, or returns "".
func (s Sync) Progress() string {
	switch {
	case s.Phase != Reading:
		return ""
	case s.Total <= s.Rows:
		return text.Plural(s.Rows, "row")
	}
	return text.Count(s.Rows) + " of about " + text.Plural(s.Total, "row")
}

// Row returns the table for JSON.
func (s Sync) Row(now time.Time) Row {
	row := Row{Table: s.Name, Phase: s.Phase, Rows: s.Rows, Total: s.Total, Cause: s.Cause}
	if s.IsMeasured() {
		row.Behind = new(int64(s.Behind(now).Seconds()))
	}
	return row
}

// Rows returns the listed tables for JSON, the gravest first.
func (all *Syncs) Rows(now time.Time) []Row {
	rows := []Row{}
	for _, s := range all.Sorted() {
		rows = append(rows, s.Row(now))
	}
	return rows
}

// Print writes a line for each listed table, the gravest first.
func (all *Syncs) Print(out io.Writer, now time.Time) error {
	table := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	fmt.Fprintln(table, "TABLE\tPHASE\tREAD\tBEHIND\tCAUSE")
	for _, s := range all.Sorted() {
		behind := "-"
		if s.IsMeasured() {
			behind = text.Duration(s.Behind(now))
		}
		fmt.Fprintf(table, "%s\t%s\t%s\t%s\t%s\n", text.Escape(s.Name), s.Phase, cmp.Or(s.Progress(), "-"), behind,
			text.Escape(cmp.Or(s.Cause, "-")))
	}
	return table.Flush()
}
