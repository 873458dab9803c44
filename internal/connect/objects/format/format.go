// Package format collects records for one object, and encodes them. It is no stable API.
package format

import (
	"bytes"
	"errors"

	"github.com/klauspost/compress/gzip"

	"github.com/troupe-broker/troupe/internal/connect/convert"
	"github.com/troupe-broker/troupe/internal/connect/objects/columnar"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// The names of formats.
const (
	JSON    = "json"
	CSV     = "csv"
	Parquet = "parquet"
	Bytes   = "bytes"
)

// Format has all that decides how records are encoded. It is stored with a sink's intent.
type Format struct {
	Name string `json:"name"`
	// Compression is gzip or none, and for Parquet also snappy or zstd.
	Compression string `json:"compression"`
	// Separator follows each value of Bytes.
	Separator string `json:"separator,omitempty"`
	// KeepsFormulas leaves texts of CSV as they are, even if a spreadsheet would run them.
	KeepsFormulas bool `json:"keeps_formulas,omitempty"`
}

// Buffer has the records of one object. It keeps no reference to their values.
type Buffer interface {
	// Fits reports whether a record can join the others. It is false if the schema changes.
	Fits(d connect.Data) bool
	// Add adds a record that fits. After an error the buffer has the same records as before.
	Add(d connect.Data) error
	// Size returns the bytes that it needs in memory.
	Size() int
	// Encode returns the object. There must be a record.
	Encode() ([]byte, error)
}

// NewBuffer returns an empty one that the record fits.
func (f Format) NewBuffer(first connect.Data) Buffer {
	switch {
	case f.Name == CSV:
		return &table{Format: f, schema: first.Schema, positions: map[string]int{}}
	case f.Name == Parquet && first.Schema != nil:
		return &columnar.Typed{Codec: f.Compression}
	}
	return &lines{Format: f}
}

func (f Format) compress(data []byte) ([]byte, error) {
	if f.Compression != "gzip" {
		return data, nil
	}
	var out bytes.Buffer
	w := gzip.NewWriter(&out)
	_, err := w.Write(data)
	err = errors.Join(err, w.Close())
	return out.Bytes(), err
}

// lines has JSON or bytes. Records without a schema wait as JSON until all types of Parquet's
// columns are known.
type lines struct {
	Format
	data []byte
}

func (l *lines) Fits(d connect.Data) bool { return l.Name != Parquet || d.Schema == nil }

func (l *lines) Size() int { return len(l.data) }

func (l *lines) Add(d connect.Data) error {
	if l.Name != Bytes {
		data, err := convert.AppendReadableJSON(l.data, d)
		if err == nil {
			l.data = append(data, '\n')
		}
		return err
	}
	switch v := d.Value.(type) {
	case []byte:
		l.data = append(l.data, v...)
	case string:
		l.data = append(l.data, v...)
	default:
		return errors.New("ByteArrayFormat takes bytes and strings: set value.converter=ByteArrayConverter")
	}
	l.data = append(l.data, l.Separator...)
	return nil
}

func (l *lines) Encode() ([]byte, error) {
	if l.Name == Parquet {
		return columnar.FromJSON(l.data, l.Compression)
	}
	return l.compress(l.data)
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
