package dbsink

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/apps/connect/database/cdc"
	"github.com/troupe-broker/troupe/apps/connect/worker/convert"
	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// Operation is what a change does to its table.
type Operation uint8

const (
	// OpSkip is for a record that the settings leave out.
	OpSkip Operation = iota
	OpInsert
	OpUpsert
	OpUpdate
	// OpPatch is an upsert that lacks unchanged values, so its row must exist.
	OpPatch
	// OpIncomplete is an upsert that lacks values which no row has either.
	OpIncomplete
	OpDelete
	// OpMove gives a row a new key.
	OpMove
	OpTruncate
)

// Field is a value with the name of its column.
type Field struct {
	Name string
	connect.Data
	// Exact, unless it is nil, is the source's own text of the value.
	Exact []byte
	// IsVerbatim is set if the column has the type from which Exact was written, so it fits.
	IsVerbatim bool
	// isUnchanged is set in an insert for a value that the record lacks.
	isUnchanged bool
	// IsApproximate is set by a [Writer] that has stored the value instead of Exact.
	IsApproximate bool
	// loss and keyLoss are nil unless a [Writer] has noted one.
	loss, keyLoss *connect.Loss
}

// isBareNull reports a null without a schema. It needs no column, and has no type for one.
func (f *Field) isBareNull() bool { return f.Value == nil && f.Schema == nil && f.Exact == nil }

// Row is a record as columns.
type Row struct {
	Op   Operation
	from Origin
	// Fields begins with those of the key, and Keys is their number.
	Fields []Field
	Keys   int
	// Change is that of the record. Its Op is empty unless it is an event.
	Change cdc.Change
	// value is the object that the fields beside the key are from.
	value       connect.Data
	isTombstone bool
	// IsPlain is set for plain JSON, whose values alone decide the types of new columns.
	IsPlain bool
	// lacksValues is set if unchanged values were taken out of fields.
	lacksValues bool
	// isPartial is set if another row of the same record follows.
	isPartial bool
}

// HasKey reports whether a field belongs to the key.
func (r *Row) HasKey(name string) bool {
	return slices.ContainsFunc(r.Fields[:r.Keys], func(f Field) bool { return f.Name == name })
}

// readRow fills r with a record. Any error is that of a bad record.
func (o *Options) readRow(r *Row, record *connect.Record) error {
	*r = Row{Change: cdc.Parse(record), Fields: r.Fields[:0], from: Origin{Topic: record.Topic},
		isTombstone: record.Value.Value == nil}
	r.Change.IsEvent = r.Change.IsEvent && o.readsEvents
	value := r.Change.After
	if !r.Change.IsEvent {
		r.Change.Op = ""
		value = record.Value
	} else if r.Change.Op == cdc.Delete {
		value = r.Change.Before
	}
	if _, isText := value.Value.(string); isText && o.stringColumn != "" && value.Schema != nil {
		value = connect.Data{Schema: &connect.Schema{Type: connect.TypeMap, Items: value.Schema}, Value: connect.Map{{Key: o.stringColumn, Value: value.Value}}}
	}
	r.value = value
	isDelete := r.isTombstone || r.Change.Op == cdc.Delete
	switch {
	case r.Change.Op == cdc.Message, r.Change.Op == cdc.Truncate && o.truncates == "false",
		isDelete && o.deletes == "false", r.isTombstone && !o.appliesTombstone(r, record):
		return nil
	case o.behavior.skipsSchemaChanges && strings.HasSuffix(LogicalName(value.Schema), ".SchemaChangeValue"):
		return nil
	case o.behavior.refusesCloudEvents && strings.HasSuffix(LogicalName(value.Schema), "CloudEvents.Envelope"):
		return errors.New(cloudEventsRefusal)
	case r.Change.Op == cdc.Truncate && o.truncates != "true" && r.Change.IsPlainJSON():
		return errors.New("it looks like a truncate, but has neither a schema nor Debezium's headers: set truncate.enabled=true to " +
			"apply such events, or change.events=false to take them as rows")
	case r.Change.LacksSource && o.readsEvents:
		return errors.New("it is a change event without its field source: keep that field, or set change.events=false to take it as a row")
	case !r.Change.IsEvent && !r.isTombstone && o.format.usesSource():
		return errors.New("table.name.format names the source, but the record is no change event")
	case o.format.usesSource():
		r.from.Source = r.Change.Source()
	}
	switch {
	case r.Change.Op == cdc.Truncate:
		r.Op = OpTruncate
		return nil
	case !isDelete && !convert.IsObject(value):
		return errors.New("the value is no struct or JSON object: check value.converter, or wrap it with the transform HoistField")
	}
	if err := o.readKey(r, record, value); err != nil {
		return err
	}
	if err := o.chooseOperation(r); err != nil {
		return err
	}
	image := cdc.Image(cdc.Before)
	if !isDelete {
		image = cdc.After
		o.readValue(r, record, value)
		r.IsPlain = !r.Change.IsEvent && r.Change.IsPlainJSON() && !r.Change.IsFlattened()
	}
	if err := r.checkNested(); err != nil {
		return err
	}
	o.readExact(r, image)
	switch null := r.findNullKey(); {
	case null < 0:
	case r.Op == OpInsert && r.Fields[0].Schema != nil: // the database may fill it in
	case !o.IsLenient || r.Fields[0].Schema == nil:
		return fmt.Errorf(o.spell("the field %q of the key is null: choose other fields in pk.fields"),
			text.Clip(r.Fields[null].Name, 100))
	case r.Op == OpUpsert: // it equals no key
		r.Op = OpInsert
	}
	return nil
}

// readExact gives the fields of one of an event's rows their exact texts and their units.
func (o *Options) readExact(r *Row, image cdc.Image) {
	r.Change.EachExact(image, func(column string, text []byte) {
		if f := r.field(o.fold(column)); f != nil {
			f.Exact = text
		}
	})
	o.readUnits(r)
	o.adaptFields(r)
}

func (o *Options) readUnits(r *Row) {
	r.Change.EachUnit(func(column string, unit []byte) {
		if f := r.field(o.fold(column)); f != nil {
			f.Data = cdc.WithUnit(f.Data, string(unit))
		}
	})
}

// field returns nil if the row has none with the name.
func (r *Row) field(name string) *Field {
	if i := slices.IndexFunc(r.Fields, func(f Field) bool { return f.Name == name }); i >= 0 {
		return &r.Fields[i]
	}
	return nil
}

func (r *Row) hasNullKey() bool { return r.findNullKey() >= 0 }

// findNullKey returns the index of the first null in the key, or -1.
func (r *Row) findNullKey() int {
	return slices.IndexFunc(r.Fields[:r.Keys], func(f Field) bool { return f.Value == nil && f.Exact == nil })
}

func (o *Options) readKey(r *Row, record *connect.Record, value connect.Data) (err error) {
	switch {
	case o.keyMode == "kafka":
		r.Fields = append(r.Fields, Field{Name: o.fold(o.keyFields[0]), Data: connect.String(record.From.Topic)},
			Field{Name: o.fold(o.keyFields[1]), Data: connect.Data{Value: record.From.Number}},
			Field{Name: o.fold(o.keyFields[2]), Data: connect.Data{Value: record.Offset}})
	case o.keyMode == "record_value" && !r.isTombstone:
		err = o.pickKey(r, value, "value")
	case o.keyMode == "none":
	case o.keyMode == "" && r.Change.IsEvent && record.Key.Value == nil:
	case o.keyMode == "" && !r.Change.IsEvent && !r.isTombstone && o.insertMode != "upsert" && o.insertMode != "update":
	case record.Key.Value == nil:
		err = errors.New(o.spell("the record has no key: set pk.mode to record_value, and pk.fields"))
	case convert.IsObject(record.Key):
		err = o.pickKey(r, record.Key, "key")
	case len(o.keyFields) == 1:
		r.Fields = append(r.Fields, Field{Name: o.fold(o.keyFields[0]), Data: record.Key})
	case o.keyMode != "" || !r.isTombstone:
		err = errors.New(o.spell("the key is no struct or JSON object: name its column in pk.fields, " +
			"or check key.converter"))
	}
	r.Keys = len(r.Fields)
	return err
}

func (o *Options) pickKey(r *Row, from connect.Data, what string) error {
	if len(o.keyFields) == 0 {
		for name, d := range convert.Fields(from) {
			r.Fields = append(r.Fields, Field{Name: o.fold(name), Data: d})
		}
		if from.Schema == nil { // the order of JSON's members means nothing
			slices.SortFunc(r.Fields, func(a, b Field) int { return strings.Compare(a.Name, b.Name) })
		}
	}
	for _, name := range o.keyFields {
		d, ok := from.Field(name)
		if !ok {
			return fmt.Errorf("the %s lacks the field %q of %s", what, text.Clip(name, 100), o.spell("pk.fields"))
		}
		r.Fields = append(r.Fields, Field{Name: o.fold(name), Data: d})
	}
	if len(r.Fields) == 0 {
		return fmt.Errorf("the %s has no fields for the key", what)
	}
	return nil
}

func (o *Options) chooseOperation(r *Row) error {
	isLog := o.keyMode == "none" || o.keyMode == "kafka" || o.insertMode == "insert"
	switch {
	case r.isTombstone && r.Keys == 0:
	case r.Change.Op == cdc.Delete && (r.Keys == 0 || o.keyMode == "kafka"):
		return errors.New(o.spell("a delete event has no key: set pk.mode to record_value with pk.fields, " +
			"or delete.enabled to false"))
	case r.isTombstone || r.Change.Op == cdc.Delete:
		r.Op = OpDelete
	case r.Keys == 0 && !isLog && (r.Change.Op == cdc.Update || o.insertMode == "update"):
		return errors.New(o.spell("an update event has no key: set pk.mode to record_value with pk.fields"))
	case r.Keys == 0 || o.insertMode == "insert" || (o.insertMode == "" && !r.Change.IsEvent):
		r.Op = OpInsert
	case o.insertMode == "update":
		r.Op = OpUpdate
	default:
		r.Op = OpUpsert
	}
	return nil
}

// readValue adds the fields of a value, but for those of the key and those that are unchanged.
func (o *Options) readValue(r *Row, record *connect.Record, value connect.Data) {
	isFiltered := len(o.included)+len(o.excluded) > 0
	for name, d := range convert.Fields(value) {
		folded := o.fold(name)
		switch {
		case r.HasKey(folded), isFiltered && !o.writes(record.Topic, name):
		case !r.Change.IsUnchanged(name, d.Value):
			r.Fields = append(r.Fields, Field{Name: folded, Data: d})
		case r.Op == OpInsert:
			r.Fields = append(r.Fields, Field{Name: folded, Data: d, isUnchanged: true})
		default:
			r.lacksValues = true
		}
	}
	if r.lacksValues && r.Op == OpUpsert {
		r.Op = OpPatch
		if r.Change.IsSuperseded() { // a later record brings a missing row
			r.Op = OpUpdate
		}
	}
}
