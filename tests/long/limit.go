package long

import (
	"os"
	"strings"
	"testing"
	"time"
)

// Timed checks the limits of real time that the manual promises. A busy machine breaks any such
// promise, so they count only with TROUPE_ALONE=1. CI sets that for the tests whose names end in
// InTime, and runs them one at a time.
type Timed struct{ isAlone bool }

// Alone begins a test with such limits. It skips the test where CI runs others beside it.
func Alone(t testing.TB) Timed {
	t.Helper()
	if !strings.HasSuffix(t.Name(), "InTime") {
		t.Fatal("the name must end in InTime, so that CI runs the test alone")
	}
	isAlone := os.Getenv("TROUPE_ALONE") != ""
	if !isAlone && os.Getenv("TROUPE_CI") != "" {
		t.Skip("CI runs it alone, in its step timed")
	}
	return Timed{isAlone}
}

// Within reports something that took longer than promised.
func (limits Timed) Within(t testing.TB, what string, took, promised time.Duration) {
	t.Helper()
	switch {
	case took <= promised:
	case limits.isAlone:
		t.Errorf("%s took %v, more than %v", what, took, promised)
	default:
		t.Logf("%s took %v, more than %v: that fails with TROUPE_ALONE=1", what, took, promised)
	}
}
