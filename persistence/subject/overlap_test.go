package subject

import (
	"fmt"
	"maps"
	"strings"
	"testing"

	"pgregory.net/rapid"
)

// The search finds what comparing all pairs finds.
func TestFindPairAgreesWithOverlap(t *testing.T) {
	token := rapid.SampledFrom(strings.Fields("a a a b b c d e f *"))
	filter := rapid.Custom(func(t *rapid.T) string {
		return strings.Join(rapid.SliceOfN(token, 1, 4).Draw(t, "tokens"), ".") + rapid.SampledFrom([]string{"", "", "", ".>"}).Draw(t, "end")
	})
	rapid.Check(t, func(t *rapid.T) {
		filters := rapid.SliceOfN(filter, 30, 150).Draw(t, "filters")
		want, got := map[[2]string]bool{}, map[[2]string]bool{}
		for i, a := range filters {
			for _, b := range filters[:i] {
				if Overlap(a, b) {
					want[[2]string{a, b}] = true
				}
			}
		}
		FindPair(filters, func(a, b string) bool {
			got[[2]string{a, b}] = true
			return false
		})
		if !maps.Equal(got, want) {
			t.Fatalf("the pairs are %v, want %v", got, want)
		}
	})
}

// Comparing all pairs of these would take minutes.
func TestFindPairInLongLists(t *testing.T) {
	var filters []string
	for i := range 100_000 {
		filters = append(filters, fmt.Sprint("*.x", i), fmt.Sprint("y", i, ".z"))
	}
	if i, j, found := FindPair(filters, nil); found {
		t.Errorf("%s overlaps with %s", filters[i], filters[j])
	}
	if i, j, found := FindOverlap([]string{"a.b.c", "y7.z"}, filters); !found || i != 1 || filters[j] != "y7.z" {
		t.Errorf("found %v at %d and %d", found, i, j)
	}
}
