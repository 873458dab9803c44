package transform

import (
	"bytes"
	"encoding/binary"
	"errors"
	"strconv"
	"strings"

	"github.com/troupe-broker/troupe/apps/connect/worker/convert"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// expander turns JSON into structs. Documents of one shape share a schema, so converters do their
// work for it only once.
type expander struct {
	inference
	// name is that of the outermost struct.
	name string
	// schemas has the schema of each shape.
	schemas map[string]*connect.Schema
	shape   []byte
	// mayOmitArrays is set if the user has chosen what becomes of empty arrays.
	mayOmitArrays bool
}

const emptyArraySetting = "table.json.payload.empty.array.behavior"

// The losses of an expansion, without their table and column.
var (
	lossRounded = connect.Loss{Cause: "a number in the payload has more digits than a float64",
		Remedy: "turn table.expand.json.payload off and use StringConverter"}
	lossEmptyArray = connect.Loss{Cause: "an empty array in the payload would be left out",
		Remedy: "set the transform's " + emptyArraySetting + "=optional_string"}
)

func newExpander(c connect.Config) *expander {
	return &expander{name: trimmed(c, "table.field.event.payload"), schemas: map[string]*connect.Schema{},
		mayOmitArrays: c.Has(emptyArraySetting), inference: inference{
			keepsNulls:       c.Text("table.json.payload.null.behavior") != "ignore",
			keepsEmptyArrays: c.Text(emptyArraySetting) != "ignore"}}
}

// expand returns a document with its schema, and what it has lost. Its errors quote nothing from
// the document.
func (e *expander) expand(json string) (_ connect.Data, losses []connect.Loss, _ error) {
	document, err := convert.ParseJSON([]byte(json))
	if err != nil || json[0] != '{' {
		return connect.Data{}, nil, errors.New("it is not a JSON object")
	}
	schema, err := e.schemaOf(document)
	if err != nil {
		return connect.Data{}, nil, err
	}
	const spareFields = 1 << 20
	f := filler{fieldsLeft: spareFields + len(json)}
	value := f.fill(schema, document)
	if f.hasRounded {
		losses = append(losses, lossRounded)
	}
	if f.hasOmittedArray && !e.mayOmitArrays {
		losses = append(losses, lossEmptyArray)
	}
	return connect.Data{Schema: schema, Value: value}, losses, f.err
}

func (e *expander) schemaOf(document any) (*connect.Schema, error) {
	const cachedShapeBytesMax = 4 << 10
	e.shape = appendShape(e.shape[:0], document)
	if schema := e.schemas[string(e.shape)]; schema != nil {
		return schema, nil
	}
	schema, err := e.infer(e.name, []any{document}, false)
	if len(e.schemas) >= memoSize {
		clear(e.schemas)
	}
	if err == nil && len(e.shape) <= cachedShapeBytesMax {
		e.schemas[string(e.shape)] = schema
	}
	return schema, err
}

// appendShape appends the names and types in a document. Consecutive items of one shape count once.
func appendShape(shape []byte, value any) []byte {
	const end = 0xff
	shape = append(shape, byte(jsonType(value)))
	switch v := value.(type) {
	case connect.Map:
		for _, member := range v {
			name := member.Key.(string)
			shape = append(binary.AppendUvarint(appendShape(shape, member.Value), uint64(len(name))), name...)
		}
		return append(shape, end)
	case []any:
		previous := len(shape)
		for _, item := range v {
			start := len(shape)
			shape = appendShape(shape, item)
			if bytes.Equal(shape[previous:start], shape[start:]) {
				shape = shape[:start]
			} else {
				previous = start
			}
		}
		return append(shape, end)
	}
	return shape
}

// filler gives parsed JSON the Go types of its inferred schema. It reuses the document's arrays.
type filler struct {
	// fieldsLeft bounds the work: each object in an array gets the fields of all the others.
	fieldsLeft int
	err        error

	hasRounded, hasOmittedArray bool
}

func (f *filler) fill(s *connect.Schema, value any) any {
	switch v := value.(type) {
	case int64:
		if s.Type == connect.TypeInt32 {
			return int32(v)
		}
	case connect.Number:
		return f.float(string(v))
	case []any:
		for i := range v {
			v[i] = f.fill(s.Items, v[i])
		}
	case connect.Map:
		return f.fillStruct(s, v)
	}
	return value
}

// float rounds a fraction, as Debezium does, but never an integer.
func (f *filler) float(number string) float64 {
	n, err := strconv.ParseFloat(number, 64)
	if err != nil || n != 0 && !strings.ContainsAny(number, ".eE") {
		f.err = errors.New("a number is too large")
	}
	f.hasRounded = f.hasRounded || !convert.IsFloatText(number, n, 64)
	return n
}

func (f *filler) fillStruct(s *connect.Schema, object connect.Map) any {
	if !f.spend(len(s.Fields)) {
		return nil
	}
	values, next := make([]any, len(s.Fields)), 0
	for _, member := range object {
		i, name := next, member.Key.(string)
		if i >= len(s.Fields) || s.Fields[i].Name != name {
			if member.Value == nil || !f.spend(len(s.Fields)/8) {
				continue
			}
			i = s.Index(name)
		}
		if i >= 0 {
			values[i] = f.fill(s.Fields[i].Schema, member.Value)
			next = i + 1
		} else {
			f.hasOmittedArray = true // a schema lacks only nulls and empty arrays
		}
	}
	return &connect.Struct{Schema: s, Values: values}
}

func (f *filler) spend(fields int) bool {
	f.fieldsLeft -= fields
	if f.fieldsLeft < 0 && f.err == nil {
		f.err = errors.New("its objects have too many different fields")
	}
	return f.err == nil
}
