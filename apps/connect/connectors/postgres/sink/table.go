package sink

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"

	"github.com/troupe-broker/troupe/apps/connect/connectors/postgres"
	"github.com/troupe-broker/troupe/apps/connect/database/dbsink"
)

// table is a table as the catalog describes it.
type table struct {
	dbsink.Table
	// only is SQL without the tables that inherit from it, unless isTrusted. Partitions belong to it.
	only    string
	columns []*column
	byName  map[string]*column
	// key has the sorted names of the primary key.
	key []string
	// keyName is the name of that constraint.
	keyName string
	// isOrdered is set for a table with triggers or foreign keys, which can see the order of changes
	// to different keys.
	isOrdered    bool
	isReferenced bool
	isView       bool
	// isPlain is set if the table's own row in the catalog rules out any effects.
	isPlain bool
	// isTrusted is [dbsink.Options.TrustsTables].
	isTrusted bool
	// readsValues is set if the settings let the database convert values.
	readsValues bool
	// takesCopy is not set for views, with rules, and under row-level security.
	takesCopy bool

	// stage is the name of the temporary table with the same columns, if there can be one.
	stage string
	// hasConflicts is set once COPY has met an existing key in place of an upsert.
	hasConflicts bool
	// staged counts the rows that the temporary table has got since it was truncated.
	staged int
}

func (t *table) Len() int { return len(t.columns) }

func (t *table) Has(name string) bool { return t.byName[name] != nil }

type column struct {
	name string
	// typeSQL is the type, or the base type of a domain. An array keeps the domain of its items.
	typeSQL string
	// declared is the type with its domain and its collation.
	declared string
	// kind is the name of the base type in pg_type, or that of its items. For an enum and a composite
	// type it is "enum" or "record", since the user's name for it is no guide to its values.
	kind string
	// delimiter separates the items of an array. Zero is a comma.
	delimiter byte
	// matchSQL compares the column in the table t and in the lines s.
	matchSQL string
	// modifier is atttypmod, which has the length, precision or scale. It is -1 without one.
	modifier    int
	isArray     bool
	isGenerated bool
	// isIdentity is set for GENERATED ALWAYS AS IDENTITY, which no update can set.
	isIdentity bool
	// isRequired is set for NOT NULL without a default.
	isRequired bool
	// isChecked is set if there is no default, and a constraint may refuse NULL.
	isChecked bool
	// hasSpellings is set if it keeps different texts for equal values, as "A" and "a".
	hasSpellings bool
	// hasArrayItems is set for an array of a domain over an array, whose items are quoted.
	hasArrayItems bool
}

// describeSQL returns a row for each column, or one for a table without any. It follows domains,
// and an array to its items, until it reaches a base type.
var describeSQL = `SELECT n.nspname, c.relname, c.relhastriggers,
	(c.relhastriggers OR c.relkind = 'p') AND EXISTS (SELECT FROM pg_constraint WHERE confrelid = c.oid),
	c.relkind IN ('r', 'p') AND NOT c.relrowsecurity AND NOT c.relhasrules,
	a.attname, a.attgenerated <> '', a.attidentity = 'a',
	EXISTS (SELECT FROM pg_constraint WHERE conrelid = c.oid AND contype = 'p' AND a.attnum = ANY (conkey)),
	base.typname, base.modifier, base.is_array, base.declared,
	a.attnotnull AND NOT a.atthasdef AND a.attidentity = '',
	c.relkind, (SELECT conname FROM pg_constraint WHERE conrelid = c.oid AND contype = 'p'),
	c.relkind IN ('r', 'p') AND NOT a.atthasdef AND a.attidentity = '' AND (SELECT typdefault IS NULL AND (a.attnotnull OR typtype = 'd'
		OR EXISTS (SELECT FROM pg_constraint WHERE conrelid = c.oid AND contype = 'c' AND a.attnum = ANY (conkey)))
		FROM pg_type WHERE oid = a.atttypid),
	EXISTS (SELECT FROM pg_collation WHERE oid = a.attcollation AND NOT collisdeterministic),
	base.is_array AND (SELECT typcategory = 'A' FROM pg_type WHERE oid = base.oid),
	b.typtype, row_security_active(c.oid), ` + declaredSQL("a.atttypid", "a.atttypmod", "a.attcollation") + `, b.typdelim,
	CASE WHEN b.typtype = 'b' AND NOT base.is_array AND NOT pg_type_is_visible(b.oid)
		THEN b.typnamespace::regnamespace END, b.oid <> a.atttypid AND NOT base.is_array,
	c.relkind = 'r' AND c.relpersistence = 'p'
		AND NOT (c.relhastriggers OR c.relhasrules OR c.relhassubclass OR c.relrowsecurity)
FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace
LEFT JOIN pg_attribute a ON a.attrelid = c.oid AND a.attnum > 0 AND NOT a.attisdropped
LEFT JOIN LATERAL (
	WITH RECURSIVE chain(oid, modifier, is_array, depth) AS (
		SELECT a.atttypid, a.atttypmod, false, 0
		UNION ALL
		SELECT CASE t.typtype WHEN 'd' THEN t.typbasetype ELSE t.typelem END, greatest(modifier, t.typtypmod),
			is_array OR t.typtype <> 'd', depth + 1
		FROM chain JOIN pg_type t USING (oid) WHERE NOT (is_array AND t.typcategory = 'A')
			AND (t.typtype = 'd' OR EXISTS (SELECT FROM pg_type item WHERE item.oid = t.typelem AND item.typarray = t.oid)))
	SELECT chain.*, (SELECT typname FROM pg_type WHERE oid = chain.oid),
		(SELECT format_type(oid, modifier) FROM chain JOIN pg_type USING (oid) WHERE typtype <> 'd' ORDER BY depth LIMIT 1) AS declared
	FROM chain ORDER BY depth DESC LIMIT 1) base ON true
LEFT JOIN pg_type b ON b.oid = base.oid
WHERE c.oid = to_regclass($1) ORDER BY a.attnum`

// describe returns nil if there is no such table.
func (db *database) describe(ctx context.Context, name dbsink.TableName) (*table, error) {
	rows, err := db.query(ctx, describeSQL, name.String())
	if err != nil || len(rows) == 0 {
		return nil, err
	}
	first := rows[0]
	t := &table{isOrdered: first[2] == "t", isReferenced: first[3] == "t", takesCopy: first[4] == "t",
		byName: map[string]*column{}}
	t.Table = dbsink.Table{Name: dbsink.TableName{Schema: first[0], Table: first[1]}, Definition: rows, Columns: t}
	if !db.lacksTemporary {
		db.stages++
		t.stage = fmt.Sprintf("pg_temp.troupe_stage_%d", db.stages)
	}
	t.SQL = t.Name.String()
	t.only = t.SQL
	t.isView = first[14] == "v"
	t.isTrusted = db.options.TrustsTables
	t.readsValues = db.options.IsLenient || db.options.ReadsStrings
	if first[20] == "t" {
		t.Refusal = errors.New(t.explainRowSecurity())
	}
	if first[14] != "p" && !t.isTrusted {
		t.only = "ONLY " + t.SQL
	}
	t.keyName = first[15]
	t.isPlain = first[25] == "t"
	for _, row := range rows {
		if row[5] == "" {
			continue
		}
		c := &column{name: row[5], isGenerated: row[6] == "t", isIdentity: row[7] == "t", kind: row[9], isArray: row[11] == "t", typeSQL: row[12]}
		c.isRequired = row[13] == "t"
		c.isChecked = row[16] == "t"
		c.hasArrayItems = row[18] == "t"
		c.modifier, _ = strconv.Atoi(row[10])
		isCollatedLoosely, isEnum := row[17] == "t", row[19] == "e"
		c.kind = cmp.Or(map[string]string{"e": "enum", "c": "record"}[row[19]], c.kind)
		c.declared = row[21]
		c.delimiter = cmp.Or(row[22], ",")[0]
		c.matchSQL = c.compareSQL(row[23], isEnum && row[24] == "t")
		c.hasSpellings = isCollatedLoosely || !isEnum && postgres.HasSpellings(c.kind, c.modifier >= 0)
		if row[8] == "t" {
			t.key = append(t.key, c.name)
		}
		t.columns = append(t.columns, c)
		t.byName[c.name] = c
	}
	slices.Sort(t.key)
	t.MayLackKey = len(t.key) == 0 && t.takesCopy
	return t, nil
}

func (db *database) hasTable(ctx context.Context, name dbsink.TableName) (bool, error) {
	rows, err := db.query(ctx, "SELECT 1 WHERE to_regclass($1) IS NOT NULL", name.String())
	return len(rows) > 0, err
}

// compareSQL returns the column's matchSQL. hiddenSchema has its type, unless that is in the search
// path. A domain over an enum has no operators of its own.
func (c *column) compareSQL(hiddenSchema string, isEnumDomain bool) string {
	name, operator := quote(c.name), " = "
	if hiddenSchema != "" {
		operator = " OPERATOR(" + hiddenSchema + ".=) "
	}
	if isEnumDomain {
		operator = "::" + c.typeSQL + operator
	}
	return "t." + name + operator + "s." + name
}

func (db *database) describeExisting(ctx context.Context, name dbsink.TableName) (*table, error) {
	t, err := db.describe(ctx, name)
	if err == nil && t == nil {
		err = fmt.Errorf("the table %s is gone", name)
	}
	return t, err
}

// lockDefinitions makes tasks create and extend tables one after the other. The number is "troupe".
const lockDefinitions = "SELECT pg_advisory_xact_lock(x'74726f757065'::bigint)"

// createTable creates a table with its schema, unless they exist. It needs lockDefinitions.
func (db *database) createTable(ctx context.Context, name dbsink.TableName, columns string) error {
	return db.createIn(ctx, name.Schema, "CREATE TABLE IF NOT EXISTS "+name.String()+" ("+columns+")")
}

// createIn runs statements after it has created their schema, unless that exists.
func (db *database) createIn(ctx context.Context, schema, sql string) error {
	rows, err := db.query(ctx, "SELECT 1 FROM pg_namespace WHERE nspname = $1", schema)
	if err != nil {
		return err
	}
	if schema != "" && len(rows) == 0 { // IF NOT EXISTS would need the right to create one
		sql = "CREATE SCHEMA " + quote(schema) + "; " + sql
	}
	_, err = db.exec(ctx, sql)
	return err
}
