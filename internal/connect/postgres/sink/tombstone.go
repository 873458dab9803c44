package sink

import (
	"slices"

	"github.com/troupe-broker/troupe/internal/connect/cdc"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// appliesTombstone reports whether a tombstone deletes. If the sink takes a row's table or key from
// the value, it does so only in the place of its delete event, and only if it shows both.
func (o *options) appliesTombstone(record *connect.Record) bool {
	switch {
	case record.Key.Value == nil:
		return false
	case o.format.usesSource() && (!record.ReplacesDelete || tombstoneOrigin(record).table == ""):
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

func tombstoneOrigin(record *connect.Record) origin {
	source := func(name string) string { return string(header(record, cdc.SourceHeader+name)) }
	return origin{record.Topic, source("schema"), source("table"), source("db"), string(header(record, cdc.PrefixHeader))}
}

// skip counts a record that the settings leave out.
func (s *sink) skip(record *connect.Record) {
	s.counts["skipped"]++
	if s.options.deletes != "false" {
		s.task.Ignore(record)
	}
}
