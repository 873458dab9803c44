package long

import (
	"fmt"
	"os"
	"testing"
	"time"
)

// Late is the attribute with which a test notes a limit that it has missed without failing.
const Late = "late"

// Within checks a limit of real time that the manual promises. A busy machine breaks any such
// promise, so a miss fails the test only with TROUPE_ALONE=1. Otherwise it is noted, and CI repeats
// the test alone if it has passed in all other respects.
func Within(t testing.TB, what string, took, promised time.Duration) {
	t.Helper()
	if took <= promised {
		return
	}
	miss := fmt.Sprintf("%s took %v, more than %v", what, took, promised)
	if os.Getenv("TROUPE_ALONE") != "" {
		t.Error(miss)
		return
	}
	t.Attr(Late, miss)
}
