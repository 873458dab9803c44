//go:build integration

package capture

import (
	"fmt"
	"strings"
)

func testColumnsOfTheirTime(r *rig) {
	r.exec("CREATE TABLE a (id int PRIMARY KEY, x int, e enum('a', 'b'))")
	r.streaming()
	r.stop()
	if r.server.IsMariaDB {
		r.exec("SET binlog_alter_two_phase = ON")
	}
	r.exec("INSERT INTO a VALUES (1, 10, 'b')", "ALTER TABLE a DROP x, ADD y int FIRST, MODIFY e enum('b', 'c')",
		"INSERT INTO a VALUES (20, 2, 'c')", "RENAME TABLE a TO b", "ALTER TABLE b RENAME COLUMN y TO z",
		"INSERT INTO b VALUES (30, 3, 'b')", "DROP TABLE b")
	r.start()
	r.expect(r.drain(), "a c {id:1} null {id:1,x:10,e:b}", "a c {id:2} null {y:20,id:2,e:c}",
		"b c {id:3} null {z:30,id:3,e:b}")

	// A table from another database gets the catalog's definition, unless that is of a later time.
	r.server.CreateDatabase(r.T, "elsewhere").Run(plainTable)
	r.exec("CREATE TABLE a LIKE elsewhere.a", "INSERT INTO a VALUES (1)")
	r.expect(r.drain(), truncated, inserts(1)[0])
	r.stop()
	r.exec("CREATE TABLE c LIKE elsewhere.a", "INSERT INTO c VALUES (1)", "ALTER TABLE c RENAME COLUMN id TO other")
	r.start()
	r.contains(r.failure(), "has been altered since")
}

// MariaDB gets the real pt-online-schema-change, and MySQL the statements of gh-ost.
func testOnlineSchemaChange(r *rig) {
	r.exec("CREATE TABLE a (id int PRIMARY KEY, secret text)", "INSERT INTO a VALUES (1, 'hidden')")
	r.streaming("column.mask.with.2.chars=DB.a.secret")
	r.exec("ALTER TABLE a RENAME COLUMN secret TO s")
	r.expect(r.drain(), "a r {id:1} null {id:1,s:**}")
	if r.server.IsMariaDB {
		output, err := r.server.OnlineSchemaChange(r.Context(), r.name, "a", "ADD n int").CombinedOutput()
		if err != nil {
			r.Fatalf("%v: %s", err, output)
		}
	} else {
		r.exec("create /* gh-ost */ table _a_ghc (id serial, hint text)", "INSERT INTO _a_ghc (hint) VALUES ('state')",
			"create /* gh-ost */ table _a_gho like a", "alter /* gh-ost */ table _a_gho ADD n int",
			"insert /* gh-ost */ ignore into _a_gho (id, s) (select id, s from a)")
		r.expect(r.drain())
		r.contains(r.detail("working copies"), "swap._a_gho")
		r.start()
		r.exec("create table _a_del (id int)", "drop table if exists _a_del",
			"rename /* gh-ost */ table a to _a_del, _a_gho to a", "drop table _a_ghc, _a_del")
	}
	r.exec("INSERT INTO a VALUES (2, 'hidden', 3)")
	r.expect(r.drain(), "a c {id:2} null {id:2,s:**,n:3}")
	if stale := r.position().Unlogged; len(stale) != 1 {
		r.Errorf("the swap is reported: %v", stale)
	}
}

func testAddedDefaults(r *rig) {
	r.exec(plainTable, "INSERT INTO a VALUES (1)")
	r.streaming("snapshot.added.defaults=false")
	r.exec("ALTER TABLE a ADD x int DEFAULT 5")
	r.expect(r.drain())
	r.contains(r.detail("changes without events"), "x was added with a default")
	r.start("snapshot.added.defaults=true")
	r.exec("ALTER TABLE a RENAME COLUMN x TO y, ADD n int")
	r.expect(r.drain(), "a r {id:1} null {id:1,y:5,n:null}")
	r.exec("ALTER TABLE a ADD z int NOT NULL")
	r.expect(r.drain(), "a r {id:1} null {id:1,y:5,n:null,z:0}")
}

func testMasksOutlastRenames(r *rig) {
	r.exec("CREATE TABLE a (id int PRIMARY KEY, x text, y text, z text)", "INSERT INTO a VALUES (1, 'x', 'y', 'zzz')")
	r.start("column.exclude.list=DB.a.x,DB.a.typo", "column.mask.with.2.chars=DB.a.y",
		"column.truncate.to.1.chars=DB.a.z")
	r.expect(r.drain(), "a r {id:1} null {id:1,y:**,z:z}")
	r.contains(r.detail("no such column"), "masks.a.typo")
	r.exec("ALTER TABLE a CHANGE x u text, RENAME COLUMN y TO v, RENAME TO b")
	r.drain()
	r.start()
	r.exec("UPDATE b SET z = 'abc'")
	r.expect(r.drain(), "b u {id:1} {id:1,v:**,z:z} {id:1,v:**,z:a}")
}

func testOtherStatements(r *rig) {
	r.asDebezium()
	r.exec(plainTable)
	r.start("table.include.list=DB.a")
	first := r.drain()
	r.contains(summary(first[len(first)-1]), "CREATE TABLE `a`")
	r.contains(field(first[len(first)-1].Value, "tableChanges"), "primaryKeyColumnNames:[id]")
	const other = "CREATE TABLE b (g geometry NOT NULL, t text CHARSET cp1251, i int INVISIBLE, SPATIAL INDEX (g))"
	r.exec("CREATE USER eve IDENTIFIED BY 'sesame'", "ALTER USER eve IDENTIFIED BY 'sesame2'", "GRANT SELECT ON a TO eve",
		"FLUSH PRIVILEGES", "DROP USER eve", "CREATE VIEW v AS SELECT 1", "CREATE PROCEDURE p() DROP TABLE a",
		"ANALYZE TABLE a", other, "SET binlog_format = STATEMENT", "INSERT INTO b VALUES (POINT(1, 2), 'sesame')",
		"SET binlog_format = ROW", "INSERT INTO a VALUES (1)")
	r.expect(r.drain(), other, inserts(1)[0])
	r.exec("/* tool */ -- note\nCREATE TABLE c LIKE a", "RENAME TABLE c TO d, d TO e", "DROP TABLE IF EXISTS e, f")
	r.expect(r.drain(), "CREATE TABLE c LIKE a", "RENAME TABLE `others`.`c` TO `others`.`d`",
		"RENAME TABLE `others`.`d` TO `others`.`e`", "DROP TABLE IF EXISTS `others`.`e`",
		"DROP TABLE IF EXISTS `others`.`f`")
	r.start(onlyCapturedDDL + "=true")
	r.exec("ALTER TABLE b DROP t", "ALTER TABLE a ADD t int")
	r.expect(r.drain(), "ALTER TABLE a ADD t int")
	r.stop()
	kept := fmt.Sprint(r.logged.String(), r.offsets)
	if strings.Contains(kept, "sesame") || strings.Contains(kept, "IDENT") {
		r.Errorf("a statement is in the log or the offsets: %s", kept)
	}
}
