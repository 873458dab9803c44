// Package dialect is PostgreSQL for the polling source. It has no stable API.
package dialect

import (
	"context"
	"io"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/troupe-broker/troupe/apps/connect/connectors/postgres"
	"github.com/troupe-broker/troupe/apps/connect/database/jdbc"
	"github.com/troupe-broker/troupe/apps/connect/database/polling"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// sessionSQL keeps a query from writing, and turns a long wait for a lock into a visible error.
const sessionSQL = "SET default_transaction_read_only = on; SET lock_timeout = '1min'; SET jit = off"

// beginSQL marks the transaction, so that other tasks do not wait for a long poll.
const beginSQL = `BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY; SELECT now(),
	set_config('application_name', left(current_setting('application_name'), 50) || '` + readOnlySuffix + `', true)`

type database struct{ conn *pgconn.PgConn }

// Dialect returns that of PostgreSQL.
func Dialect() polling.Dialect {
	return polling.Dialect{Name: "PostgreSQL", Schemes: []string{"postgresql", "postgres"},
		Properties: jdbc.DriverProperties(), Dial: dial}
}

func dial(ctx context.Context, t *connect.Task) (polling.Database, error) {
	server, err := postgres.ServerOf(t)
	if err != nil {
		return nil, err
	}
	server.KeepsTimeouts = true
	conn, err := server.Connect(ctx)
	if err != nil {
		return nil, err
	}
	db := &database{conn.PgConn()}
	if err := db.conn.Exec(ctx, sessionSQL).Close(); err != nil {
		db.Close()
		return nil, server.Blame(err)
	}
	return db, nil
}

func (db *database) Close() { postgres.Close(db.conn) }

// CheckUnlisted accepts every name, since all users see the whole catalog.
func (*database) CheckUnlisted(context.Context, string) error { return nil }

func (*database) Text(_ *polling.Column, raw []byte) string { return string(raw) }

func (db *database) Begin(ctx context.Context) (time.Time, error) {
	results, err := db.conn.Exec(ctx, beginSQL).ReadAll()
	if err != nil {
		return time.Time{}, err
	}
	return parseTimestamp(string(results[1].Rows[0][0]))
}

func (db *database) End(ctx context.Context) error { return db.conn.Exec(ctx, "ROLLBACK").Close() }

// Select reads from the socket row by row, so a slow reader makes the server wait.
func (db *database) Select(ctx context.Context, s polling.Selection) polling.Rows {
	sql, args := selectSQL(s)
	return rows{db.run(ctx, sql, args...)}
}

// run starts one statement. The extended protocol refuses a second one in the same text.
func (db *database) run(ctx context.Context, sql string, args ...string) *pgconn.ResultReader {
	values := make([][]byte, len(args))
	for i, arg := range args {
		values[i] = []byte(arg)
	}
	return db.conn.ExecParams(ctx, sql, values, nil, nil, nil)
}

type rows struct{ reader *pgconn.ResultReader }

func (r rows) Next() ([][]byte, error) {
	if r.reader.NextRow() {
		return r.reader.Values(), nil
	}
	switch _, err := r.reader.Close(); err {
	case nil:
		return nil, io.EOF
	case io.EOF:
		return nil, io.ErrUnexpectedEOF
	default:
		return nil, err
	}
}
