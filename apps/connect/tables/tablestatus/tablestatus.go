// Package tablestatus writes and reads the details in which a task reports its tables. They have
// times instead of ages, so they stay true while the task is blocked.
package tablestatus

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"
)

// Prefix and the name of a table make the name of its detail.
const Prefix = "table "

const committedAt, behindSince = "committed at ", "behind since "

// Table is how far a table is written.
type Table struct {
	Name string
	// Committed is the time of the connector's last commit, or zero if none is known.
	Committed time.Time
	// Waiting counts the records that were read since.
	Waiting int64
	// Since is the time from which the table may lack records, or zero.
	Since time.Time
}

// Behind returns the age of Since, or 0.
func (t Table) Behind(now time.Time) time.Duration {
	if t.Since.IsZero() {
		return 0
	}
	return max(now.Sub(t.Since), 0).Truncate(time.Second)
}

// Detail returns the text for a status. Other workers read it, so it is a stored format.
func (t Table) Detail() string {
	parts := []string{"no known commit", fmt.Sprint(t.Waiting, " records waiting")}
	if !t.Committed.IsZero() {
		parts[0] = committedAt + t.Committed.UTC().Format(time.RFC3339)
	}
	if t.Waiting == 1 {
		parts[1] = "1 record waiting"
	}
	if !t.Since.IsZero() {
		parts = append(parts, behindSince+t.Since.UTC().Format(time.RFC3339))
	}
	return strings.Join(parts, ", ")
}

// Parse reads a detail, and reports whether [Table.Detail] has written it.
func Parse(name, detail string) (t Table, ok bool) {
	t.Name, ok = strings.CutPrefix(name, Prefix)
	committed, rest, _ := strings.Cut(detail, ", ")
	waiting, since, _ := strings.Cut(rest, ", ")
	// The comparison below notices any error.
	t.Committed, _ = time.Parse(time.RFC3339, strings.TrimPrefix(committed, committedAt))
	t.Since, _ = time.Parse(time.RFC3339, strings.TrimPrefix(since, behindSince))
	_, _ = fmt.Sscan(waiting, &t.Waiting)
	return t, ok && t.Detail() == detail
}

// Tables sums up the tasks of a connector, by the names of the tables.
type Tables map[string]Table

// Add adds the tables in a task's details, and returns the other details.
func (all Tables) Add(details map[string]string) (others map[string]string) {
	others = map[string]string{}
	for name, detail := range details {
		t, isTable := Parse(name, detail)
		if !isTable {
			others[name] = detail
			continue
		}
		sum := all[t.Name]
		t.Waiting += sum.Waiting
		if sum.Committed.After(t.Committed) {
			t.Committed = sum.Committed
		}
		if t.Since.IsZero() || (!sum.Since.IsZero() && sum.Since.Before(t.Since)) {
			t.Since = sum.Since
		}
		all[t.Name] = t
	}
	return others
}

// Sorted returns the tables in the order of their names.
func (all Tables) Sorted() []Table {
	return slices.SortedFunc(maps.Values(all), func(a, b Table) int { return strings.Compare(a.Name, b.Name) })
}
