package transform

import (
	"slices"

	"github.com/troupe-broker/troupe/sdk/connect"
)

// Predicates returns all predicates.
func Predicates() []*connect.Class[connect.Predicate] {
	const prefix = javaPackage + "predicates."
	return []*connect.Class[connect.Predicate]{
		{Name: prefix + "HasHeaderKey", New: newHasHeaderKey, IsComplete: true,
			Settings: []connect.Setting{{Name: "name", IsRequired: true, Doc: "The header."}}},
		{Name: prefix + "RecordIsTombstone", IsComplete: true, New: func(connect.Use) (connect.Predicate, error) {
			return func(r *connect.Record) bool { return r.Value.Value == nil }, nil
		}},
		{Name: prefix + "TopicNameMatches", New: newTopicNameMatches, IsComplete: true,
			Settings: []connect.Setting{{Name: "pattern", IsRequired: true, Doc: "A regular expression for the whole topic."}}},
	}
}

func newHasHeaderKey(u connect.Use) (connect.Predicate, error) {
	key := trimmed(u.Config, "name")
	return func(r *connect.Record) bool {
		return slices.ContainsFunc(r.Headers, func(h connect.Header) bool { return h.Key == key })
	}, nil
}

func newTopicNameMatches(u connect.Use) (connect.Predicate, error) {
	p, err := compilePattern(u.Config, "pattern")
	topics := newMemo(func(topic string) (bool, error) { return p.whole.MatchString(topic), nil })
	return func(r *connect.Record) bool {
		matches, _ := topics.get(r.Topic) // it cannot fail
		return matches
	}, err
}
