package index

import (
	"fmt"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/troupe-broker/troupe/persistence/subject"
)

func drawSubject(tokens ...string) *rapid.Generator[string] {
	return rapid.Map(rapid.SliceOfN(rapid.SampledFrom(tokens), 1, 3), func(all []string) string { return strings.Join(all, ".") })
}

// Many filters select the same messages as each of them does alone.
func TestSelectionMatchesLikeItsFilters(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		filters := rapid.SliceOfN(drawSubject("a", "b", "c", "*", ">").Filter(subject.Valid), 0, 3*fewFilters).Draw(t, "filters")
		x, from := New(1, Files{}), rapid.Uint64Range(0, 10).Draw(t, "from")
		var count, first, last uint64
		for _, name := range rapid.SliceOf(drawSubject("a", "b", "c", "d")).Draw(t, "subjects") {
			m := x.Add(x.NextSequence(), name, 1, 0, Note{})
			if !subject.MatchesAny(name, filters) {
				continue
			}
			last = m.Sequence
			if m.Sequence >= from {
				count++
			}
			if count == 1 && first == 0 {
				first = m.Sequence
			}
		}
		s := x.Select(filters)
		m, _ := s.Next(from)
		if got, want := fmt.Sprint(s.Count(from), m.Sequence, s.Last()), fmt.Sprint(count, first, last); got != want {
			t.Fatalf("count, first and last are %s, want %s", got, want)
		}
	})
}

// Compared one by one, these filters and subjects would take longer than a test may.
func TestManyFiltersAreNotComparedWithEachSubject(t *testing.T) {
	const count = 200_000
	x := New(1, Files{})
	var filters []string
	for i := range count {
		x.Add(x.NextSequence(), fmt.Sprintf("devices.%d.state", i), 1, 0, Note{})
		filters = append(filters, fmt.Sprintf([]string{"devices.%d.state", "*.%d.*"}[i%2], i+count/2))
	}
	if s := x.Select(filters); s.Count(0) != count/2 || s.Count(2) != count/2 {
		t.Errorf("%d and %d messages match", s.Count(0), s.Count(2))
	}
}
