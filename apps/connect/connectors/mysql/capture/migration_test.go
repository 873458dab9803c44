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
		"swapped": testSwappedTables, "edition": testDefaultsOfEdition05,
	})
}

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
	r.expect(r.drain(), "a r {id:1} null {id:1,n:5}")
	r.exec("CREATE TABLE _a_new LIKE a", "ALTER TABLE _a_new CHANGE n m int, ADD UNIQUE (m)",
		"INSERT INTO _a_new SELECT * FROM a", "RENAME TABLE a TO _a_old, _a_new TO a")
	r.expect(r.drain(), "a r {id:1} null {id:1,m:5}")
	r.contains(r.detail(tablestatus.MissingDeletes), "the new unique index")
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
	r.expect(r.drain(), "a r {id:2} null {id:2}", "b r {id:1} null {id:1}")
	r.contains(r.position().Stale, "[swapped.a (renamed to swapped.b) swapped.b (renamed to swapped.a)]")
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
	r.contains(r.detail(core.KeyNotUnique), "nullable.a (its key can be NULL)")
}

func testSharedTopic(r *rig) {
	const refusal = "shared.a$ and shared.a_ would share a topic"
	r.exec("CREATE TABLE a_ (id int PRIMARY KEY)", "CREATE TABLE a$ LIKE a_")
	r.contains(r.tryStart(), refusal)
	r.streaming("table.exclude.list=DB.a_")
	r.contains(r.tryStart("table.exclude.list="), refusal)
	delete(r.storedScope(), "lists") // an earlier release has captured both
	r.streaming()
	r.contains(r.detail(tablestatus.MissingRows), refusal)
}

func testLossesRaiseAlerts(r *rig) {
	r.exec(plainTable, "CREATE TABLE b (n int)")
	r.streaming()
	r.exec("TRUNCATE a", "RENAME TABLE b TO c", "ALTER TABLE a ADD n int DEFAULT 1",
		"CREATE TABLE d (id int, FOREIGN KEY (id) REFERENCES a (id) ON DELETE CASCADE)")
	r.expect(r.drain())
	r.details.Clear()
	r.streaming()
	r.contains(r.detail(tablestatus.MissingDeletes), "alerts.a (truncated")
	r.contains(r.detail(tablestatus.MissingDeletes), "alerts.d (only if a foreign key")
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

func testDefaultsOfEdition05(r *rig) {
	r.exec("CREATE TABLE a (id int PRIMARY KEY, v int)", "INSERT INTO a VALUES (1, 2)")
	r.streaming("snapshot.altered.scope=values", "topic.collisions=warn")
	r.exec("ALTER TABLE a CHANGE v w int", "RENAME TABLE a TO b_", "CREATE TABLE b$ LIKE b_")
	r.expect(r.drain())
	r.contains(r.detail(tablestatus.MissingValues), "edition.a")
	r.contains(r.detail(tablestatus.MissingRows), "renamed from edition.a")
	r.contains(r.detail(tablestatus.MissingRows), "would share a topic")
	r.exec("ALTER TABLE b_ MODIFY w text")
	r.expect(r.drain(), "b_ r {id:1} null {id:1,w:2}")
}
