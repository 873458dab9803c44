package consumer

import (
	"slices"

	"github.com/troupe-broker/troupe/actors/message/subject"
)

// SetSubjectsForAll sets subjects that together stand for every message of the stream, whatever its
// subject. A consumer whose filters include them all has no filter then. nil: there are none.
func (k *Consumer) SetSubjectsForAll(subjects []string) {
	if !slices.Equal(subjects, k.subjectsForAll) {
		k.subjectsForAll = subjects
		k.filters = k.FiltersInForce()
		k.recount()
	}
}

// FiltersInForce returns the subjects whose messages the consumer gets; nil: all.
func (k *Consumer) FiltersInForce() []string {
	filters := Filters(&k.Config)
	lacks := func(s string) bool { return !subject.MatchesAny(s, filters) }
	if len(k.subjectsForAll) > 0 && !slices.ContainsFunc(k.subjectsForAll, lacks) {
		return nil
	}
	return filters
}
