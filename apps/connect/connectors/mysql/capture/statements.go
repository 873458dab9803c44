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
	"github.com/troupe-broker/troupe/apps/connect/tables/tablestatus"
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
		return s.applyTruncate(ctx, e, statement.Tables)
	case s.tracker != nil:
		s.tracker.takeDDL(s.followDDL(e, statement))
	default:
		s.programs = nil
		return s.applyDDL(ctx, e, statement)
	}
	return nil
}

func (s *source) applyTruncate(ctx context.Context, e *binlog.Event, names []schema.Name) error {
	if len(names) == 0 {
		return &undecodable{cause: errors.New("the table of a TRUNCATE cannot be read")}
	}
	if !s.tables.isCaptured(names[0]) {
		return nil
	}
	definition := cmp.Or(s.tables.history.Table(names[0]), &schema.Table{Name: names[0]})
	s.snapshots.noteTableChange(definition.Name, definition.Name)
	if s.options.Skips(cdc.Truncate) {
		s.status.note(tablestatus.MissingDeletes, definition.Name.String(), "truncated, which skipped.operations leaves out")
		return nil
	}
	return s.addTruncate(ctx, e, definition)
}

func (s *source) addTruncate(ctx context.Context, e *binlog.Event, definition *schema.Table) error {
	if definition.Unknown != "" {
		definition = &schema.Table{Name: definition.Name}
	}
	t, err := s.tables.newTable(definition, nil)
	if err != nil {
		return err
	}
	if e == nil {
		return s.events.AddTruncate(ctx, s.task, t.Table, s.snapshots.snapshotSource(t, "false"))
	}
	return s.events.AddTruncate(ctx, s.task, t.Table, s.newSource(s.sourceAt(e, t)))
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

func (s *source) applyDDL(ctx context.Context, e *binlog.Event, statement *schema.Statement) error {
	m, hasNewTopic := s.followDDL(e, statement), false
	if s.cascades.areOutdatedBy(statement) {
		s.cascades = nil
	}
	changes := s.topics.follow(m)
	for _, name := range m.names {
		old, t := m.earlier[name], s.tables.history.Table(name)
		hasNewTopic = hasNewTopic || (t != nil && !m.wasCaptured[name] && s.tables.isCaptured(name))
		if changes[name] == nil {
			continue
		}
		if t == nil || (t.Unknown != "" && old != nil) { // the old definition has the key
			t = old
		}
		if err := s.migrate(ctx, e, t, changes[name]); err != nil {
			return err
		}
		if statement.MovedRows != "" {
			s.snapshots.noteTableChange(name, name)
		}
	}
	if hasNewTopic {
		return s.tables.checkTopics()
	}
	return nil
}

// migrate lets the copies of a table follow a statement, or fails. e is nil for a change of the
// settings.
func (s *source) migrate(ctx context.Context, e *binlog.Event, t *schema.Table, changes []core.Change) (err error) {
	m := s.migrationOf(t, changes...)
	if m.NeedsTopic() {
		topic := s.options.TopicName(s.options.Prefix, t.Name.Database, t.Name.Table)
		m.IsCompacted, err = s.task.IsCompacted(ctx, topic)
		if err != nil {
			return err
		}
	}
	v := s.options.Judge(m)
	if v.Truncates {
		err = s.addTruncate(ctx, e, t)
	}
	return cmp.Or(err, s.obey(t.Name, v))
}

// migrationOf counts a table that awaits its snapshot as one with a key: it gets no second reading.
func (s *source) migrationOf(t *schema.Table, changes ...core.Change) core.Migration {
	hasKey := len(t.Key) > 0 && len(s.tables.keyNames(t)) > 0
	return core.Migration{Table: t.Name.String(), Changes: changes, HasKey: hasKey || s.snapshots.awaitsReading(t.Name)}
}

// obey reports a verdict, and plans the snapshot that repairs copies.
func (s *source) obey(name schema.Name, v core.Verdict) error {
	for _, n := range v.Notes {
		s.status.addNote(n)
	}
	if v.ReadsAgain {
		s.snapshots.readAgain(name)
	}
	return v.Stop
}

// judge is [source.migrate] for changes that remove no rows.
func (s *source) judge(t *schema.Table, changes ...core.Change) error {
	return s.obey(t.Name, s.options.Judge(s.migrationOf(t, changes...)))
}

// judgeAllowedColumns handles the columns that earlier lists have left out.
func (s *source) judgeAllowedColumns(earlier scope) error {
	lists := earlier.filter("column")
	for _, t := range s.tables.capturedTables() {
		var changes []core.Change
		for _, c := range t.Columns {
			if names := namesOf(t, &c); !allowsColumn(lists, names) && allowsColumn(s.options.Columns, names) {
				changes = append(changes, core.ColumnAllowed.OfColumn(c.Name))
			}
		}
		if changes == nil {
			continue
		}
		if err := s.judge(t, changes...); err != nil {
			return err
		}
	}
	return nil
}
