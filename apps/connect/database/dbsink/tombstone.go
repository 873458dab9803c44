package dbsink

import (
	"slices"

	"github.com/troupe-broker/troupe/apps/connect/database/cdc"
	"github.com/troupe-broker/troupe/apps/connect/worker/convert"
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

// Java's classes leave out deletes and truncates by default, and insert updates. Applying them
// could empty an archive, so the user has to choose.
var (
	lossDelete = connect.Loss{Cause: "a deleted row would stay in the table",
		Remedy: "set delete.enabled=true", Consent: "delete.enabled=false"}
	lossTruncate = connect.Loss{Cause: "the rows before a truncate would stay in the table",
		Remedy: "set truncate.enabled=true", Consent: "truncate.enabled=false"}
	lossUpdate = connect.Loss{Cause: "an update would be inserted beside the old row",
		Remedy: "set insert.mode=upsert", Consent: "insert.mode=insert"}
)

// withKey adds the key to a remedy that finds rows, unless the sink has it already.
func (o *Options) withKey(l connect.Loss) connect.Loss {
	if o.keyMode != "record_key" {
		l.Remedy += o.spell(" and pk.mode=record_key")
	}
	return l
}

// skip counts a record that the settings leave out, unless only a default does so.
func (s *Sink) skip(record *connect.Record) (err error) {
	o, r := s.options, &s.row
	switch {
	case r.Change.Op == cdc.Truncate && !o.hasChosenTruncates:
		err = s.checkLoss(record, "", lossTruncate)
	case o.deletes != "false":
		err = s.task.Losses.CheckIgnored(record)
	case !o.hasChosenDeletes && (r.Change.Op == cdc.Delete || (r.isTombstone && record.Key.Value != nil)):
		err = s.checkLoss(record, "", o.withKey(lossDelete))
	}
	if err == nil {
		s.Counts["skipped"]++
	}
	return err
}

// checkUpdate asks about an update that only a default turns into an insert.
func (s *Sink) checkUpdate(record *connect.Record, r *Row) error {
	if o := s.options; o.insertMode != "insert" || o.hasChosenInserts || !o.readsEvents {
		return nil
	}
	if r.Change.Op == cdc.Update || convert.TextField(r.value, "__op") == cdc.Update {
		return s.checkLoss(record, "", s.options.withKey(lossUpdate))
	}
	return nil
}
