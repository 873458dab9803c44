//go:build integration

package sink

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/sdk/connect"
)

const unchanged = `"__debezium_unavailable_value"`

func testModes(f *fixture) {
	f.open("coordinates", "auto.create=true", "pk.mode=kafka", "fields.whitelist=a").write(plain(`{"a":1,"b":2}`))
	f.want("TABLE coordinates", "coordinates|0|0|1")

	d := f.open("by_value", "schema.evolution=basic", "primary.key.mode=record_value", "primary.key.fields=b,a", "insert.mode=upsert",
		"field.exclude.list=by_value:secret", "field.include.list=other:a")
	d.write(plain(`{"a":1,"b":2,"v":"x","secret":1}`), plain(`{"a":1,"b":3,"v":"y"}`))
	d.write(plain(`{"v":"z","b":2,"a":1}`))
	d.wantRejected(plain(`{"a":1}`), `lacks the field "b"`)
	d.wantRejected(plain(`{"a":1,"b":null}`), "null")
	f.want("TABLE by_value ORDER BY b", "2|1|z;3|1|y")

	d = f.open("by_key", "auto.create=true", "pk.mode=record_key", "pk.fields=id", "insert.mode=upsert", "delete.enabled=true")
	d.write(record("1", `{"v":"a"}`), record("2", `{"v":"b"}`), record("3", `{"v":"c"}`))
	d.write(record("1", ""))
	f.open("updates", "table.name.format=by_key", "insert.mode=update", "delete.enabled=false").
		write(record(`{"id":2}`, `{"v":"new"}`), record(`{"id":4}`, `{"v":"none"}`), tombstone(3))
	f.want("TABLE by_key ORDER BY id", "2|new;3|c")

	f.exec("CREATE TABLE spelled (id numeric PRIMARY KEY, v text); INSERT INTO spelled VALUES (1)")
	f.open("spelled", "insert.mode=upsert").write(record(`{"id":1.0}`, `{"v":"a"}`), record(`{"id":1.00}`, `{"v":"b"}`))
	f.want("TABLE spelled", "1|b")

	d = f.open("keyless", "auto.create=true")
	d.write(plain(`{"op":"c","source":{},"after":{"v":1}}`), tombstone(1))
	d.wantRejected(plain(`{"op":"u","source":{},"after":{"v":2}}`), "no key")
	d.wantRejected(plain(`{"op":"d","source":{},"before":{"v":1}}`), "no key")
	f.want("TABLE keyless", "1")
}

func testNames(f *fixture) {
	f.open("shop.fresh.Kinds", "auto.create=true").write(plain(`{"A":1}`))
	f.want(`SELECT "A" FROM fresh."Kinds"`, "1")
	f.open("shop.public.Kinds", "auto.create=true", "connector.class="+debeziumClass).write(plain(`{"A":2}`))
	f.want("SELECT a FROM shop_public_kinds", "2")
	f.open("events", "auto.create=true", "table.name.format=${source.schema}.copy_${source.table}").write(event("c", 1, `"v":3`))
	f.want(`TABLE names."copy_a.B"`, "1|3")

	d := f.open("t", "schema.evolution=basic", "insert.mode=upsert")
	for range 2 {
		d.write(record(`{"@%s":1}`, `{"a\"); DROP TABLE t; --":"x"}`))
	}
	d.wantRejected(record(`{"@%s":1}`, `{"`+strings.Repeat("ä", 32)+`":1}`), "63 bytes")
	d.wantRejected(record(`{"@%s":1}`, `{"xmin":1}`), "reserves")
	f.wantColumns("t", `@%s bigint, a"); DROP TABLE t; -- text`)
	for _, topic := range []string{"troupe_connect_offsets", "names.troupe_connect_offsets", "pg_class", "pg_temp.x"} {
		f.open(topic, "schema.evolution=basic").wantRejected(plain(`{"owner":"x"}`), "reserved")
	}
	f.open(strings.Repeat("t", 64), "auto.create=true").wantRejected(plain(`{"a":1}`), "63 bytes")
}

func testSpecialColumns(f *fixture) {
	f.exec(`CREATE TABLE t (id int GENERATED ALWAYS AS IDENTITY PRIMARY KEY, n int GENERATED ALWAYS AS IDENTITY, v int,
		twice int GENERATED ALWAYS AS (2 * v) STORED); CREATE VIEW seen AS SELECT id, v FROM t`)
	d := f.open("t")
	d.write(event("c", 7, `"n":70,"v":1,"twice":2`))
	d.write(event("u", 7, `"n":70,"v":2,"twice":4`), event("u", 8, `"n":80,"v":3,"twice":6`))
	f.open("seen").write(plain(`{"v":5}`))
	f.want("TABLE t ORDER BY id", "1|1|5|10;7|70|2|4;8|80|3|6")
}

func testPlaceholders(f *fixture) {
	f.exec("CREATE TABLE t (id int PRIMARY KEY, v int, body text NOT NULL, image bytea, ints int[])")
	const rest = `,"body":` + unchanged + `,"image":"X19kZWJleml1bV91bmF2YWlsYWJsZV92YWx1ZQ==","ints":null`
	d := f.open("t", "binary.handling.mode=bytes")
	d.write(event("c", 1, `"v":1,"body":"long","image":"AQ==","ints":[1]`), event("u", 1, `"v":2`+rest, "__troupe.unchanged.ints="))
	f.want("TABLE t", `1|2|long|\x01|{1}`)
	d.write(event("d", 1, "", `__debezium.newkey={"id":2}`))
	d.write(tombstone(1, `__debezium.newkey={"id":2}`), event("c", 2, `"v":3`+rest, "__troupe.unchanged.ints=", `__debezium.oldkey={"id":1}`))
	f.open("flat", "table.name.format=t", "insert.mode=upsert").write(record(`{"id":2}`, `{"v":4,"body":`+unchanged+`}`,
		"__debezium.context.connectorName=postgresql"))
	d.wantRejected(event("u", 9, `"v":1`+rest), "REPLICA IDENTITY FULL")
	d.wantRejected(record(`{"id":2}`, `{"op":"u","after":{"id":2,"v":9}}`, "__debezium.context.taskId=0"), "without its field source")
	f.open("hoisted", "table.name.format=t", "insert.mode=upsert").wantRejected(record(`{"id":2}`, `{"body":{"text":`+unchanged+`}}`,
		"__debezium.context.connectorName=postgresql"), `"body" has a placeholder`)
	f.want("TABLE t", `2|4|long|\x01|{1}`)
}

func testInsertedPlaceholders(f *fixture) {
	f.exec("CREATE TABLE t (id int, a text, b jsonb, c int[], d int[] NOT NULL)")
	update := event("u", 1, `"a":`+unchanged+`,"b":`+unchanged+`,"c":[95],"d":null`, "__troupe.unchanged.c=",
		"__troupe.unchanged.d=")
	f.open("t", "insert.mode=insert", "pk.mode=none").wantFailure("t.a: an unchanged long value", update)
	d := f.open("t", "insert.mode=insert", "pk.mode=none", "accept.loss=t.[a-d]")
	d.write(update)
	f.want("TABLE t", "1|__debezium_unavailable_value|"+unchanged+"|NULL|{}")
	d.wantRejected(plain(`{"id":"","d":[]}`), `the column "id"`)
}

func testLiteralPlaceholders(f *fixture) {
	f.exec("CREATE TABLE t (id int PRIMARY KEY, body text); INSERT INTO t VALUES (1, 'old'), (2, 'old')")
	const body = `"body":` + unchanged
	f.open("t", "insert.mode=upsert").write(event("u", 1, body, "__troupe.value.body=__debezium_unavailable_value"),
		record(`{"id":2}`, "{"+body+"}"), event("c", 3, body), event("r", 4, body))
	f.want("SELECT count(*) FROM t WHERE body = '__debezium_unavailable_value'", "4")
}

func testIncomplete(f *fixture) {
	f.exec("CREATE TABLE t (id int PRIMARY KEY, v int, a text, b text NOT NULL, c jsonb NOT NULL DEFAULT '1')")
	const lacking, old = `"v":1,"a":` + unchanged + `,"b":` + unchanged + `,"c":` + unchanged, `__debezium.oldkey={"id":1}`
	for partitions := range int32(2) {
		d := f.open("t")
		d.task.Partitions["t"] += partitions
		d.wantFailure("a new row lacks its unchanged long values", event("c", 2, lacking, old))
	}
	f.want("TABLE t", "")
	d := f.open("t", "accept.loss=t")
	d.write(event("d", 1, "", `__debezium.newkey={"id":2}`), event("c", 2, lacking, old))
	d.task.Partitions["t"] = 2
	d.write(event("c", 3, lacking, old), event("c", 4, `"v":1,"a":"read","b":"again"`, old))
	f.want("TABLE t ORDER BY id", "2|1|NULL|__debezium_unavailable_value|1;3|1|NULL|__debezium_unavailable_value|1;4|1|read|again|1")
	d.write(event("c", 5, `"v":1,"b":null`, "__troupe.unchanged.b="))
	f.want("SELECT b FROM t WHERE id = 5", "__debezium_unavailable_value")
}

func testIdentities(f *fixture) {
	f.exec(`CREATE TABLE t (id int GENERATED ALWAYS AS IDENTITY PRIMARY KEY, n int GENERATED ALWAYS AS IDENTITY, body text);
		CREATE TABLE parent (LIKE t INCLUDING ALL); CREATE TABLE child (id int REFERENCES parent)`)
	d := f.open("t")
	d.write(event("c", 1, `"n":1,"body":"a"`), event("c", 2, `"n":2,"body":"b"`))
	d.write(event("u", 1, `"n":3,"body":"c"`), event("d", 2, "", `__debezium.newkey={"id":5}`),
		event("c", 5, `"n":4,"body":`+unchanged, `__debezium.oldkey={"id":2}`))
	f.want("TABLE t ORDER BY id", "1|3|c;5|4|b")
	d = f.open("parent")
	d.write(event("c", 1, `"n":1,"body":"a"`))
	d.wantRejected(event("u", 1, `"n":2,"body":"b"`), `ALTER "n" SET GENERATED BY DEFAULT`)
	f.want("TABLE parent", "1|1|a")
}

func testNewPrimaryKey(f *fixture) {
	f.exec(`CREATE TABLE t (id int, v int); INSERT INTO t VALUES (1, 1); CREATE TABLE keyless AS SELECT 1 AS v;
		CREATE TABLE indexed (id int UNIQUE, v int); INSERT INTO indexed VALUES (NULL, 1)`)
	f.wantError(f.open("t").try(event("u", 1, `"v":2`)), `ALTER TABLE "new_key"."t" ADD PRIMARY KEY ("id")`)
	f.open("t", "auto.evolve=true").write(plain(`{"id":2,"v":2}`), event("r", 1, `"v":3`), event("r", 2, `"v":4`))
	f.want("TABLE t ORDER BY id", "1|3;2|4")
	f.open("indexed", "auto.evolve=true").write(event("r", 1, `"v":1`))
	f.wantError(f.open("keyless", "auto.evolve=true").try(event("r", 1, `"v":1`)), `ALTER TABLE "new_key"."keyless" ADD PRIMARY KEY ("id")`)
}

func testTruncate(f *fixture) {
	d := f.open("a.truncate.t", "auto.create=true")
	d.write(event("c", 1, `"v":1`), event("t", 0, ""), event("c", 2, `"v":2`))
	d.task.Partitions["b.truncate.t"] = 1
	f.wantError(d.try(event("t", 0, "")), "may also have rows of the topic b.truncate.t")
	d = f.open("t")
	d.task.Partitions["t"] = 2
	f.wantError(d.try(event("t", 0, "")), "other partitions")
	f.wantError(f.open("x.truncate.t").try(truncateOf("tenant", "t")), "not named after its table")
	f.exec("CREATE TABLE u (id int); INSERT INTO u VALUES (1)")
	f.open("x.truncate.u").write(truncateOf("truncate", "u"))
	f.want("SELECT count(*) FROM u", "0")
	f.open("t", "truncate.enabled=false").write(event("t", 0, ""))
	f.want("TABLE t", "2|2")
}

// testRandomChanges compares batches of changes to few keys with the changes one by one.
func testRandomChanges(f *fixture) {
	f.exec(`CREATE TABLE free (id int PRIMARY KEY, a text, b text); CREATE TABLE ordered (LIKE free INCLUDING ALL);
		CREATE TABLE child (id int REFERENCES ordered)`)
	for _, table := range []string{"free", "ordered"} {
		d, model, random := f.open(table, "batch.size=25"), map[int][2]string{}, rand.New(rand.NewPCG(1, 2))
		for range 10 {
			var records []connect.Record
			for range 40 {
				id, text := random.IntN(6), fmt.Sprint(random.Int())
				old, exists := model[id]
				switch choice := random.IntN(40); {
				case choice == 0:
					records = append(records, event("t", 0, ""))
					clear(model)
				case choice < 8:
					records = append(records, event("d", id, ""), tombstone(id))
					delete(model, id)
				case choice < 16 && exists:
					records = append(records, event("u", id, `"a":"`+text+`","b":`+unchanged))
					model[id] = [2]string{text, old[1]}
				case choice < 24 && exists:
					records = append(records, event("u", id, `"a":`+unchanged+`,"b":"`+text+`"`))
					model[id] = [2]string{old[0], text}
				default:
					records = append(records, event("c", id, `"a":"`+text+`","b":"`+text+`"`))
					model[id] = [2]string{text, text}
				}
			}
			d.write(records...)
			var want []string
			for _, id := range slices.Sorted(maps.Keys(model)) {
				want = append(want, fmt.Sprintf("%d|%s|%s", id, model[id][0], model[id][1]))
			}
			f.want("TABLE "+table+" ORDER BY id", strings.Join(want, ";"))
		}
	}
}

func testConstraints(f *fixture) {
	f.exec(`CREATE TABLE seats (id int PRIMARY KEY, seat int UNIQUE); INSERT INTO seats VALUES (1, 1), (2, 2);
		CREATE TABLE tree (id int PRIMARY KEY, parent int REFERENCES tree DEFERRABLE INITIALLY DEFERRED);
		INSERT INTO tree VALUES (1, NULL), (2, 1), (3, 2), (4, NULL)`)
	f.open("seats").write(event("u", 1, `"seat":3`), event("u", 2, `"seat":1`), event("u", 1, `"seat":2`))
	f.want("TABLE seats ORDER BY id", "1|2;2|1")
	d := f.open("tree")
	d.write(event("d", 4, ""), event("u", 2, `"parent":null`), event("d", 1, ""))
	d.wantRejected(plain(`{"id":5,"parent":9}`), "foreign key")
	f.want("TABLE tree ORDER BY id", "2|NULL;3|2")
}

func testMissingPartition(f *fixture) {
	f.exec("CREATE TABLE t (id int PRIMARY KEY, v int) PARTITION BY RANGE (id)")
	f.open("t").wantFailure("lacks a partition", event("c", 1, `"v":1`))
}
