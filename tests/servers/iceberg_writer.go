package servers

import (
	"encoding/json"
	"testing"
)

func (i *Iceberg) inJava(t *testing.T, command, table string, arguments ...any) []json.RawMessage {
	t.Helper()
	rows, err := i.java.call(command, table, arguments...)
	must(t, err)
	return rows
}

// Metadata returns the table's JSON, as Java writes it.
func (i *Iceberg) Metadata(t *testing.T, table string) []byte {
	t.Helper()
	return i.inJava(t, "metadata", table)[0]
}

// Rewrite replaces all data files by ones without the deleted rows, in another order. It returns
// false if there are none, or if it has lost against another commit.
func (i *Iceberg) Rewrite(t *testing.T, table string) bool {
	t.Helper()
	return string(i.inJava(t, "rewrite", table)[0]) == "true"
}

// Create makes a table and its namespace. Schema and partition spec, which can be empty, are JSON.
func (i *Iceberg) Create(t *testing.T, table, schema, spec string, properties map[string]string) {
	t.Helper()
	i.inJava(t, "create", table, schema, spec, properties)
}

// Drop removes a table from the catalog, and leaves its files.
func (i *Iceberg) Drop(t *testing.T, table string) {
	t.Helper()
	i.inJava(t, "drop", table)
}

// AddColumn adds an optional column of a primitive type.
func (i *Iceberg) AddColumn(t *testing.T, table, name, kind string) {
	t.Helper()
	i.inJava(t, "addColumn", table, name, kind)
}

// RenameColumn keeps the column's ID.
func (i *Iceberg) RenameColumn(t *testing.T, table, from, to string) {
	t.Helper()
	i.inJava(t, "renameColumn", table, from, to)
}

// DropColumn removes a column from the schema.
func (i *Iceberg) DropColumn(t *testing.T, table, name string) {
	t.Helper()
	i.inJava(t, "dropColumn", table, name)
}

// AddPartitionField takes a transform such as day or bucket[4].
func (i *Iceberg) AddPartitionField(t *testing.T, table, column, transform string) {
	t.Helper()
	i.inJava(t, "addPartitionField", table, column, transform)
}

// SetProperty sets one of the table.
func (i *Iceberg) SetProperty(t *testing.T, table, name, value string) {
	t.Helper()
	i.inJava(t, "setProperty", table, name, value)
}

// Append takes rows in the form of TryRead.
func (i *Iceberg) Append(t *testing.T, table string, rows ...string) {
	t.Helper()
	i.inJava(t, "append", table, rows)
}

// Delete writes position deletes.
func (i *Iceberg) Delete(t *testing.T, table string, filters ...IcebergFilter) {
	t.Helper()
	i.inJava(t, "delete", table, filters)
}

// DeleteByEquality writes an equality delete to a table without partitions.
func (i *Iceberg) DeleteByEquality(t *testing.T, table, column string, value any) {
	t.Helper()
	i.inJava(t, "deleteByEquality", table, column, value)
}

// Expire removes all snapshots but the newest, and the files that only they use.
func (i *Iceberg) Expire(t *testing.T, table string) {
	t.Helper()
	i.inJava(t, "expire", table)
}
