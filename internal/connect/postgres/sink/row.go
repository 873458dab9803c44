package sink

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/internal/connect/cdc"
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
	// event is the op of a change event.
	event                string
	isEvent, isTombstone bool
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
	*r = row{fields: r.fields[:0], from: origin{topic: record.Topic}, isTombstone: record.Value.Value == nil}
	value := o.openEnvelope(r, record)
	isDelete := r.isTombstone || r.event == "d"
	switch {
	case r.event == "m", r.event == "t" && o.truncates == "false", isDelete && o.deletes == "false",
		r.isTombstone && !o.appliesTombstone(record):
		return nil
	case r.isTombstone && o.format.usesSource():
		r.from = tombstoneOrigin(record)
	case r.event == "t" && o.truncates != "true" && isPlainJSON(record):
		return errors.New("it looks like a truncate, but has neither a schema nor Debezium's headers: set truncate.enabled=true to " +
			"apply such events, or change.events=false to take them as rows")
	case !r.isEvent && o.readsEvents && lacksSource(record):
		return errors.New("it is a change event without its field source: keep that field, or set change.events=false to take it as a row")
	case !r.isEvent && o.format.usesSource():
		return errors.New("table.name.format names the source, but the record is no change event")
	case r.event == "t":
		r.op = opTruncate
		return nil
	case !isDelete && !cdc.IsObject(value):
		return errors.New("the value is no struct or JSON object: check value.converter, or wrap it with the transform HoistField")
	}
	if err := o.readKey(r, record, value); err != nil {
		return err
	}
	if err := o.chooseOperation(r); err != nil {
		return err
	}
	prefix := cdc.BeforeHeader
	if !isDelete {
		prefix = cdc.ValueHeader
		o.readValue(r, record, value)
		r.isPlain = !r.isEvent && isPlainJSON(record) && !isFlattened(record)
	}
	if err := r.checkNested(record); err != nil {
		return err
	}
	o.readExact(r, record, prefix)
	if r.hasNullKey() {
		return errors.New("a field of the key is null")
	}
	return nil
}

// readExact gives the fields their texts from the headers with a prefix, and their units.
func (o *options) readExact(r *row, record *connect.Record, prefix string) {
	o.eachHeader(r, record, prefix, func(f *field, text []byte) { f.exact = text })
	o.readUnits(r, record)
}

func (o *options) readUnits(r *row, record *connect.Record) {
	o.eachHeader(r, record, cdc.UnitHeader, func(f *field, unit []byte) { f.Data = cdc.WithUnit(f.Data, string(unit)) })
}

// eachHeader calls a function for each header whose key is a prefix and the name of a field.
func (o *options) eachHeader(r *row, record *connect.Record, prefix string, use func(*field, []byte)) {
	for _, h := range record.Headers {
		if name, ok := strings.CutPrefix(h.Key, prefix); ok {
			if i := slices.IndexFunc(r.fields, func(f field) bool { return f.name == o.fold(name) }); i >= 0 {
				use(&r.fields[i], h.Value)
			}
		}
	}
}

func (r *row) hasNullKey() bool {
	return slices.ContainsFunc(r.fields[:r.keys], func(f field) bool { return f.Value == nil && f.exact == nil })
}

// isPlainJSON reports whether only its shape can make a record a change event. Any sender of a
// webhook chooses that.
func isPlainJSON(record *connect.Record) bool {
	return record.Value.Schema == nil && !cdc.HasCaptureHeaders(record)
}

// hasOwnFields reports whether an object has a field that no envelope has, and that would be lost.
func hasOwnFields(value connect.Data) (has bool) {
	eachField(value, func(name string, _ connect.Data) {
		has = has || !slices.Contains([]string{"before", "after", "source", "op", "ts_ms", "ts_us", "ts_ns", "transaction", "message"}, name)
	})
	return has
}

// lacksSource reports whether a transform has taken that field from a change event.
func lacksSource(record *connect.Record) bool {
	if len(textField(record.Value, "op")) != 1 || isPlainJSON(record) {
		return false
	}
	before, _ := record.Value.Field("before")
	after, _ := record.Value.Field("after")
	return (cdc.IsObject(before) || cdc.IsObject(after)) && (!hasOwnFields(record.Value) || strings.HasSuffix(logicalName(record.Value.Schema), ".Envelope"))
}

// openEnvelope returns the row of a change event, or else the value itself.
func (o *options) openEnvelope(r *row, record *connect.Record) connect.Data {
	value := record.Value
	op, _ := value.Field("op")
	event, _ := op.Value.(string)
	if len(event) != 1 || !strings.Contains("rcudtm", event) || !o.readsEvents || isPlainJSON(record) && hasOwnFields(value) {
		return value
	}
	source, _ := value.Field("source")
	after, hasAfter := value.Field("after")
	before, hasBefore := value.Field("before")
	if !cdc.IsObject(source) || !hasAfter && !hasBefore && textField(source, "connector") == "" {
		return value
	}
	r.isEvent = true
	r.event = event
	if o.format.usesSource() {
		r.from = origin{r.from.topic, textField(source, "schema"), textField(source, "table"), textField(source, "db"), textField(source, "name")}
	}
	if event == "d" {
		return before
	}
	return after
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
	case o.keyMode == "" && r.isEvent && record.Key.Value == nil:
	case o.keyMode == "" && !r.isEvent && !r.isTombstone && o.insertMode != "upsert" && o.insertMode != "update":
	case record.Key.Value == nil:
		err = errors.New("the record has no key: set pk.mode to record_value, and pk.fields")
	case cdc.IsObject(record.Key):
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
		eachField(from, func(name string, d connect.Data) { r.fields = append(r.fields, field{name: o.fold(name), Data: d}) })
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
	case r.event == "d" && (r.keys == 0 || o.keyMode == "kafka"):
		return errors.New("a delete event has no key: set pk.mode to record_value with pk.fields, or delete.enabled to false")
	case r.isTombstone || r.event == "d":
		r.op = opDelete
	case r.keys == 0 && !isLog && (r.event == "u" || o.insertMode == "update"):
		return errors.New("an update event has no key: set pk.mode to record_value with pk.fields")
	case r.keys == 0 || o.insertMode == "insert" || o.insertMode == "" && !r.isEvent:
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
	eachField(value, func(name string, d connect.Data) {
		folded := o.fold(name)
		switch {
		case r.hasKey(folded), isFiltered && !o.writes(record.Topic, name):
		case !r.isUnchanged(record, name, d.Value):
			r.fields = append(r.fields, field{name: folded, Data: d})
		case r.op == opInsert:
			r.fields = append(r.fields, field{name: folded, Data: d, isUnchanged: true})
		default:
			r.lacksValues = true
		}
	})
	if r.lacksValues && r.op == opUpsert {
		r.op = opPatch
		if header(record, cdc.SupersededHeader) != nil { // a later record brings a missing row
			r.op = opUpdate
		}
	}
}

func header(record *connect.Record, key string) []byte {
	for _, h := range record.Headers {
		if h.Key == key {
			return h.Value
		}
	}
	return nil
}
