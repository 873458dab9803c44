//go:build integration

package sink

import (
	"context"
	"fmt"
	"slices"

	"github.com/troupe-broker/troupe/apps/connect/connectors/postgres/capture"
	"github.com/troupe-broker/troupe/sdk/connect"
	"github.com/troupe-broker/troupe/sdk/connect/connecttest"
)

// testFormsWithoutSchemas copies a table in each mode of the source, also flattened. In base64, the
// decimal -26588.24 is "1234".
func testFormsWithoutSchemas(f *fixture) {
	f.exec(`CREATE TABLE t (id numeric(10, 2), day date, PRIMARY KEY (id, day), n numeric(10, 2), doc jsonb, cash money, raw bytea, bits bit(3),
		t3 time(3), t6 time, s3 timestamp(3), s6 timestamp);
		INSERT INTO t SELECT id, '2020-01-01', -26588.24, '{"a": 1}', 1.5, '\xfbff00', B'101', '10:00:00.5', '10:00:00.5',
			'2020-01-01 10:00:00.123', '2020-01-01 10:00:00.123' FROM unnest('{1234, -26588.24}'::numeric[]) id`)
	c := connecttest.Start(f.T, capture.Connector(), Connector())
	flat := []string{"transforms=u", "transforms.u.type=ExtractNewRecordState", "insert.mode=upsert", "time.precision.mode=adaptive"}
	cases := []struct{ source, sink []string }{
		{nil, flat},
		{[]string{"time.precision.mode=connect", "money.fraction.digits=4", "binary.handling.mode=hex"}, nil},
		{[]string{"time.precision.mode=microseconds", "binary.handling.mode=base64-url-safe"}, nil},
		{[]string{"time.precision.mode=nanoseconds", "binary.handling.mode=base64"}, flat},
		{[]string{"time.precision.mode=adaptive_time_microseconds"}, nil},
	}
	for i, both := range cases {
		name := fmt.Sprint("form", i)
		f.exec("CREATE TABLE " + name + " (LIKE t INCLUDING ALL)")
		c.Broker.CreateTopic(name+".forms.t", 1)
		c.Put("from-"+name, slices.Concat(both.source, []string{"connector.class=PostgresConnector", "database.hostname=127.0.0.1",
			"database.port=" + f.server.Port, "database.user=postgres", "database.dbname=postgres", "topic.prefix=" + name, "slot.name=" + name,
			"publication.name=" + name, "table.include.list=forms.t", "key.converter=JsonConverter", "value.converter=JsonConverter",
			"key.converter.schemas.enable=false", "value.converter.schemas.enable=false"})...)
		c.Put(name, slices.Concat(both.sink, []string{"connector.class=PostgresSink", "connection.url=" + f.url, "topics=" + name + ".forms.t",
			"table.name.format=" + name})...)
	}
	awaitCopies := func() {
		want := f.rows("TABLE t ORDER BY id")
		for i := range cases {
			c.Await(fmt.Sprint("an equal copy in form", i), func() bool { return f.rows(fmt.Sprintf("TABLE form%d ORDER BY id", i)) == want })
		}
	}
	awaitCopies()
	f.exec("DELETE FROM t WHERE id < 0; INSERT INTO t VALUES (5, '2020-01-02')")
	awaitCopies()
}

// testModesOfDebezium has events without Troupe's headers.
func testModesOfDebezium(f *fixture) {
	f.exec("CREATE TABLE t (id int PRIMARY KEY, s timestamp, cash money, raw bytea); CREATE TABLE days (id date PRIMARY KEY, v int)")
	f.open("t", "time.precision.mode=connect", "money.fraction.digits=4", "binary.handling.mode=hex").
		write(event("c", 1, `"s":1500,"cash":"Opg=","raw":"beef"`))
	f.want("SELECT s, cash::numeric, raw FROM t", `1970-01-01 00:00:01.5|1.50|\xbeef`)
	f.open("flat", "table.name.format=t", "insert.mode=upsert").
		wantRejected(record(`{"id":1}`, `{"s":1500}`, "__debezium.context.taskId=0"), "set time.precision.mode")
	f.open("days").write(event("c", 1, `"v":1`), event("c", 2, `"v":2`), tombstone(1))
	f.want("TABLE days", "1970-01-03|2")
}

func testKeysInValues(f *fixture) {
	f.exec("CREATE TABLE t (id int PRIMARY KEY, v int CHECK (v > 0)); INSERT INTO t VALUES (1, 1), (2, 2)")
	update := func(before, after string) string {
		return fmt.Sprintf(`{"op":"u","source":{},"before":%s,"after":%s}`, before, after)
	}
	settings := []string{"pk.mode=record_value", "pk.fields=id"}
	d := f.open("t", settings...)
	d.write(plain(update(`{"id":1,"v":1}`, `{"id":3,"v":1}`)), plain(update(`{"id":2,"v":2}`, `{"id":2,"v":4}`)),
		plain(update(`null`, `{"id":2,"v":5}`)), plain(update(`{"id":null}`, `{"id":2,"v":6}`)))
	f.want("TABLE t ORDER BY id", "2|6;3|1")

	d.task.Reject = func(_ context.Context, _ *connect.Record, reason error) error { return reason }
	f.wantError(d.try(plain(update(`{"id":3,"v":1}`, `{"id":7,"v":0}`))), "check constraint")
	d.Close()
	d = f.open("t", settings...)
	d.next = 4 // the record that was applied in part is not skipped
	d.write(plain(update(`{"id":3,"v":1}`, `{"id":7,"v":7}`)))
	f.want("TABLE t ORDER BY id", "2|6;7|7")
}

// testVectors has types that look like arrays, and arrays of domains, also in the key.
func testVectors(f *fixture) {
	f.exec(`CREATE DOMAIN ints AS int[]; CREATE DOMAIN day AS date;
		CREATE TABLE t (id int2vector, days day[], o oidvector, l ints[], PRIMARY KEY (id, days)); CREATE TABLE copy (LIKE t INCLUDING ALL);
		INSERT INTO t VALUES ('1 2', '{2020-01-05}', '3 4', '{"{1,2}","{3}",NULL}')`)
	c := connecttest.Start(f.T, capture.Connector(), Connector())
	c.Put("from", "connector.class=PostgresConnector", "database.hostname=127.0.0.1", "database.port="+f.server.Port, "database.user=postgres",
		"database.dbname=postgres", "topic.prefix=x", "slot.name=vectors", "publication.name=vectors", "table.include.list=vectors.t")
	c.AwaitValues("x.vectors.t", 1)
	f.exec("UPDATE t SET o = '5'")
	c.Put("to", "connector.class=PostgresSink", "connection.url="+f.url, "topics=x.vectors.t", "table.name.format=copy")
	c.Await("an equal copy", func() bool { return f.rows("TABLE copy") == f.rows("TABLE t") })
	f.exec("DELETE FROM t")
	c.Await("an empty copy", func() bool { return f.rows("TABLE copy") == "" })
}

// testUnits has events without schemas from before and after wider types, and a changed key.
func testUnits(f *fixture) {
	f.exec(`CREATE TABLE t (id numeric(5, 1) PRIMARY KEY, n numeric(10, 2), at timestamp(3), day date, list numeric(4, 1)[]);
		INSERT INTO t VALUES (1, 12.34, '2026-01-01 10:00', '2026-01-02', '{1.5,NULL}');
		CREATE TABLE copy (id numeric(9, 3) PRIMARY KEY, n numeric(10, 2), at timestamp(3), day date, list numeric[])`)
	c := connecttest.Start(f.T, capture.Connector(), Connector())
	c.Put("from", "connector.class=PostgresConnector", "database.hostname=127.0.0.1", "database.port="+f.server.Port, "database.user=postgres",
		"database.dbname=postgres", "topic.prefix=x", "slot.name=units", "publication.name=units", "table.include.list=units.t",
		"key.converter.schemas.enable=false", "value.converter.schemas.enable=false")
	c.AwaitValues("x.units.t", 1)
	f.exec("ALTER TABLE t ALTER n TYPE numeric(12, 4), ALTER at TYPE timestamp(6); UPDATE t SET id = 2")
	sink := []string{"connector.class=PostgresSink", "connection.url=" + f.url, "topics=x.units.t"}
	c.Put("copy", append(sink, "table.name.format=copy")...)
	c.Await("the copy", func() bool { return f.rows("TABLE copy") == "2.000|12.34|2026-01-01 10:00:00|2026-01-02|{1.5,NULL}" })

	f.exec("CREATE TABLE flat (id numeric PRIMARY KEY)")
	c.Put("flat", append(sink, "table.name.format=flat", "insert.mode=upsert", "auto.evolve=true", "transforms=u,a,b",
		"transforms.u.type=ExtractNewRecordState", "transforms.a.type=TimestampConverter$Value", "transforms.a.field=day",
		"transforms.a.target.type=unix", "transforms.b.type=TimestampConverter$Value", "transforms.b.field=day",
		"transforms.b.target.type=string", "transforms.b.format=dd.MM.yyyy")...)
	c.Await("the flat copy", func() bool { return f.rows("SELECT id FROM flat") == "2.0" })
	f.want("SELECT n, at, day FROM flat", "12.3400|2026-01-01 10:00:00|02.01.2026")
}
