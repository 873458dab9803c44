package mysql

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/go-mysql-org/go-mysql/client"
	protocol "github.com/go-mysql-org/go-mysql/mysql"

	"github.com/troupe-broker/troupe/sdk/connect"
)

var errClosed = errors.New("it is closed")

// Conn is a session for one goroutine at a time. A call whose context ends closes it. So does every
// error but the server's refusal of a statement, and those are of [connect.Unavailable].
type Conn struct {
	Version Version

	client *client.Conn
	socket *socket
}

// Close ends the session, which rolls back its transaction and releases its locks. It waits a
// second at most.
func (c *Conn) Close() {
	if c == nil || c.IsClosed() {
		return
	}
	defer time.AfterFunc(time.Second, c.socket.abort).Stop()
	_ = c.client.Quit() // the socket is closed in any case
	c.socket.abort()
}

// IsClosed reports whether the session is known to have ended.
func (c *Conn) IsClosed() bool { return c.socket.lifetime.Err() != nil }

// Do lets a function use the library's connection, under the rules of Conn.
func (c *Conn) Do(ctx context.Context, use func(*client.Conn) error) error {
	if ctx.Err() != nil || c.IsClosed() {
		return c.classify(ctx, errClosed)
	}
	defer context.AfterFunc(ctx, c.socket.abort)()
	return c.classify(ctx, withoutPanic(func() error { return use(c.client) }))
}

// withoutPanic calls a function of the library, which does not check the lengths of packets.
func withoutPanic(call func() error) (err error) {
	defer func() {
		if cause := recover(); cause != nil {
			err = fmt.Errorf("the server's response is malformed: %v", cause)
		}
	}()
	return call()
}

func (c *Conn) classify(ctx context.Context, err error) error {
	if err == nil {
		return nil
	}
	code := Code(err)
	if code == protocol.ER_NET_PACKET_TOO_LARGE {
		c.socket.abort()
	}
	if code != 0 && !isOutage(code) {
		return err
	}
	c.socket.abort()
	if ctx.Err() != nil {
		return ctx.Err()
	}
	return connect.Unavailable(fmt.Errorf("the connection to the database is lost: %w", err))
}

// Result is the outcome of a statement.
type Result struct {
	AffectedRows uint64
	Warnings     int
}

// Exec runs a statement, as a prepared one if it has arguments. Those are nil, booleans, numbers,
// strings for text, and []byte for binary data.
func (c *Conn) Exec(ctx context.Context, query string, args ...any) (Result, error) {
	return c.execute(ctx, func() (*protocol.Result, error) { return c.client.Execute(query, bind(args)...) })
}

// ExecAll runs statements until one fails.
func (c *Conn) ExecAll(ctx context.Context, queries ...string) error {
	for _, query := range queries {
		if _, err := c.Exec(ctx, query); err != nil {
			return err
		}
	}
	return nil
}

func (c *Conn) execute(ctx context.Context, run func() (*protocol.Result, error)) (result Result, err error) {
	err = c.Do(ctx, func(*client.Conn) error {
		r, err := run()
		if err == nil {
			result = Result{AffectedRows: r.AffectedRows, Warnings: int(r.Warnings)}
			r.Close()
		}
		return err
	})
	return result, err
}

// bind marks bytes as binary, so that the server does not read them as utf8mb4.
func bind(args []any) []any {
	bound := slices.Clone(args)
	for i, arg := range args {
		if data, is := arg.([]byte); is {
			bound[i] = protocol.TypedBytes{Type: protocol.MYSQL_TYPE_BLOB, Bytes: data}
		}
	}
	return bound
}

// Statement is a prepared statement.
type Statement struct {
	conn     *Conn
	prepared *client.Stmt
}

// Prepare has the server parse a statement, and check its names and privileges.
func (c *Conn) Prepare(ctx context.Context, query string) (*Statement, error) {
	s := &Statement{conn: c}
	err := c.Do(ctx, func(conn *client.Conn) (err error) {
		s.prepared, err = conn.Prepare(query)
		return err
	})
	if err != nil {
		return nil, err
	}
	return s, nil
}

// Exec is as [Conn.Exec].
func (s *Statement) Exec(ctx context.Context, args ...any) (Result, error) {
	return s.conn.execute(ctx, func() (*protocol.Result, error) { return s.prepared.Execute(bind(args)...) })
}

// Close frees the statement on the server.
func (s *Statement) Close() {
	if !s.conn.IsClosed() && s.prepared.Close() != nil {
		s.conn.socket.abort()
	}
}

// Row has values as text.
type Row []sql.NullString

// Text returns a value, or "" for NULL and for a column that the row lacks.
func (r Row) Text(i int) string {
	if i >= len(r) {
		return ""
	}
	return r[i].String
}

// Int returns a whole number, or 0.
func (r Row) Int(i int) int64 {
	n, _ := strconv.ParseInt(r.Text(i), 10, 64)
	return n
}

// Query returns all rows of a small result. The statement is prepared if it has arguments.
func (c *Conn) Query(ctx context.Context, query string, args ...any) ([]Row, error) {
	const cellBytes = 24
	rows, err := c.stream(ctx, query, args, len(args) > 0)
	if err != nil {
		return nil, err
	}
	defer rows.Close()
	var all []Row
	for size := 0; rows.Next(); {
		size += rows.Size() + cellBytes*len(rows.Cells)
		if size > packetBytesMax {
			return nil, errors.New("the result of a query is larger than 1 GiB")
		}
		row := make(Row, len(rows.Cells))
		for i, cell := range rows.Cells {
			row[i] = sql.NullString{String: rows.Columns[i].Text(cell), Valid: cell != nil}
		}
		all = append(all, row)
	}
	return all, rows.Err()
}

// QueryRow returns the first row of a result, or nil.
func (c *Conn) QueryRow(ctx context.Context, query string, args ...any) (Row, error) {
	rows, err := c.Query(ctx, query, args...)
	if err != nil || len(rows) == 0 {
		return nil, err
	}
	return rows[0], nil
}

// TryBinlog asks for a binlog file that does not exist, and returns the server's refusal. That
// shows whether the user may read the log. The session is of no further use.
func (c *Conn) TryBinlog(ctx context.Context) error {
	// Position 4, no waiting, server ID 0.
	const request = "\x12\x04\x00\x00\x00\x01\x00\x00\x00\x00\x00none"
	return c.Do(ctx, func(conn *client.Conn) error {
		conn.ResetSequence()
		if err := conn.WritePacket(append(make([]byte, 4), request...)); err != nil {
			return err
		}
		_, err := conn.ReadOKPacket()
		return err
	})
}
