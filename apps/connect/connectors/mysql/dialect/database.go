// Package dialect is MySQL and MariaDB for the polling source. It has no stable API.
//
// All statements with rows are prepared ones, so raw values are cells of the binary protocol.
//
// # Equal timestamps
//
// Rows with equal timestamps are ordered by a hash if the primary key has a prefix, an invisible
// column, or an ENUM, SET, BIT, YEAR or floating-point column.
package dialect

import (
	"cmp"
	"context"
	"errors"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/apps/connect/connectors/mysql"
	"github.com/troupe-broker/troupe/apps/connect/database/polling"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// sessionSQL turns a long wait for a lock into a visible error, lets the server wait for a slow or
// idle task, and has it sort by whole keys.
const sessionSQL = `SET lock_wait_timeout = 60, net_write_timeout = 2147483, wait_timeout = 2147483,
	max_sort_length = 65536, completion_type = 0, sql_mode = ?`

// sortSQL is for MySQL, which cannot sort a row that exceeds the buffer. It allocates it as needed.
const sortSQL = "SET sort_buffer_size = GREATEST(@@sort_buffer_size, 64 << 20)"

type database struct {
	options
	clock
	conn *mysql.Conn
	// name is that of the URL's database, and account the user's as GRANT takes it.
	name, account string
	// described has the columns of the last Describe, and result those of the last Select.
	described, result []mysql.Column
}

// Dialect returns that of MySQL and MariaDB.
func Dialect() polling.Dialect {
	return polling.Dialect{Name: "MySQL and MariaDB", Schemes: []string{"mysql", "mariadb"},
		Properties: mysql.DriverProperties(), Dial: dial}
}

func dial(ctx context.Context, t *connect.Task) (polling.Database, error) {
	server, err := mysql.ServerOf(t)
	if err != nil {
		return nil, err
	}
	o, err := newOptions(t.Config, server)
	if err != nil {
		return nil, err
	}
	server.KeepsTimeouts = true
	conn, err := server.Connect(ctx)
	if err != nil {
		return nil, err
	}
	db := &database{options: o, conn: conn, name: server.Database.Text}
	err = db.prepareSession(ctx)
	if err == nil {
		err = db.chooseZone(ctx, t.Config, server)
	}
	if err == nil {
		return db, nil
	}
	conn.Close()
	if mysql.Code(err) != 0 && !connect.IsUnavailable(err) {
		err = connect.Invalid("connection.url", "the server refuses a setting of the session: %v", err)
	}
	return nil, err
}

func (db *database) prepareSession(ctx context.Context) error {
	row, err := db.conn.QueryRow(ctx, "SELECT CURRENT_USER(), @@sql_mode")
	if err != nil {
		return err
	}
	at := strings.LastIndexByte(row.Text(0), '@')
	db.account = mysql.Quote(row.Text(0)[:max(at, 0)]) + "@" + mysql.Quote(row.Text(0)[at+1:])
	// A bound can be any value that a table holds. The other modes stay for the user's query.
	dropped := []string{"", "TRADITIONAL", "NO_ZERO_DATE", "NO_ZERO_IN_DATE", "EMPTY_STRING_IS_NULL"}
	modes := slices.DeleteFunc(strings.Split(row.Text(1), ","), func(mode string) bool {
		return slices.Contains(dropped, mode)
	})
	if _, err := db.conn.Exec(ctx, sessionSQL, strings.Join(append(modes, "ALLOW_INVALID_DATES"), ",")); err != nil {
		return err
	}
	statements := []string{"SET SESSION TRANSACTION ISOLATION LEVEL REPEATABLE READ, READ ONLY"}
	if !db.conn.Version.IsMariaDB {
		statements = append(statements, sortSQL)
	}
	return db.conn.ExecAll(ctx, statements...)
}

func (db *database) Close() { db.conn.Close() }

// Begin leaves the snapshot to the first read. That comes after the time, and after Describe has
// locked the table's definition.
func (db *database) Begin(ctx context.Context) (time.Time, error) {
	if err := db.conn.ExecAll(ctx, "START TRANSACTION READ ONLY"); err != nil {
		return time.Time{}, err
	}
	return db.now(ctx)
}

func (db *database) End(ctx context.Context) error { return db.conn.ExecAll(ctx, "ROLLBACK") }

// Select reads from the socket row by row, so a slow reader makes the server wait.
func (db *database) Select(ctx context.Context, s polling.Selection) polling.Rows {
	isByWall, err := db.needsWallOrder(ctx, s)
	if err != nil {
		return &rows{err: err}
	}
	sql, args := selectSQL(s, db.described, isByWall)
	result, err := db.conn.Stream(ctx, sql, args...)
	if err != nil {
		return &rows{err: db.explain(err, s.From)}
	}
	db.result = result.Columns
	if len(db.result) != len(db.described) {
		result.Close()
		return &rows{err: errors.New("the result has other columns than its table or query: check query.suffix")}
	}
	return &rows{result: result, skip: s.Skip}
}

type rows struct {
	result *mysql.Rows
	// skip is applied here. OFFSET needs a LIMIT, and the user's suffix can have another.
	skip int64
	err  error
}

func (r *rows) Next() ([][]byte, error) {
	if r.err != nil {
		return nil, r.err
	}
	for ; r.result.Next(); r.skip-- {
		if r.skip == 0 {
			return r.result.Cells, nil
		}
	}
	return nil, cmp.Or(r.result.Err(), io.EOF)
}
