//go:build integration

package dialect

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/apps/connect/database/polling"
	"github.com/troupe-broker/troupe/apps/connect/database/polling/pollingtest"
	"github.com/troupe-broker/troupe/sdk/connect/connecttest"
	"github.com/troupe-broker/troupe/tests/servers"
)

const (
	own, confluent             = "JdbcSource", "io.confluent.connect.jdbc.JdbcSourceConnector"
	byTime, byBoth, timeColumn = "mode=timestamp", "mode=timestamp+incrementing", "timestamp.column.name=at"
)

// TestPolling runs all tests on one server of each kind, each in a database of its own.
func TestPolling(t *testing.T) {
	for product, start := range map[string]func(*testing.T, ...string) *servers.MySQL{
		"MySQL": servers.StartMySQL, "MariaDB": servers.StartMariaDB,
	} {
		t.Run(product, func(t *testing.T) {
			t.Parallel()
			server := start(t, "--loose-max-execution-time=777000", "--loose-max-statement-time=777")
			newFixture := func(t *testing.T, name string) *fixture {
				f := &fixture{db: server.CreateDatabase(t, name), isMariaDB: server.IsMariaDB,
					url: "connection.url=jdbc:mysql://" + server.Address() + "/" + name + "?"}
				f.Fixture = pollingtest.New(t, polling.Connector(Dialect()), "connection.url="+server.JDBCURL(name),
					"connection.user=root", "catalog.pattern="+name, "topic.prefix=db.", "poll.interval.ms=50")
				f.db.Run("SET sql_mode = ''")
				return f
			}
			// These two would make the polls of all other tests wait or fail.
			t.Run("slow", func(t *testing.T) { testSlowTransactions(newFixture(t, "slow"), server.Connect(t, "slow")) })
			t.Run("hidden", func(t *testing.T) { testHiddenTransactions(newFixture(t, "hidden")) })
			for name, test := range map[string]func(*fixture){
				"types": testTypes, "modes": testModes, "ties": testCrashesWithinTies, "java": testJavaOffsets,
				"zones": testTimeZoneAppliesToBothBounds, "seconds": testCurrentSecondWaits,
				"zeros": testZeroTimestamps, "daylight": testEndOfDaylightSaving,
				"names": testNames, "catalogs": testCatalogs, "refusals": testRefusals, "worker": testWorker,
				"conformance": testConformance, "wide": testWideRowsAreSorted, "streams": testRowsAreStreamed,
				"timeouts": testServersTimeoutsStay,
			} {
				t.Run(name, func(t *testing.T) {
					t.Parallel()
					test(newFixture(t, name))
				})
			}
		})
	}
}

type fixture struct {
	*pollingtest.Fixture
	db        *servers.MySQLConn
	isMariaDB bool
	// url is the setting for Connector/J, to which parameters can be appended.
	url string
}

// create replaces the table t, and forgets the offsets.
func (f *fixture) create(columns, rows string) {
	f.Helper()
	clear(f.Offsets)
	f.db.Run("DROP TABLE IF EXISTS t", "CREATE TABLE t ("+columns+")", "INSERT INTO t "+rows)
}

// clockAt returns a URL whose sessions have a zone, and a clock that stands at a Unix time.
func (f *fixture) clockAt(zone string, seconds float64) string {
	return fmt.Sprintf("%ssessionVariables=time_zone='%s',timestamp=%f", f.url, zone, seconds)
}

func testModes(f *fixture) {
	f.create("id int AUTO_INCREMENT PRIMARY KEY, at datetime NOT NULL, changed timestamp NULL",
		"(id, at) VALUES (-5, '1000-01-01'), (1, '2020-01-02'), (2, '2020-01-01')")
	f.WantStop("at: a date before October 1582", confluent, "mode=bulk")
	f.Settings = append(f.Settings, "date.calendar.system=LEGACY")
	f.WantIDs("-5 1 2", confluent, "mode=bulk")
	f.WantIDs("2", confluent, "mode=bulk", "query.suffix=WHERE t.id > 1")
	f.WantIDs("2 1 -5", confluent, "mode=bulk", "query=SELECT id FROM t ORDER BY id DESC;")
	f.WantIDs("-5 1 2", confluent, "mode=incrementing")
	clear(f.Offsets)
	f.WantIDs("-5", own, byBoth, timeColumn, "batch.max.rows=1")
	f.WantIDs("2 1", own, byBoth, timeColumn)
	f.db.Run("INSERT INTO t VALUES (3, '2020-01-02', NULL)", "UPDATE t SET changed = '2020-01-03' WHERE id = 2")
	f.WantIDs("3 2", own, byBoth, `timestamp.columns.mapping=modes\..*:[changed|AT]`)
	f.WantIDs("2 3", confluent, byBoth, timeColumn, "incrementing.column.name=id", "query=SELECT t.at, u.at other, "+
		"CAST(t.id AS UNSIGNED) id FROM t LEFT JOIN t u ON u.id = t.id + 1 WHERE t.id > 1 -- comment")
}

// testCrashesWithinTies crashes after each batch. A timestamp's rows are too wide for one batch.
func testCrashesWithinTies(f *fixture) {
	const count, twice = 12, "query=SELECT * FROM t UNION ALL SELECT * FROM t"
	cases := [][]string{
		{"varchar(9) CHARSET latin1", "CONCAT(ELT(i % 3 + 1, 'ä', 'Z', 'b'), i)"},
		{"varchar(700)", "CONCAT(REPEAT('ß', 690), 20 - i)"},
		{"binary(3)", "CHAR(255 - i)"},
		{"bigint unsigned", "9223372036854775807 - i"},
		{"decimal(30,2)", "1000000000000000000000 - i / 100"},
		{"datetime(6)", "'2020-01-01' - INTERVAL i MICROSECOND"},
		{"time", "SEC_TO_TIME(50 - i)"},
		{"enum('z', 'a', 'm')", "i % 3 + 1"},
		{"float", "i / 10"},
		{"int INVISIBLE DEFAULT 0", "-i"},
		{"int", "-i", "query.suffix=LIMIT 5"},
		{"int", "-i", "mode=incrementing", "incrementing.column.name=n"},
		{"int", "i", twice},
		{"int", "i", twice, "query.suffix=LIMIT 1"},
	}
	if f.isMariaDB {
		cases = append(cases, []string{"uuid", "CONCAT(10 + i, '345678-1234-1234-8234-1234567890', 50 - i)"})
	}
	for _, c := range cases {
		f.create("k "+c[0]+", id int, at timestamp NOT NULL, n int NOT NULL, filler longtext, PRIMARY KEY (k, id)",
			fmt.Sprintf(`(k, id, at, n, filler) WITH RECURSIVE s(i) AS (SELECT 1 UNION SELECT i + 1 FROM s WHERE i < %d)
			SELECT %s, i, FROM_UNIXTIME(1 + i DIV %[1]d), i DIV %[1]d, REPEAT('x', 360000 * (i < %[1]d)) FROM s`,
				count, c[1]))
		counts, want := map[string]int{}, 1
		if slices.Contains(c, twice) {
			want = 2
		}
		for i := 0; counts[fmt.Sprint(count)] == 0 && i < 3*count; i++ {
			for _, id := range f.Column(f.Batch(own, append([]string{byTime, timeColumn}, c[2:]...)...), "id") {
				counts[id]++
			}
		}
		for id := 1; id <= count; id++ {
			if counts[fmt.Sprint(id)] != want {
				f.Errorf("%q: the rows came so often: %v", c, counts)
				break
			}
		}
	}
}

func testWideRowsAreSorted(f *fixture) {
	f.create("id int NOT NULL, j json", "VALUES (2, JSON_QUOTE(REPEAT('x', 3000000))), (1, '1')")
	f.WantIDs("1 2", own, "mode=incrementing", "incrementing.column.name=id")
}

// testRowsAreStreamed gets the first batch of a result that no memory could hold.
func testRowsAreStreamed(f *fixture) {
	f.create("id int", "VALUES (1)"+strings.Repeat(", (1)", 999))
	f.WantIDs("1 1", own, "mode=bulk", "batch.max.rows=2", "query=SELECT a.id, SPACE(300000) s FROM t a, t b")
}

func testJavaOffsets(f *fixture) {
	f.Settings = append(f.Settings, "timestamp.granularity=connect_logical")
	f.create("id serial PRIMARY KEY, at timestamp(6) NOT NULL DEFAULT '1970-01-01 00:00:01.234567'",
		"VALUES (), (), ()")
	const offset = `[{"partition":%s,"offset":{"incrementing":%d,"timestamp":1234,"timestamp_nanos":234567000}}]`
	const usual = `{"protocol":"1","table":"java.t"}`
	f.Equal(f.JSON(f.WantIDs("1 2 3", confluent, byBoth, timeColumn).Offsets), fmt.Sprintf(offset, usual, 3))
	for _, partition := range []string{usual, `{"table":"t"}`} {
		clear(f.Offsets)
		f.Commit(fmt.Sprintf(offset, partition, 1))
		f.Equal(f.JSON(f.WantIDs("2 3", confluent, byBoth, timeColumn).Offsets), fmt.Sprintf(offset, partition, 3))
	}
}

// testTimeZoneAppliesToBothBounds is about kafka-connect-jdbc#1397. A bound in a wrong zone repeats
// or skips the first two rows, or reads the third before the delay has passed.
func testTimeZoneAppliesToBothBounds(f *fixture) {
	const now = 1_700_000_000
	for _, c := range []struct {
		class, column, server, writer, setting string
		// hoursOff is the error of the values, as in Java, if db.timezone is not the column's zone.
		hoursOff int
	}{
		{own, "datetime", "+00:00", "+09:00", "db.timezone=Asia/Seoul", 0},
		{own, "timestamp", "-03:00", "-03:00", "db.timezone=Asia/Seoul", 0},
		{confluent, "datetime", "+00:00", "+09:00", "db.timezone=Asia/Seoul", 0},
		{confluent, "datetime", "+00:00", "-03:00", "db.timezone=America/Sao_Paulo", 0},
		{confluent, "datetime", "+09:00", "+09:00", "db.timezone=Asia/Seoul", 0},
		{confluent, "datetime", "+09:00", "+00:00", "db.timezone=UTC", 0},
		{confluent, "datetime", "+09:00", "+09:00", "", 9},
		{confluent, "timestamp", "+09:00", "+09:00", "db.timezone=Asia/Seoul", 0},
		{confluent, "timestamp", "+09:00", "+09:00", "db.timezone=Asia/Seoul table.types=TABLE,VIEW", 0},
		{confluent, "timestamp", "-03:00", "-03:00", "", -3},
		{confluent, "timestamp", "+00:00", "+00:00", "db.timezone=America/Sao_Paulo", 3},
	} {
		f.Log(c)
		f.db.Run(fmt.Sprintf("SET time_zone = '%s', timestamp = %d", c.writer, now))
		f.create("id int, at "+c.column+" NOT NULL",
			"VALUES (1, NOW() - INTERVAL 30 SECOND), (2, NOW() - INTERVAL 20 SECOND), (3, NOW() - INTERVAL 5 SECOND)")
		settings := append(strings.Fields(c.setting), byTime, timeColumn, "timestamp.delay.interval.ms=10000",
			f.clockAt(c.server, now))
		if c.hoursOff != 0 {
			f.WantStop("zones.t.at: its times would be shifted", c.class, settings...)
			settings = append(settings, "accept.loss=zones.t.at")
		}
		b := f.WantIDs("1", c.class, append(settings, "batch.max.rows=1")...)
		f.Equal(f.Column(b, "at")[0], fmt.Sprint((now-30+3600*c.hoursOff)*1000))
		f.WantIDs("2", c.class, settings...)
		f.WantIDs("3", c.class, append(settings, f.clockAt(c.server, now+6))...)
	}
}

// testEndOfDaylightSaving writes rows in both passes of the hour from 02:00 in Berlin.
func testEndOfDaylightSaving(f *fixture) {
	const change, minute = 1_698_541_200, 60
	f.db.Run("INSERT INTO mysql.time_zone VALUES (9000, 'N')",
		"INSERT INTO mysql.time_zone_name VALUES ('Berlin', 9000)",
		"INSERT INTO mysql.time_zone_transition_type VALUES (9000, 0, 3600, 0, 'CET'), (9000, 1, 7200, 1, 'CEST')",
		fmt.Sprintf("INSERT INTO mysql.time_zone_transition VALUES (9000, 1679792400, 1), (9000, %d, 0)", change),
		"SET time_zone = 'Berlin'")
	const zone, query = "db.timezone=Europe/Berlin", "query=SELECT * FROM t"
	for _, c := range [][]string{
		{confluent, "timestamp", ""}, {confluent, "timestamp", ", KEY (at)"}, {confluent, "datetime", ""},
		{confluent, "timestamp", ", KEY (at)", zone, query}, {own, "datetime", "", zone},
	} {
		f.Log(c)
		insert := func(id, minutes int) {
			f.db.Run(fmt.Sprint("SET timestamp = ", change+minutes*minute), fmt.Sprint("INSERT INTO t SET id = ", id))
		}
		poll := func(want string, minutes int, more ...string) {
			f.Helper()
			now := f.clockAt("Berlin", float64(change+minutes*minute))
			f.WantIDs(want, c[0], slices.Concat(c[3:], more, []string{byTime, timeColumn, now, "accept.loss=.*"})...)
			if f.Failed() {
				f.FailNow()
			}
		}
		f.create("id int PRIMARY KEY, at "+c[1]+" NOT NULL DEFAULT NOW()"+c[2], "VALUES (1, '2023-10-29 01:50')")
		insert(3, -40)
		insert(5, -10)
		poll("1", -5)
		insert(2, 10)
		poll("2", 25, "batch.max.rows=1")
		poll("3", 25)
		insert(4, 30)
		poll("4 5", 65)
		insert(6, 70)
		poll("6", 10_000)
	}
}

func testCurrentSecondWaits(f *fixture) {
	f.create("id int PRIMARY KEY, at timestamp NOT NULL", "VALUES (1, FROM_UNIXTIME(99)), (3, FROM_UNIXTIME(100))")
	during, after := f.clockAt("+09:00", 100.9), f.clockAt("+09:00", 101)
	f.WantIDs("1", own, byTime, timeColumn, during)
	f.db.Run("INSERT INTO t VALUES (2, FROM_UNIXTIME(100))")
	f.WantIDs("2 3", own, byTime, timeColumn, after)
	clear(f.Offsets)
	f.Settings = append(f.Settings, "db.timezone=Asia/Seoul")
	f.WantIDs("", confluent, byTime, timeColumn, during, "timestamp.initial=-1")
	f.WantIDs("2 3", confluent, byTime, timeColumn, after, "timestamp.initial=-1")
}

func testZeroTimestamps(f *fixture) {
	for _, column := range []string{"datetime NOT NULL", "timestamp NOT NULL", "timestamp NOT NULL, KEY (at)"} {
		f.create("id serial, at "+column, "VALUES (1, '2020-01-01'), (2, 0), (3, 0)")
		for _, id := range []string{"2", "3", "1"} {
			f.WantIDs(id, own, byBoth, timeColumn, "batch.max.rows=1", f.url+"zeroDateTimeBehavior=CONVERT_TO_NULL")
		}
		clear(f.Offsets)
		f.WantIDs("1", confluent, byBoth, timeColumn, "db.timezone=-05:00", "timestamp.initial=0", "accept.loss=.*")
	}
}

func testServersTimeoutsStay(f *fixture) {
	seconds := "@@max_execution_time / 1000"
	if f.isMariaDB {
		seconds = "@@max_statement_time"
	}
	f.WantIDs("777", confluent, "mode=bulk", "query=SELECT CAST("+seconds+" AS SIGNED) id")
}

func testNames(f *fixture) {
	f.db.Run("CREATE TABLE `a``; b.C` (id int, q int, `? ``n` int NOT NULL, `order') #` datetime NOT NULL)",
		"INSERT INTO `a``; b.C` VALUES (7, 0, 1, '2020-01-01')")
	b := f.WantIDs("7", confluent, byBoth, "table.whitelist=a`; b.C", "incrementing.column.name=? `n",
		"timestamp.column.name=order') #", f.url+"sessionVariables=sql_mode='ANSI,TRADITIONAL,NO_BACKSLASH_ESCAPES'")
	f.Equal(b.Records[0].Topic, "db.a___b.C")
}

func testCatalogs(f *fixture) {
	f.db.Run("CREATE TABLE a AS SELECT 1 id", "CREATE VIEW v AS SELECT 3 id", "CREATE DATABASE catalogs2",
		"CREATE TABLE catalogs2.b (id int)", "CREATE USER lister", "GRANT SELECT ON `catalogs%`.* TO lister",
		"GRANT SELECT ON mysql.* TO lister")
	for _, c := range [][3]string{
		{own, "", "db.a"},
		{own, "table.whitelist=a,`catalogs2`.`b`", "db.a db.b"},
		{own, "schema.pattern=catalogs_", "db.b"},
		{own, "catalog.pattern=cat% table.blacklist=catalogs.a", "db.b"},
		{confluent, "schema.pattern=none", "db.a db.b"},
		{confluent, "catalog.pattern=catalogs2", "db.b"},
		{confluent, "catalog.pattern=catalogs_", ""},
		{confluent, `table.include.list=.*2\.b`, "db.b"},
		{confluent, f.url + "nullCatalogMeansCurrent=true", "db.a"},
	} {
		task := f.Task(c[0], strings.Fields("mode=bulk connection.user=lister catalog.pattern= "+c[1])...)
		topics, err := f.Connector.Java[0].Topics(f.Context(), &task)
		f.Must(err)
		f.Equal(c[1]+": "+strings.Join(topics, " "), c[1]+": "+c[2])
	}
	f.WantIDs("3", own, "mode=incrementing", "incrementing.column.name=id", "table.types=VIEW",
		"connection.user=lister", "timestamp.delay.interval.ms=1")
}

func testRefusals(f *fixture) {
	f.db.Run("CREATE TABLE t (id int, at datetime)", "CREATE TABLE hidden (id int)", "CREATE USER writer",
		"GRANT INSERT ON t TO writer")
	check := func(settings ...string) string {
		task := f.Task(confluent, append([]string{"mode=bulk"}, settings...)...)
		return fmt.Sprint(f.Connector.Check(f.Context(), &task))
	}
	for want, settings := range map[string][]string{
		"allows NULL":          {byTime, timeColumn, "table.whitelist=t"},
		"query: ":              {"query=DELETE FROM t"},
		"rename one with AS":   {"query=SELECT id, id FROM t"},
		"question mark":        {"query=SELECT id FROM t WHERE id = ?"},
		"the masked query":     {"query.masked=SELECT FROM 'secret'"},
		"CONVERT_TO_NULL":      {f.url + "zeroDateTimeBehavior=never"},
		"MySqlDatabaseDialect": {"dialect.name=PostgreSqlDatabaseDialect"},
		"connection.sslMode":   {"connection.sslMode=perhaps"},
		"GRANT SELECT":         {"query=SELECT id FROM t", "connection.user=writer"},
		"<nil>":                {"table.whitelist=later", "connection.sslMode=PREFERRED"},
	} {
		if got := check(settings...); !strings.Contains(got, want) || strings.Contains(got, "secret") {
			f.Errorf("%q: got %s, want %q", settings, got, want)
		}
	}
	f.Connector = polling.Connector(Dialect(), polling.Dialect{Properties: []string{"sslrootcert"}})
	if got := check("connection.sslrootcert=ca.pem"); !strings.Contains(got, "no effect on MySQL") {
		f.Errorf("the TLS setting of another database: got %s", got)
	}
	for _, table := range []string{"t", "hidden"} {
		_, rest, _ := strings.Cut(check("connection.user=writer", "table.whitelist="+table), "lacks a right: ")
		grant, _, _ := strings.Cut(rest, ": ")
		f.db.Run(grant)
		f.Equal(check("connection.user=writer", "table.whitelist="+table), "<nil>")
	}
}

// testWorker has tables that appear, change and go.
func testWorker(f *fixture) {
	c := connecttest.Start(f.T, f.Connector)
	c.Put("poll", append(f.Settings, "connector.class="+confluent, "mode=incrementing", "table.poll.interval.ms=300",
		"tasks.max=2", "value.converter=JsonConverter", "value.converter.schemas.enable=true")...)
	f.db.Run("CREATE TABLE a (id serial, s text)", "CREATE TABLE b LIKE a", "INSERT INTO a VALUES ()",
		"INSERT INTO b VALUES ()")
	f.Equal(c.AwaitValues("db.a", 1)[0], `{"schema":{"type":"struct","fields":[`+
		`{"type":"int64","optional":false,"field":"id"},{"type":"string","optional":true,"field":"s"}],`+
		`"optional":false,"name":"a"},"payload":{"id":1,"s":null}}`)
	f.db.Run("DROP TABLE a", "ALTER TABLE b ADD n int DEFAULT 5 FIRST, ALGORITHM=COPY", "INSERT INTO b VALUES ()")
	if got := c.AwaitValues("db.b", 2); len(got) != 2 || !strings.HasSuffix(got[1], `{"n":5,"id":2,"s":null}}`) {
		f.Errorf("the topic has %q", got)
	}
}

func testConformance(f *fixture) {
	f.db.Run("CREATE TABLE t (item text, at datetime NOT NULL)")
	at := time.Unix(0, 0).UTC()
	connecttest.TestSource(f.T, connecttest.Source{
		Connector: f.Connector,
		Settings:  func(string) []string { return append(f.Settings, byTime, timeColumn) },
		Topic:     "db.t",
		Add: func(_ string, items []string) {
			at = at.Add(time.Second)
			rows := make([]string, len(items))
			for i, item := range items {
				rows[i] = fmt.Sprintf("(X'%x', '%s')", item, at.Format(time.DateTime))
			}
			f.db.Run("INSERT INTO t VALUES " + strings.Join(rows, ", "))
		},
	})
}

func testSlowTransactions(f *fixture, slow *servers.MySQLConn) {
	const insert = "INSERT INTO t VALUES ()"
	const columns = "id serial PRIMARY KEY, at timestamp(6) NOT NULL DEFAULT NOW(6)"
	for _, c := range []struct{ mode, begin, end, want string }{
		{"mode=incrementing", "BEGIN;" + insert, "COMMIT", "1 2"},
		{"mode=incrementing", "BEGIN;" + insert, "ROLLBACK", "2"},
		{byBoth, "BEGIN;" + insert, "COMMIT", "1 2"},
		{byTime, "XA START 'x';" + insert + ";XA END 'x';XA PREPARE 'x'", "XA COMMIT 'x'", "1 2"},
	} {
		f.create(columns, "SELECT * FROM (SELECT 1, NOW()) none WHERE FALSE")
		slow.Run(strings.Split(c.begin, ";")...)
		f.db.Run(insert, "DO SLEEP(1)") // the rows of the current second are not read
		f.WantWait(c.want, func() { slow.Run(c.end) }, own, c.mode, timeColumn)
	}

	// A statement has its time before it has a transaction.
	f.create(columns, "SELECT * FROM (SELECT 1, NOW()) none WHERE FALSE")
	f.db.Run("DO GET_LOCK('x', 0)")
	done := make(chan struct{})
	go func() {
		defer close(done)
		slow.Run("INSERT INTO t (id) VALUES (GET_LOCK('x', 60))")
	}()
	f.db.Run("DO SLEEP(1)", "INSERT INTO t (id) VALUES (2)", "DO SLEEP(1)")
	f.WantWait("1 2", func() { f.db.Run("DO RELEASE_LOCK('x')") }, own, byTime, timeColumn)
	<-done

	clear(f.Offsets)
	slow.Run("BEGIN", "DO (SELECT count(*) FROM t)")
	f.WantIDs("1 2", own, byTime, timeColumn)
	slow.Run("COMMIT")
}

func testHiddenTransactions(f *fixture) {
	f.create("id serial", "VALUES (1)")
	f.db.Run("CREATE USER reader", "GRANT SELECT ON t TO reader")
	f.Settings = append(f.Settings, "connection.user=reader", "mode=incrementing")
	check := func(settings ...string) string {
		task := f.Task(own, settings...)
		return fmt.Sprint(f.Connector.Check(f.Context(), &task))
	}
	const grant = "GRANT PROCESS ON *.* TO `reader`@`%`"
	if got := check(); !strings.Contains(got, grant+", or set timestamp.delay.interval.ms") {
		f.Errorf("got %s", got)
	}
	f.WantStop(grant, own)
	f.Equal(check("mode=bulk")+check("timestamp.delay.interval.ms=0"), "<nil><nil>")
	began := time.Now()
	f.WantIDs("1", own, "timestamp.delay.interval.ms=700")
	if waited := time.Since(began); waited < 700*time.Millisecond {
		f.Errorf("an ID was read after %v", waited)
	}
	f.db.Run(grant)
	f.Equal(check(), "<nil>")
	clear(f.Offsets)
	f.db.Run("SET GLOBAL read_only = 1")
	f.WantStop("a replica does not show", own)
	f.db.Run("SET GLOBAL read_only = 0")
}
