package sink

import (
	"context"
	"fmt"
	"strings"

	"github.com/troupe-broker/troupe/apps/connect/connectors/mysql"
	"github.com/troupe-broker/troupe/apps/connect/database/dbsink"
	"github.com/troupe-broker/troupe/sdk/connect"
)

func (db *database) CheckServer(ctx context.Context) error {
	row, err := db.queryRow(ctx, "SELECT @@read_only")
	if err != nil {
		return connect.Invalid("connection.url", "%v", err)
	}
	if row.Text(0) == "0" || row.Text(0) == "OFF" {
		return nil
	}
	// Some users may write.
	if err := db.run(ctx, "START TRANSACTION READ WRITE", "ROLLBACK"); err != nil {
		return connect.Invalid("connection.url", "the database is read-only: name the primary: %v", err)
	}
	return nil
}

// FindMissingRights has the server prepare statements, which covers roles and wildcards. The
// catalog hides a table from a user without any right on it.
func (db *database) FindMissingRights(ctx context.Context, name dbsink.TableName, creates bool,
	rights ...string) (remedy string, err error) {
	t, err := db.describe(ctx, name)
	if err != nil {
		return "", err
	}
	sql, column := db.quote(name), "c"
	if t != nil {
		column = t.columns[0].sql
	} else if creates {
		rights = append([]string{"CREATE"}, rights...)
	}
	probes := map[string]string{
		"CREATE": "CREATE TABLE IF NOT EXISTS " + sql + " (c int PRIMARY KEY)",
		"SELECT": "SELECT 1 FROM " + sql,
		"INSERT": "INSERT INTO " + sql + " (" + column + ") VALUES (NULL)",
		"UPDATE": "UPDATE " + sql + " SET " + column + " = NULL",
		"DELETE": "DELETE FROM " + sql,
	}
	ctx, cancel := context.WithTimeout(ctx, db.options.Timeout)
	defer cancel()
	var missing []string
	for _, right := range rights {
		switch statement, err := db.conn.Prepare(ctx, probes[right]); {
		case err == nil:
			statement.Close()
		case db.conn.IsClosed():
			return "", err
		case mysql.IsDenied(err) && mysql.Code(err) != mysql.CodeColumnDenied:
			missing = append(missing, right)
		}
	}
	if missing == nil {
		return "", nil
	}
	return "the user lacks a right: " + db.grant(strings.Join(missing, ", "), sql), nil
}

func (db *database) grant(rights, on string) string {
	return "GRANT " + rights + " ON " + on + " TO " + db.account
}

// explainDenied adds a GRANT to an error if the user lacks a right.
func (db *database) explainDenied(err error, rights, on string) error {
	if !mysql.IsDenied(err) {
		return err
	}
	return fmt.Errorf("the user lacks a right: %s: %w", db.grant(rights, on), err)
}

func (db *database) CheckKey(_ context.Context, shared *dbsink.Table, key []string) error {
	t := shared.Columns.(*table)
	if key != nil {
		return t.checkKey(key)
	}
	if len(t.indexes) == 0 && t.needsKeyIndex() {
		return dbsink.ErrNoIndex
	}
	return nil
}
