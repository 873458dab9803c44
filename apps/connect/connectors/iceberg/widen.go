package iceberg

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/delta"
	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/rows"
	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/spec"
	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/table"
	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// Iceberg can promote few types, and not even a long to a double. For the others, a new column of
// the same name replaces the old column, in one commit with copies of all files.

// prepareWidened is [target.prepareRow] that widens columns if their values need that.
func (t *target) prepareWidened(ctx context.Context, c *change, later []connect.Record) error {
	rules := &t.shape.rules
	for {
		err := t.prepareRow(ctx, c, later)
		narrow, isNarrow := errors.AsType[*rows.NarrowError](err)
		if !isNarrow || !narrow.IsAutomatic || !rules.Evolves {
			return err
		}
		column, _ := t.table.Metadata().Schema().Field(narrow.Column)
		if cause := rules.Fixed[narrow.Column]; cause != nil {
			return misfit{fmt.Errorf("%w; %w", err, cause)}
		}
		if column == nil { // another task has replaced it
			return delta.ErrWidened
		}
		// The next attempt either does without a fixed column's change, or reports the cause.
		known := len(rules.Fixed)
		if err := t.widen(ctx, narrow); err != nil && (!errors.Is(err, delta.ErrFixed) || len(rules.Fixed) == known) {
			return err
		}
	}
}

// widen also returns nil if another writer has changed the schema first. A change that is not
// automatic was asked for in the settings.
func (t *target) widen(ctx context.Context, first *rows.NarrowError) error {
	m := t.table.Metadata()
	next := m.Schema().Clone()
	for narrow := first; ; {
		if err := t.shape.widen(m, next, narrow); err != nil {
			return misfit{err}
		}
		if err := t.commit(ctx); err != nil {
			return err
		}
		err := t.copyFiles(ctx, m, &delta.Widening{From: m.Schema(), To: next, IsForced: !first.IsAutomatic})
		// An earlier row needs more.
		if further, is := errors.AsType[*rows.NarrowError](err); is && further.IsAutomatic && first.IsAutomatic {
			narrow = further
			continue
		}
		if errors.Is(err, delta.ErrFixed) {
			t.shape.rules.Fixed[first.Column] = err
		}
		return cmp.Or(t.bind(), err)
	}
}

// copyFiles commits a widening, unless the table's schema is no longer that of base.
func (t *target) copyFiles(ctx context.Context, base *spec.Metadata, w *delta.Widening) error {
	t.session.task.Report("widening", text.Escape(t.name))
	defer t.session.task.Report("widening", "")
	w.Table = t.table
	w.Builder = (&rows.Rules{Types: t.shape.rules.Types, TypesSetting: t.shape.rules.TypesSetting,
		IsInferred: t.shape.rules.IsInferred, MixesTypes: t.shape.rules.MixesTypes}).NewBuilder(w.To, nil)
	return t.session.retry(ctx, func() error {
		if err := t.refresh(ctx); err != nil {
			return err
		}
		m, isNew := t.table.Metadata(), w.To != base.Schema()
		if m.CurrentSchemaID != base.CurrentSchemaID || (!isNew && t.narrowedSchema() == nil) {
			return nil
		}
		if isNew && w.To.LastID() <= base.LastColumnID { // all types are promoted in place
			return t.table.Commit(ctx, withSchema(table.Change{}, base, w.To))
		}
		c, err := w.Change(ctx)
		if err != nil {
			return err
		}
		c.Requirements = []spec.Requirement{spec.AssertCurrentSchema(base.CurrentSchemaID)}
		if isNew {
			c = withSchema(c, base, w.To)
		}
		if err := t.table.Commit(ctx, c); err != nil {
			return err
		}
		t.logReplaced(w)
		return nil
	})
}

func (t *target) logReplaced(w *delta.Widening) {
	w.To.Walk(func(f *spec.Field, name string, _ []int) {
		if old := w.From.Find(name); old != nil && old.ID != f.ID {
			t.session.task.Log.Info("replaced a column of an Iceberg table", "table", t.name, "column", name,
				"from", old.Type.String(), "to", f.Type.String())
		}
	})
}

// narrowedSchema returns that of the table's files, if they predate a widening, or else nil.
func (t *target) narrowedSchema() *spec.Schema {
	m, head := t.table.Metadata(), t.table.Snapshot()
	for _, s := range m.Schemas {
		if head != nil && head.SchemaID != nil && *head.SchemaID == s.ID && m.Properties[delta.WidenedProperty] != "" {
			return delta.Narrowed(m, s)
		}
	}
	return nil
}

// repeatWidening follows a rollback, which brings back the old files but not their schema.
func (t *target) repeatWidening(ctx context.Context) error {
	if from := t.narrowedSchema(); from != nil {
		m := t.table.Metadata()
		return t.copyFiles(ctx, m, &delta.Widening{From: from, To: m.Schema(), IsForced: true})
	}
	return nil
}

// widen changes a column of next, and then others until the fields fit or the settings are met.
func (s *shape) widen(m *spec.Metadata, next *spec.Schema, narrow *rows.NarrowError) (err error) {
	rules := s.rules
	rules.SkipsNewFields = true // new fields get their columns afterwards
	for narrow != nil {
		column, _ := next.Field(narrow.Column)
		if !column.Type.PromotesTo(narrow.To) {
			if err := s.checkReplaceable(m, column.ID); err != nil {
				rules.Fixed[column.ID] = err
				return fmt.Errorf("%w; %w", narrow, err)
			}
			column.ID = 0
		}
		column.Type = narrow.To
		spec.AssignIDs(next.Fields, max(m.LastColumnID, next.LastID()))
		if !narrow.IsAutomatic {
			narrow = rules.Types.FindOther(next)
			continue
		}
		_, err = rules.NewBuilder(next, m.NameMapping()).Build(s.fields)
		narrow, _ = errors.AsType[*rows.NarrowError](err)
		if (narrow == nil || !narrow.IsAutomatic) && err != nil && !errors.Is(err, rows.ErrTwice) {
			return err
		}
	}
	return next.Check()
}

func (s *shape) checkReplaceable(m *spec.Metadata, id int) error {
	isUsed := false
	m.Schema().Select(id).Walk(func(f *spec.Field, name string, _ []int) {
		isSource := func(p spec.PartitionField) bool { return p.SourceID == f.ID }
		isUsed = isUsed || slices.Contains(m.Schema().IdentifierFieldIDs, f.ID) ||
			slices.Contains(s.rules.Keys, name) || slices.ContainsFunc(partitionFields(m), isSource)
	})
	if isUsed {
		return fmt.Errorf("%w, since the key or the partitioning uses it: the type needs a new table", delta.ErrFixed)
	}
	for name, ref := range m.Refs {
		if ref.Type != "tag" && name != cmp.Or(s.branch, spec.MainBranch) {
			return fmt.Errorf("%w, since another branch shares it", delta.ErrFixed)
		}
	}
	return nil
}
