//go:build integration

package capture

import (
	"fmt"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/apps/connect/tables/tablestatus"
	"github.com/troupe-broker/troupe/tests/servers"
)

// testSyncLargeTables is S3, with writes and crashes during the readings.
func testSyncLargeTables(r *syncRig) {
	r.exec(plainTable, `CREATE TABLE big (id int, k text, n int, PRIMARY KEY (k, id)); SET lock_timeout = '20s';
		INSERT INTO big SELECT i, i % 7 FROM generate_series(1, 40000) i; CREATE TABLE log AS SELECT id FROM big`)
	r.start()
	r.awaitPhase("t", tablestatus.Reading)
	r.awaitPhase("log", tablestatus.Reading)
	locker := r.server.Connect(r.T, "large")
	_, err := locker.Exec(r.Context(), "SET lock_timeout = '20s'; BEGIN; LOCK log; ALTER TABLE big ADD c int DEFAULT 1")
	r.must(err)
	r.exec("UPDATE t SET a = 'n'")
	r.awaitRows("t", "TABLE t")
	r.equal(string(r.copyOf("big").marker.Phase), "reading")
	_, err = locker.Exec(r.Context(), "COMMIT")
	r.must(err)
	r.exec("UPDATE big SET n = 0 WHERE k = '1'; INSERT INTO log SELECT generate_series(1, 5000)")
	for i := range 60 {
		r.exec(fmt.Sprintf(`UPDATE big SET k = '0' WHERE (k, id) = ('6', %d + 6); INSERT INTO log VALUES (1);
			DELETE FROM big WHERE (k, id) = ('3', %[1]d + 3)`, 490*i))
		r.step()
		if i%12 == 4 {
			r.start()
		}
	}
	r.awaitEqual()
	r.expectReadings("big", 1)
}

// testSyncBusyKeyless updates a table without a key before each batch.
func testSyncBusyKeyless(r *syncRig) {
	r.exec("CREATE TABLE t AS SELECT generate_series(1, 9000) AS id, 0 AS n")
	r.start()
	r.until(func() string {
		r.exec("UPDATE t SET n = n + 1 WHERE id = 1")
		if r.copyOf("t").endedRows == 9000 {
			return ""
		}
		return "the end of a reading"
	})
	r.awaitEqual()
}

// testSyncOpenWriter has a transaction that writes before its table is published.
func testSyncOpenWriter(r *syncRig) {
	r.exec(plainTable, "CREATE TABLE u (n int); ALTER TABLE u REPLICA IDENTITY FULL")
	r.start("table.exclude.list=public.u")
	r.awaitRows("t", "TABLE t")
	r.exec("BEGIN; INSERT INTO u VALUES (1)")
	r.start("table.exclude.list=")
	r.until(func() string {
		if r.detail("not published") == "" {
			return "a report on the lock"
		}
		return ""
	})
	r.contains(r.detail("not published"), "public.u")
	r.exec("COMMIT")
	r.awaitEqual()
}

// testSyncSecrets is S6. The replay fails on any secret.
func testSyncSecrets(r *syncRig) {
	r.exec("CREATE TABLE t (id int PRIMARY KEY, ssn text, mail text); INSERT INTO t VALUES (1, 'SECRET', 'SECRET')")
	r.start("column.exclude.list=public.t.ssn", "column.mask.with.1.chars=public.t.mail")
	const masked = "SELECT id, '*' AS mail FROM t"
	r.awaitRows("t", masked)
	r.exec("CREATE TABLE work (LIKE t INCLUDING ALL); INSERT INTO work TABLE t")
	r.contains(r.awaitPhase("work", tablestatus.Stopped), "public.work.ssn may be a copy of public.t.ssn")
	r.exec("ALTER TABLE t RENAME TO old; ALTER TABLE work RENAME TO t; UPDATE t SET id = 2")
	r.awaitRows("t", masked)
	r.awaitRows("old", "SELECT id, '*' AS mail FROM old")
	r.exec("ALTER TABLE t ADD ssn_new text; UPDATE t SET ssn_new = ssn")
	r.awaitPhase("t", tablestatus.Stopped)
	r.exec("ALTER TABLE t DROP ssn; ALTER TABLE t RENAME ssn_new TO ssn")
	r.awaitRows("t", masked)
	r.stop()
	r.exec("ALTER TABLE t RENAME ssn TO tax; ALTER TABLE t RENAME mail TO post; UPDATE t SET id = 3",
		"ALTER TABLE old ADD other text; UPDATE old SET other = ssn; ALTER TABLE old DROP ssn",
		"CREATE TABLE shops AS SELECT 'open' AS mail")
	r.start()
	r.awaitRows("t", "SELECT id, '*' AS post FROM t")
	r.awaitPhase("old", tablestatus.Stopped)
	r.awaitPhase("shops", tablestatus.Stopped)
	r.start(allowedSetting+"=public.shops.mail", "column.mask.with.1.chars=", "column.mask.with.2.chars=public.t.mail")
	r.awaitRows("shops", "TABLE shops")
	r.awaitRows("t", "SELECT id, '**' AS post FROM t")
}

// testSyncDroppedTable is S7.
func testSyncDroppedTable(r *syncRig) {
	r.exec(plainTable, "CREATE TABLE u AS TABLE t; CREATE TABLE troupe_sync_state (n int); CREATE TABLE bare ()")
	r.must(check(r.Context(), r.task()))
	r.start("column.exclude.list=public.u.a")
	r.awaitRows("t", "TABLE t")
	r.awaitRows("u", "SELECT id, b FROM u")
	r.exec("DROP TABLE t")
	r.awaitPhase("t", tablestatus.Dropped)
	r.contains(r.detail("sync public.t"), "dropped")
	r.equal(fmt.Sprint(len(r.copyOf("t").rows), len(r.copies)), "3 2")
	r.start("column.exclude.list=")
	r.awaitRows("u", "TABLE u")
	r.start("table.exclude.list=public.u")
	r.awaitPhase("u", tablestatus.Dropped)
	r.exec("DELETE FROM u WHERE id = 1")
	r.catchUp()
	r.start("table.exclude.list=")
	r.awaitRows("u", "TABLE u")
}

func testSyncGaps(r *syncRig) {
	r.exec(plainTable)
	r.start()
	r.awaitEqual()
	name, write := r.value("SELECT pubname FROM pg_publication WHERE pubinsert"), "; UPDATE t SET id = id + 10;"
	alter := "ALTER PUBLICATION " + name
	for _, gap := range []string{"DROP PUBLICATION " + name + write, alter + " SET (publish = 'insert')" + write,
		alter + " DROP TABLE t" + write + alter + " ADD TABLE t"} {
		r.exec(gap)
		r.awaitEqual()
	}
	r.stop()
	r.must(visit(r.Context(), r.task(), func(d *database) error { return d.endEarlierSessions(r.Context()) }))
	r.exec("SELECT pg_drop_replication_slot('gaps')" + write)
	r.start()
	r.awaitEqual()
}

func testSyncSwitched(r *syncRig) {
	r.exec(plainTable, "UPDATE t SET a = 'SECRET'")
	for i, name := range []string{"a", "c0"} {
		r.start("table.sync=false", "column.exclude.list=public.t.a")
		r.exec("UPDATE t SET id = id + 10")
		r.catchUp()
		r.exec(fmt.Sprintf("ALTER TABLE t RENAME %s TO c%d", name, i))
		r.start("table.sync=true")
		r.awaitRows("t", "SELECT id, b FROM t")
	}
	r.equal(r.value("SELECT count(*) FROM pg_publication WHERE pubinsert"), "1")
	for _, o := range r.offsets {
		r.must(checkOffset(o))
	}
}

func testSyncRefusals(r *syncRig) {
	r.exec(plainTable, `CREATE USER syncer REPLICATION; CREATE UNLOGGED TABLE u (n int); CREATE TABLE v (n regclass);
		ALTER TABLE u OWNER TO syncer; ALTER TABLE v OWNER TO syncer`)
	err := check(r.Context(), r.task("database.user=syncer"))
	remedies := []string{`GRANT CREATE ON DATABASE "refusals" TO "syncer"`, `ALTER TABLE "public"."t" OWNER TO "syncer"`,
		`ALTER TABLE "public"."u" SET LOGGED`}
	for _, want := range append(remedies, "public.v cannot be synced: n has the type regclass") {
		r.contains(err, want)
	}
	r.contains(check(r.Context(), r.task("logical.messages=true")), "cannot be combined with table.sync")
	r.exec("SELECT pg_create_logical_replication_slot('idle', 'pgoutput')")
	r.start("slot.name=idle")
	for _, err := range []error{r.failure(), check(r.Context(), r.task()), remove(r.Context(), r.task())} {
		r.contains(err, "the slot idle may belong to another program")
	}
	r.exec("SELECT pg_drop_replication_slot('idle')")
	r.equal(r.value("SELECT count(*) FROM pg_publication"), "0")
	r.exec(append(remedies, "DROP TABLE v")...)
	r.must(check(r.Context(), r.task("database.user=syncer")))
	r.start("database.user=syncer")
	r.awaitEqual()
	r.exec("ALTER TABLE t ENABLE ROW LEVEL SECURITY, FORCE ROW LEVEL SECURITY")
	r.contains(r.awaitPhase("t", tablestatus.Stopped), "BYPASSRLS")
	r.exec("DELETE FROM t WHERE id = 1; INSERT INTO u VALUES (1)")
	r.awaitRows("u", "TABLE u")
	r.must(check(r.Context(), r.restartedTask()))
	r.exec("ALTER ROLE syncer BYPASSRLS")
	r.awaitEqual()
}

// testSyncRemove has two syncs of the same tables, of which the last restores the identities.
func testSyncRemove(r *syncRig) {
	r.exec(plainTable, `CREATE TABLE u (n int NOT NULL UNIQUE); ALTER TABLE u REPLICA IDENTITY USING INDEX u_n_key;
		CREATE TABLE v (n int); ALTER TABLE v REPLICA IDENTITY FULL; CREATE TABLE w (n int);
		CREATE TABLE x (n int PRIMARY KEY); ALTER TABLE x REPLICA IDENTITY NOTHING`)
	for _, name := range []string{"remove", "remove_too"} {
		r.offsets = nil
		clear(r.copies)
		r.start("slot.name=" + name)
		r.awaitEqual()
	}
	r.stop()
	r.must(remove(r.Context(), r.task("slot.name=remove")))
	r.equal(r.identities(), "difff")
	r.must(remove(r.Context(), r.task()))
	r.equal(r.identities(), "difdn")
	r.equal(r.value("SELECT count(*) FROM pg_event_trigger"), "0")
	r.equal(r.value("SELECT count(*) FROM pg_namespace WHERE nspname ~ 'troupe'"), "0")
	r.equal(r.value("SELECT count(*) FROM pg_replication_slots WHERE database = 'remove'"), "0")
	r.equal(r.value("SELECT count(*) FROM pg_publication"), "0")
}

// TestSyncAfterLostLog restores a server whose log then passes the offset, and invalidates a slot.
func TestSyncAfterLostLog(t *testing.T) {
	t.Parallel()
	server := servers.StartPostgres(t, "autovacuum=off", "max_slot_wal_keep_size=32MB")
	r := newSyncRig(t, server, "restored")
	r.exec(plainTable)
	r.start()
	r.awaitEqual()
	r.stop()
	restore := server.Backup()
	r.db = server.Connect(t, "restored")
	r.exec("DELETE FROM t WHERE id = 1")
	r.start()
	r.awaitEqual()
	r.stop()
	restore()
	r.db = server.Connect(t, "restored")
	r.exec("SELECT pg_logical_emit_message(true, '', repeat('x', 500000))")
	r.start()
	r.awaitEqual()
	r.stop()
	for i := 0; i < 50 && r.value("SELECT wal_status FROM pg_replication_slots") != "lost"; i++ {
		r.exec("UPDATE t SET id = id + 10", "SELECT pg_switch_wal()", "CHECKPOINT")
	}
	r.start()
	r.awaitEqual()
	r.expectReadings("t", 3)
}

// TestSyncWithUnvalidatedConstraints has rows that violate the constraints of their unique columns.
func TestSyncWithUnvalidatedConstraints(t *testing.T) {
	t.Parallel()
	r := newSyncRig(t, servers.StartPostgres18(t, "autovacuum=off"), "unvalidated")
	r.exec(`CREATE TABLE t (n int UNIQUE);
		INSERT INTO t SELECT generate_series(1, 1000) UNION ALL VALUES (NULL::int), (NULL);
		ALTER TABLE t ADD CONSTRAINT has_n NOT NULL n NOT VALID`,
		`CREATE DOMAIN d AS int; CREATE TYPE e AS ENUM ('x'); CREATE DOMAIN de AS e;
		CREATE TABLE u (id d, kind de, a text, PRIMARY KEY (id, kind));
		INSERT INTO u SELECT generate_series(1, 300), 'x';
		ALTER TABLE u ALTER a SET STORAGE EXTERNAL, ADD n int; UPDATE u SET a = repeat('a', 4000) WHERE id = 1;
		ALTER DOMAIN d ADD CHECK (VALUE > 1000) NOT VALID`)
	r.start()
	r.awaitEqual()
	r.exec("UPDATE u SET n = 1 WHERE id = 1")
	r.awaitEqual()
	r.expectReadings("u", 1)
}

func testSyncNamesInheritedRows(r *syncRig) {
	r.exec(partedTable, "CREATE TABLE u (id int PRIMARY KEY); CREATE TABLE heir () INHERITS (u)",
		"INSERT INTO heir VALUES (1)")
	r.start()
	r.awaitRows("u", "TABLE ONLY u")
	r.awaitRows("heir", "TABLE heir")
	parents, _, _ := strings.Cut(fmt.Sprint(r.detail(tablestatus.InheritedRows)), ": the copy lacks")
	r.equal(parents, "public.u")
	r.exec("ALTER TABLE heir NO INHERIT u")
	r.awaitText("", func() string { return fmt.Sprint(r.detail(tablestatus.InheritedRows)) })
}
