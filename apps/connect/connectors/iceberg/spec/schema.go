package spec

import (
	"bytes"
	"encoding/json"
	"fmt"
	"reflect"
	"slices"
)

// Schema is a version of a table's columns. It must not change once it is shared: see Clone.
type Schema struct {
	ID                 int
	Fields             []Field
	IdentifierFieldIDs []int
}

// MarshalJSON implements json.Marshaler.
func (s Schema) MarshalJSON() ([]byte, error) {
	o := object{"type": "struct", "schema-id": s.ID, "fields": fieldTrees(s.Fields)}
	if len(s.IdentifierFieldIDs) > 0 {
		o["identifier-field-ids"] = s.IdentifierFieldIDs
	}
	return json.Marshal(o)
}

// UnmarshalJSON implements json.Unmarshaler.
func (s *Schema) UnmarshalJSON(data []byte) error {
	var stored struct {
		ID          int   `json:"schema-id"`
		Identifiers []int `json:"identifier-field-ids"`
		Fields      []any `json:"fields"`
	}
	decoder := json.NewDecoder(bytes.NewReader(data))
	decoder.UseNumber()
	if err := decoder.Decode(&stored); err != nil {
		return err
	}
	fields, err := parseFields(stored.Fields, 0)
	*s = Schema{stored.ID, fields, stored.Identifiers}
	return err
}

// Clone returns a copy that shares nothing.
func (s *Schema) Clone() *Schema {
	return &Schema{s.ID, cloneFields(s.Fields), slices.Clone(s.IdentifierFieldIDs)}
}

func cloneFields(fields []Field) []Field {
	fields = slices.Clone(fields)
	for i := range fields {
		fields[i].Type.Fields = cloneFields(fields[i].Type.Fields)
	}
	return fields
}

// Equal reports whether two schemas differ at most in their ID.
func (s *Schema) Equal(other *Schema) bool {
	return slices.Equal(s.IdentifierFieldIDs, other.IdentifierFieldIDs) &&
		reflect.DeepEqual(fieldTrees(s.Fields), fieldTrees(other.Fields))
}

// Walk visits all fields, parents first. The name is the full one, such as "tags.element.id". The
// path leads to the value in a row, and is nil within lists and maps.
func (s *Schema) Walk(visit func(f *Field, name string, path []int)) {
	walk(Type{Kind: Struct, Fields: s.Fields}, "", []int{}, visit)
}

func walk(t Type, prefix string, parent []int, visit func(*Field, string, []int)) {
	for i := range t.Fields {
		var path []int
		if t.Kind == Struct && parent != nil {
			path = append(slices.Clip(parent), i)
		}
		name := prefix + t.PartName(i)
		visit(&t.Fields[i], name, path)
		walk(t.Fields[i].Type, name+".", path, visit)
	}
}

// Field returns a field or nil, and its path as in Walk.
func (s *Schema) Field(id int) (field *Field, path []int) {
	s.Walk(func(f *Field, _ string, p []int) {
		if f.ID == id {
			field, path = f, p
		}
	})
	return field, path
}

// Find returns the field of a full name, or nil.
func (s *Schema) Find(name string) (field *Field) {
	s.Walk(func(f *Field, full string, _ []int) {
		if full == name {
			field = f
		}
	})
	return field
}

// Name returns the full name of a field, or "".
func (s *Schema) Name(id int) (name string) {
	s.Walk(func(f *Field, full string, _ []int) {
		if f.ID == id {
			name = full
		}
	})
	return name
}

// LastID returns the highest id of a field.
func (s *Schema) LastID() (last int) {
	s.Walk(func(f *Field, _ string, _ []int) { last = max(last, f.ID) })
	return last
}

// Select returns a schema with some fields and the structs around them, in the order of s.
func (s *Schema) Select(ids ...int) *Schema {
	return &Schema{ID: s.ID, Fields: selectFields(s.Fields, ids)}
}

func selectFields(fields []Field, ids []int) (selected []Field) {
	for _, f := range fields {
		if !slices.Contains(ids, f.ID) {
			f.Type.Fields = selectFields(f.Type.Fields, ids)
			if f.Type.Kind != Struct || f.Type.Fields == nil {
				continue
			}
		}
		selected = append(selected, f)
	}
	return selected
}

// AssignIDs numbers the fields whose ID is 0, at any depth, and returns the last id. The order is
// that in which catalogs number a new table.
func AssignIDs(fields []Field, lastID int) int {
	for i := range fields {
		if fields[i].ID == 0 {
			lastID++
			fields[i].ID = lastID
		}
	}
	for _, f := range fields {
		lastID = AssignIDs(f.Type.Fields, lastID)
	}
	return lastID
}

// Check returns an error if the schema cannot be written, or if Java would refuse to load it.
func (s *Schema) Check() (err error) {
	ids, names := map[int]bool{}, map[string]bool{}
	s.Walk(func(f *Field, name string, _ []int) {
		switch {
		case f.Type.Kind == Unknown:
			err = fmt.Errorf("the column %q has the type %.40q, which is not supported", name, f.Type)
		case f.initialDefault != nil:
			err = fmt.Errorf("the column %q has an initial default, which is not supported", name)
		case ids[f.ID]:
			err = fmt.Errorf("two columns have the id %d", f.ID)
		case names[name]:
			err = fmt.Errorf("two columns have the name %q", name)
		}
		ids[f.ID] = true
		names[name] = true
	})
	return err
}

// ValueAt returns the value at a path in a row. It is nil if a struct on the way is null.
func ValueAt(row []any, path []int) (value any) {
	for _, i := range path {
		if i >= len(row) {
			return nil
		}
		value = row[i]
		row, _ = value.([]any)
	}
	return value
}
