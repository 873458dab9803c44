package dbsink

import (
	"bytes"
	"cmp"
	"context"
	"encoding/binary"
	"fmt"
	"reflect"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/apps/connect/database/cdc"
	"github.com/troupe-broker/troupe/apps/connect/database/jdbc"
	"github.com/troupe-broker/troupe/apps/connect/tables/tablestatus"
	"github.com/troupe-broker/troupe/apps/connect/worker/convert"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// add turns a record into a change. It returns a BadRecord for one that cannot be any, and a
// *connect.LossError for its loss, both unwrapped. later has the following records that are here.
func (s *Sink) add(ctx context.Context, record *connect.Record, later []connect.Record) error {
	r := &s.row
	if err := s.options.readRow(r, record); err != nil {
		return BadRecord{err}
	}
	if r.Op == OpSkip {
		return s.skip(record)
	}
	if err := s.checkUpdate(record, r); err != nil {
		return err
	}
	d, err := s.findTable(ctx, r.from)
	if err != nil {
		return err
	}
	switch {
	case d.table == nil && s.options.creates && (r.Op == OpDelete || r.Op == OpTruncate):
		return nil // there are no rows yet
	case d.table != nil && r.isTombstone && s.options.keyMode != "record_key" && s.options.deletes == "" &&
		!d.table.Columns.HasPrimaryKey(r):
		return s.skip(record)
	case r.Op == OpTruncate:
		err = s.checkTruncate(record, d.name)
	case r.Op == OpDelete && s.canMove(record) && s.needsMove(record, later):
		err = s.addMove(ctx, d, record)
	case r.Change.Op == cdc.Update && s.options.keyMode == "record_value" && r.Op != OpInsert && d.table != nil:
		err = s.addOldKey(ctx, d, record)
	case r.Op == OpPatch && r.Change.OldKey() != nil && !s.canMove(record):
		r.Op = OpIncomplete
		err = s.checkIncomplete(record)
	}
	if err != nil {
		return err
	}
	return s.addChange(ctx, d, record, r)
}

// addChange adds a change with a line for each row. All rows have the same fields.
func (s *Sink) addChange(ctx context.Context, d *destination, record *connect.Record, rows ...*Row) error {
	if err := s.checkShared(d.name, record, rows[0]); err != nil {
		return err
	}
	isMissing := d.table == nil
	sh, err := s.findShape(ctx, d, rows[0])
	if err != nil {
		return err
	}
	if err := s.admit(ctx, sh, record); err != nil {
		return err
	}
	if isMissing {
		s.reportCreated(d.name, record)
	}
	if err := s.markInserted(record, sh, rows[0]); err != nil {
		return err
	}
	c := change{shape: sh, isUpdate: rows[0].Change.Op == cdc.Update && !rows[0].isPartial, record: new(*record)}
	c.isCreate = sh.Op == OpPatch && (rows[0].Change.MayBeNew() || s.options.TrustsTables)
	d.hasEvents = d.hasEvents || rows[0].Change.IsEvent
	c.isCaptured = rows[0].Change.IsEvent || rows[0].Change.IsFlattened() || (rows[0].isTombstone && d.hasEvents)
	c.isPartial = rows[0].isPartial
	if c.isCaptured && sh.Op != OpInsert && sh.Table.CaptureRefusal != nil && !s.options.TrustsTables {
		return sh.Table.CaptureRefusal
	}
	lines, e := s.filling.lines, s.options.NewEncoding()
	e.IsCaptured = c.isCaptured
	e.FollowsTypes = s.options.widens && !e.Rounds
	e.keptFloats = d.table.keptFloats
	if c.isCaptured {
		e.record = record
		e.Modes = e.Modes.in(&rows[0].Change)
		e.isForeign = record.Value.Schema == nil && !rows[0].Change.IsOwn()
		e.HasTimeSetting = s.options.Modes.times != ""
		e.HasUnits = rows[0].Change.IsEvent || rows[0].isTombstone || e.HasTimeSetting
	}
	for _, r := range rows {
		e.IsEvent = r.Change.IsEvent
		lines, c.keyBytes, err = sh.Writer.AppendLine(lines, e, r)
		if err != nil {
			if err := s.makeFit(ctx, d, err, c.isCaptured); err != nil {
				return err
			}
			for _, r := range rows {
				r.forgetLosses()
			}
			return s.addChange(ctx, d, record, rows...)
		}
	}
	if err := s.checkLosses(record, rows[0]); err != nil {
		return err
	}
	c.line = lines[len(s.filling.lines):]
	s.filling.lines = lines
	s.filling.changes = append(s.filling.changes, c)
	s.offsets.hasWritten[record.From] = true
	return nil
}

// reportCreated reports a table that is created after rows of its topic were written, as when it
// has been dropped. With routing, those rows can belong to other tables.
func (s *Sink) reportCreated(name TableName, record *connect.Record) {
	if !s.offsets.hasWritten[record.From] || record.Topic != record.From.Topic || s.options.format.usesSource() {
		return
	}
	s.task.Log.Warn("a table is created after rows of its topic were written, and lacks them", "table", name.String(),
		"topic", record.From.Topic, "partition", record.From.Number, "before", record.Offset)
	s.task.Report(tablestatus.CreatedLate, fmt.Sprintf("%s lacks the rows before offset %d of %s: empty it, and reset the offsets",
		name, record.Offset, record.From))
}

// findShape returns the shape of a row, after giving its table the columns for it.
func (s *Sink) findShape(ctx context.Context, d *destination, r *Row) (*Shape, error) {
	if d.table != nil {
		s.signature = r.appendSignature(s.signature[:0], d.table)
		if sh := d.table.shapes[string(s.signature)]; sh != nil {
			return sh, nil
		}
	}
	if err := r.checkFields(s.options.dialect); err != nil {
		return nil, BadRecord{err}
	}
	// A second round is needed if another task has created the table with other columns.
	for d.table == nil || MissingFields(d.table, r) != nil {
		if err := s.extendTable(ctx, d, r); err != nil {
			return nil, err
		}
	}
	if err := s.addPrimaryKey(ctx, d, r); err != nil {
		return nil, err
	}
	sh, err := d.table.Columns.NewShape(r)
	if err != nil {
		return nil, err
	}
	s.shapes++
	if s.shapes > cachedMax {
		s.shapes = 0
		for _, t := range s.tables {
			clear(t.shapes)
		}
	}
	d.table.shapes[string(r.appendSignature(s.signature[:0], d.table))] = sh
	return sh, nil
}

// addOldKey deletes the row whose key an update changes. The source sends no delete for a key that
// only the sink knows.
func (s *Sink) addOldKey(ctx context.Context, d *destination, record *connect.Record) error {
	old, after := Row{Op: OpDelete, Change: s.row.Change, isPartial: true}, s.row.Fields[:s.row.Keys]
	if !convert.IsObject(old.Change.Before) || s.row.lacksValues ||
		s.options.pickKey(&old, old.Change.Before, "value") != nil {
		return nil
	}
	old.Keys = len(old.Fields)
	s.options.readExact(&old, cdc.Before)
	isSame := func(a, b Field) bool { return reflect.DeepEqual(a.Value, b.Value) && bytes.Equal(a.Exact, b.Exact) }
	if old.hasNullKey() || slices.EqualFunc(old.Fields, after, isSame) {
		return nil
	}
	if s.row.Op == OpUpdate { // the row is missing under its new key
		s.row.Op = OpUpsert
	}
	return s.addChange(ctx, d, record, &old)
}

// checkTruncate refuses a truncate whose order among the other changes of its table is unknown.
func (s *Sink) checkTruncate(record *connect.Record, name TableName) error {
	if count := s.task.Partitions[record.From.Topic]; count != 1 {
		return fmt.Errorf("offset %d of %s is a truncate, which could delete newer rows of the topic's other partitions: "+
			"use a topic with one partition, or set truncate.enabled to false", record.Offset, record.From)
	}
	if s.options.truncates != "true" && !s.options.format.usesSource() &&
		isRouted(record.From.Topic, s.row.Change.Source()) {
		return fmt.Errorf("offset %d of %s is a truncate, and the topic is not named after its table, so it may also have rows of others: "+
			"set truncate.enabled to true or false", record.Offset, record.From)
	}
	for topic := range s.task.Partitions {
		if topic == record.From.Topic || s.options.truncates == "true" {
			continue
		}
		from := topicOrigin(topic)
		from.DB = s.row.from.DB
		if other, _ := s.options.TableName(from); other == name || record.Topic != record.From.Topic {
			return fmt.Errorf("offset %d of %s is a truncate, and the table %s may also have rows of the topic %s: "+
				"set truncate.enabled to true or false", record.Offset, record.From, name, topic)
		}
	}
	return nil
}

// isRouted reports whether a change event is in another topic than that of its table.
func isRouted(topic string, from cdc.Source) bool {
	schema := cmp.Or(from.Schema, from.DB) // MySQL has no schemas
	return from.Table != "" && !strings.HasSuffix(topic, jdbc.TopicName("."+schema+"."+from.Table))
}

// appendSignature appends a text that is equal for the rows of one shape.
func (r *Row) appendSignature(dst []byte, t *Table) []byte {
	dst = append(dst, byte(r.Op), byte(r.Keys), byte(r.Keys>>8))
	for i := range r.Fields {
		f := &r.Fields[i]
		dst = append(binary.AppendUvarint(dst, uint64(len(f.Name))), f.Name...)
		if f.isBareNull() && !t.Columns.Has(f.Name) {
			dst = append(dst, 0xff)
		}
	}
	return dst
}

// checkFields returns an error unless each field can be a column.
func (r *Row) checkFields(d *Dialect) error {
	if len(r.Fields) > d.ColumnsMax {
		return fmt.Errorf("the record has over %d fields", d.ColumnsMax)
	}
	seen := map[string]bool{}
	for _, f := range r.Fields {
		if err := d.CheckName(f.Name); err != nil {
			return err
		}
		if seen[f.Name] {
			return fmt.Errorf("two fields are named %q", f.Name)
		}
		seen[f.Name] = true
	}
	return nil
}
