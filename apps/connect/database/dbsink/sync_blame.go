package dbsink

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/troupe-broker/troupe/apps/connect/tables/tablesync"
	"github.com/troupe-broker/troupe/sdk/connect"
)

var errRehearsed = errors.New("the changes are rolled back")

// rehearse applies changes one by one and rolls them back. It returns the index of the last that
// it has tried.
func (w *syncRows) rehearse(ctx context.Context, changes ...change) (last int, err error) {
	err = w.target.transact(ctx, func() error {
		for last = range changes {
			if err := w.applyChanges(ctx, changes[last:last+1], 1); err != nil {
				return err
			}
		}
		return errRehearsed
	})
	if err == errRehearsed {
		err = nil
	}
	return last, err
}

// findRefused returns the error for the first change that the database refuses by itself.
func (w *syncRows) findRefused(ctx context.Context, changes []change) error {
	last, err := w.rehearse(ctx, changes...)
	if !w.target.db.IsRefusal(err) {
		return err
	}
	var r Row
	c, record := &changes[last], changes[last].event()
	// A constraint between rows is the user's, and no column is to blame.
	if c.shape.Writer.ExplainOrder(err) != nil || w.readEvent(&r, record) != nil {
		return tablesync.Refuse("%s: %v", tablesync.DescribeRow(record), err)
	}
	err = w.blameColumn(record, &r, err, func(c change) error {
		_, err := w.rehearse(ctx, c)
		return err
	})
	return fmt.Errorf("%s: %w", tablesync.DescribeRow(record), err)
}

// blameColumn finds the field for which a row is refused, by trying each alone.
func (w *syncRows) blameColumn(record *connect.Record, r *Row, reason error, try func(change) error) error {
	for _, f := range r.Fields {
		if _, err := w.encodeAlone(record, &Row{Op: OpInsert, Fields: []Field{f}}); err != nil {
			return w.misfit(f.Name, err)
		}
	}
	for i, f := range r.Fields {
		part := Row{Op: OpDelete, Keys: 1, Fields: []Field{f}}
		if i >= r.Keys {
			part = Row{Op: r.Op, Keys: r.Keys, Fields: append(slices.Clone(r.Fields[:r.Keys]), f)}
		}
		c, err := w.encodeAlone(record, &part)
		if err != nil {
			break
		}
		err = try(c)
		if w.target.sql.IsBadValue(err) {
			named, _ := errors.AsType[*Misfit](err)
			return w.misfit(cmp.Or(named, &Misfit{Column: f.Name}).Column, err)
		}
		if err != nil && !w.target.db.IsRefusal(err) {
			return err
		}
	}
	return tablesync.Refusal{Reason: reason}
}

// misfit returns the error for a value that its column cannot hold.
func (w *syncRows) misfit(name string, reason error) error {
	if m, hasRemedy := errors.AsType[*Misfit](reason); hasRemedy { // the sync chooses the types
		reason = m.Reason
	}
	reason = fmt.Errorf("the column %s: %v", name, reason)
	if c := w.stated.Column(name); c != nil && w.hasFallback(c) {
		return tablesync.Misfit{Column: name, Reason: reason}
	}
	return tablesync.Refusal{Reason: reason}
}
