package capture

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/jackc/pglogrepl"

	core "github.com/troupe-broker/troupe/apps/connect/database/capture"
)

// A chunk ends only after the last row with its last key. These bound it if keys can repeat.
const tiedRowsMax, tiedBytesMax = 1 << 16, 16 * core.BatchBytes

// keyError is why no incremental snapshot can read a table by its key.
type keyError struct{ error }

// chunk has consecutive rows of an incremental snapshot.
type chunk struct {
	core.Chunk
	table *table
	// horizon has the transactions that its query saw, and lsn is the end of the log after them.
	horizon horizon
	lsn     pglogrepl.LSN
	// border lies after its last row, and end is the highest key that the snapshot reads.
	border *border
	end    []string
	isLast bool
}

// apply brings the rows up to a change that the query has not seen. It returns false if the chunk
// must be read again: after a truncate, or if the table has been altered.
func (c *chunk) apply(t *table, before, after []cell) bool {
	isSame := func(a, b column) bool {
		return a.Name == b.Name && a.typeOID == b.typeOID && a.modifier == b.modifier && a.isIdentity == b.isIdentity
	}
	if (before == nil && after == nil) || t.Topic != c.table.Topic || !slices.EqualFunc(t.columns, c.table.columns,
		isSame) {
		return false
	}
	if t.unsent != nil && (c.MayRepeatKeys || (after != nil && t.lacksValues(after))) {
		return false // the change has no generated values yet
	}
	if (t.uniqueness == uniqueAtCommit || t.unsent != nil) && !c.MayRepeatKeys {
		c.Remove(&c.table.Table, before, after)
	} else {
		c.Apply(&c.table.Table, before, after)
	}
	return true
}

// readChunk returns the rows after the request's border that fulfill a condition.
func (r *stream) readChunk(ctx context.Context, l *listed, condition string) (_ *chunk, err error) {
	const begin = "BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY; SET LOCAL lock_timeout = '100ms'; SET LOCAL statement_timeout = '10min'"
	if err := r.db.exec(ctx, begin); err != nil {
		return nil, err
	}
	defer func() { err = cmp.Or(r.db.exec(ctx, "ROLLBACK"), err) }()
	c, err := r.beginChunk(ctx, l)
	if err == nil && condition != "" {
		// A text that is valid both with and without parentheses around it is just a condition.
		_, err = r.db.conn.PgConn().Prepare(ctx, "", "SELECT FROM "+l.from()+" WHERE "+condition, nil)
	}
	if err == nil && !c.isLast {
		err = r.fillChunk(ctx, c, l, condition)
	}
	var end int64
	if err == nil {
		err = r.db.scan(ctx, `SELECT (CASE WHEN pg_is_in_recovery() THEN pg_last_wal_replay_lsn() ELSE pg_current_wal_flush_lsn() END
			- '0/0')::int8`, nil, &end)
	}
	if err != nil {
		return nil, err
	}
	c.lsn = pglogrepl.LSN(end)
	return c, nil
}

// beginChunk returns one without rows. A table whose key has changed is read from its beginning.
func (r *stream) beginChunk(ctx context.Context, l *listed) (c *chunk, err error) {
	c = &chunk{}
	c.horizon, err = r.db.readHorizon(ctx)
	if err == nil {
		c.table, _, err = r.db.lock(ctx, l, r.at.Layouts[l.OID].Excluded, l.hasGenerated)
	}
	if err != nil {
		return nil, err
	}
	own := c.table.ownKey()
	c.MayRepeatKeys = own == nil
	c.Key, err = core.ChunkKey(&c.table.Table, own, r.at.Requests.Incremental[0].SurrogateKey)
	if err != nil {
		return nil, keyError{err}
	}
	c.border = borderBy(c.table, l.membership, c.Key)
	if q := r.at.Requests; q.ReadUpTo != nil && slices.Equal(q.ReadUpTo.Columns, c.border.Columns) &&
		slices.Equal(q.ReadUpTo.Types, c.border.Types) {
		c.border = q.ReadUpTo
		c.end = q.End
		return c, nil
	}
	return c, r.findEnd(ctx, c, l)
}

// findEnd reads the highest key, so that a snapshot ends although its table grows.
func (r *stream) findEnd(ctx context.Context, c *chunk, l *listed) error {
	all := c.table.queryBy(l.catalogTable, c.Key)
	if key := all.order(""); c.MayRepeatKeys {
		null, err := r.db.texts(ctx, fmt.Sprintf("SELECT 1 FROM %s WHERE NOT (ROW(%s) IS NOT NULL) LIMIT 1", l.from(), key), nil)
		if null != nil {
			err = keyError{fmt.Errorf("%s has NULL in %s: ask for a blocking snapshot", l, key)}
		}
		if err != nil {
			return err
		}
	}
	highest, err := r.db.texts(ctx, all.highestKey().sql(), nil)
	for _, value := range highest {
		c.end = append(c.end, string(value))
	}
	c.isLast = highest == nil
	return err
}

func (r *stream) fillChunk(ctx context.Context, c *chunk, l *listed, condition string) error {
	size := r.options.ChunkSize()
	b, limit := c.border, min(cmp.Or(r.window.limit, size), size)
	query := l.query(c.table, c.Key).after(b.Last).upTo(c.end).where(condition).first(limit)
	rows := r.db.readRows(ctx, query)
	var buffer core.Events
	var row []cell
	isFull := func() bool {
		if c.MayRepeatKeys {
			return c.Len() > tiedRowsMax || (buffer.Bytes > tiedBytesMax && c.Len() > 1)
		}
		return buffer.Bytes >= core.BatchBytes
	}
	for !isFull() && rows.NextRow() {
		row = make([]cell, len(c.table.columns))
		buffer.CopyRow(row, rows.Values())
		c.Hold(&c.table.Table, row)
	}
	c.isLast = c.Len() < limit && !isFull()
	if !c.isLast {
		c.border = b.after(row, c.Key)
	}
	r.window.limit = c.Len() + c.Len()/4 + 1
	if _, err := rows.Close(); err != nil || !c.MayRepeatKeys || !isFull() {
		return err
	}
	if limit == 1 {
		return keyError{fmt.Errorf("too many rows of %s have the same %s: ask for a blocking snapshot", l, query.order(""))}
	}
	r.window.limit = max(min(limit, c.Len())/8, 1)
	return errStale
}
