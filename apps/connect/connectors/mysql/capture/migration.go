package capture

import (
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/apps/connect/connectors/mysql/schema"
	core "github.com/troupe-broker/troupe/apps/connect/database/capture"
)

// migration finds what one statement has done under each table's name. [core.Options.Judge] decides
// what follows from that.
type migration struct {
	tables    *definitions
	statement *schema.Statement
	// names has each name that the statement can affect, in its order.
	names []schema.Name
	// earlier and wasCaptured describe those names before the statement.
	earlier     map[schema.Name]*schema.Table
	wasCaptured map[schema.Name]bool
	// origins has the earlier name of each name's table. It is zero if the table is new or gone.
	origins map[schema.Name]schema.Name
}

// newMigration must be called before the history follows the statement.
func newMigration(tables *definitions, statement *schema.Statement) *migration {
	m := &migration{tables: tables, statement: statement, earlier: map[schema.Name]*schema.Table{},
		wasCaptured: map[schema.Name]bool{}, origins: map[schema.Name]schema.Name{}}
	names := statement.Tables
	if len(names) == 0 && (statement.Kind == schema.KindTable || statement.Kind == schema.KindDatabase) {
		for _, t := range tables.history.Tables() {
			if statement.Names(t.Name) {
				names = append(names, t.Name)
			}
		}
	}
	for _, name := range names {
		if _, isListed := m.origins[name]; !isListed {
			m.names = append(m.names, name)
		}
		m.earlier[name] = tables.history.Table(name)
		m.wasCaptured[name] = m.earlier[name] != nil && tables.isCaptured(name)
		m.origins[name] = name
	}
	return m
}

// trace follows a table from name to name.
func (m *migration) trace(c schema.Change) {
	switch {
	case c.Type != "ALTER":
		m.origins[c.Name] = schema.Name{}
	case c.Previous != schema.Name{}:
		m.origins[c.Name] = m.origins[c.Previous]
		m.origins[c.Previous] = schema.Name{}
	}
}

// continues reports whether a name still stands for the same rows.
func (m *migration) continues(name schema.Name) bool {
	origin := m.origins[name]
	isSwapped := isWorkingCopy(origin, name) && m.earlier[origin] != nil && !m.wasCaptured[origin]
	return m.earlier[name] != nil && m.tables.history.Table(name) != nil && (origin == name || isSwapped)
}

// vacated returns the column names that have lost their values in a table that continues.
func (m *migration) vacated(name schema.Name) []string {
	if origin := m.origins[name]; origin != name {
		return m.earlier[origin].UsedNames
	}
	return m.statement.Vacated(m.earlier[name])
}

// carryNames stores the column names that a topic has had, and keeps masks across a swap.
func (m *migration) carryNames(name schema.Name) {
	const usedMax = 1000
	old, t := m.earlier[name], m.tables.history.Table(name)
	if old == nil || t == nil {
		return
	}
	if m.origins[name] != name && m.tables.isShadow(m.origins[name]) {
		t = withFormerNames(t, old)
	}
	used, vacated := slices.Clone(old.UsedNames), m.statement.Vacated(old)
	for _, c := range old.Columns {
		if (t.Position(c.Name) < 0 || hasName(vacated, c.Name)) && !hasName(used, c.Name) {
			used = append(used, c.Name)
		}
	}
	named := *t
	named.UsedNames = used[max(len(used)-usedMax, 0):]
	m.tables.history.Put(&named)
}

func hasName(columns []string, name string) bool {
	return slices.ContainsFunc(columns, func(other string) bool { return strings.EqualFold(other, name) })
}

// changesOf returns what consumers of a name's topic have no events for.
func (m *migration) changesOf(name schema.Name) (changes []core.Change) {
	old, t, origin := m.earlier[name], m.tables.history.Table(name), m.origins[name]
	if moved := m.statement.MovedRows; moved != "" && old != nil && t != nil {
		changes = append(changes, core.RowsRemoved.Because(moved))
	}
	if t != nil && slices.Contains(m.statement.Filled, name) {
		changes = append(changes, core.RowsAdded.Because(m.statement.MovedRows))
	}
	if m.continues(name) {
		return append(changes, m.compare(name, old, t)...)
	}
	switch successor := slices.IndexFunc(m.names, func(n schema.Name) bool { return m.origins[n] == name }); {
	case old == nil:
	case successor >= 0 && t == nil:
		changes = append(changes, core.TableGone.Because("renamed to "+m.names[successor].String()))
	case successor >= 0:
		changes = append(changes, core.RowsRemoved.Because("renamed to "+m.names[successor].String()))
	case t == nil:
		changes = append(changes, core.TableGone.Because("dropped"))
	case old.Unknown == "": // else it may be from the catalog of a later time
		changes = append(changes, core.TableEmptied.Because("dropped by CREATE OR REPLACE"))
	}
	if origin != name && origin != (schema.Name{}) {
		kind := core.RowsAdded
		if old == nil && m.wasCaptured[origin] {
			kind = core.TableRenamed
		}
		changes = append(changes, kind.Because("renamed from "+origin.String()))
	}
	return changes
}

// compare returns the changes of a table that continues.
func (m *migration) compare(name schema.Name, old, t *schema.Table) (changes []core.Change) {
	if old.Unknown != "" || t.Unknown != "" {
		return []core.Change{{Kind: core.NotUnderstood}}
	}
	vacated, key := m.vacated(name), m.tables.keyNames(t)
	hasOtherForm, hasOtherSchema := !slices.Equal(key, m.tables.keyNames(old)), false
	for _, c := range t.Columns {
		change := m.compareColumn(old, &c, vacated)
		if allowsColumn(m.tables.options.Columns, namesOf(t, &c)) {
			changes = append(changes, change)
		}
		if at := old.Position(c.Name); at >= 0 && hasName(key, c.Name) {
			before := old.Columns[at]
			keepsForm := c.Charset != "" || strings.HasSuffix(c.Type, "int") || isSameColumn(before, c)
			hasOtherForm = hasOtherForm || change.Kind != core.ColumnKept || !keepsForm
			hasOtherSchema = hasOtherSchema || before.Type != c.Type || before.IsUnsigned != c.IsUnsigned ||
				!slices.Equal(before.Labels, c.Labels)
		}
	}
	if hasOtherForm {
		changes = append(changes, core.KeyChanged.Because(core.OtherKeyForm))
	} else if hasOtherSchema {
		changes = append(changes, core.KeyRedeclared.Because(core.OtherKeySchema))
	}
	if m.origins[name] != name && hasNewUniqueIndex(old, t) { // the tools copy with INSERT IGNORE
		changes = append(changes, core.RowsRemoved.Because("only if rows were duplicates in the new unique index"))
	}
	return changes
}

func (m *migration) compareColumn(old *schema.Table, c *schema.Column, vacated []string) core.Change {
	kind, at := core.ColumnAdded, old.Position(c.Name)
	switch {
	case at >= 0 && old.Columns[at].Name != c.Name, at < 0 && len(c.FormerNames) > 0:
		kind = core.ColumnRenamed
	case at >= 0 && hasName(vacated, c.Name), at < 0 && hasName(old.UsedNames, c.Name):
		kind = core.ColumnReplaced
	case at >= 0 && m.statement.KeepsValues(&old.Columns[at], c):
		kind = core.ColumnKept
	case at >= 0:
		return core.ValuesChanged.Because("values of " + c.Name + " may have been converted")
	case c.IsGenerated, c.IsAutoIncrement, c.Default != nil && c.Default.Kind == schema.DefaultExpression:
		kind = core.ColumnFilled
	case c.Default != nil, !c.IsNullable:
		kind = core.DefaultAdded
	}
	return kind.OfColumn(c.Name)
}

func isSameColumn(a, b schema.Column) bool {
	return a.Name == b.Name && a.Type == b.Type && a.Length == b.Length && a.Scale == b.Scale
}

func hasNewUniqueIndex(old, t *schema.Table) bool {
	return slices.ContainsFunc(t.Indexes, func(x schema.Index) bool {
		return x.IsUnique && !slices.ContainsFunc(old.Indexes, func(earlier schema.Index) bool {
			return earlier.IsUnique && slices.Equal(earlier.Columns, x.Columns)
		})
	})
}
