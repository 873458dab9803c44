//go:build integration

package rights

import "github.com/twmb/franz-go/pkg/kmsg"

// queueCases are those of share groups and streams groups.
var queueCases = []testCase{
	{"", 1, func(n names) kmsg.Request {
		return &kmsg.ShareGroupHeartbeatRequest{GroupID: n.group, MemberID: memberID, SubscribedTopicNames: []string{n.topic}}
	}, []right{onGroup(read), onTopic(see)}},
	{"", 1, func(n names) kmsg.Request { return &kmsg.ShareGroupDescribeRequest{GroupIDs: []string{n.group}} }, []right{onGroup(see)}},
	// The epoch is that of no session, so that the response does not depend on the partition's state.
	{"", 2, func(n names) kmsg.Request {
		return &kmsg.ShareFetchRequest{GroupID: &n.group, MemberID: new(memberID), ShareSessionEpoch: 1, MaxBytes: 1 << 20, MaxRecords: 1, BatchSize: 1}
	}, []right{onGroup(read)}},
	{" of a topic that may not be read", 2, func(n names) kmsg.Request {
		return &kmsg.ShareFetchRequest{GroupID: &n.group, MemberID: new(memberID), MaxBytes: 1 << 20, MaxRecords: 1, BatchSize: 1,
			Topics: []kmsg.ShareFetchRequestTopic{{TopicID: n.id, Partitions: []kmsg.ShareFetchRequestTopicPartition{{}}}}}
	}, []right{onGroup(read), onTopic(see)}},
	{"", 2, func(n names) kmsg.Request {
		return &kmsg.ShareAcknowledgeRequest{GroupID: &n.group, MemberID: new(memberID), ShareSessionEpoch: 1}
	}, []right{onGroup(read)}},
	{"", 1, func(n names) kmsg.Request {
		topics := []kmsg.DescribeShareGroupOffsetsRequestGroupTopic{{Topic: n.topic, Partitions: []int32{0}}, {Topic: n.missing, Partitions: []int32{0}}}
		return &kmsg.DescribeShareGroupOffsetsRequest{Groups: []kmsg.DescribeShareGroupOffsetsRequestGroup{{GroupID: n.group, Topics: topics}}}
	}, []right{onGroup(see), onTopic(see), onMissing(see)}},
	// Kafka returns the id of a topic even to a client that may not describe it. Troupe does not.
	{"", 0, func(n names) kmsg.Request {
		first := []kmsg.AlterShareGroupOffsetsRequestTopicPartition{{}}
		return &kmsg.AlterShareGroupOffsetsRequest{GroupID: n.group,
			Topics: []kmsg.AlterShareGroupOffsetsRequestTopic{{Topic: n.topic, Partitions: first}, {Topic: n.missing, Partitions: first}}}
	}, []right{onGroup(read), onTopic(read), onTopic(see), onMissing(read)}},
	{"", 0, func(n names) kmsg.Request {
		return &kmsg.DeleteShareGroupOffsetsRequest{GroupID: n.group, Topics: []kmsg.DeleteShareGroupOffsetsRequestTopic{{Topic: n.topic}}}
	}, []right{onGroup(remove), onTopic(read)}},
	{" of a share group's state", 6, func(names) kmsg.Request {
		return &kmsg.FindCoordinatorRequest{CoordinatorType: 2, CoordinatorKeys: []string{"invalid"}}
	}, []right{onCluster(clusterAction)}},
	{"", 0, func(n names) kmsg.Request {
		none := []kmsg.TaskIDs{}
		one := kmsg.StreamsGroupHeartbeatRequestTopologySubtopology{SubtopologyID: "0", SourceTopics: []string{n.topic},
			StateChangelogTopics: []kmsg.TopicInfo{{Topic: n.missing}}}
		return &kmsg.StreamsGroupHeartbeatRequest{Group: n.group, MemberID: memberID, RebalanceTimeoutMillis: 10_000, ProcessID: new("p"),
			ActiveTasks: none, StandbyTasks: none, WarmupTasks: none,
			Topology: &kmsg.StreamsGroupHeartbeatRequestTopology{Subtopologies: []kmsg.StreamsGroupHeartbeatRequestTopologySubtopology{one}}}
	}, []right{onGroup(read), onTopic(see), onMissing(see)}},
	{"", 0, func(n names) kmsg.Request { return &kmsg.StreamsGroupDescribeRequest{Groups: []string{n.group}} }, []right{onGroup(see)}},
	{"", 0, func(n names) kmsg.Request {
		return &kmsg.StreamsGroupTopologyDescriptionUpdateRequest{Group: n.group, MemberID: memberID}
	}, []right{onGroup(read)}},
}

// memberID is a UUID, which Kafka requires in a share session.
const memberID = "AAAAAAAAAAAAAAAAAAAAAg"
