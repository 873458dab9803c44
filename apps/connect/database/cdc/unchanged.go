package cdc

import (
	"fmt"
	"strings"

	"github.com/troupe-broker/troupe/apps/connect/shared/scrub"
	"github.com/troupe-broker/troupe/apps/connect/worker/convert"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// IsUnchanged reports whether a field of the row stands for a value that the record lacks.
func (c *Change) IsUnchanged(column string, value any) bool {
	switch {
	case c.has(unchangedHeader, column):
		return true
	case !c.isPlaceholder(column, value):
		return false
	case c.IsEvent:
		return c.Op == Update || c.Op == Create && c.OldKey() != nil
	}
	return c.IsFlattened()
}

// NeedsEarlier reports whether the record lacks long values that no later one is known to bring.
func (c *Change) NeedsEarlier() bool {
	return !c.IsSuperseded() && (hasPrefix(c.headers, unchangedHeader) || c.placeholders() != nil)
}

// IsSettledLater reports whether later events settle a new row that lacks long values. Troupe's
// source reads those from the table. It leaves them out if the row is gone by then, and a delete
// follows. Or their column was altered, and it reads the table again or reports missing values.
func (c *Change) IsSettledLater() bool { return c.IsOwn() && c.MayBeNew() }

// isPlaceholder is false for a real value that equals one.
func (c *Change) isPlaceholder(column string, value any) bool {
	return IsPlaceholder(value) && !c.has(After, column)
}

// placeholders returns the fields of the row that have one in the place of their value.
func (c *Change) placeholders() (names []string) {
	for name, d := range convert.Fields(c.Row) {
		if c.isPlaceholder(name, d.Value) {
			names = append(names, name)
		}
	}
	return names
}

// MoveUnchanged has the marks of unchanged values follow the fields of a row that is edited. to
// returns a field's new name, or "" if it is removed.
func MoveUnchanged(r *connect.Record, row connect.Data, to func(name string) string) {
	if !hasPrefix(r.Headers, unchangedHeader) || parseValue(row).hasRows {
		return // an envelope's fields are no columns
	}
	var moved []connect.Header
	for _, h := range r.Headers {
		name, isMark := strings.CutPrefix(h.Key, unchangedHeader)
		if _, has := row.Field(name); isMark && has {
			if to(name) == "" {
				continue
			}
			h.Key = unchangedHeader + to(name)
		}
		moved = append(moved, h)
	}
	r.Headers = moved
}

// CheckUnchanged returns an error if a transform has moved the field of an unchanged value away
// from its mark. A sink would write the field's null over the value.
func (o *Original) CheckUnchanged(r *connect.Record) error {
	now := Parse(r)
	isMarked := func(name string) bool { return now.has(unchangedHeader, name) }
	for _, c := range o.columns {
		if c.header != unchangedHeader+c.name || !isMarked(c.name) || fieldJSON(now.Row, c.name) != "" {
			continue
		}
		isMoved := r.Value.Value == nil && c.inRow == "null" // its null has become a tombstone
		for name, field := range convert.Fields(now.Row) {
			if _, isOld := o.old.Row.Field(name); !isOld && !isMarked(name) && !IsPlaceholder(field.Value) {
				isMoved = isMoved || toJSON(field.Value) == c.inRow || hasBelow(field, c.name)
			}
		}
		if isMoved {
			return fmt.Errorf("the long value of %s is unchanged and not in the record, and a transform has moved its field: "+
				"rename it with ReplaceField, or give the table REPLICA IDENTITY FULL", c.name)
		}
	}
	return nil
}

// hasBelow reports whether an object has a field at any depth, other than in a whole change event.
func hasBelow(d connect.Data, name string) (has bool) {
	for other, field := range convert.Fields(d) {
		has = has || other == name || hasBelow(field, name)
	}
	return has && !parseValue(d).isWhole
}

// FollowScrubbed gives a decoded record's headers the names that a converter has given to their
// fields. It changes the headers in place.
func FollowScrubbed(r *connect.Record) {
	for i, h := range r.Headers {
		prefix, name, ok := cutHeader(h.Key)
		if !ok {
			continue
		}
		row := Parse(r).Row
		if row.Value == nil {
			row = r.Key
		}
		if _, has := row.Field(name); has {
			continue
		}
		if _, has := row.Field(scrub.Name(name)); has {
			r.Headers[i].Key = prefix + scrub.Name(name)
		}
	}
}
