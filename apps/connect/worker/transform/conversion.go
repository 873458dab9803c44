package transform

import (
	"fmt"
	"slices"

	"github.com/troupe-broker/troupe/sdk/connect"
)

// conversion changes the type or the content of one value.
type conversion struct {
	// schema returns the new schema, without regard to null and defaults; nil: it stays.
	schema func(*connect.Schema) *connect.Schema
	// value gets no null.
	value func(connect.Data) (any, error)
}

func (c conversion) apply(schema *connect.Schema, value any) (any, error) {
	if value == nil {
		return nil, nil
	}
	return c.value(connect.Data{Schema: schema, Value: value})
}

// newSchema converts the default too, and leaves out one that cannot be converted.
func (c conversion) newSchema(old *connect.Schema) *connect.Schema {
	if c.schema == nil || old == nil {
		return old
	}
	s := c.schema(old)
	s.Optional = old.Optional
	if value, err := c.apply(old, old.Default); err == nil {
		s.Default = value
	}
	return s
}

// convertWhole returns an edit that converts a key or a value.
func convertWhole(c conversion) edit {
	schemas := newMemo(func(old *connect.Schema) (*connect.Schema, error) { return c.newSchema(old), nil })
	return func(_ *connect.Record, d connect.Data) (connect.Data, error) {
		schema, _ := schemas.get(d.Schema) // it cannot fail
		value, err := c.apply(d.Schema, d.Value)
		return connect.Data{Schema: schema, Value: value}, err
	}
}

// convertFields returns an edit that converts the fields with these names, if a record has them.
func convertFields(byName map[string]conversion) edit {
	type plan struct {
		schema  *connect.Schema
		indexes []int
	}
	plans := newMemo(func(old *connect.Schema) (plan, error) {
		schema := *old
		schema.Fields = slices.Clone(old.Fields)
		schema.Default = nil
		p := plan{schema: &schema}
		for i, f := range old.Fields {
			if c, isNamed := byName[f.Name]; isNamed {
				schema.Fields[i].Schema = c.newSchema(f.Schema)
				p.indexes = append(p.indexes, i)
			}
		}
		return p, nil
	})
	return editFields(func(_ *connect.Record, s *connect.Struct) (*connect.Struct, error) {
		p, err := plans.get(s.Schema)
		values := slices.Clone(s.Values)
		for _, i := range p.indexes {
			f := s.Schema.Fields[i]
			values[i], err = byName[f.Name].apply(f.Schema, values[i])
			if err != nil {
				return nil, fmt.Errorf("field %s: %w", f.Name, err)
			}
		}
		return &connect.Struct{Schema: p.schema, Values: values}, err
	}, func(_ *connect.Record, m connect.Map) (_ connect.Map, err error) {
		m = slices.Clone(m)
		for i, e := range m {
			name, _ := e.Key.(string)
			if c, isNamed := byName[name]; isNamed {
				m[i].Value, err = c.apply(nil, e.Value)
			}
			if err != nil {
				return nil, fmt.Errorf("field %s: %w", name, err)
			}
		}
		return m, nil
	})
}
