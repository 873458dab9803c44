// Package decode turns the keys and values of records into text or JSON. Numbers stay exact.
package decode

import (
	"bytes"
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"strconv"
	"unicode/utf8"

	"github.com/troupe-broker/troupe/apps/console/records/read"
	"github.com/troupe-broker/troupe/internal/registry/rest"
)

// Format is a way to read bytes.
type Format string

// Formats. Auto chooses for each record, and Null is only a result.
const (
	Auto    Format = ""
	JSON    Format = "json"
	Text    Format = "text"
	Schema  Format = "schema"
	Msgpack Format = "msgpack"
	Int32   Format = "int32"
	Int64   Format = "int64"
	Hex     Format = "hex"
	Null    Format = "null"
)

const (
	// BytesMax limits what is converted to JSON, which can be a hundred times as large.
	BytesMax = 1 << 20
	// checkedMax limits what is checked for being JSON or text. Of more, only the start counts.
	checkedMax = 4 << 20
)

// Part is the key or the value.
type Part int

// Parts.
const (
	Key Part = iota
	Value
)

func (p Part) String() string { return [...]string{"key", "value"}[p] }

// Of returns the part's bytes.
func (p Part) Of(r *read.Record) []byte {
	if p == Key {
		return r.Key
	}
	return r.Value
}

// Decoded is a key or a value. Its bytes are valid until the next one of its part is decoded.
type Decoded struct {
	Format Format
	// Data is JSON if IsJSON reports that, and else the bytes as they are.
	Data []byte
	// Schema is set for the format of that name.
	Schema *Registered
	// Err is why the format that was chosen, or that the record names, does not apply.
	Err error

	// completer is set if the JSON of the payload hides its numbers or default values.
	completer completer
	payload   []byte
}

// completer is a message of Protobuf.
type completer interface {
	CompleteJSON(value any, payload []byte) (any, error)
}

// Value parses Data, which is JSON. Its numbers are of the type json.Number.
func (d Decoded) Value() (value any, err error) {
	parser := json.NewDecoder(bytes.NewReader(d.Data))
	parser.UseNumber()
	if err := parser.Decode(&value); err != nil || d.completer == nil {
		return value, err
	}
	return d.completer.CompleteJSON(value, d.payload)
}

// IsJSON reports whether Data is JSON.
func (d Decoded) IsJSON() bool { return d.Format != Text && d.Format != Hex && d.Format != Null }

// Label returns the name of the format for people.
func (d Decoded) Label() string {
	switch d.Format {
	case Schema:
		return d.Schema.Language
	case JSON:
		return "JSON"
	}
	return string(d.Format)
}

// Decoder decodes the records of one request.
type Decoder struct {
	formats [2]Format
	schemas schemas
	buffers [2][]byte
}

// New returns a decoder with formats for keys and values. The context ends its requests.
func New(ctx context.Context, topic string, registry func() (*rest.Client, error), key, value Format) *Decoder {
	return &Decoder{formats: [2]Format{key, value}, schemas: newSchemas(ctx, topic, registry)}
}

// Decode returns a part in the chosen format, or else in the one that fits.
func (d *Decoder) Decode(r *read.Record, part Part) Decoded {
	data := part.Of(r)
	if data == nil {
		return Decoded{Format: Null}
	}
	converted, ok := d.Convert(r, part)
	if ok {
		return converted
	}
	plain := Decoded{Format: Hex, Data: data, Err: converted.Err}
	switch format := d.formats[part]; {
	case format == Hex || format == Text:
		plain.Format = format
	case len(data) <= checkedMax && json.Valid(data) && utf8.Valid(data):
		plain.Format = JSON
	case IsText(data):
		plain.Format = Text
	}
	if d.formats[part] == JSON && plain.Format != JSON {
		plain.Err = errors.New("it is not JSON, or larger than 4 MiB")
	}
	return plain
}

var errTooLarge = errors.New("it is larger than 1 MiB, the limit for decoding")

// Convert returns the JSON for a part in a binary format. It is fast for other parts.
func (d *Decoder) Convert(r *read.Record, part Part) (result Decoded, ok bool) {
	data, format := part.Of(r), d.formats[part]
	if data == nil {
		return result, false
	}
	out := d.buffers[part][:0]
	if cap(out) > 4*BytesMax {
		out = nil
	}
	switch {
	case format == Int32 || format == Int64:
		result.Format = format
		out, result.Err = appendInteger(out, data, format)
	case format == Schema || format == Auto && namesSchema(r, part):
		result.Format = Schema
		out, result.Err = d.schemas.appendJSON(out, r, part, format == Auto, &result)
	case format == Msgpack || format == Auto && beginsMsgpack(data):
		result.Format = Msgpack
		out, result.Err = appendMsgpack(out, data)
	default:
		return result, false
	}
	d.buffers[part] = out
	result.Data = out
	if format == Auto && result.Err != nil && (result.Format == Msgpack || errors.Is(result.Err, errChance)) {
		return Decoded{}, false
	}
	return result, result.Err == nil
}

// Outage returns the error of a registry that has failed, so that records were not decoded.
func (d *Decoder) Outage() error { return d.schemas.outage.Err }

// Refusal returns the error of a registry that has refused a schema, as for lack of a right.
func (d *Decoder) Refusal() error { return d.schemas.refusal }

func appendInteger(out, data []byte, format Format) ([]byte, error) {
	switch {
	case format == Int32 && len(data) == 4:
		return strconv.AppendInt(out, int64(int32(binary.BigEndian.Uint32(data))), 10), nil
	case format == Int64 && len(data) == 8:
		return strconv.AppendInt(out, int64(binary.BigEndian.Uint64(data)), 10), nil
	}
	return out, fmt.Errorf("it is no %s, since it has %d bytes", format, len(data))
}

// IsText reports whether bytes are UTF-8 without the control characters of binary data.
func IsText(data []byte) bool {
	if len(data) > checkedMax {
		data = Cut(data, 64<<10)
	}
	for _, b := range data {
		if b < ' ' && bytes.IndexByte([]byte("\t\n\r\x1b"), b) < 0 {
			return false
		}
	}
	return utf8.Valid(data)
}

// Cut returns at most size bytes, and splits no character.
func Cut(data []byte, size int) []byte {
	if len(data) <= size {
		return data
	}
	end := size
	for end > max(0, size-utf8.UTFMax) && !utf8.RuneStart(data[end]) {
		end--
	}
	return data[:end]
}

// AppendString appends a text as a string of JSON. Bytes that are not UTF-8 become U+FFFD.
func AppendString(out, text []byte) []byte {
	if !utf8.Valid(text) {
		text = bytes.ToValidUTF8(text, []byte("\ufffd"))
	}
	out = append(out, '"')
	for _, b := range text {
		switch {
		case b == '"' || b == '\\':
			out = append(out, '\\', b)
		case b == '\n':
			out = append(out, `\n`...)
		case b < ' ':
			out = fmt.Appendf(out, `\u%04x`, b)
		default:
			out = append(out, b)
		}
	}
	return append(out, '"')
}
