package iceberg

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/troupe-broker/troupe/apps/connect/iceberg/delta"
	"github.com/troupe-broker/troupe/apps/connect/iceberg/rows"
	"github.com/troupe-broker/troupe/apps/connect/iceberg/spec"
	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// Iceberg cannot promote a long to a double. So a number of plain JSON that does not fit gets a new
// column of the same name, in one commit with copies of all files.

// widenedProperty is set in a table in which the sink has replaced a column.
const widenedProperty = "troupe.widened"

// prepareWidened is [target.prepareRow] that widens the columns of numbers if they need that.
func (t *target) prepareWidened(ctx context.Context, c *change, later []connect.Record) error {
	for {
		err := t.prepareRow(ctx, c, later)
		narrow, isNarrow := errors.AsType[*rows.NarrowError](err)
		if !isNarrow || narrow.Column == 0 || !t.session.options.evolves {
			return err
		}
		cause := t.fixed[narrow.Column]
		if cause == nil {
			cause = t.widen(ctx, narrow.Column)
		}
		if errors.Is(cause, delta.ErrFixed) {
			return misfit{fmt.Errorf("%w; %w", err, cause)}
		}
		if cause != nil {
			return cause
		}
	}
}

// widen also returns nil if another writer has changed the schema first.
func (t *target) widen(ctx context.Context, column int) error {
	m := t.table.Metadata()
	next := m.Schema().Clone()
	for _, s := range m.Schemas {
		next.ID = max(next.ID, s.ID+1)
	}
	for id := column; ; {
		if err := t.shape.widen(m, next, id); err != nil {
			return misfit{err}
		}
		if err := t.commit(ctx); err != nil {
			return err
		}
		err := t.copyFiles(ctx, m, m.Schema(), next)
		// An earlier row needs more.
		if narrow, isNarrow := errors.AsType[*rows.NarrowError](err); isNarrow {
			id = narrow.Column
			continue
		}
		if errors.Is(err, delta.ErrFixed) {
			t.fixed[column] = err
		}
		return cmp.Or(err, t.bind())
	}
}

// copyFiles commits a widening, unless the table's schema is no longer that of base.
func (t *target) copyFiles(ctx context.Context, base *spec.Metadata, from, to *spec.Schema) error {
	t.session.task.Report("widening", text.Escape(t.name))
	defer t.session.task.Report("widening", "")
	w := delta.Widening{Table: t.table, From: from, To: to}
	return t.session.retry(ctx, func() error {
		if err := t.refresh(ctx); err != nil {
			return err
		}
		m, isNew := t.table.Metadata(), to.ID != base.CurrentSchemaID
		if m.CurrentSchemaID != base.CurrentSchemaID || (!isNew && t.narrowedSchema() == nil) {
			return nil
		}
		c, err := w.Change(ctx)
		if err != nil {
			return err
		}
		c.Requirements = []spec.Requirement{spec.AssertCurrentSchema(base.CurrentSchemaID),
			spec.AssertLastColumnID(base.LastColumnID)}
		if isNew {
			c.Properties = map[string]string{widenedProperty: "true"}
			c.Updates = []spec.Update{spec.AddSchema(to, to.LastID()), spec.SetCurrentSchema(-1)}
		}
		return t.table.Commit(ctx, c)
	})
}

// narrowedSchema returns that of the table's files, if they predate a widening, or else nil.
func (t *target) narrowedSchema() *spec.Schema {
	m, head := t.table.Metadata(), t.table.Snapshot()
	for _, s := range m.Schemas {
		if head != nil && head.SchemaID != nil && *head.SchemaID == s.ID && m.Properties[widenedProperty] != "" {
			return delta.Narrowed(m.Schema(), s)
		}
	}
	return nil
}

// repeatWidening follows a rollback, which brings back the old files but not their schema.
func (t *target) repeatWidening(ctx context.Context) error {
	if from := t.narrowedSchema(); from != nil {
		return t.copyFiles(ctx, t.table.Metadata(), from, t.table.Metadata().Schema())
	}
	return nil
}

// widen replaces a column of next, and then others until the fields fit.
func (s *shape) widen(m *spec.Metadata, next *spec.Schema, id int) error {
	rules := s.options.rules
	rules.Drop = func(string) {} // new fields get their columns afterwards
	for {
		if err := s.checkReplaceable(m, id); err != nil {
			return err
		}
		column, _ := next.Field(id)
		column.Type = rows.Wider(column.Type)
		column.ID = max(m.LastColumnID, next.LastID()) + 1
		_, err := rules.NewBuilder(next, m.NameMapping()).Build(s.fields)
		narrow, isNarrow := errors.AsType[*rows.NarrowError](err)
		if !isNarrow {
			return err
		}
		id = narrow.Column
	}
}

func (s *shape) checkReplaceable(m *spec.Metadata, id int) error {
	isUsed := slices.Contains(m.Schema().IdentifierFieldIDs, id) || slices.Contains(s.keys, m.Schema().Name(id))
	for _, p := range m.Specs {
		isUsed = isUsed || slices.ContainsFunc(p.Fields, func(f spec.PartitionField) bool { return f.SourceID == id })
	}
	if isUsed {
		return fmt.Errorf("%w, since the key or the partitioning uses it", delta.ErrFixed)
	}
	for name, ref := range m.Refs {
		if ref.Type != "tag" && name != cmp.Or(s.branch, spec.MainBranch) {
			return fmt.Errorf("%w, since another branch shares it", delta.ErrFixed)
		}
	}
	return nil
}
