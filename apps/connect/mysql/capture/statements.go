package capture

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/troupe-broker/troupe/apps/connect/cdc"
	"github.com/troupe-broker/troupe/apps/connect/mysql/binlog"
	"github.com/troupe-broker/troupe/apps/connect/mysql/schema"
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
	case statement.Kind == schema.KindDML:
		return s.refuseDML(ctx, statement)
	case x.isResumed: // DDL comes before the rows of its transaction
	case statement.Kind == schema.KindTruncate:
		return s.applyTruncate(e, statement.Tables)
	default:
		s.programs = nil
		s.applyDDL(e, statement)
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
		s.status.noteStale(definition.Name.String(), "truncated, which skipped.operations leaves out")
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

func (s *source) applyDDL(e *binlog.Event, statement *schema.Statement) {
	earlier := map[schema.Name]*schema.Table{}
	for _, name := range statement.Tables {
		earlier[name] = s.tables.history.Table(name)
	}
	changes := s.tables.applyGuarded(statement)
	if len(changes) > 0 {
		s.transaction.hasDDL = true
		clear(s.mapped)
	}
	s.addSchemaEvents(statement, changes, s.sourceAt(e, &table{}))
	for _, c := range changes {
		if current := s.tables.history.Table(c.Name); s.tables.isShadow(c.Previous) && current != nil &&
			earlier[c.Name] != nil {
			s.tables.history.Put(withFormerNames(current, earlier[c.Name]))
		}
		if old := earlier[c.Name]; c.Type == "CREATE" && old != nil && old.Unknown == "" &&
			s.tables.isCaptured(c.Name) {
			s.status.noteStale(c.Name.String(), "dropped by CREATE OR REPLACE")
		}
		s.followValues(statement, earlier[c.Name], c.Table)
		s.followChange(c, earlier[c.Name] != nil || statement.Kind == schema.KindDatabase)
	}
	s.followMovedRows(statement)
	s.noteCascades(statement)
}

// followChange informs the snapshots, and reports rows that come or go without events.
func (s *source) followChange(c schema.Change, hasExisted bool) {
	from, to, cause := cmp.Or(c.Previous, c.Name), c.Name, ""
	switch {
	case from != to && s.tables.isShadow(to): // the first half of an online schema change's swap
		to = from
	case from != to && s.tables.isShadow(from):
		from = to
	case from != to:
		cause = "renamed to " + to.String()
		if hasExisted || !s.tables.isCaptured(from) { // its rows replace others, or are in no topic
			cause += s.readAltered(to)
		}
	case c.Table == nil && hasExisted:
		to = schema.Name{}
		cause = "dropped"
	}
	s.snapshots.noteTableChange(from, to)
	if cause != "" && (s.tables.isCaptured(from) || s.tables.isCaptured(c.Name)) {
		s.status.noteStale(from.String(), cause)
	}
}
