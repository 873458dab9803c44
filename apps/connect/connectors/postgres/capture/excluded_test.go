//go:build integration

package capture

func testExcludedInPartitions(r *rig) {
	r.exec(`CREATE TABLE p (id int PRIMARY KEY, ssn text) PARTITION BY LIST (id);
		CREATE TABLE middle PARTITION OF p DEFAULT PARTITION BY LIST (id);
		CREATE TABLE p1 PARTITION OF middle DEFAULT; INSERT INTO p VALUES (1, 's')`)
	r.start("column.exclude.list=public.p.ssn")
	r.expect(r.drain(), "p1 r {id:1} null {id:1}")
	r.exec("INSERT INTO p VALUES (2, 's')", "ALTER TABLE middle DETACH PARTITION p1", "INSERT INTO p1 VALUES (3, 's')")
	r.expect(r.drain(), "p1 c {id:2} null {id:2}", "p1 c {id:3} null {id:3}")
}

func testExcludedAfterRenames(r *rig) {
	r.exec("CREATE TABLE a (id int PRIMARY KEY, ssn text, v text)")
	r.start("column.exclude.list=public.a.ssn")
	r.drain()
	r.stop()
	r.exec("ALTER TABLE a RENAME ssn TO brief", "INSERT INTO a VALUES (1, 's', 'v')", "ALTER TABLE a RENAME brief TO tax")
	r.start()
	r.expect(r.take(2), "a c {id:1} null {id:1,v:v}", "a r {id:1} null {id:1,v:v}")
	r.contains(r.detail("still excluded"), "public.a.tax (was public.a.ssn)")
	r.exec("ALTER TABLE a RENAME TO b")
	r.expect(r.take(1), "b r {id:1} null {id:1,v:v}")
	r.drain()
	r.start("column.exclude.list=public.other.ssn")
	r.expect(r.take(1), "b r {id:1} null {id:1,tax:s,v:v}")
	r.contains(r.detail("excludes nothing"), "public.other.ssn")
}

func testExcludedWhileReplaced(r *rig) {
	r.exec("CREATE TABLE a (id int PRIMARY KEY, ssn text); INSERT INTO a VALUES (1, 's')")
	r.start("column.exclude.list=public.a.ssn")
	r.drain()
	r.exec("ALTER TABLE a RENAME ssn TO old; ALTER TABLE a ADD ssn text; UPDATE a SET ssn = md5(old); ALTER TABLE a DROP old")
	r.expect(r.take(2), "a u {id:1} null {id:1}", "a r {id:1} null {id:1}")
	r.exec("ALTER TABLE a ADD brief text; UPDATE a SET brief = 'v'; ALTER TABLE a RENAME brief TO v")
	r.expect(r.take(2), "a u {id:1} null {id:1}", "a r {id:1} null {id:1,v:v}")
}

func testExcludedForAWhile(r *rig) {
	r.exec("CREATE TABLE a (id int PRIMARY KEY, v text); INSERT INTO a VALUES (1, 'old')")
	r.start()
	r.drain()
	r.stop()
	r.exec("UPDATE a SET v = 'new'")
	r.must(r.open("column.exclude.list=public.a.v"))
	r.expect(r.take(1), "a u {id:1} null {id:1}")
	r.start()
	r.expect(r.take(1), "a r {id:1} null {id:1,v:new}")
	r.contains(r.detail("altered columns"), "public.a (v was left out so far; read again)")
}

func testExcludedTableIsRenamed(r *rig) {
	r.exec("CREATE TABLE secret_a"+keyed+"; CREATE TABLE secret_b"+keyed+"; CREATE TABLE secret_c"+keyed,
		"CREATE TABLE a"+keyed+"; INSERT INTO secret_a VALUES (1); INSERT INTO secret_b VALUES (2)",
		"CREATE PUBLICATION dbz_publication FOR ALL TABLES")
	r.startDebezium("table.exclude.list=public.secret.*")
	r.drain()
	r.whileStopped("ALTER TABLE secret_b RENAME TO b; INSERT INTO b VALUES (3)",
		"ALTER TABLE secret_c RENAME TO c; INSERT INTO c VALUES (4); DROP TABLE c")
	r.expectOnly()
	r.contains(r.detail(withheldDetail), "public.b (was public.secret_b)")
	r.exec("DROP TABLE a; ALTER TABLE secret_a RENAME TO a") // it has been prepared to replace a
	r.expect(r.take(2), "a t null null null", "a r {id:1} null {id:1}")
	r.start(renamedSetting + "=public.b")
	r.expect(r.take(2), "b r {id:2} null {id:2}", "b r {id:3} null {id:3}")
}
