package capture

import (
	"slices"
	"strings"

	core "github.com/troupe-broker/troupe/apps/connect/database/capture"
	"github.com/troupe-broker/troupe/apps/connect/tables/tablesync"
)

// needsPublishing reports whether the stream lacks the table's own changes, or parts of them.
func (t *catalogTable) needsPublishing() bool {
	return t.storesRows() && (t.Member == 0 || t.IsLimited || !t.hasIdentity())
}

// refusesWrites reports whether the sync's publication makes the table's updates and deletes fail.
func (t *catalogTable) refusesWrites() bool {
	return t.Member != 0 && t.IdentityIndex == nil && (t.Identity != "f" || t.hasVirtualColumn())
}

// fill returns the cell of a column in the rows that are older than the column. Partitions can
// disagree on it.
func (t *catalogTable) fill(name string) (_ cell, isUniform bool) {
	var arrays []string
	for _, p := range t.tree() {
		if i := columnNamed(p.Columns, name); i >= 0 && p.storesRows() {
			arrays = append(arrays, p.Columns[i].Missing)
		}
	}
	arrays = slices.Compact(arrays)
	if len(arrays) != 1 || arrays[0] == "" {
		return nullCell, len(arrays) <= 1
	}
	item, _, _ := cutItem(strings.TrimPrefix(arrays[0], "{"), "}")
	return textCell(item), true
}

// describeInherited names the tables whose readers see rows that their copies lack, or returns "".
func describeInherited(chosen []*catalogTable) string {
	var parents []string
	for _, t := range chosen {
		if t.HasHeirs {
			parents = append(parents, t.String())
		}
	}
	return core.Abridge(parents, ": the copy lacks the rows of the tables that inherit from it, "+
		"so sync those too, and query their copies with UNION ALL")
}

// chooseSynced returns the tables that the lists allow, except those without columns. A partition
// counts as a table only if table.include.list has it without the tables above it.
func (o *options) chooseSynced(all []*catalogTable) (chosen []*catalogTable) {
	var choose func(*catalogTable)
	choose = func(t *catalogTable) {
		hasColumn := slices.ContainsFunc(t.Columns, func(c catalogColumn) bool { return !c.IsDropped })
		if hasColumn && o.captures(t.Schema, t.Name) && !tablesync.IsOwn(t.Name) {
			chosen = append(chosen, t)
		} else if o.Tables.Include != nil && !o.Tables.Exclude.Match(t.String()) {
			for _, p := range t.partitions {
				choose(p)
			}
		}
	}
	for _, t := range all {
		if t.Parent == 0 {
			choose(t)
		}
	}
	return chosen
}
