//go:build integration

package capture

import (
	"fmt"
	"maps"
	"runtime"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/sdk/connect"
	"github.com/troupe-broker/troupe/tests/servers"
)

const plainTable = "CREATE TABLE a (id int PRIMARY KEY)"

func startWithGTIDs(t *testing.T, flags ...string) *servers.MySQL {
	return servers.StartMySQL(t, append(flags, "--gtid-mode=ON", "--enforce-gtid-consistency=ON")...)
}

func startWithoutGTIDs(t *testing.T, flags ...string) *servers.MySQL {
	return servers.StartMySQL(t, append(flags, "--gtid-mode=OFF", "--enforce-gtid-consistency=OFF")...)
}

func TestStream(t *testing.T) {
	t.Parallel()
	for name, start := range map[string]func(*testing.T, ...string) *servers.MySQL{
		"mysql": startWithoutGTIDs, "gtids": startWithGTIDs, "mariadb": servers.StartMariaDB,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			cases := map[string]func(*rig){
				"changes": testChanges, "crashes": testCrashesWithinTransactions, "xa": testXA, "purged": testPurgedLog,
				"restored": testRestoredServer, "inherited": testDebeziumOffset, "boundaries": testTransactionRecords,
				"failover": func(r *rig) { testFailover(r, start(r.T, "--log-slave-updates")) },
			}
			if name != "gtids" {
				maps.Copy(cases, map[string]func(*rig){
					"altered": testColumnsOfTheirTime, "swap": testOnlineSchemaChange, "others": testOtherStatements,
					"undecodable": testUndecodableChanges, "savepoints": testSavepoints, "readers": testSameServerID,
					"indirect": testIndirectStatements, "converted": testConvertedValues, "exchanged": testMovedRows,
					"masks": testMasksOutlastRenames, "heartbeats": testHeartbeats, "modes": testStartModes,
					"moved": testMovedOffset, "packets": testLongRows, "defaults": testAddedDefaults,
				})
			}
			if name == "mysql" {
				maps.Copy(cases, map[string]func(*rig){
					"conformance": testConformance, "outbox": testOutbox, "tls": testTLS, "silence": testSilentServer,
				})
			}
			runCases(t, start(t), cases)
		})
	}
}

// streaming starts the source, and waits until its snapshot has ended.
func (r *rig) streaming(settings ...string) {
	r.Helper()
	r.start(settings...)
	r.drain()
}

func (r *rig) hasGTIDs() bool {
	return r.server.IsMariaDB || r.db.Rows("SELECT @@gtid_mode")[0] == "ON"
}

func inserts(ids ...int) (summaries []string) {
	for _, id := range ids {
		summaries = append(summaries, fmt.Sprintf("a c {id:%d} null {id:%[1]d}", id))
	}
	return summaries
}

func testChanges(r *rig) {
	r.exec("CREATE TABLE a (id int PRIMARY KEY, v char(100))", "INSERT INTO a VALUES (1, 'é')")
	r.start("skipped.operations=none", "include.query=true")
	r.expect(r.drain(), "a r {id:1} null {id:1,v:é}")
	if !r.server.IsMariaDB {
		r.exec("SET binlog_rows_query_log_events = ON")
	}
	r.exec("INSERT INTO a VALUES (2, NULL), (3, '')", "UPDATE a SET v = 'x' WHERE id = 1",
		"UPDATE a SET id = 4 WHERE id = 2", "FLUSH BINARY LOGS", "DELETE FROM a WHERE id = 3",
		"CREATE TABLE b SELECT v FROM a WHERE id = 1", "TRUNCATE a", "DROP TABLE b")
	records := r.drain()
	r.expect(records, "a c {id:2} null {id:2,v:null}", "a c {id:3} null {id:3,v:}", "a u {id:1} {id:1,v:é} {id:1,v:x}",
		"a d {id:2} {id:2,v:null} null", "a tombstone {id:2}", "a c {id:4} null {id:4,v:null}",
		"a d {id:3} {id:3,v:} null", "a tombstone {id:3}", "b c null null {v:x}", "a t null null null")
	source, _ := records[1].Value.Field("source")
	r.contains(field(source), "table:a,server_id:"+r.server.Port)
	r.contains(field(source), "row:1,")
	r.contains(field(source, "query"), "INSERT INTO a VALUES (2")
	r.contains(r.db.Rows("SHOW BINLOG EVENTS IN '"+field(source, "file")+"' FROM "+field(source, "pos")+" LIMIT 1"),
		"Write_rows")
	r.contains(r.detail("changes without events"), "changes.b (dropped)")
	if !r.hasGTIDs() {
		return
	}
	own := "0-" + r.server.Port
	if !r.server.IsMariaDB {
		own = r.db.Rows("SELECT @@server_uuid")[0]
	}
	r.contains(field(source, "gtid"), own)
	if _, err := r.db.Execute("SET gtid_next = 'AUTOMATIC:blue'"); err == nil { // from MySQL 8.3 on
		r.exec("INSERT INTO a VALUES (6, '')")
		r.contains(field(r.drain()[0].Value, "source", "gtid"), own+":blue:1")
		r.contains(r.position().GTIDs, ":blue:1-2")
	}
	r.start("gtid.source.excludes=" + own)
	r.exec("INSERT INTO a VALUES (5, '')")
	r.expect(r.drain())
}

func (r *rig) setCompression(isOn bool) {
	if r.server.IsMariaDB {
		r.exec(fmt.Sprint("SET GLOBAL log_bin_compress_min_len = 10, GLOBAL log_bin_compress = ", isOn))
	} else {
		r.exec(fmt.Sprint("SET binlog_transaction_compression = ", isOn))
	}
}

// The transactions are held in memory or too large for that, and compressed or not.
func testCrashesWithinTransactions(r *rig) {
	const rows = 5000
	r.streaming()
	for _, isCompressed := range []bool{true, false} {
		r.setCompression(isCompressed)
		for _, length := range []int{1, 1800} {
			r.exec("DROP TABLE IF EXISTS a", "CREATE TABLE a (id int PRIMARY KEY, v text)")
			r.drain()
			r.fill("a", rows, fmt.Sprintf(", REPEAT('x', %d)", length))
			for range 2 {
				r.pollRecords()
				if r.position().Partial == nil {
					r.Fatal("the offset is not within the transaction")
				}
				r.start()
			}
			r.expectIDs(r.drain(), rows)
		}
	}
}

// pollRecords commits batches until one has records.
func (r *rig) pollRecords() {
	r.Helper()
	for had := len(r.records); len(r.records) == had; {
		r.must(r.poll())
	}
}

func testLongRows(r *rig) {
	const length = 9 << 20 // an update needs two packets
	r.exec("CREATE TABLE a (id int PRIMARY KEY, v longtext, n int)")
	r.streaming()
	r.exec(fmt.Sprintf("INSERT INTO a VALUES (1, REPEAT('x', %d), 1)", length), "UPDATE a SET n = 2")
	records := r.drain()
	if len(records) != 2 || field(records[1].Value, "after") != "{id:1,v:"+strings.Repeat("x", length)+",n:2}" {
		r.Fatalf("the update is not among %d records", len(records))
	}
}

func testXA(r *rig) {
	prepare := func(id int) (end func(verb string)) {
		db, xid := r.server.Connect(r.T, r.name), fmt.Sprintf(" 'x%d'", id)
		db.Run("XA START"+xid, fmt.Sprintf("INSERT INTO a VALUES (%d)", id), "XA END"+xid, "XA PREPARE"+xid)
		return func(verb string) { db.Run("XA " + verb + xid) }
	}
	r.exec(plainTable)
	first := prepare(1)
	r.streaming("snapshot.mode=no_data")
	second, third, fourth := prepare(2), prepare(3), prepare(4)
	r.exec("XA START 'y'", "INSERT INTO a VALUES (5)", "XA END 'y'", "XA COMMIT 'y' ONE PHASE")
	second("ROLLBACK")
	third("COMMIT")
	r.exec("FLUSH BINARY LOGS")
	r.expect(r.drain(), inserts(5, 3)...)
	r.start()
	fourth("COMMIT")
	first("COMMIT")
	r.expect(r.drain(), inserts(4, 1)...)
}

// The log keeps undone rows if their transaction has also written to MyISAM or a temporary table.
func testSavepoints(r *rig) {
	r.exec(plainTable, "CREATE TABLE m (id int) ENGINE=MyISAM")
	r.streaming("table.include.list=DB.a")
	r.exec("BEGIN", "INSERT INTO a VALUES (1)", "SAVEPOINT one", "INSERT INTO a VALUES (2)", "SAVEPOINT two",
		"INSERT INTO m VALUES (1)", "INSERT INTO a VALUES (3)", "ROLLBACK TO two", "INSERT INTO a VALUES (4)",
		"ROLLBACK TO ONE", "INSERT INTO a VALUES (5)", "SAVEPOINT one", "INSERT INTO a VALUES (6)",
		"CREATE TEMPORARY TABLE y (id int)", "ROLLBACK TO one", "COMMIT")
	r.exec("BEGIN", "INSERT INTO a VALUES (7)", "CREATE TEMPORARY TABLE x (id int)", "INSERT INTO m VALUES (2)",
		"ROLLBACK")
	r.exec("BEGIN", "SAVEPOINT first", "INSERT INTO a VALUES (8)", "INSERT INTO m VALUES (3)",
		"CREATE TEMPORARY TABLE z (id int)", "ROLLBACK TO first", "INSERT INTO a VALUES (9)", "COMMIT")
	r.expect(r.drain(), inserts(1, 5, 9)...)
	if r.server.IsMariaDB { // MySQL 9.6 leaves these rows out itself
		r.contains(r.db.Rows("SHOW BINLOG EVENTS IN '"+r.position().File+"'"), "ROLLBACK TO")
	}
}

func testUndecodableChanges(r *rig) {
	faults := [][2]string{{"binlog_row_image", "MINIMAL"}, {"binlog_format", "STATEMENT"}}
	if !r.server.IsMariaDB {
		faults = append(faults, [2]string{"binlog_row_value_options", "PARTIAL_JSON"})
	}
	r.exec(plainTable, "CREATE TABLE b (id int PRIMARY KEY, j json)",
		"INSERT INTO b VALUES (1, JSON_OBJECT('n', 9, 'text', REPEAT('x', 200)))")
	for i, fault := range faults {
		r.streaming("table.exclude.list=")
		r.exec("SET "+fault[0]+" = '"+fault[1]+"'", "BEGIN")
		r.server.Connect(r.T, r.name).Run(fmt.Sprintf("INSERT INTO a VALUES (%d)", i))
		r.exec(fmt.Sprintf("UPDATE b SET j = JSON_SET(j, '$.n', %d)", i), "COMMIT", "SET "+fault[0]+" = DEFAULT")
		r.contains(r.failure(), fault[0])
		r.start()
		r.contains(r.failure(), "leave the table out")
		r.expect(r.takeRecords(), inserts(i)...)
		r.start("table.exclude.list=DB.b")
		r.expect(r.drain())
	}
}

func testTransactionRecords(r *rig) {
	const rows = 3000
	r.exec(plainTable)
	r.streaming("provide.transaction.metadata=true")
	r.fill("a", rows, "")
	r.pollRecords()
	r.start()
	records := r.drain()
	r.expectIDs(records[1:len(records)-1], rows)
	r.expect([]connect.Record{records[0], records[rows+1]}, "BEGIN null", "END 3000")
	r.contains(field(records[rows].Value, "transaction"), "{id:"+field(records[0].Key, "id")+",total_order:3000,")
}

func testHeartbeats(r *rig) {
	r.asDebezium()
	r.start("heartbeat.interval.ms=50", "heartbeat.action.query=INSERT INTO DB.beats VALUES ()")
	for !strings.Contains(r.detail("heartbeat query"), "doesn't exist") {
		r.must(r.poll())
	}
	r.exec("CREATE TABLE beats (id serial)")
	for topics := map[string]bool{}; !topics["__debezium-heartbeat.shop"] || !topics["shop.heartbeats.beats"]; {
		for _, record := range r.drain() {
			topics[record.Topic] = true
		}
	}
	r.java = nil
	r.exec("DROP TABLE beats")
	err := r.tryStart()
	if err == nil {
		err = r.failure()
	}
	r.contains(err, "heartbeat.action.query has failed")
}

func testSameServerID(r *rig) {
	r.streaming("database.server.id=7")
	newRig(r.T, r.server, "rival").streaming("database.server.id=7")
	r.contains(r.failure(), "7: give each connector and replica its own database.server.id")
}

// TestMemoryOfLargeTransactions is not parallel, since it measures the heap.
func TestMemoryOfLargeTransactions(t *testing.T) {
	const rows, rowBytes, growthMax = 20_000, 4000, 48 << 20
	heap := func() int {
		var stats runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&stats)
		return int(stats.HeapAlloc)
	}
	r := newRig(t, servers.StartMySQL(t), "large")
	r.exec("CREATE TABLE a (id int PRIMARY KEY, v text)")
	r.streaming()
	r.setCompression(true)
	before := heap()
	r.exec("XA START 'x'", "SAVEPOINT s")
	r.fill("a", rows, fmt.Sprintf(", REPEAT('x', %d)", rowBytes))
	r.exec("XA END 'x'", "XA PREPARE 'x'", "XA COMMIT 'x'")
	for count := 0; count < rows; count += len(r.takeRecords()) {
		r.pollRecords()
		if growth := heap() - before; growth > growthMax {
			t.Fatalf("the heap has grown by %d bytes after %d rows", growth, count)
		}
	}
}
