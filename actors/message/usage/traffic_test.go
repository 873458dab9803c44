package usage

import (
	"maps"
	"slices"
	"strings"
	"testing"
)

func TestFurtherNamesShareOneFlowUntilThereIsRoom(t *testing.T) {
	traffic := NewTraffic(2)
	for _, user := range []string{Other, "a\xff", "a\xfe", strings.Repeat("b", 200), "c"} {
		traffic.OfUser("User:"+user).Add(In, 10, 1)
	}
	all := traffic.Users.All()
	names := slices.Sorted(maps.Keys(all))
	if !slices.Equal(names, []string{Other, "a?", strings.Repeat("b", 128)}) ||
		all[Other].Counts.Bytes[In].Load() != 20 {
		t.Fatalf("there are the flows %q", names)
	}
	traffic.Users.Forget(func(name string, _ *Flow) bool { return name == "a?" })
	traffic.OfUser("User:c").Add(Out, 5, 1)
	all = traffic.Users.All()
	if all["c"].Counts.Bytes[Out].Load() != 5 || all[Other].Counts.Bytes[In].Load() != 20 {
		t.Errorf("after one is forgotten: %v", all)
	}
	if n := testing.AllocsPerRun(100, func() { traffic.OfUser("User:c").Add(In, 1, 1) }); n > 0 {
		t.Errorf("counting takes %v allocations", n)
	}
}
