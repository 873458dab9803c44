//go:build integration

package sink

import (
	"fmt"
	"strings"

	"github.com/troupe-broker/troupe/apps/connect/connectors/postgres/capture"
	"github.com/troupe-broker/troupe/sdk/connect"
	"github.com/troupe-broker/troupe/sdk/connect/connecttest"
	"github.com/troupe-broker/troupe/sdk/connect/worker"
	"github.com/troupe-broker/troupe/sdk/embed"
)

const allTypes = `CREATE TYPE mood AS ENUM ('sad', 'fine');
CREATE TABLE kinds (id integer PRIMARY KEY, yes boolean, small smallint, big bigint, f4 real, f8 double precision, fixed numeric(10, 2),
	free numeric, cash money, padded char(4), short varchar(20) DEFAULT 'none', long text, raw bytea, day date, clock time, zoned timetz,
	stamp timestamp, stamp3 timestamp(3), moment timestamptz, span interval, u uuid, j json, jb jsonb, m mood, address inet, bits bit(10),
	more varbit, p point, r int4range, h hstore, ints integer[], texts text[], days date[], prices numeric(4, 1)[]);
ALTER TABLE kinds ALTER long SET STORAGE EXTERNAL;
CREATE TABLE existing (LIKE kinds INCLUDING ALL);
CREATE TABLE bare (LIKE kinds INCLUDING ALL);`

// someRows has the keys n+1 to n+4, with n as its argument.
const someRows = `INSERT INTO kinds VALUES (%[1]d + 1, true, -32768, 9223372036854775807, 0.1, 0.1, -1234.56, 3.14159, 12.34, 'ab', 'zwölf',
	repeat(E'a\nb', 700), '\x00ff', '2024-02-29', '12:34:56.789012', '12:34:56.5+02', '2024-02-29 12:34:56.789012',
	'2024-02-29 12:34:56.789', '2024-02-29 12:34:56.789012+02', '1 year 2 months 3 days 04:05:06.7', 'a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11',
	'{"b": 1,  "a": [null]}', '{"b": 1}', 'fine', '192.0.2.1/24', B'0000000011', B'0010', '(1.5,-2)', '[1,10)', 'a=>1, b=>NULL',
	'{1,NULL,3}', '{"x y","","\"",NULL}', '{2024-01-01}', '{1.5,NULL}');
INSERT INTO kinds (id, short) VALUES (%[1]d + 2, NULL);
INSERT INTO kinds (id, f4, f8, fixed, free, day, clock, stamp, stamp3, moment, span, long, raw, more, h, ints, prices) VALUES
	(%[1]d + 3, 'NaN', '-Infinity', 'NaN', 1e30, 'infinity', '24:00:00', 'infinity', '1969-12-31 23:59:59.999', '-infinity', '-1 s', '', '',
		B'', '', '{}', '{NaN}'),
	(%[1]d + 4, 3.4e38, 5e-324, 0, 'Infinity', '0044-03-15 BC', '00:00', '0044-03-15 12:00 BC', '-infinity', '12345-01-01 00:00Z',
		'-1 month 1 day', '\N', NULL, B'0', NULL, '{{1,2},{3,4}}', '{}');`

// testCopies copies a table through the source and the sink: into one that exists, with and without
// schemas, and into one that the sink creates.
func testCopies(f *fixture) {
	f.exec(allTypes + fmt.Sprintf(someRows, 0))
	c := connecttest.Start(f.T, capture.Connector(), Connector())
	for prefix, hasSchemas := range map[string]string{"typed": "true", "bare": "false"} {
		c.Broker.CreateTopic(prefix+".copies.kinds", 1)
		c.Put("from-"+prefix, "connector.class=PostgresConnector", "database.hostname=127.0.0.1", "database.port="+f.server.Port,
			"database.user=postgres", "database.dbname=postgres", "topic.prefix="+prefix, "slot.name="+prefix, "publication.name="+prefix,
			"table.include.list=copies.kinds", "exact.value.headers=true", "skipped.operations=none", "key.converter=JsonConverter",
			"value.converter=JsonConverter", "key.converter.schemas.enable="+hasSchemas, "value.converter.schemas.enable="+hasSchemas)
	}
	for table, prefix := range map[string]string{"existing": "typed", "created": "typed", "bare": "bare"} {
		c.Put(table, "connector.class=PostgresSink", "connection.url="+f.url, "topics="+prefix+".copies.kinds", "table.name.format="+table,
			"auto.create=true")
	}
	compare := func(last int) {
		f.Helper()
		for _, table := range []string{"existing", "bare", "created"} {
			c.Await("the last row in "+table, func() bool { return f.rows("SELECT max(id) FROM "+table) == fmt.Sprint(last) })
		}
		want := f.rows("TABLE kinds ORDER BY id")
		f.want("TABLE existing ORDER BY id", want)
		f.want("TABLE bare ORDER BY id", want)
		// The created table has an hstore as JSON. All other columns are compared through their text.
		f.want(`SELECT k.* FROM created c, populate_record(NULL::kinds, hstore(c) || hstore('h', (SELECT coalesce(hstore(array_agg(key),
			array_agg(value)), '')::text FROM json_each_text(c.h) HAVING c.h IS NOT NULL))) k ORDER BY 1`, want)
	}
	compare(4)
	f.exec("TRUNCATE kinds;" + fmt.Sprintf(someRows, 10))
	f.exec("UPDATE kinds SET small = 1; DELETE FROM kinds WHERE id = 12; UPDATE kinds SET id = 20 WHERE id = 11")
	compare(20)
}

// testMaskedCopies masks columns with exact headers, once in the source and once in the sink.
func testMaskedCopies(f *fixture) {
	f.exec(`CREATE TABLE staff (id int PRIMARY KEY, pay numeric, ids text[], bonus numeric, kept numeric);
		INSERT INTO staff VALUES (1, 91234.50, '{{1},{2}}', 700.00, 'NaN');
		CREATE TABLE early (LIKE staff); CREATE TABLE late (LIKE staff)`)
	c := connecttest.Start(f.T, capture.Connector(), Connector())
	masks := []string{"transforms=u,m,x", "transforms.u.type=ExtractNewRecordState", "transforms.m.type=MaskField$Value",
		"transforms.m.fields=pay,ids", "transforms.x.type=ReplaceField$Value", "transforms.x.exclude=bonus"}
	for name, both := range map[string][2][]string{"early": {masks, nil}, "late": {nil, masks}} {
		c.Broker.CreateTopic(name+".masked.staff", 1)
		c.Put("from-"+name, append(both[0], "connector.class=PostgresConnector", "database.hostname=127.0.0.1",
			"database.port="+f.server.Port, "database.user=postgres", "database.dbname=postgres", "topic.prefix="+name, "slot.name="+name,
			"publication.name="+name, "table.include.list=masked.staff", "exact.value.headers=true")...)
		c.Put(name, append(both[1], "connector.class=PostgresSink", "connection.url="+f.url, "topics="+name+".masked.staff",
			"table.name.format="+name)...)
	}
	for _, name := range []string{"early", "late"} {
		c.Await("the row in "+name, func() bool { return f.rows("SELECT count(*) FROM "+name) == "1" })
		f.want("SELECT concat_ws(' ', pay, ids, bonus, kept) FROM "+name, "0 {} NaN")
	}

	c.Put("failing", "connector.class=PostgresConnector", "database.hostname=127.0.0.1", "database.port="+f.server.Port,
		"database.user=postgres", "database.dbname=postgres", "topic.prefix=failing", "slot.name=failing", "publication.name=failing",
		"table.include.list=masked.staff", "transforms=x,m", "transforms.x.type=ExtractField$Value", "transforms.x.field=absent",
		"transforms.m.type=MaskField$Key", "transforms.m.fields=id")
	if message := c.AwaitError("failing", "absent"); strings.Contains(message, `"id"`) {
		f.Errorf("the error has the key that is to be masked: %s", message)
	}
}

// testScrubbedCopy has columns whose names Avro forbids, and whose values need headers.
func testScrubbedCopy(f *fixture) {
	f.exec(`CREATE TABLE t (id int PRIMARY KEY, n int, "a b" float8[], "c d" numeric(5, 1)); ALTER TABLE t ALTER "a b" SET STORAGE EXTERNAL;
		INSERT INTO t VALUES (1, 0, array_fill(0.5, '{2000}'), 'NaN')`)
	c := connecttest.StartWith(f.T, worker.Options{Connectors: []*connect.Connector{capture.Connector(), Connector()}}, embed.Registry())
	avro := []string{"value.converter=AvroConverter", "value.converter.schema.registry.url=" + c.Broker.RegistryURL()}
	c.Put("from", append(avro, "connector.class=PostgresConnector", "database.hostname=127.0.0.1", "database.port="+f.server.Port,
		"database.user=postgres", "database.dbname=postgres", "topic.prefix=x", "slot.name=scrubbed", "publication.name=scrubbed",
		"table.include.list=scrubbed.t", "value.converter.scrub.invalid.names=true")...)
	c.AwaitValues("x.scrubbed.t", 1)
	f.exec("UPDATE t SET n = 1")
	c.Put("to", append(avro, "connector.class=PostgresSink", "connection.url="+f.url, "topics=x.scrubbed.t", "table.name.format=copy",
		"auto.create=true")...)
	c.Await("the update", func() bool { return f.rows("SELECT n FROM copy") == "1" })
	f.want("SELECT cardinality(a_b), c_d FROM copy", "2000|NaN")
}

// testAuditTable flattens rows whose columns have the names of an envelope's fields. The sink
// "twice" gets them flattened already.
func testAuditTable(f *fixture) {
	f.exec(`CREATE TABLE t (id int PRIMARY KEY, op text, source text, after numeric, v float8[], a numeric(5, 2), n int);
		ALTER TABLE t ALTER v SET STORAGE EXTERNAL;
		INSERT INTO t VALUES (1, 'd', 'web', 1.5, array_fill(0.5, '{2000}'), 'NaN', 0), (2, NULL, NULL, NULL, '{{1},{2}}', 'NaN', 0)`)
	c := connecttest.Start(f.T, capture.Connector(), Connector())
	flat := []string{"transforms=u", "transforms.u.type=ExtractNewRecordState"}
	ways := map[string][2][]string{"early": {flat, nil}, "late": {nil, flat}, "twice": {flat, flat}}
	for name, both := range ways {
		f.exec("CREATE TABLE " + name + " (LIKE t INCLUDING ALL)")
		c.Put("from-"+name, append(both[0], "connector.class=PostgresConnector", "database.hostname=127.0.0.1",
			"database.port="+f.server.Port, "database.user=postgres", "database.dbname=postgres", "topic.prefix="+name, "slot.name=audit_"+name,
			"publication.name=audit_"+name, "table.include.list=audit.t")...)
		c.Put(name, append(both[1], "connector.class=PostgresSink", "connection.url="+f.url, "topics="+name+".audit.t",
			"table.name.format="+name, "insert.mode=upsert")...)
	}
	for _, change := range []string{"", "UPDATE t SET n = 1"} {
		f.exec(change)
		for name := range ways {
			c.Await("an equal copy in "+name, func() bool { return f.rows("TABLE "+name+" ORDER BY id") == f.rows("TABLE t ORDER BY id") })
		}
	}
}
