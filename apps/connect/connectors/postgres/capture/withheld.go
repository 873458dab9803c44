package capture

import (
	"maps"
	"slices"
	"strings"

	core "github.com/troupe-broker/troupe/apps/connect/database/capture"
)

// An exclude list keeps secrets out of topics, so it holds for a table after a rename too. A table
// that takes the name of a captured one has been prepared as its replacement, and is captured.

const renamedSetting, withheldDetail = "renamed.tables.include.list", "excluded tables"

// excludedTables has the schema and name by which a list has matched each table, by OID. It is
// replaced, never changed.
type excludedTables map[uint32][2]string

func (o *options) excludes(name [2]string) bool {
	return o.schemas.Exclude.Match(name[0]) || o.Tables.Exclude.Match(name[0]+"."+name[1])
}

// excludedName returns the name by which the lists exclude a table now, or the table above a
// partition.
func (o *options) excludedName(t *catalogTable) (name [2]string, isExcluded bool) {
	if at := slices.IndexFunc(t.Above, o.Tables.Exclude.Match); at >= 0 && t.Parent != 0 {
		name[0], name[1], _ = strings.Cut(t.Above[at], ".")
		return name, true
	}
	name = [2]string{t.Schema, t.Name}
	return name, o.excludes(name)
}

// nextExcluded brings the entries up to a catalog. It keeps some for dropped tables, whose changes
// the stream may still have.
func (o *options) nextExcluded(old excludedTables, all []*catalogTable,
	wasCaptured func(*catalogTable) bool) excludedTables {
	const droppedMax = 50
	next, dropped := excludedTables{}, maps.Clone(old)
	for _, t := range all {
		delete(dropped, t.OID)
		former, isKnown := old[t.OID]
		if name, isExcluded := o.excludedName(t); isExcluded {
			next[t.OID] = name
		} else if isKnown && o.excludes(former) && !wasCaptured(t) && !o.renamed.Match(t.String()) &&
			!o.Tables.Include.Names(t.String()) {
			next[t.OID] = former
		}
	}
	oids := slices.Sorted(maps.Keys(dropped))
	for _, oid := range oids[max(len(oids)-droppedMax, 0):] {
		if o.excludes(old[oid]) {
			next[oid] = old[oid]
		}
	}
	if maps.Equal(next, old) {
		return old
	}
	return next
}

// withholds reports whether only an earlier name excludes a table.
func (e excludedTables) withholds(t *catalogTable) bool {
	former, has := e[t.OID]
	name := former[0] + "." + former[1]
	return has && name != t.String() && !slices.Contains(t.Above, name)
}

// describe names the tables that are withheld, for the status.
func (e excludedTables) describe(all []*catalogTable) string {
	var names []string
	for _, t := range all {
		if former := e[t.OID]; e.withholds(t) {
			names = append(names, t.String()+" (was "+former[0]+"."+former[1]+")")
		}
	}
	return core.Abridge(names, ": put the new name in an exclude list, or in "+renamedSetting)
}
