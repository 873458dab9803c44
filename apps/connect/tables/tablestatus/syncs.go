package tablestatus

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/internal/format/text"
)

// unlistedDetail counts the synced tables for which a status has no room.
const unlistedDetail = "unlisted tables"

// gravestFirst orders the phases by how much attention they need.
var gravestFirst = []Phase{Stopped, Blocked, Reading, Waiting, Dropped, Following}

// NeedsOperator reports whether a table stays in the phase until its cause is fixed.
func (p Phase) NeedsOperator() bool { return p == Stopped || p == Blocked }

// Counts has the number of tables in each phase.
type Counts map[Phase]int

// String returns a text such as "1 stopped, 12 following". It is a stored format.
func (c Counts) String() string {
	var parts []string
	for _, phase := range gravestFirst {
		if c[phase] > 0 {
			parts = append(parts, fmt.Sprintf("%d %s", c[phase], phase))
		}
	}
	return strings.Join(parts, ", ")
}

// Syncs has the synced tables of a task or a connector. The zero value is empty.
type Syncs struct {
	Tables map[string]Sync
	// Unlisted counts further tables. None is in a graver phase than a listed table of its task.
	Unlisted Counts
}

// Set adds or replaces a table.
func (all *Syncs) Set(s Sync) {
	if all.Tables == nil {
		all.Tables = map[string]Sync{}
	}
	all.Tables[s.Name] = s
}

// Count adds unlisted tables.
func (all *Syncs) Count(phase Phase, tables int) {
	if all.Unlisted == nil {
		all.Unlisted = Counts{}
	}
	all.Unlisted[phase] += tables
}

// Add adds the synced tables in a task's details, and returns the other details. Of two tables with
// the same name, it keeps the graver.
func (all *Syncs) Add(details map[string]string) (others map[string]string) {
	others = map[string]string{}
	for name, detail := range details {
		s, isTable := ParseSync(name, detail)
		if !isTable {
			others[name] = detail
		} else if known, isKnown := all.Tables[s.Name]; !isKnown || compareGravity(s, known) < 0 {
			all.Set(s)
		}
	}
	for part := range strings.SplitSeq(details[unlistedDetail], ", ") {
		var tables int
		var phase Phase
		if _, err := fmt.Sscan(part, &tables, &phase); err == nil && slices.Contains(gravestFirst, phase) {
			all.Count(phase, tables)
		}
	}
	return others
}

func compareGravity(a, b Sync) int {
	return slices.Index(gravestFirst, a.Phase) - slices.Index(gravestFirst, b.Phase)
}

// Sorted returns the listed tables by phase, the gravest first, and then by name.
func (all *Syncs) Sorted() []Sync {
	return slices.SortedFunc(maps.Values(all.Tables), func(a, b Sync) int {
		return cmp.Or(compareGravity(a, b), strings.Compare(a.Name, b.Name))
	})
}

// Counts includes the unlisted tables.
func (all *Syncs) Counts() Counts {
	counts := Counts{}
	maps.Copy(counts, all.Unlisted)
	for _, s := range all.Tables {
		counts[s.Phase]++
	}
	return counts
}

// Trouble describes the tables that need an operator, or returns "".
func (all *Syncs) Trouble() string {
	counts := all.Counts()
	troubled := counts[Stopped] + counts[Blocked]
	if troubled == 0 || len(all.Tables) == 0 {
		return ""
	}
	first := all.Sorted()[0]
	trouble := fmt.Sprintf("%s is %s: %s", first.Name, first.Phase, first.Cause)
	if troubled > 1 {
		return text.Count(troubled) + " tables are not synced; " + trouble
	}
	return trouble
}

// Details returns details whose JSON has about bytesMax at most. The gravest tables come first.
// Causes are cut short once half of the room is used, and tables without room are only counted.
func (all *Syncs) Details(bytesMax int) map[string]string {
	const shortCauseBytes = 40
	details, unlisted, used := map[string]string{}, Counts{}, 0
	maps.Copy(unlisted, all.Unlisted)
	for _, s := range all.Sorted() {
		if used > bytesMax/2 {
			s.Cause = text.Clip(s.Cause, shortCauseBytes)
		}
		name, detail := SyncPrefix+s.Name, s.Detail()
		encoded, _ := json.Marshal([]string{name, detail}) // strings cannot fail
		used += len(encoded)
		if used > bytesMax {
			unlisted[s.Phase]++
		} else {
			details[name] = detail
		}
	}
	if len(unlisted) > 0 {
		details[unlistedDetail] = unlisted.String()
	}
	return details
}
