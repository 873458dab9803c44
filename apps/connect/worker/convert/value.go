package convert

import (
	"errors"
	"fmt"
	"iter"

	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// depthMax bounds the nesting of values and schemas.
const depthMax = 200

// typeOf returns the type of a value, or 0 if it has none.
func typeOf(value any) connect.Type {
	switch value.(type) {
	case int8:
		return connect.TypeInt8
	case int16:
		return connect.TypeInt16
	case int32:
		return connect.TypeInt32
	case int64:
		return connect.TypeInt64
	case float32:
		return connect.TypeFloat32
	case float64:
		return connect.TypeFloat64
	case bool:
		return connect.TypeBoolean
	case string:
		return connect.TypeString
	case []byte:
		return connect.TypeBytes
	case []any:
		return connect.TypeArray
	case connect.Map:
		return connect.TypeMap
	case *connect.Struct:
		return connect.TypeStruct
	}
	return 0
}

// checked returns a value that has the type of its schema, which can be nil. Null becomes the
// default where the schema forbids null, or if prefersDefault is set.
func checked(s *connect.Schema, value any, prefersDefault bool) (any, error) {
	switch {
	case s == nil:
	case value == nil && s.Default != nil && (prefersDefault || !s.Optional):
		return s.Default, nil
	case value == nil && !s.Optional:
		return nil, errors.New("it is null or missing, and its schema is not optional")
	case value == nil:
	case typeOf(value) != s.Type:
		return nil, fmt.Errorf("its schema has the type %v, and its value is %T", s.Type, value)
	case s.Type == connect.TypeStruct && len(value.(*connect.Struct).Values) != len(s.Fields):
		return nil, errors.New("its fields are not those of its schema")
	}
	return value, nil
}

// Fields iterates over the fields of a struct, or the entries of a map. Other values have none.
func Fields(d connect.Data) iter.Seq2[string, connect.Data] {
	return func(yield func(string, connect.Data) bool) {
		switch v := d.Value.(type) {
		case *connect.Struct:
			for i, f := range v.Schema.Fields {
				if !yield(f.Name, connect.Data{Schema: f.Schema, Value: v.Values[i]}) {
					return
				}
			}
		case connect.Map:
			for _, e := range v {
				name, isText := e.Key.(string)
				if !isText {
					name = fmt.Sprint(e.Key)
				}
				if !yield(name, connect.Data{Schema: Items(d.Schema), Value: e.Value}) {
					return
				}
			}
		}
	}
}

// IsObject reports whether a value is a struct or a map.
func IsObject(d connect.Data) bool {
	switch d.Value.(type) {
	case *connect.Struct, connect.Map:
		return true
	}
	return false
}

// TextField returns a field that is a text, or "".
func TextField(d connect.Data, name string) string {
	f, _ := d.Field(name)
	text, _ := f.Value.(string)
	return text
}

// Items returns the schema of an array's items or a map's values, or nil without a schema.
func Items(s *connect.Schema) *connect.Schema {
	if s == nil {
		return nil
	}
	return s.Items
}

func inField(name string, err error) error {
	return fmt.Errorf("field %q: %w", text.Clip(name, 100), err)
}

// integer returns n as a value of an integer type. ok is false if it does not fit.
func integer(t connect.Type, n int64) (value any, ok bool) {
	switch t {
	case connect.TypeInt8:
		return int8(n), n == int64(int8(n))
	case connect.TypeInt16:
		return int16(n), n == int64(int16(n))
	case connect.TypeInt32:
		return int32(n), n == int64(int32(n))
	}
	return n, t == connect.TypeInt64
}
