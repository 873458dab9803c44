package chaos

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/internal/history"
)

// TestShrink checks which faults remain, and that the search is bounded.
func TestShrink(t *testing.T) {
	all := func(numbers ...int) func(faultSet) bool {
		return func(s faultSet) bool { return !slices.ContainsFunc(numbers, func(n int) bool { return !s.has(n) }) }
	}
	for _, c := range []struct {
		name          string
		drawn         int
		fails         func(faultSet) bool
		want, stopped string
	}{
		{"none", 20, all(), "none", ""},
		{"one of many", 1000, all(777), "777", ""},
		{"three", 20, all(1, 9, 20), "1,9,20", ""},
		{"all", 3, all(1, 2, 3), "1,2,3", ""},
		{"only alone or with all", 6, func(s faultSet) bool { return slices.Equal(s, faultSet{4}) }, "4", ""},
		{"too many", 500, func(faultSet) bool { return false }, "", "100 runs were tried"},
	} {
		first := &history.History{Failure: "2 of 9 are lost: a, b"}
		for i := range c.drawn {
			first.Spans = append(first.Spans, history.Span{Number: i + 1})
		}
		runs := 0
		s := &shrinker{best: first, try: func(faults faultSet) (*history.History, error) {
			runs++
			if c.fails(faults) {
				return &history.History{Failure: "1 of 8 are lost: c"}, nil
			}
			return &history.History{Failure: "1 of 8 are there more than once: c"}, nil
		}}
		s.shrink()
		if c.stopped != "" && (s.stopped == nil || s.stopped.Error() != c.stopped) || c.stopped == "" && s.faults.String() != c.want ||
			runs > trialsMax {
			t.Errorf("%s: %v after %d runs (%v)", c.name, s.faults, runs, s.stopped)
		}
	}
}

// TestShrinkWithoutResults checks that the verdict does not call faults needed that were not tried.
func TestShrinkWithoutResults(t *testing.T) {
	for err, reason := range map[error]string{errors.New("no time"): "no time", errSkipped: "a run with fewer was skipped"} {
		h := &history.History{Spans: []history.Span{{Number: 1}, {Number: 2}}}
		e := &explanation{History: h, Verdict: "it fails"}
		e.findCause(func(faults faultSet) (*history.History, error) {
			if faults == nil {
				return h, nil
			}
			return nil, err
		}, nil)
		if want := "it fails with 2 of its 2 faults, and fewer may do (" + reason + ")"; e.Verdict != want {
			t.Errorf("%q, want %q", e.Verdict, want)
		}
	}
}

// TestFirstFailure checks that a failure's message is found among the other output of a test.
func TestFirstFailure(t *testing.T) {
	position, text := firstFailure(strings.NewReader(`--- FAIL: TestOrders/seed=1 (0.1s)
        /src/a_test.go:1: early
        ` + passingMark + `
        output without a position
        /my src/a_test.go:2: first
            line two
        /src/a_test.go:3: second
            its line two
        ` + failedMark))
	if position != "a_test.go:2" || text != "first\nline two" {
		t.Errorf("%q, %q", position, text)
	}
}
