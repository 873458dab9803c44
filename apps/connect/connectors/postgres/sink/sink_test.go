//go:build integration

package sink

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/apps/connect/database/dbsink"
	"github.com/troupe-broker/troupe/sdk/connect"
	"github.com/troupe-broker/troupe/sdk/connect/connecttest"
)

// numbered returns records with n from first to before end.
func numbered(first, end int) (records []connect.Record) {
	for n := first; n < end; n++ {
		records = append(records, plain(fmt.Sprintf(`{"n":%d}`, n)))
	}
	return records
}

func testBadRows(f *fixture) {
	f.exec("CREATE TABLE t (n int CHECK (n NOT IN (3, 4, 77, 105)))")
	d := f.open("t", "batch.size=32")
	f.must(d.try(numbered(0, 100)...))
	if got := slices.Sorted(maps.Keys(d.rejected)); !slices.Equal(got, []int64{3, 4, 77}) {
		f.Errorf("rejected %v", got)
	}
	f.want("SELECT count(*) FROM t", "97")

	d.task.Reject = func(_ context.Context, _ *connect.Record, reason error) error { return reason }
	f.wantError(d.try(numbered(100, 110)...), "check constraint")
	f.want("SELECT max(n), max(next_offset) FROM t, troupe_connect_offsets", "104|105")

	f.open("u", "table.name.format=t").wantRejected(plain(`{"n":"a \"secret\""}`), `for type integer: "..." (`)
}

func testOversizedRows(f *fixture) {
	f.exec("CREATE TABLE t (n int); CREATE INDEX ON t ((repeat(md5(n::text), CASE n WHEN 2 THEN 100000 ELSE 1 END)))")
	d := f.open("t")
	f.must(d.try(numbered(0, 4)...))
	f.want("SELECT string_agg(n::text, '' ORDER BY n) FROM t", "013")
}

func testManyBadRows(f *fixture) {
	f.exec("CREATE TABLE t (id int PRIMARY KEY, v int, body text); INSERT INTO t SELECT generate_series(1, 1000)")
	var records []connect.Record
	for id := range 1000 {
		if id%100 == 50 {
			id = -id
		}
		records = append(records, event("u", id+1, `"v":1,"body":`+unchanged))
	}
	d := f.open("t")
	f.must(d.put(records...))
	f.must(d.Sink.(*dbsink.Sink).Drain(f.Context()))
	f.want("SELECT count(v) >= 50, count(v) = (SELECT next_offset - (next_offset + 49) / 100 FROM troupe_connect_offsets) FROM t", "t|t")
	if len(d.rejected) != 10 {
		f.Errorf("%d records are rejected, want 10", len(d.rejected))
	}
	d.write()
	f.want("SELECT count(v) FROM t", "990")
}

// testFailures checks that faults of the database fail the task, and reject nothing.
func testFailures(f *fixture) {
	f.exec("CREATE TABLE t (n int)")
	fails := func(d *driver, r connect.Record, text string) {
		f.Helper()
		f.wantError(d.try(r), text)
		if len(d.rejected) > 0 {
			f.Errorf("rejected %v", d.rejected)
		}
	}
	fails(f.open("missing"), plain(`{"n":1}`), "auto.create")
	fails(f.open("t"), plain(`{"other":1}`), "auto.evolve")
	fails(f.open("t", "insert.mode=upsert"), record(`{"n":1}`, `{}`), "needs a primary key")
	d := f.open("t", "statement.timeout.ms=2000")
	f.exec("BEGIN; LOCK t")
	fails(d, plain(`{"n":1}`), "timeout")
	f.exec("ROLLBACK")
	d = f.open("t", "connection.url="+f.url+"&ApplicationName=doomed")
	f.want("SELECT pg_terminate_backend(pid, 60000) FROM pg_stat_activity WHERE application_name = 'doomed'", "t")
	fails(d, plain(`{"n":1}`), "")
	f.want("SELECT count(*) FROM t", "0")
}

func testFencing(f *fixture) {
	f.exec("CREATE TABLE t (n int PRIMARY KEY)")
	hanging := f.open("t")
	hanging.write(numbered(0, 2)...)
	f.must(hanging.put(numbered(2, 4)...))
	f.must(hanging.Sink.(*dbsink.Sink).Drain(f.Context()))

	idle := f.open("t")
	idle.write(numbered(0, 5)...) // the first two are below the stored offset
	f.wantError(hanging.try(), "")

	last := f.open("t")
	f.wantError(idle.try(numbered(5, 6)...), dbsink.ErrFenced.Error())
	_, err := f.tryOpen(last.from, connect.Checkpoint{Lineage: "older"}, errors.New("fenced in Kafka"))
	f.wantError(err, "fenced in Kafka")
	last.write(numbered(0, 6)...)

	f.must(last.put(numbered(6, 7)...))
	f.must(last.Sink.(*dbsink.Sink).Drain(f.Context()))
	f.exec("UPDATE troupe_connect_offsets SET owner = 'another'")
	f.wantError(last.try(), dbsink.ErrFenced.Error())
	f.want("TABLE t ORDER BY n", "0;1;2;3;4;5")
}

func testLostCommits(f *fixture) {
	from := connect.Partition{Topic: "t"}
	reopen := func(at connect.Checkpoint, want int64) *driver {
		f.Helper()
		d := f.openAt(from, at, "auto.create=true")
		if d.next != want {
			f.Fatalf("the sink reads from offset %d, want %d", d.next, want)
		}
		return d
	}
	d := reopen(connect.Checkpoint{Next: 10, Lineage: "first"}, 10)
	d.write(numbered(10, 20)...)
	f.exec("DELETE FROM t WHERE n >= 15; UPDATE troupe_connect_offsets SET next_offset = 15")
	f.wantError(d.try(), dbsink.ErrFenced.Error())
	d = reopen(d.checkpoint(), 15)
	d.write(numbered(15, 20)...)
	f.want("SELECT count(*), count(DISTINCT n) FROM t", "10|10")

	f.exec("DROP TABLE t, troupe_connect_offsets")
	reopen(d.checkpoint(), 10).write(numbered(10, 20)...)
	d = reopen(connect.Checkpoint{Next: 18, Lineage: "set by an operator"}, 18)
	d.write(numbered(18, 20)...)
	f.want("SELECT count(*), count(DISTINCT n) FROM t", "12|10")

	// The database goes back to the moment at which the offset was set, and then behind it.
	f.exec("UPDATE troupe_connect_offsets SET lineage = 'first', next_offset = 20")
	d = reopen(d.checkpoint(), 18)
	for _, change := range []string{"UPDATE troupe_connect_offsets SET lineage = 'first', next_offset = 15", "DELETE FROM troupe_connect_offsets"} {
		f.exec(change)
		_, err := f.tryOpen(from, d.checkpoint(), nil)
		f.wantError(err, "lacks commits of t/0 from before its offset was set")
	}
	reopen(connect.Checkpoint{Next: 15, Lineage: "set again"}, 15)
}

func testCreatingTogether(f *fixture) {
	errs := make([]error, 4)
	var tasks sync.WaitGroup
	for i := range errs {
		tasks.Go(func() {
			d, err := f.tryOpen(connect.Partition{Topic: "made.t", Number: int32(i)}, connect.Checkpoint{}, nil, "schema.evolution=basic",
				"batch.size=1")
			if err == nil {
				err = d.try(plain(fmt.Sprintf(`{"own%d":1}`, i)), plain(`{"a":1}`), plain(`{"b":1}`))
			}
			errs[i] = err
		})
	}
	tasks.Wait()
	f.must(errors.Join(errs...))
	f.want("SELECT count(*), sum(a), sum(b), sum(own0), sum(own3) FROM made.t", "12|4|4|1|1")
}

func testCheck(f *fixture) {
	f.exec("CREATE ROLE guest LOGIN; GRANT USAGE ON SCHEMA checks TO guest; CREATE TABLE t (n int)")
	try := func(settings ...string) error {
		task := f.task("c", settings...)
		return Connector().Check(f.Context(), &task)
	}
	f.must(try("topics=t,later", "delete.enabled=true"))
	f.wantError(try("connection.url=jdbc:mysql://127.0.0.1/x"), "connection.url: ")
	f.wantError(try("connection.user=stranger"), "connection.user: ")
	err := try("pk.mode=none", "insert.mode=upsert", "delete.enabled=true", "table.name.format=${table}")
	for _, setting := range []string{"pk.mode: ", "delete.enabled: ", "table.name.format: "} {
		f.wantError(err, setting)
	}
	err = try("connection.user=guest", "topics=t")
	f.wantError(err, "GRANT INSERT ON")
	f.wantError(err, "may not create the table")
	f.want("SELECT to_regclass('troupe_connect_offsets')", "NULL")
}

func testConformance(f *fixture) {
	connecttest.TestSink(f.T, connecttest.Sink{
		Connector: Connector(),
		Settings:  func(string) []string { return []string{"connection.url=" + f.url, "auto.create=true"} },
		Read:      func(string) []string { return []string{f.rows("TABLE items")} },
	})
}

func testWorker(f *fixture) {
	c := connecttest.Start(f.T, Connector())
	c.Broker.Write("shop.Orders", kgo.KeyStringRecord(`{"id":1}`, `{"Total":5}`), kgo.KeyStringRecord(`{"id":2}`, `{"Total":"many"}`))
	c.Put("orders", "connector.class="+debeziumClass, "topics=shop.Orders", "connection.url=jdbc:"+strings.Replace(f.url, "postgres@", "", 1),
		"connection.username=postgres", "insert.mode=upsert", "primary.key.mode=record_key", "schema.evolution=basic",
		"errors.tolerance=all", "errors.deadletterqueue.topic.name=letters")
	if letters := c.AwaitValues("letters", 1); letters[0] != `{"Total":"many"}` {
		f.Errorf("the dead letters are %q", letters)
	}
	c.Await("the row", func() bool { return f.rows("SELECT id, total FROM shop_orders") == "1|5" })
	f.must(c.Worker.Purge(f.Context(), "orders"))
	f.want("SELECT count(*) FROM troupe_connect_offsets", "0")
}
