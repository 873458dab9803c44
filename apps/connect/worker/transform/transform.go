package transform

import (
	"slices"

	"github.com/troupe-broker/troupe/apps/connect/worker/convert"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// javaPackage begins the names of Kafka Connect's classes.
const javaPackage = "org.apache.kafka.connect.transforms."

type class = connect.Class[connect.Transform]

// Classes returns all transforms.
func Classes() []*class {
	all := slices.Concat(cast(), extractField(), flatten(), headerFrom(), hoistField(), insertField(), maskField(), replaceField(),
		setSchemaMetadata(), timestampConverter(), logicalTableRouters(),
		[]*class{timezoneConverter()},
		[]*class{dropHeaders(), filter(), insertHeader(), regexRouter(), timestampRouter(), valueToKey(), extractNewRecordState(), eventRouter()})
	for _, c := range all {
		c.IsComplete = true
	}
	return slices.Concat(all, icebergClasses(), confluentClasses())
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
			prepare := nullReplacer(u, javaLevels(name))
			fillsKey := u.IsKey && javaLevels(name) > 0 && convert.LeavesNullOpen(u)
			return func(r *connect.Record) (_ bool, err error) {
				d := part(r)
				edited := prepare(*d)
				if fillsKey {
					edited, err = convert.FillKey(u.Losses, r.Topic, edited, javaLevels(name))
				}
				if err == nil {
					edited, err = apply(r, edited)
				}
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
func nullReplacer(u connect.Use, javaLevels int) func(connect.Data) connect.Data {
	levels := convert.AllLevels
	if behaviorOf(u).limitsNullLevels {
		levels = javaLevels
	}
	if levels == 0 || !u.Config.Bool("replace.null.with.default") {
		return func(d connect.Data) connect.Data { return d }
	}
	return func(d connect.Data) connect.Data { return convert.WithDefaults(d, levels) }
}

// occurrences counts a condition that every record can have, so that it cannot flood the log.
type occurrences int64

// add reports whether to log this one: the first, second, fourth, eighth and so on.
func (n *occurrences) add() bool {
	*n++
	return *n&(*n-1) == 0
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
