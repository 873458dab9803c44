//go:build integration

package capture

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/sdk/connect"
	"github.com/troupe-broker/troupe/tests/servers"
	"github.com/troupe-broker/troupe/tests/wait"
)

// purge removes all files of the log but the last. MariaDB needs a checkpoint first.
func (r *rig) purge() {
	wait.For(r.T, time.Minute, "the purge", func() error {
		files := r.db.Rows("SHOW BINARY LOGS")
		if len(files) == 1 {
			return nil
		}
		last, _, _ := strings.Cut(files[len(files)-1], "|")
		r.exec("PURGE BINARY LOGS TO '" + last + "'")
		return fmt.Errorf("%d files", len(files))
	})
}

func testPurgedLog(r *rig) {
	r.exec(plainTable)
	r.streaming()
	idle := r.position().File
	r.exec("FLUSH BINARY LOGS")
	for r.position().File == idle {
		r.must(r.poll())
	}
	r.stop()
	r.exec("INSERT INTO a VALUES (1)")
	r.purge()
	r.start()
	r.expect(r.drain(), inserts(1)...)

	r.stop()
	r.exec("INSERT INTO a VALUES (2)", "FLUSH BINARY LOGS")
	r.purge()
	r.contains(r.tryStart(), "snapshot.mode=when_needed")
	r.start("snapshot.mode=when_needed")
	r.expect(r.drain(), "a r {id:1} null {id:1}", "a r {id:2} null {id:2}")
	r.contains(r.detail("changes without events"), "read again after a gap")
}

// The server reuses the offset's file, position and GTIDs for other transactions.
func testRestoredServer(r *rig) {
	reset := func() {
		if _, err := r.db.Execute("RESET BINARY LOGS AND GTIDS"); err != nil {
			r.exec("RESET MASTER")
		}
	}
	r.exec(plainTable)
	reset()
	r.streaming()
	r.exec("INSERT INTO a VALUES (1)")
	r.pollRecords()
	r.stop()
	reset()
	r.exec("DROP DATABASE IF EXISTS no_such_database", "INSERT INTO a VALUES (2)", "INSERT INTO a VALUES (3)")
	r.contains(r.tryStart(), "restored or reset")

	r.streaming("snapshot.mode=when_needed")
	r.server.Kill()
	r.server.Start()
	r.db = r.server.Connect(r.T, r.name)
	r.exec("INSERT INTO a VALUES (4)")
	r.start("snapshot.mode=initial")
	r.expect(r.drain(), inserts(4)...)
}

// The failover happens within a transaction, which the replica has in another file.
func testFailover(r *rig, replica *servers.MySQL) {
	const rows = 5000
	second := replica.CreateDatabase(r.T, r.name)
	second.Run(plainTable, "FLUSH BINARY LOGS")
	r.exec(plainTable)
	r.streaming()
	begin := r.position().GTIDs
	r.fill("a", rows, "")
	r.pollRecords()
	err := r.tryStart("database.port=" + replica.Port)
	if !r.hasGTIDs() {
		r.contains(err, "is from another server")
		return
	}
	r.contains(err, "changes may be missing")
	if replica.IsMariaDB {
		second.Run("RESET MASTER", "SET GLOBAL gtid_slave_pos = '"+begin+"', GLOBAL gtid_binlog_state = '"+begin+"'",
			"CHANGE MASTER TO MASTER_HOST = '127.0.0.1', MASTER_USER = 'root', MASTER_USE_GTID = slave_pos, "+
				"MASTER_PORT = "+r.server.Port)
	} else {
		if _, err := second.Execute("RESET BINARY LOGS AND GTIDS"); err != nil {
			second.Run("RESET MASTER")
		}
		second.Run("SET GLOBAL gtid_purged = '"+begin+"'", "CHANGE REPLICATION SOURCE TO SOURCE_HOST = '127.0.0.1', "+
			"SOURCE_USER = 'root', SOURCE_AUTO_POSITION = 1, SOURCE_PORT = "+r.server.Port)
	}
	second.Run("START REPLICA")
	wait.For(r.T, time.Minute, "the replica", func() error {
		if count := second.Rows("SELECT COUNT(*) FROM a")[0]; count != strconv.Itoa(rows) {
			return errors.New(count + " rows")
		}
		return nil
	})
	second.Run("STOP REPLICA", fmt.Sprintf("INSERT INTO a VALUES (%d)", rows+1))
	r.db = second
	r.start()
	r.expectIDs(r.drain(), rows+1)
	r.start()
	r.expect(r.drain())
}

func testDebeziumOffset(r *rig) {
	r.exec(plainTable)
	r.streaming()
	r.stop()
	at := r.position()
	r.exec("BEGIN", "INSERT INTO a VALUES (1), (2)", "UPDATE a SET id = id + 2", "INSERT INTO a VALUES (5)", "COMMIT")
	events := r.db.Rows(fmt.Sprintf("SHOW BINLOG EVENTS IN '%s' FROM %d", at.File, at.Pos))
	begin := events[slices.IndexFunc(events, func(e string) bool { return strings.Contains(e, "BEGIN") })]
	inherit := func(gtids, serverID string) error {
		clear(r.offsets)
		r.setOffset(mainPartition(), connect.Fields{"file": at.File, "pos": json.Number(strings.Split(begin, "|")[1]),
			"gtids": gtids, "event": 4, "row": 1, "server_id": json.Number(serverID)})
		return r.tryStart()
	}
	r.contains(inherit("", "1"), "another server")
	r.must(inherit(at.GTIDs, r.server.Port))
	r.must(r.poll())
	r.start()
	r.expect(r.drain(), "a tombstone {id:1}", "a c {id:3} null {id:3}", "a d {id:2} {id:2} null",
		"a tombstone {id:2}", "a c {id:4} null {id:4}", "a c {id:5} null {id:5}")
}

func testMovedOffset(r *rig) {
	r.exec(plainTable)
	r.streaming()
	early := r.position()
	r.exec("INSERT INTO a VALUES (1)")
	r.drain()
	moveBack := func() {
		at := r.position()
		edited := at.fields()
		edited["pos"] = early.Pos
		r.setOffset(mainPartition(), edited)
		r.start()
	}
	moveBack()
	r.expect(r.drain(), inserts(1)...)
	r.exec("ALTER TABLE a RENAME COLUMN id TO other")
	r.drain()
	moveBack()
	r.contains(r.failure(), "has been altered since")
}

func testStartModes(r *rig) {
	r.exec("FLUSH BINARY LOGS")
	r.purge()
	r.exec(plainTable, "INSERT INTO a VALUES (1), (2)", "CREATE TABLE b LIKE a", "CREATE TABLE c LIKE a",
		"INSERT INTO b VALUES (1)", "INSERT INTO c VALUES (1)")
	r.contains(r.tryStart("snapshot.mode=recovery", "table.include.list=DB.a"), "needs an offset")
	r.start("snapshot.mode=never")
	r.expect(r.drain(), inserts(1, 2)...)
	clear(r.offsets)
	r.start("snapshot.mode=schema_only")
	r.expect(r.drain())
	r.exec("DELETE FROM a WHERE id = 2")
	r.start("snapshot.mode=always")
	for len(r.records) < 3 {
		r.pollRecords()
	}
	r.expect(r.drain(), "a d {id:2} {id:2} null", "a tombstone {id:2}", "a r {id:1} null {id:1}")
	clear(r.offsets)
	for range 2 {
		r.start("snapshot.mode=initial_only")
		if err := r.failure(); err != io.EOF {
			r.Fatal(err)
		}
	}
	r.expect(r.takeRecords(), "a r {id:1} null {id:1}")
	r.start("snapshot.mode=initial", "table.include.list=DB.a,DB.b")
	r.expect(r.drain(), "b r {id:1} null {id:1}")
	r.asDebezium()
	r.start("table.include.list=", "snapshot.added.tables=false")
	r.expect(r.drain())
	r.contains(r.detail("changes without events"), "modes.c (added to the lists without a snapshot)")
}
