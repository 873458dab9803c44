//go:build integration

package capture

import (
	"fmt"
	"testing"

	"github.com/troupe-broker/troupe/tests/servers"
)

const routesOutbox, outboxRouter = "transforms=o", "transforms.o.type=io.debezium.transforms.outbox.EventRouter"

func (r *rig) identityOf(table string) string {
	return r.value("SELECT relreplident FROM pg_class WHERE oid = '" + table + "'::regclass")
}

func (r *rig) publishedTables() string {
	return r.value(`SELECT string_agg(pubname || ' ' || relname, ', ' ORDER BY relname) FROM pg_publication_rel
		JOIN pg_publication p ON p.oid = prpubid JOIN pg_class c ON c.oid = prrelid`)
}

func testKeylessTableGetsFull(r *rig) {
	r.exec("CREATE TABLE a AS SELECT 1 AS n; CREATE TABLE asked (n int); CREATE TABLE d (id int PRIMARY KEY DEFERRABLE)")
	r.startDebezium(autosetSetting + "=public.asked:DEFAULT")
	r.expectOnly("a r null null {n:1}")
	r.equal(r.identityOf("a")+r.identityOf("asked")+r.identityOf("d"), "fdf")
	r.exec("UPDATE a SET n = 2", "DELETE FROM a")
	r.expectOnly("a u null {n:1} {n:2}", "a d null {n:2} null")

	r.whileStopped("CREATE TABLE b AS SELECT 1 AS n", "UPDATE b SET n = 2")
	r.expect(r.take(1), "b r null null {n:2}")
	r.exec("ALTER TABLE b ADD PRIMARY KEY (n)")
	r.equal(r.identityOf("b"), "d")
	r.stop()
	r.must(remove(r.Context(), r.task()))
	r.equal(r.identityOf("a")+r.identityOf("d")+r.value("SELECT count(*) FROM pg_publication"), "dd0")
}

func testDroppedKeyStaysWritable(r *rig) {
	r.exec(`CREATE TABLE a (id int PRIMARY KEY); INSERT INTO a VALUES (1), (2);
		CREATE TABLE p (id int PRIMARY KEY) PARTITION BY LIST (id); CREATE TABLE p1 PARTITION OF p DEFAULT;
		INSERT INTO p VALUES (1), (2)`)
	r.start("publish.via.partition.root=true", "tombstones.on.delete=false")
	r.drain()
	r.whileStopped("ALTER TABLE a DROP CONSTRAINT a_pkey; DELETE FROM a WHERE id = 1",
		"ALTER TABLE p DROP CONSTRAINT p_pkey; DELETE FROM p WHERE id = 1; ALTER TABLE p ADD PRIMARY KEY (id)")
	r.expect(r.take(3), "a d null {id:1} null", deleted("p", 1), "p r {id:2} null {id:2}")
	r.await("the identities", func() bool { return r.identityOf("a")+r.identityOf("p")+r.identityOf("p1") == "fdd" })
	r.stop()
	r.must(remove(r.Context(), r.task()))
	r.equal(r.identityOf("a"), "d")
}

func testWithoutTrigger(r *rig) {
	r.exec(`CREATE USER owner REPLICATION; GRANT CREATE ON DATABASE untriggered TO owner;
		CREATE TABLE a (id int PRIMARY KEY); ALTER TABLE a OWNER TO owner`)
	r.settings = append(r.settings, "database.user=owner")
	const refusal = "public.a: the user may not create event triggers"
	r.contains(check(r.Context(), r.task()), refusal)
	r.contains(r.open(), refusal)
	r.equal(r.value("SELECT count(*) FROM pg_publication"), "0")
	r.must(check(r.Context(), r.task("accept.loss=public.a")))
	r.exec("ALTER TABLE a REPLICA IDENTITY FULL")
	r.start()
	r.drain()

	r.whileStopped("ALTER TABLE a REPLICA IDENTITY DEFAULT") // a connector that has run goes on
	r.contains(r.detail("unprotected migrations"), "public.a")
	r.exec("ALTER TABLE a DROP CONSTRAINT a_pkey")
	r.await("the identity", func() bool { return r.identityOf("a") == "f" })
	r.exec("DELETE FROM a")
}

func testOutboxPublishesOnlyInserts(r *rig) {
	r.exec("CREATE USER app REPLICATION; GRANT CREATE ON DATABASE outbox TO app")
	r.settings = append(r.settings, "database.user=app", "table.include.list=public.outbox.*",
		routesOutbox, outboxRouter)
	r.contains(check(r.Context(), r.task()), "the outbox does not exist")
	r.must(check(r.Context(), r.task("database.user=postgres")))
	r.exec(`CREATE TABLE outbox (id int PRIMARY KEY) PARTITION BY LIST (id);
		CREATE TABLE outbox1 PARTITION OF outbox DEFAULT;
		ALTER TABLE outbox OWNER TO app; ALTER TABLE outbox1 OWNER TO app`)
	r.contains(check(r.Context(), r.task()), "public.outbox: a new partition of the outbox")
	r.start("publish.via.partition.root=true")
	r.drain()
	r.whileStopped("ALTER TABLE outbox DROP CONSTRAINT outbox_pkey", "INSERT INTO outbox VALUES (1); DELETE FROM outbox",
		"INSERT INTO outbox VALUES (2)", "ALTER TABLE outbox ADD n int DEFAULT 7")
	r.expectOnly("outbox c null null {id:1}", "outbox c null null {id:2}")
	r.equal(r.publishedTables()+r.identityOf("outbox"), "dbz_publication_inserts outboxd")
}

func testOutboxBesideOtherTables(r *rig) {
	r.exec("CREATE TABLE a"+keyed+"; CREATE TABLE outbox"+keyed, "INSERT INTO a VALUES (1); INSERT INTO outbox VALUES (1)")
	r.start()
	r.drain()
	r.start(routesOutbox, outboxRouter, "transforms.o.predicate=p", "predicates.p.type=TopicNameMatches",
		"predicates.p.pattern=shop.public.outbox")
	r.expectOnly()
	r.equal(r.publishedTables(), "dbz_publication a, dbz_publication_inserts outbox")
	r.whileStopped("ALTER PUBLICATION dbz_publication SET (publish_via_partition_root)",
		"ALTER PUBLICATION dbz_publication_inserts SET (publish_via_partition_root)")
	r.expect(append(r.take(1), r.drain()...), "a r {id:1} null {id:1}")
	r.contains(r.detail("missing changes"), "public.outbox (only if the publication")
	r.start("predicates.p.type=HasHeaderKey") // which does not show the outbox
	r.equal(r.publishedTables(), "dbz_publication a, dbz_publication outbox")
}

func testUncapturedTablesAreRefused(r *rig) {
	r.beDebezium()
	r.exec(`CREATE USER stranger REPLICATION; GRANT CREATE ON DATABASE refused TO stranger;
		CREATE UNLOGGED TABLE fleeting (id int PRIMARY KEY); CREATE TABLE closed (id int PRIMARY KEY);
		CREATE TABLE p (id int) PARTITION BY LIST (id);
		CREATE TABLE listed (id int, n int); CREATE PUBLICATION theirs FOR TABLE listed (id)
			WITH (publish = 'insert')`)
	for table, want := range map[string]string{"fleeting": "it is unlogged", "p": "no usable replica identity"} {
		list := "table.include.list=public.(listed|" + table + ")"
		r.contains(check(r.Context(), r.task(list)), want)
		r.contains(r.open(list), want)
		r.must(check(r.Context(), r.task(list, "accept.loss=public."+table)))
	}
	r.contains(check(r.Context(), r.task("table.include.list=public.clo.*", "database.user=stranger")),
		"the user lacks SELECT")
	r.must(check(r.Context(), r.task("publication.name=theirs")))
}

func testKeylessGapStops(r *rig) {
	r.exec("CREATE TABLE a AS SELECT 1 AS n")
	r.startDebezium()
	r.drain()
	r.stop()
	r.exec("ALTER PUBLICATION dbz_publication DROP TABLE a")
	for range 2 {
		r.start()
		r.contains(r.failure(), "public.a: it must be read again, and without a key")
	}
	r.start("accept.loss=public.a")
	r.expect(r.take(1), "a r null null {n:1}")
	r.drain()

	r.settings = append(r.settings, "accept.loss=")
	r.whileStopped("ALTER TABLE a ADD m int DEFAULT 7; INSERT INTO a VALUES (2)")
	r.contains(r.failure(), "m was added with a default")
	r.expect(r.take(0))
}

// testUpgradeReadsNothing has what release 0.7.0 leaves for a table without a key, and for a
// generated column.
func testUpgradeReadsNothing(r *rig) {
	r.exec(`CREATE TABLE a AS SELECT 1 AS n; CREATE TABLE b (id int PRIMARY KEY, g int GENERATED ALWAYS AS (id) STORED);
		INSERT INTO b VALUES (1)`)
	r.beDebezium()
	r.must(r.open(autosetSetting+"=public.a:DEFAULT", generatedSetting+"=false"))
	r.drain()
	r.stop()
	r.offsets[0].Position["reads_once"] = true
	for _, l := range r.offsets[0].Position["layouts"].(map[string]any) {
		delete(l.(map[string]any), "generated")
	}
	r.start("tombstones.on.delete=false")
	r.exec("DELETE FROM a; INSERT INTO b VALUES (2)")
	r.expectOnly("a d null {n:1} null", "b c {id:2} null {id:2,g:2}")
}

func testTruncates(r *rig) {
	r.exec("CREATE TABLE a" + keyed + "; CREATE TABLE compacted" + keyed)
	r.startDebezium()
	r.drain()
	r.exec("TRUNCATE a")
	r.expectOnly("a t null null null")
	r.exec("TRUNCATE compacted")
	r.contains(r.failure(), "skipped.operations=t")
	r.start("truncate.handling.mode=skip")
	r.expectOnly()
	r.whileStopped("INSERT INTO a VALUES (1)", "ALTER PUBLICATION dbz_publication DROP TABLE a")
	r.expect(r.take(2), created("a", 1), "a r {id:1} null {id:1}")
}

func testNullInAKey(r *rig) {
	r.exec("CREATE TABLE a (n int UNIQUE); ALTER TABLE a REPLICA IDENTITY FULL")
	r.startDebezium()
	r.drain()
	r.exec("INSERT INTO a VALUES (NULL), (NULL)")
	r.contains(r.failure(), "public.a.n: it is NULL in a record's key")
}

func testGapInACompactedTopic(r *rig) {
	r.exec("CREATE TABLE compacted"+keyed+"; INSERT INTO compacted VALUES (1)",
		"CREATE PUBLICATION p FOR TABLE compacted")
	r.startDebezium("publication.name=p")
	r.drain()
	r.exec("ALTER PUBLICATION p DROP TABLE compacted; DELETE FROM compacted; ALTER PUBLICATION p ADD TABLE compacted")
	r.contains(r.failure(), "cannot be truncated since its topic is compacted")
}

func testIntervalWithMonths(r *rig) {
	r.exec(`CREATE TABLE a (id interval PRIMARY KEY, i interval DEFAULT '1 mon', l interval[]);
		INSERT INTO a VALUES ('1 mon', '1 day', '{1 s}')`)
	r.start()
	const row = "{id:2629800000000} null {id:2629800000000,i:86400000000,l:"
	r.expect(r.drain(), "a r "+row+"[1000000]} __troupe.value.id=P1M")
	r.exec("UPDATE a SET l = '{1 mon}'")
	r.contains(r.failure(), "public.a.l: an interval has months")
	r.start("exact.value.headers=false")
	r.expect(r.drain(), "a u "+row+"[2629800000000]} __troupe.value.id=P1M")
	r.exec("UPDATE a SET l = NULL, i = '1 year'")
	r.start("exact.value.headers=true")
	r.contains(fmt.Sprintf("%s", r.drain()[0].Headers), "__troupe.value.i P1Y")
}

// TestGeneratedColumnKeepsWrites has a publication without generated columns, as release 0.7.0
// makes it. The source is stopped, so only the trigger can react.
func TestGeneratedColumnKeepsWrites(t *testing.T) {
	t.Parallel()
	r := newRig(t, servers.StartPostgres18(t), "unpublished")
	r.exec(`CREATE TABLE bare (id int); CREATE TABLE keyed (id int PRIMARY KEY);
		CREATE TABLE p (id int PRIMARY KEY) PARTITION BY LIST (id); CREATE TABLE p1 PARTITION OF p DEFAULT;
		ALTER TABLE p1 REPLICA IDENTITY FULL`)
	r.start(generatedSetting+"=false", "publish.via.partition.root=true")
	r.drain()
	r.stop()
	for _, table := range []string{"bare", "keyed", "p"} {
		r.exec(fmt.Sprintf(`INSERT INTO %s VALUES (1); ALTER TABLE %[1]s ADD g int GENERATED ALWAYS AS (id) STORED;
			UPDATE %[1]s SET id = 2; DELETE FROM %[1]s`, table))
	}
	r.equal(r.publishedTables(), "dbz_publication keyed")
}
