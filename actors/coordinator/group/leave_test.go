package group

import (
	"testing"

	"github.com/troupe-broker/troupe/actors/message"
)

func TestRemovalSurvivesAFailover(t *testing.T) {
	s := newHarness(t)
	ids := s.gather(4)
	for _, id := range ids[:2] { // from a stable group, and then during the rebalance
		answer[*message.GroupLeft](s, &message.LeaveGroup{Group: "g", Members: []message.LeavingMember{{Member: id}}, ByAdministrator: true})
	}
	for range 2 {
		s.again()
		s.pass(0)
		for i, want := range []message.Code{message.UnknownMemberID, message.UnknownMemberID, message.RebalanceInProgress} {
			if got := s.beat(ids[i], 1); got != want {
				t.Fatalf("member %d gets %v, want %v", i, got, want)
			}
		}
	}
	s.ask(commit(ids[2], 1, 5))
	if got := s.committed(); got != 5 {
		t.Errorf("a remaining member has committed %d", got)
	}
	first := s.ask(join(ids[2]))
	s.ask(join(ids[3]))
	if j := answered[*message.GroupJoined](s, first); j.Generation != 2 || len(j.Members) != 2 {
		t.Errorf("the next generation is %+v", j)
	}
}
