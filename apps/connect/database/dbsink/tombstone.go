package dbsink

import (
	"slices"

	"github.com/troupe-broker/troupe/sdk/connect"
)

// appliesTombstone reports whether a tombstone deletes. If the sink takes a row's table or key from
// the value, it does so only in the place of its delete event, and only if it shows both.
func (o *Options) appliesTombstone(r *Row, record *connect.Record) bool {
	switch {
	case record.Key.Value == nil:
		return false
	case o.format.usesSource() && (!record.ReplacesDelete || r.Change.Source().Table == ""):
		return false
	case o.keyMode == "record_value":
		return record.ReplacesDelete && !o.transformsKeys && !o.transformsValues && len(o.keyFields) > 0 &&
			!slices.ContainsFunc(o.keyFields, func(name string) bool {
				_, has := record.Key.Field(name)
				return !has
			})
	}
	return o.keyMode == "" || o.keyMode == "record_key"
}

// skip counts a record that the settings leave out.
func (s *Sink) skip(record *connect.Record) {
	s.Counts["skipped"]++
	if s.options.deletes != "false" {
		s.task.Ignore(record)
	}
}
