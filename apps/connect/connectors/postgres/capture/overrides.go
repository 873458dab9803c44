package capture

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/troupe-broker/troupe/internal/format/text"
)

func (o *options) isSnapshotted(t fmt.Stringer) bool { return o.IsSnapshotted(t.String()) }

// selectFrom returns a query with a result for each column of a table, from a user's query that
// has some of them.
func (d *database) selectFrom(ctx context.Context, t *table, query string) (string, error) {
	query = strings.TrimRight(query, "; \t\r\n")
	described, err := d.conn.PgConn().Prepare(ctx, "", query, nil)
	if err != nil {
		return "", err
	}
	results := make([]string, len(t.columns))
	for i, c := range t.columns {
		results[i] = "NULL"
		if slices.Contains(t.Key, i) || slices.ContainsFunc(described.Fields, func(f pgconn.FieldDescription) bool {
			return f.Name == c.Name
		}) {
			results[i] = quote(c.Name) + c.cast
		}
	}
	return fmt.Sprintf("SELECT %s FROM (%s\n) selected", strings.Join(results, ", "), query), nil
}

// readQuery reads a table in the order of a user's query, or all of it without one. It has no
// border, so it begins again after an interruption, and the stream must have all of its changes.
func (s *source) readQuery(ctx context.Context, n *snapshot, l *listed, query string) error {
	progress := text.Escape(l.String())
	t, _, err := s.beginTable(ctx, n, l, progress)
	if err != nil {
		return err
	}
	statement := l.query(t, nil).sql()
	if query != "" {
		statement, err = n.selectFrom(ctx, t, query)
	}
	if err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	rows := n.conn.PgConn().ExecParams(ctx, statement, nil, nil, nil, nil)
	row, source := make([]cell, len(t.columns)), s.sender.newSource(t, &n.source)
	for isFirst := true; rows.NextRow(); isFirst = false {
		if isFirst {
			n.MarkTableEnd()
		}
		if s.events.IsFull() {
			if err := s.flushRows(ctx, n, progress); err != nil {
				return err
			}
		}
		s.events.CopyRow(row, rows.Values())
		n.NoteRow(s.events.Add(&t.Table, "r", nil, row, source), isFirst)
	}
	if _, err := rows.Close(); err != nil {
		return err
	}
	return n.unlock(ctx)
}
