package sink

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/internal/connect/cdc"
	"github.com/troupe-broker/troupe/internal/connect/convert"
	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// operation is what a change does to its table.
type operation uint8

const (
	// opSkip is for a record that the settings leave out.
	opSkip operation = iota
	opInsert
	opUpsert
	opUpdate
	// opPatch is an upsert that lacks unchanged values, so its row must exist.
	opPatch
	// opIncomplete is an upsert that lacks values which no row has either.
	opIncomplete
	opDelete
	// opMove gives a row a new key.
	opMove
	opTruncate
)

var errNoFields = errors.New("the record has no field to write")

type field struct {
	name string
	connect.Data
	// exact, unless it is nil, is PostgreSQL's own text of the value.
	exact []byte
	// isUnchanged is set in an insert for a value that the record lacks.
	isUnchanged bool
}

// isBareNull reports a null without a schema. It needs no column, and has no type for one.
func (f *field) isBareNull() bool { return f.Value == nil && f.Schema == nil && f.exact == nil }

// row is a record as columns.
type row struct {
	op   operation
	from origin
	// fields begins with those of the key, and keys is their number.
	fields []field
	keys   int
	// change is that of the record. Its Op is empty unless it is an event.
	change cdc.Change
	// value is the object that the fields beside the key are from.
	value       connect.Data
	isTombstone bool
	// isPlain is set for plain JSON, whose values alone decide the types of new columns.
	isPlain bool
	// lacksValues is set if unchanged values were taken out of fields.
	lacksValues bool
	// isPartial is set if another row of the same record follows.
	isPartial bool
}

func (r *row) hasKey(name string) bool {
	return slices.ContainsFunc(r.fields[:r.keys], func(f field) bool { return f.name == name })
}

// readRow fills r with a record. Any error is that of a bad record.
func (o *options) readRow(r *row, record *connect.Record) error {
	*r = row{change: cdc.Parse(record), fields: r.fields[:0], from: origin{topic: record.Topic}, isTombstone: record.Value.Value == nil}
	r.change.IsEvent = r.change.IsEvent && o.readsEvents
	value := r.change.After
	if !r.change.IsEvent {
		r.change.Op = ""
		value = record.Value
	} else if r.change.Op == cdc.Delete {
		value = r.change.Before
	}
	if _, isText := value.Value.(string); isText && o.stringColumn != "" && value.Schema != nil {
		value = connect.Data{Schema: &connect.Schema{Type: connect.TypeMap, Items: value.Schema}, Value: connect.Map{{Key: o.stringColumn, Value: value.Value}}}
	}
	r.value = value
	isDelete := r.isTombstone || r.change.Op == cdc.Delete
	switch {
	case r.change.Op == cdc.Message, r.change.Op == cdc.Truncate && o.truncates == "false", isDelete && o.deletes == "false",
		r.isTombstone && !o.appliesTombstone(r, record):
		return nil
	case o.behavior.skipsSchemaChanges && strings.HasSuffix(logicalName(value.Schema), ".SchemaChangeValue"):
		return nil
	case o.behavior.refusesCloudEvents && strings.HasSuffix(logicalName(value.Schema), "CloudEvents.Envelope"):
		return errors.New(cloudEventsRefusal)
	case r.change.Op == cdc.Truncate && o.truncates != "true" && r.change.IsPlainJSON():
		return errors.New("it looks like a truncate, but has neither a schema nor Debezium's headers: set truncate.enabled=true to " +
			"apply such events, or change.events=false to take them as rows")
	case r.change.LacksSource && o.readsEvents:
		return errors.New("it is a change event without its field source: keep that field, or set change.events=false to take it as a row")
	case !r.change.IsEvent && !r.isTombstone && o.format.usesSource():
		return errors.New("table.name.format names the source, but the record is no change event")
	case o.format.usesSource():
		r.from.Source = r.change.Source()
	}
	switch {
	case r.change.Op == cdc.Truncate:
		r.op = opTruncate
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
		r.isPlain = !r.change.IsEvent && r.change.IsPlainJSON() && !r.change.IsFlattened()
	}
	if err := r.checkNested(); err != nil {
		return err
	}
	o.readExact(r, image)
	if r.hasNullKey() {
		return errors.New("a field of the key is null")
	}
	return nil
}

// readExact gives the fields of one of an event's rows their exact texts and their units.
func (o *options) readExact(r *row, image cdc.Image) {
	r.change.EachExact(image, func(column string, text []byte) {
		if f := r.field(o.fold(column)); f != nil {
			f.exact = text
		}
	})
	o.readUnits(r)
	o.adaptFields(r)
}

func (o *options) readUnits(r *row) {
	r.change.EachUnit(func(column string, unit []byte) {
		if f := r.field(o.fold(column)); f != nil {
			f.Data = cdc.WithUnit(f.Data, string(unit))
		}
	})
}

// field returns nil if the row has none with the name.
func (r *row) field(name string) *field {
	if i := slices.IndexFunc(r.fields, func(f field) bool { return f.name == name }); i >= 0 {
		return &r.fields[i]
	}
	return nil
}

func (r *row) hasNullKey() bool {
	return slices.ContainsFunc(r.fields[:r.keys], func(f field) bool { return f.Value == nil && f.exact == nil })
}

func (o *options) readKey(r *row, record *connect.Record, value connect.Data) (err error) {
	switch {
	case o.keyMode == "kafka":
		r.fields = append(r.fields, field{name: o.fold(o.keyFields[0]), Data: connect.String(record.From.Topic)},
			field{name: o.fold(o.keyFields[1]), Data: connect.Data{Value: record.From.Number}},
			field{name: o.fold(o.keyFields[2]), Data: connect.Data{Value: record.Offset}})
	case o.keyMode == "record_value" && !r.isTombstone:
		err = o.pickKey(r, value, "value")
	case o.keyMode == "none":
	case o.keyMode == "" && r.change.IsEvent && record.Key.Value == nil:
	case o.keyMode == "" && !r.change.IsEvent && !r.isTombstone && o.insertMode != "upsert" && o.insertMode != "update":
	case record.Key.Value == nil:
		err = errors.New("the record has no key: set pk.mode to record_value, and pk.fields")
	case convert.IsObject(record.Key):
		err = o.pickKey(r, record.Key, "key")
	case len(o.keyFields) == 1:
		r.fields = append(r.fields, field{name: o.fold(o.keyFields[0]), Data: record.Key})
	case o.keyMode != "" || !r.isTombstone:
		err = errors.New("the key is no struct or JSON object: name its column in pk.fields, or check key.converter")
	}
	r.keys = len(r.fields)
	return err
}

func (o *options) pickKey(r *row, from connect.Data, what string) error {
	if len(o.keyFields) == 0 {
		for name, d := range convert.Fields(from) {
			r.fields = append(r.fields, field{name: o.fold(name), Data: d})
		}
		if from.Schema == nil { // the order of JSON's members means nothing
			slices.SortFunc(r.fields, func(a, b field) int { return strings.Compare(a.name, b.name) })
		}
	}
	for _, name := range o.keyFields {
		d, ok := from.Field(name)
		if !ok {
			return fmt.Errorf("the %s lacks the field %q of pk.fields", what, text.Clip(name, 100))
		}
		r.fields = append(r.fields, field{name: o.fold(name), Data: d})
	}
	if len(r.fields) == 0 {
		return fmt.Errorf("the %s has no fields for the key", what)
	}
	return nil
}

func (o *options) chooseOperation(r *row) error {
	isLog := o.keyMode == "none" || o.keyMode == "kafka" || o.insertMode == "insert"
	switch {
	case r.isTombstone && r.keys == 0:
	case r.change.Op == cdc.Delete && (r.keys == 0 || o.keyMode == "kafka"):
		return errors.New("a delete event has no key: set pk.mode to record_value with pk.fields, or delete.enabled to false")
	case r.isTombstone || r.change.Op == cdc.Delete:
		r.op = opDelete
	case r.keys == 0 && !isLog && (r.change.Op == cdc.Update || o.insertMode == "update"):
		return errors.New("an update event has no key: set pk.mode to record_value with pk.fields")
	case r.keys == 0 || o.insertMode == "insert" || o.insertMode == "" && !r.change.IsEvent:
		r.op = opInsert
	case o.insertMode == "update":
		r.op = opUpdate
	default:
		r.op = opUpsert
	}
	return nil
}

// readValue adds the fields of a value, but for those of the key and those that are unchanged.
func (o *options) readValue(r *row, record *connect.Record, value connect.Data) {
	isFiltered := len(o.included)+len(o.excluded) > 0
	for name, d := range convert.Fields(value) {
		folded := o.fold(name)
		switch {
		case r.hasKey(folded), isFiltered && !o.writes(record.Topic, name):
		case !r.change.IsUnchanged(name, d.Value):
			r.fields = append(r.fields, field{name: folded, Data: d})
		case r.op == opInsert:
			r.fields = append(r.fields, field{name: folded, Data: d, isUnchanged: true})
		default:
			r.lacksValues = true
		}
	}
	if r.lacksValues && r.op == opUpsert {
		r.op = opPatch
		if r.change.IsSuperseded() { // a later record brings a missing row
			r.op = opUpdate
		}
	}
}
