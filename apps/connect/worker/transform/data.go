package transform

import (
	"fmt"
	"strings"

	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// editFields returns an edit for structs and for objects without a schema. Null stays null.
func editFields(ofStruct func(*connect.Record, *connect.Struct) (*connect.Struct, error),
	ofMap func(*connect.Record, connect.Map) (connect.Map, error)) edit {
	return func(r *connect.Record, d connect.Data) (connect.Data, error) {
		switch v := d.Value.(type) {
		case nil:
			return d, nil
		case *connect.Struct:
			s, err := ofStruct(r, v)
			if err != nil {
				return d, err
			}
			return connect.Data{Schema: s.Schema, Value: s}, nil
		case connect.Map:
			if d.Schema == nil {
				m, err := ofMap(r, v)
				return connect.Data{Value: m}, err
			}
		}
		return d, errNoFields(d.Value)
	}
}

func errNoFields(value any) error {
	return fmt.Errorf("it needs a struct or a JSON object, and has got %s: check the converter and earlier transforms", kindOf(value))
}

func errUnknownField(name string) error { return fmt.Errorf("the schema has no field %q", name) }

// kindOf names the type of a value. Errors never have the value, which may be one to be masked.
func kindOf(value any) string {
	switch value.(type) {
	case nil:
		return "null"
	case string:
		return "a string"
	case []byte:
		return "bytes"
	case bool:
		return "a boolean"
	case []any:
		return "an array"
	case connect.Map:
		return "a map"
	case *connect.Struct:
		return "a struct"
	}
	return "a number"
}

// fieldOf returns a field. One that an object without a schema lacks is null.
func fieldOf(d connect.Data, name string) (connect.Data, error) {
	if d.Value == nil && d.Schema != nil && d.Schema.Type == connect.TypeStruct {
		if i := d.Schema.Index(name); i >= 0 {
			return connect.Data{Schema: d.Schema.Fields[i].Schema}, nil
		}
	}
	field, has := d.Field(name)
	switch d.Value.(type) {
	case nil, connect.Map:
	case *connect.Struct:
		if !has {
			return field, errUnknownField(name)
		}
	default:
		return field, errNoFields(d.Value)
	}
	return field, nil
}

// newStruct returns a required struct with the name, version, doc and parameters of another.
func newStruct(like *connect.Schema, fields []connect.Field) (*connect.Schema, error) {
	seen := make(map[string]bool, len(fields))
	for _, f := range fields {
		if seen[f.Name] {
			return nil, errTwice(f.Name)
		}
		seen[f.Name] = true
	}
	return &connect.Schema{Type: connect.TypeStruct, Name: like.Name, Version: like.Version, Doc: like.Doc, Parameters: like.Parameters,
		Fields: fields}, nil
}

func errTwice(name string) error {
	return fmt.Errorf("the result would have the field %q twice: rename one", text.Clip(name, 200))
}

// optional returns a schema that allows null.
func optional(s *connect.Schema) *connect.Schema {
	if s == nil || s.Optional {
		return s
	}
	changed := *s
	changed.Optional = true
	return &changed
}

// put sets an entry of a map that no record has yet.
func put(m connect.Map, key string, value any) connect.Map {
	for i := range m {
		if name, isText := m[i].Key.(string); isText && name == key {
			m[i].Value = value
			return m
		}
	}
	return append(m, connect.Entry{Key: key, Value: value})
}

// extended returns a copy of a slice with room for more items.
func extended[S ~[]E, E any](s S, more int) S { return append(make(S, 0, len(s)+more), s...) }

// pairs returns the items of a setting such as "old:new,a:b".
func pairs(c connect.Config, setting, form string) (map[string]string, error) {
	all := map[string]string{}
	for _, item := range c.List(setting) {
		name, value, _ := strings.Cut(item, ":")
		name, value = strings.TrimSpace(name), strings.TrimSpace(value)
		if name == "" || value == "" || strings.Contains(value, ":") {
			return nil, connect.Invalid(setting, "%q is not of the form %s", text.Clip(item, 100), form)
		}
		all[name] = value
	}
	return all, nil
}

// trimmed returns a setting without the blanks around it, as Java reads it.
func trimmed(c connect.Config, setting string) string { return strings.TrimSpace(c.Text(setting)) }

// withSchema returns a value with another schema that has the same fields.
func withSchema(schema *connect.Schema, value any) connect.Data {
	if s, isStruct := value.(*connect.Struct); isStruct {
		value = &connect.Struct{Schema: schema, Values: s.Values}
	}
	return connect.Data{Schema: schema, Value: value}
}
