package capture

import (
	"fmt"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// Details of the status that only a table's description shows.
const (
	KeyNotUnique   = "key not unique"
	NotMasked      = "not masked"
	UnknownTypes   = "unknown types"
	DerivedColumns = "generated columns"
)

// Finding names a table or column for one of those details.
type Finding struct{ Detail, Subject string }

// Findings has the subjects that a task has reported, by detail.
type Findings map[string][]string

// Report adds a table's findings to the log and the status, each once.
func (found Findings) Report(task *connect.SourceTask, t *Table) {
	for _, f := range t.Findings {
		if slices.Contains(found[f.Detail], f.Subject) {
			continue
		}
		found[f.Detail] = append(found[f.Detail], f.Subject)
		task.Log.Warn("tables need attention", "problem", f.Detail, "tables", text.Escape(f.Subject))
		task.Report(f.Detail, Abridge(found[f.Detail], map[string]string{
			KeyNotUnique: ": without a unique index, a copy by key loses rows that share one",
			NotMasked:    ": masks apply only to text columns, and not to keys or to columns that are computed from them",
			UnknownTypes: ": these columns are left out without include.unknown.datatypes=true or other.types.mode=text",

			DerivedColumns: ": these are left out, since they are computed from excluded or masked columns",
		}[f.Detail]))
	}
}

// Abridge joins the first names, and appends a text. It returns "" without names.
func Abridge(names []string, end string) string {
	const namesMax = 10
	if len(names) == 0 {
		return ""
	}
	if len(names) > namesMax {
		names = append(names[:namesMax:namesMax], fmt.Sprintf("%d more", len(names)-namesMax))
	}
	return text.Escape(strings.Join(names, ", ")) + end
}

// AppendLatest returns a new list of bounded length that has an entry once, at its end.
func AppendLatest(list []string, entry string) []string {
	const entriesMax = 50
	others := slices.DeleteFunc(slices.Clone(list), func(other string) bool { return other == entry })
	return append(others[max(0, len(others)+1-entriesMax):], entry)
}

// ReportNotes puts a list of [AppendLatest] in the status, unless it is empty.
func ReportNotes(task *connect.SourceTask, name string, notes []string, suffix string) {
	if len(notes) > 0 {
		notes = slices.Clone(notes)
		slices.Reverse(notes) // the status cuts a long text
		task.Report(name, text.Escape(strings.Join(notes, ", "))+suffix)
	}
}
