package rows

import (
	"fmt"
	"slices"

	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/spec"
	"github.com/troupe-broker/troupe/apps/connect/worker/convert"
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
	e := evolution{rules: r, identifiers: s.IdentifierFieldIDs, aliases: aliasesOf(names), taken: takenNames{}}
	s.Walk(func(_ *spec.Field, path string, _ []int) {
		e.count++
		e.reserve(path)
	})
	for i := 0; r.IsInferred && i < len(sparkNames); i++ {
		e.taken.add(sparkNames[i])
	}
	for _, p := range r.Partitions {
		e.taken.add(p.Name)
	}
	next := s.Clone()
	next.Fields = e.extendStruct(next.Fields, fields, isTyped, place{})
	return next, e.err
}

type evolution struct {
	rules       *Rules
	identifiers []int
	aliases     aliases
	taken       takenNames
	count       int
	err         error
}

// place is the position of a column in its schema.
type place struct {
	path  string
	depth int
}

func (p place) part(name string) place { return place{below(p.path) + name, p.depth + 1} }

func (e *evolution) reserve(path string) {
	if e.rules.IgnoresCase {
		e.taken.add(path)
	}
}

func (e *evolution) extendStruct(columns []spec.Field, fields []Field, isTyped bool, at place) []spec.Field {
	known := len(columns)
	isGiven := make([]bool, known)
	index := newNameIndex(columns, e.aliases, e.rules.IgnoresCase)
	for _, f := range fields {
		if i, isExact := index.exact[f.Name]; isExact {
			isGiven[i] = true
		}
	}
	for _, f := range fields {
		_, isExact := index.exact[f.Name]
		if i, has := index.find(f.Name); isExact || (has && !isGiven[i]) {
			isGiven[i] = true
			e.extend(&columns[i], f.Data, at.part(columns[i].Name))
		} else if column, ok := e.newField(e.taken.newColumn(below(at.path), f.Name), f.Data, at); ok {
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
func (e *evolution) newField(f spec.Field, d connect.Data, parent place) (spec.Field, bool) {
	at := parent.part(f.Name)
	f.Type = e.newType(d, at)
	if f.Type.Kind == spec.Unknown || e.err != nil {
		return f, false
	}
	if e.count >= fieldsMax || parent.depth > depthMax {
		e.err = fmt.Errorf("the table would have more than %d fields or %d levels at %.200q: "+
			"choose a map or a string column in %s", fieldsMax, depthMax, at.path, e.rules.TypesSetting)
		return f, false
	}
	e.count++
	f.Required = d.Schema != nil && !e.rules.ForcesOptional
	e.extend(&f, d, at)
	if f.Type.IsNested() && len(f.Type.Fields) == 0 {
		e.count--
		return f, false
	}
	e.reserve(at.path)
	return f, true
}

func (e *evolution) newType(d connect.Data, at place) spec.Type {
	t := e.rules.outerType(d)
	chosen, isChosen := e.rules.Types.find(at.path)
	_, hasValueType := e.rules.Types.find(at.part("value").path)
	entries, _ := d.Value.(connect.Map)
	switch {
	case isChosen && chosen.Kind == spec.Map && !hasValueType:
		return chosen.Type
	case isChosen:
		return e.rules.Types.complete(at.path, t)
	case d.Schema == nil && t.IsNested() && at.depth > depthMax:
		return stringType()
	case !e.rules.IsInferred:
	case t.Kind == spec.Time: // Spark cannot open a table with that type
		return stringType()
	case len(entries) > structFieldsMax:
		return spec.Type{Kind: spec.Map}
	}
	return t
}

// extendItems extends the last part of a list or a map. It returns nil while no item shows a type.
func (e *evolution) extendItems(last []spec.Field, name string, d connect.Data, at place) []spec.Field {
	for _, item := range itemsOf(d) {
		if len(last) > 0 {
			e.extend(&last[0], item, at.part(name))
		} else if part, ok := e.newField(spec.Field{Name: name}, item, at); ok {
			last = []spec.Field{part}
		}
	}
	return last
}

func (e *evolution) extendObject(column *spec.Field, d connect.Data, isTyped bool, at place) {
	t, fields, known := &column.Type, fieldsOf(d), len(column.Type.Fields)
	t.Fields = e.extendStruct(t.Fields, fields, isTyped, at)
	if d.Schema != nil || len(t.Fields) == known || !e.rules.mayReplace(column.ID) ||
		!isMapLike(t.Fields, len(fields)) {
		return
	}
	*t = mapType(stringType(), commonType(t.Fields))
	if column.ID != 0 {
		e.err = &NarrowError{reason: fmt.Errorf("the object %.200q has too many keys for a struct", at.path),
			Column: column.ID, To: *t, IsAutomatic: true}
	}
}

func (e *evolution) extend(column *spec.Field, d connect.Data, at place) {
	if d.Schema != nil && d.Schema.Optional {
		e.makeOptional(column)
	}
	t, wanted := &column.Type, e.rules.outerType(d)
	_, isChosen := e.rules.Types.find(at.path)
	switch isObject := wanted.Kind == spec.Struct || wanted.Kind == spec.Map; {
	case e.err != nil:
	case t.Kind == spec.Struct && isObject:
		e.extendObject(column, d, d.Schema != nil && wanted.Kind == spec.Struct, at)
	case t.Kind == spec.List && wanted.Kind == spec.List:
		t.Fields = e.extendItems(t.Fields, "element", d, at)
	case t.Kind == spec.Map && isObject && len(t.Fields) == 0:
		keys := connect.Data{Value: ""}
		if wanted.Kind == spec.Map {
			keys = connect.Data{Schema: d.Schema.Keys}
		}
		key, hasKey := e.newField(spec.Field{Name: "key"}, keys, at)
		key.Required = true
		if value := e.extendItems(nil, "value", d, at); value != nil && hasKey {
			t.Fields = []spec.Field{key, value[0]}
		}
	case t.Kind == spec.Map && isObject:
		e.extendItems(t.Fields[1:], "value", d, at)
	case isChosen:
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
