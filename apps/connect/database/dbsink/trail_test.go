//go:build integration

package dbsink_test

import (
	"fmt"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/sdk/connect"
)

// named returns the database for a connector of the test's workers, which continues at an offset.
func (db database) named(name string, next int64, lineage string) database {
	db.group = db.Name()
	db.name = name
	db.checkpoint = connect.Checkpoint{Next: next, Lineage: db.Name() + lineage}
	return db
}

// fillLog has the connector "old" insert two rows into a table without a key.
func (db database) fillLog() *task {
	db.run("DROP TABLE IF EXISTS t, other", "CREATE TABLE t (id int, v int)")
	return db.named("old", 0, "").open("t", evolves).insert().insert()
}

// insert writes a row whose ID is its offset.
func (k *task) insert() *task {
	k.db.Helper()
	k.write(row(int(k.next), long(0)), "")
	return k
}

func (k *task) wantStop(part string) {
	k.db.Helper()
	if err := k.put(row(0, long(0))); !strings.Contains(fmt.Sprint(err), part) {
		k.db.Fatalf("got %v, want an error with %q", err, part)
	}
}

func testRenamedSink(db database) {
	db.fillLog()
	db.named("new", 0, "").open("t").wantStop("troupe group seek g t:0=2")
	db.named("new", 2, "set").open("t").insert().wantStatus("")
	db.named("old", 2, "").open("t").wantStop("troupe group seek g t:0=3")
	db.want("SELECT id FROM t ORDER BY id", "0", "1", "2")

	db.run("CREATE TABLE other AS SELECT * FROM t")
	db.named("elsewhere", 0, "").open("t", "table.name.format=other").insert().wantStatus("")
	db.named("java", 2, "").open("t", confluent).wantStop("troupe group seek g t:0=3")
	db.named("twice", 2, "").open("t", "rename.check=false").insert().insert().wantStatus("")
	db.named("new", 3, "set").open("t").insert().wantStatus("")
}

func testNewNameForAnEmptiedTable(db database) {
	db.fillLog()
	db.run("DELETE FROM t")
	db.named("new", 0, "").open("t").insert()
	db.named("new", 1, "").open("t").insert().wantStatus("")
	db.want("SELECT id FROM t ORDER BY id", "0", "1")
}

func testSwappedTable(db database) {
	const tick = 1100 * time.Millisecond // MySQL's creation times have whole seconds
	copyOf := func(table string) {
		db.run(fmt.Sprintf(db.either("CREATE TABLE other (LIKE %s INCLUDING ALL)", "CREATE TABLE other LIKE %s"),
			table), "INSERT INTO other SELECT * FROM "+table)
	}
	swap := func(table string) { db.run("DROP TABLE "+table, "ALTER TABLE other RENAME TO "+table) }
	k := db.fillLog()
	time.Sleep(tick)
	db.run("ALTER TABLE t ADD w int", "CREATE INDEX by_v ON t (v)")
	k.insert().wantStatus("")

	time.Sleep(tick)
	copyOf("t")
	k.insert()
	swap("t")
	time.Sleep(tick)
	k.insert().wantDetail("replaced table", "troupe group seek g")
	db.named("old", 5, "").open("t").wantDetail("replaced table", "troupe group seek g")
	db.named("old", 5, "set").open("t").insert().wantStatus("")

	// A restored dump has the offsets that belong to its rows.
	for _, table := range []string{"t", "troupe_connect_offsets"} {
		copyOf(table)
		swap(table)
	}
	db.named("old", 6, "set").open("t").insert().wantStatus("")
}

func testOrderIsAskedOnce(db database) {
	db.create("int")
	k := db.open("t", "insert.mode=upsert", "pk.mode=record_value", "pk.fields=id")
	db.must(k.put(row(1, long(1))))
	if k.insert().orderings != 1 {
		db.Errorf("OrderKeys was called %d times", k.orderings)
	}
}
