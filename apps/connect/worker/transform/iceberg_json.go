package transform

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/troupe-broker/troupe/apps/connect/database/cdc"
	"github.com/troupe-broker/troupe/apps/connect/worker/convert"
	"github.com/troupe-broker/troupe/sdk/connect"
)

func jsonToMap() *class {
	return icebergClass("JsonToMapTransform", []connect.Setting{
		{Name: "json.root", Kind: connect.Boolean, Default: "false",
			Doc: "Whether the whole object becomes one map, in the field payload."},
	}, func(u connect.Use) (edit, error) {
		isRoot, mapper := u.Config.Bool("json.root"), jsonMapper{}
		return func(r *connect.Record, d connect.Data) (connect.Data, error) {
			text, isText := d.Value.(string)
			if !isText {
				return d, fmt.Errorf("it needs a string, and has got %s: use StringConverter", kindOf(d.Value))
			}
			parsed, err := convert.ParseJSON([]byte(text))
			object, isObject := parsed.(connect.Map)
			if err != nil || !isObject {
				return d, errors.New("the value is no valid JSON object")
			}
			if isRoot {
				return mapper.build([]mappedField{{"payload", mappedType{leaf: connect.TypeMap}}}, []any{object})
			}
			if c := cdc.Parse(r); c.NeedsEarlier() &&
				!cdc.Parse(&connect.Record{Value: connect.Data{Value: object}}).IsEnvelope {
				return d, errors.New("the row lacks an unchanged long value, which would become null: " +
					"use JsonConverter instead, or give the table REPLICA IDENTITY FULL")
			}
			var fields []mappedField
			var values []any
			for name, member := range convert.Fields(connect.Data{Value: object}) {
				if t := mappedTypeOf(member.Value); t.leaf != 0 {
					fields = append(fields, mappedField{name, t})
					values = append(values, member.Value)
				}
			}
			return mapper.build(fields, values)
		}, nil
	})
}

type mappedField struct {
	name string
	mappedType
}

// jsonMapper keeps the last schema, since sinks and converters have work for each new one.
type jsonMapper struct {
	fields []mappedField
	schema *connect.Schema
}

// build converts the values in place.
func (m *jsonMapper) build(fields []mappedField, values []any) (_ connect.Data, err error) {
	if m.schema == nil || !slices.Equal(fields, m.fields) {
		*m = jsonMapper{fields, &connect.Schema{Type: connect.TypeStruct}}
		for _, f := range fields {
			m.schema.Fields = append(m.schema.Fields, connect.Field{Name: f.name, Schema: f.newSchema()})
		}
	}
	for i := 0; i < len(values) && err == nil; i++ {
		values[i], err = mappedValue(m.schema.Fields[i].Schema, values[i])
	}
	return structData(m.schema, values), err
}

// mappedType is a leaf within a number of arrays. A value with the zero type gets no field.
type mappedType struct {
	arrays int
	leaf   connect.Type
}

// nodeType is bytes for an integer beyond 64 bits, which becomes a decimal.
func nodeType(value any) connect.Type {
	if n, isNumber := value.(connect.Number); isNumber && !strings.ContainsAny(string(n), ".eE") {
		return connect.TypeBytes
	}
	if _, isMap := value.(connect.Map); isMap {
		return connect.TypeMap
	}
	return jsonType(value)
}

// mappedTypeOf makes strings of items that differ in their types.
func mappedTypeOf(value any) mappedType {
	items, isArray := value.([]any)
	switch members, isMap := value.(connect.Map); {
	case isMap && len(members) == 0, isArray && len(items) == 0:
		return mappedType{}
	case !isArray:
		return mappedType{0, nodeType(value)}
	}
	switch first := nodeType(items[0]); {
	case first == 0, slices.ContainsFunc(items, func(item any) bool { return nodeType(item) != first }):
		return mappedType{1, connect.TypeString}
	case first != connect.TypeArray:
		return mappedType{1, first}
	}
	inner := mappedTypeOf(items[0])
	if slices.ContainsFunc(items[1:], func(item any) bool { return mappedTypeOf(item) != inner }) {
		return mappedType{2, connect.TypeString}
	}
	if inner.leaf != 0 {
		inner.arrays++
	}
	return inner
}

func (t mappedType) newSchema() *connect.Schema {
	s := &connect.Schema{Type: t.leaf, Optional: true}
	switch t.leaf {
	case connect.TypeBytes:
		s = convert.DecimalSchema(0, true)
	case connect.TypeMap:
		s.Keys = &connect.Schema{Type: connect.TypeString, Optional: t.arrays > 0}
		s.Items = s.Keys
	}
	for range t.arrays {
		s = &connect.Schema{Type: connect.TypeArray, Optional: true, Items: s}
	}
	return s
}

// mappedValue converts parsed JSON in place.
func mappedValue(s *connect.Schema, value any) (_ any, err error) {
	if _, isText := value.(string); s.Type == connect.TypeString && !isText {
		text, err := convert.AppendJSON(nil, connect.Data{Value: withJavaFloats(value)})
		return string(text), err
	}
	switch v := value.(type) {
	case int64:
		if s.Type == connect.TypeInt32 {
			return int32(v), nil
		}
	case connect.Number:
		if s.Type == connect.TypeBytes {
			return convert.ParseDecimal(string(v), 0)
		}
		f, _ := strconv.ParseFloat(string(v), 64) // too large a number is infinite, as in Java
		return f, nil
	case []any:
		for i := 0; i < len(v) && err == nil; i++ {
			v[i], err = mappedValue(s.Items, v[i])
		}
	case connect.Map:
		for i := 0; i < len(v) && err == nil; i++ {
			v[i].Value, err = mappedValue(s.Items, v[i].Value)
		}
	}
	return value, err
}

// withJavaFloats spells the fractions of parsed JSON as Java does, in place.
func withJavaFloats(value any) any {
	switch v := value.(type) {
	case connect.Number:
		if f, _ := strconv.ParseFloat(string(v), 64); nodeType(v) == connect.TypeFloat64 && !math.IsInf(f, 0) {
			return connect.Number(convert.AppendJavaFloat(nil, f, 64))
		}
	case []any:
		for i := range v {
			v[i] = withJavaFloats(v[i])
		}
	case connect.Map:
		for i := range v {
			v[i].Value = withJavaFloats(v[i].Value)
		}
	}
	return value
}
