package cdc

import (
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/sdk/connect"
)

// HasCaptureHeaders reports whether a record has a header of Debezium's or Troupe's source.
func HasCaptureHeaders(r *connect.Record) bool { return hasHeaderBelow(r, "__debezium.") }

func hasHeaderBelow(r *connect.Record, prefix string) bool {
	return slices.ContainsFunc(r.Headers, func(h connect.Header) bool { return strings.HasPrefix(h.Key, prefix) })
}

// IsEnvelope reports whether a value has the shape of a change event. The names of its fields do
// not show that: the row of an audit table can have them too.
func IsEnvelope(value connect.Data) bool {
	_, hasOp := value.Field("op")
	source, _ := value.Field("source")
	before, _ := value.Field("before")
	after, _ := value.Field("after")
	return hasOp && IsObject(source) && (before.Value == nil || IsObject(before)) && (after.Value == nil || IsObject(after))
}

// IsObject reports whether a value is a struct or a map.
func IsObject(d connect.Data) bool {
	switch d.Value.(type) {
	case *connect.Struct, connect.Map:
		return true
	}
	return false
}

// rowsOf returns the latest and the old row of a change event. Any other value is its own row.
func rowsOf(value connect.Data) (row, before connect.Data, isEvent bool) {
	after, hasAfter := value.Field("after")
	before, hasBefore := value.Field("before")
	switch {
	case !hasAfter && !hasBefore || !IsEnvelope(value):
		return value, connect.Data{}, false
	case after.Value == nil:
		return before, before, true
	}
	return after, before, true
}
