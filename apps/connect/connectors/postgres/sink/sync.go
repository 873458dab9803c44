package sink

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/troupe-broker/troupe/apps/connect/connectors/postgres"
	"github.com/troupe-broker/troupe/apps/connect/database/dbsink"
	"github.com/troupe-broker/troupe/apps/connect/tables/tablesync"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// copies implements [dbsink.Copies].
type copies struct {
	db *database
	// builtinTypes has the results of tryType that cannot change.
	builtinTypes map[string]string
}

// Copies does without temporary tables, since each commit would have to empty those of all copies.
func (db *database) Copies() dbsink.Copies {
	db.lacksTemporary = true
	return copies{db, map[string]string{}}
}

const briefLock = "SET LOCAL lock_timeout = '1s'; "

func (c copies) Begin(ctx context.Context, lockSeconds int) error {
	_, err := c.db.exec(ctx,
		fmt.Sprintf("BEGIN; SET LOCAL statement_timeout = 0; SET LOCAL lock_timeout = '%ds'", lockSeconds))
	return err
}

func (copies) IgnoresCase(context.Context) (bool, error) { return false, nil }

func (c copies) Exec(ctx context.Context, sql string) (int64, error) {
	results, err := c.db.conn.Exec(ctx, sql).ReadAll()
	if err != nil {
		return 0, err
	}
	return results[len(results)-1].CommandTag.RowsAffected(), nil
}

// AllowChanges sets a replica identity, without which a publication of the target forbids them.
func (c copies) AllowChanges(ctx context.Context, t *dbsink.Table) error {
	rows, err := c.db.query(ctx, `SELECT 1 FROM pg_class WHERE oid = to_regclass($1) AND relreplident = 'd'
		AND NOT EXISTS (SELECT FROM pg_index WHERE indrelid = to_regclass($1) AND indisprimary)
		AND EXISTS (SELECT FROM pg_publication_tables WHERE (schemaname, tablename) = ($2, $3))`,
		t.SQL, t.Name.Schema, t.Name.Table)
	if len(rows) == 0 {
		return err
	}
	return c.Alter(ctx, "ALTER TABLE "+t.SQL+" REPLICA IDENTITY FULL")
}

func (c copies) Query(ctx context.Context, sql string) ([][]string, error) {
	return c.db.query(ctx, sql)
}

func (c copies) Alter(ctx context.Context, sql string) error {
	_, err := c.db.exec(ctx, briefLock+sql)
	return err
}

func (copies) Literal(text string) string { return postgres.Literal(text) }

// LineLiteral relies on COPY having the escapes of such a literal.
func (copies) LineLiteral(line []byte) string {
	return "E'" + strings.ReplaceAll(string(line[:len(line)-1]), "'", "''") + "'"
}

func (copies) Quote(name dbsink.TableName) string { return name.String() }

func (copies) QuoteColumn(name string) string { return quote(name) }

func (c copies) Schema() string { return c.db.schema }

// CheckRights has nothing to check, since the user owns the copies.
func (copies) CheckRights(context.Context) error { return nil }

func (copies) Classify(err error) dbsink.Failure {
	refusal, _ := errors.AsType[*pgconn.PgError](err)
	switch code := postgres.SQLState(err); {
	case code == "22P02" && (refusal.Routine == "enum_in" || refusal.Routine == "record_in"):
		return dbsink.Outdated
	case code == "42P01", code == "42703", code == "3F000", code == noUniqueIndex:
		return dbsink.Missing
	case code == "55P03", code == "40P01":
		return dbsink.Locked
	case len(code) > 2 && slices.Contains([]string{"0A", "21", "22", "23", "2B", "42", "54", "55", "P0"}, code[:2]):
		return dbsink.Refused
	}
	return dbsink.Outage
}

// IsBadValue includes the check of a domain that the user has created in the target.
func (copies) IsBadValue(err error) bool {
	const checkViolation = "23514"
	refusal, is := errors.AsType[*pgconn.PgError](err)
	return strings.HasPrefix(postgres.SQLState(err), "22") ||
		(is && refusal.Code == checkViolation && refusal.DataTypeName != "")
}

// textualTypes are sent as PostgreSQL's own text, so only a copy's column shows them.
const textualTypes = "jsonb inet cidr macaddr macaddr8 int4range int8range numrange tsrange tstzrange daterange " +
	"tsvector box lseg path circle line"

func (copies) ColumnType(column *tablesync.Column, shape *tablesync.Shape) string {
	item, isArray := strings.CutSuffix(column.Type, "[]")
	isText := (column.Schema.Type == connect.TypeString && !isArray) ||
		(column.Schema.Type == connect.TypeArray && column.Schema.Items.Type == connect.TypeString && isArray)
	natural := columnType(dbsink.Field{Data: connect.Data{Schema: column.Schema}},
		slices.Contains(shape.Key, column.Name), true)
	switch {
	case column.AsText && natural != "bytea":
		return "text"
	case isText && slices.Contains(strings.Fields(textualTypes), item):
		return column.Type
	}
	return natural
}

func (c copies) Create(ctx context.Context, name dbsink.TableName, columns, comment string) error {
	if exists, err := c.db.hasTable(ctx, name); exists || err != nil {
		return err
	}
	_, err := c.db.exec(ctx, "BEGIN; "+lockDefinitions)
	if err == nil {
		err = c.db.createTable(ctx, name, columns)
	}
	if err == nil {
		_, err = c.db.exec(ctx, fmt.Sprintf("COMMENT ON TABLE %s IS %s; COMMIT", name, c.Literal(comment)))
	}
	if err != nil {
		_ = c.db.Rollback(ctx) // a broken session fails the next statement too
	}
	return err
}

func (c copies) Comment(ctx context.Context, t *dbsink.Table) (comment string, exists bool, err error) {
	rows, err := c.db.query(ctx, "SELECT obj_description(oid, 'pg_class') FROM pg_class WHERE oid = to_regclass($1)",
		t.SQL)
	if len(rows) == 0 {
		return "", false, err
	}
	return rows[0][0], true, err
}

func (c copies) Identify(ctx context.Context, t *dbsink.Table) (dbsink.Identity, error) {
	rows, err := c.db.query(ctx, "SELECT oid || '/' || relfilenode FROM pg_class WHERE oid = to_regclass($1)", t.SQL)
	return dbsink.Identity{Instance: strings.Join(slices.Concat(rows...), "")}, err
}

// versionsSQL has the triggers of foreign keys too. $1 is a part of the comment.
const versionsSQL = `SELECT nspname, relname, concat_ws(' ', c.oid, c.xmin, relfilenode, d.xmin,
		row_security_active(c.oid),
		(SELECT string_agg(t.xmin::text, ',' ORDER BY t.oid) FROM pg_trigger t WHERE tgrelid = c.oid),
		(SELECT string_agg(w.xmin::text, ',' ORDER BY w.oid) FROM pg_rewrite w WHERE ev_class = c.oid))
	FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace
		JOIN pg_description d ON (objoid, classoid, objsubid) = (c.oid, 'pg_class'::regclass, 0)
	WHERE relkind = 'r' AND strpos(description, $1) > 0`

// ReadVersions implements [dbsink.Watcher].
func (c copies) ReadVersions(ctx context.Context, mark string, only *dbsink.TableName) (
	map[dbsink.TableName]string, error) {
	sql, args := versionsSQL+" AND objoid >= 16384", []string{mark}
	if only != nil {
		sql, args = versionsSQL+" AND c.oid = to_regclass($2)", []string{mark, only.String()}
	}
	rows, err := c.db.query(ctx, sql, args...)
	versions := map[dbsink.TableName]string{}
	for _, row := range rows {
		versions[dbsink.TableName{Schema: row[0], Table: row[1]}] = row[2]
	}
	return versions, err
}

func (copies) Layout(shared *dbsink.Table) dbsink.Layout {
	t := shared.Columns.(*table)
	layout := dbsink.Layout{Types: map[string]string{}, Key: t.key}
	for _, c := range t.columns {
		layout.Columns = append(layout.Columns, c.name)
		layout.Types[c.name] = c.declared
	}
	return layout
}
