//go:build integration

package capture

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/sdk/connect"
	"github.com/troupe-broker/troupe/sdk/connect/connecttest"
)

func testTypes(r *rig) {
	// A case has a type, a literal, the name of its schema, and the value. "!" is for a header.
	cases := [][4]string{
		{"bit", "1", "", "true"}, {"bit(16)", "0000001000000011", "Bits", `"AwI="`}, {"varbit", "0001", "Bits", `"AQ=="!`},
		{"oid", "4000000000", "", "4000000000"}, {"xml", "<a/>", "Xml", `"<a/>"`}, {"cidr", "10.0.0.0/8", "", `"10.0.0.0/8"`},
		{"line", "{1,2,3}", "", `"{1,2,3}"`}, {"pair", "(1,b)", "", `"(1,b)"`}, {"price", "1.5", "Decimal", `"AJY="`},
		{"mood", "sad", "Enum", `"sad"`}, {"mood[]", "{sad}", "", `["sad"]`}, {"price[]", "{1.5,NaN}", "", `["AJY=",null]!`},
		{"numeric(5,-2)", "12300", "Decimal", `"ew=="`}, {"numeric(5,2) NOT NULL", "NaN", "Decimal", "null!"},
		{"numeric", "1.500", "VariableScaleDecimal", `{"scale":1,"value":"Dw=="}`}, {"numeric", "-Infinity", "VariableScaleDecimal", "null!"},
		{"money", "-1234.5", "Decimal", `"/h3G"`}, {"float4", "NaN", "", `"NaN"`}, {"bytea", `\x00ff`, "", `"AP8="`},
		{"date", "0044-03-15 BC", "Date", "-735160"}, {"date", "infinity", "Date", "2146033979!"},
		{"time(3)", "01:02:03.5", "Time", "3723500"}, {"time", "24:00", "MicroTime", "86400000000"},
		{"timetz", "01:02+05:30", "ZonedTime", `"19:32:00Z"`}, {"timestamp(3)", "infinity", "Timestamp", "9223372036825200000"},
		{"timestamp", "0044-03-15 12:00 BC", "MicroTimestamp", "-63517780800000000"},
		{"timestamp", "-infinity", "MicroTimestamp", "-9223372036854775808"},
		{"timestamp", "294247-01-10 04:00:25.2", "MicroTimestamp", "9223372036854775807!"},
		{"timestamp", "294276-01-01", "MicroTimestamp", "9223372036854775807!"},
		{"timestamptz", "0044-03-15 13:00:00.5+01 BC", "ZonedTimestamp", `"-0043-03-15T12:00:00.500000Z"`},
		{"timestamptz", "12345-01-01Z", "ZonedTimestamp", `"+12345-01-01T00:00:00.000000Z"`},
		{"timestamptz", "2024-02-29 01:00+01", "ZonedTimestamp", `"2024-02-29T00:00:00.000000Z"`},
		{"numeric(4,2)", "-1.28", "Decimal", `"gA=="`}, {"numeric(4,2)", "1.28", "Decimal", `"AIA="`},
		{"interval", "-1 year -2 days +1.5 s", "MicroDuration", "-31730398500000"}, {"int4range", "[1,9]", "", `"[1,10)"`},
		{"hstore", `a=>"x\"y", b=>NULL`, "Json", `"{\"a\":\"x\\\"y\",\"b\":null}"`},
		{"text[]", `{"a,}\"",NULL,"NULL",""}`, "", `["a,}\"",null,"NULL",""]`}, {"int[]", "{{1,2},{3,4}}", "", "[1,2,3,4]!"},
		{"int[]", "[0:0]={1}", "", "[1]!"}, {"box[]", "{(1,1),(0,0);(2,2),(0,0)}", "", `["(1,1),(0,0)","(2,2),(0,0)"]`},
		{"point", "(1.5,-2)", "Point", `{"x":1.5,"y":-2.0,"wkb":"AQEAAAAAAAAAAAD4PwAAAAAAAADA","srid":null}`},
	}
	var columns, values []string
	for i, c := range cases {
		columns = append(columns, fmt.Sprintf("c%d %s", i, c[0]))
		values = append(values, "'"+c[1]+"'")
	}
	insert := "INSERT INTO kinds VALUES (" + strings.Join(values, ",") + ")"
	r.exec(`CREATE EXTENSION hstore; CREATE TYPE mood AS ENUM ('sad'); CREATE TYPE pair AS (a int, b text);
		CREATE DOMAIN price AS numeric(6, 2); CREATE TABLE kinds (`+strings.Join(columns, ",")+")", insert,
		`CREATE TABLE modes (id serial PRIMARY KEY, n numeric(4, 2) DEFAULT 1.5, t timestamp DEFAULT '1970-01-01 00:00:01.0005',
			i interval DEFAULT '1 mon -1.5 s', b bytea DEFAULT '\xfbff', h hstore DEFAULT 'a=>1', s text DEFAULT 'it''s')`)
	r.start("exact.value.headers=false")
	records := r.drain()
	r.exec(insert)
	for _, record := range append(records, r.take(1)...) {
		after, _ := record.Value.Field("after")
		for i, c := range cases {
			field, _ := after.Field(fmt.Sprint("c", i))
			got := field.Schema.Name[strings.LastIndex(field.Schema.Name, ".")+1:] + " " + r.json(field)
			if slices.ContainsFunc(record.Headers, func(h connect.Header) bool { return h.Key == fmt.Sprint("__troupe.value.c", i) }) {
				got += "!"
			}
			r.equal(c[0]+" "+got, c[0]+" "+c[2]+" "+c[3])
		}
	}

	r.start("decimal.handling.mode=string", "time.precision.mode=connect", "interval.handling.mode=string", "binary.handling.mode=hex",
		"hstore.handling.mode=map", "exact.value.headers=true", "column.propagate.source.type=.*\\.n")
	r.exec("INSERT INTO modes DEFAULT VALUES")
	records = r.take(1)
	r.expect(records, "modes c {id:1} null {id:1,n:1.50,t:1000,i:P0Y1M0DT0H0M-1.5S,b:fbff,h:{a:1},s:it's} "+
		"__troupe.value.t=1970-01-01 00:00:01.0005 __troupe.mode.time.precision.mode=connect __troupe.mode.binary.handling.mode=hex")
	var defaults []any
	fields := records[0].Value.Schema.Fields[1].Schema.Fields
	for _, f := range fields {
		defaults = append(defaults, f.Schema.Default)
	}
	r.equal(fmt.Sprint(defaults), "[0 1.50 1000 P0Y1M0DT0H0M-1.5S <nil> <nil> it's]")
	r.equal(fields[1].Schema.Parameters["__debezium.source.column.length"], "4")
}

func testChanges(r *rig) {
	const long = "repeat('x', 2100)"
	r.exec(`CREATE TABLE notes (id int PRIMARY KEY, title text NOT NULL DEFAULT 'none', secret text, body text, list float8[]);
		ALTER TABLE notes ALTER body SET STORAGE EXTERNAL, ALTER list SET STORAGE EXTERNAL;
		CREATE TABLE "odd näme" (a int, b int, PRIMARY KEY (b, a)); CREATE TABLE full_rows (a int, b text);
		ALTER TABLE full_rows REPLICA IDENTITY FULL`)
	r.start("column.exclude.list=.*\\.secret", "message.key.columns=public.full_rows:b")
	r.drain()
	r.exec("INSERT INTO notes VALUES (1, 'a', 's', "+long+", array_fill(0, ARRAY[300]))", "UPDATE notes SET title = 'b'",
		"UPDATE notes SET id = 2")
	longs := "body:" + strings.Repeat("x", 2100) + ",list:[" + strings.Repeat("0.0,", 299) + "0.0]}"
	r.expect(r.take(5), "notes c {id:1} null {id:1,title:a,"+longs,
		"notes u {id:1} null {id:1,title:b,body:__debezium_unavailable_value,list:null} __troupe.unchanged.list=__debezium_unavailable_value",
		"notes d {id:1} {id:1,title:null,body:null,list:null} null __debezium.newkey={id:2}",
		"notes null {id:1} null null __debezium.newkey={id:2}",
		"notes c {id:2} null {id:2,title:b,"+longs+" __debezium.oldkey={id:1}")

	r.stop() // the catalog is ahead of the stream
	r.exec(`INSERT INTO "odd näme" VALUES (1, 2)`, `ALTER TABLE "odd näme" ADD c int DEFAULT 7`,
		`INSERT INTO "odd näme" VALUES (3, 4, NULL)`,
		`ALTER TABLE "odd näme" DROP c`, "TRUNCATE notes", "INSERT INTO full_rows VALUES (1, 'k')", "UPDATE full_rows SET a = 2",
		"DELETE FROM full_rows")
	r.start("tombstones.on.delete=false", "skipped.operations=t")
	r.expect(r.take(7), "odd_n_me c {b:2,a:1} null {a:1,b:2}", "odd_n_me c {b:4,a:3} null {a:3,b:4,c:null}",
		"full_rows c {b:k} null {a:1,b:k}", "full_rows u {b:k} {a:1,b:k} {a:2,b:k}", "full_rows d {b:k} {a:2,b:k} null",
		"odd_n_me r {b:2,a:1} null {a:1,b:2}", "odd_n_me r {b:4,a:3} null {a:3,b:4}")
	r.expect(r.drain())
	r.contains(r.detail("missing deletes"), "public.notes (a truncate was skipped)")

	r.start("skipped.operations=c")
	r.exec("INSERT INTO notes VALUES (1)", "TRUNCATE notes")
	r.expect(r.drain(), "notes t null null null")
}

// testDebezium compares our events with recorded ones of Debezium.
func testDebezium(r *rig) {
	if os.Getenv("TROUPE_SHARED") == "" {
		r.Skip("TROUPE_SHARED names no folder with Debezium's events")
	}
	dir := filepath.Join(os.Getenv("TROUPE_SHARED"), "connect")
	run := func(file string) {
		script, err := os.ReadFile(filepath.Join(dir, file))
		r.must(err)
		r.exec(strings.Split(string(script), ";\n")...)
	}
	run("schema.sql")
	c := connecttest.Start(r.T, Connector())
	c.Put("shop", append(r.workerSettings(), "snapshot.added.defaults=false", "exact.value.headers=false",
		"key.converter=JsonConverter", "value.converter=JsonConverter")...)
	c.AwaitValues("shop.public.kinds", 2)
	run("changes.sql")
	c.AwaitValues("shop.public.notes_full", 4)
	recorded, err := os.ReadFile(filepath.Join(dir, "events.jsonl"))
	r.must(err)
	lines := bytes.Split(bytes.TrimSpace(recorded), []byte("\n"))
	var differences []string
	ours := slices.Concat(c.Broker.ReadAll("shop.public.kinds"), c.Broker.ReadAll("shop.public.notes"),
		c.Broker.ReadAll("shop.public.notes_full"))
	r.equal(fmt.Sprint(len(ours)), fmt.Sprint(len(lines)))
	for i, record := range ours {
		headers := []any{}
		for _, h := range record.Headers {
			if !strings.HasPrefix(h.Key, "__troupe.") {
				headers = append(headers, map[string]any{"name": h.Key, "value": string(h.Value)})
			}
		}
		got := map[string]any{"topic": record.Topic, "headers": headers, "key": parseJSON(record.Key), "value": parseJSON(record.Value)}
		differences = append(differences, differ(fmt.Sprint(i+1), got, parseJSON(lines[i]))...)
	}
	slices.Sort(differences)
	r.equal(strings.Join(differences, "\n"), `11.value.payload.after.c_added
6.value.payload.before.c_varchar
6.value.schema.fields.0.fields.10.optional
6.value.schema.fields.1.fields.10.optional
9.value.payload.before.c_varchar
9.value.schema.fields.0.fields.10.optional
9.value.schema.fields.1.fields.10.optional`)
}

func parseJSON(text []byte) (value any) {
	decoder := json.NewDecoder(bytes.NewReader(text))
	decoder.UseNumber()
	_ = decoder.Decode(&value) // a tombstone is nil
	return value
}

// differ returns the paths at which two values of JSON differ, but for those that vary.
func differ(path string, got, want any) (paths []string) {
	object, isObject := want.(map[string]any)
	list, isList := want.([]any)
	if ours, ok := got.(map[string]any); ok && isObject && len(ours) == len(object) {
		for name := range object {
			varies := slices.Contains([]string{"ts_ms", "ts_us", "ts_ns", "lsn", "txId", "sequence", "db"}, name)
			if !varies && object["name"] != "__debezium.context.runId" {
				paths = append(paths, differ(path+"."+name, ours[name], object[name])...)
			}
		}
	} else if ours, ok := got.([]any); ok && isList && len(ours) == len(list) {
		for i := range list {
			paths = append(paths, differ(fmt.Sprint(path, ".", i), ours[i], list[i])...)
		}
	} else if isObject || isList || got != want {
		return []string{path}
	}
	return paths
}
