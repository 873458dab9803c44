package iceberg

import (
	"errors"
	"slices"

	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/rows"
	"github.com/troupe-broker/troupe/apps/connect/database/cdc"
	"github.com/troupe-broker/troupe/apps/connect/shared/headerless"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// checkLosses fails if the prepared change would not be stored exactly, unless that is accepted.
func (t *target) checkLosses(c *change) error {
	if c.writesRow() {
		if err := t.checkRow(c); err != nil {
			return err
		}
	}
	if t.shape.keys == nil || c.op == opTruncate {
		return nil
	}
	return t.checkExactKey(c)
}

// checkRow checks the values that their columns change, and those that only the headers have.
func (t *target) checkRow(c *change) error {
	sh, task := &t.shape, &t.session.task.Task
	for _, change := range sh.builder.Changes() {
		if change.CanMerge {
			continue
		}
		if err := task.Losses.Check(change.Loss); err != nil {
			return err
		}
	}
	if c.event.IsEnvelope && !c.event.IsEvent { // the table is a history of events
		return headerless.Check(task, c.record)
	}
	return cdc.CheckColumns(task, c.record, func(column string) bool {
		f := sh.findField(c, column)
		if f == nil {
			return false
		}
		concernsOldRow := f.Exact == nil && c.event.IsEvent && sh.keys != nil
		return concernsOldRow || f.IsUnchanged || slices.Contains(sh.omitted, f.Name) || sh.builder.TakesExact(f)
	})
}

// checkExactKey checks a change that could replace or delete the row of another key.
func (t *target) checkExactKey(c *change) (err error) {
	sh, task := &t.shape, &t.session.task.Task
	builder, image := sh.builder, cdc.Image(cdc.After)
	if !c.writesRow() {
		builder = sh.keyBuilder
		image = cdc.Before
	}
	for _, change := range builder.Changes() {
		if change.CanMerge && err == nil {
			err = cdc.CheckKey(task, c.record, change.Column, change.Cause)
		}
	}
	c.event.EachExact(image, func(column string, exact []byte) {
		name := c.newName(c.row, column)
		isColumn := func(key string) bool { return sh.rules.IsSameName(name, key) }
		if err != nil || !slices.ContainsFunc(sh.keys, isColumn) {
			return
		}
		field, has := c.row.Field(column)
		if !has {
			field, _ = c.record.Key.Field(column)
		}
		err = cdc.CheckKeyField(task, c.record, name, field, exact)
	})
	return err
}

// findField returns the field of the latest row for a column of the source, or nil.
func (s *shape) findField(c *change, column string) *rows.Field {
	name := c.newName(c.row, column)
	if i := slices.IndexFunc(s.fields, func(f rows.Field) bool { return f.Name == name }); i >= 0 {
		return &s.fields[i]
	}
	return nil
}

// skip leaves out a record that has no place, if that is accepted. Otherwise it returns a misfit,
// which is no LossError, since errors.tolerance=all skips the same record.
func (s *session) skip(r *connect.Record, column, cause, remedy string) error {
	err := s.task.Losses.Check(connect.Loss{Table: r.From.Topic, Column: column, Cause: cause, Remedy: remedy})
	if err != nil {
		return misfit{errors.New(err.Error())}
	}
	s.status.skipped++
	return nil
}
