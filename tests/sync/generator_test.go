//go:build integration

package sync

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
)

// columnType has a type for PostgreSQL and MySQL, their names in information_schema, and literals.
type columnType struct{ postgres, mysql, kinds, values string }

var columnTypes = []columnType{
	{"int", "int", "int|integer", "0|7|-3|2147483647|120"},
	{"bigint", "bigint", "bigint", "1|9007199254740993|42"},
	{"smallint", "bigint unsigned", "smallint", "0|5|32767"},
	{"boolean", "boolean", "boolean|tinyint", "true|false"},
	{"numeric(12,2)", "decimal(12,2)", "numeric|decimal", "1.50|-0.07|99999.99|3"},
	{"numeric", "decimal(65,30)", "", "1.5|12"},
	{"float8", "double", "double precision|double", "0.1|-2.5e10|0.30000000000000004"},
	{"real", "float", "real|float", "1.5|-0.25|100"},
	{"varchar(40)", "varchar(40)", "character varying|varchar", `'007'|'12'|''|'it''s'|'a\b '|'Grüße 🎭'|'NULL'`},
	{"text", "text", "text", "'5'|'two\nlines'|'tab\t\"'|repeat('long ', 3000)|'__debezium_unavailable_value'"},
	{"date", "date", "date", "'2024-02-29'|'1969-12-31'|'9999-12-31'"},
	{"time", "time(6)", "time without time zone|time", "'00:00:00'|'23:59:59.25'"},
	{"timestamp(3)", "datetime(3)", "timestamp without time zone|datetime", "'2024-03-31 02:30:00.125'|'1960-01-01'"},
	{"timestamptz", "timestamp(6) NULL", "timestamp with time zone|timestamp", "'2025-10-26 01:02:03.000004'"},
	{"jsonb", "json", "jsonb|json|longtext", `'{"a": [1, 2.5, null]}'|'[]'|'"x"'|'null'`},
	{"bytea", "varbinary(20)", "bytea|varbinary", "'abc'|''|'é'"},
	{"uuid", "char(36)", "uuid|char", "'6ba7b810-9dad-11d1-80b4-00c04fd430c8'"},
	{"mood", "enum('sad','ok','glad')", "user-defined|enum", "'sad'|'ok'"},
	{"int[]", "tinytext", "array|tinytext", "'{1,2}'|'{}'|'{3,NULL}'"},
}

// oddValues fit no column of their type in some target.
var oddValues = map[string]string{"numeric": "'NaN'", "double precision": "'Infinity'", "datetime": "'0000-00-00'",
	"time": "'-100:00:00'", "timestamp with time zone": "'infinity'", "tinyint": "2"}

// migrations has what Django, Rails, Alembic and Prisma emit, for PostgreSQL and MySQL. An empty
// second form equals the first. $t and $u are tables, and ~ alters $t. $a and $b are its columns,
// and $c is one of the type $y. $n is a new name, $v a value of $y, and $w stands for some writes.
var migrations = [][2]string{
	{"~ ADD $n $y"}, {"~ ADD $n $y; UPDATE $t SET $n = $v WHERE id % 2 = 0", "~ ADD $n $y FIRST; $w"},
	{"~ ADD $n $y NOT NULL DEFAULT $v; ~ ALTER $n DROP DEFAULT", "~ ADD $n $y DEFAULT ($v)"},
	{"~ ADD $n $y DEFAULT $v; $w; ~ ALTER $n DROP DEFAULT"}, {"~ ADD $n int NOT NULL DEFAULT 7"},
	{"~ ADD $n timestamptz DEFAULT now()", "~ ADD $n datetime(6) NOT NULL DEFAULT CURRENT_TIMESTAMP(6)"},
	{"~ ADD $n uuid DEFAULT gen_random_uuid()", "~ ADD $n $y NOT NULL"},
	{"~ ADD $n bigint GENERATED ALWAYS AS (id * 2) STORED"}, {"~ ADD $n serial", "~ ADD $n bigint AS (id + 1)"},
	{"~ DROP COLUMN $a"}, {"~ DROP COLUMN $a; ~ ADD $a $y"}, {"~ DROP COLUMN $c, ADD $c $y"},
	{"~ RENAME COLUMN $a TO $n"},
	{"~ RENAME $a TO $n; ~ RENAME $b TO $a; ~ RENAME $n TO $b", "~ RENAME COLUMN $a TO $b, RENAME COLUMN $b TO $a"},
	{"~ ADD $n $y; UPDATE $t SET $n = $v; ~ DROP COLUMN $a; ~ RENAME COLUMN $n TO $a"},
	{"~ ALTER $a TYPE text", "~ MODIFY $a text"}, {"~ ALTER id TYPE bigint", "~ MODIFY id bigint NOT NULL"},
	{"~ ALTER $a TYPE $y USING $v", "UPDATE $t SET $a = NULL; ~ MODIFY $a $y"},
	{"~ ALTER $c TYPE $y USING $v", "~ MODIFY $c $y AFTER id"},
	{"~ ALTER label TYPE varchar(200)", "~ MODIFY label varchar(200)"},
	{"~ ALTER price TYPE numeric(12,0)", "~ MODIFY price decimal(12,0)"},
	{"~ ALTER price TYPE numeric(16,4)", "~ CHANGE price $n decimal(16,4)"},
	{"UPDATE $t SET $c = $v WHERE $c IS NULL; ~ ALTER $c SET NOT NULL", "UPDATE $t SET $c = $v; ~ MODIFY $c $y NOT NULL"},
	{"CREATE INDEX $n ON $t (id, label)"}, {"VACUUM FULL $t", "OPTIMIZE TABLE $t"},
	{"COMMENT ON TABLE $t IS 'x'", "~ CONVERT TO CHARACTER SET utf8mb4 COLLATE utf8mb4_bin"},
	{"TRUNCATE $t"}, {"~ RENAME TO $n"}, {"DROP TABLE $t"},
	{"~ RENAME TO $n; ALTER TABLE $u RENAME TO $t; ALTER TABLE $n RENAME TO $u",
		"RENAME TABLE $t TO $n, $u TO $t, $n TO $u"},
	{"DROP TABLE $t; CREATE TABLE $t (id int PRIMARY KEY, $n $y); $w"},
	{"CREATE TABLE $n AS SELECT * FROM $t WHERE id % 3 > 0; DROP TABLE $t; ALTER TABLE $n RENAME TO $t; " +
		"~ ADD PRIMARY KEY (id)", "CREATE TABLE _$t_gho LIKE $t; INSERT INTO _$t_gho SELECT * FROM $t; " +
		"ALTER TABLE _$t_gho ADD $n int DEFAULT 1; RENAME TABLE $t TO _$t_del, _$t_gho TO $t; DROP TABLE _$t_del"},
	{"~ DROP CONSTRAINT $t_pkey; UPDATE $t SET id = id + 5000; ~ ADD PRIMARY KEY (id)",
		"~ DROP PRIMARY KEY; UPDATE $t SET id = id + 5000; ~ ADD PRIMARY KEY (id)"},
	{"~ DROP CONSTRAINT $t_pkey, ADD $n int DEFAULT 1, ADD PRIMARY KEY ($n, id)",
		"~ DROP PRIMARY KEY, ADD $n int DEFAULT 1, ADD PRIMARY KEY ($n, id)"},
	{"~ DROP CONSTRAINT $t_pkey", "~ DROP PRIMARY KEY"},
	{"ALTER TYPE mood ADD VALUE '$n'", "~ MODIFY state enum('sad','ok','glad','$n')"},
	{"UPDATE $t SET state = 'glad'; ALTER TYPE mood RENAME VALUE 'glad' TO '$n'",
		"~ MODIFY state enum('glad','OK','sad')"},
	{"CREATE TYPE $n AS ENUM ('ok', 'sad', 'glad'); ~ ALTER state TYPE $n USING state::text::$n", "~ ENGINE = InnoDB"},
	{"CREATE TABLE $n (id int PRIMARY KEY, parent int, FOREIGN KEY (parent) REFERENCES $t (id) " +
		"ON DELETE CASCADE ON UPDATE CASCADE); INSERT INTO $n SELECT id, id FROM $t"},
	{"CREATE TABLE $n (id int, tag int); INSERT INTO $n VALUES (1, 1), (1, 1), (2, NULL)"},
	{"DROP TABLE events_old", "ALTER TABLE events DROP PARTITION old"},
	{"TRUNCATE events_new", "ALTER TABLE events TRUNCATE PARTITION new"},
}

const rounds = 3

// changeTime is a column that the database sets at each write.
const changeTime = "updated_at"

// generator writes a script while it runs it. It reads the tables from the database, and leaves out
// the statements that the database refuses.
type generator struct {
	t      *testing.T
	random *rand.Rand
	db     *database
	script []string
	count  int
	// around is what the seed has drawn around its tables.
	around surrounding
	// types, migrations and the names of the first columns are what it draws from.
	types      []columnType
	migrations [][2]string
	names      []string
	// odd has literals for some kinds of columns, which are oddShare of 150 values.
	odd      map[string]string
	oddShare int
	// isInTransaction is set while statements need savepoints.
	isInTransaction bool
}

func pick[T any](g *generator, from []T) T { return from[g.random.IntN(len(from))] }

func (g *generator) either(postgres, mysql string) string {
	if g.db.isPostgres() || mysql == "" {
		return postgres
	}
	return mysql
}

func (g *generator) try(sql string) bool {
	if g.isInTransaction {
		g.db.run(g.t, "SAVEPOINT step")
	}
	_, err := g.db.query(sql)
	if err == nil {
		g.script = append(g.script, sql)
	} else if g.isInTransaction {
		g.db.run(g.t, "ROLLBACK TO step")
	}
	return err == nil
}

func (g *generator) newName() string {
	g.count++
	return fmt.Sprint("n", g.count)
}

func newGenerator(t *testing.T, db *database, seed uint64, around surrounding) *generator {
	return &generator{t: t, random: rand.New(rand.NewPCG(seed, 0)), db: db, around: around,
		types: slices.Concat(columnTypes, around.types), migrations: slices.Concat(migrations, around.migrations),
		names: []string{"order", "Created At", "größe"}, odd: oddValues, oddShare: 1}
}

// generate returns the script of a seed. db is an empty database.
func generate(t *testing.T, db *database, seed uint64, around surrounding) []string {
	g := newGenerator(t, db, seed, around)
	g.createTables()
	g.script = append(g.script, stepStart)
	for round := range rounds {
		g.add(around.rounds[round])
		for range 2 + g.random.IntN(2) {
			g.write(pick(g, g.tables()))
			g.script = append(g.script, pick(g, []string{stepPause, stepPause, stepKillSource, stepKillSinks,
				stepStopSource, stepStopSinks}))
			for !g.migrate() {
			}
			g.script = append(g.script, pick(g, []string{stepPause, stepStart}))
		}
		for _, of := range g.tables() {
			if g.random.IntN(3) > 0 {
				g.write(of)
			}
		}
		g.add(around.beforeCompare[round])
		g.script = append(g.script, stepCompare)
		// PostgreSQL refuses these if a sync has left a table with an unfit replica identity.
		for _, of := range listTables(t, db) {
			first := quote(of.columns[0].name)
			g.try("UPDATE " + of.name + " SET " + first + " = " + first + " WHERE false")
			g.try("DELETE FROM " + of.name + " WHERE false")
		}
	}
	return g.script
}

// tables returns the tables that get random writes and migrations.
func (g *generator) tables() []table {
	return slices.DeleteFunc(listTables(g.t, g.db), func(of table) bool { return strings.HasPrefix(of.name, "fixed_") })
}

// add appends steps, and the statements that the database takes.
func (g *generator) add(steps []string) {
	for _, step := range steps {
		if strings.HasPrefix(step, "--") {
			g.script = append(g.script, step)
		} else if !g.try(step) {
			g.t.Logf("left out: %.200s", step)
		}
	}
}

func (g *generator) createTables() {
	g.try("CREATE TYPE mood AS ENUM ('sad', 'ok', 'glad')")
	g.add(g.around.beforeTables)
	for range 2 {
		columns := "id int PRIMARY KEY, label varchar(40), price decimal(12,2), state " +
			g.either("mood", "enum('sad','ok','glad')")
		for _, name := range g.names {
			y := pick(g, g.types)
			columns += ", " + quote(name) + " " + g.either(y.postgres, y.mysql)
		}
		g.try("CREATE TABLE " + g.newName() + " (" + columns + ")")
	}
	if g.random.IntN(3) == 0 {
		g.try("CREATE TABLE events (id int PRIMARY KEY, label varchar(40)) PARTITION BY RANGE (id) " +
			g.either("", "(PARTITION old VALUES LESS THAN (9), PARTITION new VALUES LESS THAN MAXVALUE)"))
		g.try("CREATE TABLE events_old PARTITION OF events FOR VALUES FROM (0) TO (9)")
		g.try("CREATE TABLE events_new PARTITION OF events DEFAULT")
	}
	g.add(g.around.afterTables)
	for _, of := range g.tables() {
		for range 12 {
			g.insert(of)
		}
	}
}

func typeOf(c column) columnType {
	at := slices.IndexFunc(columnTypes, func(y columnType) bool {
		return slices.Contains(strings.Split(y.kinds, "|"), c.kind)
	})
	return columnTypes[max(at, 0)]
}

func (g *generator) value(c column) string {
	switch n := g.random.IntN(150); {
	case c.isGenerated || c.name == changeTime:
		return "DEFAULT"
	case c.name == "id":
		g.count++
		return fmt.Sprint(g.count)
	case n < g.oddShare && g.odd[c.kind] != "":
		odd := strings.Split(g.odd[c.kind], "|")
		return odd[g.count%len(odd)]
	case n < 20:
		return "NULL"
	case n < 50 && c.kind == "text" && g.db.isPostgres(): // it is stored out of line
		return "(SELECT string_agg(md5(i::text), '') FROM generate_series(1, 200) i)"
	}
	return pick(g, strings.Split(typeOf(c).values, "|"))
}

func (g *generator) insert(into table) {
	var names, values []string
	for _, c := range into.columns {
		names = append(names, quote(c.name))
		values = append(values, g.value(c))
	}
	g.try(fmt.Sprintf("INSERT INTO %s (%s) VALUES (%s)", into.name,
		strings.Join(names, ", "), strings.Join(values, ", ")))
}

func (g *generator) write(to table) {
	for range 6 {
		c, some := pick(g, to.columns), fmt.Sprint(" WHERE id % 9 = ", g.random.IntN(9))
		switch n := g.random.IntN(7); {
		case n < 3:
			g.insert(to)
		case n == 3:
			g.try("DELETE FROM " + to.name + some)
		case c.name == "id":
			g.try("UPDATE " + to.name + " SET id = id + 1000" + some)
		default:
			g.try("UPDATE " + to.name + " SET " + quote(c.name) + " = " + g.value(c) + some)
		}
	}
}

// migrate reports whether the database has taken the first statement of a migration.
func (g *generator) migrate() (hasBegun bool) {
	tables, m, y := g.tables(), pick(g, g.migrations), pick(g, g.types)
	of, text := pick(g, tables), g.either(m[0], m[1])
	a, b := pick(g, of.columns), pick(g, of.columns)
	if a.name == changeTime || b.name == changeTime {
		return false
	}
	if a.name == "id" || b.name == "id" || (len(tables) == 1 && text == "DROP TABLE $t") {
		return len(tables) == 1 && len(of.columns) == 1
	}
	if strings.Contains(text, "$c") {
		y = typeOf(a)
	}
	text = strings.NewReplacer("~", "ALTER TABLE "+of.name, "$t", of.name, "$u", pick(g, tables).name,
		"$a", quote(a.name), "$b", quote(b.name), "$c", quote(a.name), "$n", g.newName(),
		"$y", g.either(y.postgres, y.mysql), "$v", pick(g, strings.Split(y.values, "|"))).Replace(text)
	if g.db.isPostgres() && g.random.IntN(2) == 0 {
		g.isInTransaction = g.try("BEGIN")
		text += "; $w"
	}
	for sql := range strings.SplitSeq(text, "; ") {
		if sql == "$w" {
			g.writeTo(of.name)
		} else if !g.try(sql) {
			break
		}
		hasBegun = true
	}
	if g.isInTransaction {
		g.isInTransaction = !g.try("COMMIT")
	}
	return hasBegun
}

func (g *generator) writeTo(name string) {
	for _, of := range listTables(g.t, g.db) {
		if of.name == name {
			g.write(of)
		}
	}
}
