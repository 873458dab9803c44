package rows

import (
	"fmt"
	"slices"

	"github.com/troupe-broker/troupe/apps/connect/convert"
	"github.com/troupe-broker/troupe/apps/connect/iceberg/spec"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// Bounds of the columns that records can make. A recursive schema reaches one of them.
const (
	fieldsMax = 5000
	depthMax  = 32
)

// Extend returns a schema with the columns that the fields need. The new ones have the ID 0.
// isTyped is set if a schema lists the fields, so that a missing one has been removed.
func (r *Rules) Extend(s *spec.Schema, names spec.NameMapping, fields []Field, isTyped bool) (*spec.Schema, error) {
	e := evolution{rules: r, identifiers: s.IdentifierFieldIDs, aliases: aliasesOf(names)}
	s.Walk(func(*spec.Field, string, []int) { e.count++ })
	next := s.Clone()
	next.Fields = e.extendStruct(next.Fields, fields, isTyped, 0)
	return next, e.err
}

type evolution struct {
	rules       *Rules
	identifiers []int
	aliases     aliases
	count       int
	err         error
}

func (e *evolution) extendStruct(columns []spec.Field, fields []Field, isTyped bool, depth int) []spec.Field {
	known := len(columns)
	isGiven := make([]bool, known)
	index := newNameIndex(columns, e.aliases, e.rules.IgnoresCase)
	for _, f := range fields {
		if i, has := index.find(f.Name); has {
			isGiven[i] = true
			e.extend(&columns[i], f.Data, depth)
			continue
		}
		// Readers cannot tell such columns apart, so the record is left to be refused.
		isTwin := func(c spec.Field) bool { return e.rules.IsSameName(f.Name, c.Name) }
		if f.Name == "" || e.err != nil || slices.ContainsFunc(columns[known:], isTwin) {
			continue
		}
		if column, ok := e.newField(f.Name, f.Data, depth); ok {
			column.Required = column.Required && known == 0 // earlier rows lack it
			columns = append(columns, column)
		}
	}
	for i := range known {
		if isTyped && !isGiven[i] {
			e.makeOptional(&columns[i])
		}
	}
	return columns
}

func (e *evolution) makeOptional(column *spec.Field) {
	column.Required = column.Required && slices.Contains(e.identifiers, column.ID)
}

// newField returns false for a value that shows no type yet, such as an empty list. Parquet has no
// empty structs either.
func (e *evolution) newField(name string, d connect.Data, depth int) (spec.Field, bool) {
	f := spec.Field{Name: name, Type: e.rules.outerType(d)}
	if f.Type.Kind == spec.Unknown || e.err != nil {
		return f, false
	}
	if e.count >= fieldsMax || depth > depthMax {
		e.err = fmt.Errorf("the table would have more than %d fields or %d levels: create it with a map or a string column",
			fieldsMax, depthMax)
		return f, false
	}
	e.count++
	f.Required = d.Schema != nil && !e.rules.ForcesOptional
	e.extend(&f, d, depth)
	if f.Type.IsNested() && len(f.Type.Fields) == 0 {
		e.count--
		return f, false
	}
	return f, true
}

func (e *evolution) extend(column *spec.Field, d connect.Data, depth int) {
	if d.Schema != nil && d.Schema.Optional {
		e.makeOptional(column)
	}
	t, wanted := &column.Type, e.rules.outerType(d)
	switch {
	case t.Kind == spec.Struct && (wanted.Kind == spec.Struct || wanted.Kind == spec.Map):
		t.Fields = e.extendStruct(t.Fields, fieldsOf(d), d.Schema != nil && wanted.Kind == spec.Struct, depth+1)
	case t.Kind == spec.List && wanted.Kind == spec.List:
		for _, item := range itemsOf(d) {
			if len(t.Fields) > 0 {
				e.extend(&t.Fields[0], item, depth+1)
			} else if element, ok := e.newField("element", item, depth+1); ok {
				t.Fields = []spec.Field{element}
			}
		}
	case t.Kind == spec.Map && len(t.Fields) == 0:
		key, hasKey := e.newField("key", connect.Data{Schema: d.Schema.Keys}, depth+1)
		key.Required = true
		if value, ok := e.newField("value", connect.Data{Schema: d.Schema.Items}, depth+1); ok && hasKey {
			t.Fields = []spec.Field{key, value}
		}
	case t.Kind == spec.Map:
		for _, item := range itemsOf(d) {
			e.extend(&t.Fields[1], item, depth+1)
		}
	case column.ID == 0:
		widenNew(t, wanted.Kind)
	case t.Kind == spec.Int && wanted.Kind == spec.Long:
		if n, _ := convert.Int64(d.Value); d.Schema != nil || n != int64(int32(n)) {
			*t = wanted
		}
	case t.Kind == spec.Float && wanted.Kind == spec.Double && d.Schema != nil:
		*t = wanted
	}
}

// widenNew lets a column that has no rows yet hold values of a further kind.
func widenNew(t *spec.Type, kind spec.Kind) {
	switch {
	case kind == spec.Unknown, kind == t.Kind, t.Kind == spec.Double && kind == spec.Long:
	case t.Kind == spec.Long && kind == spec.Double:
		t.Kind = spec.Double
	default:
		*t = spec.Type{Kind: spec.String}
	}
}

// Foresee makes new columns of whole numbers doubles, if a later value has fractions for them. JSON
// writes 10.0 as 10, and widening a long later copies the table.
func (r *Rules) Foresee(columns []spec.Field, later connect.Data) {
	for i := range columns {
		c := &columns[i]
		if !c.Type.IsNested() && (c.ID != 0 || c.Type.Kind != spec.Long) {
			continue
		}
		for name, value := range convert.Fields(later) {
			if r.IsSameName(name, c.Name) {
				r.foreseeValue(c, value)
			}
		}
	}
}

func (r *Rules) foreseeValue(column *spec.Field, d connect.Data) {
	switch t := &column.Type; {
	case t.Kind == spec.Struct:
		r.Foresee(t.Fields, d)
	case t.Kind == spec.List:
		for _, item := range itemsOf(d) {
			r.foreseeValue(&t.Fields[0], item)
		}
	case column.ID == 0 && t.Kind == spec.Long && inferredKind(d.Value) == spec.Double:
		t.Kind = spec.Double
	}
}

// fieldsOf also returns the fields of a struct that is null.
func fieldsOf(d connect.Data) (fields []Field) {
	if d.Value == nil && d.Schema != nil {
		for _, f := range d.Schema.Fields {
			fields = append(fields, Field{Name: f.Name, Data: connect.Data{Schema: f.Schema}})
		}
	}
	for name, field := range convert.Fields(d) {
		fields = append(fields, Field{Name: name, Data: field})
	}
	return fields
}

// itemsOf returns the items of a list or the values of a map. A schema stands for all of them.
func itemsOf(d connect.Data) (items []connect.Data) {
	if s := convert.Items(d.Schema); s != nil {
		return []connect.Data{{Schema: s}}
	}
	list, _ := d.Value.([]any)
	for _, item := range list {
		items = append(items, connect.Data{Value: item})
	}
	for _, value := range convert.Fields(d) {
		items = append(items, value)
	}
	return items
}
