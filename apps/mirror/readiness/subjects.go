package readiness

import (
	"cmp"
	"slices"

	"github.com/troupe-broker/troupe/persistence/subject"
)

// Stream is a copy that gets subjects with its promotion.
type Stream struct {
	Name     string
	Subjects []string
	// IsDeleted: the source is known to have deleted it.
	IsDeleted bool
	// SeenMillis is the last time at which the metadata knows it to have existed at the source.
	SeenMillis int64
}

// Replaced returns the subjects that stay with each stream which has to give up some. inUse are
// those of the streams that this cluster serves.
//
// No two streams of the source overlap, so of two copies that do, one is outdated. That is the one
// that was seen earlier, which a conductor knows even if it has never reached the source.
func Replaced(streams []Stream, inUse []string) map[string][]string {
	rank := func(s Stream) int64 {
		if s.IsDeleted {
			return -1
		}
		return s.SeenMillis
	}
	var taken []string
	replaced := map[string][]string{}
	for _, s := range slices.SortedStableFunc(slices.Values(streams), func(a, b Stream) int {
		return cmp.Or(cmp.Compare(rank(b), rank(a)), cmp.Compare(b.SeenMillis, a.SeenMillis))
	}) {
		kept := slices.DeleteFunc(slices.Clone(s.Subjects), func(own string) bool {
			overlaps := func(other string) bool { return subject.Overlap(own, other) }
			return slices.ContainsFunc(taken, overlaps) || (s.IsDeleted && slices.ContainsFunc(inUse, overlaps))
		})
		if len(kept) < len(s.Subjects) {
			replaced[s.Name] = kept
		}
		taken = append(taken, kept...)
	}
	return replaced
}
