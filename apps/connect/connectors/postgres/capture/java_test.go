//go:build integration

package capture

import (
	"fmt"
	"strings"
	"testing"

	core "github.com/troupe-broker/troupe/apps/connect/database/capture"
	"github.com/troupe-broker/troupe/sdk/connect"
	"github.com/troupe-broker/troupe/sdk/connect/connecttest"
)

func testDebeziumsForms(r *rig) {
	r.beDebezium()
	r.exec(`CREATE TYPE pair AS (x int, y int);
		CREATE TABLE a (id int PRIMARY KEY, "a b" text NOT NULL, n int NOT NULL DEFAULT 7, twice int GENERATED ALWAYS AS (2 * n) STORED, p pair);
		INSERT INTO a VALUES (1, 'x'); CREATE TABLE b (n int UNIQUE); INSERT INTO b VALUES (1)`)
	r.contains(check(r.Context(), r.task()), "public.a.p: Debezium's events have no form for its type")
	r.exec("CREATE TABLE c (id int PRIMARY KEY, at pg_lsn)")
	r.contains(check(r.Context(), r.task()), "public.c.at: Debezium's events have no form for its type")
	r.exec("DROP TABLE c")
	r.start("tombstones.on.delete=false", "field.name.adjustment.mode=avro", "include.unknown.datatypes=false")
	r.expect(r.drain(), "a r {id:1} null {id:1,a_b:x,n:7,twice:14}", "b r {n:1} null {n:1}")
	r.contains(r.detail("unknown types"), "public.a.p")
	r.start("include.unknown.datatypes=true", "snapshot.altered.tables=false")
	r.exec(`INSERT INTO a (id, "a b", n, p) VALUES (2, 'y', 1, '(1,2)'); DELETE FROM a WHERE id = 2`)
	events := r.drain()
	r.expect(events, "a c {id:2} null {id:2,a_b:y,n:1,twice:2,p:KDEsMik=}", "a d {id:2} {id:2,a_b:,n:7,twice:null,p:null} null")
	if events[0].Value.Schema != events[1].Value.Schema {
		r.Error("a delete has another schema than an insert")
	}
	r.exec("ALTER TABLE a RENAME n TO m")
	r.await("the report", func() bool { return r.detail("altered columns") != nil })
	r.contains(r.detail("altered columns"), "snapshot.altered.tables is false")

	for setting, want := range map[string]string{"converters=mine": "needs Java code", "database.ssl=true": "verify-full"} {
		_, err := r.java.NewConfig(Connector().Settings, connecttest.Settings(append(r.settings, setting)...))
		r.contains(err, want)
	}
	r.contains(check(r.Context(), r.task("signal.enabled.channels=source,kafka")), `the channel "kafka" is not supported`)
	_, err := inheritOffsets(r.task("plugin.name=decoderbufs").Config, r.offsets)
	r.contains(err, "first move Debezium to plugin.name=pgoutput")
}

// testMasks has hashes that Debezium 3.7.1 has computed.
func testMasks(r *rig) {
	r.exec(`CREATE TABLE a (id int PRIMARY KEY, stars text, one varchar(12), two text, short text, bytes bytea) PARTITION BY HASH (id);
		CREATE TABLE part PARTITION OF a FOR VALUES WITH (MODULUS 1, REMAINDER 0); ALTER TABLE part REPLICA IDENTITY FULL;
		INSERT INTO a VALUES (1, '__debezium_unavailable_value', 'zwölf😀', 'zwölf😀', 'zwölf', 'abcdef'), (2, NULL, NULL, NULL, NULL, NULL)`)
	for setting, want := range map[string]string{"column.mask.with.3.chars=public.a.id": "is no text column",
		"column.mask.with.3.chars=a.one":      "can match nothing",
		"column.mask.with.x.chars=.*":         "write column.mask.with.N.chars",
		"column.mask.hash.MD2.with.salt.s=.*": "algorithm is not supported"} {
		r.contains(check(r.Context(), r.task(setting, "strict.masks=false")), want)
	}
	r.contains(check(r.Context(), r.task("column.mask.with.3.chars=.*bytes")), "is no text column")
	r.start("strict.masks=false",
		"tombstones.on.delete=false", "column.mask.with.3.chars=public.a.(stars|id)",
		"column.mask.hash.SHA-256.with.salt.pep.per=public.a.one",
		"column.mask.hash.v2.MD5.with.salt.pepper=public.a.two", "column.truncate.to.3.chars=public.a.*")
	const row = "{id:1,stars:***,one:991453490566,two:473cb510ebc4f63e5d6330bb37fb89fd,short:zwö,bytes:YWJj}"
	r.expect(r.drain(), "part r {id:1} null "+row, "part r {id:2} null {id:2,stars:***,one:null,two:null,short:null,bytes:null}")
	r.contains(r.detail("not masked"), "public.part.id")
	r.exec("UPDATE a SET stars = 'other' WHERE id = 1; DELETE FROM a WHERE id = 2")
	r.expect(r.drain()[:1], "part u {id:1} "+row+" "+row)
	r.stop()
	r.exec("ALTER TABLE a RENAME two TO renamed")
	r.start()
	r.expect(r.take(1), "part r {id:1} null "+strings.Replace(row, "two", "renamed", 1))
}

func testTransactionMetadata(r *rig) {
	r.beDebezium()
	r.exec("CREATE TABLE a (id int PRIMARY KEY)")
	r.start("provide.transaction.metadata=true")
	r.drain()
	r.exec("SELECT pg_logical_emit_message(false, 'alone', 'x')",
		"SELECT pg_logical_emit_message(true, 'first', 'x'); INSERT INTO a SELECT generate_series(1, 5000); DELETE FROM a WHERE id = 1")
	records := r.take(10)
	r.start()
	records = append(records, r.drain()...)
	r.start()
	r.expect(r.drain())
	r.equal(fmt.Sprint(len(records)), "5006")
	r.equal(records[0].Topic+r.json(records[0].Value, "message"), `shop.message{"prefix":"alone","content":"eA=="}`)
	r.equal(records[1].Topic+r.json(records[1].Value, "status"), `shop.transaction"BEGIN"`)
	r.contains(r.json(records[len(records)-3].Value, "transaction"), `"total_order":5002,"data_collection_order":5001}`)
	r.contains(r.json(records[len(records)-1].Value), `"event_count":5002,"data_collections":[{"data_collection":"LOGICAL_DECODING_MESSAGE",`+
		`"event_count":1},{"data_collection":"public.a","event_count":5001}]`)
}

func testSnapshotChoices(r *rig) {
	const overridesSetting = "snapshot.select.statement.overrides"
	r.exec(`CREATE TABLE a (id int PRIMARY KEY, n int, hidden int); INSERT INTO a SELECT generate_series(1, 3), 0;
		CREATE TABLE b (id int PRIMARY KEY); INSERT INTO b VALUES (1)`)
	r.start("snapshot.include.collection.list=public.a", overridesSetting+"=public.a", autosetSetting+"=public.a:FULL,public.b:INDEX b_pkey",
		overridesSetting+".public.a=SELECT id FROM a WHERE id > 1 ORDER BY id DESC", "skip.messages.without.change=true", "column.exclude.list=.*hidden")
	r.expect(r.drain(), "a r {id:3} null {id:3,n:null}", "a r {id:2} null {id:2,n:null}")
	r.start("topic.delimiter=-")
	r.exec("UPDATE a SET hidden = 1", "UPDATE a SET n = 1 WHERE id = 1", "INSERT INTO b VALUES (2)")
	r.expect(r.drain(), "shop-public-a u {id:1} {id:1,n:0} {id:1,n:1}", "shop-public-b c {id:2} null {id:2}")
}

// testAutosetKeepsWrites has another publication whose column list cannot cover FULL.
func testAutosetKeepsWrites(r *rig) {
	r.exec("CREATE TABLE a (id int PRIMARY KEY, n int, secret int); CREATE PUBLICATION theirs FOR TABLE a (id, n)")
	err := r.open(autosetSetting + "=public.a:FULL")
	if err == nil {
		err = r.failure()
	}
	r.contains(err, "cannot be applied to public.a: PostgreSQL would then refuse its updates")
	r.start()
	r.drain()
	r.exec("UPDATE a SET n = 1", "DELETE FROM a")
}

func TestDebeziumDefault(t *testing.T) {
	for expression, want := range map[string]any{"(gen_random_uuid())::text": "", "('it''s'::text || now())": "it's", "CURRENT_USER": "CURRENT_USER",
		"NULL::character varying": nil, "": nil} {
		c := column{defaultSQL: expression, dataType: &dataType{name: "text"},
			Column: core.Column{Codec: core.TextCodec("").WithZero("")}}
		if got := c.debeziumDefault(); got != want {
			t.Errorf("%s: got %v, want %v", expression, got, want)
		}
	}
}

func TestExtensionTypes(t *testing.T) {
	r := &rig{T: t}
	decode := func(c codec, text string) string {
		value, _ := c.Decode(text)
		return r.json(connect.Data{Schema: &c.Schema, Value: value})
	}
	r.equal(decode(spatialCodec("Geometry"), "0107000020E610000000000000"), `{"wkb":"AQcAACDmEAAAAAAAAA==","srid":4326,"extensions":null}`)
	r.equal(decode(spatialCodec("Geography"), "010700000000000000"), `{"wkb":"AQcAAAAAAAAA","srid":null}`)
	r.equal(decode(vectorCodec("", core.FloatCodec[float64](connect.TypeFloat64, 64)), "[0.5,-2.5]"), "[0.5,-2.5]")
}
