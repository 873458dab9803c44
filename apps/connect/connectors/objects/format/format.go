// Package format collects records for one object, and encodes them. It is no stable API.
//
// # CSV
//
// Because readers skip empty rows, a row of only nulls also begins with "". With a single column,
// null and the empty string therefore look the same, both to the source and to pyarrow.
package format

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/klauspost/compress/gzip"
	"github.com/klauspost/compress/snappy/xerial"
	"github.com/klauspost/compress/zstd"

	"github.com/troupe-broker/troupe/apps/connect/connectors/objects/avrofile"
	"github.com/troupe-broker/troupe/apps/connect/connectors/objects/columnar"
	"github.com/troupe-broker/troupe/apps/connect/worker/convert"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// The names of formats.
const (
	JSON    = "json"
	CSV     = "csv"
	Parquet = "parquet"
	Bytes   = "bytes"
	Avro    = "avro"
)

// The types of the values of headers, by the names of their converters. Any other is inferred.
const (
	HeaderBytes = "bytearray"
	HeaderText  = "string"
)

// Format has all that decides how records are encoded. It is stored with a sink's intent.
type Format struct {
	Name string `json:"name"`
	// Compression is that of the whole object, and for Parquet that of its pages.
	Compression string `json:"compression"`
	// Separator follows each value of Bytes.
	Separator string `json:"separator,omitempty"`
	// KeepsFormulas leaves texts of CSV as they are, even if a spreadsheet would run them.
	KeepsFormulas bool `json:"keeps_formulas,omitempty"`
	// Part is Keys or Headers, and empty for values.
	Part string `json:"part,omitempty"`
	// Envelope puts several parts of a record into one object, unless it is nil.
	Envelope   *Envelope `json:"envelope,omitempty"`
	HeaderType string    `json:"header_type,omitempty"`
	// Compatibility is that of schema.compatibility. If it is empty, JSON and Bytes mix schemas.
	Compatibility string `json:"compatibility,omitempty"`
	// Decimals is BASE64 or NUMERIC for the JSON of JsonConverter. If it is empty, decimals with a
	// variable scale are numbers too.
	Decimals string `json:"decimals,omitempty"`
	// ReplacesNull writes the default of a field in place of null.
	ReplacesNull bool   `json:"replaces_null,omitempty"`
	AvroCodec    string `json:"avro_codec,omitempty"`
	// HasAvroLayout gives Parquet the columns of Java's connectors.
	HasAvroLayout bool `json:"avro_layout,omitempty"`
	// OmitsMetadata leaves the properties of Kafka Connect out of Avro schemas.
	OmitsMetadata bool `json:"omits_metadata,omitempty"`
}

// HasSchema reports whether an object begins or ends with the one schema of its records.
func (f *Format) HasSchema() bool { return f.Name == Avro || f.Name == Parquet }

// buffer has the records of one object. It keeps no reference to their values.
type buffer interface {
	// Fits reports whether a record can join the others. It is false if the schema changes.
	Fits(d connect.Data) bool
	// Add adds a record that fits. After an error the buffer has the same records as before.
	Add(d connect.Data) error
	// Undo removes the record that was just added.
	Undo()
	// Size returns the bytes that it needs in memory.
	Size() int
	// Encode returns the object. There must be a record.
	Encode() ([]byte, error)
}

// newBuffer returns an empty one that the record fits.
func (f *Format) newBuffer(first connect.Data) buffer {
	switch {
	case f.Name == CSV:
		return &table{Format: f, schema: first.Schema, positions: map[string]int{}}
	case f.Name == Parquet && first.Schema != nil:
		return &columnar.Typed{Codec: f.Compression, HasAvroLayout: f.HasAvroLayout, HasMetadata: !f.OmitsMetadata}
	case f.Name == Avro:
		return &avrofile.Buffer{Schema: first.Schema, Codec: f.AvroCodec, HasMetadata: !f.OmitsMetadata}
	}
	return &lines{Format: f}
}

func compress(compression string, data []byte) ([]byte, error) {
	var out bytes.Buffer
	var w io.WriteCloser
	switch compression {
	case "gzip":
		w = gzip.NewWriter(&out)
	case "zstd":
		w, _ = zstd.NewWriter(&out, zstd.WithEncoderConcurrency(1)) // the option is valid
	case "snappy":
		return xerial.Encode(nil, data), nil
	default:
		return data, nil
	}
	_, err := w.Write(data)
	err = errors.Join(err, w.Close())
	return out.Bytes(), err
}

// lines has JSON or bytes. Records without a schema wait as JSON until all types of Parquet's
// columns are known.
type lines struct {
	*Format
	data []byte
	// last is the start of the last record.
	last int
}

func (l *lines) Fits(d connect.Data) bool { return l.Name != Parquet || d.Schema == nil }

func (l *lines) Size() int { return len(l.data) }

func (l *lines) Undo() { l.data = l.data[:l.last] }

func (l *lines) Add(d connect.Data) (err error) {
	data, separator := l.data, "\n"
	if l.Name == Bytes || l.Envelope != nil {
		separator = l.Separator
		data, err = appendRaw(data, d.Value, cmp.Or(strings.TrimSuffix(l.Part, "s"), "value"))
	} else {
		data, err = convert.AppendSinkJSON(data, d, l.Decimals)
	}
	if err == nil {
		l.last = len(l.data)
		l.data = append(data, separator...)
	}
	return err
}

// appendRaw appends a key or a value that is bytes, a string or null.
func appendRaw(dst []byte, value any, part string) ([]byte, error) {
	switch v := value.(type) {
	case nil:
		return dst, nil
	case []byte:
		return append(dst, v...), nil
	case string:
		return append(dst, v...), nil
	}
	return nil, fmt.Errorf("this format takes bytes and strings: set %s.converter=ByteArrayConverter", part)
}

func (l *lines) Encode() ([]byte, error) {
	switch {
	case l.Name == Parquet:
		return columnar.FromJSON(l.data, l.Compression)
	case l.Envelope == nil:
		return l.data, nil
	}
	data := l.data[:len(l.data)-len(l.Separator)]
	if l.Envelope.IsArray {
		data = slices.Concat([]byte("[\n"), data, []byte("\n]"))
	}
	return data, nil
}

// AppendText appends a value as a text: a string as it is, null as nothing, and others as JSON.
func AppendText(dst []byte, d connect.Data) ([]byte, error) {
	switch v := d.Value.(type) {
	case nil:
		return dst, nil
	case string:
		return append(dst, v...), nil
	}
	start := len(dst)
	dst, err := convert.AppendReadableJSON(dst, d)
	if err == nil && dst[start] == '"' { // base64 or NaN, which have no escapes
		dst = append(dst[:start], dst[start+1:len(dst)-1]...)
	}
	return dst, err
}
