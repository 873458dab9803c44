//go:build integration

package capture

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/tests/servers"
)

// TestRestoredDatabase restores a copy of the server's files under three sources. After the copy,
// "lost" has captured a change, and the others have only followed the log. Of those, "early" gets a
// change before its offset, and "intact" only after it.
func TestRestoredDatabase(t *testing.T) {
	t.Parallel()
	server := servers.StartPostgres(t, "autovacuum=off")
	rigs := map[string]*rig{}
	each := func(do func(*rig)) {
		for _, r := range rigs {
			do(r)
		}
	}
	for _, name := range []string{"lost", "early", "intact"} {
		r := newRig(t, server, name)
		r.exec("CREATE TABLE items (id int PRIMARY KEY)")
		r.start()
		r.exec("INSERT INTO items VALUES (1)")
		r.take(1)
		r.stop()
		rigs[name] = r
	}
	lost, early, intact := rigs["lost"], rigs["early"], rigs["intact"]
	reconnect := func() {
		for name, r := range rigs {
			r.db = server.Connect(t, name)
		}
	}
	const filler = "SELECT pg_logical_emit_message(true, '', repeat('x', 500000))"
	restore := server.Backup()
	reconnect()
	lost.exec(filler, "INSERT INTO items VALUES (2)")
	each(func(r *rig) { r.start() })
	each(func(r *rig) {
		r.drain()
		r.stop()
	})
	restore()
	reconnect()

	lost.contains(lost.open(), "before the offset")
	early.exec("INSERT INTO items VALUES (3)", filler, filler)
	intact.exec("INSERT INTO items VALUES (3)")
	intact.start()
	intact.expect(intact.take(1), "items c {id:3} null {id:3}")
	for _, r := range []*rig{lost, early} {
		r.start()
		r.contains(r.failure(), brokenHistory)
		r.contains(r.open(), brokenHistory)
		r.expect(r.take(0))
	}
	early.start("snapshot.mode=when_needed")
	early.expect(early.take(2), "items r {id:1} null {id:1}", "items r {id:3} null {id:3}")
	early.contains(early.detail("missing deletes"), "all tables (read again after a gap)")

	// An operator's offset voids the history.
	lost.offsets[0].Position["lsn"] = json.Number(lost.value("pg_current_wal_lsn() - '0/0'"))
	lost.exec("INSERT INTO items VALUES (4)")
	lost.start()
	lost.expect(lost.take(1), "items c {id:4} null {id:4}")
}

func testAlteredPublication(r *rig) {
	r.exec("CREATE TABLE items (id int PRIMARY KEY); CREATE TABLE history (n int); INSERT INTO history VALUES (1); CREATE USER heir")
	r.start(autosetSetting+"=public.history:DEFAULT", "skipped.operations=t")
	r.take(1)
	r.exec("ALTER PUBLICATION dbz_publication OWNER TO heir; CREATE TABLE later (id int PRIMARY KEY); INSERT INTO later VALUES (1)")
	r.expect(r.take(1), "later r {id:1} null {id:1}")
	r.exec("DELETE FROM later")
	r.take(2)
	r.equal(fmt.Sprint(r.detail("missing deletes")), "<nil>")

	r.exec(`ALTER PUBLICATION dbz_publication SET (publish = 'update'); INSERT INTO items VALUES (1);
		ALTER PUBLICATION dbz_publication SET (publish = 'insert, update, delete, truncate')`)
	r.expect(r.take(1), "items r {id:1} null {id:1}")
	r.contains(r.detail("missing deletes"), "public.items (read again after a gap)")

	r.stop()
	r.exec("ALTER PUBLICATION dbz_publication SET (publish = 'insert'); ALTER PUBLICATION dbz_publication SET TABLE items WHERE (id > 0)")
	r.start()
	r.expect(r.take(1), "items r {id:1} null {id:1}")
	r.contains(r.detail("not published"), "updates, deletes: the publication dbz_publication leaves them out")
	r.contains(r.detail("published in part"), "public.items: ")
}

// testRoutes takes tables out of the user's publication for a moment, in each way that it has them.
func testRoutes(r *rig) {
	r.exec(`CREATE SCHEMA a; CREATE SCHEMA b; CREATE TABLE a.t (id int PRIMARY KEY); CREATE TABLE b.moved (id int PRIMARY KEY);
		CREATE TABLE b.stays (id int PRIMARY KEY); INSERT INTO b.stays VALUES (1);
		CREATE TABLE p (id int PRIMARY KEY) PARTITION BY LIST (id); CREATE TABLE p1 PARTITION OF p DEFAULT;
		CREATE PUBLICATION dbz_publication FOR TABLE p, TABLES IN SCHEMA a, b`)
	r.start("skipped.operations=t")
	r.take(1)
	r.exec(`ALTER PUBLICATION dbz_publication DROP TABLES IN SCHEMA a; INSERT INTO a.t VALUES (1);
		ALTER PUBLICATION dbz_publication ADD TABLES IN SCHEMA a;
		ALTER TABLE b.moved SET SCHEMA public; INSERT INTO moved VALUES (1); ALTER TABLE moved SET SCHEMA b;
		ALTER TABLE p DETACH PARTITION p1; INSERT INTO p1 VALUES (1); ALTER TABLE p ATTACH PARTITION p1 DEFAULT;
		GRANT SELECT ON b.stays TO PUBLIC; ALTER PUBLICATION dbz_publication ADD TABLE b.stays`)
	r.expect(r.take(3), "shop.a.t r {id:1} null {id:1}", "shop.b.moved r {id:1} null {id:1}", "p1 r {id:1} null {id:1}")

	r.exec("ALTER PUBLICATION dbz_publication SET (publish_via_partition_root)")
	r.start()
	r.take(4)
	r.exec("ALTER TABLE p DETACH PARTITION p1; DELETE FROM p1; ALTER TABLE p ATTACH PARTITION p1 DEFAULT")
	r.await("the report", func() bool {
		return strings.Contains(fmt.Sprint(r.detail("missing deletes")), "public.p (a partition was detached and attached again")
	})
}
