// Package tableread reads the tables of MySQL and MariaDB for a comparison. It has no stable API.
package tableread

import (
	"bytes"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/apps/connect/connectors/mysql"
	"github.com/troupe-broker/troupe/apps/connect/tables/tablediff/stored"
)

// chunkRows is the number of rows that one statement reads under its metadata lock.
const chunkRows = 50_000

// Reader is a [stored.Database].
type Reader struct {
	server *mysql.Server
	conn   *mysql.Conn
}

// Open connects to a database.
func Open(ctx context.Context, server *mysql.Server) (*Reader, error) {
	r := &Reader{server: server}
	return r, r.connect(ctx)
}

func (r *Reader) connect(ctx context.Context) (err error) {
	if r.conn != nil && !r.conn.IsClosed() {
		return nil
	}
	r.conn, err = r.server.Connect(ctx)
	if err != nil {
		return err
	}
	err = r.conn.ExecAll(ctx, "SET time_zone = '+00:00', sql_mode = '', lock_wait_timeout = 60, max_sort_length = 16384",
		"SET SESSION TRANSACTION ISOLATION LEVEL READ COMMITTED, READ ONLY")
	if err != nil {
		r.Close()
		return err
	}
	// The binlog has a generated key, so its copy has it too. Older servers lack this variable.
	_ = r.conn.ExecAll(ctx, "SET SESSION show_gipk_in_create_table_and_information_schema = ON")
	return nil
}

// Close implements [stored.Reader].
func (r *Reader) Close() {
	if r.conn != nil {
		r.conn.Close()
	}
}

// Scan implements [stored.Reader]. It reads in ranges of the table's own key where it can.
func (r *Reader) Scan(ctx context.Context, s stored.Scan) error {
	key, isOrdered, err := r.keyOf(ctx, s.Table)
	if err != nil {
		return err
	}
	if !isOrdered || s.Search != nil || slices.ContainsFunc(key, func(i int) bool {
		return !s.Table.Columns[i].IsSearchable && s.Table.Columns[i].Kind != stored.Bytes
	}) {
		key = nil
	}
	var names []string
	for _, i := range slices.Concat(s.Columns, key) {
		names = append(names, mysql.Quote(s.Table.Columns[i].Name))
	}
	query := "SELECT " + strings.Join(names, ", ") + " FROM " + r.quote(s.Table.Name)
	if s.Search != nil {
		c, list := s.Table.Columns[s.Search.Column], "'"+strings.Join(s.Search.Values, "','")+"'"
		if c.Kind == stored.Integer {
			list = strings.Join(s.Search.Values, ",")
		}
		query += " WHERE " + mysql.Quote(c.Name) + " IN (" + list + ")"
	}
	if key == nil {
		_, err := r.read(ctx, s, query, nil)
		return err
	}
	names = names[len(s.Columns):]
	order := fmt.Sprintf(" ORDER BY %s LIMIT %d", strings.Join(names, ", "), chunkRows)
	last, err := r.read(ctx, s, query+order, nil)
	for last != nil && err == nil {
		var terms []string
		var args []any
		for i := range names {
			terms = append(terms, strings.Join(names[:i+1], " = ? AND ")+" > ?")
			args = append(args, last[:i+1]...)
		}
		last, err = r.read(ctx, s, query+" WHERE "+strings.Join(terms, " OR ")+order, args)
	}
	return err
}

// read visits the rows of a query. After a full chunk it returns the key of the last row, which
// follows the scan's columns.
func (r *Reader) read(ctx context.Context, s stored.Scan, query string, args []any) (last []any, err error) {
	rows, err := r.conn.Stream(ctx, query, args...)
	if err != nil {
		return nil, err
	}
	defer rows.Close()
	cells, buffer := make([][]byte, len(s.Columns)), []byte{}
	for count := 1; rows.Next(); count++ {
		buffer = buffer[:0]
		for i, column := range s.Columns {
			cells[i] = nil
			if start := len(buffer); rows.Cells[i] != nil {
				buffer = appendCell(buffer, s.Table.Columns[column].Kind, &rows.Columns[i], rows.Cells[i])
				cells[i] = buffer[start:]
			}
		}
		if err := s.Visit(cells); err != nil {
			return nil, err
		}
		for i := len(cells); count == chunkRows && i < len(rows.Cells); i++ {
			last = append(last, argument(&rows.Columns[i], rows.Cells[i]))
		}
	}
	return last, rows.Err()
}

func argument(c *mysql.Column, cell []byte) any {
	switch {
	case c.Form() == mysql.FormInt && c.IsUnsigned:
		return uint64(c.Int(cell))
	case c.Form() == mysql.FormInt:
		return c.Int(cell)
	case c.IsBinary:
		return bytes.Clone(cell)
	}
	return string(cell)
}
