package capture

import (
	"cmp"
	"slices"
)

// ChangeKind is a way in which a statement affects a table without events.
type ChangeKind int

// The kinds of changes. A source names a harmless kind only if it has proof.
const (
	// NotUnderstood is the zero value, so a change is harmful by default.
	NotUnderstood ChangeKind = iota
	// ColumnKept has the same name and values as before, perhaps in a wider type.
	ColumnKept
	// ColumnAdded is null in all rows, and has a name that the topic has never had.
	ColumnAdded
	// DefaultAdded is a new column with one constant in all rows.
	DefaultAdded
	// ColumnFilled is a new column with computed values.
	ColumnFilled
	ColumnRenamed
	// ColumnReplaced has a name that stood for another column's values.
	ColumnReplaced
	// ColumnAllowed was left out by earlier settings.
	ColumnAllowed
	ValuesChanged
	// KeyChanged gives later events of a row another key than its earlier events.
	KeyChanged
	// KeyRedeclared keeps the values of keys, and gives them another schema.
	KeyRedeclared
	RowsRemoved
	// TableGone has left its name without a table. Copies stay as they are.
	TableGone
	// TableEmptied has put a new, empty table under a name that had rows.
	TableEmptied
	RowsAdded
	// TableRenamed has moved captured rows to a name that had no table.
	TableRenamed
)

// Change is one effect of a migration. A dropped column or another index needs no Change.
type Change struct {
	Kind ChangeKind
	// Cause describes the change for the status.
	Cause string
}

// OfColumn returns a change of a column, in the words that all sources use.
func (k ChangeKind) OfColumn(name string) Change {
	switch k {
	case DefaultAdded:
		name += " was added with a default"
	case ColumnFilled:
		name += " was added with values"
	case ColumnRenamed:
		name += " is a new name"
	case ColumnReplaced:
		name += " was replaced"
	case ColumnAllowed:
		name += " was left out so far"
	}
	return k.Because(name)
}

// Because returns a change with a cause.
func (k ChangeKind) Because(cause string) Change { return Change{k, cause} }

// The causes of [KeyChanged] and [KeyRedeclared].
const (
	OtherKeyForm   = "the key has another form, so rows can stay under their old keys"
	OtherKeySchema = "the key has another schema, so tombstones miss the older records of a compacted topic"
)

// Migration is what has happened under a table's name. Consumers know tables and columns only by
// their names, so a rename counts like any other change of the values behind a name.
type Migration struct {
	// Table is the full name.
	Table string
	// HasKey is set if a row that is read again replaces its earlier version in copies.
	HasKey bool
	// IsCompacted is set if the table's topic is. It matters only if [Migration.NeedsTopic].
	IsCompacted bool
	Changes     []Change
}

// NeedsTopic reports whether the verdict depends on IsCompacted.
func (m Migration) NeedsTopic() bool {
	return m.causeOf(RowsRemoved, TableEmptied, KeyChanged, KeyRedeclared) != ""
}

// causeOf returns the cause of the last change of some kinds, or "".
func (m Migration) causeOf(kinds ...ChangeKind) (cause string) {
	for _, c := range m.Changes {
		if slices.Contains(kinds, c.Kind) {
			cause = cmp.Or(c.Cause, notUnderstood)
		}
	}
	return cause
}

// isHarmless reports whether a sink that knows the table's shape can apply the change in place.
func (c Change) isHarmless() bool {
	return c.Kind == ColumnKept || c.Kind == ColumnAdded || c.Kind == DefaultAdded
}

const notUnderstood = "its DDL was not understood"

// Harm returns the cause for which a synced table needs a new generation, or "".
func (m Migration) Harm() string {
	for _, c := range m.Changes {
		if c.Kind == KeyChanged || c.Kind == KeyRedeclared {
			return "its key has changed"
		}
		if !c.isHarmless() {
			return cmp.Or(c.Cause, notUnderstood)
		}
	}
	return ""
}

// ReadsRows reports whether the first start reads the rows that exist.
func (o *Options) ReadsRows() bool {
	modes := []string{"no_data", "never", "schema_only", "recovery", "schema_only_recovery"}
	return !slices.Contains(modes, o.Text("snapshot.mode"))
}

// IsSnapshotted reports whether snapshot.mode asks for the rows of a table.
func (o *Options) IsSnapshotted(table string) bool {
	return o.ReadsRows() && (o.Snapshotted == nil || o.Snapshotted.Match(table))
}
