package sink

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/apps/connect/connectors/mysql"
	"github.com/troupe-broker/troupe/apps/connect/database/dbsink"
)

const primaryIndex = "PRIMARY"

// table is a table as the catalog describes it.
type table struct {
	dbsink.Table
	columns []*column
	// byName has the columns by their names in lower case.
	byName map[string]*column
	// indexes are the unique ones.
	indexes map[string]*index
	isView  bool
	// lacksRollback is set for an engine without transactions.
	lacksRollback bool
	// isOrdered is set if triggers or foreign keys can see the order of changes to different keys.
	isOrdered bool
	// isTrusted is [dbsink.Options.TrustsTables].
	isTrusted bool
	// changesDoubles is copied from the database.
	changesDoubles bool
}

type index struct {
	// columns has nil for an expression.
	columns   []*column
	hasPrefix bool
}

type column struct {
	// sql is name with quotes.
	name, sql string
	// typeSQL is the whole type, and kind its first word.
	typeSQL, kind string
	family        family
	collation     string
	// length is that of text or bytes, and precision the number of digits or bits.
	length, precision int
	// scale is the number of digits after the point, also of seconds, or -1.
	scale       int
	isUnsigned  bool
	isGenerated bool
	// isRequired is set for NOT NULL without a default.
	isRequired bool
	// fillsNull is set for a TIMESTAMP NOT NULL, in which a server can store its time for a null.
	fillsNull bool
	// isServersKey is set for the invisible primary key that MySQL can give a table without a key.
	isServersKey bool
}

// family is a group of types that take the same literals.
type family uint8

const (
	textFamily family = iota
	exactFamily
	floatFamily
	bitFamily
	timeFamily
	bytesFamily
	spatialFamily
)

func familyOf(kind string) family {
	switch kind {
	case "tinyint", "smallint", "mediumint", "int", "bigint", "decimal", "year":
		return exactFamily
	case "float", "double":
		return floatFamily
	case "bit":
		return bitFamily
	case "date", "time", "datetime", "timestamp":
		return timeFamily
	case "binary", "varbinary", "tinyblob", "blob", "mediumblob", "longblob", "vector":
		return bytesFamily
	case "geometry", "point", "linestring", "polygon", "multipoint", "multilinestring", "multipolygon",
		"geometrycollection", "geomcollection":
		return spatialFamily
	}
	return textFamily
}

// equatesTexts reports whether the collation takes different texts for equal, as "A" and "a ".
func (c *column) equatesTexts() bool {
	isExact := strings.HasSuffix(c.collation, "_0900_bin") || strings.HasSuffix(c.collation, "_nopad_bin")
	return c.collation != "" && !isExact && c.kind != "enum" && c.kind != "set"
}

func (db *database) Describe(ctx context.Context, name dbsink.TableName) (*dbsink.Table, error) {
	t, err := db.describe(ctx, name)
	if err != nil || t == nil {
		return nil, err
	}
	return &t.Table, db.loadEffects(ctx, t)
}

func (db *database) Forget(_ context.Context, t *dbsink.Table) error {
	delete(db.effects, t.Name)
	return nil
}

// describe returns nil if there is no such table.
func (db *database) describe(ctx context.Context, name dbsink.TableName) (*table, error) {
	name = db.qualify(name)
	if name.Schema == "" {
		return nil, fmt.Errorf("the table %s has no database: end connection.url with /DATABASE, or write DATABASE.TABLE", name)
	}
	t := &table{byName: map[string]*column{}, indexes: map[string]*index{}, isTrusted: db.options.TrustsTables,
		changesDoubles: db.changesDoubles}
	var found [3][]mysql.Row
	for i, format := range []string{
		`SELECT table_schema, table_name, table_type, (SELECT transactions FROM information_schema.engines e
			WHERE e.engine = t.engine) FROM information_schema.tables t WHERE %s`,
		`SELECT column_name, column_type, data_type, collation_name, character_maximum_length, numeric_precision,
			coalesce(numeric_scale, datetime_precision), generation_expression <> '',
			is_nullable = 'NO' AND column_default IS NULL AND instr(extra, 'auto_increment') = 0,
			column_name = 'my_row_id' AND instr(extra, 'auto_increment') AND instr(extra, 'INVISIBLE'),
			is_nullable = 'NO' AND data_type = 'timestamp'
			FROM information_schema.columns WHERE %s ORDER BY ordinal_position`,
		`SELECT index_name, column_name, sub_part FROM information_schema.statistics
			WHERE %s AND non_unique = 0 ORDER BY index_name, seq_in_index`,
	} {
		rows, err := db.queryCatalog(ctx, fmt.Sprintf(format, isTable(name)))
		if err != nil || (len(rows) == 0 && i < 2) {
			return nil, err
		}
		found[i] = rows
		t.addDefinition(rows)
	}
	first := found[0][0]
	t.Name = dbsink.TableName{Schema: first.Text(0), Table: first.Text(1)}
	t.SQL = db.quote(t.Name)
	t.Columns = t
	t.isView = first.Text(2) == "VIEW"
	t.lacksRollback = !t.isView && first.Text(3) != "YES"
	for _, row := range found[1] {
		t.addColumn(row)
	}
	for _, row := range found[2] {
		x := cmp.Or(t.indexes[row.Text(0)], &index{})
		x.columns = append(x.columns, t.column(row.Text(1)))
		x.hasPrefix = x.hasPrefix || row.Text(2) != ""
		t.indexes[row.Text(0)] = x
	}
	t.MayLackKey = t.indexes[primaryIndex] == nil && t.needsKeyIndex()
	return t, nil
}

// isTable returns the condition for a table's rows in information_schema.
func isTable(name dbsink.TableName) string {
	return "table_schema = " + literal(name.Schema) + " AND table_name = " + literal(name.Table)
}

func (t *table) addDefinition(rows []mysql.Row) {
	t.Definition = append(t.Definition, textsOf(rows)...)
}

func textsOf(rows []mysql.Row) (all [][]string) {
	for _, row := range rows {
		texts := make([]string, len(row))
		for i := range row {
			texts[i] = row.Text(i)
		}
		all = append(all, texts)
	}
	return all
}

func (t *table) addColumn(row mysql.Row) {
	c := &column{name: row.Text(0), sql: mysql.Quote(row.Text(0)), typeSQL: row.Text(1), kind: row.Text(2),
		family: familyOf(row.Text(2)), collation: row.Text(3), length: int(row.Int(4)), precision: int(row.Int(5)),
		scale: int(row.Int(6)), isGenerated: row.Int(7) == 1}
	c.isUnsigned = strings.Contains(c.typeSQL, " unsigned")
	c.isRequired = row.Int(8) == 1 && !c.isGenerated
	c.isServersKey = row.Int(9) == 1
	c.fillsNull = row.Int(10) == 1
	if c.family == floatFamily && row.Text(6) == "" {
		c.scale = -1
	}
	t.columns = append(t.columns, c)
	t.byName[strings.ToLower(c.name)] = c
}

func (t *table) column(name string) *column { return t.byName[strings.ToLower(name)] }

func (t *table) Len() int { return len(t.columns) }

func (t *table) Has(name string) bool { return t.column(name) != nil }

func (t *table) HasPrimaryKey(r *dbsink.Row) bool { return t.isOn(t.indexes[primaryIndex], keyOf(r)) }

func keyOf(r *dbsink.Row) []string {
	names := make([]string, r.Keys)
	for i := range names {
		names[i] = r.Fields[i].Name
	}
	return names
}

// isOn reports whether an index has just the columns of a key.
func (t *table) isOn(x *index, key []string) bool {
	return x != nil && len(x.columns) == len(key) && !slices.ContainsFunc(key, func(name string) bool {
		return !t.Has(name) || !slices.Contains(x.columns, t.column(name))
	})
}

// needsKeyIndex reports whether an upsert is refused without a unique index, where it would insert.
func (t *table) needsKeyIndex() bool { return !t.isTrusted && !t.isView }

// checkKey returns an error unless the table takes upserts by a key.
func (t *table) checkKey(key []string) error {
	for _, x := range t.indexes {
		if t.isOn(x, key) {
			return nil
		}
	}
	if !t.needsKeyIndex() {
		return nil
	}
	return fmt.Errorf("%w: run %s", dbsink.ErrNoIndex, t.newKeySQL(key))
}

func (t *table) CheckKeyColumns(r *dbsink.Row) error {
	isMissing := func(name string) bool { return !t.Has(name) }
	if t.indexes[primaryIndex] == nil || r.Op == dbsink.OpInsert || !slices.ContainsFunc(keyOf(r), isMissing) {
		return nil
	}
	return fmt.Errorf("the records' key is not the table's primary key: if the source has renamed a column, do the same; "+
		"if it has a new key, add and fill its columns as they are there, and run %s", t.newKeySQL(keyOf(r)))
}

func (t *table) newKeySQL(key []string) string {
	if t.indexes[primaryIndex] != nil {
		return "ALTER TABLE " + t.SQL + " DROP PRIMARY KEY, ADD " + primaryKey(key)
	}
	return "ALTER TABLE " + t.SQL + " ADD " + primaryKey(key)
}

func primaryKey(names []string) string {
	quoted := make([]string, len(names))
	for i, name := range names {
		quoted[i] = mysql.Quote(name)
	}
	return "PRIMARY KEY (" + strings.Join(quoted, ", ") + ")"
}
