package dialect

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	protocol "github.com/go-mysql-org/go-mysql/mysql"

	"github.com/troupe-broker/troupe/apps/connect/connectors/mysql"
	"github.com/troupe-broker/troupe/apps/connect/database/jdbc"
	"github.com/troupe-broker/troupe/apps/connect/database/polling"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// tablesSQL takes the condition for the database. Its last argument is the sink's table of offsets.
const tablesSQL = `SELECT table_schema, table_name, IF(table_type = 'VIEW', 'VIEW', 'TABLE')
FROM information_schema.tables WHERE (%s) AND table_schema LIKE ? AND table_name <> ?
	AND table_type IN ('BASE TABLE', 'SYSTEM VERSIONED', 'VIEW')
	AND table_schema NOT IN ('mysql', 'sys', 'information_schema', 'performance_schema') ORDER BY 1, 2`

func (db *database) Tables(ctx context.Context, schemaPattern string) (all []polling.Table, err error) {
	if !db.usesSchemaPattern {
		schemaPattern = "%"
	}
	condition, args := "table_schema = ?", []any{db.catalog}
	if strings.Contains(db.catalog, "%") {
		condition = "table_schema LIKE ?"
	}
	for _, name := range db.named {
		if schema, table, isQualified := strings.Cut(name, "."); isQualified && schema != db.catalog {
			condition += " OR (table_schema = ? AND table_name = ?)"
			args = append(args, schema, table)
		}
	}
	args = append(args, schemaPattern, jdbc.OffsetsTable)
	rows, err := db.conn.Query(ctx, fmt.Sprintf(tablesSQL, condition), args...)
	for _, row := range rows {
		all = append(all, polling.Table{Schema: row.Text(0), Name: row.Text(1), Type: row.Text(2)})
	}
	return all, err
}

// CheckUnlisted tries the table, which the catalog hides from a user without any right on it.
func (db *database) CheckUnlisted(ctx context.Context, name string) error {
	t := polling.Table{Schema: db.name, Name: unquote(name)}
	if schema, table, isQualified := strings.Cut(t.Name, "."); isQualified {
		t = polling.Table{Schema: schema, Name: table}
	} else if !strings.Contains(db.catalog, "%") {
		t.Schema = db.catalog
	}
	if _, err := db.Describe(ctx, polling.Relation{Table: t}); mysql.IsDenied(err) {
		return connect.Invalid("connection.user", "the table %s is missing, or %v", t, err)
	}
	return nil
}

// Describe runs a statement without rows. Its lock keeps the columns until the transaction ends.
func (db *database) Describe(ctx context.Context, from polling.Relation) ([]polling.Column, error) {
	result, err := db.conn.Stream(ctx, selectAll(from)+" LIMIT 0")
	if err != nil {
		return nil, db.explain(err, from)
	}
	defer result.Close()
	if result.Next() {
		return nil, errors.New("it is not a single SELECT statement")
	}
	if err := result.Err(); err != nil {
		return nil, db.explain(err, from)
	}
	db.described = result.Columns
	key, err := db.findKey(ctx, from)
	columns := make([]polling.Column, len(db.described))
	for i := range columns {
		columns[i] = db.columnOf(&db.described[i])
		columns[i].Index = i
		columns[i].IsKey = slices.Contains(key, i)
	}
	return columns, err
}

// findKey returns the indexes of the primary key's columns, if all are visible and can be bounds.
// The flags of a result do not suffice: a view has those of its tables.
func (db *database) findKey(ctx context.Context, from polling.Relation) (key []int, err error) {
	if from.Query != "" {
		return nil, nil
	}
	const name, prefix = 4, 7
	parts, err := db.conn.Query(ctx, "SHOW KEYS FROM "+tableSQL(from.Table)+" WHERE Key_name = 'PRIMARY'")
	if mysql.IsDenied(err) { // the user has rights only on the columns
		return nil, nil
	}
	for _, part := range parts {
		i := slices.IndexFunc(db.described, func(c mysql.Column) bool { return c.Name == part.Text(name) })
		if i < 0 || part.Text(prefix) != "" || placeholder(&db.described[i]) == "" {
			return nil, nil
		}
		key = append(key, i)
	}
	return key, db.explain(err, from)
}

// explain adds the remedy to the server's refusal of a relation.
func (db *database) explain(err error, from polling.Relation) error {
	switch code := mysql.Code(err); {
	case code == mysql.CodeUnknownTable, code == mysql.CodeUnknownDatabase:
		return fmt.Errorf("%w: %w", polling.ErrNoTable, err)
	case code == mysql.CodeSyntax && db.isQueryMasked: // the server quotes the query
		return errors.New("the masked query or its suffix has a syntax error")
	case code == protocol.ER_DUP_FIELDNAME:
		return fmt.Errorf("two columns have the same name, rename one with AS: %w", err)
	case mysql.IsDenied(err) && from.Query != "":
		return fmt.Errorf("the user lacks a right: GRANT SELECT ON DATABASE.TABLE TO %s: %w", db.account, err)
	case mysql.IsDenied(err):
		return fmt.Errorf("the user lacks a right: GRANT SELECT ON %s TO %s: %w", tableSQL(from.Table), db.account, err)
	}
	return err
}
