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
