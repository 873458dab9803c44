//go:build integration

package dialect

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/sdk/connect"
	"github.com/troupe-broker/troupe/sdk/connect/connecttest"
)

const byTime, byBoth, timeColumn = "mode=timestamp", "mode=timestamp+incrementing", "timestamp.column.name=at"

func testTypes(f *fixture) {
	f.exec("CREATE TYPE mood AS ENUM ('ok'); CREATE DOMAIN price AS numeric(6,2)")
	const at = "'1970-01-01 00:00:01.234567'::timestamp"
	for _, c := range [][4]string{
		{confluent, "", "1::int2, 2, 3::int8, 0.1::real, '-1234.5'::money, true, 1::bit",
			"int16 1;int32 2;int64 3;float32 0.1;float64 -1234.5;boolean true;boolean true"},
		{confluent, "other.columns=skip", `'ok'::mood, '{}'::jsonb, ''::bytea, NULL::uuid, ARRAY[1], '1 day'::interval`,
			`string "ok";string "{}";bytes "";string null`},
		{own, "", "ARRAY[1], '1 day'::interval, B'101', '0001-01-01'::date", `string "{1}";string "P1D";string "101";int32Date -719162`},
		{confluent, "timestamp.granularity=connect_logical date.calendar.system=LEGACY",
			"'0001-01-01'::date, '24:00'::time, '01:00+02'::timetz, " + at,
			"int32Date -719164;int32Time 86400000;int32Time 82800000;int64Timestamp 1234"},
		{own, "", "'infinity'::timestamptz, '0001-12-31 BC'::date, 1.50",
			`int64MicroTimestamp 9223372036825200000;int32Date -719163;string "1.50"`},
		{own, "", at + ", " + at + "(3), '00:00:01.000002'::time, '24:00'::time, '00:00:01'::time(0)",
			"int64MicroTimestamp 1234567;int64Timestamp 1235;int64MicroTime 1000002;" +
				"int64MicroTime 86400000000;int32Time 1000"},
		{confluent, "", "1.5::price, 0::numeric", `bytesDecimal(6,2) "AJY=";bytesDecimal(0,127) "AA=="`},
		{aiven, "", "1.5::price, 1::numeric", `bytesDecimal(,2) "AJY=";bytesDecimal(,0) "AQ=="`},
		{confluent, "numeric.mapping=best_fit", "1.5::price, 1::numeric(2), 1::numeric(10), 0::numeric(19,1)",
			`float64 1.5;int8 1;int64 1;bytesDecimal(19,1) "AA=="`},
		{confluent, "numeric.mapping=best_fit_eager_double", "1.5::numeric(19,1)", "float64 1.5"},
		{confluent, "numeric.precision.mapping=true", "1.5::price, 1::numeric(5)", `bytesDecimal(6,2) "AJY=";int32 1`},
		{confluent, "timestamp.granularity=micros_long", at, "int64 1234567"},
		{confluent, "timestamp.granularity=nanos_string", at, `string "1234567000"`},
		{confluent, "timestamp.granularity=nanos_iso_datetime_string", at, `string "1970-01-01T00:00:01.234567000"`},
	} {
		b := f.Batch(c[0], append(strings.Fields(c[1]), "mode=bulk", "query=VALUES ("+c[2]+");")...)
		var got []string
		for _, field := range b.Records[0].Value.Schema.Fields {
			s := field.Schema
			name := s.Type.String() + s.Name[strings.LastIndexByte(s.Name, '.')+1:]
			if s.Name == connect.DecimalName {
				name += "(" + s.Parameters["connect.decimal.precision"] + "," + s.Parameters["scale"] + ")"
			}
			got = append(got, name+" "+f.Column(b, field.Name)[0])
		}
		f.Equal(strings.Join(got, ";"), c[3])
	}
	if b := f.WantIDs("1", confluent, "mode=bulk", "query=SELECT 1 id, 1.0 n UNION ALL SELECT 2, 'NaN'"); len(b.Skipped) != 1 {
		f.Errorf("the bad rows are %v", b.Skipped)
	}
	for _, kind := range []string{"date", "timestamp"} {
		old := "query=SELECT 1 id, '0001-01-01'::" + kind + " born"
		f.WantStop("born: a date before October 1582", confluent, "mode=bulk", old)
		f.WantIDs("1", confluent, "mode=bulk", old, "date.calendar.system=PROLEPTIC_GREGORIAN")
	}
	f.WantIDs("1", confluent, "mode=bulk", "query=SELECT 1 id, '-infinity'::date, '1582-10-15'::date first")
	f.exec("CREATE TABLE t (id int, sum money); INSERT INTO t VALUES (1, '90071992547409.93')")
	f.WantStop("t.sum: the amount has more digits", own, "mode=bulk")
	f.WantIDs("1", own, "mode=bulk", "accept.loss=.*[.]sum")
}

func testModes(f *fixture) {
	f.exec(`CREATE TABLE t (id serial PRIMARY KEY, at timestamp NOT NULL, changed timestamp);
		INSERT INTO t VALUES (-5, '-infinity'), (1, '2020-01-02'), (2, '2020-01-01')`)
	f.WantIDs("-5 1 2", confluent, "mode=bulk")
	f.WantIDs("2", confluent, "mode=bulk", "query.suffix=WHERE t.id > 1")
	f.WantIDs("-5 1 2", confluent, "mode=incrementing")
	clear(f.Offsets)
	f.WantIDs("1 2", confluent, "mode=incrementing", "incrementing.initial=-1")
	clear(f.Offsets)
	f.WantIDs("-5 1", own, "mode=incrementing", "batch.max.rows=2")
	f.WantIDs("2", own, "mode=incrementing")
	clear(f.Offsets)
	f.WantIDs("-5", own, byBoth, timeColumn, "batch.max.rows=1")
	f.WantIDs("2 1", own, byBoth, timeColumn)
	f.exec("INSERT INTO t VALUES (3, '2020-01-02'); UPDATE t SET changed = '2020-01-03' WHERE id = 2")
	f.WantIDs("3 2", own, byBoth, `timestamp.columns.mapping=other:[x],modes\..*:[changed|AT]`)
	f.WantIDs("2 3", confluent, byTime, timeColumn, "query=SELECT id, at FROM t WHERE id > 1 -- comment")
}

// tiedRows fills the table t. The rows of the first timestamp are too wide for one batch.
const tiedRows = `CREATE TABLE t (id int, name text, at timestamptz NOT NULL, n int NOT NULL, filler text, PRIMARY KEY (name, id));
	INSERT INTO t SELECT i, md5(i::text), to_timestamp(1 + i / 50), i / 50, repeat('x', 23000 * (i < 50)::int) FROM generate_series(1, 100) i`

// drain crashes after every batch, and counts the IDs until the last row of tiedRows.
func (f *fixture) drain(settings ...string) map[string]int {
	counts := map[string]int{}
	for counts["100"] == 0 {
		for _, id := range f.Column(f.Batch(own, settings...), "id") {
			counts[id]++
		}
	}
	return counts
}

func testCrashesWithinTies(f *fixture) {
	f.exec(tiedRows)
	const twice = "query=TABLE t UNION ALL TABLE t"
	for _, more := range [][]string{{}, {twice}, {"query.suffix=LIMIT 7"}, {twice, "query.suffix=LIMIT 1"}, {"mode=incrementing"}, {byBoth, twice}} {
		clear(f.Offsets)
		counts, want := f.drain(append([]string{byTime, timeColumn, "incrementing.column.name=n"}, more...)...), 1
		if slices.Contains(more, twice) {
			want = 2
		}
		for id := 1; id <= 100; id++ {
			if got := counts[fmt.Sprint(id)]; got != want {
				f.Fatalf("%q: the row %d came %d times", more, id, got)
			}
		}
	}
}

// testChangedTies deletes a row that was sent. Only without a key are the others sent again.
func testChangedTies(f *fixture) {
	for _, query := range []string{"", "TABLE t"} {
		f.exec("DROP TABLE IF EXISTS t; " + tiedRows)
		settings := []string{byTime, timeColumn, "query=" + query}
		sent := f.Column(f.Batch(own, settings...), "id")
		f.exec("DELETE FROM t WHERE id = " + sent[0])
		want := 99
		if query == "" {
			want = 100 - len(sent)
		}
		if got := len(f.drain(settings...)); got != want || len(sent) >= 49 {
			f.Errorf("%q: %d rows came after %d, want %d", query, got, len(sent), want)
		}
	}
}

func testJavaOffsets(f *fixture) {
	f.Settings = append(f.Settings, "timestamp.granularity=connect_logical")
	f.exec(`CREATE TABLE t (id serial PRIMARY KEY, at timestamp NOT NULL);
		INSERT INTO t (at) SELECT '1970-01-01 00:00:01.234567' FROM generate_series(1, 3)`)
	const offset = `[{"partition":%s,"offset":{"incrementing":%d,"timestamp":1234,"timestamp_nanos":234567000}}]`
	const usual = `{"protocol":"1","table":"java.t"}`
	f.Equal(f.JSON(f.Batch(confluent, byBoth, timeColumn).Offsets), fmt.Sprintf(offset, usual, 3))
	for partition, query := range map[string]string{usual: "", `{"protocol":"1","table":"java.java.t"}`: "",
		`{"table":"t"}`: "", `{"query":"query"}`: "TABLE t"} {
		clear(f.Offsets)
		f.Commit(fmt.Sprintf(offset, partition, 1))
		f.Equal(f.JSON(f.WantIDs("2 3", confluent, byBoth, timeColumn, "query="+query).Offsets),
			fmt.Sprintf(offset, partition, 3))
	}
	for _, position := range []connect.Fields{{"incremeting": 1}, {"timestamp": "1"}, {"timestamp_nanos": 1}} {
		if f.Connector.CheckOffset(connect.Offset{Partition: connect.Fields{"table": "t"}, Position: position}) == nil {
			f.Errorf("the offset %v is accepted", position)
		}
	}
}

// testTimeZones has rows in the hour that Berlin skips.
func testTimeZones(f *fixture) {
	f.exec(`CREATE TABLE t (id serial, at timestamp NOT NULL, zoned timestamptz DEFAULT 'epoch');
		INSERT INTO t (at) VALUES ('1970-01-01 01:00:01'), ('2024-03-31 02:30'), ('2024-03-31 03:10'), (now() AT TIME ZONE 'Europe/Berlin')`)
	settings := []string{byTime, timeColumn, "db.timezone=Europe/Berlin", "batch.max.rows=1", "accept.loss=zones.t"}
	b := f.WantIDs("1", confluent, settings...)
	f.Equal(fmt.Sprint(f.Column(b, "at"), f.Column(b, "zoned")), "[1000] [0]")
	for _, id := range []string{"2", "3", "4"} {
		f.WantIDs(id, confluent, settings...)
	}
}

func testStartAndDelay(f *fixture) {
	f.exec(`CREATE TABLE t (id serial, at timestamptz(3) NOT NULL);
		INSERT INTO t (at) VALUES (to_timestamp(1)), (to_timestamp(2)), (now() - interval '1 min'), (now() + interval '1 day')`)
	f.WantIDs("2", aiven, byTime, timeColumn, "timestamp.initial.ms=1000", "timestamp.delay.interval.ms=1h")
	f.WantIDs("3", aiven, byTime, timeColumn)
	clear(f.Offsets)
	f.WantIDs("", confluent, byTime, timeColumn, "timestamp.initial=-1")
	f.exec("INSERT INTO t (at) VALUES (now() + interval '2 ms')")
	f.WantIDs("5", confluent, byTime, timeColumn, "timestamp.initial=-1")
}

func testNames(f *fixture) {
	f.exec(`CREATE TABLE "a""; b.C" (id int, q int, "$1 ""n" int NOT NULL, "order') --" timestamp NOT NULL);
		INSERT INTO "a""; b.C" VALUES (7, 0, 1, '2020-01-01')`)
	b := f.WantIDs("7", confluent, byBoth, `table.whitelist=a"; b.C`, `incrementing.column.name=$1 "n`,
		"timestamp.column.name=order') --")
	f.Equal(b.Records[0].Topic, "db.a___b.C")
}

func testFilters(f *fixture) {
	f.exec("CREATE TABLE a AS SELECT 1 id; CREATE TABLE b AS SELECT 2 id; CREATE VIEW c AS SELECT 3 id")
	for setting, want := range map[string]string{`table.whitelist="filters"."b"`: "2", "table.blacklist=a": "2", `table.include.list=.*\.b`: "2",
		"table.exclude.list=filters.a": "2", "table.types=view": "3", "table.names.qualify=false": "1"} {
		f.WantIDs(want, aiven, "mode=bulk", setting)
	}
}

func testServersTimeoutsStay(f *fixture) {
	f.WantIDs("777000", own, "mode=bulk", "query=SELECT setting::int id FROM pg_settings WHERE name = 'statement_timeout'")
}

func testRefusals(f *fixture) {
	f.exec("CREATE TABLE t (id int, name text, at timestamp); CREATE SCHEMA refusals2; CREATE TABLE refusals2.t ()")
	for want, settings := range map[string][]string{
		connect.AdviceJavaWorker: {"connection.url=jdbc:mysql://127.0.0.1/x"},
		"allows NULL":            {byTime, timeColumn},
		"is not a timestamp":     {byTime, "timestamp.column.name=id"},
		"has no column":          {byTime, "timestamp.column.name=x"},
		"exactly one column":     {"mode=incrementing"},
		"whole numbers":          {"mode=incrementing", "incrementing.column.name=name"},
		"share the topic":        {"schema.pattern=refusals%"},
		"either a query":         {"query=TABLE t", "table.whitelist=t"},
		"query: ERROR":           {"query=DELETE FROM t RETURNING *"},
		"two columns":            {"query=SELECT id, id FROM t"},
		"unknown time zone":      {"db.timezone=Mars"},
		"<nil>":                  {byTime, timeColumn, "validate.non.null=false"},
	} {
		task := f.Task(confluent, append([]string{"mode=bulk"}, settings...)...)
		if err := f.Connector.Check(f.Context(), &task); !strings.Contains(fmt.Sprint(err), want) {
			f.Errorf("%q: got %v, want %q", settings, err, want)
		}
	}
}

// testWorker has several tasks, and tables that appear, change and go.
func testWorker(f *fixture) {
	c := connecttest.Start(f.T, f.Connector)
	c.Put("poll", append(f.Settings, "connector.class="+confluent, "mode=incrementing", "tasks.max=3",
		"table.poll.interval.ms=300",
		"value.converter=org.apache.kafka.connect.json.JsonConverter", "value.converter.schemas.enable=true")...)
	c.Await("the report", func() bool { return strings.Contains(fmt.Sprint(c.Status("poll")), "no table matches") })
	tables := []string{"a", "b", "c", "d"}
	for _, table := range tables {
		f.exec("CREATE TABLE " + table + " (id serial, s text); INSERT INTO " + table + " DEFAULT VALUES")
	}
	f.Equal(c.AwaitValues("db.a", 1)[0], `{"schema":{"type":"struct","fields":[{"type":"int32","optional":false,"field":"id"},`+
		`{"type":"string","optional":true,"field":"s"}],"optional":false,"name":"a"},"payload":{"id":1,"s":null}}`)
	f.exec("DROP TABLE a")
	for _, table := range tables[1:] {
		f.exec("ALTER TABLE " + table + " ADD n int DEFAULT 5; INSERT INTO " + table + " DEFAULT VALUES")
		if got := c.AwaitValues("db."+table, 2); len(got) != 2 || !strings.HasSuffix(got[1], `{"id":2,"s":null,"n":5}}`) {
			f.Errorf("%s has %q", table, got)
		}
	}
}

func testConformance(f *fixture) {
	const micros = "timestamp.granularity=adaptive"
	f.exec("CREATE TABLE t (item text, at timestamptz NOT NULL DEFAULT now())")
	connecttest.TestSource(f.T, connecttest.Source{
		Connector: f.Connector,
		Settings:  func(string) []string { return append(f.Settings, byTime, timeColumn, micros) },
		Topic:     "db.t",
		Add:       func(_ string, items []string) { f.exec("INSERT INTO t SELECT unnest($1::text[])", items) },
	})
}

// testSlowTransactions polls as a user who sees neither the start nor the statements of a writer.
func testSlowTransactions(f *fixture) {
	f.exec(`CREATE TABLE t (id serial PRIMARY KEY, at timestamptz NOT NULL DEFAULT now());
		CREATE USER poller; GRANT USAGE ON SCHEMA slow TO poller; GRANT SELECT ON t TO poller`)
	const insert = "INSERT INTO slow.t DEFAULT VALUES"
	url := strings.Replace(f.Settings[0], "postgres@", "poller@", 1)
	slow := f.connect()
	run := func(sql string) func() {
		return func() {
			_, err := slow.Exec(f.Context(), sql)
			f.Must(err)
		}
	}
	for _, c := range []struct{ mode, begin, end, want string }{
		{"mode=incrementing", insert, "COMMIT", "1 2"},
		{"mode=incrementing", "SELECT nextval('slow.t_id_seq')", "INSERT INTO slow.t VALUES (1); COMMIT", "1 2"},
		{"mode=incrementing", insert, "ROLLBACK", "2"},
		{byBoth, insert, "COMMIT", "1 2"},
		{byBoth, insert + "; PREPARE TRANSACTION 'x'", "COMMIT PREPARED 'x'", "1 2"},
		{byTime, "SELECT 1", insert + "; COMMIT", "2 1"},
	} {
		clear(f.Offsets)
		f.exec("TRUNCATE t RESTART IDENTITY")
		run("BEGIN; " + c.begin)()
		f.exec(insert)
		f.WantWait(c.want, run(c.end), own, url, c.mode, timeColumn)
	}

	// An ID or a delay makes a reader harmless, and a known start frees the earlier rows.
	run("BEGIN; TABLE slow.t")()
	f.exec(insert)
	for settings, want := range map[[2]string]string{{url, "mode=incrementing"}: "1 2 3",
		{url, "timestamp.delay.interval.ms=1"}: "2 1 3", {f.Settings[0], byTime}: "2 1"} {
		clear(f.Offsets)
		f.WantIDs(want, own, byTime, timeColumn, settings[0], settings[1])
	}
	run("COMMIT")()
}

// testTieOutlastsAWait restarts within a tie, beside a transaction that is older than its rows.
func testTieOutlastsAWait(f *fixture) {
	f.exec(tiedRows + "; UPDATE t SET at = at + (now() - to_timestamp(1)) WHERE n = 0; DELETE FROM t WHERE n > 0")
	sent := len(f.Batch(own, byTime, timeColumn).Records)
	slow := f.connect()
	f.exec("UPDATE t SET at = at + interval '2 s'")
	offsets := f.Offsets[`{"protocol":"1","table":"tie.t"}`].Position
	millis, err := offsets["timestamp"].(json.Number).Int64()
	f.Must(err)
	offsets["timestamp"] = millis + 2000
	_, err = slow.Exec(f.Context(), "BEGIN")
	f.Must(err)
	time.AfterFunc(3*time.Second, func() { slow.Close(f.Context()) })
	if rest := len(f.Batch(own, byTime, timeColumn).Records); sent >= 49 || sent+rest != 49 {
		f.Errorf("%d rows came after %d, want 49 in all", rest, sent)
	}
}

func testLosses(f *fixture) {
	f.exec(`CREATE TABLE t (id serial, at timestamp, list int[]);
		INSERT INTO t (at) VALUES ('2020-01-01'), ('2020-01-02 00:00:00.000001')`)
	f.WantStop("losses.t.list: Java's classes leave out", confluent, "mode=bulk")
	f.Settings = append(f.Settings, "other.columns=text", "mode=incrementing", timeColumn, "validate.non.null=false")
	f.WantIDs("1", confluent)
	f.WantStop("losses.t.at: its microseconds would be cut", confluent)
	f.WantIDs("2", confluent, "timestamp.granularity=connect_logical")

	clear(f.Offsets)
	f.exec("INSERT INTO t DEFAULT VALUES")
	f.WantStop("losses.t.at: it is NULL", own, byTime)
	f.WantStop("db..at: it is NULL", own, byTime, "query=TABLE t")
	f.WantIDs("1 2", own, byTime, "accept.loss=losses.t.at")
}
