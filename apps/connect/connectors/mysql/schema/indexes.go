package schema

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
)

// applyIndexes ignores a name that it lacks, since a foreign key's own index is not followed.
func (e *edit) applyIndexes(t, old *Table, renamed map[string]string) error {
	for _, x := range old.Indexes {
		x.Columns = renameAll(x.Columns, renamed)
		if len(x.Columns) == 0 || hasFold(e.droppedIndexes, x.Name) {
			continue
		}
		isRenamed := func(names [2]string) bool { return strings.EqualFold(names[0], x.Name) }
		if i := slices.IndexFunc(e.renamedIndexes, isRenamed); i >= 0 {
			x.Name = e.renamedIndexes[i][1]
		}
		t.Indexes = append(t.Indexes, x)
	}
	if len(t.Indexes)+len(e.indexes) > 512 {
		return errors.New("it has too many indexes")
	}
	for _, x := range e.indexes {
		if x.isOptional && t.index(cmp.Or(x.Name, x.Columns[0])) >= 0 {
			continue
		}
		if err := t.addIndex(x.Index); err != nil {
			return err
		}
	}
	for _, name := range t.PrimaryKey() {
		if at := t.Position(name); at >= 0 {
			t.Columns[at].IsNullable = false
		}
	}
	return nil
}

// addIndex names an index without a name as the server does.
func (t *Table) addIndex(x Index) error {
	x.Columns = slices.Clone(x.Columns)
	for i, name := range x.Columns {
		if at := t.Position(name); at >= 0 {
			x.Columns[i] = t.Columns[at].Name
		} else if name != "" {
			return missingColumn(name)
		}
	}
	if x.Name == "" {
		base := cmp.Or(x.Columns[0], "functional_index")
		x.Name = base
		for n := 2; t.index(x.Name) >= 0 || strings.EqualFold(x.Name, primary); n++ {
			x.Name = fmt.Sprintf("%s_%d", base, n)
		}
	}
	t.Indexes = append(t.Indexes, x)
	return nil
}

func renameAll(columns []string, renamed map[string]string) (kept []string) {
	for _, old := range columns {
		if name, remains := renamed[old]; remains {
			kept = append(kept, name)
		}
	}
	return kept
}

// chooseKey prefers the primary key, then the current key while it is unique.
func chooseKey(t *Table, current []string) (key []string) {
	for _, x := range t.Indexes {
		switch {
		case !x.IsUnique || slices.Contains(x.Columns, ""):
		case x.Name == primary:
			return x.Columns
		case key == nil || slices.Equal(x.Columns, current):
			key = x.Columns
		}
	}
	return key
}

// IdentifyingKey returns Key unless it can be null, or else the first unique index that cannot.
func (t *Table) IdentifyingKey() []string {
	mayBeNull := func(name string) bool { return t.Position(name) < 0 || t.Columns[t.Position(name)].IsNullable }
	if !slices.ContainsFunc(t.Key, mayBeNull) {
		return t.Key
	}
	for _, x := range t.Indexes {
		if x.IsUnique && !slices.ContainsFunc(x.Columns, mayBeNull) {
			return x.Columns
		}
	}
	return nil
}
