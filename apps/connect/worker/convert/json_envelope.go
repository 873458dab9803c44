package convert

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"

	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// envelopeType returns the name of a type in an envelope.
func envelopeType(t connect.Type) string {
	switch t {
	case connect.TypeFloat32:
		return "float"
	case connect.TypeFloat64:
		return "double"
	}
	return t.String()
}

// typeNamed returns the type with a name, or 0.
func typeNamed(name string) connect.Type {
	for t := connect.TypeInt8; t <= connect.TypeStruct; t++ {
		if name == envelopeType(t) || name == t.String() {
			return t
		}
	}
	return 0
}

// envelopeSchema returns the JSON of a schema, with the attributes in Java's order.
func (w jsonWriter) envelopeSchema(s *connect.Schema) (connect.Map, error) {
	m := with(nil, "type", envelopeType(s.Type))
	var errs []error
	inner := func(s *connect.Schema) connect.Map {
		m, err := w.envelopeSchema(s)
		errs = append(errs, err)
		return m
	}
	switch s.Type {
	case connect.TypeArray:
		m = with(m, "items", inner(s.Items))
	case connect.TypeMap:
		m = with(with(m, "keys", inner(s.Keys)), "values", inner(s.Items))
	case connect.TypeStruct:
		fields := []any{}
		for _, f := range s.Fields {
			fields = append(fields, with(inner(f.Schema), "field", f.Name))
		}
		m = with(m, "fields", fields)
	}
	m = with(m, "optional", s.Optional)
	m = withGiven(withGiven(withGiven(m, "name", s.Name), "version", int64(s.Version)), "doc", s.Doc)
	if len(s.Parameters) > 0 {
		m = with(m, "parameters", parametersJSON(s, w.putsColumnLast))
	}
	if s.Default != nil {
		written, err := w.appendValue(nil, s, s.Default)
		errs = append(errs, err)
		m = with(m, "default", rawJSON(written))
	}
	return m, errors.Join(errs...)
}

// rawJSON is written as it is.
type rawJSON = connect.Number

func with(m connect.Map, name string, value any) connect.Map {
	return append(m, connect.Entry{Key: name, Value: value})
}

// withGiven adds a member, unless it has the zero value.
func withGiven[T comparable](m connect.Map, name string, value T) connect.Map {
	var zero T
	if value == zero {
		return m
	}
	return with(m, name, value)
}

// parametersJSON returns a decimal's scale, and then the other parameters by name. With
// putsColumnLast, those that describe the source's column come last, in Debezium's order.
func parametersJSON(s *connect.Schema, putsColumnLast bool) (m connect.Map) {
	const column = "__debezium.source.column."
	rank := func(name string) int {
		switch {
		case name == "scale":
			return -2
		case !putsColumnLast:
			return 0
		}
		return slices.Index([]string{column + "type", column + "length", column + "scale", column + "name", column + "comment"}, name)
	}
	for _, name := range slices.SortedFunc(maps.Keys(s.Parameters), func(a, b string) int { return cmp.Or(rank(a)-rank(b), cmp.Compare(a, b)) }) {
		m = with(m, name, s.Parameters[name])
	}
	return m
}

// member returns a member of an object, or the zero value if there is none of the type.
func member[T any](object any, name string) T {
	field, _ := connect.Data{Value: object}.Field(name)
	value, _ := field.Value.(T)
	return value
}

func parametersOf(object connect.Map) (parameters map[string]string) {
	for _, e := range object {
		if parameters == nil {
			parameters = map[string]string{}
		}
		parameters[e.Key.(string)] = string(appendJavaText(nil, nil, e.Value))
	}
	return parameters
}

// parseEnvelopeSchema returns the schema that parsed JSON describes.
func parseEnvelopeSchema(m any) (*connect.Schema, error) {
	s := &connect.Schema{Type: typeNamed(member[string](m, "type")), Optional: member[bool](m, "optional"),
		Name: member[string](m, "name"), Version: int(member[int64](m, "version")), Doc: member[string](m, "doc"),
		Parameters: parametersOf(member[connect.Map](m, "parameters"))}
	var err error
	switch s.Type {
	case 0:
		err = fmt.Errorf("the type %q is unknown: write int8, int16, int32, int64, float, double, boolean, string, bytes, array, map "+
			"or struct", text.Clip(member[string](m, "type"), 40))
	case connect.TypeArray:
		s.Items, err = parseEnvelopeSchema(member[any](m, "items"))
	case connect.TypeMap:
		s.Keys, err = parseEnvelopeSchema(member[any](m, "keys"))
		if err == nil {
			s.Items, err = parseEnvelopeSchema(member[any](m, "values"))
		}
	case connect.TypeStruct:
		s.Fields, err = parseEnvelopeFields(member[[]any](m, "fields"))
	}
	if err != nil {
		return nil, err
	}
	if err := checkDecimal(s); err != nil {
		return nil, err
	}
	if given := member[any](m, "default"); given != nil {
		s.Default, err = valueBy(s, given)
		if err != nil {
			return nil, fmt.Errorf("its default: %w", err)
		}
	}
	return s, nil
}

// valueBy returns parsed JSON as a value of a schema.
func valueBy(s *connect.Schema, parsed any) (any, error) {
	written, err := AppendJSON(nil, connect.Data{Value: parsed})
	if err != nil {
		return nil, err
	}
	return readJSON(written, 0, s)
}

func parseEnvelopeFields(list []any) (fields []connect.Field, err error) {
	if list == nil {
		return nil, errors.New(`a struct needs an array "fields"`)
	}
	names := map[string]bool{}
	for _, m := range list {
		name, isNamed := member[any](m, "field").(string)
		if !isNamed || names[name] {
			return nil, errors.New(`each field needs its own name in "field", not ` + strconv.Quote(text.Clip(name, 100)))
		}
		names[name] = true
		s, err := parseEnvelopeSchema(m)
		if err != nil {
			return nil, inField(name, err)
		}
		fields = append(fields, connect.Field{Name: name, Schema: s})
	}
	return fields, nil
}
