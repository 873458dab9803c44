//go:build integration

package capture

import (
	"fmt"
	"io"
	"maps"
	"strings"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/tests/servers"
)

// TestServerCrash has its own server. A crash takes the slot back, and too much log invalidates it.
func TestServerCrash(t *testing.T) {
	t.Parallel()
	server := servers.StartPostgres(t, "max_slot_wal_keep_size=1MB")
	r := newRig(t, server, "crash")
	r.exec("CREATE TABLE items (id int PRIMARY KEY)")
	r.start()
	r.drain()
	r.exec("INSERT INTO items VALUES (1)")
	r.expect(r.drain(), "items c {id:1} null {id:1}")
	server.Kill()
	for r.poll() == nil {
	}
	server.Start()
	r.db = server.Connect(t, "crash")
	r.exec("INSERT INTO items VALUES (2)")
	r.start()
	r.expect(r.drain(), "items c {id:2} null {id:2}")

	r.stop()
	for r.value("SELECT wal_status FROM pg_replication_slots") != "lost" {
		r.exec("INSERT INTO items SELECT max(id) + 1 FROM items", "SELECT pg_switch_wal()", "CHECKPOINT")
	}
	r.contains(r.open(), "the slot crash has been invalidated")
	r.start("snapshot.mode=when_needed")
	r.equal(fmt.Sprint(len(r.drain())), r.value("SELECT count(*) FROM items"))
}

// testResume crashes after each batch of a snapshot, and changes rows on both sides of its border.
// A copy that is made of the events must equal the tables, and no event may repeat or lack its row.
func testResume(r *rig) {
	const rows = 2*batchRecords + 500
	r.exec(fmt.Sprintf(`CREATE TABLE a_numbers (id int PRIMARY KEY, n int);
		CREATE TABLE b_words (id text COLLATE "und-x-icu", n int, k int DEFAULT 0, PRIMARY KEY (id, k));
		CREATE TABLE c_alike (id int, n int); ALTER TABLE c_alike REPLICA IDENTITY FULL;
		INSERT INTO a_numbers SELECT 2 * i, 0 FROM generate_series(1, %[1]d) i;
		INSERT INTO b_words SELECT chr(65 + i %% 26 + i %% 3 / 2 * 32) || i, 0 FROM generate_series(1, %[1]d) i;
		INSERT INTO c_alike SELECT i %% 7, nullif(i %% 2, 0) FROM generate_series(1, 2 * %[1]d) i`, rows))
	borders := map[any]bool{}
	for round := 0; r.offsets == nil || r.offsets[0].Position["snapshot_running"] != nil; round++ {
		r.start("tombstones.on.delete=false")
		count := len(r.records)
		r.await("rows", func() bool {
			return len(r.records) > count && r.json(r.records[len(r.records)-1].Value, "op") == `"r"`
		})
		r.stop()
		if b, has := r.offsets[0].Position["border"].(map[string]any); has {
			borders[b["table"]] = true
		}
		r.exec(strings.ReplaceAll(`UPDATE a_numbers SET n = n + 1 WHERE id % 97 = #; DELETE FROM a_numbers WHERE id % 101 = #;
			UPDATE a_numbers SET id = 9001 - id WHERE id % 202 = 2 * # + 40; INSERT INTO a_numbers VALUES (-10000 - #, 0), (20000 + #, 0);
			UPDATE b_words SET n = n + 1 WHERE id LIKE '%1#'; DELETE FROM b_words WHERE id LIKE '%2#';
			UPDATE b_words SET id = translate(id, 'AaZz', 'zZaA') WHERE id ~ '^[AaZz].*#$';
			INSERT INTO c_alike SELECT DISTINCT * FROM c_alike;
			UPDATE c_alike SET id = (id + 1) % 7 WHERE ctid IN (SELECT ctid FROM c_alike LIMIT 30);
			DELETE FROM c_alike WHERE ctid IN (SELECT ctid FROM c_alike LIMIT 20)`, "#", fmt.Sprint(round)))
	}
	r.equal(fmt.Sprint(len(borders)), "3")
	r.start()
	copies := map[string]int{}
	keyed := map[string]string{}
	for _, record := range r.drain() {
		table, op := strings.TrimPrefix(record.Topic, "shop.public."), strings.Trim(r.json(record.Value, "op"), `"`)
		before, after := table+r.json(record.Value, "before"), table+r.json(record.Value, "after")
		if key := table + r.json(record.Key); record.Key.Value != nil {
			before = keyed[key]
			if (before == "") != (op == "r" || op == "c") || before == after {
				r.Fatalf("%s of %s follows %q", op, after, before)
			}
			keyed[key] = after
			if op == "d" {
				delete(keyed, key)
			}
		}
		if op == "u" || op == "d" {
			copies[before]--
			if copies[before] < 0 {
				r.Fatalf("%s of %s, which is not there", op, before)
			}
		}
		if op != "d" {
			copies[after]++
		}
	}
	for _, table := range []string{"a_numbers", "b_words", "c_alike"} {
		for row := range strings.FieldsSeq(r.value("SELECT string_agg(row_to_json(t)::text, ' ') FROM " + table + " t")) {
			copies[table+row]--
		}
	}
	maps.DeleteFunc(copies, func(_ string, count int) bool { return count == 0 })
	r.equal(fmt.Sprint(copies), "map[]")
}

func testLargeTransaction(r *rig) {
	const rows = 3 * batchRecords
	r.exec("CREATE TABLE items (id int PRIMARY KEY)")
	r.start()
	r.drain()
	r.exec(fmt.Sprintf("INSERT INTO items SELECT generate_series(1, %d)", rows))
	records := r.take(1)
	if len(records) > batchRecords {
		r.Fatalf("a batch has %d records", len(records))
	}
	confirmed := r.value("SELECT confirmed_flush_lsn - '0/0' <= " + fmt.Sprint(r.offsets[0].Position["lsn"]) +
		" FROM pg_replication_slots WHERE slot_name = 'transaction'")
	r.equal(confirmed, "true")
	r.start()
	records = append(records, r.drain()...)
	r.equal(fmt.Sprint(len(records)), fmt.Sprint(rows))
	for i, record := range records {
		if id := r.json(record.Key, "id"); id != fmt.Sprint(i+1) {
			r.Fatalf("record %d has the key %s", i, id)
		}
	}
}

func testGaps(r *rig) {
	r.exec("CREATE TABLE items (id int PRIMARY KEY); INSERT INTO items VALUES (1)")
	r.start()
	r.drain()
	r.stop()
	const slot = " FROM pg_replication_slots WHERE slot_name = 'gaps'"
	for r.value("SELECT active"+slot) == "true" {
		time.Sleep(linger)
	}
	r.contains(r.open("database.dbname=postgres", "slot.name=absent"), "is another database than the one of the offsets")
	r.contains(r.open("publication.name=absent"), "the publication absent is gone")
	r.exec("INSERT INTO items VALUES (2)", "SELECT pg_replication_slot_advance('gaps', pg_current_wal_lsn())")
	r.contains(r.open(), "ahead of the offset")
	r.exec("SELECT pg_drop_replication_slot('gaps')")
	r.contains(r.open(), "the slot gaps is gone, so changes may be missing")
	r.contains(r.open(), "copies of tables without a key get their rows twice, so empty those first")
	r.start("snapshot.mode=when_needed")
	r.expect(r.drain(), "items r {id:1} null {id:1}", "items r {id:2} null {id:2}")
	r.contains(r.detail("read again"), "copies of tables without a key get their rows twice")
}

func testSnapshotModes(r *rig) {
	r.exec("CREATE TABLE items (id int PRIMARY KEY); INSERT INTO items VALUES (1)")
	r.start("snapshot.mode=no_data")
	r.expect(r.drain())
	r.exec("INSERT INTO items VALUES (2)")
	r.expect(r.drain(), "items c {id:2} null {id:2}")
	r.stop()
	r.exec("DELETE FROM items WHERE id = 2")
	r.start("snapshot.mode=always", "tombstones.on.delete=false")
	r.expect(r.take(2), "items d {id:2} {id:2} null", "items r {id:1} null {id:1}")
	r.contains(r.detail("read again"), "get their rows twice")

	r.offsets = nil
	r.start("snapshot.mode=initial_only")
	r.expect(r.take(1), "items r {id:1} null {id:1}")
	for range 2 {
		if _, err := r.source.Poll(r.Context()); err != io.EOF {
			r.Fatalf("the source goes on, with %v", err)
		}
		r.start()
	}
	r.equal(r.value("SELECT count(*) FROM pg_replication_slots WHERE slot_name = 'modes'"), "0")
}
