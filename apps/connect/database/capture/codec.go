package capture

import (
	"encoding/base64"
	"encoding/hex"
	"strconv"

	"github.com/troupe-broker/troupe/apps/connect/database/cdc"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// Decoder turns the text of a [Cell] into a value of Connect. If isExact is false, a header carries
// that text. The value can then also be an [Inexact], or an error that fails the task.
type Decoder func(text string) (value any, isExact bool)

// Inexact is a decoder's result for a cell in a binary form, which is of no use in a header, or for
// a value that its field would misrepresent.
type Inexact struct {
	// Value is the field: nil, or an approximation.
	Value any
	// Text is the exact value, as the database writes it.
	Text string
	// Cause, unless it is empty, is the [connect.Loss.Cause] for a field that consumers would take
	// for another value. Such a value stops the task unless the user has set exact.value.headers.
	Cause string
	// OmitsHeader leaves the header out once the user has accepted that loss.
	OmitsHeader bool
}

// Misfit returns a decoder's result for a value that its field would misrepresent.
func (o *Options) Misfit(field any, exact, cause string) (value any, isExact bool) {
	return Inexact{Value: field, Text: exact, Cause: cause, OmitsHeader: !o.HasExactHeaders}, false
}

// Codec is the schema of a type, with its decoder.
type Codec struct {
	connect.Schema
	Decode Decoder
	// Zero is the text whose value is the schema's default if the column's is computed. nil is for a
	// type that never has a default in its schema.
	Zero *string
	// IsOmitted is set for a type whose columns are left out of rows.
	IsOmitted bool
}

// NewCodec returns one whose schema is optional. The name can be empty.
func NewCodec(physical connect.Type, name string, decode Decoder) Codec {
	c := Codec{Schema: connect.Schema{Type: physical, Optional: true, Name: name}, Decode: decode}
	if name != "" {
		c.Version = 1
	}
	return c
}

// WithZero returns a copy with that text as Zero.
func (c Codec) WithZero(text string) Codec {
	c.Zero = &text
	return c
}

// With adds a parameter to the schema.
func (c Codec) With(parameter, value string) Codec {
	if c.Parameters == nil {
		c.Parameters = map[string]string{}
	}
	c.Parameters[parameter] = value
	return c
}

// TextCodec returns one whose values are the texts of its cells.
func TextCodec(name string) Codec {
	return NewCodec(connect.TypeString, name, func(text string) (any, bool) { return text, true })
}

// FloatCodec returns one for numbers that are written in digits.
func FloatCodec[N float32 | float64](physical connect.Type, bits int) Codec {
	return NewCodec(physical, "", func(text string) (any, bool) {
		n, err := strconv.ParseFloat(text, bits)
		return N(n), err == nil
	}).WithZero("0")
}

// Form is how the settings have values of one kind written.
type Form[T any] struct {
	Type connect.Type
	// Name is that of the logical type, or empty.
	Name    string
	Convert func(T) (value any, isExact bool)
}

// Codec returns one with the form's schema. Its decoder parses a cell, and calls Convert.
func (f Form[T]) Codec(decode Decoder) Codec { return NewCodec(f.Type, f.Name, decode) }

// BinaryForm follows binary.handling.mode. Its values can share the bytes.
func (o *Options) BinaryForm() Form[[]byte] {
	encode := map[string]func([]byte) string{"base64": base64.StdEncoding.EncodeToString, "hex": hex.EncodeToString,
		"base64-url-safe": base64.URLEncoding.EncodeToString}[o.Text("binary.handling.mode")]
	if encode == nil {
		return Form[[]byte]{connect.TypeBytes, "", func(b []byte) (any, bool) { return b, true }}
	}
	return Form[[]byte]{connect.TypeString, "", func(b []byte) (any, bool) { return encode(b), true }}
}

// RawCodec returns the bytes of a cell in the form of binary.handling.mode.
func (o *Options) RawCodec() Codec {
	f := o.BinaryForm()
	return f.Codec(func(text string) (any, bool) { return f.Convert([]byte(text)) })
}

// SpatialCodec returns the schema of a Geometry or Geography, without a decoder.
func SpatialCodec(kind string) Codec {
	c := NewCodec(connect.TypeStruct, "io.debezium.data.geometry."+kind, nil)
	c.Doc = kind
	c.Fields = []connect.Field{Required("wkb", connect.TypeBytes), Optional("srid", connect.TypeInt32)}
	if kind == "Geometry" {
		text := &connect.Schema{Type: connect.TypeString}
		c.Version = 2
		c.Fields = append(c.Fields, connect.Field{Name: "extensions", Schema: &connect.Schema{Type: connect.TypeMap, Optional: true, Keys: text, Items: text}})
	}
	return c
}

// PointCodec returns the schema of a point, without a decoder.
func PointCodec() Codec {
	c := NewCodec(connect.TypeStruct, cdc.PointName, nil)
	c.Doc = "Geometry (POINT)"
	c.Fields = []connect.Field{Required("x", connect.TypeFloat64), Required("y", connect.TypeFloat64),
		Optional("wkb", connect.TypeBytes),
		Optional("srid", connect.TypeInt32)}
	return c
}
