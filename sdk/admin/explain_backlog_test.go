package admin

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/internal/protocol"
)

func TestSlowIsNotStuck(t *testing.T) {
	const never = -1
	// partition has a lag whose first record has an age, or else none.
	partition := func(age, unchanged, interval time.Duration) *partitionBacklog {
		b := &partitionBacklog{bounds: &logBounds{0, 10, 10}, committed: 10, from: 10,
			offset: protocol.OffsetProgress{Unchanged: unchanged, Interval: interval}}
		if age != never {
			b.from = 5
			b.first = &firstRecord{5, time.Now().Add(-age)}
		}
		return b
	}
	const s, hour = time.Second, time.Hour
	for name, c := range map[string]struct {
		stuck bool
		owned []*partitionBacklog
	}{
		"no commit while records wait":       {true, []*partitionBacklog{partition(hour, 30*s, s)}},
		"slow":                               {false, []*partitionBacklog{partition(hour, 2*s, 3*s)}},
		"idle":                               {false, []*partitionBacklog{partition(never, hour, 0)}},
		"a record after a quiet hour":        {false, []*partitionBacklog{partition(s, hour, 0)}},
		"commits once a minute":              {false, []*partitionBacklog{partition(hour, 70*s, 60*s)}},
		"has stopped doing so":               {true, []*partitionBacklog{partition(hour, 130*s, 60*s)}},
		"rare commits earn five minutes":     {true, []*partitionBacklog{partition(hour, 400*s, hour)}},
		"busy with another partition":        {false, []*partitionBacklog{partition(hour, hour, 0), partition(hour, s, s)}},
		"up to date in another partition":    {true, []*partitionBacklog{partition(hour, hour, 0), partition(s, s, s)}},
		"timestamps far ahead prove nothing": {true, []*partitionBacklog{partition(-hour, hour, 0)}},
	} {
		in := &inquiry{ExplainOptions: ExplainOptions{Patience: DefaultPatience}}
		g := &groupFacts{progress: &protocol.GroupProgress{}, members: []memberFacts{{}}}
		in.judge(g, c.owned)
		if causes := in.stuckConsumer(g, &g.members[0], c.owned); len(causes) > 0 != c.stuck {
			t.Errorf("%s: %+v", name, causes)
		}
	}
}

func TestFirstCommits(t *testing.T) {
	const s, none = time.Second, -1
	for name, c := range map[string]struct {
		assigned, committed    time.Duration // how long ago
		fetching, stuck, force bool
	}{
		"in its first interval":         {50 * s, none, true, false, false},
		"keeps its offsets elsewhere":   {time.Hour, none, true, false, false},
		"neither fetches nor commits":   {15 * s, none, false, true, false},
		"in its second interval":        {110 * s, 55 * s, false, false, false},
		"has stopped after one commit":  {20 * s, 15 * s, true, true, true},
		"goes on from an old offset":    {50 * s, time.Hour, true, false, false},
		"only fills its buffer from it": {130 * s, time.Hour, true, true, false},
	} {
		in := &inquiry{ExplainOptions: ExplainOptions{Patience: DefaultPatience}}
		m, p := &memberFacts{Member: Member{ID: "m"}}, partitionRef{"orders", 0}
		g := &groupFacts{progress: &protocol.GroupProgress{Members: map[string]protocol.MemberProgress{"m": {Assigned: c.assigned}}}}
		g.members = []memberFacts{*m}
		if c.committed != none {
			g.committed = map[partitionRef]int64{p: 5}
			g.progress.Offsets = map[string]map[int32]protocol.OffsetProgress{"orders": {0: {Unchanged: c.committed}}}
		}
		b := in.newBacklog(g, p, m, nil)
		b.bounds = &logBounds{0, 10, 10}
		b.from = 5
		b.first = &firstRecord{5, time.Now().Add(-time.Hour)}
		b.fetching = c.fetching
		in.judge(g, []*partitionBacklog{b})
		e := newExplanation("group", "g", in.stuckConsumer(g, m, []*partitionBacklog{b}), "")
		if e.Stuck != c.stuck || strings.Contains(fmt.Sprint(e.Causes), "--force") != c.force {
			t.Errorf("%s: %+v", name, e.Causes)
		}
	}
}

func TestFrequentRebalances(t *testing.T) {
	in := &inquiry{}
	old := []time.Duration{time.Hour, 5 * time.Minute, 4 * time.Minute, 3 * time.Minute, 2 * time.Minute, time.Minute}
	if causes := in.memberCauses(&groupFacts{progress: &protocol.GroupProgress{Rebalances: old}}); len(causes) > 0 {
		t.Errorf("five in ten minutes: %+v", causes)
	}
	causes := in.memberCauses(&groupFacts{progress: &protocol.GroupProgress{Rebalances: append(old, time.Second)}})
	if len(causes) != 1 || causes[0].Reason != ReasonFrequentRebalances || causes[0].Stuck {
		t.Errorf("six in ten minutes: %+v", causes)
	}
}

func TestARestoresCommitsAreNoFinding(t *testing.T) {
	ahead := []*partitionBacklog{{partitionRef: orders0, bounds: &logBounds{0, 10, 10}, committed: 50, from: 50}}
	for _, restoring := range []string{"orders", "returns"} {
		report := &NodeVitals{}
		report.Restoring = []string{restoring}
		f := &clusterFacts{nodes: map[int32]nodeFacts{1: {vitals: report}}}
		f.Cluster = &Cluster{Nodes: []Node{{ID: 1}}}
		if got := f.withoutRestoredCommits(skipFindings("g", ahead)); (len(got) == 0) != (restoring == "orders") {
			t.Errorf("while %s is restored, the findings are %+v", restoring, got)
		}
	}
}
