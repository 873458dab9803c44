//go:build integration

package capture

import (
	"fmt"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/tests/servers"
)

// testGeneratedColumns has changes whose rows are gone or have other values by the time of reading.
func testGeneratedColumns(r *rig) {
	r.exec(`CREATE TABLE a (id int PRIMARY KEY, total numeric(6, 1) NOT NULL GENERATED ALWAYS AS (units * 1.25) STORED,
			units int, s text, big text GENERATED ALWAYS AS (upper(s)) STORED); INSERT INTO a (id, units) VALUES (1, 1);
		CREATE TABLE bare (n int, twice int GENERATED ALWAYS AS (2 * n) STORED)`)
	r.start("tombstones.on.delete=false", "decimal.handling.mode=string")
	read := r.drain()
	r.expect(read, "a r {id:1} null {id:1,total:1.3,units:1,s:null,big:null}")
	r.whileStopped("UPDATE a SET units = 4, s = ''", "UPDATE a SET id = 2, s = 'x'", "DELETE FROM a",
		"INSERT INTO bare VALUES (1); UPDATE bare SET n = 2; DELETE FROM bare")
	changes := r.drain()
	const gone = "total:null,units:null,s:null,big:null} null"
	r.expect(changes, "a u {id:1} null {id:1,total:5.0,units:4,s:,big:}", "a d {id:1} {id:1,"+gone+" __debezium.newkey={id:2}",
		"a c {id:2} null {id:2,total:5.0,units:4,s:x,big:X} __debezium.oldkey={id:1}", "a d {id:2} {id:2,"+gone,
		"bare c null null {n:1,twice:2}", "bare u null {n:1,twice:2} {n:2,twice:4}", "bare d null {n:2,twice:4} null")
	r.equal(fmt.Sprint(changes[0].Value.Schema.Fields[1].Schema.Fields[1].Schema.Optional), "false")

	r.exec(fmt.Sprintf("INSERT INTO bare SELECT generate_series(1, %d)", batchRecords+1))
	for i, record := range r.take(batchRecords + 1) {
		r.equal(r.json(record.Value, "after", "twice"), fmt.Sprint(2*i+2))
	}
	r.exec("INSERT INTO a (id, units) VALUES (3, 0)")
	r.take(1)
	r.exec("ALTER TABLE a DROP total, DROP big, ADD next int GENERATED ALWAYS AS (id + 1) STORED")
	r.expect(r.take(1), "a r {id:3} null {id:3,units:0,s:null,next:4}")
}

// testGeneratedColumnsAreLookedUp has an input that an update leaves out, and a function that the
// connector must not run.
func testGeneratedColumnsAreLookedUp(r *rig) {
	r.exec(`CREATE FUNCTION guarded(int) RETURNS int IMMUTABLE LANGUAGE plpgsql AS $$BEGIN
			ASSERT current_setting('application_name') NOT LIKE 'troupe%'; RETURN -$1; END$$;
		CREATE TABLE a (id int PRIMARY KEY, n int, long text, size int GENERATED ALWAYS AS (length(long) + n) STORED);
		ALTER TABLE a ALTER long SET STORAGE EXTERNAL; INSERT INTO a VALUES (1, 0, repeat('x', 3000));
		CREATE TABLE b (id int PRIMARY KEY, g int GENERATED ALWAYS AS (guarded(id)) STORED);
		CREATE TABLE bare (LIKE b INCLUDING GENERATED)`)
	r.start()
	r.drain()
	r.exec("UPDATE a SET n = 1; INSERT INTO b VALUES (1)")
	r.expect(r.drain(), "a u {id:1} null {id:1,n:1,long:__debezium_unavailable_value,size:3001}", "b c {id:1} null {id:1,g:-1}")
	r.exec("INSERT INTO bare VALUES (1)")
	r.contains(r.failure(), "public.bare.g: this generated column")
	r.start("column.exclude.list=public.bare.g")
	r.expect(r.drain(), "bare c null null {id:1}")
}

func testGeneratedFromSecrets(r *rig) {
	r.exec(`CREATE TABLE a (id int PRIMARY KEY, email text, folded text GENERATED ALWAYS AS (lower(email)) STORED,
			next int GENERATED ALWAYS AS (id + 1) STORED); INSERT INTO a VALUES (1, 'Secret');
		CREATE TABLE bare (note text, email text)`)
	const mask, asked = "column.mask.with.1.chars=public.a.", generatedSetting + "=true"
	r.contains(check(r.Context(), r.task(mask+"email", asked)), "a.folded is computed from the masked column email")
	r.contains(check(r.Context(), r.task("column.exclude.list=public.a.email", asked)), "the excluded column email")
	r.contains(check(r.Context(), r.task(mask+"email", "table.sync=true")), "computed from the masked column email")
	r.must(check(r.Context(), r.task(mask+"email")))
	r.start(mask+"email", "column.exclude.list=public.bare.email", "strict.masks=false")
	r.expect(r.drain(), "a r {id:1} null {id:1,email:*,next:2}")
	r.contains(r.detail("generated columns"), "public.a.folded")
	r.exec(`ALTER TABLE bare ADD words tsvector GENERATED ALWAYS AS (to_tsvector('simple', email)) STORED;
		UPDATE a SET email = 'Other'; INSERT INTO bare VALUES ('n', 'Secret')`)
	r.expectOnly("a u {id:1} null {id:1,email:*,next:2}", "bare c null null {note:n}")
	r.start(mask+"email,public.a.folded", "strict.masks=true")
	r.expect(r.take(1), "a r {id:1} null {id:1,email:*,folded:*,next:2}")
	r.drain()
	r.start(asked)
	r.contains(r.failure(), "public.bare")
	r.expect(r.take(0))
}

// TestSecretsOfADroppedTable has generated values in the stream whose expression the catalog has
// lost.
func TestSecretsOfADroppedTable(t *testing.T) {
	t.Parallel()
	r := newRig(t, servers.StartPostgres18(t), "dropped")
	r.exec(`CREATE TABLE a (id int PRIMARY KEY, note text, email text, virtual text GENERATED ALWAYS AS (email),
		folded text GENERATED ALWAYS AS (lower(email)) STORED)`)
	r.start("column.exclude.list=public.a.email")
	r.drain()
	r.whileStopped("INSERT INTO a VALUES (1, 'n', 'Secret')", "DROP TABLE a")
	r.expect(r.drain(), "a c {id:1} null {id:1,note:n}")
}

func TestGeneratedColumnsOfPostgres18(t *testing.T) {
	t.Parallel()
	r := newRig(t, servers.StartPostgres18(t), "published")
	const columns = " (id int, v int GENERATED ALWAYS AS (id + 1), s int GENERATED ALWAYS AS (id + 2) STORED)"
	r.exec("CREATE TABLE a"+columns+"; ALTER TABLE a ADD PRIMARY KEY (id)",
		"CREATE TABLE bare"+columns, "CREATE TABLE bare2"+columns+"; ALTER TABLE bare2 DROP v")
	r.beDebezium()
	r.contains(r.open(), "public.bare: it has no usable replica identity")
	r.startDebezium("table.exclude.list=public.bare")
	r.drain()
	r.equal(r.value("SELECT string_agg(pubgencols::text, '') FROM pg_publication WHERE pubinsert"), "sss")
	r.exec("INSERT INTO a VALUES (1); INSERT INTO bare2 VALUES (1); UPDATE bare2 SET id = 2")
	r.expect(r.drain(), "a c {id:1} null {id:1,v:2,s:3}", "bare2 c null null {id:1,s:3}",
		"bare2 u null {id:1,s:3} {id:2,s:4}")
}

func testOperatorsOutsideTheSearchPath(r *rig) {
	r.exec(`CREATE SCHEMA x; CREATE EXTENSION citext SCHEMA x; CREATE TABLE a (n int, k x.citext, PRIMARY KEY (n, k));
		INSERT INTO a VALUES (1, 'a'), (1, 'B'), (1, 'c'), (1, 'D'), (2, 'A'), (2, 'b')`)
	r.startWithSignals("incremental.snapshot.chunk.size=1")
	r.signal("execute-snapshot", `{"data-collections": ["public.a"]}`)
	var keys []string
	for _, record := range r.drainSnapshots() {
		keys = append(keys, r.json(record.Key, "k"))
	}
	r.equal(strings.Join(keys, ""), `"a""B""c""D""A""b"`)
}
