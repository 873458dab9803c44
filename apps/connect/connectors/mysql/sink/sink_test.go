//go:build integration

package sink

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/apps/connect/connectors/postgres/capture"
	"github.com/troupe-broker/troupe/apps/connect/database/dbsink"
	"github.com/troupe-broker/troupe/sdk/connect"
	"github.com/troupe-broker/troupe/sdk/connect/connecttest"
	"github.com/troupe-broker/troupe/tests/servers"
	"github.com/troupe-broker/troupe/tests/wait"
)

// tryBlocked writes records, and returns when the table t shows one of them, yet uncommitted.
func (k *task) tryBlocked(records ...connect.Record) <-chan error {
	result := make(chan error, 1)
	go func() { result <- k.try(records...) }()
	dirty := k.f.server.Connect(k.f.T, k.f.database)
	dirty.Run("SET SESSION TRANSACTION ISOLATION LEVEL READ UNCOMMITTED")
	wait.Until(k.f, time.Minute, "the first row",
		func() bool { return dirty.Rows("SELECT 1 FROM t WHERE id = 1") != nil })
	return result
}

// testDeadlock has the case of kafka-connect-jdbc#385. The server undoes the smaller transaction.
func testDeadlock(f *fixture) {
	f.db.Run("CREATE TABLE t (id int PRIMARY KEY, v int)", "CREATE TABLE weight (n int)")
	k := f.open("t", "batch.size=2")
	f.db.Run("BEGIN", "INSERT INTO weight VALUES (0)"+strings.Repeat(", (0)", 100), "INSERT INTO t VALUES (2, 0)")
	const v = `,"v":1`
	result := k.tryBlocked(event("c", 3, v), event("c", 4, v), event("c", 1, v), event("c", 2, v))
	f.db.Run("INSERT INTO t VALUES (1, 0)", "COMMIT")
	f.expect(<-result, "")
	f.want("SELECT sum(v), max(next_offset) FROM t, troupe_connect_offsets", "4|4")
}

func testCrashAfterDDL(f *fixture) {
	records := plain(`{"a":1}`, `{"a":2}`, `{"a":3,"b":1}`, `{"a":4,"c":1}`)
	k := f.open("t", evolves)
	f.expect(k.put(records...), "")
	f.expect(k.sink.Close(), "")
	f.want("SELECT count(*), count(c), max(next_offset) FROM t, troupe_connect_offsets", "3|0|3")
	k.at.Next = 0
	f.expect(k.start(), "")
	k.write(records...)
	f.want("SELECT count(*), count(DISTINCT a) FROM t", "4|4")
}

func testFencing(f *fixture) {
	f.db.Run("CREATE TABLE t (id int PRIMARY KEY)")
	first, second := f.open("t"), f.newTask("t")
	second.Name = first.Name
	f.db.Run("BEGIN", "INSERT INTO t VALUES (2)")
	result := first.tryBlocked(plain(`{"id":1}`, `{"id":2}`)...)
	f.expect(second.start(), "")
	f.expect(<-result, "connection")

	first.Commit = func(context.Context, connect.Checkpoints) error { return errors.New("fenced in Kafka") }
	f.expect(first.start(), "fenced in Kafka")
	result = second.tryBlocked(plain(`{"id":1}`, `{"id":2}`)...)
	f.db.Run("DELETE FROM t WHERE id = 2", "UPDATE troupe_connect_offsets SET owner = 'another'", "COMMIT")
	f.expect(<-result, dbsink.ErrFenced.Error())
	f.want("SELECT * FROM t")
}

func testOffsets(f *fixture) {
	k := f.open("t", evolves)
	k.write(plain(`{"n":0}`, `{"n":1}`, `{"n":2}`)...)
	restart := func(want string) {
		f.Helper()
		f.expect(k.start(), "")
		f.want(fmt.Sprintf("SELECT %d, worker_group, next_offset FROM troupe_connect_offsets", k.at.Next), want)
	}
	f.db.Run("UPDATE troupe_connect_offsets SET next_offset = 2") // as after a restore
	f.expect(k.try(), dbsink.ErrFenced.Error())
	restart("2|@|2")
	k.Cluster = "restored"
	restart("2|@restored|2")
	k.at = connect.Checkpoint{Next: 7, Lineage: "set"}
	restart("7|@restored|7")
	k.Rewind = func(_ context.Context, own connect.Checkpoints) error {
		own[k.from] = connect.Checkpoint{Next: 5}
		return nil
	}
	restart("5|@restored|5")
	f.expect(dbsink.Connector(Dialect()).Remove(f.Context(), &k.Task), "")
	f.want("SELECT * FROM troupe_connect_offsets")
}

func testCreatingTogether(f *fixture) {
	results := make(chan error, 4)
	for i := range cap(results) {
		k := f.newTask("t", evolves)
		k.Name = "one"
		k.from.Number = int32(i)
		go func() {
			err := k.start()
			if err == nil {
				err = k.try(plain(fmt.Sprintf(`{"own%d":true}`, i), `{"a":true}`, `{"b":true}`)...)
			}
			results <- err
		}()
	}
	f.expect(errors.Join(<-results, <-results, <-results, <-results), "")
	f.want("SELECT count(*), sum(a), sum(b), sum(own0), sum(own3) FROM t", "12|4|4|1|1")
}

func testRights(f *fixture) {
	const guest = "connection.user=guest"
	f.db.Run("CREATE TABLE t (id int PRIMARY KEY)", "CREATE USER guest", "GRANT INSERT ON t TO guest")
	f.expect(f.newTask("t", guest, confluent).check(), "offsets.table.optional=true")
	java := f.open("t", guest, confluent, "offsets.table.optional=true")
	f.expect(java.check(), "")
	java.write(event("c", 1, ""))
	f.runRemedy(errors.New(java.status["at least once"]), "CREATE TABLE")
	f.runRemedy(f.newTask("t", guest).check(), "GRANT SELECT")

	k := f.newTask("t", guest, evolves, "insert.mode=upsert", "delete.enabled=true")
	f.runRemedy(k.check(), "GRANT SELECT, UPDATE, DELETE")
	f.expect(errors.Join(k.check(), k.start()), "")
	f.runRemedy(k.try(event("c", 2, `,"v":"a"`)), "GRANT ALTER")
	f.expect(k.start(), "")
	k.write(event("c", 2, `,"v":"a"`), event("d", 1, ""))
	f.want("SELECT * FROM t", "2|a")

	k = f.newTask("fresh", guest, evolves)
	f.runRemedy(k.check(), "GRANT CREATE, INSERT")
	f.expect(k.check(), "")
	f.want("SHOW TABLES LIKE 'fresh'")
}

func testConformance(f *fixture) {
	f.db.Run("CREATE TABLE items (item text)")
	connecttest.TestSink(f.T, connecttest.Sink{
		Connector: dbsink.Connector(Dialect()),
		Settings:  func(string) []string { return f.settings() },
		Read:      func(string) []string { return f.db.Rows("SELECT item FROM items") },
	})
}

// testReadOnly needs the server for itself.
func testReadOnly(f *fixture) {
	f.db.Run("CREATE USER writer", "GRANT ALL ON standby.* TO writer", "SET GLOBAL read_only = 1")
	f.expect(f.newTask("t", "connection.user=writer").check(), "name the primary")
	f.db.Run("SET GLOBAL read_only = 0")
}

func testCopyOfPostgres(f *fixture) {
	source := servers.StartPostgres(f.T)
	conn := source.Connect(f.T, "postgres")
	_, err := conn.Exec(f.Context(), `CREATE TABLE t (id uuid, name text, price numeric(5,2), n numeric, ok bool, day date,
		at timestamptz, clock time, span interval, j jsonb, list int[], raw bytea, bits bit(3), p point, body text,
		PRIMARY KEY (id, name)); ALTER TABLE t ALTER body SET STORAGE EXTERNAL;
		INSERT INTO t SELECT md5('')::uuid, unnest('{a,A}'::text[]), 1.5, 0.125, true, '2024-02-29', '2040-01-01 02:00+02',
		'24:00', '1 s', '{"a":1}', '{1}', 'x', '101', '(1,2)', repeat('x', 9000)`)
	f.expect(err, "")
	c := connecttest.Start(f.T, capture.Connector(), dbsink.Connector(Dialect()))
	c.Broker.CreateTopic("shop.public.t", 1)
	c.Put("from", "connector.class=PostgresConnector", "database.hostname=127.0.0.1", "database.port="+source.Port,
		"database.user=postgres", "database.dbname=postgres", "topic.prefix=shop")
	c.Put("to", f.settings("connector.class=MySqlSink", "topics=shop.public.t", evolves)...)
	c.Await("the snapshot", func() bool { return f.db.Rows("SHOW TABLES LIKE 't'") != nil })
	_, err = conn.Exec(f.Context(), "DELETE FROM t WHERE name = 'A'; ALTER TABLE t ADD more int; UPDATE t SET more = 7, ok = false")
	f.expect(err, "")
	c.Await("the update", func() bool { return f.db.Rows("SELECT 1 FROM t WHERE NOT ok") != nil })
	f.want("SELECT name, price, n = 0.125, day, at, clock, span, j, list, raw, bits + 0, ST_AsText(p), length(body), more FROM t",
		`a|1.50|1|2024-02-29|2040-01-01 00:00:00.000000|24:00:00.000000|1000000|{"a": 1}|[1]|x|5|POINT(1 2)|9000|7`)
}
