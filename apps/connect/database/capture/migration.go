package capture

import (
	"cmp"
	"slices"

	"github.com/troupe-broker/troupe/apps/connect/tables/tablestatus"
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
	RowsRemoved
	RowsAdded
	// TableRenamed has moved captured rows to a name that had no table.
	TableRenamed
	// PartitionAttached may have added rows. Usually it has not, so it causes no snapshot.
	PartitionAttached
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

// The causes of [KeyChanged].
const (
	OtherKeyForm   = "the key has another form, so rows can stay under their old keys"
	OtherKeySchema = "only if its topic is compacted: the key has another schema, so tombstones miss older records"
)

// Migration is what has happened under a table's name. Consumers know tables and columns only by
// their names, so a rename counts like any other change of the values behind a name.
type Migration struct {
	// Table is the full name.
	Table string
	// HasKey is set if a row that is read again replaces its earlier version in copies.
	HasKey  bool
	Changes []Change
}

// isHarmless reports whether a sink that knows the table's shape can apply the change in place.
func (c Change) isHarmless() bool {
	return c.Kind == ColumnKept || c.Kind == ColumnAdded || c.Kind == DefaultAdded
}

const notUnderstood = "its DDL was not understood"

// Harm returns the cause for which a synced table needs a new generation, or "".
func (m Migration) Harm() string {
	for _, c := range m.Changes {
		if c.Kind == KeyChanged {
			return "its key has changed"
		}
		if !c.isHarmless() {
			return cmp.Or(c.Cause, notUnderstood)
		}
	}
	return ""
}

// Verdict is the decision about a migration. It is zero for a harmless migration.
type Verdict struct {
	ReadsAgain bool
	Notes      []Note
}

// Judge decides whether a migration is harmless, what the status reports, and whether the table is
// read again.
func (o *Options) Judge(m Migration) (v Verdict) {
	var altered, filled string
	obstacle := o.obstacleToReading(m)
	for _, c := range m.Changes {
		switch c.Kind {
		case DefaultAdded:
			filled = c.Cause
		case RowsRemoved, KeyChanged:
			v.Notes = append(v.Notes, Note{Detail: tablestatus.MissingDeletes, Table: m.Table, Cause: c.Cause})
		case RowsAdded, TableRenamed, PartitionAttached:
			if c.Kind != PartitionAttached && obstacle == "" {
				altered = c.Cause
			} else {
				v.Notes = append(v.Notes, Note{Detail: tablestatus.MissingRows, Table: m.Table, Cause: c.Cause})
			}
		default:
			if !c.isHarmless() {
				altered = cmp.Or(c.Cause, notUnderstood)
			}
		}
	}
	note := Note{Detail: AlteredColumns, Table: m.Table, Cause: cmp.Or(altered, filled), Outcome: ReadAgain}
	switch {
	case note.Cause == "":
		return v
	case altered == "" && !o.Bool("snapshot.added.defaults"): // instant DDL must not pause the stream
		note.Outcome = notReadAgain + " without snapshot.added.defaults, so copies lack it in older rows"
	case obstacle != "":
		note.Outcome = notReadAgain + ", so copies differ: " + obstacle
	}
	return Verdict{ReadsAgain: note.Outcome == ReadAgain, Notes: append(v.Notes, note)}
}

// obstacleToReading returns why a migrated table is not read again, or "".
func (o *Options) obstacleToReading(m Migration) string {
	switch {
	case !m.HasKey:
		return "without a key, its rows would repeat"
	case !o.ReadsRows():
		return "snapshot.mode is " + o.Text("snapshot.mode")
	case !o.IsSnapshotted(m.Table):
		return "snapshot.include.collection.list lacks it"
	case !o.Bool("snapshot.altered.tables") && !o.Bool("snapshot.added.defaults"):
		return "snapshot.altered.tables is false"
	case o.Text("snapshot.altered.scope") == "values" && !slices.ContainsFunc(m.Changes, o.bringsValues):
		return "snapshot.altered.scope is values"
	}
	return ""
}

// bringsValues reports whether a change is in the scope "values".
func (o *Options) bringsValues(c Change) bool {
	isFilled := c.Kind == DefaultAdded || c.Kind == ColumnFilled || c.Kind == ColumnReplaced
	return c.Kind == ValuesChanged || c.Kind == RowsAdded || (isFilled && o.Bool("snapshot.added.defaults"))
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
