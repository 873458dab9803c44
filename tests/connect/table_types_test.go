//go:build integration

package connect

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/tests/broker"
	"github.com/troupe-broker/troupe/tests/servers"
	"github.com/troupe-broker/troupe/tests/wait"
)

// TestSyncCommandTypes checks that a copy between PostgreSQL servers answers as its source does.
func TestSyncCommandTypes(t *testing.T) {
	t.Parallel()
	server, newest := servers.StartPostgres(t), servers.StartPostgres18(t)
	for name, test := range map[string]func(*syncUser){"kept": testTypesAreKept, "migrated": testTypesFollowMigrations,
		"lacking": testLackingTypesAreNamed, "prepared": testPreparedTablesKeepTypes, "wide": testWideTypesAreKept,
		"masked": testMaskedColumnsAreWide} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test(newSyncUser(t, server, name))
		})
	}
	t.Run("kept in 18", func(t *testing.T) {
		t.Parallel()
		testTypesAreKept(newSyncUser(t, newest, "kept"))
	})
}

func typesOf(table string) string {
	return `SET search_path = ''; SELECT attname, format_type(atttypid, atttypmod), attcollation::regcollation
		FROM pg_attribute WHERE attrelid = to_regclass('public.` + table + `') AND attnum > 0 AND NOT attisdropped ORDER BY 1`
}

// awaitSame waits until the target answers some queries as the source does.
func (u *syncUser) awaitSame(queries ...string) {
	u.Helper()
	for _, query := range queries {
		wait.Equal(u.T, patience, u.inSource(query), func() string {
			return u.inTarget("\\set ON_ERROR_STOP 0\n" + query) // a column may be missing at first
		})
	}
}

func (u *syncUser) syncUntilIdle(code int, pattern string, flags ...string) string {
	u.Helper()
	return u.expect(code, pattern, u.sync(append(flags, "--until-idle", "1s")...)...)
}

func (u *syncUser) diff(code int, pattern string, flags ...string) {
	u.Helper()
	u.expect(code, pattern, append([]string{"table", "diff", u.source, u.target, "--wait", "0"}, flags...)...)
}

func testTypesAreKept(u *syncUser) {
	u.inSource(`CREATE SCHEMA more; CREATE EXTENSION citext; CREATE EXTENSION hstore; CREATE EXTENSION seg;
		CREATE EXTENSION ltree SCHEMA more; CREATE TYPE timeframe AS ENUM ('today', 'it''s \ late', 'ago');
		CREATE DOMAIN more."Code" AS char(4) COLLATE "C" NOT NULL; CREATE DOMAIN frame AS timeframe;
		CREATE DOMAIN list AS varchar(3)[]; CREATE TYPE pair AS ("a ""b" timeframe[], c citext, d numeric(4, 1));
		CREATE TYPE hours AS RANGE (subtype = time);
		CREATE COLLATION loose (provider = icu, locale = 'und-u-ks-level2', deterministic = false);
		CREATE TABLE kinds (mail citext, frame frame, path more.ltree, PRIMARY KEY (mail, frame, path), a char(6),
			b varchar(5), c timeframe, d timeframe[], e more."Code", f list, g pair, h pair[], i hours, j hstore, k seg,
			l text COLLATE loose, m text COLLATE "de-x-icu", n numeric(6, 2), o money, p bit(3), q varbit(9), r bit,
			s time(1), t timestamptz(0), u interval day to second(2), v inet, w oid, x name, y "char", z xml,
			aa box[], ab polygon, ac pg_lsn, ad tsquery, ae int4multirange, af char(2)[], ag timetz, ah hstore[],
			ai interval year, aj bpchar, ak jsonpath, al money[], am point, an timestamp(3)[], ao bit(2)[], ap tid);
		INSERT INTO kinds VALUES ('Ann@x', 'ago', 'a.b', 'French', 'abc  ', 'today', '{ago,NULL}', 'x', '{a,"b,"}',
			'("{today}",Tea,1.5)', '{"(,a,)",NULL}', '[08:00,09:00)', 'a=>1, b=>NULL', '1 .. 2', 'Tea', 'ä', 'NaN', -1.5,
			'010', '001', '1', '24:00', 'infinity', '3 days 04:05:06.78', '10.0.0.1/8', 4000000000, 'n', 'c', '<a/>b',
			'{(1,1),(0,0);(2,2),(1,1)}', '((0,0),(1,1),(1,0))', '1/2', 'a & b', '{[1,3)}', '{{a},{b}}', '01:00+02',
			'{a=>1}', '2 years', 'a ', '$.a', '{1.25}', '(1,2)', '{2024-01-01 01:02:03.456}', '{01}', '(0,1)');
		INSERT INTO kinds (mail, frame, path, c, e) VALUES ('bob', 'today', 'c', 'ago', ''), ('cy', 'ago', 'c', NULL, '')`)
	const rows = "SELECT k FROM (SELECT * FROM kinds ORDER BY c, mail) k"
	p := u.start()
	u.awaitSame(typesOf("kinds"), rows,
		"SELECT count(*) FROM kinds WHERE mail = 'ANN@X' AND a = 'French' AND l = 'TEA' AND m < 'b' AND (g).c = 'tea'")
	u.inSource("UPDATE kinds SET mail = upper(mail), o = 7; DELETE FROM kinds WHERE mail = 'bob'")
	u.awaitSame(rows)
	u.inSource("ALTER TABLE kinds ADD serial serial") // the new generation has other columns
	u.awaitSame(typesOf("kinds"), rows)
	u.diff(0, "2 equal")
	if strings.Contains(p.output(), "stored as") {
		u.Error(p.output())
	}
}

func testTypesFollowMigrations(u *syncUser) {
	u.inSource(`CREATE TYPE size AS ENUM ('s', 'l'); CREATE TYPE pair AS (a int); CREATE TABLE boxes AS SELECT 's'::size;
		ALTER TABLE orders ALTER item TYPE varchar(3), ADD size size DEFAULT 'l', ADD pair pair DEFAULT '(1)'`)
	const rows = "SELECT id, item, size, pair FROM orders WHERE id > 0 ORDER BY size, id"
	p := u.start()
	u.inTarget("INSERT INTO orders (id) VALUES (0)") // it stays as long as the table is not read again
	u.inSource("ALTER TYPE size ADD VALUE 'm' BEFORE 'l'")
	u.awaitSame("SELECT enum_range(NULL::size)")
	u.inSource(`INSERT INTO orders VALUES (2, 'a', 'm');
		ALTER TABLE orders ALTER item TYPE varchar(9); INSERT INTO orders VALUES (3, 'lemonade', 's');
		CREATE TYPE color AS ENUM ('red'); ALTER TABLE orders ADD color color DEFAULT 'red'`)
	u.awaitSame(typesOf("orders"), rows, "SELECT count(color) FROM orders WHERE id > 0")
	if u.inTarget("SELECT count(*) FROM orders WHERE id = 0") != "1" {
		u.Error("orders was read again")
	}
	u.inSource("ALTER TYPE color ADD VALUE 'blue' BEFORE 'red'; UPDATE orders SET color = 'blue' WHERE id = 3")
	u.awaitSame("SELECT id, color FROM orders WHERE id > 0 ORDER BY color, id", typesOf("orders"))
	u.inSource(`ALTER TYPE size RENAME VALUE 'm' TO 'medium'`)
	u.awaitSame(rows)
	u.inSource(`BEGIN; ALTER TYPE size RENAME TO old; CREATE TYPE size AS ENUM ('l', 'medium', 's');
		ALTER TABLE orders ALTER size DROP DEFAULT, ALTER size TYPE size USING size::text::size;
		ALTER TABLE boxes ALTER size TYPE size USING size::text::size; DROP TYPE old;
		ALTER TYPE pair ADD ATTRIBUTE b text; COMMIT`)
	u.awaitSame(rows, typesOf("orders"), "SELECT id FROM orders JOIN boxes USING (size)")

	u.inTarget("CREATE VIEW items AS SELECT item FROM orders")
	u.inSource("ALTER TABLE orders ALTER item TYPE varchar(20)")
	wait.Equal(u.T, patience, "", func() string { return lacks(p.output(), "DROP VIEW items") })
	u.inTarget("DROP VIEW items")
	u.awaitSame(typesOf("orders"))
}

func testLackingTypesAreNamed(u *syncUser) {
	u.inSource(`CREATE EXTENSION citext; CREATE TYPE size AS ENUM ('s', 'l'); CREATE DOMAIN code AS char(3);
		CREATE DOMAIN amount AS int; CREATE TABLE things (id int PRIMARY KEY, mail citext, size size, code code,
			first orders, amount amount); INSERT INTO things VALUES (1, 'A', 's', 'x', '(1,tea)', -1)`)
	u.inTarget(`CREATE ROLE reporter LOGIN; GRANT CREATE ON SCHEMA public TO reporter;
		CREATE TYPE size AS ENUM ('l', 's'); CREATE DOMAIN code AS int; CREATE DOMAIN amount AS int CHECK (VALUE > 0)`)
	u.target = strings.Replace(u.target, "//postgres", "//reporter", 1)
	u.syncUntilIdle(0, `public.things is following: stored as character\(3\), so queries compare and sort .*: code; `+
		`stored as text, since a value fits no other type: amount; stored as text, so .*citext: permission denied.*: mail; `+
		`.*row of a table\): first; .*another definition\): size`)
	u.diff(0, "2 equal")
}

func testPreparedTablesKeepTypes(u *syncUser) {
	const schema = `CREATE TYPE size AS ENUM ('s'); CREATE TABLE boxes (id int PRIMARY KEY, size size, code char(3));`
	const mark = " IS 'Kept by Troupe table sync';"
	u.inSource(schema + "ALTER TYPE size ADD VALUE 'l'; INSERT INTO boxes VALUES (1, 'l', 'x')")
	u.inTarget(schema + "CREATE TABLE orders (id int PRIMARY KEY, item varchar(9)); COMMENT ON TABLE boxes" + mark +
		"COMMENT ON TABLE orders" + mark)
	prepared := u.inTarget(typesOf("orders"))
	u.syncUntilIdle(1, `public.orders is blocked: .* item is character varying\(9\) instead of text`)
	if got := u.inTarget(typesOf("orders")); got != prepared {
		u.Errorf("the prepared table has become %s", got)
	}
	u.awaitSame(typesOf("boxes"), "TABLE boxes")
	u.inTarget("ALTER TABLE orders ALTER item TYPE text")
	u.inSource("ALTER TABLE boxes ALTER id TYPE bigint")
	u.start()
	u.awaitSame(typesOf("boxes"), "TABLE orders")
}

// testWideTypesAreKept continues a sync whose copies have wide types, as release 0.6.0 made them.
func testWideTypesAreKept(u *syncUser) {
	const wide = "SELECT string_agg(data_type, ' ') FROM information_schema.columns WHERE column_name = 'code'"
	u.inSource("ALTER TABLE orders ADD code char(3) DEFAULT 'x'")
	u.expect(0, "", u.sync("--until-idle", "1s", "--types", "wide")...)
	u.inSource("ALTER TABLE orders ADD serial serial; CREATE TABLE later (code char(3))")
	p := u.start()
	u.awaitSame("SELECT serial FROM orders", "TABLE later")
	wait.Equal(u.T, patience, "", func() string { return lacks(p.output(), "gives the source's types): code") })
	if got := u.inTarget(wide); got != "text text" {
		u.Errorf("the copies have the types %s", got)
	}
	p.Kill()
	p = u.start("--types", "source")
	u.awaitSame(typesOf("orders"), typesOf("later"))
	p.Kill()
	u.inSource("ALTER TABLE orders ALTER code TYPE char(4)")
	p = u.start()
	u.awaitSame(typesOf("orders"))
	p.Kill()
	u.expect(2, "write source or wide", u.sync("--types", "narrow")...)
	u.start("--types", "wide")
	wait.Equal(u.T, patience, "text text", func() string { return u.inTarget(wide) })
}

// testMaskedColumnsAreWide has a mask that is longer than its column, and is no label.
func testMaskedColumnsAreWide(u *syncUser) {
	u.inSource("CREATE TYPE size AS ENUM ('s'); ALTER TABLE orders ADD size size DEFAULT 's', ADD pin char(2) DEFAULT 'x'")
	u.env = []string{"TROUPE_SOURCE_PASSWORD=" + syncPassword, "TROUPE_TARGET_PASSWORD=" + syncPassword}
	file := strings.Replace(u.expect(0, "", u.sync("--print", "--json")...), `"slot.name"`,
		`"column.mask.with.3.chars": "public.orders.(size|pin)", "slot.name"`, 1)
	must(u.T, os.WriteFile(filepath.Join(u.dir, "sync.json"), []byte(file), 0o600))
	u.expect(0, "", "connect", "run", "sync.json", "--until-idle", "3s", "-b", broker.Serve(u.T, nil))
	if got := u.inTarget("SELECT size, pin, pg_typeof(size), pg_typeof(pin) FROM orders"); got != "***|***|text|text" {
		u.Errorf("the copy has %s", got)
	}
}
