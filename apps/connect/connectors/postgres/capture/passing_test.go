//go:build integration

package capture

import "fmt"

func testPassingTableName(r *rig) {
	r.exec("CREATE TABLE a (id int PRIMARY KEY)")
	r.start("table.include.list=public.a")
	r.drain()
	r.exec("ALTER TABLE a RENAME TO away; INSERT INTO away VALUES (1); ALTER TABLE away RENAME TO a")
	r.expect(r.drain(), "a c {id:1} null {id:1}")
}

func testPassingColumns(r *rig) {
	r.exec("CREATE TABLE a (id int PRIMARY KEY); INSERT INTO a VALUES (1)")
	r.start()
	r.drain()
	r.exec("ALTER TABLE a ADD n int; UPDATE a SET n = 1")
	r.expect(r.drain(), "a u {id:1} null {id:1,n:1}")
	r.equal(fmt.Sprint(r.detail("altered columns")), "<nil>")
	for _, step := range [][2]string{
		{"ALTER TABLE a ADD m int; UPDATE a SET m = 100; ALTER TABLE a DROP n; ALTER TABLE a RENAME m TO cents", "cents:100"},
		{"ALTER TABLE a RENAME cents TO x; UPDATE a SET x = 2; ALTER TABLE a RENAME x TO cents", "cents:2"},
		{"ALTER TABLE a ADD c int; UPDATE a SET c = 3; ALTER TABLE a DROP c; ALTER TABLE a ADD c int", "cents:2,c:null"},
	} {
		r.exec(step[0])
		r.expect(r.take(2)[1:], "a r {id:1} null {id:1,"+step[1]+"}")
		r.expect(r.drain())
	}
}

func testKeylessSuccessor(r *rig) {
	r.exec("CREATE TABLE a AS SELECT 1 AS n")
	r.start()
	r.drain()
	r.exec("ALTER TABLE a RENAME TO b; INSERT INTO b VALUES (2)")
	r.expect(r.take(2), "b r null null {n:1}", "b r null null {n:2}")
	r.exec("CREATE TABLE c AS SELECT * FROM b; DROP TABLE b; ALTER TABLE c RENAME TO b")
	r.contains(r.failure(), "public.b: it must be read again")
	r.start("accept.loss=public.b")
	r.take(2)
	r.contains(r.detail("missing deletes"), "public.b (replaced; it has no key")
}

func testReadingAgainByTheLists(r *rig) {
	r.exec("CREATE TABLE a (id int PRIMARY KEY); CREATE TABLE b (); INSERT INTO a VALUES (1); CREATE PUBLICATION dbz_publication FOR ALL TABLES")
	r.start()
	r.drain()
	r.must(r.open("table.exclude.list=public.a"))
	r.await("the report", func() bool { return r.offsets[0].Position["missing_deletes"] != nil })
	r.start()
	r.expect(r.take(2), truncated("a"), "a r {id:1} null {id:1}")
}
