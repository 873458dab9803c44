//go:build integration

package capture

func testRevokedSelect(r *rig) {
	r.exec(`CREATE USER audited REPLICATION; CREATE SCHEMA s; CREATE TYPE s.mood AS ENUM ('ok');
		CREATE TABLE s.a (id int PRIMARY KEY, m s.mood DEFAULT 'ok'); INSERT INTO s.a VALUES (1);
		GRANT USAGE ON SCHEMA s TO audited; GRANT SELECT ON s.a TO audited; CREATE PUBLICATION given FOR ALL TABLES`)
	r.start("database.user=audited", "publication.name=given")
	r.take(1)
	r.exec(`REVOKE SELECT ON s.a FROM audited; REVOKE USAGE ON SCHEMA s FROM audited; CREATE TABLE closed (id int PRIMARY KEY);
		CREATE TABLE b (id int PRIMARY KEY); GRANT SELECT ON b TO audited; INSERT INTO b VALUES (1)`)
	r.expect(r.take(1), "b r {id:1} null {id:1}")
	r.contains(r.detail("not captured"), "public.closed (the user lacks SELECT")
	r.exec("INSERT INTO s.a VALUES (2)")
	r.expect(r.take(1), "shop.s.a c {id:2} null {id:2,m:ok}")
	r.stop()
	r.exec("INSERT INTO s.a VALUES (3)")
	r.contains(r.open(), "public.closed: it cannot be captured")
	r.start("table.exclude.list=public.closed")
	r.expect(r.take(1), "shop.s.a c {id:3} null {id:3,m:ok}")
}
