//go:build integration

package capture

import (
	"encoding/json"
	"fmt"
	"testing"

	"github.com/troupe-broker/troupe/sdk/connect"
)

// beDebezium sets Debezium's class. It leaves out the messages of [rig.drain].
func (r *rig) beDebezium() {
	r.java = new(debezium())
	r.settings = append(r.settings, "plugin.name=pgoutput", "message.prefix.include.list=.+")
}

// leaveSlot creates what Debezium would have, and returns the slot's position.
func (r *rig) leaveSlot(tables string) json.Number {
	r.beDebezium()
	r.exec("CREATE PUBLICATION dbz_publication FOR " + tables)
	return json.Number(r.value("(pg_create_logical_replication_slot(current_database(), 'pgoutput')).lsn - '0/0'"))
}

func (r *rig) inherit(position connect.Fields) {
	r.Helper()
	var err error
	r.offsets, err = inheritOffsets(r.task().Config, []connect.Offset{{Partition: connect.Fields{"server": "shop"}, Position: position}})
	r.must(err)
}

// stopAt sets the offset that Debezium has after a change, counted from 0 within its kind.
func (r *rig) stopAt(kind string, index, sharing int) {
	peek := func(result string) json.Number {
		return json.Number(r.value(fmt.Sprintf(`SELECT %s FROM pg_logical_slot_peek_binary_changes(current_database(), NULL, NULL,
			'proto_version', '1', 'publication_names', 'dbz_publication') WHERE get_byte(data, 0) = %d OFFSET %d LIMIT 1`, result, kind[0], index)))
	}
	lsn := peek("lsn - '0/0'")
	r.inherit(connect.Fields{"lsn": lsn, "lsn_proc": lsn, "txId": peek("xid"), "messageType": kind, "lsn_events_processed": sharing})
}

// testTakeoverWithinACopy stops Debezium between rows with one LSN, after a later transaction that
// has committed first.
func testTakeoverWithinACopy(r *rig) {
	r.exec("CREATE TABLE a (id int PRIMARY KEY); INSERT INTO a VALUES (-1)")
	r.leaveSlot("ALL TABLES")
	r.exec("BEGIN; INSERT INTO a VALUES (0); COPY a FROM PROGRAM 'seq 4'")
	var commit int64
	other := r.server.Connect(r.T, "midcopy")
	_, err := other.Exec(r.Context(), "INSERT INTO a VALUES (100)")
	r.must(err)
	r.must(other.QueryRow(r.Context(), "SELECT (pg_current_wal_lsn() - '0/0')::int8").Scan(&commit))
	r.exec("DELETE FROM a WHERE id = -1; COMMIT")
	r.stopAt("INSERT", 3, 2)
	r.offsets[0].Position["lsn_commit"] = commit
	r.exec(fmt.Sprintf("SELECT pg_replication_slot_advance('midcopy', '0/0'::pg_lsn + %d)", commit))
	r.start("tombstones.on.delete=false")
	r.expect(r.drain(), "a c {id:3} null {id:3}", "a c {id:4} null {id:4}", "a d {id:-1} {id:-1} null")
	r.start()
	r.expect(r.drain())
	r.equal(fmt.Sprint(r.detail("missing deletes")), "<nil>")
}

func testTakeoverAfterADelete(r *rig) {
	r.exec("CREATE TABLE a (id int PRIMARY KEY); INSERT INTO a VALUES (1), (2); CREATE TABLE gone (id int PRIMARY KEY)")
	r.leaveSlot("ALL TABLES")
	r.exec("DELETE FROM a", "INSERT INTO gone VALUES (1)", "DROP TABLE gone")
	r.stopAt("DELETE", 0, 1)
	r.start()
	r.expect(r.drain(), "a null {id:1} null null", "a d {id:2} {id:2} null", "a null {id:2} null null", "gone c {id:1} null {id:1}")
}

func testTakeoverWithinASnapshot(r *rig) {
	r.exec("CREATE TABLE a (id int PRIMARY KEY); INSERT INTO a VALUES (1), (2)")
	lsn := r.leaveSlot("ALL TABLES")
	r.inherit(connect.Fields{"lsn": lsn, "txId": 1, "snapshot": "INITIAL", "snapshot_completed": false})
	r.exec("DELETE FROM a WHERE id = 1")
	r.start("tombstones.on.delete=false")
	r.expect(r.drain(), "a d {id:1} {id:1} null", "a r {id:2} null {id:2}")

	r.stop()
	r.exec("INSERT INTO a VALUES (3)")
	r.inherit(connect.Fields{"lsn": r.offsets[0].Position["lsn"], "txId": 1, "snapshot": "INCREMENTAL", "incremental_snapshot_collections": `[{
		"incremental_snapshot_collections_id": "public.a", "incremental_snapshot_collections_additional_condition": "id < 3"}]`})
	r.start()
	r.expect(r.take(2), "a c {id:3} null {id:3}", "a r {id:2} null {id:2}")
}

func testSlotWithoutOffsets(r *rig) {
	r.exec("CREATE TABLE a (id int PRIMARY KEY); INSERT INTO a VALUES (1), (2); CREATE TABLE keyless (n int); CREATE TABLE more (LIKE a INCLUDING ALL)")
	r.leaveSlot("TABLE a, keyless")
	r.exec("DELETE FROM a WHERE id = 1", "INSERT INTO a VALUES (3); DELETE FROM a WHERE id = 3", "INSERT INTO more VALUES (1)")
	r.start("tombstones.on.delete=false", "publication.autocreate.mode=filtered")
	r.expect(r.drain(), "a d {id:1} {id:1} null", "a c {id:3} null {id:3}", "a d {id:3} {id:3} null", "a r {id:2} null {id:2}",
		"more r {id:1} null {id:1}")
	r.contains(r.detail("missing deletes"), "public.keyless")
}

func testResetOffsets(r *rig) {
	r.exec("CREATE TABLE a (id int PRIMARY KEY); INSERT INTO a VALUES (1), (2)")
	r.start("tombstones.on.delete=false")
	r.drain()
	r.stop()
	r.offsets = nil
	r.exec("DELETE FROM a WHERE id = 1", "UPDATE a SET id = 3", "INSERT INTO a VALUES (4)")
	r.start()
	r.expect(r.drain(), "a d {id:1} {id:1} null", "a d {id:2} {id:2} null", "a r {id:3} null {id:3}", "a r {id:4} null {id:4}")

	r.stop()
	r.offsets[0].Position["only_deletes"] = true // as after a crash before that snapshot
	r.offsets[0].Position["snapshot_running"] = true
	r.exec("UPDATE a SET id = id", "DELETE FROM a WHERE id = 3", "CREATE TABLE b (LIKE a INCLUDING ALL); DROP TABLE a")
	r.start()
	r.expect(r.drain(), "a d {id:3} {id:3} null")
}

func testLaterTables(r *rig) {
	r.leaveSlot("ALL TABLES")
	r.settings = append(r.settings, "table.include.list=public.outbox,public.second", "tombstones.on.delete=false")
	r.must(check(r.Context(), r.task()))
	r.start()
	r.drain()
	r.contains(r.detail("waits for tables"), "public.outbox")
	r.exec("CREATE TABLE outbox (id int PRIMARY KEY); INSERT INTO outbox VALUES (1); DELETE FROM outbox")
	r.expect(r.drain(), "outbox c {id:1} null {id:1}", "outbox d {id:1} {id:1} null")
	r.stop()
	r.exec("CREATE TABLE second (id int PRIMARY KEY); INSERT INTO second VALUES (1); CREATE TABLE third AS SELECT 1 AS n")
	r.start()
	r.expect(r.drain(), "second c {id:1} null {id:1}")
	r.start("table.include.list=public.*")
	r.expect(r.take(1), "third r null null {n:1}")
}

func TestDebeziumPosition(t *testing.T) {
	for offset, want := range map[string]string{
		`{"lsn":5,"txId":7,"snapshot":true,"last_snapshot_record":true}`:                "5 {0 0 0} false",
		`{"lsn":5,"txId":7,"snapshot":true,"last_snapshot_record":false}`:               "5 {0 0 0} true",
		`{"lsn":5,"lsn_proc":5,"lsn_commit":9,"txId":7,"messageType":"UPDATE"}`:         "9 {7 5 1} false",
		`{"lsn":5,"lsn_proc":5,"lsn_commit":3,"txId":7}`:                                "5 {7 5 0} false",
		`{"lsn":5,"lsn_proc":5,"lsn_commit":5,"txId":7,"messageType":"BEGIN"}`:          "5 {0 0 0} false",
		`{"lsn":90,"lsn_proc":5,"txId":7,"messageType":"INSERT","snapshot":"BLOCKING"}`: "5 {0 0 0} false",
	} {
		p, _, err := parsePosition(parseJSON([]byte(offset)).(map[string]any))
		if got := fmt.Sprintf("%d %d %v", p.LSN, p.Inherited, p.IsSnapshot); err != nil || got != want {
			t.Errorf("%s: got %s, %v; want %s", offset, got, err, want)
		}
	}
}
