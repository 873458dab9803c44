//go:build integration

package capture

import "fmt"

const keyed, readsOnce = " (id int PRIMARY KEY)", gapsSetting + "=false"

func (r *rig) startDebezium(settings ...string) {
	r.beDebezium()
	r.start(append(settings, "tombstones.on.delete=false")...)
}

// whileStopped runs transactions between two tasks.
func (r *rig) whileStopped(statements ...string) {
	r.Helper()
	r.stop()
	r.exec(statements...)
	r.start()
}

// created is the line of [rig.expect] for an insert.
func created(table string, id int) string {
	return fmt.Sprintf("%s c {id:%d} null {id:%[2]d}", table, id)
}

func deleted(table string, id int) string {
	return fmt.Sprintf("%s d {id:%d} {id:%[2]d} null", table, id)
}

// expectOnly also waits for the end of any snapshot that the task has begun with.
func (r *rig) expectOnly(want ...string) {
	r.Helper()
	r.expect(append(r.drain(), r.drain()...), want...)
}

func testNewTablesFromTheirFirstRow(r *rig) {
	r.exec("CREATE TABLE unlisted AS SELECT 1 AS n; CREATE TABLE days" + keyed + " PARTITION BY LIST (id)")
	r.startDebezium(readsOnce, "table.include.list=.*outbox,public.day_.*,public.whole,public.empty,public.bare")
	r.drain()
	r.whileStopped("CREATE TABLE empty"+keyed, "UPDATE unlisted SET n = 2; INSERT INTO unlisted VALUES (3)",
		"CREATE TABLE bare AS SELECT 1 AS n; UPDATE bare SET n = 2")
	r.expectOnly("bare c null null {n:1}")
	const onlyBare = "public.bare (" + earlyChanges + "): a signal can read the present rows"
	r.equal(fmt.Sprint(r.detail("missing changes")), onlyBare)

	r.exec("CREATE TABLE outbox" + keyed + "; INSERT INTO outbox VALUES (1); DELETE FROM outbox")
	r.expectOnly(created("outbox", 1), deleted("outbox", 1))
	r.equal(fmt.Sprint(r.detail("missing changes")), onlyBare)
	r.whileStopped("DROP TABLE outbox; CREATE TABLE outbox"+keyed+"; INSERT INTO outbox VALUES (2)",
		"ALTER TABLE outbox RENAME TO rotated; CREATE TABLE outbox"+keyed+"; INSERT INTO outbox VALUES (3)",
		"CREATE SCHEMA s; CREATE TABLE s.outbox"+keyed+"; INSERT INTO s.outbox VALUES (4)",
		"CREATE TABLE day_5 PARTITION OF days DEFAULT; INSERT INTO days VALUES (5); DELETE FROM days",
		"CREATE TABLE whole"+keyed+" PARTITION BY LIST (id); CREATE TABLE part PARTITION OF whole DEFAULT",
		"INSERT INTO whole VALUES (6)", "UPDATE bare SET n = 3")
	r.expectOnly(created("outbox", 2), created("outbox", 3), created("shop.s.outbox", 4), created("day_5", 5),
		deleted("day_5", 5), created("whole", 6), "bare u null {n:2} {n:3}")
	r.contains(r.detail("missing changes"), "public.outbox (any updates and deletes")
	r.exec("DELETE FROM whole; INSERT INTO whole VALUES (7); DELETE FROM bare")
	r.expectOnly("whole d {id:6} {id:6} null", created("whole", 7), "bare d null {n:3} null")

	r.whileStopped("DROP PUBLICATION dbz_publication_all", "INSERT INTO outbox VALUES (8)")
	r.expectOnly(created("outbox", 8))
}

func testLateOutboxUnderTheShortName(r *rig) {
	r.exec("CREATE TABLE unlisted" + keyed)
	r.start("table.include.list=.*outbox", "stream.new.tables=true", "publication.all.inserts=true",
		"tombstones.on.delete=false")
	r.drain()
	r.exec("CREATE TABLE outbox" + keyed + "; INSERT INTO outbox VALUES (1); DELETE FROM outbox")
	r.expectOnly(created("outbox", 1), deleted("outbox", 1))
	r.whileStopped("CREATE SCHEMA s; CREATE TABLE s.outbox"+keyed+"; INSERT INTO s.outbox VALUES (2), (3)",
		"DELETE FROM s.outbox WHERE id = 2; INSERT INTO unlisted VALUES (4)")
	// A correction follows the insert of its row.
	r.expectOnly(created("shop.s.outbox", 2), deleted("shop.s.outbox", 2), created("shop.s.outbox", 3))
	r.whileStopped("INSERT INTO outbox VALUES (5)")
	r.expectOnly(created("outbox", 5))
}

func testNewTablesWithoutSuperuser(r *rig) {
	r.exec("CREATE ROLE plain LOGIN REPLICATION; GRANT CREATE ON DATABASE unprivileged TO plain")
	r.startDebezium("database.user=plain")
	r.drain()
	r.whileStopped("CREATE TABLE a"+keyed+"; ALTER TABLE a OWNER TO plain",
		"INSERT INTO a VALUES (1), (2); DELETE FROM a WHERE id = 1")
	r.expectOnly("a r {id:2} null {id:2}")
	r.details.Clear()
	r.start()
	r.contains(r.detail("missing changes"), "public.a (it has joined the capture late")
}

func testNoDataReadsNoTable(r *rig) {
	r.exec("CREATE TABLE old" + keyed + "; INSERT INTO old VALUES (1)")
	r.startDebezium(readsOnce, "snapshot.mode=no_data", "publication.autocreate.mode=filtered",
		"table.include.list=public.a")
	r.drain()
	r.settings = append(r.settings, "table.include.list=public.a,public.old")
	r.whileStopped("CREATE TABLE a" + keyed + "; INSERT INTO a VALUES (1)")
	r.exec("INSERT INTO a VALUES (2); INSERT INTO old VALUES (2)")
	r.expectOnly(created("a", 2), created("old", 2))
	r.contains(r.detail("missing changes"), "public.a (")
	r.contains(r.detail("missing changes"), "public.old (")
}

func testNoTableIsReadTwice(r *rig) {
	r.exec("CREATE TABLE a" + keyed + "; INSERT INTO a VALUES (-1); CREATE PUBLICATION p FOR TABLE a")
	r.startDebezium(readsOnce, "publication.name=p")
	r.expectOnly("a r {id:-1} null {id:-1}")
	for id, change := range []string{
		"ALTER PUBLICATION p SET (publish = 'insert')",
		"ALTER PUBLICATION p DROP TABLE a; ALTER PUBLICATION p ADD TABLE a",
		"DROP PUBLICATION p; CREATE PUBLICATION p FOR TABLE a",
	} {
		delete(r.offsets[0].Position, "missing_changes")
		r.details.Clear()
		r.whileStopped(change, fmt.Sprintf("INSERT INTO a VALUES (%d)", id))
		r.expectOnly(created("a", id))
		r.contains(r.detail("missing changes"), "public.a (only if the publication")
	}
	r.whileStopped("ALTER PUBLICATION p DROP TABLE a")
	r.expectOnly()
	r.exec("ALTER PUBLICATION p ADD TABLE a; INSERT INTO a VALUES (10)")
	r.expectOnly(created("a", 10))
	r.contains(r.detail("missing changes"), "before it returned")
	r.whileStopped("INSERT INTO a VALUES (11); ALTER TABLE a RENAME TO b; INSERT INTO b VALUES (12)")
	r.expectOnly(created("a", 11), created("b", 12))
	r.contains(r.detail("missing changes"), "public.b (its earlier changes are in the topic of public.a)")
}

func testSwappedOutbox(r *rig) {
	r.exec("CREATE TABLE outbox AS SELECT 1 AS id")
	r.startDebezium(routesOutbox, outboxRouter, "table.include.list=public.outbox")
	r.expectOnly("outbox r null null {id:1}")
	r.whileStopped("ALTER TABLE outbox ADD PRIMARY KEY (id)")
	r.expectOnly()
	const fill = "CREATE TABLE next" + keyed + "; INSERT INTO next TABLE outbox"
	const swap = "DROP TABLE outbox; ALTER TABLE next RENAME TO outbox;"
	r.exec(fill)
	r.drain()
	r.exec(swap + "INSERT INTO outbox VALUES (2)")
	r.expectOnly(created("outbox", 2))
	r.whileStopped(fill, swap+"INSERT INTO outbox VALUES (3)")
	r.expectOnly(created("outbox", 3))
	r.contains(r.detail("missing changes"), "under the name public.next")
	r.stop()
	r.must(remove(r.Context(), r.task()))
	r.equal(r.value("SELECT count(*) FROM pg_publication"), "0")
}

func testNewTablesOfAUsersPublication(r *rig) {
	r.exec("CREATE SCHEMA s; CREATE TABLE days"+keyed+" PARTITION BY LIST (id)",
		"CREATE PUBLICATION p FOR TABLE days, TABLES IN SCHEMA s")
	r.startDebezium(readsOnce, "publication.name=p", "publication.autocreate.mode=disabled")
	r.drain()
	r.whileStopped("CREATE TABLE day PARTITION OF days DEFAULT; INSERT INTO days VALUES (1); DELETE FROM days",
		"CREATE TABLE s.a"+keyed+"; INSERT INTO s.a VALUES (2)")
	r.expectOnly(created("day", 1), "day d {id:1} {id:1} null", created("shop.s.a", 2))
	r.equal(fmt.Sprint(r.detail("missing changes")), "<nil>")
	r.whileStopped("CREATE TABLE b"+keyed+"; ALTER PUBLICATION p ADD TABLE b; INSERT INTO b VALUES (3)",
		"CREATE TABLE moved"+keyed+"; INSERT INTO moved VALUES (4); ALTER TABLE moved SET SCHEMA s")
	r.expectOnly(created("b", 3))
	r.contains(r.detail("missing changes"), "s.moved (")
}

func testGapsAreRepaired(r *rig) {
	r.exec("CREATE TABLE a"+keyed+"; INSERT INTO a VALUES (1), (2)", "CREATE PUBLICATION p FOR TABLE a")
	r.startDebezium("publication.name=p")
	r.drain()
	r.whileStopped("ALTER PUBLICATION p DROP TABLE a; DELETE FROM a WHERE id = 2; ALTER PUBLICATION p ADD TABLE a")
	r.expect(r.take(2), "a t null null null", "a r {id:1} null {id:1}")
	r.whileStopped("CREATE TABLE b" + keyed + "; INSERT INTO b VALUES (1); ALTER PUBLICATION p ADD TABLE b; INSERT INTO b VALUES (2)")
	r.expect(r.take(3), created("b", 2), "b r {id:1} null {id:1}", "b r {id:2} null {id:2}")
	r.whileStopped("DROP TABLE a; CREATE TABLE a" + keyed + "; ALTER PUBLICATION p ADD TABLE a; INSERT INTO a VALUES (3)")
	r.expect(r.take(3), created("a", 3), "a t null null null", "a r {id:3} null {id:3}")
	r.settings = append(r.settings, readsOnce)
	r.whileStopped("ALTER PUBLICATION p DROP TABLE a; ALTER PUBLICATION p ADD TABLE a")
	r.expectOnly()
}

func testTableCreatedDuringASnapshot(r *rig) {
	r.exec("CREATE TABLE a" + keyed + "; INSERT INTO a SELECT generate_series(1, 5000)")
	r.startDebezium(readsOnce)
	read := len(r.take(1))
	r.whileStopped("CREATE TABLE outbox"+keyed+"; INSERT INTO outbox VALUES (1); DELETE FROM outbox",
		"ALTER PUBLICATION dbz_publication SET (publish = 'insert, update, delete')")
	rest := r.drain()
	r.expect(rest[:2], created("outbox", 1), deleted("outbox", 1))
	r.equal(fmt.Sprint(read+len(rest)), "5002")
}

func testIncrementalWithoutPrimaryKey(r *rig) {
	r.exec(`CREATE TABLE a (id int); INSERT INTO a VALUES (2), (1), (1), (1); ALTER TABLE a REPLICA IDENTITY FULL;
		CREATE TABLE b AS SELECT 1 AS n, NULL::int AS void, 1 AS secret;
		CREATE TABLE tied AS SELECT 1 AS n FROM generate_series(1, 70000)`)
	r.startWithSignals("message.key.columns=public.a:id", "incremental.snapshot.chunk.size=2",
		"column.exclude.list=public.b.secret")
	for _, s := range [][2]string{{"a", ""}, {"b", "N"}, {"b", "void"}, {"b", "secret"}, {"b", "n, 1"}, {"tied", "n"}} {
		r.signal("execute-snapshot", fmt.Sprintf(`{"data-collections": ["public.%s"], "surrogate-key": %q}`, s[0], s[1]))
	}
	const one = "a r {id:1} null {id:1}"
	r.expect(r.drainSnapshots(), one, one, one, "a r {id:2} null {id:2}", "b r null null {n:1,void:null}")
	for _, cause := range []string{"has NULL in", "masked or excluded", "has no column", "too many rows"} {
		r.contains(r.detail("failed signals"), cause)
	}
}
