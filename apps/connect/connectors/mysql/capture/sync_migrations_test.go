//go:build integration

package capture

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/apps/connect/tables/tablestatus"
)

// The scripts migrate the table $, and % stands for "ALTER TABLE $".
var (
	migrationsInPlace = []string{
		"% ADD x int",
		"% DROP n",
		"% ADD x bool DEFAULT b'1' NOT NULL FIRST; % ALTER x DROP DEFAULT; % ALTER x SET DEFAULT 7",
		"% ADD x varchar(9) DEFAULT 'it''s é', ADD y decimal(5,2) DEFAULT '1.2', ADD z real DEFAULT 0.123456789012",
		"% ADD x date DEFAULT '2020-02-03', ADD y datetime(6) DEFAULT '2020-02-03 04:05:06.7', ADD z float DEFAULT 0.1",
		"% ADD x varchar(3) NOT NULL DEFAULT '', ADD y enum('k', 'l') NOT NULL DEFAULT 'l', ADD z json",
		"% MODIFY a varchar(300); % MODIFY b longtext; % MODIFY f boolean",
		"% MODIFY e enum('p', 'q', 'r'); UPDATE $ SET e = 'r' WHERE id = 1",
		"CREATE INDEX i ON $ (a); % ADD UNIQUE (b), ADD CHECK (n > 0); % ENGINE=InnoDB; OPTIMIZE TABLE $",
		"UPDATE $ SET n = 4; % MODIFY n int NOT NULL DEFAULT 1",
	}
	migrationsWithReading = []string{
		"% MODIFY n varchar(9)",
		"% MODIFY id bigint",
		"SET sql_mode = ''; % MODIFY a varchar(1)",
		"SET sql_mode = ''; % MODIFY n int NOT NULL DEFAULT 3",
		"SET sql_mode = ''; % CONVERT TO CHARACTER SET ascii",
		"% RENAME COLUMN a TO c",
		"% CHANGE a b varchar(20), CHANGE b a varchar(20)",
		"% ADD x text; UPDATE $ SET x = UPPER(a); % DROP a; % RENAME COLUMN x TO a",
		"% DROP n, ADD n int",
		"% DROP n; % ADD n int",
		"% DROP PRIMARY KEY; UPDATE $ SET id = id + 10; % ADD PRIMARY KEY (id)",
		"% DROP PRIMARY KEY; INSERT INTO $ SELECT * FROM $",
		"% MODIFY e enum('q', 'p')",
		"% ADD x int AUTO_INCREMENT UNIQUE",
		"% ADD x int AS (id * 2) VIRTUAL, ADD y int AS (n + 1) STORED",
		"% ADD x int NOT NULL; % ALTER x SET DEFAULT 5",
		"% ADD x datetime(6) DEFAULT CURRENT_TIMESTAMP(6)",
		"% ADD x varchar(9) DEFAULT 007",
		"TRUNCATE $",
		"% PARTITION BY RANGE (id) (PARTITION p VALUES LESS THAN (2), PARTITION q VALUES LESS THAN MAXVALUE); " +
			"% DROP PARTITION p",
		"DROP TABLE $; CREATE TABLE $ (id int PRIMARY KEY, z text)",
		"CREATE TABLE $x SELECT id, b FROM $; DROP TABLE $; RENAME TABLE $x TO $",
		"CREATE TABLE $x LIKE $; INSERT INTO $x (id) VALUES (7); RENAME TABLE $ TO $y, $x TO $, $y TO $x",
		"CREATE TABLE _$_gho LIKE $; ALTER TABLE _$_gho MODIFY n text; INSERT INTO _$_gho SELECT * FROM $; " +
			"RENAME TABLE $ TO _$_del; RENAME TABLE _$_gho TO $",
		"CREATE TABLE lhmn_$ LIKE $; INSERT INTO lhmn_$ SELECT * FROM $ LIMIT 1; " +
			"RENAME TABLE $ TO lhma_2024_01_02_03_04_05_678_$, lhmn_$ TO $",
		"% MODIFY b text, CONVERT TO CHARACTER SET latin1", // the history cannot follow this
		"SET sql_log_bin = 0; % ADD x int DEFAULT 4; SET sql_log_bin = 1",
		"SET binlog_row_image = MINIMAL; UPDATE $ SET n = 8; SET binlog_row_image = FULL",
		"% ENGINE=MyISAM, DROP PRIMARY KEY",
	}
)

// testSyncMigrations covers S5, with a source that runs or is stopped meanwhile.
func testSyncMigrations(r *syncRig, isStopped bool) {
	scripts := slices.Concat(migrationsInPlace, migrationsWithReading)
	var tables []string
	runOn := func(table, script string) {
		r.run(strings.NewReplacer("%", "ALTER TABLE "+table, "$", table).Replace(script))
	}
	for i := range scripts {
		tables = append(tables, fmt.Sprint("t", i))
		runOn(tables[i], "CREATE TABLE $ (id int PRIMARY KEY, a varchar(20), b varchar(20), n int, e enum('p', 'q'), "+
			"f tinyint(1)); INSERT INTO $ VALUES (1, 'äa', 'b', 5, 'p', 2), (2, 'c', 'd', NULL, 'q', 0)")
	}
	r.start()
	r.expectEqual(tables...)
	if isStopped {
		r.stop()
	}
	for i, script := range scripts {
		runOn(tables[i], script+"; SET sql_mode = DEFAULT; INSERT INTO $ (id) VALUES (3)")
		if !isStopped {
			r.expectEqual(tables[i])
		}
	}
	r.start()
	r.expectEqual(tables...)
	for i, script := range scripts {
		if readings := r.copyOf(tables[i]).begins; (readings == 1) != (i < len(migrationsInPlace)) {
			r.Errorf("%d readings after %s", readings, script)
		}
		runOn(tables[i], "UPDATE $ SET id = 30 WHERE id = 3")
	}
	r.expectEqual(tables...)
	for table := range r.replicas {
		if originalsOf(table) != nil {
			r.Errorf("the working table %s has records", table)
		}
	}
}

func testSyncPercona(r *syncRig) {
	r.run("CREATE TABLE a (id int PRIMARY KEY, n int, pin text); INSERT INTO a VALUES (1, 2, 'secret-1')")
	r.start("column.exclude.list=DB.a.pin")
	r.awaitPhase("a", tablestatus.Following)
	for _, alter := range []string{"MODIFY n text", "DROP COLUMN pin"} {
		if out, err := r.server.OnlineSchemaChange(r.Context(), r.name, "a", alter).CombinedOutput(); err != nil {
			r.Fatalf("%v: %s", err, out)
		}
		r.passWrites()
		r.awaitPhase("a", tablestatus.Following)
	}
	r.expectEqual("a")
	r.contains(slices.Sorted(maps.Keys(r.replicas)), "[a ticks]")
}

func testSyncCascades(r *syncRig) {
	r.run(`CREATE TABLE p (id int PRIMARY KEY, n int);
		CREATE TABLE c (id int PRIMARY KEY, p int,
			FOREIGN KEY (p) REFERENCES p (id) ON DELETE CASCADE ON UPDATE CASCADE);
		CREATE TABLE g (id int PRIMARY KEY, c int, FOREIGN KEY (c) REFERENCES c (id) ON DELETE SET NULL);
		CREATE TABLE tree (id int PRIMARY KEY, up int)`)
	for _, table := range []string{"p", "c", "g"} {
		r.fill(table, 100, ", id AS other")
	}
	r.fill("tree", 100, ", NULLIF(id - 1, 0)")
	r.start("table.exclude.list=DB.p.*")
	r.expectEqual("c", "g", "tree")
	r.run("UPDATE p SET n = 0; ALTER TABLE p ADD x int; UPDATE p SET x = 1")
	r.expectEqual("c")
	r.expectReadings("c", 1)
	r.run("UPDATE p SET id = 500 WHERE id = 1")
	r.expectEqual("c", "g")
	r.expectReadings("g", 1)
	const add = "ALTER TABLE tree ADD CONSTRAINT k FOREIGN KEY (up) REFERENCES tree (id) ON DELETE CASCADE"
	for _, script := range []string{
		"DELETE FROM p WHERE id = 2", "REPLACE INTO p (id) VALUES (9)",
		"RENAME TABLE p TO p2; DELETE FROM p2 WHERE id = 3; RENAME TABLE p2 TO p",
		"ALTER TABLE p CHANGE id n int NOT NULL, CHANGE n id int; UPDATE p SET n = 600 WHERE n = 4",
		add + "; DELETE FROM tree WHERE id = 98; ALTER TABLE tree DROP FOREIGN KEY k",
		add, "DELETE FROM tree WHERE id = 95",
	} {
		r.stop()
		r.run(script)
		r.start()
		r.expectEqual("c", "g", "tree")
	}
}

// testSyncSecrets covers S6. The rig fails at any secret in an event.
func testSyncSecrets(r *syncRig) {
	r.run("CREATE TABLE a (id int PRIMARY KEY, pin text, card text, x text, y text)")
	r.fill("a", 9000, ", 'secret-1', 'secret-2', 'x', 'y'")
	r.start("column.exclude.list=DB.a.pin", "column.mask.with.3.chars=DB.a.card")
	r.awaitPhase("a", tablestatus.Reading)
	for _, script := range []string{
		"ALTER TABLE a CHANGE pin x text, CHANGE x pin text; DELETE FROM a WHERE id > 5",
		"CREATE TABLE _a_gho LIKE a; ALTER TABLE _a_gho CHANGE card pan text; INSERT INTO _a_gho SELECT * FROM a; " +
			"RENAME TABLE a TO _a_del, _a_gho TO a; DROP TABLE _a_del",
		"CREATE TABLE _alembic_tmp_a (id int PRIMARY KEY) SELECT * FROM a",
	} {
		r.run(script + "; UPDATE a SET id = id + 10")
		r.passWrites()
		r.awaitPhase("a", tablestatus.Following)
	}
	r.contains(r.awaitPhase("_alembic_tmp_a", tablestatus.Following).rows, "map[id:21 pan:*** y:y]")
	r.run("RENAME TABLE a TO b")
	r.contains(r.awaitPhase("b", tablestatus.Following).rows, "map[id:31 pan:*** y:y]")
	r.restartAfterGap("RENAME TABLE b TO c")
	r.contains(r.awaitPhase("c", tablestatus.Following).rows, "map[id:31 pan:*** y:y]")
	const swap = "ALTER TABLE c CHANGE x y text, CHANGE y x text"
	r.restartAfterGap(swap)
	r.contains(r.awaitPhase("c", tablestatus.Stopped).cause, "may have been renamed")
	r.run("UPDATE c SET id = id + 10; RENAME TABLE c TO d")
	r.contains(r.awaitPhase("d", tablestatus.Stopped).cause, "may have been renamed")
}

func (r *syncRig) restartAfterGap(script string) {
	r.stop()
	r.run(script + "; FLUSH BINARY LOGS")
	r.purge()
	r.start()
}
