//go:build integration

package capture

import (
	"fmt"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/sdk/connect"
	"github.com/troupe-broker/troupe/tests/servers"
)

func testDeferredKeys(r *rig) {
	r.exec(`CREATE TABLE d (id int PRIMARY KEY DEFERRABLE INITIALLY DEFERRED, v text); ALTER TABLE d REPLICA IDENTITY FULL;
		CREATE TABLE shared (k int); ALTER TABLE shared REPLICA IDENTITY FULL; INSERT INTO d VALUES (1, 'a'), (2, 'b')`)
	r.start("tombstones.on.delete=false", "message.key.columns=public.shared:k")
	r.drain()
	r.contains(r.detail("key not unique"), "public.shared: ")
	r.exec("UPDATE d SET id = id + 1")
	r.expect(r.drain(), "d d {id:1} {id:1,v:a} null", "d c {id:2} null {id:2,v:a}", "d c {id:3} null {id:3,v:b}")
	r.exec("INSERT INTO d VALUES (3, 'guest'); DELETE FROM d WHERE v = 'guest'")
	r.expect(r.drain(), "d c {id:3} null {id:3,v:guest}", "d d {id:3} {id:3,v:guest} null", "d c {id:3} null {id:3,v:b}")

	r.exec(fmt.Sprintf("DELETE FROM d; INSERT INTO d SELECT i, i FROM generate_series(1, %d) i", batchRecords+100))
	r.drain()
	r.exec("UPDATE d SET id = id + 1")
	records := r.take(1)
	r.stop() // within the transaction, and then the catalog loses the key
	r.exec("DROP TABLE d")
	r.start()
	records = append(records, r.drain()...)
	r.equal(fmt.Sprint(len(records)), fmt.Sprint(batchRecords+101))
	for i, record := range records[1:] {
		r.equal(r.json(record.Value, "op")+r.json(record.Key), fmt.Sprintf(`"c"{"id":%d}`, i+2))
	}
}

// testDeferredKeysDescribedAgain repeats a description within a transaction: first by a GRANT, and
// then by a rewrite that changes a claimed row.
func testDeferredKeysDescribedAgain(r *rig) {
	r.exec(`CREATE TABLE d (id int PRIMARY KEY DEFERRABLE INITIALLY DEFERRED, v text);
		INSERT INTO d VALUES (1, 'a'), (2, 'b')`)
	r.start("tombstones.on.delete=false")
	r.drain()
	r.exec("UPDATE d SET id = 2 WHERE v = 'a'; GRANT SELECT ON d TO PUBLIC; UPDATE d SET id = 3 WHERE v = 'b'")
	r.expect(r.drain(), "d d {id:1} {id:1,v:a} null", "d c {id:2} null {id:2,v:a}", "d c {id:3} null {id:3,v:b}")
	r.exec("DELETE FROM d")
	r.drain()
	r.exec("INSERT INTO d VALUES (1, 'a'); ALTER TABLE d ALTER v TYPE text USING upper(v); DELETE FROM d")
	r.expect(r.drain(), "d c {id:1} null {id:1,v:a}", "d d {id:1} {id:1,v:A} null")
}

func testMissingDeletes(r *rig) {
	r.exec(`CREATE TABLE a (id int PRIMARY KEY); CREATE TABLE b (id int PRIMARY KEY); CREATE TABLE c (id int);
		CREATE TABLE p (id int PRIMARY KEY) PARTITION BY LIST (id); CREATE TABLE p1 PARTITION OF p FOR VALUES IN (1);
		INSERT INTO a VALUES (1), (2); CREATE PUBLICATION dbz_publication FOR TABLE a, b, c, p WITH (publish_via_partition_root)`)
	r.start()
	r.drain()
	r.exec("CREATE TABLE p2 PARTITION OF p FOR VALUES IN (2)")
	r.start("snapshot.mode=always")
	r.take(2)
	r.equal(fmt.Sprint(r.detail("missing deletes")), "<nil>")
	r.stop()
	r.exec("ALTER PUBLICATION dbz_publication DROP TABLE a", "DELETE FROM a WHERE id = 2", "ALTER PUBLICATION dbz_publication ADD TABLE a",
		"DROP TABLE b", "TRUNCATE p1")
	r.start("skipped.operations=t", "snapshot.mode=initial", "table.exclude.list=public.c")
	r.expect(r.take(1), "a r {id:1} null {id:1}")
	r.stop()
	r.details.Clear()
	r.start()
	for _, want := range []string{"a (read again after a gap)", "b (dropped)", "c (left the capture; it has no key", "p (a partition was"} {
		r.contains(r.detail("missing deletes"), "public."+want)
	}
}

func testRenames(r *rig) {
	r.exec(`CREATE TABLE a (id int PRIMARY KEY); CREATE TABLE fresh (id int PRIMARY KEY);
		INSERT INTO a VALUES (1); INSERT INTO fresh VALUES (2)`)
	r.start()
	r.take(2)
	r.exec("ALTER TABLE a RENAME TO old; ALTER TABLE fresh RENAME TO a")
	r.expect(r.take(3), truncated("a"), "a r {id:2} null {id:2}", "old r {id:1} null {id:1}")
	r.contains(r.detail("missing deletes"), "public.a (renamed)")
	r.stop()
	r.exec("INSERT INTO a VALUES (3)")
	r.start()
	r.expect(r.take(1), "a c {id:3} null {id:3}")
}

func testPlaceholders(r *rig) {
	const text = "__debezium_unavailable_value"
	r.exec("CREATE TABLE a (id int PRIMARY KEY, t text, b bytea, l text[]); ALTER TABLE a ALTER t SET STORAGE EXTERNAL")
	r.start("unavailable.value.placeholder=hex:3f3f", "optional.columns=true")
	r.drain()
	r.exec(strings.ReplaceAll("INSERT INTO a VALUES (1, '#', '#', '{#}')", "#", text))
	record := r.take(1)[0]
	r.equal(fmt.Sprintf("%s", record.Headers[:3]),
		fmt.Sprintf(`[{__troupe.value.t %s} {__troupe.value.b \x%[1]x} {__troupe.value.l {%[1]s}}]`, text))
	r.equal(fmt.Sprint(record.Key.Schema.Fields[0].Schema.Optional, record.Value.Schema.Fields[1].Schema.Fields[0].Schema.Optional),
		"false true")
	r.exec("INSERT INTO a VALUES (2, repeat('x', 3000))", "UPDATE a SET b = NULL WHERE id = 2")
	r.expect(r.take(2)[1:], "a u {id:2} null {id:2,t:??,b:null,l:null} __troupe.unchanged.t="+text)
	r.equal(placeholderUUID(text), "b68a35a7-17ad-35b3-af2a-ae46edb4545a")
}

// testHiddenLongValues changes a key while row-level security keeps the user from its long value.
func testHiddenLongValues(r *rig) {
	r.exec(`CREATE USER hidden REPLICATION; CREATE TABLE a (id int PRIMARY KEY, b text); ALTER TABLE a ALTER b SET STORAGE EXTERNAL;
		INSERT INTO a VALUES (1, repeat('x', 3000)); GRANT SELECT ON a TO hidden; CREATE PUBLICATION dbz_publication FOR TABLE a`)
	r.start("database.user=hidden", "tombstones.on.delete=false")
	r.drain()
	r.exec("ALTER TABLE a ENABLE ROW LEVEL SECURITY", "UPDATE a SET id = 2")
	r.contains(r.failure(), "BYPASSRLS")
	r.exec("ALTER USER hidden BYPASSRLS")
	r.start()
	r.expect(r.drain()[1:], "a c {id:2} null {id:2,b:"+strings.Repeat("x", 3000)+"} __debezium.oldkey={id:1}")

	r.start("reselect.unavailable.values=false")
	r.exec("ALTER USER hidden NOBYPASSRLS", "UPDATE a SET id = 3")
	r.expect(r.drain()[1:], "a c {id:3} null {id:3,b:__debezium_unavailable_value} __debezium.oldkey={id:2}")
}

func testDebeziumOffset(r *rig) {
	r.exec("CREATE TABLE a (id int PRIMARY KEY); CREATE PUBLICATION dbz_publication FOR ALL TABLES",
		"SELECT pg_create_logical_replication_slot('takeover', 'pgoutput')", "INSERT INTO a VALUES (1)")
	var lsn int64
	r.must(r.db.QueryRow(r.Context(), "SELECT (pg_current_wal_lsn() - '0/0')::int8").Scan(&lsn))
	r.exec("INSERT INTO a VALUES (2)")
	r.offsets = []connect.Offset{{Partition: connect.Fields{"server": "shop"}, Position: connect.Fields{"lsn": lsn, "lsn_proc": lsn,
		"lsn_commit": lsn, "txId": 750, "ts_usec": 1700000000000000, "messageType": "INSERT", "transaction_id": nil}}}
	r.start()
	r.expect(r.drain(), "a c {id:2} null {id:2}")
}

// testCrossing moves unread rows with a long value into the part of a table that has been read.
func testCrossing(r *rig) {
	r.exec(`CREATE TABLE a (id int PRIMARY KEY, b text); ALTER TABLE a ALTER b SET STORAGE EXTERNAL;
		INSERT INTO a SELECT generate_series(1, 2100); INSERT INTO a VALUES (5000, repeat('x', 3000))`)
	r.start("tombstones.on.delete=false")
	r.take(1)
	r.stop()
	r.exec("UPDATE a SET id = -1 WHERE id = 5000", "UPDATE a SET id = -2 WHERE id = -1")
	r.start()
	r.expect(r.drain()[:3], "a c {id:-1} null {id:-1,b:__debezium_unavailable_value} __troupe.unchanged.b=__debezium_unavailable_value",
		"a d {id:-1} {id:-1,b:null} null __debezium.newkey={id:-2}",
		"a c {id:-2} null {id:-2,b:"+strings.Repeat("x", 3000)+"} __debezium.oldkey={id:-1}")
}

// TestAlone has the cases that would disturb others on their server.
func TestAlone(t *testing.T) {
	t.Parallel()
	server := servers.StartPostgres(t, "synchronous_standby_names='*'", "synchronous_commit=local")
	t.Run("waiting", func(t *testing.T) { testOpenTransaction(newRig(t, server, "waiting")) })
	t.Run("standby", func(t *testing.T) { testSynchronousStandby(newRig(t, server, "standby")) })
	t.Run("tls", func(t *testing.T) { testTLS(newRig(t, server, "tls")) })
}

func testOpenTransaction(r *rig) {
	r.exec("CREATE TABLE a (id int PRIMARY KEY)", "BEGIN; INSERT INTO a VALUES (1)")
	r.start()
	r.await("the report", func() bool { return r.detail("snapshot") == "waits for open transactions to end" })
	r.exec("COMMIT")
	r.expect(r.drain(), "a r {id:1} null {id:1}")
}

func testSynchronousStandby(r *rig) {
	r.start()
	r.drain()
	facts, err := inspect(r.Context(), r.task())
	r.must(err)
	r.contains(facts["synchronous standby"], "name the standbys")
}

// testUnvalidatedDomain looks up a row whose key violates the check of its domain.
func testUnvalidatedDomain(r *rig) {
	r.exec(`CREATE DOMAIN d AS int; CREATE TABLE a (id d PRIMARY KEY, n int, b text);
		ALTER TABLE a ALTER b SET STORAGE EXTERNAL; INSERT INTO a VALUES (1, 0, repeat('x', 3000));
		ALTER DOMAIN d ADD CHECK (VALUE > 1) NOT VALID`)
	r.start("reselect.unavailable.values=always")
	r.drain()
	r.exec("UPDATE a SET n = 1")
	r.expect(r.drain(), "a u {id:1} null {id:1,n:1,b:"+strings.Repeat("x", 3000)+"}")
}

func testKeySpellings(r *rig) {
	r.exec(`CREATE EXTENSION citext; CREATE COLLATION loose (provider = icu, locale = 'und-u-ks-level2', deterministic = false);
		CREATE TABLE a (k citext PRIMARY KEY); CREATE TABLE b (k text COLLATE loose PRIMARY KEY); CREATE TABLE c (k text PRIMARY KEY, v citext);
		INSERT INTO a VALUES ('U'); INSERT INTO b VALUES ('U'); INSERT INTO c VALUES ('U');
		CREATE TABLE d (v text); ALTER TABLE d REPLICA IDENTITY FULL; INSERT INTO d VALUES ('U')`)
	r.start()
	records := r.take(4)
	r.exec("UPDATE a SET k = 'u'; UPDATE b SET k = 'u'")
	for _, record := range append(records, r.take(6)...) {
		if (record.Partition == nil) != (record.Topic == "shop.public.c") {
			r.Errorf("a record of %s has the partition %v", record.Topic, record.Partition)
		}
	}
}

func testDoubleKeys(r *rig) {
	r.exec("CREATE TABLE a (k numeric PRIMARY KEY); INSERT INTO a VALUES (0.10), (100), (9007199254740993)")
	r.start("decimal.handling.mode=double")
	for i, record := range r.take(3) {
		r.equal(string(record.Headers[0].Value), []string{"shop", "shop", "9007199254740993"}[i])
	}
}

// testSnapshotUnlocks alters a table that has been read, while the snapshot is in the next.
func testSnapshotUnlocks(r *rig) {
	r.exec("CREATE TABLE a (id int PRIMARY KEY); CREATE TABLE b (id int PRIMARY KEY)",
		fmt.Sprintf("INSERT INTO b SELECT generate_series(1, %d)", 3*batchRecords))
	r.start()
	r.take(1)
	r.exec("SET lock_timeout = '10s'; ALTER TABLE a ADD n int")
}

func testKeyTypesWithSpellings(r *rig) {
	r.exec("CREATE TYPE mood AS ENUM ('1'); CREATE TYPE pair AS (n numeric); CREATE DOMAIN floats AS real[]")
	several := map[string]string{"jsonb": "1", "bpchar": "1", "float8": "1", "interval": "1", "numrange": "[1,2)", "pair": "(1)", "floats[]": "{}"}
	one := map[string]string{"char(3)": "1", "mood": "1", "bigint[]": "{1}", "numeric": "1", "daterange": "empty"}
	count := 0
	for prefix, kinds := range map[string]map[string]string{"several": several, "one": one} {
		for kind, value := range kinds {
			count++
			r.exec(fmt.Sprintf("CREATE TABLE %s%d (k %s PRIMARY KEY); INSERT INTO %[1]s%[2]d VALUES ('%[4]s')", prefix, count, kind, value))
		}
	}
	r.start()
	for _, record := range r.take(count) {
		if (record.Partition != nil) != strings.Contains(record.Topic, "several") {
			r.Errorf("the record of %s with the key %v has the partition %v", record.Topic, record.Key.Value, record.Partition)
		}
	}
}

func testCompactedTopic(r *rig) {
	long := strings.Repeat("x", 3000)
	r.exec(`CREATE TABLE a (id int PRIMARY KEY, n int, b text); ALTER TABLE a ALTER b SET STORAGE EXTERNAL;
		CREATE TABLE compacted (LIKE a INCLUDING ALL); INSERT INTO a VALUES (1, 0, repeat('x', 3000)); INSERT INTO compacted TABLE a`)
	r.start("tombstones.on.delete=false")
	r.drain()
	r.exec("UPDATE a SET n = 1; UPDATE compacted SET n = 1")
	r.expect(r.drain(), "a u {id:1} null {id:1,n:1,b:__debezium_unavailable_value}", "compacted u {id:1} null {id:1,n:1,b:"+long+"}")
	r.exec("UPDATE compacted SET n = 7; DELETE FROM compacted; INSERT INTO compacted VALUES (1, 0, repeat('y', 3000))")
	r.expect(r.drain()[:1], "compacted u {id:1} null {id:1,n:7,b:__debezium_unavailable_value} __troupe.superseded=true")
	r.exec("UPDATE compacted SET n = 2; DELETE FROM compacted")
	r.expect(r.drain()[:1], "compacted u {id:1} null {id:1,n:2,b:__debezium_unavailable_value} __troupe.gone=true")
	r.start("reselect.unavailable.values=always")
	r.exec("UPDATE a SET n = 2")
	r.expect(r.drain(), "a u {id:1} null {id:1,n:2,b:"+long+"}")
	r.exec("UPDATE a SET n = 3; ALTER TABLE a DROP b")
	r.stop()
	r.start()
	r.expect(r.drain()[:1], "a u {id:1} null {id:1,n:3,b:__debezium_unavailable_value} __troupe.gone=true")
}

func testStreamPassesALockedTable(r *rig) {
	r.exec("CREATE TABLE a (id serial PRIMARY KEY, n int DEFAULT 3, g int GENERATED ALWAYS AS (n + 1) STORED); INSERT INTO a VALUES (1)")
	r.start("column.exclude.list=public.a.g")
	r.take(1)
	r.drain()
	r.stop()
	r.exec("INSERT INTO a VALUES (2)", "BEGIN; LOCK a")
	r.start()
	r.take(1)
	r.exec("COMMIT")
}
