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
	switch statement := s.dialect.Parse(&q); {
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
	if !s.isCaptured(names[0]) {
		return nil
	}
	definition := cmp.Or(s.history.Table(names[0]), &schema.Table{Name: names[0]})
	s.noteTableChange(definition.Name, definition.Name)
	if s.Skips(cdc.Truncate) {
		s.noteStale(definition.Name.String(), "truncated, which skipped.operations leaves out")
		return nil
	}
	if definition.Unknown != "" {
		definition = &schema.Table{Name: definition.Name}
	}
	t, err := s.newTable(definition, nil)
	if err != nil {
		return err
	}
	s.Add(t.Table, cdc.Truncate, nil, nil, s.newSource(s.sourceAt(e, t)))
	return nil
}

func (s *source) applyDDL(e *binlog.Event, statement *schema.Statement) {
	earlier := map[schema.Name]*schema.Table{}
	for _, name := range statement.Tables {
		earlier[name] = s.history.Table(name)
	}
	changes := s.applyGuarded(statement)
	if len(changes) > 0 {
		s.transaction.hasDDL = true
		clear(s.mapped)
	}
	s.addSchemaEvents(statement, changes, s.sourceAt(e, &table{}))
	for _, c := range changes {
		if current := s.history.Table(c.Name); s.isShadow(c.Previous) && current != nil && earlier[c.Name] != nil {
			s.history.Put(withFormerNames(current, earlier[c.Name]))
		}
		if old := earlier[c.Name]; c.Type == "CREATE" && old != nil && old.Unknown == "" && s.isCaptured(c.Name) {
			s.noteStale(c.Name.String(), "dropped by CREATE OR REPLACE")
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
	case from != to && s.isShadow(to): // the first half of an online schema change's swap
		to = from
	case from != to && s.isShadow(from):
		from = to
	case from != to:
		cause = "renamed to " + to.String()
		if hasExisted || !s.isCaptured(from) { // its rows replace others, or are in no topic
			cause += s.readAltered(to)
		}
	case c.Table == nil && hasExisted:
		to = schema.Name{}
		cause = "dropped"
	}
	s.noteTableChange(from, to)
	if cause != "" && (s.isCaptured(from) || s.isCaptured(c.Name)) {
		s.noteStale(from.String(), cause)
	}
}
