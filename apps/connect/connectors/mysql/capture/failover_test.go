//go:build integration

package capture

import (
	"context"
	"fmt"
	"net"
	"os"
	"strings"
	"testing"

	"github.com/go-mysql-org/go-mysql/client"
	wire "github.com/go-mysql-org/go-mysql/mysql"

	"github.com/troupe-broker/troupe/apps/connect/connectors/mysql/binlog"
	"github.com/troupe-broker/troupe/apps/connect/tables/tablestatus"
	"github.com/troupe-broker/troupe/tests/servers"
)

func TestLogFaults(t *testing.T) {
	t.Parallel()
	for name, start := range map[string]func(*testing.T, ...string) *servers.MySQL{
		"mysql": startWithGTIDs, "mariadb": servers.StartMariaDB,
	} {
		t.Run(name, func(t *testing.T) {
			runCases(t, start(t), map[string]func(*rig){
				"errant":      func(r *rig) { testReplicasOwnTransaction(r, start(r.T, "--log-slave-updates")) },
				"interrupted": testInterruptedLocate, "killed": testKilledScan, "unreadable": testUnreadableFile,
			})
		})
	}
}

// testReplicasOwnTransaction moves to a replica and back. In MySQL, the transaction is also purged.
func testReplicasOwnTransaction(r *rig, replica *servers.MySQL) {
	const ignoresNoRows = "gtid.source.filter.dml.events=false"
	primary, origin := r.db, "5-"+replica.Port
	r.exec(plainTable)
	r.streaming()
	r.stop()
	r.exec("INSERT INTO a VALUES (1)")
	r.db = replica.Connect(r.T, "")
	if replica.IsMariaDB {
		r.exec("SET gtid_domain_id = 5", "CHANGE MASTER TO MASTER_HOST = '127.0.0.1', MASTER_USER = 'root', "+
			"MASTER_USE_GTID = slave_pos, MASTER_PORT = "+r.server.Port, "START REPLICA",
			"DO MASTER_GTID_WAIT('"+primary.Rows("SELECT @@gtid_binlog_pos")[0]+"', 60)")
	} else {
		origin = r.db.Rows("SELECT @@server_uuid")[0]
		r.exec("DROP DATABASE IF EXISTS own", "FLUSH BINARY LOGS")
		r.purge()
		r.exec("CHANGE REPLICATION SOURCE TO SOURCE_HOST = '127.0.0.1', SOURCE_USER = 'root', "+
			"SOURCE_AUTO_POSITION = 1, SOURCE_PORT = "+r.server.Port, "START REPLICA",
			"DO WAIT_FOR_EXECUTED_GTID_SET('"+primary.Rows("SELECT @@gtid_executed")[0]+"', 60)")
		r.contains(r.tryStart("database.port="+replica.Port), ignoresNoRows)
	}
	r.start("database.port="+replica.Port, "gtid.source.excludes="+origin)
	r.expect(r.drain(), inserts(1)...) // drain writes to the replica
	r.db = primary
	r.contains(r.tryStart("database.port="+r.server.Port, "gtid.source.excludes="), ignoresNoRows)
	r.exec("INSERT INTO a VALUES (2)")
	r.start("gtid.source.excludes="+origin, ignoresNoRows)
	r.expect(r.drain(), inserts(2)...)
	r.contains(r.detail(tablestatus.MissingChanges), "a failover has ignored")
}

// openLog returns the server's log, and a position at its end.
func (r *rig) openLog() (l *serverLog, end position) {
	o, db, err := dialTask(r.Context(), r.task())
	r.must(err)
	r.Cleanup(func() { db.Close() })
	l, err = o.openLog(r.Context(), db)
	r.must(err)
	r.must(l.moveToEnd(r.Context(), &end))
	return l, end
}

// endedConn answers a request for the log with an EOF packet, as a server does after KILL QUERY.
type endedConn struct {
	net.Conn
	isEnded bool
}

func (c *endedConn) Write(packet []byte) (int, error) {
	c.isEnded = packet[4] == wire.COM_BINLOG_DUMP || packet[4] == wire.COM_BINLOG_DUMP_GTID
	return c.Conn.Write(packet)
}

func (c *endedConn) Read(into []byte) (int, error) {
	if c.isEnded {
		return copy(into, "\x01\x00\x00\x01\xfe"), nil
	}
	return c.Conn.Read(into)
}

func testInterruptedLocate(r *rig) {
	l, at := r.openLog()
	r.exec(plainTable)
	dial, count, want := l.Dial, 0, at.Place
	l.Dial = func(ctx context.Context) (*client.Conn, error) {
		conn, err := dial(ctx)
		count++
		if err == nil && count%2 == 1 {
			conn.Conn.Conn = &endedConn{Conn: conn.Conn.Conn}
		}
		return conn, err
	}
	if err := l.locate(r.Context(), &at); err != nil || at.Place != want || count != 4 {
		r.Errorf("got %v and %v with %d connections, want %v", at.Place, err, count, want)
	}
}

// testKilledScan has more log than the sockets hold, so the server is still sending at the kill.
func testKilledScan(r *rig) {
	const transactions = 24
	r.exec("CREATE TABLE a (v longtext)")
	l, from := r.openLog()
	for range transactions {
		r.exec("INSERT INTO a VALUES (REPEAT('x', 1 << 20))")
	}
	end, err := readEnd(r.Context(), l.db)
	r.must(err)
	dial, seen := l.Dial, 0
	var conn *client.Conn
	l.Dial = func(ctx context.Context) (_ *client.Conn, err error) {
		conn, err = dial(ctx)
		return conn, err
	}
	err = l.Scan(r.Context(), from.Place, end, func(*binlog.Group) (bool, error) {
		if seen == 0 {
			r.exec(fmt.Sprint("KILL QUERY ", conn.GetConnectionID()))
		}
		seen++
		return true, nil
	})
	if gapOf(err) != "" || (err == nil && seen != transactions) {
		r.Errorf("the scan has ended after %d transactions with %v", seen, err)
	}
}

// testUnreadableFile hides the offset's file for a while, and then the next file.
func testUnreadableFile(r *rig) {
	r.exec(plainTable)
	for hidden := range 2 {
		r.exec("INSERT INTO a VALUES (1)")
		r.streaming("snapshot.mode=when_needed")
		r.stop()
		r.exec("FLUSH BINARY LOGS", "DELETE FROM a", "FLUSH BINARY LOGS")
		files := r.db.Rows("SHOW BINARY LOGS")
		path, _, _ := strings.Cut(r.server.Dir+"/"+files[len(files)-3+hidden], "|")
		r.must(os.Rename(path, path+".away"))
		err := r.tryStart()
		if err == nil {
			err = r.failure()
		}
		r.contains(err, binlog.ErrUnreadable.Error())
		r.must(os.Rename(path+".away", path))
		r.start()
		r.expect(r.drain(), "a d {id:1} {id:1} null", "a tombstone {id:1}")
	}
}
