package chaos

import (
	"cmp"
	"maps"
	"slices"
	"strings"
)

// difference is how the results of a run differ from the expected ones. Each list is sorted, and
// has a result once for each time that it is missing or surplus.
type difference struct {
	lost, doubled, unexpected []string
	// changed has the results that took the place of an expected one.
	changed []change
}

// change is a result with another value, such as a counter.
type change struct{ got, want string }

func (d *difference) isEmpty() bool {
	return len(d.lost)+len(d.doubled)+len(d.unexpected)+len(d.changed) == 0
}

// compare returns the difference of results. With atLeastOnce, repeats are none.
func compare(want, got results, atLeastOnce bool) (d difference) {
	for result, count := range want {
		switch surplus := got[result] - count; {
		case surplus < 0:
			d.lost = append(d.lost, slices.Repeat([]string{result}, -surplus)...)
		case !atLeastOnce:
			d.doubled = append(d.doubled, slices.Repeat([]string{result}, surplus)...)
		}
	}
	for result, count := range got {
		if want[result] == 0 {
			d.unexpected = append(d.unexpected, slices.Repeat([]string{result}, count)...)
		}
	}
	for _, list := range [][]string{d.lost, d.doubled, d.unexpected} {
		slices.SortFunc(list, byLengthAndText)
	}
	d.pairChanges(want)
	return d
}

// byLengthAndText orders numbers by their values.
func byLengthAndText(a, b string) int { return cmp.Or(len(a)-len(b), strings.Compare(a, b)) }

// pairChanges finds the unexpected results that stand for a lost one: no other expected result has
// the same first field.
func (d *difference) pairChanges(want results) {
	if len(d.lost) == 0 || len(d.unexpected) == 0 {
		return
	}
	owners := map[string]int{}
	for result := range want {
		owners[firstField(result)]++
	}
	lost := map[string]string{}
	for _, result := range d.lost {
		if field := firstField(result); owners[field] == 1 && want[result] == 1 {
			lost[field] = result
		}
	}
	replaced := map[string]bool{}
	d.unexpected = slices.DeleteFunc(d.unexpected, func(result string) bool {
		former, isPaired := lost[firstField(result)]
		if isPaired {
			d.changed = append(d.changed, change{got: result, want: former})
			delete(lost, firstField(result))
			replaced[former] = true
		}
		return isPaired
	})
	d.lost = slices.DeleteFunc(d.lost, func(result string) bool { return replaced[result] })
}

// firstField returns a result up to its first separator. That is empty for a single field, so a
// lone total is paired too.
func firstField(result string) string {
	result = strings.TrimSpace(result)
	for _, separators := range []string{"|\t,;", " ="} {
		if at := strings.IndexAny(result, separators); at >= 0 {
			return result[:at]
		}
	}
	return ""
}

// agree compares two runs without faults. With atLeastOnce they may differ in their repeats, and
// each result is then expected as often as both have it.
func agree(first, second results, atLeastOnce bool) (expected results, d difference) {
	expected = maps.Clone(first)
	for result, count := range second {
		if atLeastOnce && expected[result] > count {
			expected[result] = count
		}
	}
	return expected, compare(expected, second, atLeastOnce)
}
