package admin

import (
	"errors"
	"fmt"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe-broker/troupe/internal/client/offsets"
)

func listed(topic string, at ...int64) kadm.ListedOffsets {
	all := kadm.ListedOffsets{topic: {}}
	for i, o := range at {
		all[topic][int32(i)] = kadm.ListedOffset{Topic: topic, Partition: int32(i), Offset: o}
	}
	return all
}

// committedIn returns an offset for each partition, -1 for none.
func committedIn(topic string, at ...int64) kadm.OffsetResponses {
	all := kadm.OffsetResponses{}
	for i, o := range at {
		all.Add(kadm.OffsetResponse{Offset: kadm.Offset{Topic: topic, Partition: int32(i), At: o}})
	}
	return all
}

// Reset offsets stay between the start and the end of a partition.
func TestWhereGroupsAreResetTo(t *testing.T) {
	b := &offsets.Bounds{Topic: "t", Start: listed("t", 10, 0), End: listed("t", 100, 5),
		AtTime: map[int64]kadm.ListedOffsets{7: listed("t", 42, -1)}}
	committed := committedIn("t", 50, 3)
	for name, c := range map[string]struct {
		to   Position
		want [2]int64
	}{
		"start": {AtStart(), [2]int64{10, 0}}, "end": {AtEnd(), [2]int64{100, 5}},
		"an offset": {AtOffset(7), [2]int64{10, 5}}, "a time": {AtTime(time.UnixMilli(7)), [2]int64{42, 5}},
		"on": {ShiftBy(3), [2]int64{53, 5}}, "back": {ShiftBy(-45), [2]int64{10, 0}}, "nowhere": {Position{}, [2]int64{50, 3}},
	} {
		rows, err := c.to.rows(b, []int32{0, 1}, committed)
		if err != nil || len(rows) != 2 || [2]int64{rows[0].To, rows[1].To} != c.want || *rows[0].Committed != 50 {
			t.Errorf("%s: %+v, %v", name, rows, err)
		}
	}
	if _, err := ShiftBy(1).rows(b, []int32{1}, committedIn("t", 50, -1)); !errors.Is(err, ErrNoCommittedOffset) {
		t.Errorf("counted from nothing: %v", err)
	}
	rows, err := AtEnd().rows(b, []int32{1}, kadm.OffsetResponses{})
	if err != nil || rows[0].Committed != nil || rows[0].To != 5 {
		t.Errorf("%+v, %v", rows, err)
	}
}

func TestPartitionsThatAreChosen(t *testing.T) {
	all := []int32{0, 1, 2}
	for _, c := range []struct{ wanted, want []int32 }{{nil, all}, {[]int32{2, 0, 2}, []int32{0, 2}}, {[]int32{3}, nil}} {
		if got, err := choosePartitions("t", all, c.wanted); !reflect.DeepEqual(got, c.want) || (err == nil) != (c.want != nil) {
			t.Errorf("%v: %v, %v", c.wanted, got, err)
		}
	}
}

// A reset is refused with a reason while the group has members, or may have some.
func TestGroupsThatCannotBeReset(t *testing.T) {
	for _, c := range []struct {
		group kadm.DescribedGroup
		says  string
	}{
		{kadm.DescribedGroup{State: "Empty"}, ""}, {kadm.DescribedGroup{State: "Dead"}, ""}, {kadm.DescribedGroup{}, ""},
		{kadm.DescribedGroup{Err: kerr.GroupIDNotFound, State: "Dead"}, ""},
		{kadm.DescribedGroup{Group: "g", State: "Stable", Members: make([]kadm.DescribedGroupMember, 2)},
			"g is Stable and has members (2): stop them first"},
		{kadm.DescribedGroup{Group: "g", State: "PreparingRebalance"}, "stop them first"},
		{kadm.DescribedGroup{Err: kerr.CoordinatorLoadInProgress}, "COORDINATOR_LOAD_IN_PROGRESS"},
	} {
		err := validateReset(classicGroup(c.group))
		if (err == nil) != (c.says == "") || err != nil && !strings.Contains(err.Error(), c.says) {
			t.Errorf("%+v: %v", c.group, err)
		}
	}
}

// Groups of either protocol look alike, with their assigned partitions and their committed offsets.
func TestGroupDetails(t *testing.T) {
	instance := "i"
	s := consumerGroup(kadm.DescribedConsumerGroup{Group: "g", State: "Stable", AssignorName: "uniform", Members: []kadm.ConsumerGroupMember{
		{MemberID: "m", InstanceID: &instance, ClientID: "c", ClientHost: "/h",
			Assignment: kadm.TopicsSet{"t": {1: {}, 0: {}}, "u": {0: {}}}}}})
	s.addPartitions(committedIn("t", -1, 5, 6))
	if m := s.Members[0]; m.Instance != "i" || !reflect.DeepEqual(m.Assigned, map[string][]int32{"t": {0, 1}, "u": {0}}) {
		t.Errorf("%+v", m)
	}
	if !reflect.DeepEqual(s.Topics(), []string{"t", "u"}) || len(s.Partitions) != 4 {
		t.Fatalf("%+v", s.Partitions)
	}
	if p := s.Partitions; p[0].Member != "m" || p[0].Committed != nil || p[1].Member != "m" || *p[1].Committed != 5 ||
		p[2].Member != "" || *p[2].Committed != 6 || p[3].Topic != "u" {
		t.Errorf("%+v", p)
	}
}

// A lag is known in records from the committed offset, or from the log start if that is later, and
// in seconds from the first unread record.
func TestLags(t *testing.T) {
	s := Group{Name: "g", State: "Empty"}
	s.addPartitions(committedIn("t", 50, -1, 5, 99, 7))
	s.setLags(listedBounds(listed("t", 0, 0, 10, 0), listed("t", 60, 8, 30, 99)))
	now := time.UnixMilli(1_000_000)
	times := map[string]map[int32]time.Time{"t": {0: now.Add(-3 * time.Second), 3: now}}
	s.setAges(now, func(p *PartitionLag) time.Time { return times[p.Topic][p.Partition] })
	for i, want := range []struct{ committed, end, lag, seconds string }{
		{"50", "60", "10", "3"}, {"-", "8", "-", "-"}, {"5", "30", "20", "-"}, {"99", "99", "0", "0"}, {"7", "-", "-", "-"},
	} {
		r := s.Partitions[i]
		if asText(r.Committed) != want.committed || asText(r.End) != want.end || asText(r.Lag) != want.lag || asText(r.LagSeconds) != want.seconds {
			t.Errorf("partition %d: %+v", i, r)
		}
	}
	if s.Lag != 30 || s.LagSeconds != 3 || s.Partitions[2].next != 10 || s.Partitions[4].Err == nil {
		t.Errorf("%+v", s)
	}
}

// A record with a timestamp in the future is 0 seconds old.
func TestAgesAreNeverNegative(t *testing.T) {
	s := Group{}
	s.addPartitions(committedIn("t", 1))
	s.setLags(listedBounds(listed("t", 0), listed("t", 2)))
	now := time.UnixMilli(0)
	s.setAges(now, func(*PartitionLag) time.Time { return now.Add(time.Hour) })
	if *s.Partitions[0].LagSeconds != 0 {
		t.Errorf("%+v", s.Partitions[0])
	}
}

// asText formats a number, or returns a dash for an unknown one.
func asText[N any](n *N) string {
	if n == nil {
		return "-"
	}
	return fmt.Sprint(*n)
}
