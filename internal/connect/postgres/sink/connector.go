// Package sink is the part of the sink for databases that knows PostgreSQL. It has no stable API.
//
// A change is a line of COPY's text format. Lines are copied into their table, or into a temporary
// one from which a statement applies them.
package sink

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"unicode/utf8"

	"github.com/troupe-broker/troupe/internal/connect/dbsink"
	"github.com/troupe-broker/troupe/internal/connect/postgres"
	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/sdk/connect"
)

const (
	// nameBytesMax is the length beyond which PostgreSQL would cut a name.
	nameBytesMax = 63
	// columnsMax is PostgreSQL's limit.
	columnsMax = 1600
)

// Connector returns a sink for PostgreSQL alone.
func Connector() *connect.Connector { return dbsink.Connector(Dialect()) }

// Dialect returns PostgreSQL's.
func Dialect() *dbsink.Dialect {
	return &dbsink.Dialect{
		Name:           "PostgreSQL",
		Classes:        []string{"PostgresSink"},
		Schemes:        []string{"postgresql", "postgres"},
		HasSchemas:     true,
		FoldsNames:     true,
		CutNameBytes:   nameBytesMax,
		ColumnsMax:     columnsMax,
		CheckName:      checkName,
		IsSystemSchema: isSystemSchema,
		Locate:         locate,
	}
}

func locate(t *connect.Task) (*dbsink.Server, error) {
	server, err := postgres.ServerOf(t)
	if err != nil {
		return nil, err
	}
	open := func(ctx context.Context, o *dbsink.Options) (dbsink.Database, error) { return dial(ctx, server, o) }
	return &dbsink.Server{Database: server.Database.Text, Dial: open}, nil
}

func quote(name string) string { return dbsink.TableName{Table: name}.String() }

func checkName(name string) error {
	if name == "" || len(name) > nameBytesMax || !utf8.ValidString(name) || strings.ContainsRune(name, 0) {
		return fmt.Errorf("%q is no name for PostgreSQL, which takes 1 to %d bytes of UTF-8", text.Clip(name, 100), nameBytesMax)
	}
	return nil
}

func isSystemSchema(name string) bool {
	return strings.HasPrefix(name, "pg_") || name == "information_schema"
}

func (db *database) CheckServer(ctx context.Context) error {
	switch rows, err := db.query(ctx, "SELECT current_setting('transaction_read_only'), "+
		"has_database_privilege(current_database(), 'TEMPORARY')"); {
	case err != nil:
		return connect.Invalid("connection.url", "%v", err)
	case rows[0][0] == "on":
		return connect.Invalid("connection.url", "the database is read-only: name the primary")
	case rows[0][1] != "t":
		return connect.Invalid("connection.user", "the user may not make temporary tables: GRANT TEMPORARY ON DATABASE")
	}
	return nil
}

func (db *database) CheckRights(ctx context.Context, setting string, name dbsink.TableName, creates bool, rights ...string) error {
	t, err := db.describe(ctx, name)
	if err != nil {
		return connect.Invalid(setting, "%v", err)
	}
	ask := func(remedy, sql string, args ...string) error {
		rows, err := db.query(ctx, sql, args...)
		if err == nil && rows[0][0] != "t" {
			err = errors.New(remedy)
		}
		if err != nil {
			return connect.Invalid("connection.user", "%v", err)
		}
		return nil
	}
	if t == nil && creates {
		return ask(fmt.Sprintf("the user may not create the table %s: GRANT CREATE ON SCHEMA, name a schema "+
			"with currentSchema if the search_path has none, or create the table", name),
			`SELECT coalesce((SELECT has_schema_privilege(oid, 'CREATE') FROM pg_namespace
				WHERE nspname = coalesce(nullif($1, ''), current_schema())),
				$1 <> '' AND has_database_privilege(current_database(), 'CREATE'))`, name.Schema)
	}
	for i := 0; t != nil && err == nil && i < len(rights); i++ {
		err = ask(fmt.Sprintf("the user lacks a right: GRANT %s ON %s", rights[i], t.SQL),
			"SELECT CASE $2::text WHEN 'DELETE' THEN has_table_privilege($1, $2) ELSE has_any_column_privilege($1, $2) END", t.SQL, rights[i])
	}
	return err
}
