package capture

import "fmt"

func testUnloggedPartition(r *rig) {
	r.exec(`CREATE TABLE p (id int PRIMARY KEY) PARTITION BY LIST (id); CREATE UNLOGGED TABLE p1 PARTITION OF p FOR VALUES IN (1)`)
	r.start("publish.via.partition.root=true")
	r.drain()
	r.contains(r.detail("not captured"), "public.p1 (it is unlogged)")
	r.exec("INSERT INTO p VALUES (1)", "ALTER TABLE p1 SET LOGGED")
	r.expect(r.take(1), "p r {id:1} null {id:1}")
	r.equal(fmt.Sprint(r.detail("not captured"), r.detail("missing rows")), "<nil>")

	r.drain()
	r.stop()
	r.exec("CREATE UNLOGGED TABLE p2 PARTITION OF p FOR VALUES IN (2); INSERT INTO p VALUES (2); ALTER TABLE p2 SET LOGGED")
	r.start()
	r.drain()
	r.contains(r.detail("missing rows"), "public.p (a new partition may have been unlogged)")
}

func testAttachedPartition(r *rig) {
	r.exec("CREATE TABLE p (id int PRIMARY KEY, n int DEFAULT 7) PARTITION BY LIST (id)")
	r.start("table.include.list=public.p")
	r.drain()
	r.stop()
	r.exec("CREATE TABLE p1 PARTITION OF p FOR VALUES IN (1); INSERT INTO p VALUES (1)")
	r.start()
	r.expect(r.drain(), "p c {id:1} null {id:1,n:7}")
	r.equal(fmt.Sprint(r.detail("missing rows")), "<nil>")
	r.exec("CREATE TABLE p2 (LIKE p); INSERT INTO p2 VALUES (2); ALTER TABLE p ATTACH PARTITION p2 FOR VALUES IN (2)")
	r.await("the report in the offset", func() bool { return r.offsets[0].Position["missing_rows"] != nil })
	r.stop()
	r.details.Clear()
	r.start()
	r.contains(r.detail("missing rows"), "public.p (a table was attached as a partition)")
	r.exec("ALTER PUBLICATION dbz_publication DROP TABLE p")
	r.expect(r.take(2), "p r {id:1} null {id:1,n:7}", "p r {id:2} null {id:2,n:null}")
}
