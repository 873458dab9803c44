package sink

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/internal/connect/cdc"
	"github.com/troupe-broker/troupe/internal/connect/convert"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// checkNested refuses to overwrite a column with an object that lacks an unchanged value, as the
// row of an update does after HoistField.
func (r *row) checkNested() error {
	if r.op == opInsert || r.change.IsEvent {
		return nil
	}
	for _, f := range r.fields[r.keys:] {
		if hasPlaceholder(f.Data) && !cdc.IsPlaceholder(f.Value) && r.change.IsFlattened() {
			return fmt.Errorf("the field %q has a placeholder for an unchanged long value: give the source's table REPLICA IDENTITY FULL", f.name)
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

// standIn returns the literal for a NOT NULL column whose value is unknown, or "" if there is none.
func (c *column) standIn() string {
	switch {
	case c.isArray:
		return "'{}'"
	case c.kind == "json", c.kind == "jsonb":
		return `'"` + cdc.Unavailable + `"'`
	case c.kind == "hstore":
		return "''"
	case slices.Contains([]string{"text", "varchar", "bpchar", "citext", "bytea", "xml", "tsvector"}, c.kind):
		return "'" + cdc.Unavailable + "'"
	}
	return ""
}

// markInserted gives the unchanged values of an insert the placeholder, or NULL if their columns
// cannot hold it, and reports them.
func (s *sink) markInserted(record *connect.Record, sh *shape, r *row) {
	for i, c := range sh.slots {
		f := &r.fields[i]
		if !f.isUnchanged {
			continue
		}
		s.inexact.NoteUnchanged(&s.task.Task, record, f.name)
		f.Value = nil
		if c == nil {
			continue
		}
		if literal := c.standIn(); strings.Contains(literal, cdc.Unavailable) || literal != "" && c.isRequired {
			f.exact = []byte(strings.Trim(literal, "'"))
		}
	}
}

// insertIncomplete handles the refusal of a change. A create that lacks the values of a row which
// was never here inserts what it has.
func (s *sink) insertIncomplete(ctx context.Context, c change, refusal error) error {
	if !errors.Is(refusal, errNoRow) || !c.isCreate {
		return refusal
	}
	incomplete := *c.shape
	incomplete.op = opIncomplete
	incomplete.writeSQL()
	c.shape = &incomplete
	err := s.apply(ctx, []change{c})
	if err == nil {
		s.reportIncomplete(&c.record)
	}
	return err
}

func (s *sink) reportIncomplete(record *connect.Record) {
	s.counts["incomplete"]++
	s.task.Log.Warn("a new row lacks its long values: set REPLICA IDENTITY FULL in the source",
		"topic", record.From.Topic, "partition", record.From.Number, "offset", record.Offset)
}
