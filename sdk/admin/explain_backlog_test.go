package admin

import (
	"testing"
	"time"
)

func TestSlowIsNotStuck(t *testing.T) {
	const never = -1
	// partition has a lag whose first record has an age, or else none.
	partition := func(age, unchanged, interval time.Duration) *partitionBacklog {
		b := &partitionBacklog{bounds: &logBounds{0, 10, 10}, committed: 10, from: 10, unchanged: unchanged, interval: interval}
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
		if causes := in.stuckConsumer(&groupFacts{progress: &groupProgress{}}, &memberFacts{}, c.owned); len(causes) > 0 != c.stuck {
			t.Errorf("%s: %+v", name, causes)
		}
	}
}

func TestFrequentRebalances(t *testing.T) {
	in := &inquiry{}
	old := []time.Duration{time.Hour, 5 * time.Minute, 4 * time.Minute, 3 * time.Minute, 2 * time.Minute, time.Minute}
	if causes := in.memberCauses(&groupFacts{progress: &groupProgress{Rebalances: old}}); len(causes) > 0 {
		t.Errorf("five in ten minutes: %+v", causes)
	}
	causes := in.memberCauses(&groupFacts{progress: &groupProgress{Rebalances: append(old, time.Second)}})
	if len(causes) != 1 || causes[0].Reason != ReasonFrequentRebalances || causes[0].Stuck {
		t.Errorf("six in ten minutes: %+v", causes)
	}
}
