package capture

import (
	"cmp"
	"context"
	"slices"

	"github.com/troupe-broker/troupe/apps/connect/connectors/postgres"
	core "github.com/troupe-broker/troupe/apps/connect/database/capture"
	"github.com/troupe-broker/troupe/internal/format/text"
)

// lock keeps a table from being altered, and returns it with its size. A table that has been
// rewritten since the snapshot began would look empty in it.
func (d *database) lock(ctx context.Context, l *listed, excluded exclusions, hasGenerated bool) (t *table, bytes int64, err error) {
	_, err = d.conn.Exec(ctx, "SELECT FROM "+l.from()+" LIMIT 0")
	var isSame bool
	if err == nil {
		err = d.scan(ctx, `SELECT coalesce(bool_and(relfilenode = coalesce(pg_relation_filenode(oid), 0)) AND to_regclass($2)::oid = $1, false),
				coalesce(sum(pg_table_size(oid)), 0)::int8
			FROM pg_class WHERE oid = ANY ($1::oid || ARRAY(SELECT relid::oid FROM pg_partition_tree($1::oid)))`,
			[]any{l.OID, l.quoted()}, &isSame, &bytes)
	}
	if postgres.SQLState(err) == undefinedTable || err == nil && !isSame {
		err = errStale
	}
	if err != nil {
		return nil, 0, err
	}
	columns, err := d.readColumns(ctx, l.OID, hasGenerated)
	if err != nil {
		return nil, 0, err
	}
	isUnlisted := func(c column) bool { return l.columns != nil && !slices.Contains(l.columns, c.Name) }
	hasList := slices.ContainsFunc(columns, func(c column) bool { return isUnlisted(c) && !c.isGenerated })
	columns = slices.DeleteFunc(columns, func(c column) bool { return hasList && isUnlisted(c) })
	t, err = d.newTable(ctx, l.OID, l.Schema, l.Name, columns, excluded)
	return t, bytes, err
}

// query returns one for the rows that the publication has.
func (l *listed) query(t *table, key []int) rowQuery {
	return t.queryBy(l.catalogTable, key).where(l.rowFilter)
}

// continueBorder returns a copy of the position's border if it fits a table, or else a new one.
func (s *source) continueBorder(t *table, l *listed) *border {
	b := newBorder(t, l.membership)
	if old := s.at.ReadUpTo; old != nil {
		if _, ok := old.find(t); ok && (old.IsHashed || slices.Equal(old.Columns, b.Columns)) {
			return new(*old)
		}
		s.task.Log.Warn("a table is read from its beginning, because its key has changed", "table", t.String())
		s.tables.noteStale(t.String(), "read again with another key")
	}
	s.at.ReadUpTo = nil
	return b
}

// beginTable locks a table for a snapshot, and returns it with its size. It adds any truncate that
// is due.
func (s *source) beginTable(ctx context.Context, n *snapshot, l *listed, progress string) (*table, int64, error) {
	s.task.Report("snapshot", progress)
	t, bytes, err := n.lock(ctx, l, s.at.Layouts[l.OID].Excluded, s.options.Bool(generatedSetting))
	if err != nil {
		return nil, 0, err
	}
	s.tables.reportFindings(t)
	if s.tables.takeTruncate(l) {
		source := s.sender.newSource(t, &n.source)
		source.Values[core.SourceSnapshot] = "false"
		err = s.events.AddTruncate(ctx, s.task, &t.Table, source)
	}
	return t, bytes, cmp.Or(s.tables.failure, err)
}

func (s *source) readTable(ctx context.Context, n *snapshot, l *listed, progress string) error {
	const smallBytes = 256 << 10
	if query := s.options.Overrides[l.String()]; query != "" {
		return s.readQuery(ctx, n, l, query)
	}
	t, bytes, err := s.beginTable(ctx, n, l, progress)
	if err != nil {
		return err
	}
	b := s.continueBorder(t, l)
	isSorted := !b.IsHashed || b.Last != nil || bytes > smallBytes // otherwise it is in one batch
	keyColumns, _ := b.find(t)
	query := l.query(t, keyColumns)
	if !b.IsHashed {
		query = query.after(b.Last).sorted()
	} else if isSorted {
		query = query.byHash(b.hash(), b.Last)
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	rows := n.readRows(ctx, query)
	row, source, skip := make([]cell, len(t.columns)), s.sender.newSource(t, &n.source), b.Ties
	for count := 0; rows.NextRow(); count++ {
		values := rows.Values()
		if skip > 0 && string(values[len(row)]) == b.Last[0] {
			skip--
			count--
			continue
		}
		if count == 0 {
			n.MarkTableEnd()
		}
		if s.events.IsFull() && (isSorted || count == 0) {
			if count > 0 {
				s.at.ReadUpTo = b.after(row, keyColumns)
			}
			if err := s.flushRows(ctx, n, progress); err != nil {
				return err
			}
		}
		s.events.CopyRow(row, values)
		if len(values) > len(row) {
			b.count(values[len(row)])
		}
		n.NoteRow(s.events.Add(&t.Table, "r", nil, row, source), count == 0)
	}
	if _, err := rows.Close(); err != nil {
		return err
	}
	return n.unlock(ctx)
}

// unlock ends the reading of a table. The server has room for only a few thousand locks.
func (n *snapshot) unlock(ctx context.Context) error { return n.exec(ctx, "ROLLBACK TO unlocked") }

func (s *source) flushRows(ctx context.Context, n *snapshot, progress string) error {
	s.task.Report("snapshot", progress+", "+text.Plural(n.Rows, "row"))
	return s.sender.flush(ctx)
}
