// Package tableread reads PostgreSQL's tables for a comparison. It has no stable API.
package tableread

import (
	"context"
	"fmt"
	"strings"

	"github.com/jackc/pgx/v5"

	"github.com/troupe-broker/troupe/apps/connect/connectors/postgres"
	"github.com/troupe-broker/troupe/apps/connect/tables/tablediff/stored"
)

// chunkPages is the number of pages that one statement reads under its lock.
const chunkPages = 2048

// Reader is a [stored.Database].
type Reader struct {
	server *postgres.Server
	conn   *pgx.Conn
}

// Open connects to a database.
func Open(ctx context.Context, server *postgres.Server) (*Reader, error) {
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
	// Without row security, a query fails if a policy would hide rows.
	_, err = r.conn.Exec(ctx, `SET row_security = off; SET jit = off; SET lock_timeout = '1min';
		SET application_name = 'troupe table diff'`)
	if err != nil {
		r.Close()
	}
	return err
}

// Close implements [stored.Reader].
func (r *Reader) Close() {
	if r.conn != nil {
		postgres.Close(r.conn.PgConn())
	}
}

// storage describes the files of a table, and of the partitions and tables that inherit from it.
type storage struct {
	// pages is the length of the longest file, or 0 if the server cannot read ranges of pages.
	pages int64
	// files changes with each rewrite and truncation.
	files string
}

func (r *Reader) storageOf(ctx context.Context, name stored.Name) (s storage, err error) {
	err = r.each(ctx, `SELECT coalesce(string_agg(relfilenode::text, ',' ORDER BY c.oid), ''),
			CASE WHEN current_setting('server_version_num')::int >= 140000
				AND bool_and(relkind = 'p' OR amname IS NOT DISTINCT FROM 'heap')
			THEN coalesce(max(pg_relation_size(c.oid)), 0) / current_setting('block_size')::int ELSE 0 END
		FROM pg_class c LEFT JOIN pg_am a ON a.oid = relam
		WHERE c.oid = ANY (array(WITH RECURSIVE down(below) AS (SELECT $1::text::regclass::oid
			UNION SELECT inhrelid FROM down JOIN pg_inherits ON inhparent = below) TABLE down))`,
		[]any{quote(name)}, []any{&s.files, &s.pages}, func() {})
	return s, err
}

// Scan implements [stored.Reader].
func (r *Reader) Scan(ctx context.Context, s stored.Scan) error {
	err := r.scan(ctx, s)
	if err != nil {
		r.Close() // a result or a transaction may be open
	}
	if postgres.SQLState(err) == "42501" {
		return fmt.Errorf("%w: the user needs SELECT, and BYPASSRLS if the table has row-level security", err)
	}
	return err
}

func (r *Reader) scan(ctx context.Context, s stored.Scan) error {
	before, err := r.storageOf(ctx, s.Table.Name)
	if err != nil {
		return err
	}
	var list []string
	for _, i := range s.Columns {
		c := s.Table.Columns[i]
		list = append(list, pgx.Identifier{c.Name}.Sanitize()+casts[c.Declared])
	}
	query := "SELECT " + strings.Join(list, ", ") + " FROM " + quote(s.Table.Name)
	if s.Search != nil {
		c := s.Table.Columns[s.Search.Column]
		query += " WHERE " + pgx.Identifier{c.Name}.Sanitize() + " = ANY ($1::" + searchTypes[c.Declared] + "[])"
		return r.read(ctx, s, query, []byte(`{"`+strings.Join(s.Search.Values, `","`)+`"}`))
	}
	if before.pages <= chunkPages {
		return r.read(ctx, s, query)
	}
	if err := r.readChunks(ctx, s, query, before.pages); err != nil {
		return err
	}
	after, err := r.storageOf(ctx, s.Table.Name)
	if err == nil && after.files != before.files {
		return stored.ErrMigrated
	}
	return err
}

// readChunks reads one snapshot in ranges of pages. The rollback after each range releases the
// table's lock, so a migration and the writers that queue after it wait for one range at most.
func (r *Reader) readChunks(ctx context.Context, s stored.Scan, query string, pages int64) error {
	_, err := r.conn.Exec(ctx, `BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY; SET LOCAL enable_seqscan = off;
		SELECT 1; SAVEPOINT chunk`)
	for first := int64(0); first < pages && err == nil; first += chunkPages {
		condition := fmt.Sprintf(" WHERE ctid >= '(%d,0)'", first)
		if first+chunkPages < pages {
			condition += fmt.Sprintf(" AND ctid < '(%d,0)'", first+chunkPages)
		}
		err = r.read(ctx, s, query+condition)
		if err == nil {
			_, err = r.conn.Exec(ctx, "ROLLBACK TO chunk")
		}
	}
	if err == nil {
		_, err = r.conn.Exec(ctx, "ROLLBACK")
	}
	return err
}

func (r *Reader) read(ctx context.Context, s stored.Scan, query string, args ...[]byte) error {
	formats := make([]int16, len(s.Columns))
	for i, column := range s.Columns {
		if s.Table.Columns[column].Kind == stored.Bytes {
			formats[i] = pgx.BinaryFormatCode
		}
	}
	result := r.conn.PgConn().ExecParams(ctx, query, args, nil, nil, formats)
	for result.NextRow() {
		if err := s.Visit(result.Values()); err != nil {
			return err
		}
	}
	_, err := result.Close()
	return err
}
