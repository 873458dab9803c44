//go:build integration

package capture

func testIndirectStatements(r *rig) {
	const function = " RETURNS int DETERMINISTIC BEGIN "
	r.exec(plainTable, "CREATE TABLE b (id int)", "CREATE TABLE c (id int)",
		"CREATE PROCEDURE p(n int) BEGIN SET @x = 'it\\'s'; INSERT INTO a VALUES (n); END",
		"CREATE TRIGGER g AFTER INSERT ON b FOR EACH ROW CALL p(NEW.id)",
		"CREATE FUNCTION f(n int)"+function+"INSERT INTO b VALUES (n); RETURN n; END",
		"CREATE FUNCTION harmless()"+function+"INSERT INTO c SELECT id FROM a FOR UPDATE; RETURN 1; END",
		"CREATE VIEW v AS SELECT x.id FROM a x", "CREATE VIEW w AS SELECT id FROM v",
		"CREATE VIEW other AS SELECT id AS a FROM c")
	logged := func(statement string) { r.exec("SET binlog_format = STATEMENT", statement, "SET binlog_format = ROW") }
	for _, statement := range []string{"INSERT INTO b VALUES (1)", "UPDATE w SET id = 2", "SELECT f(3)",
		"INSERT INTO c VALUES (F(4))"} {
		r.streaming("table.include.list=DB.a")
		logged(statement)
		r.contains(r.failure(), "indirect.a cannot be decoded: through a trigger")
		r.streaming("table.include.list=DB.none")
	}
	r.stop()
	clear(r.offsets)
	r.streaming("table.include.list=DB.a")
	logged("SELECT harmless()")
	logged("INSERT INTO other SELECT id FROM w")
	r.expect(r.drain())
	r.contains(r.detail("changes without events"), "a session logged statements")
	r.exec("CREATE TRIGGER later AFTER DELETE ON c FOR EACH ROW DELETE FROM a")
	logged("DELETE FROM c")
	r.contains(r.failure(), "through a trigger")

	r.stop()
	clear(r.offsets)
	r.exec("DROP TRIGGER later", "CREATE USER viewer@'127.0.0.1'",
		"GRANT SELECT, RELOAD, LOCK TABLES, REPLICATION SLAVE, REPLICATION CLIENT ON *.* TO viewer@'127.0.0.1'")
	r.streaming("database.user=viewer")
	logged("INSERT INTO other VALUES (1)")
	r.contains(r.failure(), "SHOW VIEW")
	r.exec("GRANT SHOW VIEW ON *.* TO viewer@'127.0.0.1'")
	r.streaming()
}

func testConvertedValues(r *rig) {
	r.exec("CREATE TABLE a (id int PRIMARY KEY, d decimal(6, 3), n int, g int AS (id + 1) STORED)",
		"INSERT INTO a (id, d) VALUES (1, 1.256)")
	r.streaming("decimal.handling.mode=string")
	r.exec("ALTER TABLE a MODIFY d decimal(9, 3) NOT NULL, MODIFY n bigint")
	r.expect(r.drain())
	r.exec("ALTER TABLE a CHANGE d e decimal(6, 2)")
	r.expect(r.drain(), "a r {id:1} null {id:1,e:1.26,n:null,g:2}")
	r.exec("SET sql_mode = ''", "ALTER TABLE a MODIFY n bigint NOT NULL")
	r.expect(r.drain(), "a r {id:1} null {id:1,e:1.26,n:0,g:2}")
	r.exec("ALTER TABLE a MODIFY g int AS (id + 2) STORED")
	r.expect(r.drain(), "a r {id:1} null {id:1,e:1.26,n:0,g:3}")
	r.exec("ALTER TABLE a DROP g, DROP n, ADD n bigint")
	r.expect(r.drain(), "a r {id:1} null {id:1,e:1.26,n:null}")
	r.exec("CREATE TABLE _a_gho LIKE a", "ALTER TABLE _a_gho MODIFY e decimal(6, 1)",
		"INSERT INTO _a_gho SELECT * FROM a", "RENAME TABLE a TO _a_del, _a_gho TO a")
	r.expect(r.drain(), "a r {id:1} null {id:1,e:1.3,n:null}")
	r.start("snapshot.altered.tables=false")
	r.exec("ALTER TABLE a MODIFY e int")
	r.expect(r.drain())
	r.contains(r.detail("changes without events"), "(values of e may have been converted)")
}

func testMovedRows(r *rig) {
	r.exec(plainTable+" PARTITION BY RANGE (id) (PARTITION p VALUES LESS THAN (5), PARTITION q VALUES LESS THAN (9))",
		"CREATE TABLE b (id int PRIMARY KEY)", "INSERT INTO a VALUES (1), (6)", "INSERT INTO b VALUES (2)")
	r.streaming("table.include.list=DB.a")
	r.exec("ALTER TABLE a DROP PARTITION q")
	r.expect(r.drain(), truncated, "a r {id:1} null {id:1}")
	r.contains(r.detail("changes without events"), "a partition")
	r.exec("ALTER TABLE a EXCHANGE PARTITION p WITH TABLE b")
	r.expect(r.drain(), truncated, "a r {id:2} null {id:2}")
	r.exec("RENAME TABLE a TO c, b TO a")
	r.expect(r.drain(), truncated, "a r {id:1} null {id:1}")
	if r.server.IsMariaDB {
		r.exec("ALTER IGNORE TABLE a ADD UNIQUE (id)")
		r.expect(r.drain(), truncated, "a r {id:1} null {id:1}")
		r.exec("CREATE OR REPLACE TABLE a (id int PRIMARY KEY)")
		r.expect(r.drain(), truncated)
	}
}
