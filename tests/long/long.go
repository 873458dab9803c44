// Package long keeps "go test ./..." quick. Long tests, and all rounds of repeated ones, run only
// with the tag integration. The most costly rounds need TROUPE_FULL=all. The package
// imports nothing of Troupe, so any test can use it.
package long

import (
	"os"
	"testing"
)

// Wanted reports whether long tests run. TROUPE_FULL overrides the tag: 0 turns them off, and any
// other value on.
func Wanted() bool {
	if full := os.Getenv("TROUPE_FULL"); full != "" {
		return full != "0"
	}
	return isIntegration
}

// Tier is the attribute of a test that Skip has left to the integration tier.
const Tier = "tier"

// Skip skips a test unless long tests run.
func Skip(t testing.TB) {
	t.Helper()
	if !Wanted() {
		t.Attr(Tier, "integration")
		t.Skip("a long test: run it with -tags integration")
	}
}

// Rounds returns how often a test repeats its work: all times if long tests run, otherwise few.
func Rounds[N int | uint64](t testing.TB, all, few N) N {
	t.Helper()
	if Wanted() {
		return all
	}
	t.Logf("%d rounds of %d: run with -tags integration for all", few, all)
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
