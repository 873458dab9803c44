package capture

import (
	"bufio"
	"context"
	"encoding/binary"
	"fmt"
	"net"
	"strings"
	"time"

	"github.com/jackc/pglogrepl"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgproto3"

	"github.com/troupe-broker/troupe/apps/connect/connectors/postgres"
)

// epochMicros is the beginning of the year 2000, from which PostgreSQL counts.
const epochMicros = 946684800_000000

// replication is a session of the replication protocol.
type replication struct{ conn *pgconn.PgConn }

func (o *options) dialReplication(ctx context.Context, application string) (*replication, error) {
	server := o.session(application)
	server.Parameters["replication"] = "database"
	server.Parameters["wal_sender_timeout"] = "60s"
	config, err := server.Config()
	if err != nil {
		return nil, err
	}
	dial := config.DialFunc
	config.DialFunc = func(ctx context.Context, network, address string) (net.Conn, error) {
		conn, err := dial(ctx, network, address)
		if err != nil {
			return nil, err
		}
		return &pacedConn{Conn: conn, buffer: bufio.NewReaderSize(conn, 128<<10)}, nil
	}
	conn, err := pgconn.ConnectConfig(ctx, &config.Config)
	if err != nil {
		return nil, server.Blame(err)
	}
	return &replication{conn}, nil
}

func (r *replication) close() { postgres.Close(r.conn) }

// pacedConn pauses after a short read. PostgreSQL sends each change by itself, and a system call
// for each would cost more than the rest of the work.
type pacedConn struct {
	net.Conn
	buffer  *bufio.Reader
	isShort bool
}

func (p *pacedConn) Read(into []byte) (int, error) {
	if p.buffer.Buffered() > 0 {
		return p.buffer.Read(into)
	}
	if p.isShort {
		time.Sleep(time.Millisecond)
	}
	n, err := p.buffer.Read(into)
	p.isShort = n+p.buffer.Buffered() < 16<<10
	return n, err
}

// createSlot returns the slot's position, and the name of a snapshot that has just the commits
// before it. The name is valid until the session's next command. It waits for all open transactions
// that have written, for patience at most unless that is 0.
func (r *replication) createSlot(ctx context.Context, name string, isTemporary bool, patience time.Duration) (
	pglogrepl.LSN, string, error) {
	if err := r.conn.Exec(ctx, fmt.Sprintf("SET lock_timeout = %d", patience.Milliseconds())).Close(); err != nil {
		return 0, "", err
	}
	created, err := pglogrepl.CreateReplicationSlot(ctx, r.conn, quote(name), "pgoutput",
		pglogrepl.CreateReplicationSlotOptions{Temporary: isTemporary, SnapshotAction: "EXPORT_SNAPSHOT"})
	if err != nil {
		return 0, "", fmt.Errorf("the slot %s cannot be created: %w", name, err)
	}
	lsn, err := pglogrepl.ParseLSN(created.ConsistentPoint)
	return lsn, created.SnapshotName, err
}

// start begins the stream with the transactions that commit at a position or later.
func (r *replication) start(ctx context.Context, slot string, from pglogrepl.LSN, p *publication, hasMessages bool) error {
	ctx, cancel := context.WithTimeout(ctx, queryTimeout)
	defer cancel()
	all := p.names()
	if p.hasAllInserts {
		all = append(all, p.allInserts())
	}
	names := `publication_names '"` + strings.Join(all, `","`) + `"'`
	args := []string{"proto_version '1'", names}
	if hasMessages {
		args = append(args, "messages 'true'")
	}
	return pglogrepl.StartReplication(ctx, r.conn, quote(slot), from,
		pglogrepl.StartReplicationOptions{Mode: pglogrepl.LogicalReplication, PluginArgs: args})
}

// sendStatus confirms a position, and asks for a keepalive. It can run beside a read.
func (r *replication) sendStatus(written, confirmed uint64) error {
	status := []byte{'r'}
	for _, n := range []uint64{written, confirmed, confirmed, uint64(time.Now().UnixMicro() - epochMicros)} {
		status = binary.BigEndian.AppendUint64(status, n)
	}
	message, err := (&pgproto3.CopyData{Data: append(status, 1)}).Encode(nil)
	if err == nil {
		_ = r.conn.Conn().SetWriteDeadline(time.Now().Add(queryTimeout)) // the write fails too
		_, err = r.conn.Conn().Write(message)
	}
	return err
}
