package sink

import (
	"context"
	"fmt"
	"strings"
	"unicode/utf8"

	"github.com/troupe-broker/troupe/apps/connect/connectors/mysql"
	"github.com/troupe-broker/troupe/apps/connect/database/dbsink"
	"github.com/troupe-broker/troupe/sdk/connect"
)

const (
	codeDuplicateColumn  = 1060
	codeSecondPrimaryKey = 1068
)

// Extend begins a transaction again, since DDL commits the present one.
func (db *database) Extend(ctx context.Context, e dbsink.Extension) (err error) {
	if err := checkDistinct(e.Row); err != nil {
		return err
	}
	var columns []string
	for _, f := range e.Fields {
		columns = append(columns, db.defineColumn(f, e.Row, e.Table == nil))
	}
	if e.Table != nil {
		err = db.addColumns(ctx, e.Table, columns)
	} else {
		if e.Row.Keys > 0 {
			columns = append(columns, primaryKey(keyOf(e.Row)))
		}
		err = db.createTable(ctx, e.Name, db.createSQL(e.Name, strings.Join(columns, ", ")))
	}
	if err != nil {
		return err
	}
	return db.run(ctx, "BEGIN")
}

// checkDistinct returns a BadRecord if two fields would share a column.
func checkDistinct(r *dbsink.Row) error {
	seen := map[string]bool{}
	for _, f := range r.Fields {
		name := strings.ToLower(f.Name)
		if seen[name] {
			return dbsink.BadRecord{Reason: fmt.Errorf("two fields are named %q, since MySQL ignores their case", name)}
		}
		seen[name] = true
	}
	return nil
}

func (db *database) createSQL(name dbsink.TableName, columns string) string {
	return "CREATE TABLE IF NOT EXISTS " + db.quote(name) + " (" + columns + ") ENGINE = InnoDB ROW_FORMAT = DYNAMIC"
}

// runDDL repeats statements that have deadlocked with another task's DDL for the same table.
func (db *database) runDDL(ctx context.Context, statements ...string) error {
	return db.repeatAfterDeadlocks(ctx, func() error { return db.run(ctx, statements...) })
}

// createTable also creates a missing database.
func (db *database) createTable(ctx context.Context, name dbsink.TableName, sql string) error {
	schema := mysql.Quote(db.qualify(name).Schema)
	err := db.runDDL(ctx, sql)
	if mysql.Code(err) == mysql.CodeUnknownDatabase {
		err = db.runDDL(ctx, "CREATE DATABASE IF NOT EXISTS "+schema, sql)
	}
	return db.explainDenied(err, "CREATE", schema+".*")
}

func (db *database) addColumns(ctx context.Context, t *dbsink.Table, columns []string) error {
	err := db.runDDL(ctx, "ALTER TABLE "+t.SQL+" ADD "+strings.Join(columns, ", ADD "))
	if mysql.Code(err) == codeDuplicateColumn {
		if now, _ := db.describe(ctx, t.Name); now != nil && now.Len() != t.Columns.Len() {
			return nil // another task was faster
		}
	}
	return db.explainDenied(err, "ALTER", t.SQL)
}

// AddKey gives the long texts and bytes of the key a length, without which no index takes them.
func (db *database) AddKey(ctx context.Context, shared *dbsink.Table, r *dbsink.Row) (isAdded bool, err error) {
	t := shared.Columns.(*table)
	t.MayLackKey = false
	if t.checkKey(keyOf(r)) == nil {
		return false, nil
	}
	alter := t.newKeySQL(keyOf(r))
	for _, f := range r.Fields[:r.Keys] {
		if kind := t.column(f.Name).kind; kind == "longtext" || kind == "longblob" {
			alter += ", MODIFY " + db.defineColumn(f, r, false)
		}
	}
	err = db.runDDL(ctx, alter)
	if err != nil && mysql.Code(err) != codeSecondPrimaryKey {
		return false, dbsink.ExplainNewKey(alter, err)
	}
	return err == nil, db.run(ctx, "BEGIN")
}

// exactCollation returns the one in which only equal texts are equal.
func (db *database) exactCollation() string {
	switch v := db.conn.Version; {
	case v.IsMariaDB:
		return "utf8mb4_nopad_bin"
	case v.AtLeast(8, 0, 17):
		return "utf8mb4_0900_bin"
	}
	return "utf8mb4_bin"
}

// defineColumn returns the name and the type of a new column. With Java's types it adds the default
// and the constraint, but a column that is added later takes NULL.
func (db *database) defineColumn(f dbsink.Field, r *dbsink.Row, isNewTable bool) string {
	o, name, isKey := db.options, mysql.Quote(f.Name)+" ", r.HasKey(f.Name)
	sql := ownType(f.Data, isKey)
	isOwn := f.Schema == nil || o.Types == dbsink.OwnTypes
	isLongText := sql == "longtext" || sql == "json"
	switch {
	case isOwn && isKey && isLongText:
		return fmt.Sprintf("%svarchar(%d) COLLATE %s", name, keyBytes(r)/utf8.UTFMax, db.exactCollation())
	case isOwn && isKey && sql == "longblob":
		return fmt.Sprintf("%svarbinary(%d)", name, keyBytes(r))
	case isOwn && sql == "longtext":
		return name + "longtext CHARACTER SET utf8mb4"
	case isOwn:
		return name + sql
	case o.Types == dbsink.ConnectTypes:
		sql = connectType(f.Schema, isKey || o.HasShortStrings)
	default:
		sql = debeziumType(f.Schema, isKey)
	}
	sql += defaultClause(o, f.Schema, sql)
	if isNewTable && !f.Schema.Optional && (f.Schema.Default == nil || o.Types == dbsink.DebeziumTypes) {
		sql += " NOT NULL"
	} else if strings.HasPrefix(sql, "timestamp") && !isKey {
		sql += " NULL" // without explicit_defaults_for_timestamp, NOT NULL is implied
	}
	return name + sql
}

// keyBytes divides the length of an index among the texts and bytes of a row's key.
func keyBytes(r *dbsink.Row) int {
	const indexBytes, fixedBytesMax = 3072, 32
	long := 0
	for _, f := range r.Fields[:r.Keys] {
		if sql := ownType(f.Data, true); strings.HasPrefix(sql, "long") || sql == "json" {
			long++
		}
	}
	return (indexBytes - fixedBytesMax*(r.Keys-long)) / long
}

// defaultClause returns "" unless the schema has a default that the type can hold.
func defaultClause(o *dbsink.Options, s *connect.Schema, typeSQL string) string {
	kind, _, _ := strings.Cut(typeSQL, "(")
	isLong := strings.HasSuffix(kind, "text") || strings.HasSuffix(kind, "blob") || kind == "json"
	if s.Default == nil || s.Type >= connect.TypeArray || isLong {
		return ""
	}
	e := encoder{Encoding: o.NewEncoding()}
	e.IsLenient = true
	value, err := e.appendField(nil, &column{kind: kind, family: familyOf(kind)},
		&dbsink.Field{Data: connect.Data{Schema: s, Value: s.Default}})
	// Events have the epoch for a default of NOW(). A TIMESTAMP's limits depend on the session's zone.
	isOutside := kind == "timestamp" && (string(value) < "'1970-01-02" || string(value) > "'2038-01-18")
	if err != nil || isOutside {
		return ""
	}
	return " DEFAULT " + string(value)
}
