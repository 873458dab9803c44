package format

import (
	"encoding/base64"
	"errors"
	"sync"

	"github.com/troupe-broker/troupe/sdk/connect"
)

// The parts of records that can have objects of their own, beside those with the values.
const (
	Keys    = "keys"
	Headers = "headers"
)

// Writer collects one part of the records of an object.
type Writer struct {
	format *Format
	// buffer is nil before the first record, and schema is that record's.
	buffer buffer
	schema *connect.Schema
	// joined is the last schema that was found to be projectable.
	joined *connect.Schema
	// replacesNull is set if the format does so, and the schema has defaults.
	replacesNull bool
	// count is the number of records.
	count int
}

// NewWriter returns an empty one.
func (f *Format) NewWriter() *Writer { return &Writer{format: f} }

// Fits reports whether a record can join the others. It is false if the schema changes.
func (w *Writer) Fits(r *connect.Record) bool {
	if w.count == 0 || w.format.Envelope != nil && !w.format.HasSchema() {
		return true
	}
	d, err := w.view(r)
	switch {
	case err != nil: // Add reports it
		return true
	case w.format.Compatibility == "" || d.Schema == w.schema:
		return w.buffer.Fits(d)
	case d.Schema != w.joined && joins(w.format.Compatibility, d.Schema, w.schema):
		w.joined = d.Schema
	}
	return d.Schema == w.joined
}

// Add adds a record that fits. After an error the writer has the same records as before.
func (w *Writer) Add(r *connect.Record) error {
	d, err := w.view(r)
	if err != nil {
		return err
	}
	f := w.format
	if w.count == 0 || f.Compatibility == "" && d.Schema != w.schema {
		w.schema = d.Schema
		w.joined = d.Schema
		w.replacesNull = f.ReplacesNull && hasDefaults(d.Schema, 0)
	}
	if w.count == 0 {
		w.buffer = f.newBuffer(d)
	}
	if w.replacesNull || d.Schema != w.schema && f.Compatibility != "NONE" {
		d = connect.Data{Schema: w.schema, Value: project(d.Value, w.schema, f.ReplacesNull)}
	}
	err = w.buffer.Add(d)
	if err == nil {
		w.count++
	}
	return err
}

// Undo removes the record that was just added.
func (w *Writer) Undo() {
	w.buffer.Undo()
	w.count--
}

// Count returns the number of records.
func (w *Writer) Count() int { return w.count }

// Size returns the bytes that the records need in memory.
func (w *Writer) Size() int {
	if w.count == 0 {
		return 0
	}
	return w.buffer.Size()
}

// Encode returns the object. There must be a record.
func (w *Writer) Encode() ([]byte, error) {
	data, err := w.buffer.Encode()
	if err != nil || w.format.Name == Parquet {
		return data, err
	}
	return compress(w.format.Compression, data)
}

// view returns the part of a record that the object holds.
func (w *Writer) view(r *connect.Record) (connect.Data, error) {
	switch f := w.format; {
	case f.Envelope != nil:
		return f.envelop(r, w.schema)
	case f.Part == Keys && r.Key.Value == nil:
		return connect.Data{}, errors.New("it has no key, which store.kafka.keys requires")
	case f.Part == Keys && f.Name == Parquet:
		return wrap("RecordKey", "key", r.Key), nil
	case f.Part == Keys:
		return r.Key, nil
	case f.Part == Headers && f.Name == Avro:
		return f.headerList(r.Headers), nil
	case f.Part == Headers:
		return wrap("RecordHeaders", "headers", f.headerList(r.Headers)), nil
	case r.Value.Value == nil:
		return connect.Data{}, errors.New("it is a tombstone")
	}
	return r.Value, nil
}

// wrap makes a value the only field of a struct.
func wrap(name, field string, d connect.Data) connect.Data {
	if d.Schema == nil {
		return connect.Data{Value: connect.Map{{Key: field, Value: d.Value}}}
	}
	s := &connect.Schema{Type: connect.TypeStruct, Name: name, Fields: []connect.Field{{Name: field, Schema: d.Schema}}}
	return connect.Data{Schema: s, Value: &connect.Struct{Schema: s, Values: []any{d.Value}}}
}

var headersSchema = sync.OnceValue(func() *connect.Schema {
	text := &connect.Schema{Type: connect.TypeString}
	return &connect.Schema{Type: connect.TypeArray,
		Items: &connect.Schema{Type: connect.TypeStruct, Fields: []connect.Field{{Name: "key", Schema: text}, {Name: "value", Schema: text}}}}
})

func (f *Format) headerList(headers []connect.Header) connect.Data {
	items := make([]any, len(headers))
	for i, h := range headers {
		value := string(h.Value)
		if f.HeaderType == HeaderBytes {
			value = base64.StdEncoding.EncodeToString(h.Value)
		}
		items[i] = &connect.Struct{Schema: headersSchema().Items, Values: []any{h.Key, value}}
	}
	return connect.Data{Schema: headersSchema(), Value: items}
}
