//go:build integration

package claims

import "github.com/twmb/franz-go/pkg/kmsg"

// shareSamples returns samples for the APIs of share groups.
func (f *fixture) shareSamples() map[kmsg.Key]sample {
	describe := func(group func() string) func(int16) kmsg.Request {
		return func(int16) kmsg.Request { return &kmsg.ShareGroupDescribeRequest{GroupIDs: []string{group()}} }
	}
	offsets := func(group func() string) func(int16) kmsg.Request {
		return func(int16) kmsg.Request {
			return &kmsg.DescribeShareGroupOffsetsRequest{Groups: []kmsg.DescribeShareGroupOffsetsRequestGroup{{GroupID: group()}}}
		}
	}
	deletion := func(topic string) func(int16) kmsg.Request {
		return func(int16) kmsg.Request {
			return &kmsg.DeleteShareGroupOffsetsRequest{GroupID: f.shareGroup(), Topics: []kmsg.DeleteShareGroupOffsetsRequestTopic{{Topic: topic}}}
		}
	}
	return map[kmsg.Key]sample{
		kmsg.ShareGroupHeartbeat: {
			good: func(int16) kmsg.Request {
				return &kmsg.ShareGroupHeartbeatRequest{GroupID: f.newName(), MemberID: "member", SubscribedTopicNames: []string{f.topic}}
			},
			bad: func(int16) kmsg.Request { return kmsg.NewPtrShareGroupHeartbeatRequest() }},
		kmsg.ShareGroupDescribe: {good: describe(f.shareGroup), bad: describe(f.groupWithOffset)},
		kmsg.ShareFetch: {
			good: func(int16) kmsg.Request { return shareFetchRequest(f.shareGroup(), f.id) },
			bad:  func(int16) kmsg.Request { return shareFetchRequest(f.shareGroup(), [16]byte{1}) }},
		kmsg.ShareAcknowledge: {
			good: func(v int16) kmsg.Request {
				q := shareFetchRequest(f.shareGroup(), f.id)
				f.b.checkCode("a share fetch", request[*kmsg.ShareFetchResponse](f.b, v, q).ErrorCode, 0)
				return &kmsg.ShareAcknowledgeRequest{GroupID: q.GroupID, MemberID: q.MemberID, ShareSessionEpoch: -1}
			},
			bad: func(int16) kmsg.Request {
				return &kmsg.ShareAcknowledgeRequest{GroupID: ptr("group"), MemberID: ptr("member")}
			}},
		kmsg.DescribeShareGroupOffsets: {good: offsets(f.shareGroup), bad: offsets(func() string { return "" })},
		kmsg.AlterShareGroupOffsets: {
			good: func(int16) kmsg.Request { return alterShareOffsetsRequest(f.newName(), f.topic) },
			bad:  func(int16) kmsg.Request { return alterShareOffsetsRequest(f.newName(), "missing") }},
		kmsg.DeleteShareGroupOffsets: {good: deletion(f.topic), bad: deletion("missing")},
	}
}

// shareGroup creates a share group that has a start offset and no members.
func (f *fixture) shareGroup() string {
	group := f.newName()
	r := request[*kmsg.AlterShareGroupOffsetsResponse](f.b, 0, alterShareOffsetsRequest(group, f.topic))
	f.b.checkCode("setting a start offset", r.ErrorCode, 0)
	return group
}

func alterShareOffsetsRequest(group, topic string) *kmsg.AlterShareGroupOffsetsRequest {
	return &kmsg.AlterShareGroupOffsetsRequest{GroupID: group,
		Topics: []kmsg.AlterShareGroupOffsetsRequestTopic{{Topic: topic, Partitions: []kmsg.AlterShareGroupOffsetsRequestTopicPartition{{}}}}}
}

func shareFetchRequest(group string, id [16]byte) *kmsg.ShareFetchRequest {
	return &kmsg.ShareFetchRequest{GroupID: &group, MemberID: ptr("member"), MaxBytes: 1 << 20, MaxRecords: 10, BatchSize: 10,
		Topics: []kmsg.ShareFetchRequestTopic{{TopicID: id, Partitions: []kmsg.ShareFetchRequestTopicPartition{{}}}}}
}

// streamsSamples returns samples for the APIs of streams groups.
func (f *fixture) streamsSamples() map[kmsg.Key]sample {
	join := func(source string) *kmsg.StreamsGroupHeartbeatRequest {
		none := []kmsg.TaskIDs{}
		one := kmsg.StreamsGroupHeartbeatRequestTopologySubtopology{SubtopologyID: "0", SourceTopics: []string{source},
			StateChangelogTopics: []kmsg.TopicInfo{{Topic: f.newName()}}}
		return &kmsg.StreamsGroupHeartbeatRequest{Group: f.newName(), MemberID: "member", RebalanceTimeoutMillis: 60_000, ProcessID: ptr("process"),
			ActiveTasks: none, StandbyTasks: none, WarmupTasks: none,
			Topology: &kmsg.StreamsGroupHeartbeatRequestTopology{Subtopologies: []kmsg.StreamsGroupHeartbeatRequestTopologySubtopology{one}}}
	}
	return map[kmsg.Key]sample{
		kmsg.StreamsGroupHeartbeat: {
			good: func(int16) kmsg.Request { return join(f.topic) },
			bad:  func(int16) kmsg.Request { return join("__consumer_offsets") }},
		kmsg.StreamsGroupTopologyDescriptionUpdate: {
			good: func(int16) kmsg.Request {
				q := join(f.topic)
				f.b.checkCode("a heartbeat", request[*kmsg.StreamsGroupHeartbeatResponse](f.b, 1, q).ErrorCode, 0)
				return &kmsg.StreamsGroupTopologyDescriptionUpdateRequest{Group: q.Group, MemberID: q.MemberID}
			},
			bad: func(int16) kmsg.Request {
				return &kmsg.StreamsGroupTopologyDescriptionUpdateRequest{
					Group: f.groupWithOffset(), MemberID: "member"}
			}},
		kmsg.StreamsGroupDescribe: {
			good: func(v int16) kmsg.Request {
				q := join(f.topic)
				f.b.checkCode("a heartbeat", request[*kmsg.StreamsGroupHeartbeatResponse](f.b, v, q).ErrorCode, 0)
				return &kmsg.StreamsGroupDescribeRequest{Groups: []string{q.Group}}
			},
			bad: func(int16) kmsg.Request {
				return &kmsg.StreamsGroupDescribeRequest{Groups: []string{f.groupWithOffset()}}
			}},
	}
}
