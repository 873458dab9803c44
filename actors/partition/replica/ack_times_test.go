package replica

import (
	"slices"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/message"
)

// lateNodes returns the followers that are found late within a minute. Nodes 2 and 3 take these
// milliseconds in turn to acknowledge an append.
func lateNodes(isr []message.NodeID, millis [2][]int, roundTrip time.Duration) (nodes []message.NodeID) {
	r := New(1, &message.Leadership{Leader: 1, Replicas: []message.NodeID{1, 2, 3}, ISR: isr})
	r.Opened(0, 0, time.Time{})
	for n := range 120 {
		now := time.UnixMilli(int64(500 * n))
		r.Appended(int64(n+1), now)
		for i, all := range millis {
			took := time.Duration(all[n%len(all)]) * time.Millisecond
			r.ackTiming.acknowledged(&r.followers[i].acks, r.end, now.Add(took))
		}
		for _, late := range r.TakeLateFollowers() {
			if !late.IsOnlyDistant(roundTrip) {
				nodes = append(nodes, late.Node)
			}
		}
	}
	return slices.Compact(nodes)
}

func TestOnlyAFollowerFarBehindTheOthersIsLate(t *testing.T) {
	all, third := []message.NodeID{1, 2, 3}, []message.NodeID{3}
	for name, c := range map[string]struct {
		isr       []message.NodeID
		millis    [2][]int
		roundTrip time.Duration
		want      []message.NodeID
	}{
		"throttled":            {all, [2][]int{{2}, {2, 30, 60, 90}}, 0, third},
		"pauses in round trip": {all, [2][]int{{2}, {2, 30, 60, 90}}, 80 * time.Millisecond, third},
		"losing packets":       {all, [2][]int{{2}, {2, 2, 200}}, 0, third},
		"the only follower":    {[]message.NodeID{1, 3}, [2][]int{{2}, {60}}, 0, third},
		"not in sync":          {[]message.NodeID{1, 2}, [2][]int{{2}, {60}}, 0, nil},
		"all slow":             {all, [2][]int{{100}, {200}}, 0, nil},
		"quick enough":         {all, [2][]int{{1}, {15}}, 0, nil},
		"rare stalls":          {all, [2][]int{{2}, {2, 2, 2, 2, 2, 2, 2, 400}}, 0, nil},
		"distant":              {all, [2][]int{{2}, {82, 90}}, 80 * time.Millisecond, nil},
	} {
		if got := lateNodes(c.isr, c.millis, c.roundTrip); !slices.Equal(got, c.want) {
			t.Errorf("%s: the late nodes are %v, want %v", name, got, c.want)
		}
	}
}
