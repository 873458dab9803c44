//go:build integration

package sink

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/troupe-broker/troupe/sdk/connect"
)

// refused is the result of a value that must be a bad record.
const refused = "refused"

// testValues writes values without a schema, in plain JSON or in an event, to columns that exist.
func testValues(f *fixture) {
	f.exec("CREATE DOMAIN price AS numeric(6, 2); CREATE TYPE mood AS ENUM ('sad', 'fine')")
	for name, cases := range map[string][][3]string{
		"plain": {
			{"int", "1.0", "1"}, {"int", "-1e3", "-1000"}, {"int", "1.5", refused}, {"int", "2147483648", refused}, {"int", `"12"`, "12"},
			{"price", "1.500", "1.50"}, {"price", "1.505", refused}, {"price", "1e-3", refused}, {"price[]", "[1.234]", refused},
			{"numeric(3,-1)", "15", refused}, {"numeric", "0.1234567890123456789012", "0.1234567890123456789012"},
			{"money", "1.001", refused}, {"float8", "9007199254740993", refused}, {"float8", "0.10000000000000001", "0.1"},
			{"money", `"1,5"`, refused}, {"money", `"1,500.25"`, "$1,500.25"},
			{"real", "16777217", refused}, {"real", "0.1", "0.1"}, {"real", "1e-60", refused}, {"real", `"0x1000001"`, refused},
			{"varchar(2)", `"äö"`, "äö"}, {"varchar(2)", `"ab "`, refused}, {"varchar(2)", `"abc"`, refused},
			{"text", `"a\\N\t\n\r\\."`, "a\\N\t\n\r\\."}, {"text", `"a\u0000"`, refused}, {"text", `{"a":[1]}`, `{"a":[1]}`},
			{"text[]", `["a\"\\\n",null,"NULL"]`, "{\"a\\\"\\\\\n\",NULL,\"NULL\"}"}, {"int[]", "[[1],[2]]", "{{1},{2}}"},
			{"jsonb", `"x"`, `"x"`}, {"hstore", `{"a\"":1,"b":null}`, `"b"=>NULL, "a\""=>"1"`}, {"mood", `"glad"`, refused},
			{"date", `"2024-02-29T00:00:00Z"`, "2024-02-29"}, {"date", `"2024-02-29T10:00:00"`, refused},
			{"timestamp", `"2024-02-29T10:00:00+02:00"`, refused}, {"timestamp", `"2024-02-29T10:00:00.5Z"`, "2024-02-29 10:00:00.5"},
			{"timestamp", "1709210096789", refused}, {"timestamptz(0)", `"2024-02-29T10:00:00.5Z"`, refused},
			{"timestamptz", `"2024-02-29T10:00:00.1234567Z"`, refused}, {"time", `"2024-02-29 10:00"`, refused},
			{"timestamptz", `"2020-01-01 10:00 UTC+02:00"`, refused}, {"timestamptz", `"2020-01-01 GMT-2"`, refused},
			{"timetz", `"10:00gmt+2"`, refused}, {"timestamptz", `"2020-01-01 10:00 IST"`, refused},
			{"timetz", `"10:00 GMT+00:00"`, "10:00:00+00"}, {"timetz", `"10:00 CEST"`, "10:00:00+02"}, {"timetz", `"10:00 Etc/GMT+2"`, "10:00:00-02"},
			{"date", `"20-JAN-65"`, "2065-01-20"}, {"timetz", `"10:00"`, "10:00:00+00"},
			{"date", `"20200105T1000"`, refused}, {"date", `"20200105"`, "2020-01-05"}, {"date", `"200105"`, "2020-01-05"},
			{"date", `"2020-01-05 000000"`, "2020-01-05"}, {"date", `"J2458854.5"`, refused}, {"date", `"Jan 5, 2020"`, "2020-01-05"},
			{"date", `"Sun, 05 Jan 2020"`, "2020-01-05"}, {"date", `"Jan 5 2020 1030"`, refused}, {"date", `"01/02/2020"`, refused},
			{"date", `"2020-01-05 00:00 PM"`, refused}, {"timestamp(0)", `"20200101T000000.6"`, refused},
			{"timestamp", `"20200105T103000+0500"`, refused}, {"timestamp", `"20200105T103000+05:00"`, refused},
			{"timestamp", `"20200105T103000.5Z"`, "2020-01-05 10:30:00.5"}, {"timestamp", `"2020-01-05 +05:00"`, refused},
			{"timestamp", `"2020-01-05 PST 10:30"`, refused}, {"timestamp", `"01.02.2020 10:30"`, refused},
			{"timestamptz", `"1-2-20 10:30Z"`, refused},
			{"timestamptz", `"20200105T103000+0500"`, "2020-01-05 05:30:00+00"}, {"timestamptz(0)", `"20200105T103000.6Z"`, refused},
			{"timestamptz", `"Sun Jan 5 10:30:00 2020"`, "2020-01-05 10:30:00+00"}, {"time", `"1030"`, "10:30:00"},
			{"time", `"103000+05"`, refused}, {"time(0)", `"T103000.5"`, refused}, {"time", `"2020-01-05 103000"`, refused},
			{"timetz", `"103000+05:30"`, "10:30:00+05:30"}, {"oid", "-1", refused}, {"oid", "4294967295", "4294967295"},
			{"date", `"2020-01-05+00:00"`, "2020-01-05"}, {"date", `""`, refused},
		},
		"events": {
			{"numeric(10,2)", `"/h3A"`, "-1234.56"}, {"numeric(10,2)", `"12.30"`, "12.30"}, {"numeric(10,2)", `"NaN"`, "NaN"},
			{"numeric(10,0)", `"1234"`, refused}, {"numeric", `{"scale":5,"value":"BMsv"}`, "3.14159"}, {"money", `"BNI="`, "$12.34"},
			{"real", `"NaN"`, "NaN"}, {"float8", `"-Infinity"`, "-Infinity"}, {"bytea", `"AP8Q"`, `\x00ff10`}, {"bytea", `""`, `\x`},
			{"date", "-1", "1969-12-31"}, {"date", "-719163", "0001-12-31 BC"}, {"time", "86400000000", "24:00:00"},
			{"time(3)", "1500", "00:00:01.5"}, {"timetz", `"10:34:56.5Z"`, "10:34:56.5+00"}, {"timestamp(3)", "-1", "1969-12-31 23:59:59.999"},
			{"timestamp", "9223372036854775807", "infinity"}, {"timestamp", "-9223372036832400000", "-infinity"},
			{"timestamptz", `"-0043-03-15T12:00:00Z"`, "0044-03-15 12:00:00+00 BC"}, {"timestamptz", `"-infinity"`, "-infinity"},
			{"timestamptz", `"+12345-01-01T00:00:00Z"`, "12345-01-01 00:00:00+00"}, {"interval", "-90000000001", "-25:00:00.000001"},
			{"interval", `"P1Y2M3DT4H5M6.7S"`, "1 year 2 mons 3 days 04:05:06.7"}, {"bit(10)", `"AwI="`, "1000000011"},
			{"bit(10)", `"AQ=="`, "0000000001"}, {"bit(1)", "true", "1"}, {"point", `{"x":1.5,"y":-2.0,"wkb":"","srid":null}`, "(1.5,-2)"},
			{"point", `{"x":"NaN","y":"Infinity"}`, "(NaN,Infinity)"}, {"int4range", `"[1,10)"`, "[1,10)"},
			{"date[]", "[0,null]", "{1970-01-01,NULL}"},
			{"hstore", `"{\"a\":\"1\",\"b\":null}"`, `"a"=>"1", "b"=>NULL`}, {"json", `"{\"b\": 1,  \"a\": 2}"`, `{"b": 1,  "a": 2}`},
			{"int[]", "[]", "{}"}, {"int DEFAULT 7", "null", "NULL"},
		},
	} {
		var columns []string
		for i, c := range cases {
			columns = append(columns, fmt.Sprintf("c%d %s", i, c[0]))
		}
		f.exec("CREATE TABLE " + name + " (id int PRIMARY KEY, " + strings.Join(columns, ", ") + ")")
		d := f.open(name, usualModes...)
		for i, c := range cases {
			r := plain(fmt.Sprintf(`{"id":%d,"c%[1]d":%s}`, i, c[1]))
			if name == "events" {
				r = event("c", i, fmt.Sprintf(`"c%d":%s`, i, c[1]))
			}
			f.must(d.try(r))
			got := f.rows(fmt.Sprintf("SELECT c%d FROM %s WHERE id = %[1]d", i, name))
			if len(d.rejected) > 0 && got == "" {
				got = refused
			}
			if got != c[2] {
				f.Errorf("%s as %s is %q %v, want %q", c[1], c[0], got, d.rejected, c[2])
			}
		}
	}
}

func testCreatedTypes(f *fixture) {
	const data, times = `,"name":"org.apache.kafka.connect.data.`, `,"name":"io.debezium.time.`
	var fields, values, types, want []string
	for i, c := range [][4]string{
		{`"int8"`, "-1", "smallint", "-1"},
		{`"float"`, "0.1", "real", "0.1"},
		{`"double"`, `"Infinity"`, "double precision", "Infinity"},
		{`"string","default":"x"`, "null", "text", "NULL"},
		{`"bytes"` + data + `Decimal","parameters":{"scale":"2"}`, `"/h3A"`, "numeric", "-1234.56"},
		{`"int64"` + data + `Timestamp"`, "1", "timestamp without time zone", "1970-01-01 00:00:00.001"},
		{`"int64"` + times + `MicroDuration"`, "1", "interval", "1 mon"},
		{`"bytes","name":"io.debezium.data.Bits","parameters":{"length":"4"}`, `"AQ=="`, "bit varying", "0001"},
		{`"string","parameters":{"__debezium.source.column.type":"INET"}`, `"192.0.2.1/24"`, "inet", "192.0.2.1/24"},
		{`"string","parameters":{"__debezium.source.column.type":"int); --"}`, `"x"`, "text", "x"},
		{`"array","items":{"type":"int32"` + times + `Date"}`, "[1]", "date[]", "{1970-01-02}"},
		{`"struct","fields":[{"field":"a","type":"int32"}]`, `{"a":1}`, "jsonb", `{"a": 1}`},
		{`"int64"` + times + `MicroTimestamp","parameters":{"parquet.isAdjustedToUTC":"true"}`, "1", "timestamp with time zone",
			"1970-01-01 00:00:00.000001+00"},
	} {
		fields = append(fields, fmt.Sprintf(`{"field":"c%d","optional":true,"type":%s}`, i, c[0]))
		values = append(values, fmt.Sprintf(`"c%d":%s`, i, c[1]))
		types = append(types, fmt.Sprintf("c%d %s", i, c[2]))
		want = append(want, c[3])
	}
	f.open("t", "auto.create=true").write(record("", fmt.Sprintf(`{"schema":{"type":"struct","fields":[%s]},"payload":{%s}}`,
		strings.Join(fields, ","), strings.Join(values, ",")), "__troupe.value.c6=P1M"))
	f.wantColumns("t", strings.Join(types, ", "))
	f.want("TABLE t", strings.Join(want, "|"))
}

func testPlainJSON(f *fixture) {
	d := f.open("t", "auto.create=true", "auto.evolve=true")
	d.write(plain(`{"n":1,"s":"a","later":null}`), plain(`{"n":1.25,"b":true,"o":{"x":[1]}}`), plain(`{"later":3}`))
	d.wantRejected(plain(`{"n":"many"}`), `the column "n"`)
	d.wantRejected(plain(`[1]`), "no struct")
	d.wantRejected(plain(`{}`), "no field")
	f.wantColumns("t", "n numeric, s text, b boolean, o jsonb, later numeric")
	f.want("SELECT * FROM t ORDER BY n", `1|a|NULL|NULL|NULL;1.25|NULL|t|{"x": [1]}|NULL;NULL|NULL|NULL|NULL|3`)

	f.exec("ALTER TABLE t ALTER later TYPE numeric(3, 1)")
	d.write(plain(`{"later":0.25}`))
	f.want("SELECT later FROM t WHERE later > 0 ORDER BY 1", "0.25;3.0")
}

// testRecordedEvents applies Debezium's own events, and compares with the statements behind them.
func testRecordedEvents(f *fixture) {
	read := func(name string) []byte {
		content, err := os.ReadFile(filepath.Join(os.Getenv("TROUPE_SHARED"), "connect", name))
		f.must(err)
		return content
	}
	if os.Getenv("TROUPE_SHARED") == "" {
		f.Skip("TROUPE_SHARED names no folder with recorded events")
	}
	changes, _, _ := strings.Cut(string(read("changes.sql")), "ALTER TABLE")
	f.exec(strings.Replace(string(read("schema.sql")), "CREATE EXTENSION hstore;", "", 1) + changes)
	// Debezium has lost these values.
	f.exec(`UPDATE kinds SET c_decimal = nullif(c_decimal, 'NaN'), c_timetz = c_timetz AT TIME ZONE 'UTC',
		c_interval = CASE WHEN id = 1 THEN interval '10303:05:06.7' END;
		CREATE TABLE typed (LIKE kinds INCLUDING ALL); CREATE TABLE bare (LIKE kinds INCLUDING ALL)`)
	var typed, bare []connect.Record
	for _, line := range bytes.Split(read("events.jsonl"), []byte("\n"))[:10] {
		var whole struct{ Key, Value json.RawMessage }
		var parts struct {
			Key, Value struct{ Payload json.RawMessage }
		}
		f.must(json.Unmarshal(line, &whole))
		f.must(json.Unmarshal(line, &parts))
		typed = append(typed, record(string(whole.Key), string(whole.Value)))
		bare = append(bare, record(string(parts.Key.Payload), string(parts.Value.Payload)))
	}
	f.open("typed").write(typed...)
	f.open("bare", usualModes...).write(bare...)
	f.open("created", "auto.create=true").write(typed...)
	f.exec(`ALTER TABLE created ALTER c_money TYPE money, ALTER c_hstore TYPE hstore
		USING CASE WHEN c_hstore::text = '{"a":"1","b":null}' THEN 'a=>1,b=>NULL'::hstore END`)
	for _, table := range []string{"typed", "bare", "created"} {
		f.want("SELECT * FROM "+table+" ORDER BY id", f.rows("SELECT * FROM kinds ORDER BY id"))
	}
}
