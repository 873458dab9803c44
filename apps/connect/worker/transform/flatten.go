package transform

import (
	"errors"

	"github.com/troupe-broker/troupe/sdk/connect"
)

// flatNamesMax bounds the bytes of all new names of a record. Each repeats those of its parents.
const flatNamesMax = 16 << 20

var errLongNames = errors.New("the names of the flat fields would have more than 16 MiB")

func flatten() []*class {
	return keyAndValue("Flatten", []connect.Setting{{Name: "delimiter", Default: ".", Doc: "The text between the parts of a name."}},
		func(u connect.Use) (edit, error) {
			delimiter := trimmed(u.Config, "delimiter")
			schemas := newMemo(func(old *connect.Schema) (*connect.Schema, error) {
				f := flattener{delimiter: delimiter}
				if err := f.addFields("", old, old.Optional, old.Default); err != nil {
					return nil, err
				}
				return newStruct(old, f.fields)
			})
			return editFields(func(_ *connect.Record, s *connect.Struct) (*connect.Struct, error) {
				schema, err := schemas.get(s.Schema)
				if err != nil {
					return nil, err
				}
				return &connect.Struct{Schema: schema, Values: appendLeaves(make([]any, 0, len(schema.Fields)), s.Schema, s)}, nil
			}, func(_ *connect.Record, m connect.Map) (connect.Map, error) {
				f := flattener{delimiter: delimiter, entries: make(connect.Map, 0, 2*len(m)), seen: make(map[string]bool, 2*len(m))}
				err := f.addEntries("", m)
				return f.entries, err
			}), nil
		})
}

// flattener collects the fields of one schema, or the entries of one object.
type flattener struct {
	delimiter string
	nameBytes int
	fields    []connect.Field
	entries   connect.Map
	seen      map[string]bool
}

func (f *flattener) join(parent, name string) (string, error) {
	f.nameBytes += len(parent) + len(f.delimiter) + len(name) + 1
	switch {
	case f.nameBytes > flatNamesMax:
		return "", errLongNames
	case parent == "":
		return name, nil
	}
	return parent + f.delimiter + name, nil
}

// addFields makes the fields of an optional struct optional, and gives them their part of its
// default.
func (f *flattener) addFields(parent string, s *connect.Schema, isOptional bool, parentDefault any) error {
	for _, field := range s.Fields {
		name, err := f.join(parent, field.Name)
		if err != nil {
			return err
		}
		leaf := *field.Schema
		leaf.Optional = leaf.Optional || isOptional
		if inherited, has := (connect.Data{Value: parentDefault}).Field(field.Name); has && leaf.Default == nil {
			leaf.Default = inherited.Value
		}
		if leaf.Type != connect.TypeStruct {
			f.fields = append(f.fields, connect.Field{Name: name, Schema: &leaf})
		} else if err := f.addFields(name, &leaf, leaf.Optional, leaf.Default); err != nil {
			return err
		}
	}
	return nil
}

// appendLeaves appends nulls for the fields of a struct that is nil.
func appendLeaves(leaves []any, schema *connect.Schema, s *connect.Struct) []any {
	for i, field := range schema.Fields {
		var value any
		if s != nil {
			value = s.Values[i]
		}
		if inner, _ := value.(*connect.Struct); field.Schema.Type == connect.TypeStruct {
			leaves = appendLeaves(leaves, field.Schema, inner)
		} else {
			leaves = append(leaves, value)
		}
	}
	return leaves
}

func (f *flattener) addEntries(parent string, m connect.Map) error {
	for _, e := range m {
		key, _ := e.Key.(string)
		name, err := f.join(parent, key)
		inner, isMap := e.Value.(connect.Map)
		switch {
		case err != nil:
		case isMap:
			err = f.addEntries(name, inner)
		case f.seen[name]:
			err = errTwice(name)
		default:
			f.seen[name] = true
			f.entries = append(f.entries, connect.Entry{Key: name, Value: e.Value})
		}
		if err != nil {
			return err
		}
	}
	return nil
}
