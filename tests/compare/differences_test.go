package compare

import (
	"encoding/json"
	"errors"
	"regexp"
	"slices"
	"strings"
	"testing"
)

func TestOnlyAdditionsPass(t *testing.T) {
	for _, c := range [][3]string{
		{`{"a":{"b":1}}`, `{"a":{"b":1,"c":2},"d":3}`, ""},
		{`[{"a":1}]`, `[{"a":1,"b":2}]`, ""},
		{`[{"name":"b"}]`, `[{"name":"a"},{"name":"b"}]`, ""},
		{`{"a":null}`, `{}`, "x: lost a"},
		{`{"a":1}`, `{"a":"1"}`, `x > a: 1 became "1"`},
		{`[]`, `null`, "x: [] became null"},
		{`null`, `{}`, "x: null became {}"},
		{`[]`, `[1]`, "x: gained 1"},
		{`[1,2]`, `[2]`, "x > 0: 1 became 2; x: lost 2"},
		{`[{"name":"a"}]`, `[]`, "x: lost a"},
		{`[{"name":"a"}]`, `[{"name":"a"},{"name":"a"}]`, `x: gained {"name":"a"}`},
		{`[{"name":"a","v":1}]`, `[{"name":"a","v":2}]`, "x > a > v: 1 became 2"},
	} {
		var older, newer any
		if err := errors.Join(json.Unmarshal([]byte(c[0]), &older), json.Unmarshal([]byte(c[1]), &newer)); err != nil {
			t.Fatal(err)
		}
		if got := strings.Join(Differences("x", older, newer), "; "); got != c[2] {
			t.Errorf("from %s to %s: got %q, want %q", c[0], c[1], got, c[2])
		}
	}
}

func TestEveryLineAndTheirOrderCount(t *testing.T) {
	for newer, want := range map[string]string{
		"a b c":   "",
		"a c":     "x: lost b",
		"a b b c": "x: gained b",
		"c a":     `x: lost b; x: the order ["a" "c"] became ["c" "a"]`,
	} {
		got := strings.Join(Differences("x", Lines{"a", "b", "c"}, Lines(strings.Fields(newer))), "; ")
		if got != want {
			t.Errorf("%s: got %q, want %q", newer, got, want)
		}
	}
}

func TestDifferencesAndPatternsNeedEachOther(t *testing.T) {
	patterns := []*regexp.Regexp{regexp.MustCompile("lost"), regexp.MustCompile("a$"), regexp.MustCompile("order")}
	unlisted, unused := Unmatched([]string{"lost a", "gained b"}, patterns)
	if !slices.Equal(unlisted, []string{"gained b"}) || !slices.Equal(unused, []string{"order"}) {
		t.Errorf("unlisted: %q, unused: %q", unlisted, unused)
	}
}
