package capture

import (
	"context"
	"errors"
	"fmt"
	"slices"

	core "github.com/troupe-broker/troupe/apps/connect/capture"
	"github.com/troupe-broker/troupe/apps/connect/mysql/schema"
)

// This file is about statements that change rows without row events.

var errStatement = errors.New("a change is logged as a statement: binlog_format must be ROW in every session")

// refuseDML fails if a statement may have changed captured rows. Its text can have secrets.
func (s *source) refuseDML(ctx context.Context, statement *schema.Statement) (err error) {
	tables := statement.Tables
	if i := slices.IndexFunc(tables, s.tables.isCaptured); i >= 0 {
		return &undecodable{tables[i], errStatement}
	}
	if len(tables) == 1 && tables[0].Database == "mysql" { // such as the heartbeat of RDS
		return nil
	}
	if s.programs == nil {
		s.programs, err = s.tables.dialect.ReadPrograms(schema.On(ctx, s.db))
		if err != nil {
			return err
		}
	}
	reach := s.programs.Reach(statement)
	for _, name := range reach.Written {
		if s.tables.history.Table(name) != nil && s.tables.isCaptured(name) {
			return &undecodable{name, fmt.Errorf("through a trigger, view or routine, %w", errStatement)}
		}
	}
	for _, name := range reach.Hidden {
		if s.options.follows(name.Database) {
			return &undecodable{cause: fmt.Errorf("%w; the user may not read the definition of %s, which it uses: "+
				"GRANT SELECT, SHOW VIEW ON *.* shows whether a captured table is affected", errStatement, name)}
		}
	}
	if len(tables) == 0 && !reach.CallsRoutine && (statement.Database == "" || s.options.follows(statement.Database)) {
		return &undecodable{cause: errStatement}
	}
	// The catalog proves nothing about programs that are hidden, or have changed since.
	const subject, cause = "a session logged statements", "no visible trigger, view or routine leads to a captured table"
	if !slices.Contains(s.at.Stale, subject+" ("+cause+")") {
		s.status.noteStale(subject, cause)
	}
	return nil
}

// followValues reports the values that DDL has put into existing rows, or reads them.
func (s *source) followValues(statement *schema.Statement, old, t *schema.Table) {
	if old == nil || t == nil || old.Unknown != "" || t.Unknown != "" || !s.tables.isCaptured(t.Name) {
		return
	}
	isAllowed := func(column string) bool { return s.options.Columns.Allows(t.Name.String() + "." + column) }
	converted := statement.Converted(old, t)
	if at := slices.IndexFunc(converted, isAllowed); at >= 0 {
		s.status.noteStale(t.Name.String(), "values of "+converted[at]+" may have been converted"+s.readAltered(t.Name))
	}
	at := slices.IndexFunc(t.Columns, func(c schema.Column) bool {
		wasThere := func(name string) bool { return old.Position(name) >= 0 }
		return !wasThere(c.Name) && !slices.ContainsFunc(c.FormerNames, wasThere) &&
			(c.Default != nil || c.IsGenerated || !c.IsNullable) && isAllowed(c.Name)
	})
	if at >= 0 && (!s.options.Bool("snapshot.added.defaults") || !s.snapshots.readAgain(t.Name)) {
		s.status.noteStale(t.Name.String(), t.Columns[at].Name+" was added with values that earlier events lack")
	}
}

// followMovedRows reports the rows that DDL has removed, and reads those that it has brought.
func (s *source) followMovedRows(statement *schema.Statement) {
	for _, name := range statement.Tables {
		if statement.MovedRows == "" || !s.tables.isCaptured(name) {
			continue
		}
		s.snapshots.noteTableChange(name, name)
		cause := statement.MovedRows
		if slices.Contains(statement.Filled, name) {
			cause += s.readAltered(name)
		}
		s.status.noteStale(name.String(), cause)
	}
}

// readAltered plans a snapshot if the settings ask for it, and returns the end of the table's note.
func (s *source) readAltered(name schema.Name) string {
	if (s.options.Bool("snapshot.altered.tables") || s.options.Bool("snapshot.added.defaults")) &&
		s.snapshots.readAgain(name) {
		return "; read again"
	}
	return ""
}

// readAgain plans a snapshot of a table, unless one has yet to begin. It reports whether the table
// will be read: without a key, consumers would have its rows twice.
func (s *snapshots) readAgain(name schema.Name) bool {
	t := s.tables.history.Table(name)
	if t == nil || len(t.Key) == 0 || !s.tables.isCaptured(name) || !s.options.isSnapshotted(name) {
		return false
	}
	const signal = "altered table"
	n, q := &s.at.Snapshot, &s.at.Requests
	for i, unread := range s.unread() {
		isWhole := i < len(n.Tables) || q.Blocking[i-len(n.Tables)].Signal == signal
		if unread == t.Name && isWhole && (i > 0 || n.Border == nil) {
			return true
		}
	}
	q.Blocking = append(slices.Clip(q.Blocking), core.Request[schema.Name]{Signal: signal, Table: t.Name})
	return true
}
