package sink

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/apps/connect/database/dbsink"
	"github.com/troupe-broker/troupe/sdk/connect"
)

func (db *database) CheckServer(ctx context.Context) error {
	switch rows, err := db.query(ctx, "SHOW transaction_read_only"); {
	case err != nil:
		return connect.Invalid("connection.url", "%v", err)
	case rows[0][0] == "on":
		return connect.Invalid("connection.url", "the database is read-only: name the primary")
	}
	return nil
}

func (db *database) FindMissingRights(ctx context.Context, name dbsink.TableName, creates bool,
	rights ...string) (remedy string, err error) {
	t, err := db.describe(ctx, name)
	if err != nil || (t == nil && !creates) {
		return "", err
	}
	if t == nil {
		rows, err := db.query(ctx, `SELECT coalesce((SELECT has_schema_privilege(oid, 'CREATE') FROM pg_namespace
			WHERE nspname = coalesce(nullif($1, ''), current_schema())),
			$1 <> '' AND has_database_privilege(current_database(), 'CREATE'))`, name.Schema)
		if err != nil || rows[0][0] == "t" {
			return "", err
		}
		return fmt.Sprintf("the user may not create the table %s: GRANT CREATE ON SCHEMA, name a schema "+
			"with currentSchema if the search_path has none, or create the table", name), nil
	}
	rows, err := db.query(ctx, `SELECT string_agg(r, ', ') FROM unnest(string_to_array($2, ',')) r
		WHERE NOT CASE r WHEN 'DELETE' THEN has_table_privilege($1, r) ELSE has_any_column_privilege($1, r) END`,
		t.SQL, strings.Join(rights, ","))
	if err != nil || rows[0][0] == "" {
		return "", err
	}
	return fmt.Sprintf("the user lacks a right: GRANT %s ON %s TO %s", rows[0][0], t.SQL, quote(db.user)), nil
}

func (db *database) CheckKey(ctx context.Context, t *dbsink.Table, key []string) error {
	rows, err := db.query(ctx, `SELECT (SELECT json_agg(attname) FROM pg_attribute
		WHERE attrelid = indrelid AND attnum = ANY ((indkey::int2[])[:indnkeyatts - 1])) FROM pg_index
		WHERE indrelid = to_regclass($1) AND indisunique AND indimmediate AND indpred IS NULL AND indexprs IS NULL`, t.SQL)
	if err != nil || t.Columns.(*table).isView {
		return err
	}
	for _, row := range rows {
		var columns []string
		if err := json.Unmarshal([]byte(row[0]), &columns); err != nil {
			return err
		}
		slices.Sort(columns)
		if key == nil || slices.Equal(columns, slices.Sorted(slices.Values(key))) {
			return nil
		}
	}
	return fmt.Errorf("%w, without DEFERRABLE", dbsink.ErrNoIndex)
}
