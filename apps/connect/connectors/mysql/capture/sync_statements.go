package capture

import (
	"time"

	"github.com/troupe-broker/troupe/apps/connect/connectors/mysql/schema"
	core "github.com/troupe-broker/troupe/apps/connect/database/capture"
	"github.com/troupe-broker/troupe/apps/connect/tables/tablesync"
)

// takeDML takes a write that is logged as a statement.
func (y *tracker) takeDML(statement *schema.Statement) error {
	tables := statement.Tables
	if len(tables) == 1 && tables[0].Database == "mysql" { // such as the heartbeat of RDS
		return nil
	}
	if len(y.tables.applyGuarded(statement)) > 0 { // CREATE TABLE ... SELECT
		y.listTables(true)
	}
	// Triggers can lead to any table, and the catalog shows neither hidden nor former triggers.
	return &undecodable{cause: errStatement}
}

func (y *tracker) takeTruncate(statement *schema.Statement) {
	if len(statement.Tables) == 0 {
		y.outdateAll("the table of a TRUNCATE cannot be read")
	} else if t := y.find(statement.Tables[0]); t != nil {
		y.outdate(t, "truncated")
	}
}

// takeDDL takes a statement that the definitions have followed.
func (y *tracker) takeDDL(m *migration) {
	statement := m.statement
	y.doubtCauses(statement)
	if len(m.names) == 0 {
		return
	}
	y.listTables(true)
	for _, name := range m.names {
		if t := y.find(name); t != nil {
			t.retryAt = time.Time{}
			y.migrate(t, m, name)
			if y.generations.IsHeld(t.SyncedTable) { // the bad value may be gone
				y.generations.Outdate(t.SyncedTable, "")
			}
		}
	}
	if !statement.IsUnderstood() {
		y.auditAt = time.Time{}
		for _, t := range y.synced {
			if statement.Mentions(t.name.Table) {
				y.outdate(t, "its DDL was not understood")
			}
		}
	}
}

// migrate keeps a table's generation only if the statement is proven to be harmless.
func (y *tracker) migrate(t *syncedTable, m *migration, name schema.Name) {
	if !t.TakesEvents() {
		return
	}
	described, shape, err := y.describeShape(t)
	switch {
	case m.origins[name] != name:
		y.outdate(t, "another table has taken its name")
	case err != nil:
		y.outdate(t, err.Error())
	case t.cursor != nil:
		y.outdate(t, "it was altered while it was read")
	case m.statement.ChangesStorage():
		y.outdate(t, "its partitions or its engine have changed")
	default:
		changes := append(m.changesOf(name), proveColumns(m.statement, m.earlier[name], described, shape)...)
		y.generations.Migrate(t.SyncedTable, shape, changes)
	}
}

// proveColumns gives the new columns of a shape their values. It returns the changes that a target
// cannot repeat in place, beyond those of [migration.changesOf].
func proveColumns(statement *schema.Statement, old *schema.Table, t *table, shape *tablesync.Shape,
) (changes []core.Change) {
	for field, i := range t.Fields {
		c, column := &t.definition.Columns[i], &shape.Columns[field]
		switch at := old.Position(c.Name); {
		case at >= 0 && (!c.Extends(&old.Columns[at]) || (c.IsGenerated && statement.RedefinesColumns())):
			changes = append(changes, core.ValuesChanged.Because("values of "+c.Name+" may have been converted"))
		case at >= 0:
		case c.IsNullable && c.Default == nil:
			changes = append(changes, t.Fill(shape, i, core.Cell{Kind: core.NullCell}))
		default:
			if !isMasked(column) && statement.FillsWithDefault(c) {
				column.Fill = tablesync.EncodeFill(t.Columns[i].Codec.Default)
			}
			if column.Fill == nil {
				changes = append(changes, core.ColumnFilled.OfColumn(c.Name))
			}
		}
	}
	return changes
}
