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
// cannot hold it, and reports them.
func (s *Sink) markInserted(record *connect.Record, sh *Shape, r *Row) {
	for i := range r.Fields {
		f := &r.Fields[i]
		if !f.isUnchanged {
			continue
		}
		s.inexact.NoteUnchanged(&s.task.Task, record, f.Name)
		f.Value = nil
		if text := sh.Writer.StandIn(i); text != nil {
			f.Exact = text
		}
	}
}

// insertIncomplete handles the refusal of a change. A create that lacks the values of a row which
// was never here inserts what it has.
func (s *Sink) insertIncomplete(ctx context.Context, c change, refusal error) error {
	if !errors.Is(refusal, ErrNoRow) || !c.isCreate {
		return refusal
	}
	c.shape = c.shape.Writer.Incomplete()
	err := s.apply(ctx, []change{c})
	if err == nil {
		s.reportIncomplete(c.record)
	}
	return err
}

func (s *Sink) reportIncomplete(record *connect.Record) {
	s.Counts["incomplete"]++
	s.task.Log.Warn("a new row lacks its long values: set REPLICA IDENTITY FULL in the source",
		"topic", record.From.Topic, "partition", record.From.Number, "offset", record.Offset)
}
