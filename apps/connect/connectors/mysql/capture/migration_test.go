//go:build integration

package capture

import (
	"fmt"
	"testing"

	core "github.com/troupe-broker/troupe/apps/connect/database/capture"
	"github.com/troupe-broker/troupe/apps/connect/tables/tablestatus"
	"github.com/troupe-broker/troupe/sdk/connect"
	"github.com/troupe-broker/troupe/tests/servers"
)

func TestMigrations(t *testing.T) {
	t.Parallel()
	runCases(t, servers.StartMariaDB(t), map[string]func(*rig){
		"tools": testWorkingTables, "copied": testCopiedTableKeepsMasks, "nullable": testNullableIndex,
		"shared": testSharedTopic, "alerts": testLossesRaiseAlerts, "unseen": testUnseenChanges,
		"swapped": testSwappedTables, "keyless": testMigrationWithoutKey, "recreated": testRecreatedTable,
		"rekeyed": testRetypedKey, "debezium": testMigrationsUnderDebeziumsName,
	})
}

const truncated = "a t null null null"

func testWorkingTables(r *rig) {
	const columns, archive = " (id int PRIMARY KEY, secret text, n int)", "lhma_2026_01_02_03_04_05_678_a"
	r.exec("CREATE TABLE a"+columns, "INSERT INTO a VALUES (1, 'hidden', 5)")
	r.streaming("column.exclude.list=DB.a.secret")
	r.exec("CREATE TABLE lhmn_a"+columns, "INSERT INTO lhmn_a SELECT * FROM a",
		"RENAME TABLE a TO "+archive+", lhmn_a TO a",
		"CREATE TABLE _a_gho LIKE a", "ALTER TABLE _a_gho DROP n", "INSERT INTO _a_gho SELECT id, secret FROM a",
		"RENAME TABLE a TO _a_20260102030405_del, _a_gho TO a", "DROP TABLE _a_20260102030405_del")
	r.expect(r.drain())
	if notes := r.position().Unlogged; notes != nil {
		r.Errorf("the swaps are reported: %v", notes)
	}
	r.start()
	r.exec("ALTER TABLE a ADD n int")
	r.expect(r.drain(), "a r {id:1} null {id:1,n:null}")
	r.exec("RENAME TABLE a TO _a_del, " + archive + " TO a")
	r.expect(r.drain(), truncated, "a r {id:1} null {id:1,n:5}")
	r.exec("CREATE TABLE _a_new LIKE a", "ALTER TABLE _a_new CHANGE n m int, ADD UNIQUE (m)",
		"INSERT INTO _a_new SELECT * FROM a", "RENAME TABLE a TO _a_old, _a_new TO a")
	// The new index may have lost duplicates.
	r.expect(r.drain(), truncated, "a r {id:1} null {id:1,m:5}")
}

func testCopiedTableKeepsMasks(r *rig) {
	r.exec("CREATE TABLE a (id int PRIMARY KEY, x text, y text)", "INSERT INTO a VALUES (1, 'x', 'y')")
	r.streaming("column.exclude.list=DB.a.x", "column.mask.with.2.chars=DB.a.y")
	r.exec("CREATE TABLE b LIKE a", "INSERT INTO b SELECT * FROM a")
	r.expect(r.drain(), "b c {id:1} null {id:1,y:**}")
	r.contains(r.detail("still excluded"), "copied.b.x")
	r.start("column.exclude.list=DB.b.x")
	r.expect(r.drain(), "a r {id:1} null {id:1,x:x,y:**}")
}

func testSwappedTables(r *rig) {
	r.exec(plainTable, "CREATE TABLE b LIKE a", "INSERT INTO a VALUES (1)", "INSERT INTO b VALUES (2)")
	r.streaming()
	r.exec("RENAME TABLE a TO c, c TO a")
	r.expect(r.drain())
	r.exec("RENAME TABLE a TO c, b TO a, c TO b")
	r.expect(r.drain(), truncated, "b t null null null", "a r {id:2} null {id:2}", "b r {id:1} null {id:1}")
}

func (r *rig) storedScope() connect.Fields {
	return r.offsets[fmt.Sprint(connect.Fields{"server": "shop", "definitions": "scope"})].Position
}

func testNullableIndex(r *rig) {
	r.exec("CREATE TABLE a (n int UNIQUE)", "INSERT INTO a VALUES (NULL)")
	r.start()
	r.expect(r.drain(), "a r null null {n:null}")
	r.start()
	r.exec("CREATE TABLE b (n int UNIQUE, m int NOT NULL UNIQUE)", "INSERT INTO b VALUES (1, 2)",
		"INSERT INTO a VALUES (1)")
	records := r.drain()
	r.expect(records, "b c {m:2} null {n:1,m:2}", "a c null null {n:1}")
	if records[0].Partition != nil || records[1].Partition == nil {
		r.Error("only events without a key should have a fixed partition")
	}
	delete(r.storedScope(), "strict_keys") // as release 0.5.0 stores it
	r.start()
	r.exec("INSERT INTO a VALUES (2)")
	r.expect(r.drain(), "a c {n:2} null {n:2}")
	r.exec("INSERT INTO a VALUES (NULL)")
	r.expectStop("nullable.a.n: it is NULL in a record's key", "accept.loss=DB.a.n")
	r.expect(r.drain(), "a c {n:null} null {n:null}")
}

func testSharedTopic(r *rig) {
	const refusal = "shared.a$ and shared.a_ would share a topic"
	r.exec("CREATE TABLE a_ (id int PRIMARY KEY)", "CREATE TABLE a$ LIKE a_")
	r.contains(r.tryStart(), refusal)
	r.streaming("table.exclude.list=DB.a_")
	r.contains(r.tryStart("table.exclude.list="), refusal)
	r.streaming("accept.loss=DB.a_")
	r.contains(r.detail(tablestatus.AcceptedLosses), "shared.a_: it shares a topic")
}

func testLossesRaiseAlerts(r *rig) {
	r.exec(plainTable, "CREATE TABLE b (n int)")
	r.streaming("skipped.operations=t", "snapshot.added.defaults=false", "accept.loss=DB.c")
	r.exec("TRUNCATE a", "RENAME TABLE b TO c", "ALTER TABLE a ADD n int DEFAULT 1")
	r.expect(r.drain())
	r.details.Clear()
	r.streaming()
	r.contains(r.detail(tablestatus.MissingDeletes), "alerts.a (truncated")
	r.contains(r.detail(tablestatus.MissingRows), "alerts.c (renamed from alerts.b)")
	r.contains(r.detail(tablestatus.MissingValues), "alerts.a")
	r.exec("DROP DATABASE alerts")
	r.drain()
	r.contains(r.detail(tablestatus.MissingDeletes), "alerts.c (dropped)")
}

func testUnseenChanges(r *rig) {
	r.exec("CREATE TABLE a (id int PRIMARY KEY, v text)", "INSERT INTO a VALUES (1, 'x')")
	r.streaming()
	r.exec("ALTER TABLE a MODIFY v text, CONVERT TO CHARACTER SET latin1")
	r.expect(r.drain(), "a r {id:1} null {id:1,v:x}")
	r.contains(r.detail(core.AlteredColumns), "its DDL was not understood")
	r.exec("SET sql_log_bin = 0", "ALTER TABLE a ADD n int DEFAULT 5", "SET sql_log_bin = 1", "UPDATE a SET v = 'y'")
	r.expect(r.drain()[1:], "a r {id:1} null {id:1,v:y,n:5}")
}

func testMigrationWithoutKey(r *rig) {
	r.streaming()
	r.exec("CREATE TABLE b (n int)", "ALTER TABLE b ADD m int NOT NULL", "RENAME TABLE b TO a",
		"INSERT INTO a VALUES (1, 2)")
	r.expect(r.drain(), "a c null null {n:1,m:2}")
	r.exec("ALTER TABLE a ADD x int DEFAULT 3", "INSERT INTO a VALUES (4, 5, 6)")
	r.expectStop("keyless.a: copies would differ (x was added with a default)", "accept.loss=DB.a")
	r.expect(r.drain(), "a c null null {n:4,m:5,x:6}")
	r.contains(r.detail(tablestatus.MissingValues), "keyless.a")
}

func testRecreatedTable(r *rig) {
	r.exec(plainTable, "INSERT INTO a VALUES (1)")
	r.streaming()
	r.exec("DROP TABLE a")
	r.expect(r.drain())
	r.start()
	r.exec(plainTable, "DROP TABLE a", plainTable, "INSERT INTO a VALUES (2)")
	r.expect(r.drain(), truncated, inserts(2)[0])
	r.exec("CREATE TABLE b LIKE a", "INSERT INTO b VALUES (3)", "DROP TABLE a", "RENAME TABLE b TO a")
	r.expect(r.drain(), "b c {id:3} null {id:3}", truncated, "a r {id:3} null {id:3}")
}

func testRetypedKey(r *rig) {
	r.exec(plainTable, "INSERT INTO a VALUES (1)")
	r.streaming()
	r.exec("ALTER TABLE a MODIFY id bigint")
	r.expect(r.drain())
	r.exec("ALTER TABLE a MODIFY id char(3)")
	r.expect(r.drain(), truncated, "a r {id:1} null {id:1}")
	r.stop()
	r.isCompacted = true
	r.start()
	r.exec("ALTER TABLE a MODIFY id int")
	r.expectStop("its topic is compacted", "accept.loss=DB.a")
	r.expect(r.drain(), "a r {id:1} null {id:1}")
	r.exec("TRUNCATE a")
	r.expect(r.drain())
}

func testMigrationsUnderDebeziumsName(r *rig) {
	r.asDebezium()
	r.exec(plainTable, "INSERT INTO a VALUES (1)")
	r.streaming("include.schema.changes=false")
	r.exec("ALTER TABLE a ADD currency char(3) NOT NULL DEFAULT 'EUR'")
	r.expect(r.drain(), "a r {id:1} null {id:1,currency:EUR}")
	r.exec("TRUNCATE a")
	r.expect(r.drain(), truncated)
}
