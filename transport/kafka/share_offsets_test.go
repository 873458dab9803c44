package kafka

import (
	"reflect"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/message"
)

// shareAdministrator returns an audited connection to a node with share groups. The group's
// coordinator knows the topics t and wide. leaders answers for their partitions; nil is no answer.
func shareAdministrator(t *testing.T, leaders func(*message.ResetShare) any) (h *harness, forgotten *[]message.TopicID) {
	img := cluster(map[string]int{groupTopic: 1, "t": 2, "wide": 3 * shareCallsAtOnce},
		&message.BrokerRecord{Node: me, Epoch: 2, Incarnation: message.TopicID{9},
			Endpoints: []message.Endpoint{{Listener: "PLAINTEXT", Protocol: "PLAINTEXT"}}},
		&message.FeatureRecord{Name: message.ShareVersionFeature, Level: 1})
	h, forgotten = newHarness(t, img), new([]message.TopicID)
	audited(h)
	h.reply = func(_ message.Address, ask any) any {
		switch m := ask.(type) {
		case *message.DeleteGroups:
			return &message.GroupsDeleted{Codes: []message.Code{message.OperationNotAttempted}}
		case *message.FindShareTopics:
			return &message.ShareTopicsFound{Topics: []message.TopicID{idOf("t"), idOf("wide")}}
		case *message.ForgetShareTopics:
			*forgotten = m.Topics
			return &message.ShareResult{}
		}
		return leaders(ask.(*message.ResetShare))
	}
	return h, forgotten
}

func shareDeletion(topics ...string) *kmsg.DeleteShareGroupOffsetsRequest {
	q := &kmsg.DeleteShareGroupOffsetsRequest{GroupID: "g"}
	for _, name := range topics {
		q.Topics = append(q.Topics, kmsg.DeleteShareGroupOffsetsRequestTopic{Topic: name})
	}
	return q
}

// TestATopicWithShareStateIsNotForgotten has a partition of t that never has a leader, and one of
// wide that has one at the second try.
func TestATopicWithShareStateIsNotForgotten(t *testing.T) {
	tries := map[message.PartitionID]int{}
	h, forgotten := shareAdministrator(t, func(m *message.ResetShare) any {
		tries[m.Partition]++
		if m.Partition == at("t", 1) || m.Partition == at("wide", 1) && tries[m.Partition] == 1 {
			return &message.ShareResult{Problem: message.Problem{Code: message.NotLeaderOrFollower}}
		}
		return &message.ShareResult{}
	})
	h.ask(shareDeletion("t", "wide"), 0, 1)
	h.sleep(shareRetryTime + shareRetryBackoff)
	r := read(h, kmsg.NewPtrDeleteShareGroupOffsetsResponse(), 0, 1)
	if len(r.Topics) != 2 || r.Topics[0].ErrorCode != int16(message.NotLeaderOrFollower) || r.Topics[1].ErrorCode != 0 {
		t.Errorf("%+v", r)
	}
	if !slices.Equal(*forgotten, []message.TopicID{idOf("wide")}) {
		t.Errorf("the coordinator is to forget %v", *forgotten)
	}
	h.ask(&kmsg.DeleteGroupsRequest{Groups: []string{"g"}}, 2, 2)
	h.sleep(shareRetryTime + shareRetryBackoff)
	if g := read(h, kmsg.NewPtrDeleteGroupsResponse(), 2, 2).Groups[0]; g.ErrorCode != int16(message.CoordinatorNotAvailable) {
		t.Errorf("deleting the group: %+v", g)
	}
}

// TestShareOffsetsAreChangedInSteps also checks the audit log for a client that disconnects.
func TestShareOffsetsAreChangedInSteps(t *testing.T) {
	reset := &kmsg.AlterShareGroupOffsetsRequest{GroupID: "g", Topics: []kmsg.AlterShareGroupOffsetsRequestTopic{{Topic: "wide"}}}
	for i := range int32(2 * shareCallsAtOnce) {
		reset.Topics[0].Partitions = append(reset.Topics[0].Partitions, kmsg.AlterShareGroupOffsetsRequestTopicPartition{Partition: i})
	}
	for _, q := range []kmsg.Request{reset, shareDeletion("wide")} {
		h, _ := shareAdministrator(t, func(*message.ResetShare) any { return nil })
		h.ask(q, 0, 1)
		if len(h.asks) != shareCallsAtOnce {
			t.Errorf("%d partitions are asked at once", len(h.asks))
		}
		h.tell(&Closed{})
		expectLogged(t, h, "request="+kmsg.NameForKey(q.Key()), "resource=GROUP:g", "result=unknown")
	}
}

// TestGroupTypesNeedTheirFeatures checks that nothing is sent to an actor without them.
func TestGroupTypesNeedTheirFeatures(t *testing.T) {
	for _, c := range []struct {
		q       kmsg.Request
		version int16
	}{
		{&kmsg.ShareGroupHeartbeatRequest{GroupID: "g"}, 1},
		{&kmsg.ShareGroupDescribeRequest{GroupIDs: []string{"g"}}, 1},
		{&kmsg.DescribeShareGroupOffsetsRequest{Groups: []kmsg.DescribeShareGroupOffsetsRequestGroup{{GroupID: "g"}}}, 1},
		{&kmsg.AlterShareGroupOffsetsRequest{GroupID: "g"}, 0},
		{shareDeletion("t"), 0},
		{&kmsg.StreamsGroupHeartbeatRequest{Group: "g"}, 0},
		{&kmsg.StreamsGroupDescribeRequest{Groups: []string{"g"}}, 0},
	} {
		h := newHarness(t, cluster(map[string]int{groupTopic: 1, "t": 1}))
		codes := codesIn(reflect.ValueOf(call(h, c.q, c.q.ResponseKind(), c.version)))
		if !slices.Equal(codes, []message.Code{message.UnsupportedVersion}) || len(h.asks) > 0 {
			t.Errorf("%T gets the codes %v after %d requests to actors", c.q, codes, len(h.asks))
		}
	}
}
