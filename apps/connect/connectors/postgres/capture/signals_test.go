//go:build integration

package capture

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/troupe-broker/troupe/sdk/connect"
)

func (r *rig) startWithSignals(settings ...string) {
	r.exec("CREATE TABLE signals (id text PRIMARY KEY DEFAULT gen_random_uuid(), type text NOT NULL, data text)")
	r.start(append(settings, "signal.data.collection=public.signals", "snapshot.mode=no_data", "tombstones.on.delete=false")...)
	r.drain()
}

func (r *rig) signal(kind, data string) {
	r.Helper()
	_, err := r.db.Exec(r.Context(), "INSERT INTO signals (type, data) VALUES ($1, $2)", kind, data)
	r.must(err)
}

// drainSnapshots waits for the end of all requests, and leaves out the signals' own events.
func (r *rig) drainSnapshots() []connect.Record {
	r.Helper()
	records := r.drain()
	r.await("the snapshots", func() bool { return r.offsets[0].Position["requests"] == nil })
	return slices.DeleteFunc(append(records, r.drain()...), func(e connect.Record) bool { return e.Topic == "shop.public.signals" })
}

func testSignals(r *rig) {
	r.exec(`CREATE TABLE "a; b" ("k""ey" text, n int, secret text, PRIMARY KEY ("k""ey", n));
		INSERT INTO "a; b" VALUES ('x''', 1, 'clear'), ('x''', 2, 'clear'), ('y', 1, 'clear'); CREATE TABLE keyless AS SELECT 1 AS n`)
	r.startWithSignals("table.include.list=public.a.*,public.keyless", "incremental.snapshot.chunk.size=1", "column.mask.with.1.chars=.*secret")
	filtered := func(kind, filter string) string {
		return fmt.Sprintf(`{"type": %q, "data-collections": ["\"public\".\"a; b\""],
			"additional-conditions": [{"data-collection": "public.a.*", "filter": %q}]}`, kind, filter)
	}
	r.signal("execute-snapshot", filtered("INCREMENTAL", "n = 1 OR false -- why"))
	rows := r.drainSnapshots()
	r.expect(rows, `a__b r {k\ey:x',n:1} null {k\ey:x',n:1,secret:*}`, `a__b r {k\ey:y,n:1} null {k\ey:y,n:1,secret:*}`)
	r.equal(r.json(rows[0].Value, "source", "snapshot"), `"incremental"`)
	r.signal("execute-snapshot", filtered("blocking", `SELECT * FROM "a; b" WHERE n = 2;`))
	r.signal("execute-snapshot", `{"type": "blocking", "data-collections": ["public.keyless"]}`)
	r.expect(r.drainSnapshots(), `a__b r {k\ey:x',n:2} null {k\ey:x',n:2,secret:*}`, "keyless r null null {n:1}")

	faults := map[string]string{"{": "must be JSON", "{}": "needs data-collections", `{"data-collections": ["pg_catalog.pg_class"]}`: "no captured table",
		`{"data-collections": ["public.keyless"]}`: "has no primary key", filtered("", "true) OR (true"): `syntax error at or near ")"`,
		filtered("", "secret::int = 1"): "SQLSTATE 22P02", filtered("blocking", "SELECT * FROM absent"): `"absent" does not exist`}
	for data := range faults {
		r.signal("execute-snapshot", data)
	}
	r.signal("log", `{"message": "hello"}`)
	r.expect(r.drainSnapshots())
	for _, want := range faults {
		r.contains(r.detail("failed signals"), want)
	}
	r.equal(fmt.Sprint(len(r.offsets[0].Position["failed_signals"].([]any)), strings.Contains(fmt.Sprint(r.offsets), "clear")), "7 false")
}

func testPausedSnapshot(r *rig) {
	r.exec("CREATE TABLE a (id int PRIMARY KEY); CREATE TABLE b (id int PRIMARY KEY); INSERT INTO a VALUES (1); INSERT INTO b VALUES (2)")
	r.startWithSignals()
	r.exec(`INSERT INTO signals VALUES (1, 'execute-snapshot', '{"data-collections": ["public.[ab]"]}'), (2, 'pause-snapshot', NULL)`)
	r.equal(fmt.Sprint(len(r.drain())), "2")
	r.start()
	r.expect(r.drain())
	r.contains(r.detail("incremental snapshot"), "public.a, public.b: paused")
	r.signal("stop-snapshot", `{"data-collections": ["public.a"]}`)
	r.signal("resume-snapshot", "")
	r.expect(r.drainSnapshots(), "b r {id:2} null {id:2}")
}

// testIncrementalUnderWrites crashes a snapshot again and again. No row may be read twice, or with
// another value than its latest event has.
func testIncrementalUnderWrites(r *rig) {
	r.exec("CREATE TABLE a (id int PRIMARY KEY, n int); INSERT INTO a SELECT generate_series(1, 600), 0")
	r.startWithSignals("incremental.snapshot.chunk.size=25")
	var writing sync.WaitGroup
	var isOver atomic.Bool
	defer writing.Wait()
	defer isOver.Store(true)
	for half := range 2 {
		conn := r.server.Connect(r.T, "chunks")
		writing.Go(func() {
			for !isOver.Load() {
				id := func() int { return 4*rand.N(150) + half }
				if _, err := conn.Exec(r.Context(), fmt.Sprintf(`UPDATE a SET n = n + 1 WHERE id %% 20 = %d; DELETE FROM a WHERE id = %d;
					INSERT INTO a VALUES (%d, 0) ON CONFLICT DO NOTHING; SELECT pg_sleep(0.02)`, id()%20, id(), id())); err != nil {
					r.Error(err)
					return
				}
			}
		})
	}
	r.signal("execute-snapshot", `{"data-collections": ["public.a"]}`)
	for _, id := range []int{102, 302, 502} {
		r.await("a chunk", func() bool {
			return slices.ContainsFunc(r.records, func(e connect.Record) bool { return e.Key.Value.(*connect.Struct).Values[0] == int32(id) })
		})
		r.start()
	}
	records := r.drainSnapshots()
	isOver.Store(true)
	writing.Wait()
	copied, wasRead := map[string]string{}, map[string]bool{}
	for _, e := range append(records, r.drain()...) {
		key, row := r.json(e.Key), r.json(e.Value, "after")
		if r.json(e.Value, "op") == `"r"` {
			if wasRead[key] || copied[key] != "" && copied[key] != row {
				r.Errorf("%s is read after %s", row, copied[key])
			}
			wasRead[key] = true
		}
		copied[key] = row
	}
	maps.DeleteFunc(copied, func(_, row string) bool { return row == "null" })
	r.equal(strings.Join(slices.Sorted(maps.Values(copied)), " "),
		r.value(`SELECT string_agg(to_json(a)::text, ' ' ORDER BY to_json(a)::text COLLATE "C") FROM a`))
}

// testChangesDuringAChunk holds a chunk's query at a lock while its rows change.
func testChangesDuringAChunk(r *rig) {
	r.exec(`CREATE TABLE a (id int PRIMARY KEY, n int, long text); ALTER TABLE a ALTER long SET STORAGE EXTERNAL;
		INSERT INTO a VALUES (1, 0, repeat('x', 3000)), (2, 0, ''), (3, 0, '');
		CREATE FUNCTION wait() RETURNS bool LANGUAGE sql SET lock_timeout = 0 AS 'SELECT pg_advisory_xact_lock(1) IS NOT NULL';
		SELECT pg_advisory_lock(1)`)
	r.startWithSignals()
	r.signal("execute-snapshot", `{"data-collections": ["public.a"], "additional-condition": "wait()"}`)
	r.await("the query", func() bool {
		return r.value("SELECT count(*) FROM pg_stat_activity WHERE datname = current_database() AND wait_event = 'advisory'") == "1"
	})
	r.exec("UPDATE a SET n = 1 WHERE id = 1; DELETE FROM a WHERE id = 2", "SELECT pg_advisory_unlock(1)")
	r.expect(r.drainSnapshots(), "a u {id:1} null {id:1,n:1,long:__debezium_unavailable_value}", "a d {id:2} {id:2,n:null,long:null} null",
		"a r {id:1} null {id:1,n:1,long:"+strings.Repeat("x", 3000)+"}", "a r {id:3} null {id:3,n:0,long:}")
}
