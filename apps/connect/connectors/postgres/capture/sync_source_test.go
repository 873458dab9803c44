//go:build integration

package capture

import (
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/apps/connect/tables/tablestatus"
	"github.com/troupe-broker/troupe/tests/servers"
)

// identities returns relreplident of the tables whose names have one letter.
func (r *syncRig) identities() string {
	return r.value("SELECT string_agg(relreplident::text, '' ORDER BY relname) FROM pg_class WHERE length(relname) = 1")
}

func (r *syncRig) awaitText(want string, read func() string) {
	r.Helper()
	r.until(func() string {
		if got := read(); got != want {
			return got + " instead of " + want
		}
		return ""
	})
}

func (r *syncRig) awaitValue(query, want string) {
	r.Helper()
	r.awaitText(want, func() string { return r.value(query) })
}

// setFull leaves the tables of a stopped sync as release 0.6.0 has. formers has their identities.
func (r *syncRig) setFull(formers map[string]string) {
	r.Helper()
	entries := ledger{}
	oidOf := func(name string) uint32 {
		oid, err := strconv.ParseUint(r.value("'"+name+"'::regclass::oid"), 10, 32)
		r.must(err)
		return uint32(oid)
	}
	for table, index := range formers {
		r.exec("ALTER TABLE " + table + " REPLICA IDENTITY FULL")
		entries[oidOf(table)] = formerIdentity{Kind: "d"}
		if index != "" {
			entries[oidOf(table)] = formerIdentity{Kind: "i", Index: oidOf(index)}
		}
	}
	r.must(visit(r.Context(), r.task(), func(d *database) error {
		l, err := d.readLedgers(r.Context())
		r.must(err)
		r.must(d.dropTrigger(r.Context()))
		return d.writeLedger(r.Context(), l.own, entries)
	}))
}

// testSyncBesidePublications is S10 and S11.
func testSyncBesidePublications(r *syncRig) {
	r.exec(plainTable, toastedColumn, "CREATE TABLE u (LIKE t INCLUDING ALL); INSERT INTO u TABLE t",
		"CREATE TABLE v (n int, m int); INSERT INTO v VALUES (1, 1)",
		"CREATE PUBLICATION earlier FOR TABLE t (id, a) WHERE (id > 1), v (n)")
	r.start()
	r.awaitEqual()
	r.equal(r.identities(), "ddf")
	r.stop()
	r.exec("CREATE PUBLICATION later FOR TABLE u (id)", "UPDATE t SET a = 'n'; UPDATE u SET a = 'n'",
		"DELETE FROM t WHERE id = 1; DELETE FROM u WHERE id = 2; INSERT INTO v VALUES (2, 2)")
	r.start()
	r.awaitEqual()
	r.expectReadings("t", 1)
	r.equal(fmt.Sprint(r.detail(tablestatus.UnprotectedMigrations)), "")
	r.contains(r.detail(tablestatus.UnlimitedWAL), "set max_slot_wal_keep_size")
}

// testSyncOfASubscriber is S10 for a table that finds the rows of its subscription by an index.
func testSyncOfASubscriber(r *syncRig) {
	const table = plainTable + indexIdentity
	origin := r.server.CreateDatabase(r.T, "origin")
	write := func(statements string) {
		_, err := origin.Exec(r.Context(), statements)
		r.must(err)
	}
	write(table + "CREATE PUBLICATION rows FOR TABLE t")
	write("SELECT pg_create_logical_replication_slot('origin', 'pgoutput')")
	r.exec(table, "CREATE SUBSCRIPTION origin CONNECTION '"+r.server.URL("origin")+"' PUBLICATION rows "+
		"WITH (create_slot = false, copy_data = false)")
	r.start()
	r.awaitEqual()
	write("UPDATE t SET b = 'n'; DELETE FROM t WHERE id = 1")
	r.awaitValue("SELECT string_agg(b, '') FROM t", "nn")
	r.awaitEqual()
}

// testSyncReturnsIdentities is S12. The table v needs FULL for a row filter, and w has no key.
func testSyncReturnsIdentities(r *syncRig) {
	r.exec(plainTable, toastedColumn, `CREATE TABLE u (id int PRIMARY KEY, n int NOT NULL UNIQUE);
		CREATE TABLE v (id int PRIMARY KEY, n int); CREATE TABLE w (n int); CREATE TABLE x (id int PRIMARY KEY);
		INSERT INTO u VALUES (1, 1), (2, 2); INSERT INTO v TABLE u; ALTER TABLE x REPLICA IDENTITY FULL`)
	r.start()
	r.awaitEqual()
	r.stop()
	r.setFull(map[string]string{"t": "", "u": "u_n_key", "v": "", "w": ""})
	r.exec("UPDATE t SET id = -id; UPDATE u SET id = -id", "CREATE PUBLICATION theirs FOR TABLE v WHERE (n > 1), t (id)")
	r.start()
	r.awaitText("difff", r.identities)
	const entries = `SELECT count(*) FROM pg_publication, json_each(obj_description(oid, 'pg_publication')::json)
		WHERE starts_with(pubname, 'troupe_identities_')`
	r.awaitValue(entries, "1")
	r.exec("UPDATE t SET a = 'n'; UPDATE u SET id = 7 WHERE n = 1; DELETE FROM u WHERE n = 2; UPDATE v SET n = 3")
	r.awaitEqual()
	r.expectReadings("t", 1)
	r.exec("ALTER TABLE u REPLICA IDENTITY FULL")
	r.start("table.exclude.list=public.w")
	r.awaitText("dffdf", r.identities)
}

// testSyncsReturnIdentitiesTogether is S12 for two syncs, which are upgraded in either order.
func testSyncsReturnIdentitiesTogether(r *syncRig) {
	r.exec(plainTable)
	other := &syncRig{&rig{T: r.T, server: r.server, db: r.db, settings: append([]string{}, r.settings...)},
		map[string]*replayed{}}
	r.Cleanup(other.stop)
	other.settings = append(other.settings, "slot.name=together_too")
	for _, order := range [][2]*syncRig{{r, other}, {other, r}} {
		for _, s := range order {
			s.start()
			s.awaitEqual()
			s.stop()
		}
		for _, s := range order {
			s.setFull(map[string]string{"t": ""})
		}
		order[0].start()
		for end := time.Now().Add(2 * time.Second); time.Now().Before(end); {
			order[0].step()
		}
		r.equal(r.identities(), "f")
		order[1].start()
		order[0].awaitText("d", r.identities)
		r.stop()
		other.stop()
	}
}

// testSyncKeyAddedWhileStopped has a column list that the sync's FULL would not allow.
func testSyncKeyAddedWhileStopped(r *syncRig) {
	r.exec(keylessTable, "CREATE TABLE u AS TABLE t; ALTER TABLE u REPLICA IDENTITY FULL")
	r.start()
	r.awaitEqual()
	r.stop()
	r.exec("CREATE USER migrator; ALTER TABLE t OWNER TO migrator; GRANT CREATE ON SCHEMA public TO migrator",
		"SET LOCAL ROLE migrator; ALTER TABLE t ADD PRIMARY KEY (b)", "ALTER TABLE u ADD PRIMARY KEY (b)",
		"CREATE PUBLICATION theirs FOR TABLE t (b); UPDATE t SET a = 2")
	r.equal(r.identities(), "df")
	r.exec("SET LOCAL ROLE migrator; ALTER TABLE t REPLICA IDENTITY DEFAULT, DROP a")
	r.exec("DROP PUBLICATION theirs",
		"SET LOCAL ROLE migrator; ALTER TABLE t DROP CONSTRAINT t_pkey; UPDATE t SET b = 0")
	r.start()
	r.awaitEqual()
}

// testSyncSetUnlogged also drops the triggers first, as a tool may that cleans a database.
func testSyncSetUnlogged(r *syncRig) {
	r.exec(plainTable, `CREATE SCHEMA s; CREATE TABLE s.t (n int); CREATE TABLE "U u" (n int)`)
	r.start()
	r.awaitRows("t", "TABLE t")
	r.awaitRows("s.t", "TABLE s.t")
	r.awaitValue("SELECT count(*) FROM pg_publication_rel", "3")
	r.exec("DROP SCHEMA " + r.value("SELECT min(evtname::text) FROM pg_event_trigger") + " CASCADE")
	r.awaitValue("SELECT count(*) FROM pg_event_trigger", "2")
	r.stop()
	r.exec("alter table if exists only PUBLIC.T\nset unlogged; UPDATE t SET a = 'n'", `ALTER TABLE "U u" SET UNLOGGED`,
		`DROP TABLE "U u"; ALTER TABLE t SET LOGGED`)
	r.start()
	r.awaitEqual()
	r.expectReadings("s.t", 1)
}

// testSyncWithoutSuperuser follows the advice that a sync without its event trigger gives.
func testSyncWithoutSuperuser(r *syncRig) {
	r.exec(plainTable, `CREATE USER keeper REPLICATION; GRANT CREATE ON DATABASE owner TO keeper;
		CREATE TABLE u (LIKE t INCLUDING ALL); ALTER TABLE t OWNER TO keeper; ALTER TABLE u OWNER TO keeper`)
	r.start("database.user=keeper")
	r.awaitEqual()
	r.contains(r.detail(tablestatus.UnprotectedMigrations), "FULL before you drop the key of public.t, public.u")
	facts, err := inspect(r.Context(), r.task())
	r.must(err)
	r.contains(facts["while stopped"], "give it REPLICA IDENTITY FULL first")
	r.exec("ALTER TABLE t REPLICA IDENTITY FULL, DROP CONSTRAINT t_pkey; UPDATE t SET id = 1",
		"ALTER TABLE u DROP CONSTRAINT u_pkey")
	r.awaitText("ff", r.identities)
	r.exec("INSERT INTO u TABLE t; DELETE FROM u WHERE a = 'a1'")
	r.awaitEqual()
	r.exec("ALTER PUBLICATION " + r.value("SELECT pubname FROM pg_publication WHERE pubinsert") + " DROP TABLE t; " +
		"ALTER TABLE t SET UNLOGGED; DELETE FROM t WHERE a = 'a2'; ALTER TABLE t SET LOGGED")
	r.awaitEqual()
	r.exec("DELETE FROM t; ALTER TABLE t REPLICA IDENTITY DEFAULT, ADD PRIMARY KEY (id)")
	r.awaitEqual()
	r.stop()
	r.exec("ALTER TABLE t DROP CONSTRAINT t_pkey", "ALTER TABLE t REPLICA IDENTITY FULL; DELETE FROM t")
	r.must(remove(r.Context(), r.task()))
	r.equal(r.identities(), "fd")
}

// testSyncUpgradedWithoutSuperuser has the migration that release 0.6.0 allowed. The table u gets a
// column list, v gets its identity back by hand, and w waits for the trigger.
func testSyncUpgradedWithoutSuperuser(r *syncRig) {
	r.exec(plainTable, `CREATE USER heir REPLICATION; GRANT CREATE ON DATABASE upgraded TO heir;
		ALTER TABLE t OWNER TO heir`)
	for _, name := range []string{"u", "v", "w"} {
		r.exec(fmt.Sprintf("CREATE TABLE %s (LIKE t INCLUDING ALL); ALTER TABLE %[1]s OWNER TO heir", name))
	}
	r.start("database.user=heir")
	r.awaitEqual()
	r.stop()
	r.setFull(map[string]string{"t": "", "u": "", "v": "", "w": ""})
	r.start()
	r.exec("CREATE PUBLICATION theirs FOR TABLE u (id); ALTER TABLE v REPLICA IDENTITY DEFAULT")
	r.awaitText("fddf", r.identities)
	r.awaitText("public.t, public.w", func() string {
		names, _, _ := strings.Cut(fmt.Sprint(r.detail(tablestatus.FullIdentity)), ":")
		return names
	})
	r.stop()
	r.exec("ALTER TABLE t DROP CONSTRAINT t_pkey; UPDATE t SET id = -id; ALTER TABLE t ADD PRIMARY KEY (id)",
		"UPDATE u SET a = 'n'", "ALTER ROLE heir SUPERUSER")
	r.start()
	r.awaitText("dddd", r.identities)
	r.awaitEqual()
}

// testSyncOnceAsSuperuser follows the other advice. The trigger outlasts the user's right.
func testSyncOnceAsSuperuser(r *syncRig) {
	r.exec(plainTable, `CREATE USER promoted REPLICATION; GRANT CREATE ON DATABASE promoted TO promoted;
		ALTER TABLE t OWNER TO promoted`)
	r.start("database.user=promoted")
	r.awaitEqual()
	r.exec("ALTER ROLE promoted SUPERUSER")
	r.start()
	r.awaitValue("SELECT count(*) FROM pg_event_trigger", "2")
	r.exec("ALTER ROLE promoted NOSUPERUSER")
	r.stop()
	r.exec("ALTER TABLE t DROP CONSTRAINT t_pkey", "UPDATE t SET id = -id", "ALTER TABLE t ADD PRIMARY KEY (a)")
	r.start()
	r.awaitEqual()
	r.equal(fmt.Sprint(r.detail(tablestatus.UnprotectedMigrations)), "")
	r.stop()
	r.must(remove(r.Context(), r.task()))
	r.equal(r.value("SELECT count(*) FROM pg_event_trigger"), "0")
}

// TestSyncBesideAnyStandby has a server that begins to take any client as its synchronous standby.
func TestSyncBesideAnyStandby(t *testing.T) {
	t.Parallel()
	r := newSyncRig(t, servers.StartPostgres(t, "autovacuum=off", "synchronous_commit=local"), "standby")
	r.exec(plainTable)
	r.start()
	r.awaitEqual()
	r.exec("ALTER SYSTEM SET synchronous_standby_names = '*'", "SELECT pg_reload_conf()")
	r.awaitText(standbyRisk, func() string { return fmt.Sprint(r.detail(tablestatus.SynchronousStandby)) })
	r.contains(check(r.Context(), r.task("slot.name=another")), "commits could wait for the connector")
	r.must(check(r.Context(), r.restartedTask()))
	r.start()
	r.exec("UPDATE t SET b = 'n'") // the first change of a session would wait for a standby
	r.awaitEqual()
	writer, written := r.server.Connect(t, "standby"), make(chan error, 1)
	go func() {
		_, err := writer.Exec(t.Context(), "SET synchronous_commit = on; UPDATE t SET a = 'n'")
		written <- err
	}()
	r.awaitText("1", func() string { return strconv.Itoa(len(written)) })
	r.must(<-written)
	end := r.value("pg_current_wal_lsn()")
	r.awaitEqual()
	r.awaitValue("SELECT confirmed_flush_lsn >= '"+end+"' FROM pg_replication_slots", "true")
	r.awaitValue("SELECT string_agg(sync_state, ' ') FROM pg_stat_replication", "async")
}

// TestSyncAddsNoLog is S13, and S14 for a server with a limit. The server has no other writers.
func TestSyncAddsNoLog(t *testing.T) {
	t.Parallel()
	server := servers.StartPostgres(t, "autovacuum=off", "full_page_writes=off", "max_slot_wal_keep_size=1GB")
	r := newSyncRig(t, server, "large")
	r.exec(`CREATE TABLE t (id int PRIMARY KEY, n int, body text); ALTER TABLE t ALTER body SET STORAGE EXTERNAL;
		INSERT INTO t SELECT i, 0, repeat(md5(i::text), 3000) FROM generate_series(1, 100) i`)
	written := func() int {
		from := r.value("pg_current_wal_insert_lsn()")
		r.exec("UPDATE t SET n = n + 1")
		bytes, err := strconv.Atoi(r.value("pg_current_wal_insert_lsn() - '" + from + "'"))
		r.must(err)
		return bytes
	}
	without := written()
	r.start()
	r.awaitEqual()
	if with := written(); with > 2*without {
		t.Errorf("the updates have written %d bytes with the sync, and %d without", with, without)
	}
	r.awaitEqual()
	r.expectReadings("t", 1)
	r.equal(fmt.Sprint(r.detail(tablestatus.UnlimitedWAL)), "")
}

// TestSyncLooksUpNoLostCommit crashes a server as soon as a lookup has seen an asynchronous commit.
func TestSyncLooksUpNoLostCommit(t *testing.T) {
	t.Parallel()
	server := servers.StartPostgres(t, "autovacuum=off", "wal_writer_delay=3s")
	r := newSyncRig(t, server, "crashed")
	r.exec(plainTable, toastedColumn)
	r.start()
	r.awaitEqual()
	r.stop()
	r.exec("UPDATE t SET a = 'durable'", "SET LOCAL synchronous_commit = off; UPDATE t SET a = 'early'")
	r.start()
	r.awaitRows("t", "TABLE t")
	server.Kill()
	server.Start()
	r.db = server.Connect(t, "crashed")
	r.start()
	r.awaitEqual()
}

// TestSyncOfPostgres18 has the generated columns for which that version refuses updates.
func TestSyncOfPostgres18(t *testing.T) {
	t.Parallel()
	r := newSyncRig(t, servers.StartPostgres18(t, "autovacuum=off"), "generated")
	for _, name := range []string{" s ", " t ", " u "} {
		r.exec(strings.ReplaceAll(plainTable, " t ", name))
	}
	r.exec("ALTER TABLE s ADD c text GENERATED ALWAYS AS (a || b) STORED; CREATE PUBLICATION theirs FOR TABLE s",
		"CREATE TABLE v AS TABLE t")
	r.start()
	r.awaitEqual()
	r.stop()
	const migration = "ALTER TABLE # ADD c int GENERATED ALWAYS AS (id * 2); UPDATE # SET id = id + 10"
	r.exec("UPDATE s SET a = 'n'", strings.ReplaceAll(migration, "#", "t"), strings.ReplaceAll(migration, "#", "v"))
	r.start()
	r.contains(r.awaitPhase("v", tablestatus.Stopped), "give public.v a primary key")
	r.awaitText("dddd", r.identities)
	r.exec("ALTER TABLE v ADD PRIMARY KEY (id)")
	r.awaitEqual()
	r.exec("UPDATE t SET id = 7 WHERE id = 11; INSERT INTO t VALUES (8)")
	r.awaitEqual()
	r.expectReadings("t", 2)
	r.exec("ALTER TABLE t ALTER c SET EXPRESSION AS (id * 3)",
		"ALTER TABLE t ADD d varchar(3) GENERATED ALWAYS AS ('x  ')")
	r.awaitEqual()
	r.exec("ALTER TABLE t ALTER d TYPE varchar(1)")
	r.awaitEqual()

	r.stop() // as under release 0.6.0, the table refuses updates until the upgrade
	r.setFull(map[string]string{"u": ""})
	r.exec("ALTER TABLE u ADD c int GENERATED ALWAYS AS (id * 2)")
	r.start()
	r.awaitText("dddd", r.identities)
	r.exec("UPDATE u SET id = -id")
	r.awaitEqual()
}

// TestGeneratedColumnsStayWritable has a connector without table.sync, and the publication of an
// outbox beside it.
func TestGeneratedColumnsStayWritable(t *testing.T) {
	t.Parallel()
	r := newRig(t, servers.StartPostgres18(t), "ordinary")
	r.exec(`CREATE TABLE keyed (id int PRIMARY KEY, n int, c int GENERATED ALWAYS AS (n) STORED);
		CREATE TABLE whole (id int PRIMARY KEY, n int, c int GENERATED ALWAYS AS (n)); CREATE TABLE bare (id int, n int);
		ALTER TABLE whole REPLICA IDENTITY FULL; CREATE PUBLICATION theirs FOR TABLE keyed (id);
		CREATE PUBLICATION outbox FOR ALL TABLES WITH (publish = 'insert', publish_via_partition_root)`)
	r.start("accept.loss=public.whole")
	r.drain()
	r.stop()
	for _, table := range []string{"keyed", "whole", "bare"} {
		r.exec(fmt.Sprintf("ALTER TABLE %s ADD d int GENERATED ALWAYS AS (n); UPDATE %[1]s SET n = 1; DELETE FROM %[1]s",
			table))
	}
	r.equal(r.value("SELECT string_agg(relname, ' ' ORDER BY relname) FROM pg_class WHERE relreplident = 'f'"), "bare whole")
	r.must(remove(r.Context(), r.task()))
	r.equal(r.value("SELECT string_agg(relname, ' ') FROM pg_class WHERE relreplident = 'f'"), "whole")
	r.exec("DROP PUBLICATION theirs", "ALTER TABLE keyed DROP CONSTRAINT keyed_pkey; DELETE FROM keyed")
}

// TestSyncMigrationsOfPostgres18 runs while the source is stopped, so only the trigger can react.
func TestSyncMigrationsOfPostgres18(t *testing.T) {
	t.Parallel()
	testSyncMigrations(newSyncRig(t, servers.StartPostgres18(t, "autovacuum=off"), "stopped"), true)
}
