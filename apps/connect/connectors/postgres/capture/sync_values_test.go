//go:build integration

package capture

import (
	"fmt"
	"github.com/troupe-broker/troupe/apps/connect/tables/tablestatus"
)

// The tests in this file are S15. The table t gets a bad value, and u and v go on.
const neighborTables = plainTable + "CREATE TABLE u (LIKE t INCLUDING ALL); CREATE TABLE v (LIKE t INCLUDING ALL);"

// useEncoding moves the rig to a new database.
func (r *syncRig) useEncoding(encoding string) {
	name := r.value("current_database()") + "_encoded"
	r.exec("CREATE DATABASE " + name + " TEMPLATE template0 ENCODING " + encoding)
	r.db = r.server.Connect(r.T, name)
	r.exec("SET client_encoding = UTF8")
	r.settings = append(r.settings, "database.dbname="+name)
}

func testSyncBadBytes(r *syncRig) {
	const bad = `convert_from('\xe9', 'SQL_ASCII')`
	r.useEncoding("SQL_ASCII")
	r.exec(neighborTables, "CREATE TABLE w (n int); INSERT INTO w VALUES (1)")
	r.start()
	r.awaitEqual()
	r.exec("INSERT INTO u VALUES (1, 'é'); UPDATE t SET b = "+bad+" WHERE id = 2; INSERT INTO u VALUES (2, 'ü')",
		"DO $$ BEGIN EXECUTE format('ALTER TABLE w ADD c text DEFAULT %L', "+bad+"); END $$")
	r.contains(r.awaitPhase("t", tablestatus.Stopped), `b is not UTF-8 in the row "2"`)
	r.contains(r.awaitPhase("w", tablestatus.Stopped), "the default of an added column, is not UTF-8")
	r.awaitRows("u", "TABLE u")
	r.exec("UPDATE w SET c = ''", "VACUUM FULL w")
	r.start("column.exclude.list=public.t.b")
	r.awaitRows("w", "TABLE w")
	r.awaitRows("t", "SELECT id, a FROM t")
	readings := r.copyOf("t").readings
	r.exec("UPDATE t SET a = 'n', b = " + bad)
	r.awaitRows("t", "SELECT id, a FROM t")
	r.expectReadings("t", readings)
	r.expectReadings("u", 1)
}

// testSyncUntranslatable keeps the slot behind, so that each new task receives the bad value again.
func testSyncUntranslatable(r *syncRig) {
	const bad = `convert_from('\x81', 'WIN1252')`
	r.useEncoding("WIN1252")
	r.exec(neighborTables)
	r.start("slot.confirm.delay.ms=3600000")
	r.awaitEqual()
	// In WIN1252, the bytes of the text in v are the UTF-8 of another text.
	r.exec("INSERT INTO u VALUES (1, 'é'); UPDATE t SET b = "+bad+"; INSERT INTO u VALUES (2, 'x');"+
		"INSERT INTO v VALUES (1, 'Ã©')", "INSERT INTO u VALUES (3, 'ü')", "INSERT INTO t VALUES (4, "+bad+")")
	r.contains(r.awaitPhase("t", tablestatus.Stopped), "has no equivalent")
	r.awaitRows("v", "TABLE v")
	r.catchUp()
	r.start()
	r.exec("INSERT INTO u VALUES (4, 'ö')")
	r.awaitRows("u", "TABLE u")
	r.exec("DELETE FROM t WHERE id = 4; UPDATE t SET b = 'ä'")
	r.start()
	r.awaitEqual()
	r.exec("DO $$ BEGIN EXECUTE format('CREATE TYPE e AS ENUM (%L)', "+bad+"); END $$; ALTER TABLE v ADD c e",
		"INSERT INTO u VALUES (5)")
	r.contains(r.awaitPhase("v", tablestatus.Stopped), "has no equivalent")
	r.awaitRows("u", "TABLE u")
	r.expectReadings("u", 1)
}

// testSyncUndecodable has a type whose output always fails, as that of a value of a gigabyte does.
func testSyncUndecodable(r *syncRig) {
	r.exec(neighborTables, `CREATE TYPE mute;
		CREATE FUNCTION mute_in(cstring) RETURNS mute LANGUAGE internal STRICT AS 'int4in';
		CREATE FUNCTION mute_out(mute) RETURNS cstring LANGUAGE internal STRICT AS 'enum_out';
		CREATE TYPE mute (INPUT = mute_in, OUTPUT = mute_out, LIKE = int4); ALTER TABLE t ADD c mute`)
	r.start()
	r.awaitEqual()
	r.exec("INSERT INTO u VALUES (1); UPDATE t SET c = '1'; INSERT INTO v VALUES (1)")
	r.contains(r.awaitPhase("t", tablestatus.Stopped), "invalid internal value")
	r.exec("INSERT INTO u VALUES (2)")
	r.awaitRows("u", "TABLE u")
	r.awaitRows("v", "TABLE v")
}

func testSyncKeyOfAnExtension(r *syncRig) {
	r.exec(`CREATE SCHEMA x; CREATE EXTENSION citext SCHEMA x;
		CREATE TABLE t (n int, k x.citext, v int, g int GENERATED ALWAYS AS (v) STORED, PRIMARY KEY (n, k));
		INSERT INTO t SELECT i % 2, chr(65 + i % 26 + i % 3 / 2 * 32) || i, 0 FROM generate_series(1, 600) i`)
	r.start()
	r.awaitEqual()
	r.exec("UPDATE t SET v = 1 WHERE k::text LIKE '%7'")
	r.awaitEqual()
	r.expectReadings("t", 1)
}

func testSyncExcludedTable(r *syncRig) {
	r.exec(plainTable, "CREATE TABLE secret"+keyed+"; INSERT INTO secret VALUES (1)")
	r.start("table.exclude.list=public.secret")
	r.awaitPhase("t", tablestatus.Following)
	r.stop()
	r.exec("ALTER TABLE secret RENAME TO open")
	r.start()
	r.awaitText("public.open (was public.secret): put the new name in an exclude list, or in "+renamedSetting,
		func() string { return fmt.Sprint(r.detail(withheldDetail)) })
	r.catchUp()
	r.equal(fmt.Sprint(r.detail(tablestatus.SyncPrefix+"public.open")), "<nil>")
	r.start(renamedSetting + "=public.open")
	r.awaitEqual()
}

func testSyncInnerTypes(r *syncRig) {
	r.exec(`CREATE TYPE ref AS (n int, target regclass); CREATE TABLE t (id int PRIMARY KEY, refs ref[]);
		CREATE TYPE wordrange AS RANGE (subtype = text)`)
	r.contains(check(r.Context(), r.task()), "refs has the type regclass")
	r.must(visit(r.Context(), r.task(), func(d *database) error {
		use := typeUse{Modifier: -1}
		r.must(d.scan(r.Context(), "SELECT 'wordmultirange'::regtype::oid", nil, &use.Type))
		all, err := d.readDeclared(r.Context(), []typeUse{use})
		r.must(err)
		inner := all[0].Parts[0]
		r.equal(fmt.Sprint(inner.Name, " ", inner.Kind, " ", inner.Parts[0].Name), "wordrange range text")
		return nil
	}))
}
