//go:build integration

package sink

import (
	"strings"

	"github.com/troupe-broker/troupe/sdk/connect"
)

const replica = "session.replication.role=replica"

// wantFailure checks that records fail the task, and that none is bad.
func (d *driver) wantFailure(text string, records ...connect.Record) {
	d.Helper()
	d.wantError(d.try(records...), text)
	if len(d.rejected) > 0 {
		d.Errorf("rejected %v", d.rejected)
	}
	d.must(d.Close())
}

func testInheritance(f *fixture) {
	f.exec(`CREATE TABLE t (id int PRIMARY KEY, v int, body text); CREATE TABLE kid () INHERITS (t);
		INSERT INTO t VALUES (1), (2), (3); INSERT INTO kid VALUES (1), (2), (3);
		CREATE TABLE parts (LIKE t INCLUDING ALL) PARTITION BY RANGE (id); CREATE TABLE part PARTITION OF parts DEFAULT;
		INSERT INTO parts VALUES (1), (2), (3)`)
	for _, name := range []string{"t", "parts"} {
		d := f.open(name)
		d.write(event("d", 1, ""), event("u", 2, `"v":1,"body":`+unchanged), event("d", 3, "", `__debezium.newkey={"id":4}`))
		f.want("SELECT id, v FROM "+name+" WHERE tableoid <> 'kid'::regclass ORDER BY id", "2|1;4|NULL")
		d.write(event("t", 0, ""))
	}
	f.want("SELECT id, v FROM t UNION ALL SELECT id, v FROM parts ORDER BY id", "1|NULL;2|NULL;3|NULL")
}

func testEffects(f *fixture) {
	f.exec(`CREATE TABLE t (id int PRIMARY KEY); CREATE TABLE child (id int REFERENCES t ON DELETE CASCADE); CREATE VIEW seen AS TABLE t;
		INSERT INTO t VALUES (1); INSERT INTO child VALUES (1);
		CREATE TABLE ruled (id int PRIMARY KEY); CREATE RULE keep AS ON DELETE TO ruled DO INSTEAD NOTHING;
		CREATE UNLOGGED TABLE odd (id int PRIMARY KEY);
		CREATE TRIGGER same BEFORE UPDATE ON odd FOR EACH ROW EXECUTE FUNCTION suppress_redundant_updates_trigger();
		CREATE TABLE secured (id int PRIMARY KEY); ALTER TABLE secured ENABLE ROW LEVEL SECURITY`)
	f.open("t").wantFailure("ALTER TABLE child DROP CONSTRAINT child_id_fkey", event("d", 1, ""))
	f.open("seen").wantFailure("child_id_fkey", event("d", 1, ""))
	f.open("ruled").wantFailure("DROP RULE keep ON ruled", event("d", 1, ""))
	f.open("t", replica).write(event("d", 1, "", `__debezium.newkey={"id":2}`))
	f.want("SELECT * FROM t, child", "2|1")

	d, status := f.open("odd"), ""
	d.task.Report = func(name, value string) { status += name + ": " + value }
	d.write(event("d", 1, ""))
	if !strings.Contains(status, `"odd": the trigger same can change or skip rows; the unlogged table`) {
		f.Errorf("the status is %q", status)
	}

	f.exec("CREATE ROLE limited LOGIN; GRANT USAGE ON SCHEMA effects TO limited; GRANT ALL ON secured, troupe_connect_offsets TO limited")
	f.open("secured", "connection.user=limited").wantFailure("BYPASSRLS", event("d", 1, ""))
	task := f.task("c", "connection.user=limited", replica)
	f.wantError(Connector().Check(f.Context(), &task), "GRANT SET ON PARAMETER")
}

func testOrder(f *fixture) {
	f.exec(`CREATE TABLE t (id int PRIMARY KEY, boss int REFERENCES t, email text UNIQUE, place int UNIQUE DEFERRABLE);
		INSERT INTO t VALUES (1, NULL, 'a', 1)`)
	f.open("t").wantFailure(`"t_email_key" in the copy`, event("c", 2, `"email":"a"`))
	f.open("t").wantFailure(`"t_place_key" in the copy`, event("c", 2, `"place":1`))
	f.open("t").wantFailure("session.replication.role", event("r", 2, `"boss":3`))
	f.open("t", replica, "batch.size=1").write(event("r", 2, `"boss":3,"place":1`), event("u", 1, `"place":2`),
		event("d", 1, "", `__debezium.newkey={"id":3}`))
	f.want("TABLE t ORDER BY id", "2|3|NULL|1;3|NULL|a|2")

	f.exec("CREATE TABLE late (id int PRIMARY KEY DEFERRABLE, n int)")
	f.open("late").wantFailure("add it again without DEFERRABLE", event("u", 1, `"n":1`))
}

func testPartialUpserts(f *fixture) {
	f.exec(`CREATE DOMAIN given AS int NOT NULL; CREATE TABLE t (id int PRIMARY KEY, a text NOT NULL, b text, c given, d int DEFAULT 7,
		e int CHECK (e IS NOT NULL), at timestamptz)`)
	d := f.open("t", "insert.mode=upsert")
	d.write(record(`{"id":1}`, `{"a":"x","b":"y","c":1,"e":2}`), record(`{"id":1}`, `{"b":"z"}`))
	d.wantRejected(record(`{"id":2}`, `{"b":"z","c":1,"e":2}`), "not-null")
	for _, text := range []string{"now", " Today 10:00", "TOMORROW", "yesterday"} {
		d.wantRejected(record(`{"id":1}`, `{"at":"`+text+`"}`), "time of writing")
	}
	f.want("TABLE t", "1|x|z|1|7|2|NULL")
}

func testChangedKeys(f *fixture) {
	f.exec("CREATE TABLE t (old int PRIMARY KEY, v int); INSERT INTO t VALUES (1, 1)")
	const rename = `ALTER TABLE "changed_keys"."t" RENAME "old" TO "id"`
	f.open("t", "auto.evolve=true").wantFailure(rename, event("d", 1, ""))
	f.exec(rename)
	const widen = `ALTER TABLE "changed_keys"."t" DROP CONSTRAINT "t_pkey", ADD PRIMARY KEY ("id", "v")`
	wide := record(`{"id":1,"v":2}`, `{"op":"c","source":{},"after":{"id":1,"v":2}}`)
	f.open("t").wantFailure(widen, wide)
	f.exec("ALTER TABLE t ADD UNIQUE (id, v)")
	f.open("t").wantFailure(widen, wide)
	f.exec(widen)
	f.open("t").write(wide)
	f.want("TABLE t ORDER BY v", "1|1;1|2")
}

func testLookalikes(f *fixture) {
	f.exec("CREATE TABLE t (id int, op text, source jsonb, after jsonb)")
	const truncate = `{"op":"t","source":{},"after":null}`
	d := f.open("t")
	d.write(plain(`{"id":4,"op":"u","source":{},"after":{"plan":"b"}}`))
	d.wantRejected(plain(truncate), "looks like a truncate")
	f.want("SELECT id, op FROM t", "4|u")
	f.exec("CREATE TABLE u (LIKE t)")
	f.open("u", "change.events=false").write(plain(truncate))
	f.want("SELECT op FROM u", "t")
}

func testKeySpellings(f *fixture) {
	f.exec("CREATE TABLE t (id numeric PRIMARY KEY, v int); INSERT INTO t VALUES (1.0, 1)")
	f.open("t", "insert.mode=upsert").write(record(`{"id":2}`, `{"v":2}`), record(`{"id":"1.0"}`, ""), record(`{"id":"1.00"}`, `{"v":3}`))
	f.want("TABLE t ORDER BY id", "1.00|3;2|2")
	f.exec("CREATE TABLE r (id numrange PRIMARY KEY); INSERT INTO r VALUES ('[1.0,2)')")
	f.open("r", "insert.mode=upsert").write(record(`{"id":"[2,3)"}`, "{}"), record(`{"id":"[1.0,2)"}`, ""), record(`{"id":"[1.00,2)"}`, "{}"))
	f.want("TABLE r ORDER BY id", "[1.00,2);[2,3)")
}

func testEncodedBytes(f *fixture) {
	f.exec("CREATE TABLE t (b bytea)")
	schema := &connect.Schema{Type: connect.TypeStruct, Name: "t.Value", Fields: []connect.Field{{Name: "b", Schema: connect.String("").Schema}}}
	encoded := connect.Record{Value: connect.Data{Schema: schema, Value: &connect.Struct{Schema: schema, Values: []any{"YWJjZA=="}}}}
	f.open("t").wantRejected(encoded, "binary.handling.mode")
}
