//go:build integration

package capture

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"testing"

	"github.com/troupe-broker/troupe/apps/connect/tables/tablestatus"
	"github.com/troupe-broker/troupe/apps/connect/tables/tablesync"
	"github.com/troupe-broker/troupe/sdk/connect"
	"github.com/troupe-broker/troupe/tests/servers"
)

func syncCases() map[string]func(*rig) {
	return map[string]func(*rig){
		"running":  synced(func(r *syncRig) { testSyncMigrations(r, false) }),
		"stopped":  synced(func(r *syncRig) { testSyncMigrations(r, true) }),
		"cascades": synced(testSyncCascades), "secrets": synced(testSyncSecrets), "large": synced(testSyncLargeTable),
		"paging": synced(testSyncKeys), "keyless": synced(testSyncWithoutKey), "gaps": synced(testSyncGaps),
		"settings": synced(testSyncSettings), "refusals": synced(testSyncRefusals), "busy": synced(testSyncBusyParent),
		"quiet": synced(testSyncQuietLosses),
	}
}

func TestSyncMySQL(t *testing.T) {
	t.Parallel()
	runCases(t, startWithoutGTIDs(t), syncCases())
}

func TestSyncMariaDB(t *testing.T) {
	t.Parallel()
	cases := syncCases()
	cases["percona"] = synced(testSyncPercona)
	runCases(t, servers.StartMariaDB(t), cases)
}

// testSyncLargeTable covers S2 and S3. The source is stuck whenever the test does not poll.
func testSyncLargeTable(r *syncRig) {
	const rows = 30_000
	r.run("CREATE TABLE a (id int PRIMARY KEY, c0 int); SET lock_wait_timeout = 20")
	r.fill("a", rows, ", 1")
	r.start("table.sync.pause.ms=15000")
	r.passWrites()
	a := r.copyOf("a")
	r.replayUntil(func() bool { return a.reads > 8000 })
	r.contains(a.phase, "reading")
	r.run("UPDATE a SET id = -id WHERE id % 1000 = 0; DELETE FROM a WHERE id % 777 = 0; " +
		"ALTER TABLE a ADD x int DEFAULT 3")
	before := a.reads
	r.start()
	r.expectEqual("a")
	r.expectReadings("a", 1)
	if a.reads-before > rows-5000 {
		r.Errorf("%d rows were read after the restart", a.reads-before)
	}
	for i := range 10 {
		r.exec(fmt.Sprintf("ALTER TABLE a RENAME COLUMN c%d TO c%d", i, i+1))
		r.passWrites()
		if i == 0 {
			r.awaitPhase("a", tablestatus.Reading)
			r.passWrites()
			r.contains(a.phase, "reading")
		}
	}
	r.expectEqual("a")
	if a.begins > 6 {
		r.Errorf("ten migrations have caused %d readings", a.begins-1)
	}
}

func testSyncKeys(r *syncRig) {
	const word = "CONCAT(ELT(id % 4 + 1, 'a', 'B', 'Ä', '_'), id)"
	var tables []string
	for i, key := range [][2]string{
		{"varchar(20) COLLATE utf8mb4_general_ci PRIMARY KEY", word},
		{"varchar(20) CHARACTER SET latin1 NOT NULL UNIQUE", word},
		{"enum('z', 'a', 'm'), PRIMARY KEY (k, id)", "id % 3 + 1"},
		{"set('z', 'a'), PRIMARY KEY (k, id)", "id % 4"},
		{"float PRIMARY KEY", "id / 10"},
		{"binary(20) PRIMARY KEY", "UNHEX(LEFT(SHA2(id, 256), 10))"},
		{"text, PRIMARY KEY (k(9))", word},
		{"date, PRIMARY KEY (k DESC, id)", "'2020-01-01' + INTERVAL id % 7 DAY"},
	} {
		tables = append(tables, fmt.Sprint("t", i))
		r.exec("CREATE TABLE " + tables[i] + " (id int, k " + key[0] + ")")
		r.fill(tables[i], map[bool]int{false: 200, true: 9000}[strings.HasPrefix(key[0], "float")], ", "+key[1])
	}
	r.start("incremental.snapshot.chunk.size=2")
	r.awaitPhase("t4", tablestatus.Reading)
	r.run("DELETE FROM t4 WHERE id % 100 = 0; UPDATE t4 SET id = 0 WHERE id % 100 = 1; UPDATE t0 SET k = UPPER(k) LIMIT 9")
	r.expectEqual(tables...)
	for _, table := range tables {
		r.expectReadings(table, 1)
	}
}

// keepWriting repeats a statement with a growing number, until stop is called.
func (r *syncRig) keepWriting(format string) (stop func()) {
	db := r.server.Connect(r.T, r.name)
	ctx, cancel := context.WithCancel(r.Context())
	var writer sync.WaitGroup
	writer.Go(func() {
		for i := 0; i < 20_000 && ctx.Err() == nil; i++ {
			if _, err := db.Execute(fmt.Sprintf(format, i)); err != nil {
				r.Error(err)
				return
			}
		}
	})
	r.Cleanup(writer.Wait)
	return func() {
		cancel()
		writer.Wait()
	}
}

// testSyncWithoutKey covers S8.
func testSyncWithoutKey(r *syncRig) {
	r.run("CREATE TABLE a (x int, y int UNIQUE); SET lock_wait_timeout = 20")
	r.fill("a", 10_000, " % 9, NULL")
	stop := r.keepWriting("INSERT INTO a (x) VALUES (%d DIV 5)")
	r.start()
	r.awaitPhase("a", tablestatus.Reading)
	r.start()
	r.awaitPhase("a", tablestatus.Following)
	stop()
	r.expectEqual("a")
	r.expectReadings("a", 2)
	for _, script := range []string{"UPDATE a SET x = 77 LIMIT 1", "ALTER TABLE a ADD z int DEFAULT 1"} {
		r.run("DELETE FROM a LIMIT 1")
		r.awaitPhase("a", tablestatus.Reading)
		r.run(script)
		r.expectEqual("a")
	}
}

// A child's reading ends although every batch comes with a cascade.
func testSyncBusyParent(r *syncRig) {
	r.run("CREATE TABLE p (id int PRIMARY KEY); " +
		"CREATE TABLE c (id int PRIMARY KEY, FOREIGN KEY (id) REFERENCES p (id) ON DELETE CASCADE)")
	r.fill("p", 10_000, "")
	r.fill("c", 10_000, "")
	r.start("table.exclude.list=DB.p")
	r.replayUntil(func() bool {
		r.run("DELETE FROM p ORDER BY id LIMIT 1")
		return r.copyOf("c").ends > 0 || r.copyOf("c").begins > 4
	})
	if r.copyOf("c").ends == 0 {
		r.Error("no reading has ended")
	}
	r.expectEqual("c")
}

// Even a strict session can lose values without an error. A source without the sync repairs that.
func testSyncQuietLosses(r *syncRig) {
	r.run(`CREATE TABLE a (id int PRIMARY KEY) PARTITION BY LIST (id) (PARTITION p VALUES IN (1, 2, 3));
		INSERT INTO a VALUES (1), (2), (3);
		CREATE TABLE b (id int PRIMARY KEY, n int) ENGINE=MyISAM; INSERT INTO b VALUES (1, 1), (2, NULL)`)
	r.start()
	r.expectEqual("a", "b")
	r.run("ALTER TABLE a REORGANIZE PARTITION p INTO (PARTITION p VALUES IN (1, 2))")
	_, _ = r.db.Execute("ALTER TABLE b MODIFY n int NOT NULL") // the server may refuse it
	r.expectEqual("a", "b")
	r.start("table.sync=false")
	r.run("ALTER TABLE a REORGANIZE PARTITION p INTO (PARTITION p VALUES IN (1))")
	r.expect(r.drain(), truncated, "a r {id:1} null {id:1}")
}

func testSyncGaps(r *syncRig) {
	r.run("CREATE TABLE a (id int PRIMARY KEY); CREATE TABLE gone (id int); INSERT INTO a VALUES (1), (2), (3), (4)")
	r.start()
	r.expectEqual("a", "gone")
	r.run("SET binlog_format = STATEMENT; DELETE FROM a WHERE id = 1; CREATE TABLE b SELECT * FROM a; " +
		"SET binlog_format = ROW")
	r.expectEqual("a", "b")
	r.restartAfterGap("DELETE FROM a WHERE id = 2; DROP TABLE gone")
	r.expectEqual("a")
	r.awaitPhase("gone", tablestatus.Dropped)
	r.run("SET sql_log_bin = 0; RENAME TABLE b TO c; SET sql_log_bin = 1")
	r.stop()
	restore := r.server.Backup()
	r.db = r.server.Connect(r.T, r.name)
	r.run("DELETE FROM a")
	r.start()
	r.expectEqual("a", "c")
	r.awaitPhase("b", tablestatus.Dropped)
	r.stop()
	restore()
	r.db = r.server.Connect(r.T, r.name)
	r.start()
	r.expectEqual("a")
}

// testSyncSettings also covers S7.
func testSyncSettings(r *syncRig) {
	r.run("CREATE TABLE a (id int PRIMARY KEY, v text); CREATE TABLE troupe_sync_x (id int)")
	r.fill("a", 100, ", 'v'")
	for range 2 {
		r.start("table.sync=false")
		r.run("DELETE FROM a LIMIT 1")
		r.drain()
		r.start("table.sync=true")
		r.expectEqual("a")
	}
	for _, step := range [][]string{
		{"v:**]", "column.mask.with.2.chars=DB.a.v"},
		{"v:***]", "column.mask.with.2.chars=", "column.mask.with.3.chars=DB.a.v"},
		{"map[id:50]", "column.mask.with.3.chars=", "column.exclude.list=DB.a.v"},
		{"v:v]", "column.exclude.list="},
	} {
		r.start(step[1:]...)
		r.passWrites()
		r.contains(r.awaitPhase("a", tablestatus.Following).rows["{id:50}"], step[0])
	}
	r.start("table.exclude.list=DB.a")
	r.run("DELETE FROM a LIMIT 1")
	r.passWrites()
	r.awaitPhase("a", tablestatus.Dropped)
	r.start("table.exclude.list=")
	r.expectEqual("a")
	r.run("DROP TABLE a")
	r.contains(len(r.awaitPhase("a", tablestatus.Dropped).rows), "97")
	r.contains(r.detail("sync settings.a"), "dropped")
	r.expectReadings("ticks", 2)
	r.expectReadings("troupe_sync_x", 0)
}

func testSyncRefusals(r *syncRig) {
	r.must(check(r.Context(), r.task()))
	r.contains(check(r.Context(), r.task("gtid.source.excludes=x")), "cannot be combined")
	r.run(`CREATE TABLE odd (id int PRIMARY KEY, v text CHARACTER SET dec8); CREATE TABLE merged (id int) ENGINE=MERGE;
		CREATE TABLE p (id int PRIMARY KEY); CREATE TABLE xä (id int); CREATE TABLE e (k enum('') KEY);
		CREATE TABLE c (id int, FOREIGN KEY (id) REFERENCES p (id) ON DELETE CASCADE);
		CREATE TABLE rare (id int PRIMARY KEY, v text CHARACTER SET big5); INSERT INTO rare VALUES (1, x'c6a1');
		CREATE TABLE twins (k varbinary(2) KEY); INSERT INTO twins VALUES (x'81e6'), (x'879a');
		ALTER TABLE twins MODIFY k char(1) CHARACTER SET cp932 COLLATE cp932_bin;
		CREATE USER narrow; GRANT SELECT ON c TO narrow`)
	_, twin, _ := strings.Cut(tablesync.TopicName(r.task().Config.Text("topic.prefix")+".refusals.xä"), ".refusals.")
	r.run("CREATE TABLE `" + twin + "` (id int)")
	r.contains(check(r.Context(), r.task()), "empty label")
	for _, want := range []string{"refusals.odd.v", "`merged` ENGINE=InnoDB", "share a topic", "id of refusals.p"} {
		r.contains(check(r.Context(), r.task("column.exclude.list=DB.p.id")), want)
	}
	r.contains(check(r.Context(), r.task("database.user=narrow")), map[bool]string{
		true: "GRANT SELECT ON `refusals`.`p`", false: "GRANT LOCK TABLES ON `refusals`.*"}[r.server.IsMariaDB])
	r.start()
	for table, cause := range map[string]string{"odd": "dec8", "merged": "engine", twin: "share", "rare": "decoded",
		"twins": "does not convert back"} {
		r.contains(r.awaitPhase(table, tablestatus.Stopped).cause, cause)
	}
	r.run("INSERT INTO odd VALUES (1, 'a'); INSERT INTO p VALUES (1); INSERT INTO `" + twin + "` VALUES (1)")
	r.expectEqual("p")
	restarted := r.task()
	restarted.FindPositions = func(field, value string) map[string][]connect.Fields {
		if at := r.offsets[fmt.Sprint(mainPartition())].Position; at.Text(field) == value {
			return map[string][]connect.Fields{r.name: {at}}
		}
		return nil
	}
	r.must(check(r.Context(), restarted))
	r.run("ALTER TABLE odd MODIFY v text; ALTER TABLE merged ENGINE=InnoDB; UPDATE rare SET v = 'a'; DROP TABLE xä")
	r.expectEqual("odd", "merged", "rare")
	r.contains(r.awaitPhase(twin, tablestatus.Following).rows, "id:1")
}
