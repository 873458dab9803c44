//go:build integration

package capture

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/sdk/connect"
)

// drainEarly returns the records up to the end of all comparisons.
func (r *rig) drainEarly() []connect.Record {
	r.Helper()
	records := r.drain()
	r.await("the comparison", func() bool {
		records = append(records, r.drain()...)
		return r.offsets[0].Position["early_tables"] == nil
	})
	return records
}

func testEarlyChangesAreCorrected(r *rig) {
	r.startDebezium()
	r.drain()
	r.whileStopped("CREATE TABLE a (id int PRIMARY KEY, n int); INSERT INTO a SELECT generate_series(1, 4), 0",
		"UPDATE a SET n = 1 WHERE id = 1; DELETE FROM a WHERE id = 2; UPDATE a SET id = 5 WHERE id = 3",
		"CREATE TABLE b (id text, k int, PRIMARY KEY (id, k)); INSERT INTO b VALUES ('x', 1)",
		"ALTER TABLE b ADD m int; UPDATE b SET m = 7")
	r.expect(r.drainEarly(), "a c {id:1} null {id:1,n:0}", "a u {id:1} null {id:1,n:1}",
		"a c {id:2} null {id:2,n:0}", "a d {id:2} {id:2,n:null} null",
		"a c {id:3} null {id:3,n:0}", "a d {id:3} {id:3,n:null} null", "a c {id:4} null {id:4,n:0}",
		"b c {id:x,k:1} null {id:x,k:1}", "b u {id:x,k:1} null {id:x,k:1,m:7}", "a u {id:5} null {id:5,n:0}")
	r.equal(fmt.Sprint(r.detail("missing changes")), "<nil>")

	r.whileStopped("CREATE TABLE bare AS SELECT 1 AS n; ALTER TABLE bare REPLICA IDENTITY FULL",
		"CREATE TABLE rekeyed"+keyed+"; INSERT INTO rekeyed VALUES (1); ALTER TABLE rekeyed RENAME id TO other")
	r.expect(r.take(3), created("rekeyed", 1), "bare r null null {n:1}", "rekeyed r {other:1} null {other:1}")
}

func testEarlyWriterIsAwaited(r *rig) {
	r.startDebezium()
	r.drain()
	r.whileStopped("CREATE TABLE a"+keyed+"; INSERT INTO a VALUES (1)", "BEGIN; DELETE FROM a")
	r.await("the wait", func() bool { return strings.Contains(fmt.Sprint(r.detail("new table")), "public.a") })
	r.exec("COMMIT")
	r.expect(r.drainEarly(), created("a", 1), deleted("a", 1))
}

func testEarlyChangesUnderCrashes(r *rig) {
	r.startDebezium()
	r.drain()
	r.whileStopped("CREATE TABLE a (id int PRIMARY KEY, n int); INSERT INTO a SELECT generate_series(1, 7000), 0",
		"UPDATE a SET n = 1 WHERE id % 3 = 0; DELETE FROM a WHERE id % 5 = 0; UPDATE a SET id = -id WHERE id % 7 = 0")
	var records []connect.Record
	for i := range 3 {
		records = append(records, r.take(1)...)
		r.whileStopped(fmt.Sprintf("UPDATE a SET n = n + 1 WHERE id %% 11 = %d; DELETE FROM a WHERE id %% 13 = %[1]d", i))
	}
	copied, creates := map[string]string{}, 0
	for _, record := range append(records, r.drainEarly()...) {
		copied[r.json(record.Key)] = r.json(record.Value, "after")
		switch r.json(record.Value, "op") {
		case `"d"`:
			delete(copied, r.json(record.Key))
		case `"c"`, `"r"`:
			creates++
		}
	}
	r.equal(fmt.Sprint(creates), "7000")
	r.equal(strings.Join(slices.Sorted(maps.Values(copied)), ""),
		r.value(`SELECT string_agg(to_json(a)::text, '' ORDER BY to_json(a)::text COLLATE "C") FROM a`))
}

func testTableAddedToTheLists(r *rig) {
	r.exec("CREATE TABLE a AS SELECT 1 AS id; CREATE TABLE b AS TABLE a; CREATE TABLE c AS TABLE a",
		"CREATE PUBLICATION p FOR TABLE a, c")
	r.startDebezium("publication.name=p", "table.include.list=public.none")
	r.drain()
	r.start("table.include.list=public.[ab]")
	r.expect(r.take(1), "a r null null {id:1}")
	r.whileStopped("ALTER PUBLICATION p ADD TABLE b; INSERT INTO a VALUES (2); INSERT INTO b VALUES (2)")
	r.expect(r.take(3), "a c null null {id:2}", "b r null null {id:1}", "b r null null {id:2}")
	r.start("table.include.list=public.[abc]", readsOnce, "snapshot.mode=no_data")
	r.expectOnly()
	r.contains(r.detail("missing changes"), "public.c (any changes from before it joined")
}

// testCorrectionAheadOfTheStream has a row deleted by a correction before its update is streamed.
func testCorrectionAheadOfTheStream(r *rig) {
	r.startDebezium()
	r.drain()
	r.whileStopped("CREATE TABLE a (id int PRIMARY KEY, long text); ALTER TABLE a ALTER long SET STORAGE EXTERNAL",
		"INSERT INTO a VALUES (1, repeat('x', 9000))", "ALTER PUBLICATION dbz_publication ADD TABLE a",
		"UPDATE a SET id = id", "DELETE FROM a")
	const gone = "a d {id:1} {id:1,long:null} null"
	r.expect(r.drainEarly()[1:], gone, gone)
}
