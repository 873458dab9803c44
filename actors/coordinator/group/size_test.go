package group

import (
	"fmt"
	"runtime"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/message"
)

// checkBytes compares the running size with the groups. It runs after every step of every test.
func (s *harness) checkBytes() {
	want := len(s.groups.byOffsets) * indexedTopicBytes
	for name, o := range s.groups.byName {
		want += groupBytes + len(name)
		for topic, partitions := range o.offsets {
			want += topicBytes + len(topic)
			for _, is := range partitions {
				want += offsetBytes + len(is.metadata)
			}
		}
	}
	if s.groups.bytes != int64(want) {
		s.t.Fatalf("the groups are counted as %d bytes, and have %d", s.groups.bytes, want)
	}
}

func commitOf(group string, at int64) *message.CommitOffsets {
	m := commit("", -1, at)
	m.Group = group
	return m
}

func TestEveryWayToCreateAGroupIsLimited(t *testing.T) {
	s := newHarness(t)
	for _, isNew := range []bool{true, false} {
		for _, request := range []any{
			join(""), commitOf("g", 1), &message.CommitTxnOffsets{CommitOffsets: *commitOf("g", 1)},
			&message.ConsumerGroupHeartbeat{Group: "g"}, &message.ShareGroupHeartbeat{Group: "g"},
			&message.StreamsGroupHeartbeat{Request: &kmsg.StreamsGroupHeartbeatRequest{Group: "g"}},
			&message.FindShareTopics{Group: "g", Purpose: message.ToResetShare},
			&message.RegisterShareTopic{Group: "g"},
		} {
			if name, creates := s.groups.Creates(request); name != "g" || creates != isNew {
				t.Errorf("%T: creates %q is %v, want %v", request, name, creates, isNew)
			}
		}
		s.ask(commitOf("g", 1))
	}
}

func TestAbandonedGroupsTakeNoMoreThanIsCounted(t *testing.T) {
	heap := func() int64 {
		var m runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&m)
		return int64(m.HeapAlloc)
	}
	s, before := newHarness(t), heap()
	for i := range 5000 {
		s.groups.Decide(s.now, 1, commitOf(fmt.Sprint("job-", i), 1))
	}
	if used := heap() - before; used > s.groups.Bytes() {
		t.Errorf("5,000 groups take %d bytes, and are counted as %d", used, s.groups.Bytes())
	}
}

func TestAbandonedGroupsDoNotDisplaceOthersFromMetrics(t *testing.T) {
	s := newHarness(t)
	for _, group := range []string{"stopped", "assigned"} {
		s.pass(activeFor)
		s.ask(commitOf(group, 1))
		s.pass(activeSpan)
		s.ask(commitOf(group, 2))
	}
	s.ask(commitOf("g", 1))
	s.gather(1)
	for i := range 97 {
		s.pass(time.Millisecond)
		s.ask(commitOf(fmt.Sprint("job-", i), 1))
	}
	for excess, want := range map[float64][]string{
		1:     {"assigned", "g"},
		0.985: {"assigned", "g", "stopped", "job-96"},
	} {
		var names []string
		for _, g := range answer[*message.CommittedListed](s, &message.ListCommitted{Excess: excess}).Groups {
			names = append(names, g.Group)
		}
		if !slices.Equal(names, want) {
			t.Errorf("with an excess of %v the groups are %q, want %q", excess, names, want)
		}
	}
}

func TestJoinsDoNotPileUpDuringARebalance(t *testing.T) {
	s := newHarness(t)
	s.groups.settings.MembersBytesMax = 50_000
	busy := s.gather(1)[0]
	large := join("")
	large.Protocols[0].Metadata = make([]byte, 40_000)
	s.ask(large)
	s.ask(large)
	if a := answer[*message.GroupJoined](s, large); a.Code != message.CoordinatorLoadInProgress {
		t.Errorf("a further join gets %v", a.Code)
	}
	if a := answer[*message.GroupJoined](s, join(busy)); a.Code != message.OK || len(a.Members) != 3 {
		t.Errorf("the old member gets %v, with %d members", a.Code, len(a.Members))
	}
}
