package tableread

import (
	"cmp"
	"context"
	"regexp"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/apps/connect/connectors/mysql"
	"github.com/troupe-broker/troupe/apps/connect/tables/tablediff/stored"
	"github.com/troupe-broker/troupe/apps/connect/tables/tablesync"
)

// List implements [stored.Database].
func (r *Reader) List(ctx context.Context) (all stored.Listing, err error) {
	named, err := r.query(ctx, "SELECT table_name, column_name FROM information_schema.columns "+
		"WHERE table_schema = DATABASE() ORDER BY ordinal_position")
	if err != nil {
		return all, err
	}
	columns := map[string][]string{}
	for _, row := range named {
		columns[row.Text(0)] = append(columns[row.Text(0)], row.Text(1))
	}
	rows, err := r.query(ctx, "SHOW FULL TABLES WHERE Table_type IN ('BASE TABLE', 'SYSTEM VERSIONED')")
	working := regexp.MustCompile(
		`^(?:_+(.+?)(?:_\d{14})?_(?:gho|ghc|ghk|del|new|old)|lhm(?:n|a_\d{4}(?:_\d\d){5}_\d{3})_(.+))$`)
	for _, row := range rows {
		match := working.FindStringSubmatch(row.Text(0))
		isOriginal := func(other mysql.Row) bool { return strings.TrimLeft(other.Text(0), "_") == match[1]+match[2] }
		t := stored.Entry{Columns: columns[row.Text(0)],
			Name: tablesync.Name{Product: tablesync.MySQL, Schema: r.server.Database.Text, Table: row.Text(0)}}
		if match != nil && slices.ContainsFunc(rows, isOriginal) {
			t.LeftOutAs = "working tables of online schema changes"
		}
		all.Tables = append(all.Tables, t)
	}
	return all, err
}

func typeOf(declared string) stored.Type {
	var t stored.Type
	switch declared {
	case "tinyint", "smallint", "mediumint", "int", "bigint", "year":
		t.Kind = stored.Integer
	case "binary", "varbinary", "tinyblob", "blob", "mediumblob", "longblob":
		t.Kind = stored.Bytes
	case "date", "datetime", "timestamp":
		t.Kind = stored.Timestamp
	case "geometry", "point", "linestring", "polygon", "multipoint", "multilinestring", "multipolygon",
		"geometrycollection", "geomcollection":
		t.Kind = stored.Geometry
	case "vector":
		t = stored.Type{Kind: stored.Array, Item: &stored.Type{Kind: stored.Float32}}
	default:
		t.Kind = map[string]stored.Kind{"decimal": stored.Decimal, "float": stored.Float32, "double": stored.Float64,
			"bit": stored.Bits, "time": stored.Duration, "json": stored.JSON, "uuid": stored.UUID,
			"inet6": stored.Address}[declared]
	}
	return t
}

// Describe implements [stored.Reader].
func (r *Reader) Describe(ctx context.Context, name stored.Name) (*stored.Table, error) {
	t, err := r.describe(ctx, name)
	if code := mysql.Code(err); code == mysql.CodeUnknownTable || code == mysql.CodeUnknownDatabase {
		return nil, nil
	}
	return t, err
}

func (r *Reader) describe(ctx context.Context, name stored.Name) (*stored.Table, error) {
	// SHOW hides the columns that the user must not read, but this query fails.
	if _, err := r.query(ctx, "SELECT * FROM "+r.quote(name)+" LIMIT 0"); err != nil {
		return nil, err
	}
	rows, err := r.query(ctx, "SHOW FULL COLUMNS FROM "+r.quote(name))
	if err != nil {
		return nil, err
	}
	const extra = 6
	t := &stored.Table{Name: name}
	for _, row := range rows {
		declared := row.Text(1)[:strings.IndexAny(row.Text(1)+" ", "( ")]
		charset, _, _ := strings.Cut(row.Text(2), "_")
		// Other character sets have characters that do not return from Unicode unchanged.
		isPlain := strings.HasPrefix(charset, "utf8") || charset == "latin1" || charset == "ascii"
		t.Columns = append(t.Columns, stored.Column{Name: row.Text(0), Type: typeOf(declared), Declared: declared,
			IsInvisible: strings.Contains(row.Text(extra), "INVISIBLE"),
			IsSearchable: (typeOf(declared).Kind == stored.Integer && declared != "year") ||
				(strings.HasSuffix(declared, "char") && isPlain)})
	}
	t.Key, _, err = r.keyOf(ctx, t)
	return t, err
}

// keyOf returns the primary key, or else a unique index whose columns are never null. isOrdered
// reports whether that index has whole values in ascending order.
func (r *Reader) keyOf(ctx context.Context, t *stored.Table) (key []int, isOrdered bool, err error) {
	const indexName, columnName, direction, prefixLength, nullable = 2, 4, 5, 7, 9
	rows, err := r.query(ctx, "SHOW INDEX FROM "+r.quote(t.Name)+" WHERE Non_unique = 0")
	isOrdered = true
	for _, row := range rows {
		if row.Text(indexName) != rows[0].Text(indexName) { // the server lists the best key first
			break
		}
		place := slices.IndexFunc(t.Columns, func(c stored.Column) bool { return c.Name == row.Text(columnName) })
		if place < 0 || row.Text(nullable) == "YES" {
			return nil, false, nil
		}
		key = append(key, place)
		isOrdered = isOrdered && row.Text(direction) == "A" && row.Text(prefixLength) == ""
	}
	return key, isOrdered, err
}

func (r *Reader) query(ctx context.Context, query string) ([]mysql.Row, error) {
	if err := r.connect(ctx); err != nil {
		return nil, err
	}
	return r.conn.Query(ctx, query)
}

func (r *Reader) quote(name stored.Name) string {
	return mysql.Quote(cmp.Or(name.Schema, r.server.Database.Text), name.Table)
}
