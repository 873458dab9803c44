package rows

import (
	"maps"
	"strconv"
	"strings"

	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/spec"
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
		name := FieldName(&column)
		x.exact[name] = i
		if ignoresCase && name == column.Name {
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

// fieldComment begins the comment of a column that could not get its field's name. The quoted name
// follows. This is a stored format.
const fieldComment = "troupe.field="

// sparkNames are Spark's metadata columns. It cannot select a table's column with such a name.
var sparkNames = [...]string{"_file", "_pos", "_deleted", "_spec_id", "_partition", "_row_id",
	"_last_updated_sequence_number"}

// FieldName returns the name that a column's field has in records.
func FieldName(column *spec.Field) string {
	if quoted, has := strings.CutPrefix(column.Doc, fieldComment); has {
		if name, err := strconv.Unquote(quoted); err == nil {
			return name
		}
	}
	return column.Name
}

// takenNames has full names in lower case, since readers ignore the case.
type takenNames map[string]bool

func (t takenNames) add(path string) { t[strings.ToLower(path)] = true }

// newColumn appends underscores to a field's name until the name is free.
func (t takenNames) newColumn(prefix, field string) spec.Field {
	column := spec.Field{Name: field}
	for column.Name == "" || t[strings.ToLower(prefix+column.Name)] {
		column.Name += "_"
		column.Doc = fieldComment + strconv.Quote(field)
	}
	return column
}
