//go:build integration

package capture

import (
	"fmt"
	"strings"

	"github.com/troupe-broker/troupe/apps/connect/database/cdc"
)

// testAlteredColumns alters one table for each kind of change, while the connector is stopped.
func testAlteredColumns(r *rig) {
	for _, name := range []string{"added", "kept", "renamed", "replaced", "retyped", "rewritten", "volatile"} {
		r.exec(fmt.Sprintf("CREATE TABLE %[1]s (id int PRIMARY KEY, v varchar(5)); INSERT INTO %[1]s VALUES (1, '01')", name))
	}
	r.exec("CREATE TABLE keyless (v int); INSERT INTO keyless VALUES (1)")
	r.start("snapshot.added.defaults=false", "accept.loss=public.keyless")
	r.drain()
	r.stop()
	r.exec("ALTER TABLE replaced DROP v", "VACUUM FULL kept")
	r.start()
	r.expect(r.drain())
	r.stop()
	r.exec("ALTER TABLE added ADD n int DEFAULT 7", "ALTER TABLE kept ADD n int, ALTER v TYPE varchar(9), ALTER v SET NOT NULL",
		"ALTER TABLE renamed RENAME v TO w; ALTER TABLE renamed ADD v text", "ALTER TABLE replaced ADD v varchar(5)",
		"ALTER TABLE retyped ALTER v TYPE int USING v::int", "ALTER TABLE rewritten ALTER v TYPE varchar(5) USING v || 'x'",
		"ALTER TABLE volatile ADD n serial", "ALTER TABLE keyless RENAME v TO w")
	r.start()
	r.expect(r.take(5), "renamed r {id:1} null {id:1,w:01,v:null}",
		"replaced r {id:1} null {id:1,v:null}", "retyped r {id:1} null {id:1,v:1}", "rewritten r {id:1} null {id:1,v:01x}",
		"volatile r {id:1} null {id:1,v:01,n:1}")
	r.stop()
	r.details.Clear()
	delete(r.offsets[0].Position, "layouts") // as in an older offset
	r.start()
	r.contains(r.detail("altered columns"), "public.retyped (v has another type; read again)")
	r.contains(r.detail("altered columns"), "public.added (n was added with a default; not read again")
	r.contains(r.detail("altered columns"), "public.keyless (w is a new name; not read again")
	r.expect(r.drain())
	r.exec("ALTER TABLE kept RENAME v TO w")
	r.expect(r.take(1), "kept r {id:1} null {id:1,w:01,n:null}")

	r.drain()
	r.stop()
	r.exec("ALTER TABLE added ADD m int DEFAULT 8")
	r.start("snapshot.added.defaults=true")
	r.expect(r.take(1), "added r {id:1} null {id:1,v:01,n:7,m:8}")
}

// testDefaultInPartitions adds a column as Django does. Only the partitions keep its value.
func testDefaultInPartitions(r *rig) {
	r.exec(`CREATE TABLE p (id int PRIMARY KEY) PARTITION BY LIST (id);
		CREATE TABLE middle PARTITION OF p DEFAULT PARTITION BY LIST (id);
		CREATE TABLE p1 PARTITION OF middle DEFAULT; INSERT INTO p VALUES (1)`)
	r.start("table.include.list=public.p", "snapshot.added.defaults=true")
	r.drain()
	r.exec("ALTER TABLE p ADD n int DEFAULT 7; ALTER TABLE p ALTER n DROP DEFAULT")
	r.expect(r.take(1), "p r {id:1} null {id:1,n:7}")
}

// testInterruptedReread deletes a row that the second reading of its table has not reached.
func testInterruptedReread(r *rig) {
	const rows = batchRecords + 2
	r.exec(fmt.Sprintf("CREATE TABLE a (id int PRIMARY KEY); INSERT INTO a SELECT generate_series(1, %d)", rows))
	r.start("tombstones.on.delete=false")
	r.drain()
	r.stop()
	r.exec("ALTER TABLE a ADD n int DEFAULT 7 + 0 * random()")
	r.start()
	count := len(r.take(1))
	r.stop()
	r.exec(fmt.Sprint("DELETE FROM a WHERE id = ", rows))
	r.start()
	records := r.drain()
	r.expect(records[:1], fmt.Sprintf("a d {id:%d} {id:%[1]d,n:null} null", rows))
	r.equal(fmt.Sprint(count+len(records)), fmt.Sprint(rows))

	r.stop()
	r.exec("ALTER TABLE a RENAME n TO m")
	r.start("snapshot.mode=no_data")
	r.expect(r.drain())
	r.contains(r.detail("altered columns"), "copies differ: snapshot.mode is no_data")
}

// testAlteredFirstSnapshot updates rows with long values that no reading has reached.
func testAlteredFirstSnapshot(r *rig) {
	const rows = batchRecords + 3
	long := strings.Repeat("x", 3000)
	r.exec("CREATE TABLE a (id int PRIMARY KEY, n int, long text); ALTER TABLE a ALTER long SET STORAGE EXTERNAL",
		fmt.Sprintf("INSERT INTO a SELECT i, 0, CASE WHEN i >= %d THEN '%s' END FROM generate_series(1, %d) i", rows-1, long, rows))
	r.start("tombstones.on.delete=false")
	r.take(1)
	r.stop()
	r.exec("ALTER TABLE a RENAME n TO m")
	r.start()
	r.take(1)
	r.stop()
	r.exec(fmt.Sprint("UPDATE a SET m = 1 WHERE id = ", rows-1), fmt.Sprint("UPDATE a SET m = 1 WHERE id = ", rows),
		fmt.Sprint("DELETE FROM a WHERE id = ", rows))
	r.start()
	r.expect(r.drain()[:3], fmt.Sprintf("a u {id:%d} null {id:%[1]d,m:1,long:%s}", rows-1, long),
		fmt.Sprintf("a c {id:%d} null {id:%[1]d,m:1,long:%s} %slong=%[2]s", rows, cdc.Unavailable, "__troupe.unchanged."),
		fmt.Sprintf("a d {id:%d} {id:%[1]d,m:null,long:null} null", rows))
	r.exec(fmt.Sprint("UPDATE a SET m = 2 WHERE id = ", rows-1))
	r.expect(r.drain(), fmt.Sprintf("a u {id:%d} null {id:%[1]d,m:2,long:%s}", rows-1, cdc.Unavailable))
}

// testReplacedKey lets rows share a key while its constraint is gone.
func testReplacedKey(r *rig) {
	r.exec("CREATE TABLE a (id varchar(5) PRIMARY KEY, v text); ALTER TABLE a REPLICA IDENTITY FULL; INSERT INTO a VALUES ('1', 'old')")
	r.start("tombstones.on.delete=false")
	r.drain()
	for _, harmless := range []string{"REINDEX TABLE CONCURRENTLY a", "VACUUM FULL a", "ALTER TABLE a ALTER id TYPE varchar(9)"} {
		r.stop()
		r.exec(harmless)
		r.start()
		r.expect(r.drain())
	}
	r.equal(fmt.Sprint(r.detail("altered columns")), "<nil>")
	r.exec(`ALTER TABLE a DROP CONSTRAINT a_pkey; INSERT INTO a VALUES ('1', 'new'); DELETE FROM a WHERE v = 'old';
		ALTER TABLE a ADD PRIMARY KEY (id)`)
	r.expect(r.take(3), "a c {id:1} null {id:1,v:new}", "a d {id:1} {id:1,v:old} null", "a r {id:1} null {id:1,v:new}")
	r.contains(r.detail("altered columns"), "public.a (the key was dropped and added again; read again)")

	r.drain()
	r.stop()
	r.exec("ALTER TABLE a DROP CONSTRAINT a_pkey")
	r.start()
	r.expect(r.drain())
	r.stop()
	r.exec("ALTER TABLE a ADD PRIMARY KEY (id)")
	r.start()
	r.expect(r.take(1), "a r {id:1} null {id:1,v:new}")
}

// testExcludedColumn expects no header for a column that the events lack.
func testExcludedColumn(r *rig) {
	r.exec("CREATE TABLE a (id int PRIMARY KEY, s text[]); ALTER TABLE a REPLICA IDENTITY FULL; INSERT INTO a VALUES (1, '{{x}}')")
	r.start("column.exclude.list=public.a.s", "exact.value.headers=true")
	r.expect(r.drain(), "a r {id:1} null {id:1}")
	r.exec("UPDATE a SET s = '{{y}}'")
	r.expect(r.drain(), "a u {id:1} {id:1} {id:1}")
}

func testRenamedLabel(r *rig) {
	r.exec(`CREATE TYPE mood AS ENUM ('sad', 'ok'); CREATE DOMAIN moods AS mood[];
		CREATE TABLE a (id int PRIMARY KEY, m mood); INSERT INTO a VALUES (1, 'ok');
		CREATE TABLE b (id int PRIMARY KEY, m moods); INSERT INTO b VALUES (1, '{ok}');
		CREATE TYPE swing AS RANGE (subtype = mood); CREATE TABLE c (id int PRIMARY KEY, m swing); INSERT INTO c VALUES (1, '[ok,)');
		CREATE TYPE other AS ENUM ('x'); CREATE TYPE pair AS (m mood, o other, n mood);
		CREATE TABLE d (id int PRIMARY KEY, m pair); INSERT INTO d VALUES (1, '(ok,x,ok)')`)
	r.start()
	r.drain()
	r.stop()
	r.exec("ALTER TYPE mood ADD VALUE 'bad' BEFORE 'sad'")
	r.start()
	r.expect(r.drain())
	r.equal(fmt.Sprint(r.detail("altered columns")), "<nil>")
	r.exec("ALTER TYPE mood RENAME VALUE 'ok' TO 'fine'")
	r.expect(r.take(4), "a r {id:1} null {id:1,m:fine}", "b r {id:1} null {id:1,m:[fine]}", "c r {id:1} null {id:1,m:[fine,)}",
		"d r {id:1} null {id:1,m:(fine,x,fine)}")
}

func testKeySchema(r *rig) {
	r.exec("CREATE TABLE a (id serial PRIMARY KEY); CREATE TABLE compacted (id serial PRIMARY KEY)")
	r.start()
	r.drain()
	r.whileStopped("ALTER TABLE a ALTER id DROP DEFAULT")
	r.expectOnly()
	r.whileStopped("ALTER TABLE compacted ALTER id DROP DEFAULT")
	r.contains(r.failure(), "public.compacted: copies would keep old rows (the key has another schema")
}

func testSessionSettings(r *rig) {
	r.exec("ALTER DATABASE session SET array_nulls = off")
	r.must(visit(r.Context(), r.task(), func(d *database) error {
		var isNull bool
		err := d.scan(r.Context(), "SELECT ('{NULL}'::text[])[1] IS NULL", nil, &isNull)
		r.equal(fmt.Sprint(isNull), "true")
		return err
	}))
}

func testKeyForms(r *rig) {
	r.exec("CREATE TYPE role AS ENUM ('admin')")
	for name, kind := range map[string]string{"t": "timestamp(3)", "n": "numeric(6)", "c": "char(5)", "e": "role", "v": "varchar(5)"} {
		r.exec(fmt.Sprintf("CREATE TABLE %s (id %s PRIMARY KEY)", name, kind))
	}
	r.start()
	r.drain()
	r.stop()
	r.exec("ALTER TABLE t ALTER id TYPE timestamp(6)", "ALTER TABLE n ALTER id TYPE numeric(12)", "ALTER TABLE c ALTER id TYPE text",
		"ALTER TYPE role RENAME VALUE 'admin' TO 'owner'", "ALTER TABLE v ALTER id TYPE varchar(9)")
	r.start()
	r.expect(append(r.take(4), r.drain()...), truncated("c"), truncated("e"), truncated("n"), truncated("t"))
}

func truncated(table string) string { return table + " t null null null" }

func testKeyFormsBySettings(r *rig) {
	for name, kind := range map[string]string{"t": "timestamp", "n": "numeric(6)", "i": "int", "k": "int"} {
		r.exec(fmt.Sprintf("CREATE TABLE %s (id %s PRIMARY KEY, n numeric); ALTER TABLE %[1]s REPLICA IDENTITY FULL", name, kind))
	}
	r.start()
	r.drain()
	r.start("decimal.handling.mode=string", "time.precision.mode=connect", "message.key.columns=public.k:n")
	const mode = " __troupe.mode.time.precision.mode=connect"
	r.expect(append(r.take(3), r.drain()...), truncated("k")+mode, truncated("n")+mode, truncated("t")+mode)
}

func testOffsetsOfASink(r *rig) {
	r.exec("CREATE TABLE troupe_connect_offsets (id int PRIMARY KEY); INSERT INTO troupe_connect_offsets VALUES (1); CREATE TABLE a (id int)")
	r.start()
	r.expect(r.drain())
	r.start("table.include.list=public.troupe_connect_offsets")
	r.expect(r.take(1), "troupe_connect_offsets r {id:1} null {id:1}")
}

func testGainedIdentity(r *rig) {
	r.exec("CREATE TABLE a (n int); INSERT INTO a VALUES (1)")
	r.must(r.open(autosetSetting + "=public.a:DEFAULT"))
	r.drain()
	r.stop()
	r.exec("ALTER TABLE a REPLICA IDENTITY FULL", "DELETE FROM a")
	r.start()
	r.await("the report in the offset", func() bool { return r.offsets[0].Position["missing_deletes"] != nil })
	r.contains(r.detail("missing deletes"), "public.a (updates and deletes have no events")
}

func testUnsentValues(r *rig) {
	r.exec("CREATE TABLE a (id int PRIMARY KEY, n int, g int GENERATED ALWAYS AS (n) STORED); INSERT INTO a VALUES (1)")
	r.start()
	r.take(1)
	r.exec("ALTER TABLE a ALTER id TYPE int USING id + 1")
	r.expect(r.take(2), truncated("a"), "a r {id:2} null {id:2,n:null,g:null}")
}
