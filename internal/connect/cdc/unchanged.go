package cdc

import (
	"fmt"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/internal/connect/scrub"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// NeedsEarlier reports whether a record lacks long values that no later one is known to bring.
func NeedsEarlier(r *connect.Record) bool {
	if hasHeaderBelow(r, SupersededHeader) {
		return false
	}
	row, _, _ := rowsOf(r.Value)
	return hasHeaderBelow(r, UnchangedHeader) || placeholdersOf(r, row) != nil
}

// placeholdersOf returns the fields of a record's row that have one in the place of their value.
func placeholdersOf(r *connect.Record, row connect.Data) (names []string) {
	visit := func(name string, value any) {
		if IsPlaceholder(value) && !slices.ContainsFunc(r.Headers, func(h connect.Header) bool { return h.Key == ValueHeader+name }) {
			names = append(names, name)
		}
	}
	switch v := row.Value.(type) {
	case *connect.Struct:
		for i, f := range v.Schema.Fields {
			visit(f.Name, v.Values[i])
		}
	case connect.Map:
		for _, e := range v {
			name, _ := e.Key.(string)
			visit(name, e.Value)
		}
	}
	return names
}

// MoveUnchanged has the marks of unchanged values follow the fields of a row that is edited. to
// returns a field's new name, or "" if it is removed.
func MoveUnchanged(r *connect.Record, row connect.Data, to func(name string) string) {
	if !hasHeaderBelow(r, UnchangedHeader) {
		return
	}
	if _, _, isEvent := rowsOf(row); isEvent {
		return // its fields are no columns
	}
	var moved []connect.Header
	for _, h := range r.Headers {
		name, isMark := strings.CutPrefix(h.Key, UnchangedHeader)
		if _, has := row.Field(name); isMark && has {
			if to(name) == "" {
				continue
			}
			h.Key = UnchangedHeader + to(name)
		}
		moved = append(moved, h)
	}
	r.Headers = moved
}

// CheckUnchanged returns an error if a transform has moved the field of an unchanged value away
// from its mark. A sink would write the field's null over the value.
func (o *Original) CheckUnchanged(r *connect.Record) error {
	row, _, _ := rowsOf(r.Value)
	oldRow, _, _ := rowsOf(o.value)
	isMarked := func(name string) bool {
		return slices.ContainsFunc(r.Headers, func(h connect.Header) bool { return h.Key == UnchangedHeader+name })
	}
	for _, c := range o.columns {
		if c.header != UnchangedHeader+c.name || !isMarked(c.name) || fieldJSON(row, c.name) != "" {
			continue
		}
		isMoved := r.Value.Value == nil && c.inRow == "null" // its null has become a tombstone
		for _, name := range fieldNames(row) {
			field, _ := row.Field(name)
			if _, isOld := oldRow.Field(name); !isOld && !isMarked(name) && !IsPlaceholder(field.Value) {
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
func hasBelow(d connect.Data, name string) bool {
	return !IsEnvelope(d) && slices.ContainsFunc(fieldNames(d), func(other string) bool {
		field, _ := d.Field(other)
		return other == name || hasBelow(field, name)
	})
}

// FollowScrubbed gives a decoded record's headers the names that a converter has given to their
// fields. It changes the headers in place.
func FollowScrubbed(r *connect.Record) {
	for i, h := range r.Headers {
		prefix, name, ok := cutHeader(h.Key)
		if !ok {
			continue
		}
		row, _, _ := rowsOf(r.Value)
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
