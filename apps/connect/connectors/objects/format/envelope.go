package format

import (
	"encoding/base64"
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"github.com/troupe-broker/troupe/apps/connect/worker/convert"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// Envelope describes the records in the objects of Aiven's sink.
type Envelope struct {
	// Fields are some of key, value, offset, timestamp and headers.
	Fields []string `json:"fields"`
	// IsBare writes the only field without its name.
	IsBare bool `json:"bare,omitempty"`
	// IsArray makes the object one array of JSON instead of lines.
	IsArray bool `json:"array,omitempty"`
	// HasRawValues leaves the values in a line of Bytes as they are, and not as base64.
	HasRawValues bool `json:"raw_values,omitempty"`
}

// envelop returns a record as a line, or as a struct. earlier is the struct of the record before.
func (f *Format) envelop(r *connect.Record, earlier *connect.Schema) (connect.Data, error) {
	switch f.Name {
	case Bytes:
		line, err := f.Envelope.csvLine(r)
		return connect.Bytes(line), err
	case JSON:
		line, err := f.jsonLine(r)
		return connect.Bytes(line), err
	}
	s := &connect.Struct{Schema: &connect.Schema{Type: connect.TypeStruct, Name: "io.aiven." + f.Name + ".output.schema.connector_records"}}
	for _, name := range f.Envelope.Fields {
		d := f.typedField(r, name)
		switch {
		case d.Value == nil:
			d.Schema = nullSchema(earlier, name)
		case d.Schema == nil:
			return d, fmt.Errorf("its %s has no schema, which %s requires: use a converter with schemas, or jsonl", name, f.Name)
		case f.Envelope.IsBare && d.Schema.Type == connect.TypeStruct:
			return d, nil
		case d.Schema.Name == "" && (d.Schema.Type == connect.TypeString || d.Schema.Type == connect.TypeBytes):
			d.Schema = &connect.Schema{Type: d.Schema.Type, Optional: true}
		}
		s.Schema.Fields = append(s.Schema.Fields, connect.Field{Name: name, Schema: d.Schema})
		s.Values = append(s.Values, d.Value)
	}
	if reflect.DeepEqual(s.Schema, earlier) {
		s.Schema = earlier
	}
	return connect.Data{Schema: s.Schema, Value: s}, nil
}

// nullSchema returns the schema for a null key or value: that of the earlier record, if it can.
func nullSchema(earlier *connect.Schema, name string) *connect.Schema {
	if earlier != nil {
		if i := earlier.Index(name); i >= 0 && earlier.Fields[i].Schema.Optional {
			return earlier.Fields[i].Schema
		}
	}
	return &connect.Schema{Type: connect.TypeString, Optional: true}
}

func (f *Format) typedField(r *connect.Record, name string) connect.Data {
	switch name {
	case "key":
		return r.Key
	case "value":
		return r.Value
	case "offset":
		return connect.Data{Schema: &connect.Schema{Type: connect.TypeInt64}, Value: r.Offset}
	case "timestamp":
		return connect.Data{Schema: &connect.Schema{Type: connect.TypeInt64}, Value: r.Time.UnixMilli()}
	}
	values, entries := &connect.Schema{Type: connect.TypeString, Optional: true}, connect.Map{}
	if f.HeaderType == HeaderBytes {
		values.Type = connect.TypeBytes
	}
	for _, h := range r.Headers {
		entries = append(entries, connect.Entry{Key: h.Key, Value: f.headerValue(h.Value)})
	}
	return connect.Data{Schema: &connect.Schema{Type: connect.TypeMap, Keys: connect.String("").Schema, Items: values}, Value: entries}
}

func (f *Format) headerValue(value []byte) any {
	switch {
	case value == nil:
		return nil
	case f.HeaderType == HeaderBytes:
		return value
	case f.HeaderType != HeaderText && f.Name == JSON:
		if parsed, err := convert.ParseJSON(value); err == nil {
			return parsed
		}
	}
	return string(value)
}

func (f *Format) jsonLine(r *connect.Record) (line []byte, err error) {
	if f.Envelope.IsBare {
		return convert.AppendJSON(nil, f.jsonField(r, f.Envelope.Fields[0]))
	}
	before := '{'
	// This is the order in which Java writes them.
	for _, name := range [...]string{"headers", "offset", "value", "key", "timestamp"} {
		if err == nil && slices.Contains(f.Envelope.Fields, name) {
			line, err = convert.AppendJSON(fmt.Appendf(line, "%c%q:", before, name), f.jsonField(r, name))
			before = ','
		}
	}
	return append(line, '}'), err
}

func (f *Format) jsonField(r *connect.Record, name string) connect.Data {
	switch name {
	case "timestamp":
		return connect.String(strings.TrimSuffix(r.Time.UTC().Format("2006-01-02T15:04:05.000"), ".000") + "Z")
	case "headers":
		items := []any{}
		for _, h := range r.Headers {
			items = append(items, connect.Map{{Key: "key", Value: h.Key}, {Key: "value", Value: f.headerValue(h.Value)}})
		}
		return connect.Data{Value: items}
	}
	d := f.typedField(r, name)
	if d.Value != nil && f.ReplacesNull && hasDefaults(d.Schema, 0) {
		d.Value = project(d.Value, d.Schema, true)
	}
	return d
}

func (e *Envelope) csvLine(r *connect.Record) (line []byte, err error) {
	encode := base64.StdEncoding.AppendEncode
	for _, name := range e.Fields {
		var raw []byte
		switch name {
		case "key":
			raw, err = appendRaw(nil, r.Key.Value, name)
		case "value":
			raw, err = appendRaw(nil, r.Value.Value, name)
		case "offset":
			line = strconv.AppendInt(line, r.Offset, 10)
		case "timestamp":
			line = strconv.AppendInt(line, r.Time.UnixMilli(), 10)
		case "headers":
			for _, h := range r.Headers {
				line = append(encode(append(encode(line, []byte(h.Key)), ':'), h.Value), ';')
			}
		}
		if err != nil {
			return nil, err
		}
		if name != "value" || !e.HasRawValues {
			raw = encode(nil, raw)
		}
		line = append(append(line, raw...), ',')
	}
	return line[:len(line)-1], nil
}
