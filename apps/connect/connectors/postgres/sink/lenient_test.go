//go:build integration

package sink

import (
	"fmt"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/apps/connect/database/cdc"
	"github.com/troupe-broker/troupe/sdk/connect"
	"github.com/troupe-broker/troupe/sdk/connect/connecttest"
)

func testJavaFit(f *fixture) {
	for i, c := range [][3]string{
		{"int", `string|||"007"`, "7"},
		{"int", `double|||2.5`, "2"},
		{"int", `float|||3.5`, "4"},
		{"int", `bytes|` + connect.DecimalName + `|"parameters":{"scale":"1"},|"GQ=="`, "3"},
		{"date", `string|||"03/25/2024"`, "2024-03-25"},
		{"date", `string|||"J2458854.5"`, "2020-01-05"},
		{"timestamp", `string|||"2024-01-01 10:00+02"`, "2024-01-01 10:00:00"},
		{"timetz", `string|||"10:00 CST"`, "10:00:00-06"},
		{"bool", `string|||"yes"`, "t"},
		{"varchar(2)", `string|||"ab  "`, "ab"},
		{"numeric(3,1)", `double|||1.26`, "1.3"},
		{"bytea", `string|||"ab"`, `\x6162`},
	} {
		name, r := fmt.Sprint("t", i), flattened("v|"+c[1])
		f.exec("CREATE TABLE " + name + " (v " + c[0] + " PRIMARY KEY)")
		for _, class := range []string{"", confluentClass, aivenClass, debeziumClass} {
			settings := []string{"table.name.format=" + name, "insert.mode=upsert", "pk.mode=record_value"}
			d := f.openAs(class, name+class, settings...)
			d.wantRejected(r, `the column "v"`)
			f.must(d.Close())
			d = f.openAs(class, name+class+"_trusting", append(settings, trusting...)...)
			d.write(r)
			f.must(d.Close())
		}
		f.want("TABLE "+name, c[2])
	}
	f.exec("CREATE TABLE t (id int UNIQUE, v varchar(2), day date)")
	d := f.openAs(confluentClass, "t", append(trusting, "insert.mode=upsert", "pk.mode=record_value",
		"pk.fields=id")...)
	d.wantRejected(flattened(`id|string|||"2.5"`), "rounded")
	d.wantRejected(flattened(`id|int32|||1`, `v|string|||"abc"`), "ALTER TABLE")
	keyless := flattened(`id|int32||"optional":true,|null`, `day|string|||"today"`)
	d.write(keyless, keyless)
	f.want("SELECT count(day) FROM t", "2")
	f.open("dmy", append(trusting, "table.name.format=t",
		"connection.url="+f.url+"&options=-cDateStyle%3DDMY")...).write(
		flattened("id|int32|||5", `day|string|||"01/02/2024"`))
	f.want("SELECT day FROM t WHERE id = 5", "2024-02-01")
}

// testStringType leaves strings to PostgreSQL, and nothing else.
func testStringType(f *fixture) {
	f.exec("CREATE TABLE t (id int PRIMARY KEY, day date)")
	settings := []string{"connection.url=" + f.url + "&stringtype=unspecified", "table.name.format=t",
		"insert.mode=upsert", "pk.mode=record_value", "pk.fields=id"}
	padded := flattened(`id|string|||"007"`, `day|string|||"03/25/2024"`)
	f.open("own", settings...).wantRejected(padded, `the column "id"`)
	d := f.openAs(confluentClass, "java", settings...)
	d.write(flattened(`id|string|||"7"`, `day|string|||"2020-01-01"`), padded)
	d.wantRejected(flattened(`id|double|||2.5`), "rounded")
	f.want("TABLE t", "7|2024-03-25")
}

func testJavaEffects(f *fixture) {
	f.exec(`CREATE TABLE t (id int PRIMARY KEY, v int); CREATE TABLE child (id int REFERENCES t ON DELETE CASCADE);
		CREATE TABLE kid () INHERITS (t); CREATE TABLE audit (v int);
		INSERT INTO t VALUES (1); INSERT INTO child VALUES (1); INSERT INTO kid VALUES (1);
		CREATE FUNCTION note() RETURNS trigger LANGUAGE plpgsql AS
			'BEGIN IF new.v < 0 THEN RAISE ''negative''; END IF; INSERT INTO audit VALUES (new.v); RETURN new; END';
		CREATE TRIGGER note AFTER INSERT OR UPDATE ON t FOR EACH ROW EXECUTE FUNCTION note()`)
	letters := []string{"errors.tolerance=all", "errors.deadletterqueue.topic.name=letters"}
	f.openAs(confluentClass, "t", "insert.mode=upsert", "pk.mode=record_key").wantFailure("cannot take change events",
		event("c", 2, `"v":1`))
	d := f.openAs(confluentClass, "t", append(letters, "insert.mode=upsert", "pk.mode=record_key",
		"delete.enabled=true", "trust.tables=true")...)
	d.write(event("d", 1, ""), event("c", 2, `"v":1`), event("u", 2, `"v":2`), event("u", 2, `"v":3`))
	f.want("SELECT *, (SELECT count(*) FROM child), (SELECT sum(v) FROM audit) FROM t", "2|3|0|6")
	d.wantRejected(event("c", 3, `"v":-1`), "negative")
	f.open("child").wantFailure("can arrive before", flattened("id|int32|||9"))
	f.open("child", letters...).wantRejected(flattened("id|int32|||9"), "foreign key")
}

// testWriterOfRows has a user who may create nothing, not even a temporary table.
func testWriterOfRows(f *fixture) {
	f.exec("CREATE DATABASE bare")
	f.conn = f.server.Connect(f.T, "bare")
	f.url = strings.Replace(f.server.URL("bare"), "postgres@", "writer@", 1)
	f.exec(`CREATE ROLE writer LOGIN; REVOKE TEMPORARY ON DATABASE bare FROM public; REVOKE CREATE ON SCHEMA public FROM public;
		CREATE TABLE t (id int PRIMARY KEY, s varchar(9), j jsonb, a int[], b bytea); CREATE TABLE log (n int);
		GRANT SELECT, INSERT, UPDATE, DELETE ON t, log TO writer;
		ALTER TABLE t ENABLE ROW LEVEL SECURITY; CREATE POLICY p ON t USING (id < 9)`)
	refusal := Connector().Check(f.Context(), new(f.task("c", "topics=t")))
	f.wantError(refusal, "BYPASSRLS")

	settings := []string{"topics=t", "insert.mode=upsert", "pk.mode=record_key", "delete.enabled=true",
		"trust.tables=true", "binary.handling.mode=bytes"}
	f.javaClass = confluentClass
	f.wantError(Connector().Check(f.Context(), new(f.task("c", settings...))), "offsets.table.optional=true")
	settings = append(settings, "offsets.table.optional=true")
	d := f.open("t", settings...)
	f.must(Connector().Check(f.Context(), &d.task.Task))
	d.write(event("c", 1, `"s":"\"\\N\t\n\u0001é","j":"{\"a\":1}","a":[1,null],"b":"AP8="`), event("c", 2, `"s":null`),
		event("d", 2, ""), event("d", 1, "", `__debezium.newkey={"id":3}`))
	f.want("TABLE t", "3|\"\\N\t\n\x01é|"+`{"a": 1}|{1,NULL}|\x00ff`)

	c := connecttest.Start(f.T, Connector())
	c.Broker.CreateTopic("log", 1)
	c.Broker.Write("log", kgo.StringRecord(`{"n":1}`), kgo.StringRecord(`{"n":"x"}`), kgo.StringRecord(`{"n":"y"}`),
		kgo.StringRecord(`{"n":2}`))
	logger := []string{"connector.class=" + confluentClass, "topics=log", "connection.url=" + f.url,
		"value.converter=JsonConverter", "value.converter.schemas.enable=false", "errors.tolerance=all",
		"errors.deadletterqueue.topic.name=letters", "offsets.table.optional=true"}
	c.Put("log", logger...)
	c.AwaitValues("letters", 2)
	c.Await("the rows", func() bool { return f.rows("SELECT DISTINCT n FROM log ORDER BY n") == "1;2" })

	_, statements, _ := strings.Cut(strings.Split(refusal.Error(), "\n")[0], "an administrator can run ")
	f.exec(statements)
	d = f.openAt(d.from, d.checkpoint(), settings...)
	f.want("SELECT next_offset FROM troupe_connect_offsets WHERE topic = 't'", "4")
	f.exec("DROP TABLE troupe_connect_offsets")
	_, err := f.tryOpen(d.from, d.checkpoint(), nil, settings...)
	f.wantError(err, "an administrator can run")
}

func testCheckOfTables(f *fixture) {
	f.exec(`CREATE TABLE good (v int, id int, PRIMARY KEY (id) INCLUDE (v)); CREATE TABLE keyless (id int);
		CREATE TABLE late (id int PRIMARY KEY DEFERRABLE)`)
	f.javaClass = confluentClass
	try := func(settings ...string) error {
		return Connector().Check(f.Context(),
			new(f.task("c", append(settings, "insert.mode=upsert", "pk.mode=record_key",
				"transforms=u,r", "transforms.u.type=io.debezium.transforms.ExtractNewRecordState",
				"transforms.r.type=RegexRouter", `transforms.r.regex=a\.(.*)`, "transforms.r.replacement=$1")...)))
	}
	f.must(try("topics=a.good,a.missing", "pk.fields=id"))
	f.must(try("topics=a.keyless", "auto.evolve=true"))
	f.wantError(try("topics=a.missing", "tables.must.exist=true"), "there is no table")
	f.wantError(try("topics=a.good", "pk.fields=v"), "unique index")
	f.wantError(try("topics=a.good", "pk.fields=x"), `no column "x"`)
	f.wantError(try("topics=a.keyless"), "unique index")
	f.wantError(try("table.name.format=late"), "DEFERRABLE")
}

func testEventsOfMySQL(f *fixture) {
	const wkb = `"wkb":"AQEAAAAAAAAAAADwPwAAAAAAAABA","srid":4326`
	const parts = `{"field":"wkb","type":"bytes"},{"field":"srid","type":"int32"}`
	captured := func(columns ...string) connect.Record {
		r := flattened(columns...)
		r.Headers = []connect.Header{{Key: "__debezium.context.connectorName", Value: []byte("mysql")}}
		return r
	}
	geometry := `g|struct|io.debezium.data.geometry.Geometry|"fields":[` + parts + `],|{` + wkb + `}`
	f.open("made", "auto.create=true").write(captured("y|int32|io.debezium.time.Year||2006",
		`e|string|`+cdc.EnumName+`||"PG"`, `s|string|io.debezium.data.EnumSet||"a,b"`,
		`b|bytes|`+cdc.BitsName+`|"parameters":{"length":"10"},|"AQI="`, geometry,
		`u|bytes|`+connect.DecimalName+`|"parameters":{"scale":"0"},|"AP//////////"`))
	f.wantColumns("made", "y integer, e text, s text, b bit varying, g jsonb, u numeric")
	f.want("SELECT y, e, s, b, g->'srid', u FROM made", "2006|PG|a,b|1000000001|4326|18446744073709551615")

	// This type keeps its text, which must be the one in which PostGIS prints that point.
	f.exec(`CREATE TYPE geometry;
		CREATE FUNCTION geometry_in(cstring) RETURNS geometry LANGUAGE internal STRICT AS 'textin';
		CREATE FUNCTION geometry_out(geometry) RETURNS cstring LANGUAGE internal STRICT AS 'textout';
		CREATE TYPE geometry (INPUT = geometry_in, OUTPUT = geometry_out, LIKE = text);
		CREATE TABLE t (flag bool, n smallint, g geometry, long interval, short time, day date)`)
	d, clock := f.open("t"), "|int64|"+cdc.MicroTimeName+"||-360000000000"
	d.write(captured("flag|int16|||1", "n|boolean|||true", geometry, "long"+clock))
	f.want("SELECT flag, n, long = '-100 hours', g FROM t",
		"t|1|t|0101000020e6100000000000000000f03f0000000000000040")
	zero := captured("day|int32|" + cdc.DateName + `|"optional":true,|null`)
	zero.Headers = append(zero.Headers, connect.Header{Key: "__troupe.value.day", Value: []byte("0000-00-00")})
	f.open("zero", "table.name.format=t").wantFailure("zero.day: a value that its field cannot hold", zero)
	f.open("zero", "table.name.format=t", "accept.loss=zero.day").write(zero)
	f.want("SELECT count(*), count(day) FROM t", "2|0")
	d.wantRejected(captured("flag|int16|||2"), "boolean")
	d.wantRejected(captured("short|int64|"+cdc.MicroTimeName+"||360000000000"), "interval")

	f.open("any", "table.name.format=${source.schema}.${source.table}", "auto.create=true").write(record(`{"id":1}`,
		`{"after":{"id":1},"source":{"connector":"mysql","db":"sakila","table":"film"},"op":"c"}`))
	f.want("TABLE sakila.film", "1")
}
