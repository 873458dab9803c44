package tableread

import (
	"context"
	"slices"

	"github.com/jackc/pgx/v5"

	"github.com/troupe-broker/troupe/apps/connect/connectors/postgres"
	"github.com/troupe-broker/troupe/apps/connect/tables/tablediff/stored"
	"github.com/troupe-broker/troupe/apps/connect/tables/tablesync"
)

// List implements [stored.Database].
func (r *Reader) List(ctx context.Context) (all stored.Listing, err error) {
	t := stored.Entry{Name: tablesync.Name{Product: tablesync.Postgres}}
	err = r.each(ctx, `SELECT nspname, relname, columns, relrowsecurity, CASE WHEN relkind = 'f' THEN 'foreign tables'
				WHEN relkind = 'm' THEN 'materialized views' WHEN relname = 'spatial_ref_sys' THEN 'tables of PostGIS'
				WHEN columns IS NULL THEN 'tables without columns' ELSE '' END
		FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace, LATERAL (
			SELECT array_agg(attname::text ORDER BY attnum) FROM pg_attribute
			WHERE attrelid = c.oid AND attnum > 0 AND NOT attisdropped) a(columns)
		WHERE relkind IN ('r', 'p', 'f', 'm') AND NOT relispartition AND relpersistence <> 't'
			AND nspname NOT IN ('pg_catalog', 'information_schema') ORDER BY 1, 2`, nil,
		[]any{&t.Schema, &t.Table, &t.Columns, &t.HasRowSecurity, &t.LeftOutAs},
		func() { all.Tables = append(all.Tables, t) })
	if err == nil {
		err = r.conn.QueryRow(ctx, "SELECT EXISTS (SELECT FROM pg_largeobject_metadata)").Scan(&all.HasLargeObjects)
	}
	return all, err
}

// columnsSQL follows domains and arrays to their base types.
const columnsSQL = `WITH RECURSIVE types(num, id, depth, arrays) AS (
		SELECT attnum, atttypid, 0, 0 FROM pg_attribute
		WHERE attrelid = to_regclass($1) AND attnum > 0 AND NOT attisdropped
	UNION ALL
		SELECT num, CASE typtype WHEN 'd' THEN typbasetype ELSE typelem END, depth + 1, arrays + (typtype <> 'd')::int
		FROM types JOIN pg_type t ON t.oid = id WHERE typtype = 'd' OR typinput = 'array_in'::regproc)
	SELECT DISTINCT ON (num) attname, CASE typtype WHEN 'b' THEN typname ELSE '' END, arrays, ascii(typdelim::text),
		attgenerated <> ''
	FROM types JOIN pg_type t ON t.oid = id JOIN pg_attribute ON attrelid = to_regclass($1) AND attnum = num
	ORDER BY num, depth DESC`

// keySQL finds the primary key, or else a unique index whose columns are never null. Neither
// covers the rows of tables that inherit from the table.
const keySQL = `SELECT to_regclass($1) IS NOT NULL, (
	SELECT array_agg(attname::text ORDER BY place)
	FROM pg_index CROSS JOIN unnest(indkey::int2[]) WITH ORDINALITY k(num, place)
		JOIN pg_attribute ON attrelid = indrelid AND attnum = num
	WHERE indrelid = to_regclass($1) AND indisunique AND indisvalid AND indpred IS NULL AND indexprs IS NULL
		AND place <= indnkeyatts AND NOT EXISTS (SELECT FROM pg_inherits JOIN pg_class c ON c.oid = inhparent
			WHERE inhparent = indrelid AND relkind = 'r')
	GROUP BY indexrelid, indisprimary HAVING bool_and(` + postgres.NeverNullSQL + `)
	ORDER BY indisprimary DESC, indexrelid LIMIT 1)`

var kinds = map[string]stored.Kind{
	"bpchar": stored.Padded, "uuid": stored.UUID, "bool": stored.Boolean, "int2": stored.Integer,
	"int4": stored.Integer, "int8": stored.Integer, "oid": stored.Integer, "numeric": stored.Decimal,
	"money": stored.Decimal, "float4": stored.Float32, "float8": stored.Float64, "bytea": stored.Bytes,
	"bit": stored.Bits, "varbit": stored.VarBits, "date": stored.Timestamp, "timestamp": stored.Timestamp,
	"timestamptz": stored.Timestamp, "time": stored.Duration, "interval": stored.Duration, "timetz": stored.ZonedTime,
	"json": stored.JSON, "jsonb": stored.JSON, "hstore": stored.JSON, "point": stored.Geometry,
	"geometry": stored.Geometry, "geography": stored.Geometry,
}

// casts make the server print a type in the form of its kind.
var casts = map[string]string{
	"money": "::numeric", "money[]": "::numeric[]", "hstore": "::json", "hstore[]": "::json[]",
}

// searchTypes has the type of a search's values for each type that can be searched.
var searchTypes = map[string]string{
	"int2": "int8", "int4": "int8", "int8": "int8", "uuid": "uuid", "text": "text", "varchar": "text",
}

// Describe implements [stored.Reader].
func (r *Reader) Describe(ctx context.Context, name stored.Name) (*stored.Table, error) {
	t, args := &stored.Table{Name: name}, []any{quote(name)}
	var c stored.Column
	var arrays, delimiter int
	err := r.each(ctx, columnsSQL, args, []any{&c.Name, &c.Declared, &arrays, &delimiter, &c.IsUnsent}, func() {
		c.Type = stored.Type{Kind: kinds[c.Declared]}
		if c.Declared == "vector" || c.Declared == "halfvec" {
			c.Type = stored.Type{Kind: stored.Array, Item: &stored.Type{Kind: stored.Float32}}
		}
		for range arrays {
			c.Type = stored.Type{Kind: stored.Array, Item: new(c.Type), Delimiter: byte(delimiter)}
			c.Declared += "[]"
		}
		c.IsSearchable = searchTypes[c.Declared] != ""
		t.Columns = append(t.Columns, c)
	})
	if err != nil {
		return nil, err
	}
	var exists bool
	var key []string
	if err := r.conn.QueryRow(ctx, keySQL, args...).Scan(&exists, &key); err != nil || !exists {
		return nil, err
	}
	for _, column := range key {
		t.Key = append(t.Key, slices.IndexFunc(t.Columns, func(c stored.Column) bool { return c.Name == column }))
	}
	if slices.Contains(t.Key, -1) {
		return nil, stored.ErrMigrated
	}
	return t, nil
}

func (r *Reader) each(ctx context.Context, query string, args, results []any, visit func()) error {
	if err := r.connect(ctx); err != nil {
		return err
	}
	rows, _ := r.conn.Query(ctx, query, args...) // the rows have the error
	_, err := pgx.ForEachRow(rows, results, func() error {
		visit()
		return nil
	})
	return err
}

func quote(name stored.Name) string {
	if name.Schema == "" {
		return pgx.Identifier{name.Table}.Sanitize()
	}
	return pgx.Identifier{name.Schema, name.Table}.Sanitize()
}
