package rows

import (
	"fmt"
	"strings"

	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/spec"
)

// Types has the types that the user has chosen, by the full names of columns in lower case. The
// parts of a list or a map have their own entries.
type Types map[string]choice

type choice struct {
	spec.Type
	// unit is a key of unitDigits, or empty.
	unit string
}

// unitDigits has the decimal places from a unit to microseconds.
var unitDigits = map[string]int{"seconds": 6, "millis": 3, "micros": 0, "nanos": -3}

// ParseTypes reads a list such as "price:decimal(12,2), stock:map<string,long>". A column's last
// entry counts.
func ParseTypes(list string) (Types, error) {
	types, depth, start := Types{}, 0, 0
	for i, c := range list + "," {
		switch {
		case c == '(' || c == '<':
			depth++
		case c == ')' || c == '>':
			depth--
		case c == ',' && (depth == 0 || i == len(list)):
			entry := strings.ToLower(strings.TrimSpace(list[start:i]))
			start = i + 1
			colon := strings.LastIndexByte(entry, ':')
			name := strings.ReplaceAll(entry[colon+1:], " ", "")
			if entry != "" && (colon < 1 || depth != 0 || !types.add(strings.TrimSpace(entry[:colon]), name)) {
				return nil, fmt.Errorf("%.100q is not COLUMN:TYPE, with a type such as string, decimal(12,2), "+
					"timestamptz(seconds), list<long> or map<string,long>", entry)
			}
		}
	}
	return types, nil
}

func (t Types) add(path, name string) (isValid bool) {
	outer, parts, hasParts := strings.Cut(strings.TrimSuffix(name, ">"), "<")
	switch outer {
	case "list":
		t[path] = choice{Type: spec.Type{Kind: spec.List}}
		return t.add(path+".element", parts)
	case "map":
		t[path] = choice{Type: spec.Type{Kind: spec.Map}}
		key, value, _ := strings.Cut(parts, ",")
		return !hasParts || (t.add(path+".key", key) && t.add(path+".value", value))
	}
	c := choice{Type: spec.ParseType(name)}
	outer, unit, _ := strings.Cut(strings.TrimSuffix(name, ")"), "(")
	if _, isUnit := unitDigits[unit]; isUnit && strings.HasPrefix(outer, "timestamp") {
		c = choice{spec.ParseType(outer), unit}
	}
	t[path] = c
	return c.Kind != spec.Unknown && c.Scale <= c.Precision
}

func (t Types) find(path string) (c choice, has bool) {
	if len(t) > 0 {
		c, has = t[strings.ToLower(path)]
	}
	return c, has
}

// FindOther returns the first column whose type is not the chosen type, or nil.
func (t Types) FindOther(s *spec.Schema) (other *NarrowError) {
	s.Walk(func(f *spec.Field, path string, _ []int) {
		if c, has := t.find(path); has && other == nil && c.String() != f.Type.String() {
			other = &NarrowError{Column: f.ID, To: t.complete(path, f.Type),
				reason: fmt.Errorf("the column %.200q has the type %v instead of %v", path, f.Type, c.Type)}
		}
	})
	return other
}

// complete returns the chosen type with its parts, or else the column's present type.
func (t Types) complete(path string, present spec.Type) spec.Type {
	c, has := t.find(path)
	switch {
	case !has:
		return present
	case c.Kind == spec.List:
		c.Fields = []spec.Field{{Name: "element", Type: t.complete(path+".element", stringType())}}
	case c.Kind == spec.Map:
		return mapType(t.complete(path+".key", stringType()), t.complete(path+".value", commonType(present.Fields)))
	}
	return c.Type
}
