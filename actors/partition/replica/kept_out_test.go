package replica

import (
	"slices"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/message"
)

func TestAFollowerThatIsKeptOutHoldsNoOtherBack(t *testing.T) {
	for _, c := range []struct{ keptOut, want []message.NodeID }{
		{nil, []message.NodeID{1, 2, 3}},
		{[]message.NodeID{2}, []message.NodeID{1, 3}},
		{[]message.NodeID{2, 3}, nil},
	} {
		r := New(1, &message.Leadership{Leader: 1, Replicas: []message.NodeID{1, 2, 3}, ISR: []message.NodeID{1},
			KeptOut: c.keptOut})
		r.Opened(0, 0, time.Time{})
		r.followers = []follower{{node: 2}, {node: 3}}
		var got []message.NodeID
		if proposal := r.ProposeISR(time.Time{}, time.Second); proposal != nil {
			got = proposal.ISR
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("without %v, the proposal is %v", c.keptOut, got)
		}
	}
}
