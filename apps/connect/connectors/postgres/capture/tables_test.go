//go:build integration

package capture

func testTables(r *rig) {
	r.exec(`CREATE TABLE history (n int); CREATE TABLE private (id int PRIMARY KEY); CREATE UNLOGGED TABLE fleeting (n int);
		CREATE TABLE parts (id int PRIMARY KEY) PARTITION BY RANGE (id); CREATE TABLE parts_low PARTITION OF parts FOR VALUES FROM (0) TO (10);
		CREATE TABLE history_made (id int, n int, m int GENERATED ALWAYS AS (n + 1) STORED, PRIMARY KEY (id, m));
		INSERT INTO history_made VALUES (1, 1), (1, 2); INSERT INTO history VALUES (1); INSERT INTO parts VALUES (1)`)
	r.start("table.include.list=public.hist.*, public.parts, public.new.{1,2}, public.fleeting",
		"accept.loss=public.(fleeting|history_made)")
	r.expect(r.drain(), "history r null null {n:1}", "parts r {id:1} null {id:1}")
	r.equal(r.value("SELECT string_agg(pubname || ' ' || tablename, ', ' ORDER BY tablename) FROM pg_publication_tables"),
		"dbz_publication history, dbz_publication parts")
	r.contains(r.detail("not captured"), "public.fleeting (it is unlogged)")
	r.contains(r.detail("not captured"), "public.history_made (its key has a generated column")

	r.exec("UPDATE history SET n = 2", "INSERT INTO history VALUES (3)", "INSERT INTO private VALUES (1)", "INSERT INTO parts VALUES (2)",
		"CREATE TABLE new1 (id int); INSERT INTO new1 VALUES (1)")
	r.expect(r.take(4), "history u null {n:1} {n:2}", "history c null null {n:3}",
		"parts c {id:2} null {id:2}", "new1 r null null {id:1}")
	r.exec("ALTER TABLE new1 ADD PRIMARY KEY (id); UPDATE new1 SET id = 1")
	r.expect(r.take(1), "new1 u {id:1} null {id:1}")
	r.exec("UPDATE history SET n = 4 WHERE n = 3", "INSERT INTO new1 VALUES (3)", "DROP TABLE new1")
	r.expect(r.drain(), "history u null {n:3} {n:4}", "new1 c {id:3} null {id:3}")

	r.start("table.include.list=public.parts.*")
	r.expect(r.take(2), "parts_low r {id:1} null {id:1}", "parts_low r {id:2} null {id:2}")
}

// testForeignPublication uses publications that the connector has not made, and leaves them alone.
func testForeignPublication(r *rig) {
	r.exec(`CREATE TABLE items (id int PRIMARY KEY, secret text); INSERT INTO items VALUES (1, 's'), (2, 's');
		CREATE PUBLICATION dbz_publication FOR ALL TABLES; CREATE PUBLICATION part FOR TABLE items (id) WHERE (id > 1)`)
	r.start("publication.name=part")
	r.expect(r.drain(), "items r {id:2} null {id:2}")
	r.stop()
	r.must(remove(r.Context(), r.task()))
	r.equal(r.value("SELECT count(*) FROM pg_publication"), "2")

	r.offsets = nil
	r.start("publication.name=dbz_publication", "snapshot.mode=no_data")
	r.drain()
	r.exec("CREATE UNLOGGED TABLE late (id int PRIMARY KEY); INSERT INTO late VALUES (1); ALTER TABLE late SET LOGGED; INSERT INTO late VALUES (2)")
	r.expect(r.take(2), "late r {id:1} null {id:1}", "late r {id:2} null {id:2}")

	other := r.task()
	other.Name = "other"
	r.await("the stream", func() bool {
		return r.value("SELECT active FROM pg_replication_slots WHERE slot_name = 'foreign'") == "true"
	})
	r.contains(check(r.Context(), other), "slot.name: the slot foreign is in use by process")
}

func testCheck(r *rig) {
	r.exec("CREATE TABLE history (n int); CREATE TABLE items (id int PRIMARY KEY, n int); CREATE USER reader")
	r.must(check(r.Context(), r.task()))
	r.must(check(r.Context(), r.task("table.include.list=public.history", "skipped.operations=u,d")))
	for setting, want := range map[string]string{
		"table.include.list=items":             "table.include.list: the database has none of these tables",
		"table.exclude.list=(":                 `table.exclude.list: "(" is no regular expression`,
		"message.key.columns=public.items:n":   "the replica identity of public.items lacks a part of the key n",
		"message.key.columns=public.items:x":   "message.key.columns: public.items has no column x",
		"publication.autocreate.mode=disabled": "publication.name: there is no publication dbz_publication",
		"column.exclude.list=items.n":          "write SCHEMA.TABLE.COLUMN",
		"slot.name=No":                         "slot.name: 1 to 63",
		"topic.prefix=":                        "topic.prefix: 1 to 120",
		"database.dbname=absent":               "database.dbname: PostgreSQL refuses",
		"database.user=reader":                 "database.user: PostgreSQL refuses the connection",
		"database.sslmode=require":             "database.sslmode: the server offers no TLS",
		"database.sslrootcert=ca.pem":          "database.sslrootcert: ca.pem is outside the directories",
	} {
		r.contains(check(r.Context(), r.task(setting)), want)
	}
	r.equal(r.value("SELECT count(*) FROM pg_publication"), "0")
	r.exec(`CREATE TABLE "заказы" (id int PRIMARY KEY); CREATE TABLE "товары" (id int PRIMARY KEY)`)
	r.contains(check(r.Context(), r.task()), "public.заказы and public.товары would share a topic")
	const delimiter = "topic.delimiter=_"
	r.exec(`DROP TABLE "заказы"; CREATE SCHEMA public_a; CREATE TABLE public_a.b (id int PRIMARY KEY);
		CREATE TABLE a_b (id int PRIMARY KEY)`)
	r.contains(check(r.Context(), r.task(delimiter)), "would share a topic")
	r.must(check(r.Context(), r.task(delimiter, "accept.loss=public.a_b")))
}
