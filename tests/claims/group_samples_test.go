//go:build integration

package claims

import (
	"github.com/twmb/franz-go/pkg/kmsg"
)

// groupSamples returns samples for the APIs of groups.
func (f *fixture) groupSamples() map[kmsg.Key]sample {
	sameRequest := func(q kmsg.Request) func(int16) kmsg.Request { return func(int16) kmsg.Request { return q } }
	return map[kmsg.Key]sample{
		kmsg.OffsetCommit: {good: func(int16) kmsg.Request { return offsetCommitRequest(f.newName(), f.topic, f.id) }, bad: func(int16) kmsg.Request { return offsetCommitRequest("group", "missing", [16]byte{1}) }},
		kmsg.OffsetFetch: {good: func(int16) kmsg.Request { return offsetFetchRequest(f.groupWithOffset(), f.topic, f.id) }, bad: func(v int16) kmsg.Request {
			if v < 10 {
				return nil // a missing topic has no committed offsets, which is no error
			}
			return offsetFetchRequest("group", "", [16]byte{1})
		}},
		kmsg.FindCoordinator: {good: func(int16) kmsg.Request { return findCoordinatorRequest(0) }, bad: findUnknownCoordinatorRequest},
		kmsg.JoinGroup:       {good: f.joinGroupRequest, bad: sameRequest(kmsg.NewPtrJoinGroupRequest())},
		kmsg.Heartbeat:       {good: f.heartbeatRequest, bad: sameRequest(kmsg.NewPtrHeartbeatRequest())},
		kmsg.LeaveGroup:      {good: f.leaveGroupRequest, bad: sameRequest(kmsg.NewPtrLeaveGroupRequest())},
		kmsg.SyncGroup:       {good: func(int16) kmsg.Request { return syncRequest(f.joinedGroup()) }, bad: sameRequest(kmsg.NewPtrSyncGroupRequest())},
		kmsg.DescribeGroups: {good: func(int16) kmsg.Request { return &kmsg.DescribeGroupsRequest{Groups: []string{f.groupWithOffset()}} },
			bad: func(version int16) kmsg.Request {
				if version < 6 { // a missing group is described as dead, without an error
					return nil
				}
				return &kmsg.DescribeGroupsRequest{Groups: []string{"missing"}}
			}},
		kmsg.ConsumerGroupHeartbeat: {good: f.consumerHeartbeatRequest, bad: sameRequest(kmsg.NewPtrConsumerGroupHeartbeatRequest())},
		kmsg.ConsumerGroupDescribe: {good: func(v int16) kmsg.Request {
			return &kmsg.ConsumerGroupDescribeRequest{Groups: []string{f.consumerGroup(v)}}
		},
			bad: func(int16) kmsg.Request {
				return &kmsg.ConsumerGroupDescribeRequest{Groups: []string{f.groupWithOffset()}}
			}},
		kmsg.ListGroups: {good: sameRequest(kmsg.NewPtrListGroupsRequest())},
		kmsg.DeleteGroups: {good: func(int16) kmsg.Request { return &kmsg.DeleteGroupsRequest{Groups: []string{f.groupWithOffset()}} },
			bad: sameRequest(&kmsg.DeleteGroupsRequest{Groups: []string{"missing"}})},
		kmsg.OffsetDelete: {good: func(int16) kmsg.Request { return offsetDeleteRequest(f.groupWithOffset(), f.topic) },
			bad: func(int16) kmsg.Request { return offsetDeleteRequest(f.groupWithOffset(), "missing") }},
	}
}

// consumerHeartbeatRequest joins a new consumer group by the protocol of KIP-848.
func (f *fixture) consumerHeartbeatRequest(int16) kmsg.Request {
	q := kmsg.NewPtrConsumerGroupHeartbeatRequest()
	q.Group = f.newName()
	q.MemberID = "member"
	q.RebalanceTimeoutMillis = 60_000
	q.SubscribedTopicNames = []string{f.topic}
	q.Topics = []kmsg.ConsumerGroupHeartbeatRequestTopic{}
	return q
}

// consumerGroup creates a group with one member by the protocol of KIP-848.
func (f *fixture) consumerGroup(v int16) string {
	q := f.consumerHeartbeatRequest(v).(*kmsg.ConsumerGroupHeartbeatRequest)
	r := request[*kmsg.ConsumerGroupHeartbeatResponse](f.b, v, q)
	f.b.checkCode("a heartbeat", r.ErrorCode, 0)
	return q.Group
}

// groupWithOffset creates a group that has a committed offset and no members.
func (f *fixture) groupWithOffset() string {
	group := f.newName()
	r := request[*kmsg.OffsetCommitResponse](f.b, 9, offsetCommitRequest(group, f.topic, f.id))
	f.b.checkCode("a commit", r.Topics[0].Partitions[0].ErrorCode, 0)
	return group
}

// joinedGroup creates a classic group with one member, which has no assignment yet.
func (f *fixture) joinedGroup() (group string, r *kmsg.JoinGroupResponse) {
	q := joinRequest(f.newName())
	r = request[*kmsg.JoinGroupResponse](f.b, 3, q)
	f.b.checkCode("a join", r.ErrorCode, 0)
	return q.Group, r
}

// joinGroupRequest joins a new classic group. From v4 on the broker first assigns the member id,
// and this request has it.
func (f *fixture) joinGroupRequest(v int16) kmsg.Request {
	q := joinRequest(f.newName())
	if v >= 4 {
		r := request[*kmsg.JoinGroupResponse](f.b, v, q)
		f.b.checkCode("a join without member id", r.ErrorCode, 79)
		q.MemberID = r.MemberID
	}
	return q
}

func joinRequest(group string) *kmsg.JoinGroupRequest {
	q := kmsg.NewPtrJoinGroupRequest()
	q.Group = group
	q.ProtocolType = "consumer"
	q.SessionTimeoutMillis = 60_000
	q.RebalanceTimeoutMillis = 60_000
	q.Protocols = []kmsg.JoinGroupRequestProtocol{{Name: "range", Metadata: []byte{}}}
	return q
}

func syncRequest(group string, joined *kmsg.JoinGroupResponse) *kmsg.SyncGroupRequest {
	q := kmsg.NewPtrSyncGroupRequest()
	q.Group = group
	q.Generation = joined.Generation
	q.MemberID = joined.MemberID
	q.ProtocolType = ptr("consumer")
	q.Protocol = ptr("range")
	q.GroupAssignment = []kmsg.SyncGroupRequestGroupAssignment{{MemberID: joined.MemberID, MemberAssignment: []byte("all")}}
	return q
}

func (f *fixture) heartbeatRequest(int16) kmsg.Request {
	group, joined := f.joinedGroup()
	f.b.checkCode("a sync", request[*kmsg.SyncGroupResponse](f.b, 5, syncRequest(group, joined)).ErrorCode, 0)
	return &kmsg.HeartbeatRequest{Group: group, Generation: joined.Generation, MemberID: joined.MemberID}
}

func (f *fixture) leaveGroupRequest(int16) kmsg.Request {
	group, joined := f.joinedGroup()
	return &kmsg.LeaveGroupRequest{Group: group, MemberID: joined.MemberID, Members: []kmsg.LeaveGroupRequestMember{{MemberID: joined.MemberID}}}
}

func findCoordinatorRequest(kind int8) kmsg.Request {
	q := kmsg.NewPtrFindCoordinatorRequest()
	q.CoordinatorKey = "group"
	q.CoordinatorKeys = []string{"group"}
	q.CoordinatorType = kind
	return q
}

// findUnknownCoordinatorRequest has an unknown coordinator type. It returns nil for version 0,
// which has no type.
func findUnknownCoordinatorRequest(v int16) kmsg.Request {
	if v == 0 {
		return nil
	}
	return findCoordinatorRequest(9)
}

func offsetCommitRequest(group, topic string, id [16]byte) *kmsg.OffsetCommitRequest {
	q := kmsg.NewPtrOffsetCommitRequest()
	t, p := kmsg.NewOffsetCommitRequestTopic(), kmsg.NewOffsetCommitRequestTopicPartition()
	t.Partitions = append(t.Partitions, p)
	t.Topic = topic
	t.TopicID = id
	q.Topics = append(q.Topics, t)
	q.Group = group
	return q
}

func offsetFetchRequest(group, topic string, id [16]byte) *kmsg.OffsetFetchRequest {
	q := kmsg.NewPtrOffsetFetchRequest()
	g := kmsg.NewOffsetFetchRequestGroup()
	g.Group = group
	g.Topics = []kmsg.OffsetFetchRequestGroupTopic{{Topic: topic, TopicID: id, Partitions: []int32{0}}}
	q.Groups = append(q.Groups, g)
	q.Group = group
	q.Topics = []kmsg.OffsetFetchRequestTopic{{Topic: topic, Partitions: []int32{0}}}
	return q
}

func offsetDeleteRequest(group, topic string) *kmsg.OffsetDeleteRequest {
	return &kmsg.OffsetDeleteRequest{Group: group, Topics: []kmsg.OffsetDeleteRequestTopic{{Topic: topic, Partitions: []kmsg.OffsetDeleteRequestTopicPartition{{}}}}}
}
