package convert

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/troupe-broker/troupe/apps/connect/shared/scrub"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// sameShape reports whether the values of one schema are values of another, with the same meaning.
func sameShape(from, to *connect.Schema) bool {
	if from == nil || to == nil {
		return from == to
	}
	sameField := func(a, b connect.Field) bool { return a.Name == b.Name && sameShape(a.Schema, b.Schema) }
	return from.Type == to.Type && (from.Type > connect.TypeBytes || from.Name == to.Name) &&
		from.Parameters["scale"] == to.Parameters["scale"] && sameShape(from.Keys, to.Keys) && sameShape(from.Items, to.Items) &&
		slices.EqualFunc(from.Fields, to.Fields, sameField)
}

// conformer fits data to the schema of a registry.
type conformer struct {
	prefersDefault bool
	// field is the name of the innermost field, and found collects the losses.
	field string
	found *recordLosses
}

// value returns data as a value of another schema. Fields are matched by name. A value that the
// schema cannot hold is an error.
func (c conformer) value(to *connect.Schema, d connect.Data) (any, error) {
	var keys, items *connect.Schema
	if d.Schema != nil {
		keys, items = d.Schema.Keys, d.Schema.Items
	}
	switch {
	case d.Value == nil:
		return checked(to, nil, c.prefersDefault)
	case isUnion(to) && !isUnion(d.Schema):
		return c.union(to, d)
	case to.Type <= connect.TypeBytes:
		return c.scalar(to, d)
	case to.Type == connect.TypeStruct && typeOf(d.Value) >= connect.TypeMap:
		return c.fields(to, d)
	case to.Type != typeOf(d.Value):
		return checked(to, d.Value, false)
	case to.Type == connect.TypeArray:
		list := slices.Clone(d.Value.([]any))
		for i := range list {
			item, err := c.value(to.Items, connect.Data{Schema: items, Value: list[i]})
			if err != nil {
				return nil, err
			}
			list[i] = item
		}
		return list, nil
	}
	entries := slices.Clone(d.Value.(connect.Map))
	for i, e := range entries {
		key, keyErr := c.value(to.Keys, connect.Data{Schema: keys, Value: e.Key})
		value, err := c.value(to.Items, connect.Data{Schema: items, Value: e.Value})
		if keyErr != nil || err != nil {
			return nil, errors.Join(keyErr, err)
		}
		entries[i] = connect.Entry{Key: key, Value: value}
	}
	return entries, nil
}

// isUnion reports whether a schema is a struct of which one field is set.
func isUnion(s *connect.Schema) bool {
	return s != nil && (s.Name == avroUnionName || strings.HasPrefix(s.Name, protobufUnionPrefix))
}

func (c conformer) union(to *connect.Schema, d connect.Data) (any, error) {
	values := make([]any, len(to.Fields))
	earlier := *c.found
	for i, f := range to.Fields {
		*c.found = earlier
		if value, err := c.value(f.Schema, d); err == nil {
			values[i] = value
			return &connect.Struct{Schema: to, Values: values}, nil
		}
	}
	return nil, errors.New("it fits no branch of the union")
}

func (c conformer) scalar(to *connect.Schema, d connect.Data) (any, error) {
	n, isInteger := Int64(d.Value)
	number, isNumber := d.Value.(connect.Number)
	if unscaled, scale, ok := Decimal(d); ok && (to.Name != "" || to.Type != connect.TypeBytes) {
		number, isNumber = connect.Number(DecimalText(unscaled, scale)), true
	}
	f, isFloat32 := d.Value.(float32)
	switch {
	case isInteger && d.Schema != nil && d.Schema.Name != "" && to.Name != "" && simpleName(d.Schema.Name) != simpleName(to.Name):
		return nil, fmt.Errorf("it is a %s, and the schema has a %s", d.Schema.Name, to.Name)
	case isNumber:
		return c.number(to, number)
	case isInteger && typeOf(d.Value) != to.Type:
		return c.number(to, connect.Number(strconv.FormatInt(n, 10)))
	case isFloat32 && to.Type == connect.TypeFloat64:
		return float64(f), nil
	}
	return checked(to, d.Value, false)
}

func (c conformer) number(to *connect.Schema, number connect.Number) (any, error) {
	value, err := valueBy(to, number)
	var isLost bool
	switch f := value.(type) {
	case float32:
		isLost = !PrintsAs(float64(f), 32, string(number), true)
	case float64:
		isLost = !PrintsAs(f, 64, string(number), true)
	}
	if isLost {
		c.found.add(c.field, roundedFloat)
	}
	return value, err
}

func (c conformer) fields(to *connect.Schema, d connect.Data) (any, error) {
	values, isGiven := make([]any, len(to.Fields)), make([]bool, len(to.Fields))
	next := 0
	for name, field := range Fields(d) {
		i := next
		if i >= len(to.Fields) || to.Fields[i].Name != name && to.Fields[i].Name != scrub.Name(name) {
			i = max(to.Index(name), to.Index(scrub.Name(name)))
		}
		var err error
		switch {
		case i >= 0 && !isGiven[i]:
			c.field = name
			values[i], err = c.value(to.Fields[i].Schema, field)
			isGiven[i] = true
			next = i + 1
		case field.Value != nil:
			err = errors.New("the schema lacks it: register a version that has it, or drop it with the transform ReplaceField")
		}
		if err != nil {
			return nil, inField(name, err)
		}
	}
	for i, f := range to.Fields {
		var err error
		if !isGiven[i] {
			values[i], err = checked(f.Schema, nil, true)
		}
		if err != nil {
			return nil, inField(f.Name, err)
		}
	}
	return &connect.Struct{Schema: to, Values: values}, nil
}
