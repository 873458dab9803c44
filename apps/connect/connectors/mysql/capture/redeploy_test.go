//go:build integration

package capture

import (
	"testing"

	"github.com/troupe-broker/troupe/tests/servers"
)

func TestRedeployment(t *testing.T) {
	t.Parallel()
	runCases(t, servers.StartMariaDB(t), map[string]func(*rig){
		"dump": testMasksOutlastTheirTable, "gap": testRenameWithinGap, "replaced": testReplacedMaskedColumn,
		"unlisted": testUnlistedTable, "idle": testShortWaitTimeout,
	})
}

func testMasksOutlastTheirTable(r *rig) {
	r.exec("CREATE TABLE a (id int PRIMARY KEY, x text, y text)")
	r.streaming("column.exclude.list=DB.a.x", "column.mask.with.2.chars=DB.a.y")
	r.exec("ALTER TABLE a CHANGE x u text, CHANGE y v text, RENAME TO b", "DROP DATABASE dump")
	r.drain()
	r.start()
	r.exec("CREATE DATABASE dump", "USE dump", "CREATE TABLE b (id int PRIMARY KEY, u text, v text)",
		"INSERT INTO b VALUES (1, 'x', 'y')")
	r.expect(r.drain(), "b t null null null", "b c {id:1} null {id:1,v:**}")
	r.contains(r.detail("renamed columns"), "dump.b.u, dump.b.v")
	r.streaming("database.include.list=other")
	r.start("database.include.list=dump")
	r.expect(r.drain(), "b t null null null", "b r {id:1} null {id:1,v:**}")
	r.start("column.mask.with.2.chars=DB.b.other")
	r.exec("INSERT INTO b VALUES (2, 'x', 'y')")
	r.expect(r.drain(), "b c {id:2} null {id:2,v:y}")
}

func testRenameWithinGap(r *rig) {
	r.exec("CREATE TABLE a (id int PRIMARY KEY, x text)", "INSERT INTO a VALUES (1, 'x')")
	r.streaming("column.mask.with.2.chars=DB.a.x", "snapshot.mode=when_needed")
	r.stop()
	r.exec("ALTER TABLE a CHANGE x y text, ADD n int", "FLUSH BINARY LOGS")
	r.purge()
	for range 2 {
		r.start()
		r.contains(r.failure(), "gap.a has lost x and gained y, n")
	}
	r.start("column.mask.with.2.chars=DB.a.x,DB.a.y")
	r.expect(r.drain(), "a r {id:1} null {id:1,y:**,n:null}")
}

func testReplacedMaskedColumn(r *rig) {
	r.exec("CREATE TABLE a (id int PRIMARY KEY, x text, y text, z text)")
	r.streaming("column.exclude.list=DB.a.x,DB.a.y,DB.a.z")
	r.exec("ALTER TABLE a DROP x, ADD m int", "CREATE TABLE _a_gho LIKE a", "ALTER TABLE _a_gho DROP y, ADD n int",
		"RENAME TABLE a TO _a_del, _a_gho TO a", "DROP TABLE _a_del", "INSERT INTO a VALUES (1, 'z', 2, 3)")
	r.expect(r.drain(), "a c {id:1} null {id:1,m:2,n:3}")
	r.exec("DROP TABLE a", "CREATE TABLE a (id int PRIMARY KEY, w text)", "ALTER TABLE a DISABLE KEYS",
		"RENAME TABLE a TO b", "INSERT INTO b VALUES (2, 'w')")
	r.contains(r.failure(), "has lost z and gained w")
	r.expect(r.records, []string{truncated}[:min(len(r.records), 1)]...)
	r.start("column.exclude.list=")
	r.expect(r.drain(), truncated, "b c {id:2} null {id:2,w:w}")
}

func testUnlistedTable(r *rig) {
	r.exec(plainTable, "CREATE TABLE b LIKE a", "INSERT INTO b VALUES (1), (2)")
	r.streaming()
	r.streaming("table.include.list=DB.a")
	r.exec("DELETE FROM b WHERE id = 1")
	r.expect(r.drain())
	r.start("table.include.list=")
	r.expect(r.drain(), "b t null null null", "b r {id:2} null {id:2}")
	r.start()
	r.exec("ALTER TABLE b ADD n int")
	r.expect(r.drain())
	r.contains(r.position().Unlogged, "[unlisted.b (removed from the lists)]")
}

func testShortWaitTimeout(r *rig) {
	r.exec("CREATE TABLE a (id bigint PRIMARY KEY)", "SET GLOBAL wait_timeout = 9")
	defer r.exec("SET GLOBAL wait_timeout = DEFAULT")
	r.start("heartbeat.interval.ms=100", "heartbeat.action.query=INSERT IGNORE INTO DB.a VALUES (@@wait_timeout)")
	for len(r.db.Rows("SELECT id FROM a")) == 0 {
		r.must(r.poll())
	}
	r.contains(r.db.Rows("SELECT id FROM a"), "31536000")
}

func TestRedeploymentAfterChangedGTIDModeLosesNoDelete(t *testing.T) {
	t.Parallel()
	r := newRig(t, startWithoutGTIDs(t), "modes")
	r.exec(plainTable, "SET GLOBAL enforce_gtid_consistency = ON")
	const set = "SET GLOBAL gtid_mode = "
	for _, modes := range [][2]string{{"OFF", "ON"}, {"ON", "OFF"}} {
		from, to := set+modes[0], set+modes[1]
		r.exec("INSERT INTO a VALUES (1)")
		r.streaming("snapshot.mode=when_needed")
		r.stop()
		r.exec("DELETE FROM a", from+"_PERMISSIVE", to+"_PERMISSIVE", to)
		err := r.tryStart()
		if err == nil {
			err = r.failure()
		}
		r.contains(err, to+"_PERMISSIVE")
		r.exec(to + "_PERMISSIVE")
		r.start()
		r.expect(r.drain(), "a d {id:1} {id:1} null", "a tombstone {id:1}")
		r.exec(to)
	}
}
