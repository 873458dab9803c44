// Package transform has the transforms and predicates of Kafka Connect, and two of Debezium. It is
// no stable API.
package transform

import (
	"slices"

	"github.com/troupe-broker/troupe/sdk/connect"
)

// javaPackage begins the names of Kafka Connect's classes.
const javaPackage = "org.apache.kafka.connect.transforms."

type class = connect.Class[connect.Transform]

// Classes returns all transforms.
func Classes() []*class {
	return slices.Concat(cast(), extractField(), flatten(), headerFrom(), hoistField(), insertField(), maskField(), replaceField(),
		setSchemaMetadata(), timestampConverter(),
		[]*class{dropHeaders(), filter(), insertHeader(), regexRouter(), timestampRouter(), valueToKey(), extractNewRecordState(),
			logicalTableRouter()})
}

// edit returns the new key or value of a record.
type edit func(r *connect.Record, d connect.Data) (connect.Data, error)

// keyAndValue returns the classes NAME$Key and NAME$Value.
func keyAndValue(name string, settings []connect.Setting, newEdit func(connect.Use) (edit, error)) []*class {
	settings = append(settings, replaceNullSetting())
	one := func(suffix string, part func(*connect.Record) *connect.Data) *class {
		return &class{Name: javaPackage + name + suffix, Settings: settings, New: func(u connect.Use) (connect.Transform, error) {
			u.IsKey = suffix == "$Key"
			apply, err := newEdit(u)
			prepare := nullReplacer(u.Config)
			return func(r *connect.Record) (bool, error) {
				d := part(r)
				edited, err := apply(r, prepare(*d))
				if err == nil {
					*d = edited
				}
				return err == nil, err
			}, err
		}}
	}
	return []*class{one("$Key", func(r *connect.Record) *connect.Data { return &r.Key }),
		one("$Value", func(r *connect.Record) *connect.Data { return &r.Value })}
}

func replaceNullSetting() connect.Setting {
	return connect.Setting{Name: "replace.null.with.default", Kind: connect.Boolean, Default: "false",
		Doc: "Whether null becomes the default of its schema."}
}

// nullReplacer returns the function that obeys replace.null.with.default.
func nullReplacer(c connect.Config) func(connect.Data) connect.Data {
	if !c.Bool("replace.null.with.default") {
		return func(d connect.Data) connect.Data { return d }
	}
	return func(d connect.Data) connect.Data {
		return connect.Data{Schema: d.Schema, Value: withDefaults(d.Schema, d.Value)}
	}
}

func withDefaults(schema *connect.Schema, value any) any {
	if value == nil && schema != nil {
		return schema.Default
	}
	s, isStruct := value.(*connect.Struct)
	if !isStruct {
		return value
	}
	values := make([]any, len(s.Values))
	for i, f := range s.Schema.Fields {
		values[i] = withDefaults(f.Schema, s.Values[i])
	}
	return &connect.Struct{Schema: s.Schema, Values: values}
}

// memo has the results of a function, such as the new schema for each old one. It forgets all of
// them when it is full.
type memo[K comparable, V any] struct {
	compute func(K) (V, error)
	results map[K]V
}

const memoSize = 1024

func newMemo[K comparable, V any](compute func(K) (V, error)) *memo[K, V] {
	return &memo[K, V]{compute, map[K]V{}}
}

func (m *memo[K, V]) get(key K) (V, error) {
	result, isKnown := m.results[key]
	if isKnown {
		return result, nil
	}
	result, err := m.compute(key)
	if err != nil {
		return result, err
	}
	if len(m.results) >= memoSize {
		clear(m.results)
	}
	m.results[key] = result
	return result, nil
}
