package sink

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/apps/connect/connectors/postgres"
	"github.com/troupe-broker/troupe/apps/connect/database/dbsink"
)

// widerKinds returns the types that hold each value of a column, narrowest first.
func (e encoder) widerKinds(c *column, f *dbsink.Field) []string {
	switch c.kind {
	case "float4", "float8":
		if !e.MayWidenFloat(e.isKey) {
			return nil
		}
		switch strings.TrimSuffix(schemaType(f.Schema), "[]") {
		case "double precision":
			return []string{"float8"}
		case "integer", "bigint", "numeric":
			return []string{"numeric"}
		}
	case "int2", "int4", "int8":
		all := []string{"int2", "int4", "int8", "numeric"}
		return all[slices.Index(all, c.kind)+1:]
	case "numeric", "varchar", "time", "timetz", "timestamp", "timestamptz": // without the modifier
		return []string{c.kind}
	case "date":
		if dbsink.LogicalType(dbsink.LogicalName(f.Schema)) == "timestamp" {
			return []string{"timestamp"}
		}
	}
	return nil
}

// misfit describes a field that its column refuses.
func (e encoder) misfit(t *table, c *column, f *dbsink.Field, reason error) error {
	m := &dbsink.Misfit{Column: c.name, Type: c.typeSQL, Reason: reason, Field: f,
		Remedy: e.retypeRemedy(t, c, f, reason)}
	e.Field = f
	for _, kind := range e.widerKinds(c, f) {
		text, err := e.appendField(nil, &column{kind: kind, modifier: -1, isArray: c.isArray}, f)
		if err != nil {
			continue
		}
		m.Wider = kind
		if c.isArray {
			m.Wider += "[]"
		}
		m.IsScaled = kind == "numeric" || isTimeType(kind)
		m.Text = text
		break
	}
	return m
}

// alterableSQL returns the COLLATE clause of a column that still has a type. It finds no domain,
// whose constraints would be lost, and no column of a view or a foreign table.
const alterableSQL = `SELECT (SELECT format(' COLLATE %s.%I', collnamespace::regnamespace, collname)
	FROM pg_collation WHERE oid = attcollation)
FROM pg_attribute JOIN pg_class c ON c.oid = attrelid JOIN pg_type t ON t.oid = atttypid
WHERE attrelid = to_regclass($1) AND attname = $2 AND format_type(atttypid, atttypmod) = $3 AND relkind IN ('r', 'p')
	AND NOT EXISTS (SELECT FROM pg_type WHERE oid = t.typelem AND typtype = 'd')`

func (db *database) Widen(ctx context.Context, t *dbsink.Table, m *dbsink.Misfit) (isWidened bool, err error) {
	if !strings.HasPrefix(m.Wider, "varchar") { // only the server knows all forms of numbers and times
		if _, err := db.query(ctx, "SELECT $1::"+m.Wider, string(m.Text)); db.IsBadRow(err) {
			return false, nil
		} else if err != nil {
			return false, err
		}
	}
	if _, err := db.exec(ctx, "BEGIN; "+lockDefinitions); err != nil {
		return false, err
	}
	rows, err := db.query(ctx, alterableSQL, t.SQL, m.Column, m.Type)
	if err != nil || len(rows) == 0 {
		return false, cmp.Or(err, db.Rollback(ctx))
	}
	_, err = db.exec(ctx, t.Columns.(*table).byName[m.Column].retypeSQL(t.SQL, m.Wider)+rows[0][0]+"; COMMIT")
	// These classes are about rights, dependent objects and the rows.
	if code := postgres.SQLState(err); code != "" && slices.Contains([]string{"0A", "22", "23", "2B", "42"}, code[:2]) {
		return false, cmp.Or[error](db.Rollback(ctx), dbsink.RefusedType{Reason: err})
	}
	return err == nil, err
}
