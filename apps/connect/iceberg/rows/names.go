package rows

import (
	"maps"
	"strings"

	"github.com/troupe-broker/troupe/apps/connect/iceberg/spec"
)

// aliases has the further names of columns, by their IDs.
type aliases map[int][]string

func aliasesOf(mapping spec.NameMapping) aliases {
	all := aliases{}
	for _, f := range mapping {
		if f.ID != 0 {
			all[f.ID] = f.Names
		}
		maps.Copy(all, aliasesOf(f.Fields))
	}
	return all
}

// nameIndex finds the columns of a struct. A name comes before an alias and before another case.
type nameIndex struct{ exact, folded map[string]int }

func newNameIndex(columns []spec.Field, further aliases, ignoresCase bool) nameIndex {
	x := nameIndex{exact: map[string]int{}, folded: map[string]int{}}
	for i, column := range columns {
		for _, name := range further[column.ID] {
			x.exact[name] = i
		}
	}
	for i, column := range columns {
		x.exact[column.Name] = i
		if ignoresCase {
			x.folded[strings.ToLower(column.Name)] = i
		}
	}
	return x
}

func (x nameIndex) find(name string) (position int, has bool) {
	position, has = x.exact[name]
	if !has && len(x.folded) > 0 {
		position, has = x.folded[strings.ToLower(name)]
	}
	return position, has
}
