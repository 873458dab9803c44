//go:build integration

package capture

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"runtime"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/apps/connect/connectors/mysql"
	"github.com/troupe-broker/troupe/sdk/connect"
	"github.com/troupe-broker/troupe/tests/servers"
	"github.com/troupe-broker/troupe/tests/wait"
)

func TestSnapshotsTypesAndValidation(t *testing.T) {
	cases := map[string]func(*rig){
		"marks":            testSnapshotMarks,
		"busy_tables":      testSnapshotUnderWritesAndCrashes,
		"key_types":        testSnapshotContinuesAfterEachKindOfKey,
		"without_key":      testSnapshotWithoutKey,
		"ddl":              testDDLDuringSnapshot,
		"passing_rows":     testRowsDeletedBeforeTheirSnapshot,
		"overrides":        testSelectOverrides,
		"added_table":      testTableJoinsTheList,
		"odd_names":        testSnapshotsOfOddNames,
		"incremental":      testIncrementalSnapshotUnderWrites,
		"signals":          testSignalsAndTheirFaults,
		"types":            testSnapshotAndStreamAgree,
		"modes":            testValueModes,
		"schemas":          testColumnSchemas,
		"grants":           testValidationNamesGrants,
		"server_variables": testValidationNamesVariables,
		"cascades":         testCascadesAreLoggedOrStop,
		"masks":            testMasksCoverWhatTheyMatch,
		"ranges":           testRangesCoverATable,
		"misfits":          testMisfitsStop,
		"without_locks":    testSnapshotWithoutTableLocks,
	}
	const zone, ignored = "--default-time-zone=+05:30", "--binlog-ignore-db=unlogged"
	t.Run("MariaDB", func(t *testing.T) {
		server := servers.StartMariaDB(t, zone, ignored)
		runCases(t, server, cases)
		runCases(t, server, map[string]func(*rig){"large_table": testLargeTableTakesLittleMemoryAndYields})
	})
	t.Run("MySQL", func(t *testing.T) {
		server := servers.StartMySQL(t, zone, ignored, "--gtid-mode=OFF")
		runCases(t, server, cases)
		runCases(t, server, map[string]func(*rig){"slow_commit": testLoggedCommitIsAwaited, "locks": testLocksAreBrief})
		server.Connect(t, "").Run("SET GLOBAL enforce_gtid_consistency = ON", "SET GLOBAL gtid_mode = OFF_PERMISSIVE",
			"SET GLOBAL gtid_mode = ON_PERMISSIVE", "SET GLOBAL gtid_mode = ON")
		runCases(t, server, map[string]func(*rig){"slow_commit_gtids": testLoggedCommitIsAwaited})
	})
}

// useAccount lets the connector log in as a user who can read, and has some more privileges.
func (r *rig) useAccount(more string) {
	r.exec("CREATE USER "+r.name, "GRANT SELECT, REPLICATION SLAVE, REPLICATION CLIENT"+more+" ON *.* TO "+r.name)
	r.settings = append(r.settings, "database.user="+r.name)
}

// pollIntoTable commits batches until a table has been read in part.
func (r *rig) pollIntoTable() {
	for r.position().Snapshot.ReadUpTo == nil {
		r.must(r.poll())
	}
}

// keepWriting changes tables of id and n in overlapping transactions.
func (r *rig) keepWriting(rows int, tables ...string) (stop func()) {
	var writers sync.WaitGroup
	var isDone atomic.Bool
	for range 3 {
		db := r.server.Connect(r.T, r.name)
		writers.Go(func() {
			for i := 0; i < 20000 && !isDone.Load(); i++ {
				change := []string{"UPDATE %s SET n = n + 1 WHERE id IN (%d, %d)",
					"DELETE FROM %s WHERE id IN (%d, %d)",
					"INSERT IGNORE %s VALUES (%d, %d)", "UPDATE IGNORE %s SET id = %d WHERE id = %d"}[rand.IntN(4)]
				change = fmt.Sprintf(change, tables[i%len(tables)], rand.IntN(2*rows)-rows/2, rand.IntN(rows))
				for _, statement := range []string{"BEGIN", change, "DO SLEEP(0.002)", "COMMIT"} {
					if _, err := db.Execute(statement); err != nil && mysql.Code(err) != mysql.CodeDeadlock {
						r.Errorf("%s: %v", statement, err)
						return
					}
				}
			}
		})
	}
	stop = func() {
		isDone.Store(true)
		writers.Wait()
	}
	r.Cleanup(stop)
	return stop
}

// expectCopy replays the events of a table of id and n. If isExact, each must fit the ones before
// it.
func (r *rig) expectCopy(records []connect.Record, table string, isExact bool) {
	r.Helper()
	rows := map[string]string{}
	for _, record := range records {
		if record.Value.Value == nil || !strings.HasSuffix(record.Topic, "."+table) {
			continue
		}
		key, before := field(record.Key), field(record.Value, "before", "n")
		if old, has := rows[key]; isExact && (has == (before == "null") || (has && old != before)) {
			r.Fatalf("%s follows %q", summary(record), old)
		}
		rows[key] = field(record.Value, "after", "n")
		if field(record.Value, "op") == "d" {
			delete(rows, key)
		}
	}
	got, want := slices.Sorted(maps.Values(rows)), slices.Sorted(slices.Values(r.db.Rows("SELECT n FROM "+table)))
	if !slices.Equal(got, want) {
		r.Fatalf("the %d rows of the topic differ from the %d of %s", len(got), len(want), table)
	}
}

func testSnapshotMarks(r *rig) {
	r.exec("CREATE TABLE a (id INT PRIMARY KEY)", "CREATE TABLE b (id INT) ENGINE = MyISAM",
		"CREATE VIEW v AS SELECT 1",
		"INSERT a VALUES (1), (2), (3)", "INSERT b VALUES (1), (1)")
	r.start()
	var marks []string
	for _, record := range r.drain() {
		marks = append(marks, field(record.Value, "source", "snapshot"))
	}
	r.contains(marks, "[first true last_in_data_collection first_in_data_collection last]")
}

// testSnapshotUnderWritesAndCrashes has no right to the global lock, as on RDS (debezium#177).
func testSnapshotUnderWritesAndCrashes(r *rig) {
	const rows = 5000
	r.useAccount(", LOCK TABLES")
	for table, engine := range map[string]string{"a": "InnoDB", "b": "InnoDB", "c": "MyISAM"} {
		r.exec("CREATE TABLE " + table + " (id INT PRIMARY KEY, n INT) ENGINE = " + engine)
		r.fill(table, rows, ", id * 100")
	}
	stop := r.keepWriting(rows, "a", "a", "b", "c")
	for isFirst := true; isFirst || r.position().Snapshot.Tables != nil; isFirst = false {
		r.start()
		for count := len(r.records); len(r.records) < count+2000 &&
			(count == 0 || r.position().Snapshot.Tables != nil); {
			r.must(r.poll())
		}
	}
	stop()
	records := r.drain()
	for _, table := range []string{"a", "b", "c"} {
		r.expectCopy(records, table, true)
	}
}

// slowCommits leaves each of MySQL's commits in the log for a while before it becomes visible.
func (r *rig) slowCommits(by time.Duration) {
	if !r.server.IsMariaDB {
		r.exec(fmt.Sprint("SET GLOBAL binlog_group_commit_sync_delay = ", by.Microseconds()))
		r.Cleanup(func() { r.exec("SET GLOBAL binlog_group_commit_sync_delay = 0") })
	}
}

func testLoggedCommitIsAwaited(r *rig) {
	r.useAccount("")
	r.exec("CREATE TABLE a (id INT PRIMARY KEY)")
	r.slowCommits(time.Second)
	earlier, other := r.db.Rows("SHOW BINARY LOGS"), r.server.Connect(r.T, r.name)
	var writer sync.WaitGroup
	writer.Go(func() { other.Run("INSERT a VALUES (1)") })
	wait.Until(r, time.Minute, "the log's growth", func() bool {
		return !slices.Equal(r.db.Rows("SHOW BINARY LOGS"), earlier)
	})
	r.start("snapshot.locking.mode=none")
	r.must(r.poll())
	writer.Wait()
	r.slowCommits(0)
	if records := r.drain(); len(records) == 0 || field(records[len(records)-1].Value, "after") != "{id:1}" {
		r.Fatal("the row is lost")
	}
}

// testLocksAreBrief has a transaction stay open on a table that must be locked (flink-cdc#864).
func testLocksAreBrief(r *rig) {
	r.useAccount(", LOCK TABLES")
	r.exec("CREATE TABLE a (id INT PRIMARY KEY, n INT)")
	open := r.server.Connect(r.T, r.name)
	// Looks like a slow commit.
	open.Run("SET gtid_next = 'ANONYMOUS'", "BEGIN", "INSERT a VALUES (-1000, 0)")
	r.start()
	r.must(r.poll())
	wait.Until(r, time.Minute, "a waiting lock", func() bool {
		return r.db.Rows("SELECT 1 FROM information_schema.PROCESSLIST WHERE INFO LIKE 'LOCK TABLES%WRITE'") != nil
	})
	r.exec("SET lock_wait_timeout = 30", "INSERT a VALUES (1, 1)")
	r.contains(r.detail("snapshot"), "waits for open transactions")
	stop := r.keepWriting(100, "a")
	open.Run("COMMIT", "SET gtid_next = 'ANONYMOUS'")
	records := r.drain()
	stop()
	r.expectCopy(append(records, r.drain()...), "a", true)
	open.Run("ROLLBACK", "SET gtid_next = 'AUTOMATIC'")
}

func testSnapshotWithoutTableLocks(r *rig) {
	r.useAccount(", RELOAD")
	r.exec("CREATE TABLE a (id INT PRIMARY KEY, n INT)")
	r.fill("a", 100, ", id * 100")
	for _, mode := range []string{"minimal", "none"} {
		stop := r.keepWriting(100, "a")
		if mode == "minimal" && !r.server.IsMariaDB { // forces the lock
			other := r.server.Connect(r.T, r.name)
			other.Run("SET gtid_next = 'ANONYMOUS'")
			stopWriters := stop
			stop = func() {
				stopWriters()
				other.Close()
			}
		}
		clear(r.offsets)
		r.start("snapshot.locking.mode=" + mode)
		records := r.drain()
		stop()
		r.expectCopy(append(records, r.drain()...), "a", mode != "none" || r.detail("repeated rows") == "")
	}
}

func testSnapshotContinuesAfterEachKindOfKey(r *rig) {
	keys := map[string]string{
		"VARCHAR(20) COLLATE latin1_german2_ci": "CONCAT(ELT(id % 4 + 1, 'ä', 'AF', 'b', 'Z'), id % 50)",
		"CHAR(9) COLLATE utf16_unicode_ci":      "ELT(id % 4 + 1, 'é', 'E', 'a', '')",
		"BINARY(4)":                             "CHAR(id % 256)",
		"BIGINT UNSIGNED":                       "18446744073709551615 - id",
		"DECIMAL(30,2)":                         "-100000000000000000000 - id / 100",
		"TIMESTAMP(3)":                          "FROM_UNIXTIME(1700000000 - id / 8)",
		"DATE":                                  "IF(id % 9, '0000-00-00', '2020-01-01')",
		"TIME(2)":                               "SEC_TO_TIME(100 - id / 4)",
		"ENUM('z', '1', 'a')":                   "id % 3 + 1",
		"BIT(12)":                               "4000 - id",
		"YEAR":                                  "IF(id % 9, 0, 2000)",
	}
	if r.server.IsMariaDB {
		keys["UUID"] = "CONCAT(LEFT(MD5(id), 12), '1000a', RIGHT(MD5(id), 15))"
	}
	r.exec("SET sql_mode = ''")
	for kind, value := range keys {
		r.Log(kind)
		r.stop()
		r.exec("DROP TABLE IF EXISTS a", "CREATE TABLE a (id INT, n INT, k "+kind+", PRIMARY KEY (k, id))")
		r.fill("a", 3000, ", id * 100, "+value)
		clear(r.offsets)
		r.start("exact.value.headers=true")
		r.pollIntoTable()
		r.stop()
		r.exec("UPDATE a SET n = n + 1 WHERE id % 37 = 0", "DELETE FROM a WHERE id % 97 = 0")
		r.start()
		r.expectCopy(r.drain(), "a", true)
	}
}

func testLargeTableTakesLittleMemoryAndYields(r *rig) {
	const rows, growthMax = 100000, 30 << 20
	r.exec("CREATE TABLE a (id INT PRIMARY KEY, filler TEXT) ENGINE = MyISAM", "SET lock_wait_timeout = 60")
	r.fill("a", rows, ", REPEAT('x', 800)")
	heap := func() int64 {
		var stats runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&stats)
		return int64(stats.HeapAlloc)
	}
	before, count := heap(), 0
	r.start()
	r.pollIntoTable()
	r.exec("INSERT a VALUES (0, '')")
	for r.position().Snapshot.Tables != nil {
		r.must(r.poll())
		count += len(r.takeRecords())
		if growth := heap() - before; growth > growthMax {
			r.Fatalf("the heap has grown by %d bytes", growth)
		}
	}
	if count != rows+1 {
		r.Errorf("%d records", count)
	}
}

func testSnapshotWithoutKey(r *rig) {
	r.exec("CREATE TABLE a (id INT, n INT, KEY (n, id))")
	r.fill("a", 3000, ", id")
	r.start("message.key.columns=DB.a:id")
	r.pollIntoTable()
	r.stop()
	offsets, first := maps.Clone(r.offsets), slices.Clone(r.records)
	r.exec("INSERT a VALUES (3001, 0)")
	r.start()
	r.expectIDs(r.drain(), 3001)

	r.offsets = offsets
	r.exec("DELETE FROM a WHERE id = 1")
	r.start()
	r.expectCopy(append(first, r.drain()...), "a", false)
	r.contains(r.detail("repeated rows"), "without a key")
}

// testDDLDuringSnapshot alters tables while nobody takes the snapshot's batches.
func testDDLDuringSnapshot(r *rig) {
	r.exec("CREATE TABLE a (id INT PRIMARY KEY, n INT, filler TEXT)",
		"CREATE TABLE b (id INT PRIMARY KEY, n INT, m INT)",
		"CREATE TABLE c (id INT PRIMARY KEY, n INT)", "CREATE TABLE _c_gho LIKE c", "CREATE TABLE d LIKE c",
		"INSERT b VALUES (1, 2, 3)", "INSERT c VALUES (4, 5)", "SET lock_wait_timeout = 60")
	r.fill("a", 20000, ", id, REPEAT('x', 800)")
	for _, statements := range [][]string{
		{"ALTER TABLE b CHANGE n m INT, CHANGE m n INT", "DROP TABLE d"},
		{"INSERT _c_gho SELECT * FROM c", "RENAME TABLE c TO _c_del, _c_gho TO c"},
		{"ALTER TABLE a ADD x INT FIRST", "UPDATE a SET n = -n WHERE id IN (1, 20000)"},
	} {
		clear(r.offsets)
		r.start()
		r.pollIntoTable()
		r.exec(statements...)
		records := r.drain()
		for _, table := range []string{"a", "b", "c"} {
			r.expectCopy(records, table, true)
		}
	}
}

func testRowsDeletedBeforeTheirSnapshot(r *rig) {
	r.exec("CREATE TABLE outbox (id INT PRIMARY KEY)")
	r.start()
	r.must(r.poll())
	r.stop()
	r.exec("BEGIN", "INSERT outbox VALUES (1), (2)", "DELETE FROM outbox WHERE id = 1", "COMMIT")
	r.start("tombstones.on.delete=false")
	r.expect(r.drain(), "outbox c {id:1} null {id:1}", "outbox d {id:1} {id:1} null", "outbox r {id:2} null {id:2}")
}

func testSelectOverrides(r *rig) {
	const setting = "snapshot.select.statement.overrides"
	r.exec("CREATE TABLE a (id INT PRIMARY KEY, s VARCHAR(9) CHARSET latin1, e ENUM('x', 'y'), n INT NOT NULL)",
		"INSERT a VALUES (1, '', 'x', 0), (2, '', 'x', 0), (3, '', 'y', 0)")
	r.start(setting+"=DB.a", setting+".DB.a=SELECT e, 'é' AS s, id FROM DB.a WHERE id > 1 ORDER BY id DESC;")
	r.expect(r.drain(), "a r {id:3} null {id:3,s:é,e:y,n:null}", "a r {id:2} null {id:2,s:é,e:x,n:null}")
	r.must(check(r.Context(), r.task()))
	r.contains(check(r.Context(), r.task(setting+".DB.a=SELECT s FROM DB.a")), "lacks the key's column `id`")
	r.contains(check(r.Context(), r.task(setting+".DB.a=DELETE FROM DB.a")), "syntax")
}

func testTableJoinsTheList(r *rig) {
	r.exec("CREATE TABLE a (id INT PRIMARY KEY)", "CREATE TABLE c LIKE a", "INSERT c VALUES (1)",
		"CREATE DATABASE joins", "CREATE TABLE joins.b LIKE a", "INSERT joins.b VALUES (1)")
	r.start("table.include.list=DB.a")
	r.expect(r.drain())
	r.stop()
	r.exec("INSERT joins.b VALUES (2)", "ALTER TABLE joins.b ADD n INT", "INSERT a VALUES (1)")
	r.start("database.include.list=joins,"+r.name, "table.include.list=DB.a,joins.b")
	r.expect(r.drain(), "a c {id:1} null {id:1}", "b r {id:1} null {id:1,n:null}", "b r {id:2} null {id:2,n:null}")

	r.asDebezium()
	r.start("table.include.list=DB.a,joins.b,DB.c", "include.schema.changes=false")
	r.expect(r.drain(), "c r {id:1} null {id:1}")
	r.streaming("table.include.list=DB.a,joins.b")
	r.start("table.include.list=DB.a,joins.b,DB.c", "snapshot.added.tables=false")
	r.exec("INSERT c VALUES (2)", "INSERT joins.b VALUES (3, 4)")
	r.expect(r.drain(), "c c {id:2} null {id:2}", "b c {id:3} null {id:3,n:4}")
	r.contains(r.detail("changes without events"), "without a snapshot")
}
