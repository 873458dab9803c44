package group

import (
	"fmt"
	"iter"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
)

// testTopics is a ClusterMetadata of topics by name.
type testTopics map[string]testTopic

type testTopic struct {
	id         byte
	partitions int32
	racks      []string // of the partitions' only replicas; nil: none
}

func (k testTopics) Version() int64 { return 1 }

func (k testTopics) Topic(name string) (Topic, bool) {
	t, ok := k[name]
	return Topic{Name: name, ID: message.TopicID{15: t.id}, Partitions: t.partitions}, ok
}

func (k testTopics) TopicNames(prefix string) iter.Seq[string] {
	isOther := func(name string) bool { return !strings.HasPrefix(name, prefix) }
	return slices.Values(slices.DeleteFunc(slices.Sorted(maps.Keys(k)), isOther))
}

func (k testTopics) HasReplicaInRack(p message.PartitionID, rack string) bool {
	for _, t := range k {
		if t.id == p.Topic[15] && t.racks != nil {
			return t.racks[p.Index] == rack
		}
	}
	return false
}

func (k testTopics) Partition(string, int32) (message.PartitionID, *image.Partition) {
	return message.PartitionID{}, nil
}

func (k testTopics) TxnCoordinator(string) (message.Address, bool) {
	return message.CoordinatorAt(9, message.PartitionID{}), true
}

func (k testTopics) VerifiesTxns() bool { return true }

func (k testTopics) HeartbeatTiming(group string) (session, heartbeat time.Duration) {
	return 45 * time.Second, 5 * time.Second
}

func (k testTopics) HoldMax(string) time.Duration { return 2900 * time.Millisecond }

// testConsumer is a client of a group by KIP-848, with the state of its last response.
type testConsumer struct {
	s     *harness
	id    string
	epoch int32
	owned partitionSet
}

func (s *harness) topic(name string, id byte, partitions int32, racks ...string) {
	s.topics[name] = testTopic{id, partitions, racks}
}

func joining(id string, topics ...string) *message.ConsumerGroupHeartbeat {
	return &message.ConsumerGroupHeartbeat{Group: "g", Member: id, RebalanceTimeout: time.Minute, Topics: append([]string{}, topics...), OwnedPartitions: []message.PartitionID{}, ClientID: "c", Host: "/h"}
}

// consumer returns a new member.
func (s *harness) consumer(id string, topics ...string) *testConsumer {
	s.t.Helper()
	return s.enter(joining(id, topics...))
}

func (s *harness) enter(m *message.ConsumerGroupHeartbeat) *testConsumer {
	s.t.Helper()
	c := &testConsumer{s: s, id: m.Member}
	c.send(m)
	return c
}

// send sends a heartbeat and takes over the response.
func (c *testConsumer) send(m *message.ConsumerGroupHeartbeat) *message.ConsumerGroupHeartbeatResponse {
	c.s.t.Helper()
	a := answer[*message.ConsumerGroupHeartbeatResponse](c.s, m)
	if a.Code != message.OK {
		c.s.t.Fatalf("%s in epoch %d: %d, %s", c.id, m.MemberEpoch, a.Code, a.Message)
	}
	c.epoch = a.MemberEpoch
	if a.HasAssignment {
		c.owned = a.Assignment
	}
	return a
}

// plain is a heartbeat without changes.
func (c *testConsumer) plain() *message.ConsumerGroupHeartbeat {
	return &message.ConsumerGroupHeartbeat{Group: "g", Member: c.id, MemberEpoch: c.epoch, RebalanceTimeout: -1, ClientID: "c", Host: "/h"}
}

// beat reports the owned partitions, as a client does after it has taken over its assignment.
func (c *testConsumer) beat() *message.ConsumerGroupHeartbeatResponse {
	c.s.t.Helper()
	m := c.plain()
	m.OwnedPartitions = append([]message.PartitionID{}, c.owned...)
	return c.send(m)
}

// rounds lets all members send heartbeats until nothing changes, and checks that no partition ever
// has two owners.
func rounds(t *testing.T, all ...*testConsumer) {
	t.Helper()
	for range 10 {
		before := ""
		for _, c := range all {
			before += fmt.Sprint(c.epoch, c.owned)
		}
		for _, c := range all {
			c.beat()
			alone(t, all...)
		}
		after := ""
		for _, c := range all {
			after += fmt.Sprint(c.epoch, c.owned)
		}
		if before == after {
			return
		}
	}
	t.Fatal("the assignment does not become stable")
}

func alone(t *testing.T, all ...*testConsumer) {
	t.Helper()
	owner := map[message.PartitionID]string{}
	for _, c := range all {
		for _, p := range c.owned {
			if other := owner[p]; other != "" {
				t.Fatalf("%s and %s both have %v", other, c.id, p)
			}
			owner[p] = c.id
		}
	}
}

func (s *harness) described() message.DescribedConsumerGroup {
	return answer[*message.ConsumerGroupsDescribed](s, &message.DescribeConsumerGroups{Groups: []string{"g"}}).Groups[0]
}

func refusal(s *harness, m *message.ConsumerGroupHeartbeat) message.Code {
	s.t.Helper()
	a := answer[*message.ConsumerGroupHeartbeatResponse](s, m)
	if a.Code != message.OK && a.Message == "" {
		s.t.Errorf("code %d without a message", a.Code)
	}
	return a.Code
}

// TestConsumersJoin checks that a new member receives its whole assignment, and later only changes
// (S77, S78).
func TestConsumersJoin(t *testing.T) {
	s := newHarness(t)
	s.topic("t", 1, 3)
	a := s.consumer("a", "t")
	expect(t, "epoch", a.epoch, 1)
	expect(t, "partitions", len(a.owned), 3)
	if again := a.beat(); again.HasAssignment {
		t.Error("it is sent again what it knows")
	}
	full := joining("a", "t")
	full.MemberEpoch = 1
	full.OwnedPartitions = a.owned
	if again := a.send(full); !again.HasAssignment || again.MemberEpoch != 1 || again.HeartbeatInterval != 5*time.Second {
		t.Errorf("a full request: %+v", again)
	}
	expect(t, "state", s.described().State, "Stable")
	expect(t, "assignor", s.described().Assignor, "uniform")
	odd := joining("b", "t")
	odd.Assignor = "best"
	expect(t, "an unknown assignor", refusal(s, odd), message.UnsupportedAssignor)
	expect(t, "epoch without membership", refusal(s, &message.ConsumerGroupHeartbeat{Group: "g", Member: "x", MemberEpoch: 3, RebalanceTimeout: -1}), message.UnknownMemberID)
	expect(t, "of no group", refusal(s, &message.ConsumerGroupHeartbeat{Group: "h", Member: "x", MemberEpoch: 3, RebalanceTimeout: -1}), message.GroupIDNotFound)
}

// TestRevocationComesFirst checks that a partition that has to be revoked is assigned again only
// when its owner has reported the revocation (S80).
func TestRevocationComesFirst(t *testing.T) {
	s := newHarness(t)
	s.topic("t", 1, 4)
	a := s.consumer("a", "t")
	b := s.consumer("b", "t")
	expect(t, "of the new member", len(b.owned), 0)
	expect(t, "its epoch", b.epoch, 2)
	a.send(a.plain()) // it learns that it has to revoke two, and has not done so yet
	expect(t, "epoch while it has to revoke", a.epoch, 1)
	expect(t, "what it keeps", len(a.owned), 2)
	expect(t, "group", s.described().State, "Reconciling")
	b.beat()
	expect(t, "nothing is free", len(b.owned), 0)
	a.beat()
	expect(t, "epoch after the revocation", a.epoch, 2)
	b.beat()
	expect(t, "of the new member", len(b.owned), 2)
	expect(t, "group", s.described().State, "Stable")
	alone(t, a, b)
}

// TestRevocationTimeout checks that a member that does not revoke in time is removed (S80).
func TestRevocationTimeout(t *testing.T) {
	s := newHarness(t)
	s.topic("t", 1, 4)
	a := s.consumer("a", "t")
	b := s.consumer("b", "t")
	for range 7 {
		s.pass(10 * time.Second)
		b.beat()
		if answer[*message.ConsumerGroupHeartbeatResponse](s, a.plain()).Code != message.OK {
			break
		}
	}
	expect(t, "a member that revokes nothing", refusal(s, a.plain()), message.UnknownMemberID)
	rounds(t, b)
	expect(t, "the other has all", len(b.owned), 4)
}

// TestEpochsAreFenced checks the errors for the epochs of a member (S79).
func TestEpochsAreFenced(t *testing.T) {
	s := newHarness(t)
	s.topic("t", 1, 4)
	a := s.consumer("a", "t")
	b := s.consumer("b", "t")
	rounds(t, a, b)
	s.topic("t", 1, 6)
	s.took(s.groups.TopicsChanged(s.now, nil, []string{"t"}))
	was := *a
	a.beat()
	expect(t, "epoch", a.epoch, was.epoch+1)
	lost := was.plain()
	lost.OwnedPartitions = was.owned
	expect(t, "its response was lost", refusal(s, lost), message.OK)
	expect(t, "it does not report what it owns", refusal(s, was.plain()), message.FencedMemberEpoch)
	lost.OwnedPartitions = slices.Concat(was.owned, b.owned)
	expect(t, "it reports partitions that it does not own", refusal(s, lost), message.FencedMemberEpoch)
	was.epoch += 7
	expect(t, "an epoch of the future", refusal(s, was.plain()), message.FencedMemberEpoch)
	again := s.consumer("a", "t")
	expect(t, "it may join again", again.epoch, a.epoch)
	expect(t, "with what it had", len(again.owned), 3)
}

// TestStaticConsumers checks that a static member keeps its place while it is away, and no other
// client can take the place of one that is not (S79).
func TestStaticConsumers(t *testing.T) {
	s := newHarness(t)
	s.topic("t", 1, 4)
	static := func(id string) *message.ConsumerGroupHeartbeat {
		m := joining(id, "t")
		m.Instance = "i"
		return m
	}
	a, b := s.enter(static("a")), s.consumer("b", "t")
	rounds(t, a, b)
	epoch := s.described().GroupEpoch
	expect(t, "another member with its instance id", refusal(s, static("c")), message.UnreleasedInstanceID)
	gone := a.plain()
	gone.MemberEpoch = message.StaticLeaveMemberEpoch
	gone.Instance = "i"
	expect(t, "it leaves temporarily", refusal(s, gone), message.OK)
	b.beat()
	expect(t, "nothing moves", len(b.owned), 2)
	c := s.enter(static("c"))
	expect(t, "its successor's", fmt.Sprint(c.owned), fmt.Sprint(a.owned))
	expect(t, "group epoch", s.described().GroupEpoch, epoch)
	old := a.plain()
	old.Instance = "i"
	expect(t, "the earlier member", refusal(s, old), message.FencedInstanceID)
	old.Instance = "nobody's"
	expect(t, "an unknown instance id", refusal(s, old), message.UnknownMemberID)
	rounds(t, b, c)
	gone.Member = "c"
	expect(t, "it leaves temporarily", refusal(s, gone), message.OK)
	for range 5 {
		s.pass(10 * time.Second)
		b.beat()
	}
	rounds(t, b)
	expect(t, "it has not joined in time", len(b.owned), 4)
}

// TestConsumersLeave checks that a membership ends by leaving or with the session (S81, S77).
// Without members the group is empty and keeps its offsets.
func TestConsumersLeave(t *testing.T) {
	s := newHarness(t)
	s.topic("t", 1, 4)
	a, b := s.consumer("a", "t"), s.consumer("b", "t")
	rounds(t, a, b)
	leaving := b.plain()
	leaving.MemberEpoch = message.LeaveMemberEpoch
	expect(t, "leaving", answer[*message.ConsumerGroupHeartbeatResponse](s, leaving).MemberEpoch, message.LeaveMemberEpoch)
	rounds(t, a)
	expect(t, "the other's", len(a.owned), 4)
	s.pass(44 * time.Second)
	a.beat()
	s.pass(46 * time.Second)
	expect(t, "a member whose session is over", refusal(s, a.plain()), message.UnknownMemberID)
	expect(t, "state", s.described().State, "Empty")
	s.again()
	expect(t, "state after a restart", s.described().State, "Empty")
	s.pass(2 * time.Minute)
	expect(t, "a group without offsets is not kept", s.described().Code, message.GroupIDNotFound)
}

// TestConsumersCommit checks that a commit in an older epoch is accepted only for partitions that
// the member has owned since then (S82).
func TestConsumersCommit(t *testing.T) {
	s := newHarness(t)
	s.topic("t", 1, 2)
	a := s.consumer("a", "t")
	b := s.consumer("b", "t")
	rounds(t, a, b)
	say := func(c *testConsumer, epoch int32, p int32) message.Code {
		m := &message.CommitOffsets{Group: "g", Member: c.id, Generation: epoch, AtLeastV9: true,
			Offsets: []message.CommittedOffset{{Topic: "t", TopicID: message.TopicID{15: 1}, Partition: p, Offset: 7}}}
		got := answer[*message.OffsetsCommitted](s, m)
		if got.Code != message.OK {
			return got.Code
		}
		return got.Codes[0]
	}
	mine, theirs := a.owned[0].Index, b.owned[0].Index
	expect(t, "in its epoch", say(a, 2, mine), message.OK)
	// Kafka does not check this
	expect(t, "in its epoch, another's partition", say(a, 2, theirs), message.OK)
	expect(t, "in an older one, a partition that it has kept", say(a, 1, mine), message.OK)
	expect(t, "in an older one, a partition that it has revoked", say(a, 1, theirs), message.StaleMemberEpoch)
	expect(t, "in a later one", say(a, 9, mine), message.StaleMemberEpoch)
	expect(t, "without a member id", say(&testConsumer{id: "x"}, 2, mine), message.UnknownMemberID)
	expect(t, "by an unknown member", answer[*message.OffsetsCommitted](s, commit("", -1, 5)).Code, message.UnknownMemberID)
	old := commit("a", 2, 5)
	expect(t, "of an old version", answer[*message.OffsetsCommitted](s, old).Code, message.UnsupportedVersion)
	fetch := func(id string, epoch int32) message.Code {
		return answer[*message.OffsetsFetched](s, &message.FetchOffsets{Group: "g", Member: id, MemberEpoch: epoch, All: true}).Code
	}
	expect(t, "fetched in its epoch", fetch("a", 2), message.OK)
	expect(t, "without a member id", fetch("x", 2), message.UnknownMemberID)
	expect(t, "in an older one", fetch("a", 1), message.StaleMemberEpoch)
	expect(t, "without a member id", fetch("", -1), message.OK)
	d := answer[*message.OffsetsDeleted](s, &message.DeleteOffsets{Group: "g", Topics: []message.TopicPartitions{{Topic: "t", Partitions: []int32{0}}}})
	expect(t, "an offset that is in use", d.Codes[0], message.GroupSubscribedToTopic)
	expect(t, "deleting it", answer[*message.GroupsDeleted](s, &message.DeleteGroups{Groups: []string{"g"}}).Codes[0], message.NonEmptyGroup)
}

// TestAdministratorRemovesConsumers checks that an administrator removes members by their ids or
// instance ids, whichever protocol they speak (GMM.classicGroupLeaveToConsumerGroup,
// Admin.removeMembersFromConsumerGroup).
func TestAdministratorRemovesConsumers(t *testing.T) {
	s := newHarness(t)
	s.topic("t", 1, 4)
	static := joining("a", "t")
	static.Instance = "i"
	a, b := s.enter(static), s.consumer("b", "t")
	rounds(t, a, b)
	out := func(who ...message.LeavingMember) []message.Code {
		return answer[*message.GroupLeft](s, &message.LeaveGroup{Group: "g", Members: who}).Codes
	}
	expect(t, "unknown members", fmt.Sprint(out(message.LeavingMember{Member: "x"}, message.LeavingMember{Instance: "x"}, message.LeavingMember{Member: "b", Instance: "i"})),
		fmt.Sprint([]message.Code{message.UnknownMemberID, message.UnknownMemberID, message.FencedInstanceID}))
	expect(t, "a static one", out(message.LeavingMember{Instance: "i"})[0], message.OK)
	gone := a.plain()
	gone.Instance = "i"
	expect(t, "the removed member", refusal(s, gone), message.UnknownMemberID)
	rounds(t, b)
	expect(t, "what the other has", len(b.owned), 4)
	expect(t, "a dynamic one", out(message.LeavingMember{Member: "b"})[0], message.OK)
	expect(t, "state", s.described().State, "Empty")
	s.again()
	expect(t, "after a restart", s.described().State, "Empty")
}

// TestEmptyGroupsChangeTheirType checks that a group without members changes its type; one with
// members does not (S83).
func TestEmptyGroupsChangeTheirType(t *testing.T) {
	s := newHarness(t)
	s.topic("t", 1, 2)
	ids := s.gather(1)
	expect(t, "a classic group with members", refusal(s, joining("a", "t")), message.GroupIDNotFound)
	answer[*message.OffsetsCommitted](s, commit(ids[0], 1, 42))
	answer[*message.GroupLeft](s, &message.LeaveGroup{Group: "g", Members: []message.LeavingMember{{Member: ids[0]}}})
	a := s.consumer("a", "t")
	expect(t, "offsets stay", s.committed(), int64(42))
	expect(t, "classic members", answer[*message.GroupJoined](s, join("")).Code, message.InconsistentGroupProtocol)
	list := answer[*message.GroupsListed](s, &message.ListGroups{Types: []string{"CONSUMER"}, States: []string{"stable"}}).Groups
	if len(list) != 1 || list[0].Type != "consumer" || list[0].ProtocolType != "consumer" || list[0].State != "Stable" {
		t.Errorf("%+v", list)
	}
	expect(t, "as a classic group", answer[*message.GroupsDescribed](s, &message.DescribeGroups{Groups: []string{"g"}}).Groups[0].Code, message.GroupIDNotFound)
	s.again()
	expect(t, "after a restart", s.described().State, "Stable")
	leaving := a.plain()
	leaving.MemberEpoch = message.LeaveMemberEpoch
	answer[*message.ConsumerGroupHeartbeatResponse](s, leaving)
	s.gather(1)
	expect(t, "offsets stay", s.committed(), int64(42))
	s.again()
	expect(t, "after a restart", s.state(), "Stable")
	expect(t, "as one by KIP-848", s.described().Code, message.GroupIDNotFound)
}

// TestConsumersAreReplayed checks that a replay of the log restores the state (S69).
func TestConsumersAreReplayed(t *testing.T) {
	s := newHarness(t)
	s.topic("t", 1, 5)
	s.topic("u", 2, 3)
	text := "u.*"
	m := joining("b", "t")
	m.Pattern = &text
	m.Rack = "r"
	m.Instance = "i"
	m.Assignor = "range"
	a := s.consumer("a", "t")
	b := s.enter(m)
	for step := range 4 {
		before := fmt.Sprintf("%+v", s.described())
		s.again()
		if after := fmt.Sprintf("%+v", s.described()); before != after {
			t.Fatalf("step %d:\n%s\n%s", step, before, after)
		}
		if a.beat(); step > 1 {
			b.beat()
		}
		alone(t, a, b)
	}
	rounds(t, a, b)
	expect(t, "what both have", len(a.owned)+len(b.owned), 8)
}

// TestConsumersAreReplayedFromTornLogs checks that the log may end anywhere, and lack what
// compaction has removed. The group that is left must still work.
func TestConsumersAreReplayedFromTornLogs(t *testing.T) {
	s := newHarness(t)
	s.topic("t", 1, 6)
	a, b := s.consumer("a", "t"), s.consumer("b", "t")
	rounds(t, a, b)
	c := s.consumer("c", "t")
	rounds(t, a, b, c)
	leaving := b.plain()
	leaving.MemberEpoch = message.LeaveMemberEpoch
	answer[*message.ConsumerGroupHeartbeatResponse](s, leaving)
	rounds(t, a, c)
	whole := s.log
	for end := range whole {
		for _, log := range [][]entry{whole[:end], compacted(whole[:end])} {
			s.log = slices.Clone(log)
			s.again()
			var all []*testConsumer
			for _, d := range s.described().Members {
				one := joining(d.Member, "t")
				all = append(all, s.enter(one))
			}
			rounds(t, all...)
			n := 0
			for _, one := range all {
				n += len(one.owned)
			}
			if len(all) > 0 && n != 6 {
				t.Fatalf("after %d of %d records %d members have %d partitions", end, len(whole), len(all), n)
			}
		}
	}
}

// compacted returns the last record of every key, without tombstones.
func compacted(log []entry) (left []entry) {
	last := map[string]int{}
	for i, r := range log {
		last[string(r.record.Key)] = i
	}
	for i, r := range log {
		if last[string(r.record.Key)] == i && r.record.Value != nil {
			left = append(left, r)
		}
	}
	return left
}

// TestConsumerGroupSizeIsLimited checks the largest number of members for groups by KIP-848 (S66).
func TestConsumerGroupSizeIsLimited(t *testing.T) {
	s := newHarness(t)
	s.topic("t", 1, 2)
	for _, id := range []string{"a", "b", "c", "d", "e"} {
		s.consumer(id, "t")
	}
	expect(t, "one more", refusal(s, joining("f", "t")), message.GroupMaxSizeReached)
	expect(t, "one of them again", refusal(s, joining("e", "t")), message.OK)
}

// recordTypes returns a record of each type that groups by KIP-848 have.
func recordTypes() []Record {
	k := newConsumerGroup()
	k.epoch = 7
	k.topicsHash = 1
	k.target = targetAssignment{epoch: 7, time: 1_700_000_000_000}
	p := partitionSet{{Topic: message.TopicID{1}, Index: 2}, {Topic: message.TopicID{1}, Index: 3}}
	c := &consumerMember{id: "m", memberSubscription: memberSubscription{instance: "i", rack: "r", clientID: "c", host: "/h", rebalanceTimeout: time.Minute, assignor: "range", topicNames: []string{"t"}, pattern: "u"}}
	k.setAssignment(c, 6, p[:1], p[1:])
	c.setEpoch(6, unrevokedPartitions)
	return []Record{groupEpochRecord("g", k), c.subscriptionRecord("g"), targetAssignmentEpochRecord("g", k), targetAssignmentRecord("g", "m", p), c.currentAssignmentRecord("g"),
		patternRecord("g", "u", &pattern{topics: []string{"u"}, metadataVersion: 5, resolvedAt: 1})}
}

// TestRecordsHaveKafkasFormat checks that the bytes are those that the classes of Kafka 4.3.1 write
// and read.
func TestRecordsHaveKafkasFormat(t *testing.T) {
	for i, want := range []string{
		"00030001670000" + "00000007010008" + "0000000000000001",
		"00050001670001" + "6d0000026902720263032f6802027402750000ea600672616e6765" + "01000100",
		"00060001670000" + "00000007010008" + "0000018bcfe56800",
		"00070001670001" + "6d00000201000000000000000000000000000000030000000200000003" + "0000",
		"00080001670001" + "6d000000000006000000000102" + "01000000000000000000000000000000020000000201000502" + "00000006" +
			"0201000000000000000000000000000000020000000301000502" + "00000006" + "00",
		"001000016700017500000202750000000000000005000000000000000100",
	} {
		r := recordTypes()[i]
		if got := fmt.Sprintf("%x%x", r.Key, r.Value); got != want {
			t.Errorf("record %d:\n%s, want\n%s", i, got, want)
		}
	}
}
