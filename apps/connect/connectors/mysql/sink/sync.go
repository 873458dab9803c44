package sink

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/apps/connect/connectors/mysql"
	"github.com/troupe-broker/troupe/apps/connect/database/dbsink"
	"github.com/troupe-broker/troupe/apps/connect/tables/tablesync"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// copies implements [dbsink.Copies].
type copies struct{ db *database }

func (db *database) Copies() dbsink.Copies { return copies{db} }

func (c copies) Begin(ctx context.Context, lockSeconds int) error {
	limits := fmt.Sprintf("SET innodb_lock_wait_timeout = %d, lock_wait_timeout = %[1]d", lockSeconds)
	return c.db.run(ctx, limits, "BEGIN")
}

func (c copies) Exec(ctx context.Context, sql string) (int64, error) {
	result, err := c.db.conn.Exec(ctx, sql)
	return int64(result.AffectedRows), err
}

func (c copies) Query(ctx context.Context, sql string) ([][]string, error) {
	rows, err := c.db.query(ctx, sql)
	return textsOf(rows), err
}

func (c copies) Alter(ctx context.Context, sql string) error {
	if err := c.db.run(ctx, "SET lock_wait_timeout = 1"); err != nil {
		return err
	}
	err := c.withWideRows(ctx, func() error {
		_, err := c.Exec(ctx, sql)
		return err
	})
	return cmp.Or(err, c.db.run(ctx, "SET lock_wait_timeout = @@innodb_lock_wait_timeout"))
}

// withWideRows repeats DDL that InnoDB has refused because the longest possible row would not fit a
// page, as with 200 texts. Without its strict mode, it refuses only a row that does not fit.
func (c copies) withWideRows(ctx context.Context, run func() error) error {
	const codeRowTooLarge = 1118
	err := run()
	if mysql.Code(err) != codeRowTooLarge {
		return err
	}
	if c.db.run(ctx, "SET SESSION innodb_strict_mode = OFF") != nil {
		return fmt.Errorf("it has too many long columns: leave some out, or run GRANT SESSION_VARIABLES_ADMIN ON *.* "+
			"TO %s: %w", c.db.account, err)
	}
	return run()
}

func (copies) AllowChanges(context.Context, *dbsink.Table) error { return nil }

func (copies) Literal(text string) string { return literal(text) }

func (copies) LineLiteral(line []byte) string { return valuesOf(line)[0] }

func (c copies) Quote(name dbsink.TableName) string { return c.db.quote(name) }

func (copies) QuoteColumn(name string) string { return mysql.Quote(name) }

func (c copies) Schema() string { return c.db.name }

func (c copies) IgnoresCase(ctx context.Context) (bool, error) {
	row, err := c.db.queryRow(ctx, "SELECT @@lower_case_table_names")
	return row.Int(0) != 0, err
}

// CheckRights renames a table that does not exist. The server checks the rights first.
func (c copies) CheckRights(ctx context.Context) error {
	err := c.db.run(ctx, fmt.Sprintf("RENAME TABLE %snone TO %[1]snever", tablesync.OwnPrefix))
	if !mysql.IsDenied(err) {
		return nil
	}
	return c.db.explainDenied(err, "SELECT, INSERT, UPDATE, DELETE, CREATE, ALTER, DROP, SHOW VIEW, TRIGGER",
		mysql.Quote(c.db.name)+".*")
}

func (c copies) Classify(err error) dbsink.Failure {
	switch mysql.Code(err) {
	case 1054, 1146: // no such column or table
		return dbsink.Missing
	case 1205, mysql.CodeDeadlock:
		return dbsink.Locked
	case 1059, codeDuplicateColumn, 1070, 1071, 1072, 1089, 1117, 1166, 1170, 1173, 1283, 3152, 3750, 4108,
		1553, 1644, 1828, 1829, 3108, 3837, 3959, 4092: // limits, and the user's additions
		return dbsink.Refused
	}
	if err != nil && (c.db.IsBadRow(err) || mysql.IsDenied(err)) {
		return dbsink.Refused
	}
	return dbsink.Outage
}

// IsBadValue includes the error of a CHECK in MariaDB, which validates JSON so.
func (c copies) IsBadValue(err error) bool {
	constraints := []uint16{0, 1048, 1263, 1364, 1369, 3819}
	return c.db.IsBadRow(err) && !slices.Contains(constraints, mysql.Code(err))
}

func (c copies) ColumnType(column *tablesync.Column, shape *tablesync.Shape) string {
	if column.Type == "bigint unsigned" && !column.AsText {
		return column.Type
	}
	key := dbsink.Row{Keys: len(shape.Key)}
	for _, name := range shape.Key {
		key.Fields = append(key.Fields, storedField(shape.Column(name)))
	}
	return strings.TrimPrefix(c.db.defineColumn(storedField(column), &key, true), mysql.Quote(column.Name)+" ")
}

// storedField returns a field with the schema that decides a column's type.
func storedField(c *tablesync.Column) dbsink.Field {
	if (c.AsText && schemaType(c.Schema) != "longblob") || dbsink.IsBitText(c) {
		return dbsink.Field{Name: c.Name, Data: connect.String("")}
	}
	return dbsink.Field{Name: c.Name, Data: connect.Data{Schema: c.Schema}}
}

func (c copies) Create(ctx context.Context, name dbsink.TableName, columns, comment string) error {
	// A session keeps its limit, so only a new session takes the row that has stopped a table.
	if row, _ := c.db.queryRow(ctx, "SELECT @@global.max_allowed_packet"); int(row.Int(0)) > c.db.packetMax {
		return connect.Unavailable(errors.New("max_allowed_packet was raised, so the task connects again"))
	}
	return c.withWideRows(ctx, func() error {
		return c.db.createTable(ctx, name, c.db.createSQL(name, columns)+" COMMENT = "+literal(comment))
	})
}

func (c copies) Comment(ctx context.Context, t *dbsink.Table) (comment string, exists bool, err error) {
	row, err := c.db.queryRow(ctx, "SELECT table_comment FROM information_schema.tables WHERE "+isTable(t.Name))
	return row.Text(0), len(row) > 0, err
}

func (c copies) Identify(ctx context.Context, t *dbsink.Table) (dbsink.Identity, error) {
	return (&offsetTable{db: c.db}).Identify(ctx, t)
}

func (copies) Layout(shared *dbsink.Table) dbsink.Layout {
	t := shared.Columns.(*table)
	layout := dbsink.Layout{Types: map[string]string{}}
	for _, c := range t.columns {
		if c.isServersKey {
			continue
		}
		layout.Columns = append(layout.Columns, c.name)
		layout.Types[c.name] = c.typeSQL + " " + c.collation
	}
	for _, c := range cmp.Or(t.indexes[primaryIndex], &index{}).columns {
		if !c.isServersKey {
			layout.Key = append(layout.Key, c.name)
		}
	}
	return layout
}
