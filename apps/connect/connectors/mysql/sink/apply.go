package sink

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/apps/connect/connectors/mysql"
	"github.com/troupe-broker/troupe/apps/connect/database/dbsink"
)

const (
	// statementBytesMax ends a statement of many rows.
	statementBytesMax = 1 << 20
	// deletedMax is the number of keys in a delete. With too many, the server reads the whole table.
	deletedMax = 500
	// deadlockPause grows with each further deadlock of a batch.
	deadlockPause = 10 * time.Millisecond
)

// Apply runs the statements again after a deadlock. They are all that the transaction has.
func (db *database) Apply(ctx context.Context, statements []dbsink.Statement) error {
	if isIrrevocable(statements) {
		return errIrrevocable
	}
	return db.repeatAfterDeadlocks(ctx, func() error {
		err := db.applyOnce(ctx, statements)
		if err == nil || db.conn.IsClosed() {
			return err
		}
		return cmp.Or(db.run(ctx, "ROLLBACK", "BEGIN"), err)
	})
}

// repeatAfterDeadlocks is for work that a deadlock undoes whole.
func (db *database) repeatAfterDeadlocks(ctx context.Context, work func() error) error {
	deadline := time.Now().Add(db.options.Timeout)
	for pause := deadlockPause; ; pause = min(2*pause, time.Second) {
		err := work()
		if mysql.Code(err) != mysql.CodeDeadlock || time.Now().After(deadline) {
			return err
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(pause):
		}
	}
}

// isIrrevocable reports whether a refusal could leave some of the changes in a table.
func isIrrevocable(statements []dbsink.Statement) bool {
	return slices.ContainsFunc(statements, func(st dbsink.Statement) bool {
		return st.Shape.Writer.(*shape).table.lacksRollback && (len(statements) > 1 || st.Count > 1)
	})
}

func (db *database) applyOnce(ctx context.Context, statements []dbsink.Statement) error {
	for _, st := range statements {
		s := st.Shape.Writer.(*shape)
		lines := slices.DeleteFunc(slices.Clone(st.Lines), func(line []byte) bool { return line == nil })
		if err := db.applyLines(ctx, s, lines); err != nil {
			return db.explain(s, err)
		}
	}
	return nil
}

func (db *database) applyLines(ctx context.Context, s *shape, lines [][]byte) error {
	// The server checks the new row of an upsert before it looks for the present one.
	isWhole := len(s.absent) == 0 && !slices.ContainsFunc(s.key(), func(c *column) bool { return c.isGenerated })
	switch {
	case s.Op == dbsink.OpTruncate: // TRUNCATE would commit
		return db.run(ctx, "DELETE FROM "+s.table.SQL)
	case s.Op == dbsink.OpDelete:
		return db.deleteRows(ctx, s, lines)
	case s.Op == dbsink.OpInsert && isWhole:
		return db.insertRows(ctx, s, lines, "")
	case s.Op == dbsink.OpUpsert && isWhole:
		err := db.insertRows(ctx, s, lines, s.upsertSQL())
		if mysql.Code(err) != codeOverflow || !s.mayMeetOthers || len(lines) > 1 {
			return err
		}
		// Plain statements get the error that names the index.
	}
	for _, line := range lines {
		if err := db.applyRow(ctx, s, valuesOf(line)); err != nil {
			return err
		}
	}
	return nil
}

func (db *database) insertRows(ctx context.Context, s *shape, lines [][]byte, end string) error {
	for i, line := range lines {
		lines[i] = line[:len(line)-len(separator)]
	}
	return db.runJoined(ctx, "INSERT INTO "+s.table.SQL+" ("+names(s.columns)+") VALUES (", lines, "),(", ")"+end)
}

func (db *database) deleteRows(ctx context.Context, s *shape, lines [][]byte) error {
	for i, line := range lines {
		lines[i] = []byte(s.matchSQL(valuesOf(line)))
	}
	for some := range slices.Chunk(lines, deletedMax) {
		if err := db.runJoined(ctx, "DELETE FROM "+s.table.SQL+" WHERE ", some, " OR ", ""); err != nil {
			return err
		}
	}
	return nil
}

// runJoined runs as many statements as the items need to fit into packets.
func (db *database) runJoined(ctx context.Context, start string, items [][]byte, between, end string) error {
	limit := min(statementBytesMax, db.packetMax/2) - len(end)
	for len(items) > 0 {
		sql := append(append(db.buffer[:0], start...), items[0]...)
		for items = items[1:]; len(items) > 0 && len(sql)+len(items[0]) < limit; items = items[1:] {
			sql = append(append(sql, between...), items[0]...)
		}
		if len(sql) <= statementBytesMax {
			db.buffer = sql
		}
		if err := db.run(ctx, string(sql)+end); err != nil {
			return err
		}
	}
	return nil
}

// applyRow applies a change that cannot share a statement.
func (db *database) applyRow(ctx context.Context, s *shape, values []string) error {
	key, rest := values[:s.Keys], values[s.Keys:]
	switch {
	case s.Op == dbsink.OpInsert:
		return db.run(ctx, s.insertSQL(values))
	case s.Op == dbsink.OpMove: // rest is the new key; if that has a row, the move counts as bad
		return db.run(ctx, s.updateSQL(s.key(), rest, key))
	case len(rest) > 0:
		if changed, err := db.exec(ctx, s.updateSQL(s.columns[s.Keys:], rest, key)); err != nil || changed > 0 {
			return err
		}
	}
	if s.Op == dbsink.OpUpdate {
		return nil
	}
	// A row that had those values already does not count as changed.
	row, err := db.queryRow(ctx, "SELECT 1 FROM "+s.table.SQL+" WHERE "+s.matchSQL(key)+" LIMIT 1")
	switch {
	case err != nil || row != nil:
		return err
	case s.Op == dbsink.OpPatch:
		return dbsink.ErrNoRow
	}
	return db.run(ctx, s.insertSQL(values))
}
