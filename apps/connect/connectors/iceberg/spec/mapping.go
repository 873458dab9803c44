package spec

import (
	"encoding/json"
	"fmt"
	"slices"
)

const mappingProperty = "schema.name-mapping.default"

// NameMapping gives ids to the columns of imported files, which have only names. It also holds
// the former names of columns.
type NameMapping []MappedField

// MappedField has the names of a field.
type MappedField struct {
	ID     int         `json:"field-id,omitempty"`
	Names  []string    `json:"names"`
	Fields NameMapping `json:"fields,omitempty"`
}

// Find returns the field of a name. Its ID is 0 if there is none.
func (n NameMapping) Find(name string) MappedField {
	for _, f := range n {
		if slices.Contains(f.Names, name) {
			return f
		}
	}
	return MappedField{}
}

// NameMapping returns the table's mapping, or nil.
func (m *Metadata) NameMapping() NameMapping {
	mapping, _ := m.parseMapping() // CheckWritable reports the error
	return mapping
}

func (m *Metadata) parseMapping() (mapping NameMapping, err error) {
	if text := m.Properties[mappingProperty]; text != "" {
		if err := json.Unmarshal([]byte(text), &mapping); err != nil {
			return nil, fmt.Errorf("the table property %s is malformed: %w", mappingProperty, err)
		}
	}
	return mapping, nil
}

// MappingUpdates adds the new columns of a schema to the table's name mapping, if it has one.
func (m *Metadata) MappingUpdates(next *Schema) []Update {
	mapping := m.NameMapping()
	if mapping == nil {
		return nil
	}
	text, _ := json.Marshal(mapping.extend(Type{Kind: Struct, Fields: next.Fields})) // plain values
	return []Update{SetProperties(map[string]string{mappingProperty: string(text)})}
}

// extend leaves a name with the field that has it, so imported files keep their meaning.
func (n NameMapping) extend(t Type) NameMapping {
	for i, f := range t.Fields {
		at := slices.IndexFunc(n, func(mapped MappedField) bool { return mapped.ID == f.ID })
		if at >= 0 {
			n[at].Fields = n[at].Fields.extend(f.Type)
		} else if name := t.PartName(i); n.Find(name).Names == nil {
			n = append(n, MappedField{f.ID, []string{name}, NameMapping{}.extend(f.Type)})
		}
	}
	return n
}
