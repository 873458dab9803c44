// Package long keeps "go test ./..." quick. Long tests, and all rounds of repeated ones, run only
// with TROUPE_FULL=1, which CI sets. The most costly rounds need TROUPE_FULL=all. The package
// imports nothing of Troupe, so any test can use it.
package long

import (
	"os"
	"testing"
)

// Wanted reports whether long tests run.
func Wanted() bool { return os.Getenv("TROUPE_FULL") != "" }

// Skip skips a test unless long tests run.
func Skip(t testing.TB) {
	t.Helper()
	if !Wanted() {
		t.Skip("a long test: run it with TROUPE_FULL=1")
	}
}

// Rounds returns how often a test repeats its work: all times if long tests run, otherwise few.
func Rounds[N int | uint64](t testing.TB, all, few N) N {
	t.Helper()
	if Wanted() {
		return all
	}
	t.Logf("%d rounds of %d: run with TROUPE_FULL=1 for all", few, all)
	return few
}

// Sample is Rounds for costly rounds, of which CI runs a third.
func Sample[N int | uint64](t testing.TB, all, few N) N {
	t.Helper()
	if os.Getenv("TROUPE_FULL") == "all" {
		return all
	}
	if Wanted() {
		few = max(few, all/3)
	}
	t.Logf("%d rounds of %d: run with TROUPE_FULL=all for all", few, all)
	return few
}
