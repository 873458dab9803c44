package sink

import (
	"strings"
	"testing"
)

func TestLabelsAreAddedInTheirOrder(t *testing.T) {
	for _, c := range []struct{ present, wanted, want string }{
		{"a b", "a b", ""},
		{"a b c", "a c", ""},
		{"", "a b", "'a'; 'b' AFTER 'a'"},
		{"old c", "a b c d", "'a' BEFORE 'old'; 'b' AFTER 'a'; 'd' AFTER 'c'"},
		{"a b", "b a", "misfit"},
		{"a b", "c", "misfit"},
	} {
		clauses, fits := addLabels(strings.Fields(c.present), strings.Fields(c.wanted))
		got := strings.NewReplacer("ADD VALUE ", "", "E'", "'").Replace(strings.Join(clauses, "; "))
		if !fits {
			got = "misfit"
		}
		if got != c.want {
			t.Errorf("%+v gives %q", c, got)
		}
	}
}
