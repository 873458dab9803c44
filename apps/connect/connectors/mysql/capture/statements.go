package capture

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/troupe-broker/troupe/apps/connect/connectors/mysql/binlog"
	"github.com/troupe-broker/troupe/apps/connect/connectors/mysql/schema"
	core "github.com/troupe-broker/troupe/apps/connect/database/capture"
	"github.com/troupe-broker/troupe/apps/connect/database/cdc"
)

func (s *source) applyStatement(ctx context.Context, e *binlog.Event) error {
	x := &s.transaction
	q, err := e.Statement()
	if err != nil {
		return err
	}
	verb, _ := binlog.Control(q.Query)
	if verb == "BEGIN" || verb == "XA START " {
		x.event = 0
		x.thread = int64(q.SlaveProxyID)
	}
	if x.id == "" && s.boundaries != nil {
		x.id = fmt.Sprintf("file=%s,pos=%d", x.group.Start.File, e.Pos)
	}
	if verb != "" {
		return nil
	}
	switch statement := s.tables.dialect.Parse(&q); {
	case statement.Kind == schema.KindDML && s.tracker != nil:
		return s.tracker.takeDML(statement)
	case statement.Kind == schema.KindDML:
		return s.refuseDML(ctx, statement)
	case x.isResumed: // DDL comes before the rows of its transaction
	case statement.Kind == schema.KindTruncate && s.tracker != nil:
		s.tracker.takeTruncate(statement)
	case statement.Kind == schema.KindTruncate:
		return s.applyTruncate(e, statement.Tables)
	case s.tracker != nil:
		s.tracker.takeDDL(s.followDDL(e, statement))
	default:
		s.programs = nil
		return s.applyDDL(e, statement)
	}
	return nil
}

func (s *source) applyTruncate(e *binlog.Event, names []schema.Name) error {
	if len(names) == 0 {
		return &undecodable{cause: errors.New("the table of a TRUNCATE cannot be read")}
	}
	if !s.tables.isCaptured(names[0]) {
		return nil
	}
	definition := cmp.Or(s.tables.history.Table(names[0]), &schema.Table{Name: names[0]})
	s.snapshots.noteTableChange(definition.Name, definition.Name)
	if s.options.Skips(cdc.Truncate) {
		s.judge(definition, core.RowsRemoved.Because("truncated, which skipped.operations leaves out"))
		return nil
	}
	if definition.Unknown != "" {
		definition = &schema.Table{Name: definition.Name}
	}
	t, err := s.tables.newTable(definition, nil)
	if err != nil {
		return err
	}
	s.events.Add(t.Table, cdc.Truncate, nil, nil, s.newSource(s.sourceAt(e, t)))
	return nil
}

// followDDL brings the definitions past a statement.
func (s *definitions) followDDL(statement *schema.Statement) (*migration, []schema.Change) {
	m := newMigration(s, statement)
	changes := s.applyGuarded(statement)
	for _, c := range changes {
		m.trace(c)
	}
	for _, name := range m.names {
		m.carryNames(name)
	}
	return m, changes
}

// followDDL also brings the table maps, the schema events and the snapshots past a statement.
func (s *source) followDDL(e *binlog.Event, statement *schema.Statement) *migration {
	m, changes := s.tables.followDDL(statement)
	if len(changes) > 0 {
		s.transaction.hasDDL = true
		clear(s.mapped)
	}
	s.addSchemaEvents(statement, changes, s.sourceAt(e, &table{}))
	for _, c := range changes {
		s.snapshots.followChange(c)
	}
	return m
}

func (s *source) applyDDL(e *binlog.Event, statement *schema.Statement) error {
	m, hasNewTopic := s.followDDL(e, statement), false
	for _, name := range m.names {
		old, t := m.earlier[name], s.tables.history.Table(name)
		isCaptured := t != nil && s.tables.isCaptured(name)
		if !isCaptured && !m.wasCaptured[name] {
			continue
		}
		hasNewTopic = hasNewTopic || !m.wasCaptured[name]
		if t == nil || (t.Unknown != "" && old != nil) { // the old definition has the key
			t = old
		}
		s.judge(t, m.changesOf(name)...)
		if statement.MovedRows != "" {
			s.snapshots.noteTableChange(name, name)
		}
	}
	s.noteCascades(statement)
	if hasNewTopic {
		return s.tables.checkTopics()
	}
	return nil
}

// judge reports a migration unless it is harmless, and plans the snapshot that repairs copies.
func (s *source) judge(t *schema.Table, changes ...core.Change) {
	v := s.options.Judge(core.Migration{Table: t.Name.String(), Changes: changes,
		HasKey: len(t.Key) > 0 && len(s.tables.keyNames(t)) > 0})
	for _, n := range v.Notes {
		s.status.addNote(n)
	}
	if v.ReadsAgain {
		s.snapshots.readAgain(t.Name)
	}
}

// judgeAllowedColumns handles the columns that earlier lists have left out.
func (s *source) judgeAllowedColumns(earlier scope) {
	lists := earlier.filter("column")
	for _, t := range s.tables.capturedTables() {
		var changes []core.Change
		for _, c := range t.Columns {
			if names := namesOf(t, &c); !allowsColumn(lists, names) && allowsColumn(s.options.Columns, names) {
				changes = append(changes, core.ColumnAllowed.OfColumn(c.Name))
			}
		}
		s.judge(t, changes...)
	}
}
