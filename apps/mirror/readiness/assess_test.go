package readiness

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/internal/protocol"
)

func TestAssess(t *testing.T) {
	topic := func(t Topic) Facts { return Facts{Topics: []Topic{t}} }
	group := func(g Group) Facts { return Facts{Groups: []Group{g}} }
	right := func(kind string) Facts { return Facts{Rights: []protocol.MirrorGap{{Kind: kind, Problem: "x"}}} }
	type weights = []Weight
	x := []string{"x"}
	for _, c := range []struct {
		name  string
		facts Facts
		want  weights
		words string
	}{
		{"healthy", Facts{Topics: []Topic{{HasCopy: true, Validates: true, Settings: []string{""}}},
			Groups: []Group{{}}, HasSchemas: true, CopiesSchemas: true, HasRegistry: true}, nil, ""},
		{"deleted", topic(Topic{IsDeleted: true, Settings: x}), nil, ""},
		{"conflict", topic(Topic{Conflict: "x"}), weights{FailsFailover}, "has no copy: x."},
		{"refused", topic(Topic{Refusal: "x"}), weights{FailsFailover}, "cannot become writable"},
		{"stopped", topic(Topic{Stopped: "x"}), weights{RefusesPromotion}, "is stopped"},
		{"stale origin", topic(Topic{StaleOrigins: x}), weights{FailsChecks}, "recreated: x."},
		{"hidden copy", topic(Topic{HasCopy: true, IsHidden: true}), weights{RefusesPromotion}, "become hidden"},
		{"hidden", topic(Topic{IsHidden: true}), weights{RefusesPromotion}, "named by an ACL"},
		{"unreadable", topic(Topic{IsUnreadable: true}), weights{FailsChecks}, "cannot be read"},
		{"settings", topic(Topic{Settings: []string{"", "x", "y"}}), weights{FailsChecks, FailsChecks}, ": y."},
		{"no schemas", topic(Topic{Validates: true}), weights{FailsChecks}, "no schemas"},
		{"no registry", Facts{CopiesSchemas: true}, weights{Shown}, "registry.listener"},
		{"group", group(Group{Missing: x, Differs: x}), weights{FailsFailover, FailsChecks}, "incomplete"},
		{"user", right("user"), weights{FailsChecks}, "x"},
		{"users not listed", right(protocol.GapUnknown), weights{Shown}, "x"},
		{"failure", Facts{Failures: x, Unchecked: x}, weights{FailsChecks, Shown}, "Not checked: x."},
	} {
		gaps, got := Assess(c.facts), weights(nil)
		for _, g := range gaps {
			got = append(got, g.Weight)
		}
		if !slices.Equal(got, c.want) || !strings.Contains(strings.Join(gaps.Sentences(), " "), c.words) {
			t.Errorf("%s: got %+v, want %v with %q", c.name, gaps, c.want, c.words)
		}
	}
}

func TestACommandWithNamesHasOnlyTheirGaps(t *testing.T) {
	all := Assess(Facts{Unchecked: []string{"x"},
		Topics: []Topic{{Name: "a", Stopped: "x"}, {Name: "b", Stopped: "x"}, {Name: "guessed", IsHidden: true}}})
	got := all.Of(func(_, name string) bool { return name != "b" })
	if len(got) != 2 || got[0].Name != "a" || len(got.From(FailsChecks)) != 1 {
		t.Errorf("got %+v", got)
	}
}

func TestAFailoverEndsTheAdviceToDelete(t *testing.T) {
	all := Assess(Facts{Topics: []Topic{{Stopped: "why. Delete it"}, {Conflict: "why. Delete it"}}})
	if got := strings.Join(all.AfterFailover().Sentences(), "\n") + "\n"; strings.Count(got, ": why.\n") != 2 {
		t.Errorf("got %s", got)
	}
}

func TestReplaced(t *testing.T) {
	wide, narrow := []string{"orders.>", "old"}, []string{"orders.eu"}
	for _, c := range []struct {
		name    string
		streams []Stream
		inUse   []string
		want    string
	}{
		{"apart", []Stream{{"A", wide, true, 1}, {"B", []string{"b"}, false, 2}}, nil, "map[]"},
		{"deleted", []Stream{{"A", wide, true, 2}, {"B", narrow, false, 0}}, nil, "map[A:[old]]"},
		{"seen earlier", []Stream{{"A", wide, false, 1}, {"B", narrow, false, 2}}, nil, "map[A:[old]]"},
		{"seen later", []Stream{{"A", wide, false, 2}, {"B", narrow, false, 1}}, nil, "map[B:[]]"},
		{"successor is promoted", []Stream{{"A", wide, true, 1}}, narrow, "map[A:[old]]"},
		{"a live stream keeps its subjects", []Stream{{"A", wide, false, 1}}, narrow, "map[]"},
	} {
		if got := fmt.Sprint(Replaced(c.streams, c.inUse)); got != c.want {
			t.Errorf("%s: got %s, want %s", c.name, got, c.want)
		}
	}
}
