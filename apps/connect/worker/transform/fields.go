package transform

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/apps/connect/database/cdc"
	"github.com/troupe-broker/troupe/apps/connect/worker/convert"
	"github.com/troupe-broker/troupe/sdk/connect"
)

func replaceField() []*class {
	return keyAndValue("ReplaceField", []connect.Setting{
		{Name: "exclude", Aliases: []string{"blacklist"}, Kind: connect.List, Doc: "Fields to remove."},
		{Name: "include", Aliases: []string{"whitelist"}, Kind: connect.List, Doc: "Fields to keep; all if it is empty."},
		{Name: "renames", Kind: connect.List, Doc: "Pairs of the form OLD:NEW."},
	}, func(u connect.Use) (edit, error) {
		exclude, include := u.Config.List("exclude"), u.Config.List("include")
		renames, err := pairs(u.Config, "renames", "OLD:NEW")
		keeps := func(name string) bool {
			return !slices.Contains(exclude, name) && (include == nil || slices.Contains(include, name))
		}
		apply, included := selectFields(keeps, renames), newMisplaced(include, keeps)
		excluded := newMisplaced(exclude, func(name string) bool { return !keeps(name) })
		return func(r *connect.Record, d connect.Data) (connect.Data, error) {
			if err := cmp.Or(excluded.checkHidden(d), included.checkKept(u.Losses, r.Topic, d)); err != nil {
				return d, err
			}
			return apply(r, d)
		}, err
	})
}

// selectFields returns an edit that removes and renames fields.
func selectFields(keeps func(name string) bool, renames map[string]string) edit {
	type plan struct {
		schema  *connect.Schema
		indexes []int
	}
	plans := newMemo(func(old *connect.Schema) (p plan, err error) {
		var fields []connect.Field
		for i, f := range old.Fields {
			if !keeps(f.Name) {
				continue
			}
			if name, isRenamed := renames[f.Name]; isRenamed {
				f.Name = name
			}
			fields = append(fields, f)
			p.indexes = append(p.indexes, i)
		}
		p.schema, err = newStruct(old, fields)
		return p, err
	})
	newName := func(name string) string {
		if !keeps(name) {
			return ""
		}
		return cmp.Or(renames[name], name)
	}
	return editFields(func(r *connect.Record, s *connect.Struct) (*connect.Struct, error) {
		cdc.MoveUnchanged(r, connect.Data{Schema: s.Schema, Value: s}, newName)
		p, err := plans.get(s.Schema)
		values := make([]any, len(p.indexes))
		for to, from := range p.indexes {
			values[to] = s.Values[from]
		}
		return &connect.Struct{Schema: p.schema, Values: values}, err
	}, func(r *connect.Record, m connect.Map) (connect.Map, error) {
		cdc.MoveUnchanged(r, connect.Data{Value: m}, newName)
		return selectEntries(m, keeps, renames)
	})
}

func selectEntries(m connect.Map, keeps func(name string) bool, renames map[string]string) (connect.Map, error) {
	kept := make(connect.Map, 0, len(m))
	var renamed []int
	for _, e := range m {
		name, _ := e.Key.(string)
		if !keeps(name) {
			continue
		}
		if newName, isRenamed := renames[name]; isRenamed {
			e.Key = newName
			renamed = append(renamed, len(kept))
		}
		kept = append(kept, e)
	}
	for _, i := range renamed {
		for j := range kept {
			if name := kept[i].Key.(string); j != i && kept[j].Key == any(name) {
				return nil, errTwice(name)
			}
		}
	}
	return kept, nil
}

func extractField() []*class {
	return keyAndValue("ExtractField", []connect.Setting{
		{Name: "field", IsRequired: true, Doc: "The field that replaces the whole."},
		{Name: "field.syntax.version", Default: "V1", Choices: []string{"V1", "V2"},
			Doc: "With V2, dots lead into nested fields, and backticks enclose a name with dots."},
		{Name: "missing.field", Default: "fail", Choices: []string{"null", "fail"},
			Doc: "What a record without a schema gets if it lacks the field. A null value is a tombstone."},
	}, func(u connect.Use) (_ edit, err error) {
		needsField := u.Config.Text("missing.field") == "fail"
		path := []string{trimmed(u.Config, "field")}
		if u.Config.Text("field.syntax.version") == "V2" {
			path, err = parsePath(path[0])
		}
		schemas := newMemo(func(s *connect.Schema) (*connect.Schema, error) { return optional(s), nil })
		return func(_ *connect.Record, d connect.Data) (_ connect.Data, err error) {
			for _, step := range path {
				if needsField && lacksEntry(d, step) {
					return d, fmt.Errorf("%w; with missing.field=null the result is null", errUnknownField(step))
				}
				d, err = fieldOf(d, step)
				if err != nil {
					return d, err
				}
			}
			if d.Value == nil {
				d.Schema, err = schemas.get(d.Schema)
			}
			return d, err
		}, err
	})
}

// lacksEntry reports whether data is a map without a name. An entry that is null counts as present.
func lacksEntry(d connect.Data, name string) bool {
	if _, isMap := d.Value.(connect.Map); !isMap {
		return false
	}
	_, has := d.Field(name)
	return !has
}

// parsePath splits a path of KIP-821. In backticks, "\`" beside a dot is a backtick of the name.
func parsePath(path string) (steps []string, err error) {
	for rest, hasMore := path, true; hasMore; {
		var step string
		if !strings.HasPrefix(rest, "`") {
			step, rest, hasMore = strings.Cut(rest, ".")
			steps = append(steps, step)
			continue
		}
		end := 1
		for end < len(rest) && (rest[end] != '`' || rest[end-1] == '\\' || end+1 < len(rest) && rest[end+1] != '.') {
			end++
		}
		if end == len(rest) {
			return nil, connect.Invalid("field", "a backtick is not closed")
		}
		steps = append(steps, strings.NewReplacer("\\`.", "`.", ".\\`", ".`").Replace(rest[1:end]))
		rest, hasMore = strings.CutPrefix(rest[end+1:], ".")
	}
	return steps, nil
}

func hoistField() []*class {
	return keyAndValue("HoistField", []connect.Setting{{Name: "field", IsRequired: true, Doc: "The only field of the result."}},
		func(u connect.Use) (edit, error) {
			field := trimmed(u.Config, "field")
			schemas := newMemo(func(old *connect.Schema) (*connect.Schema, error) {
				return newStruct(&connect.Schema{}, []connect.Field{{Name: field, Schema: old}})
			})
			return func(_ *connect.Record, d connect.Data) (connect.Data, error) {
				if d.Schema == nil || d.Value == nil && !d.Schema.Optional {
					return connect.Data{Value: connect.Map{{Key: field, Value: d.Value}}}, nil
				}
				schema, err := schemas.get(d.Schema)
				return connect.Data{Schema: schema, Value: &connect.Struct{Schema: schema, Values: []any{d.Value}}}, err
			}, nil
		})
}

func valueToKey() *class {
	return &class{Name: javaPackage + "ValueToKey", New: newValueToKey, Settings: []connect.Setting{
		{Name: "fields", Kind: connect.List, IsRequired: true, Doc: "The fields of the value that become the key."}, replaceNullSetting()}}
}

func newValueToKey(u connect.Use) (connect.Transform, error) {
	names, prepare := u.Config.List("fields"), nullReplacer(u, 1)
	fillsKey := convert.LeavesNullOpen(u)
	schemas := newMemo(func(old *connect.Schema) (*connect.Schema, error) {
		fields := make([]connect.Field, len(names))
		for to, name := range names {
			from := old.Index(name)
			if from < 0 {
				return nil, errUnknownField(name)
			}
			fields[to] = old.Fields[from]
		}
		return newStruct(&connect.Schema{}, fields)
	})
	keyOf := editFields(func(_ *connect.Record, s *connect.Struct) (*connect.Struct, error) {
		schema, err := schemas.get(s.Schema)
		values := make([]any, len(names))
		for i, name := range names {
			field, _ := connect.Data{Value: s}.Field(name)
			values[i] = field.Value
		}
		return &connect.Struct{Schema: schema, Values: values}, err
	}, func(_ *connect.Record, m connect.Map) (key connect.Map, _ error) {
		for _, name := range names {
			field, _ := connect.Data{Value: m}.Field(name)
			key = put(key, name, field.Value)
		}
		return key, nil
	})
	return func(r *connect.Record) (bool, error) {
		if r.Value.Value == nil { // with its old key it would delete nothing, or another row
			return false, errors.New("a tombstone has no fields for a key: exclude it with the predicate RecordIsTombstone and negate=true")
		}
		key, err := keyOf(r, prepare(r.Value))
		if err == nil && fillsKey {
			key, err = convert.FillKey(u.Losses, r.Topic, key, 1)
		}
		if err == nil {
			r.Key = key
		}
		return err == nil, err
	}, nil
}

func setSchemaMetadata() []*class {
	return keyAndValue("SetSchemaMetadata", []connect.Setting{
		{Name: "schema.name", Doc: "The new name."},
		{Name: "schema.version", Kind: connect.Integer, Max: 1<<31 - 1, Doc: "The new version."},
	}, func(u connect.Use) (edit, error) {
		if !u.Config.Has("schema.name") && u.Config.Text("schema.version") == "" {
			return nil, connect.Invalid("schema.name", "it or schema.version is required")
		}
		schemas := newMemo(func(old *connect.Schema) (*connect.Schema, error) {
			s := *old
			if u.Config.Has("schema.name") {
				s.Name = trimmed(u.Config, "schema.name")
			}
			if u.Config.Text("schema.version") != "" {
				s.Version = int(u.Config.Int("schema.version"))
			}
			return &s, nil
		})
		return func(_ *connect.Record, d connect.Data) (connect.Data, error) {
			switch {
			case d.Schema == nil && d.Value == nil:
				return d, nil
			case d.Schema == nil:
				return d, errors.New("the record has no schema: use a converter that has one")
			}
			schema, err := schemas.get(d.Schema)
			return withSchema(schema, d.Value), err
		}, nil
	})
}
