package dbsink

import (
	"context"
	"errors"
	"fmt"

	"github.com/troupe-broker/troupe/apps/connect/database/cdc"
	"github.com/troupe-broker/troupe/apps/connect/worker/convert"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// checkNested refuses to overwrite a column with an object that lacks an unchanged value, as the
// row of an update does after HoistField.
func (r *Row) checkNested() error {
	if r.Op == OpInsert || r.Change.IsEvent {
		return nil
	}
	for _, f := range r.Fields[r.Keys:] {
		if hasPlaceholder(f.Data) && !cdc.IsPlaceholder(f.Value) && r.Change.IsFlattened() {
			return fmt.Errorf("the field %q has a placeholder for an unchanged long value: give the source's table REPLICA IDENTITY FULL", f.Name)
		}
	}
	return nil
}

// hasPlaceholder reports whether an object has one at any depth.
func hasPlaceholder(d connect.Data) (has bool) {
	for _, inner := range convert.Fields(d) {
		has = has || cdc.IsPlaceholder(inner.Value) || hasPlaceholder(inner)
	}
	return has
}

// markInserted gives the unchanged values of an insert the placeholder, or NULL if their columns
// cannot hold it, unless that loss stops the task.
func (s *Sink) markInserted(record *connect.Record, sh *Shape, r *Row) error {
	for i := range r.Fields {
		f := &r.Fields[i]
		if !f.isUnchanged {
			continue
		}
		if err := cdc.CheckUnchanged(&s.task.Task, record, f.Name); err != nil {
			return err
		}
		f.Value = nil
		if text := sh.Writer.StandIn(i); text != nil {
			f.Exact = text
		}
	}
	return nil
}

// insertIncomplete handles the refusal of a change. A create that lacks the values of a row which
// was never here inserts what it has.
func (s *Sink) insertIncomplete(ctx context.Context, c change, refusal error) error {
	if !errors.Is(refusal, ErrNoRow) || !c.isCreate {
		return refusal
	}
	if err := s.checkIncomplete(c.record); err != nil {
		return errors.Join(err, s.commitApplied(ctx))
	}
	c.shape = c.shape.Writer.Incomplete()
	return s.apply(ctx, []change{c})
}

// checkIncomplete asks about a new row without its long values.
func (s *Sink) checkIncomplete(record *connect.Record) error {
	c := cdc.Parse(record)
	if c.IsSettledLater() && s.options.deletes != "false" {
		return nil
	}
	loss := connect.Loss{Cause: "a new row lacks its unchanged long values",
		Remedy: "give the source's table REPLICA IDENTITY FULL for later changes"}
	if !c.MayBeNew() {
		loss.Consent = "trust.tables=true"
	}
	return s.checkLoss(record, "", loss)
}
