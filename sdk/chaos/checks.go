package chaos

import (
	"fmt"
	"strings"
	"testing"
)

// listMax is how many wrong values a failed check shows.
const listMax = 5

// NothingLost checks that everything in want is in got.
func NothingLost[T comparable](t testing.TB, want, got []T) {
	t.Helper()
	has := map[T]bool{}
	for _, v := range got {
		has[v] = true
	}
	var lost []T
	for _, v := range want {
		if !has[v] {
			lost = append(lost, v)
		}
	}
	failWith(t, lost, len(want), "lost")
}

// NothingTwice checks that no value is in got more than once.
func NothingTwice[T comparable](t testing.TB, got []T) {
	t.Helper()
	count := map[T]int{}
	var twice []T
	for _, v := range got {
		count[v]++
		if count[v] == 2 {
			twice = append(twice, v)
		}
	}
	failWith(t, twice, len(count), "there more than once")
}

// OrderByKey checks that the values of each key are in the same order in got as in want. The first
// of equal values counts. Values that only one of the two has are left out.
func OrderByKey[T, K comparable](t testing.TB, want, got []T, key func(T) K) {
	t.Helper()
	place := map[T]int{}
	for i, v := range want {
		if _, known := place[v]; !known {
			place[v] = i
		}
	}
	last, seen := map[K]int{}, map[T]bool{}
	var late []T
	for _, v := range got {
		at, known := place[v]
		if !known || seen[v] {
			continue
		}
		seen[v] = true
		if before, any := last[key(v)]; any && at < before {
			late = append(late, v)
			continue
		}
		last[key(v)] = at
	}
	failWith(t, late, len(want), "after later ones of their keys")
}

// failWith fails the test if there are wrong values, and shows the first of them.
func failWith[T any](t testing.TB, wrong []T, of int, what string) {
	t.Helper()
	if len(wrong) == 0 {
		return
	}
	shown := make([]string, min(len(wrong), listMax))
	for i := range shown {
		shown[i] = fmt.Sprint(wrong[i])
	}
	if len(wrong) > listMax {
		shown = append(shown, "...")
	}
	text := fmt.Sprintf("%d of %d are %s: %s", len(wrong), of, what, strings.Join(shown, ", "))
	if r := running.Load(); r != nil {
		r.checkFails(t, text, shown[0])
		defer r.noticeFailure()
	}
	t.Errorf("%s", text)
}
