package group

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/message"
)

type (
	streamsRequest  = kmsg.StreamsGroupHeartbeatRequest
	streamsResponse = kmsg.StreamsGroupHeartbeatResponse
	streamsTopology = kmsg.StreamsGroupHeartbeatRequestTopology
)

var undelayed = map[string]string{"group.streams.initial.rebalance.delay.ms": "0"}

// wordCount reads t in subtopology 0, and has a store in subtopology 1.
func wordCount() *streamsTopology {
	return &streamsTopology{Subtopologies: []kmsg.StreamsGroupHeartbeatRequestTopologySubtopology{
		{SubtopologyID: "0", SourceTopics: []string{"t"}, RepartitionSinkTopics: []string{"by-word"}},
		{SubtopologyID: "1", RepartitionSourceTopics: []kmsg.TopicInfo{{Topic: "by-word"}},
			StateChangelogTopics: []kmsg.TopicInfo{{Topic: "store", Configs: []kmsg.TopicInfoConfig{{Key: "cleanup.policy", Value: "compact"}}}}},
	}}
}

func (w *world) setStreamsTopics(partitions int32) {
	for _, name := range []string{"t", "by-word", "store"} {
		w.setTopic(name, partitions)
	}
}

func streamsJoin(id, process string, t *streamsTopology) *streamsRequest {
	return &streamsRequest{Group: "g", MemberID: id, ProcessID: &process, RebalanceTimeoutMillis: 20_000, Topology: t,
		ActiveTasks: []kmsg.TaskIDs{}, StandbyTasks: []kmsg.TaskIDs{}, ClientTags: []kmsg.StreamsGroupHeartbeatRequestClientTag{{Key: "zone", Value: "a"}},
		UserEndpoint: &kmsg.StreamsGroupHeartbeatRequestUserEndpoint{Host: process, Port: 80}}
}

// following returns the heartbeat after a response. It reports the response's tasks, if it has any.
func following(r *streamsResponse) *streamsRequest {
	return &streamsRequest{Group: "g", MemberID: r.MemberID, MemberEpoch: r.MemberEpoch, EndpointInformationEpoch: r.EndpointInformationEpoch,
		RebalanceTimeoutMillis: -1, ActiveTasks: r.ActiveTasks, StandbyTasks: r.StandbyTasks,
		WarmupTasks: r.WarmupTasks}
}

func (w *world) streamsBeat(q *streamsRequest) *streamsResponse {
	return &answer[*message.StreamsGroupHeartbeatResponse](w.harness, &message.StreamsGroupHeartbeat{Request: q}).Response
}

func taskNames(all []kmsg.TaskIDs) (names []string) {
	for _, one := range all {
		for _, p := range one.Partitions {
			names = append(names, fmt.Sprint(one.SubtopologyID, "_", p))
		}
	}
	return names
}

func activeOf(r *streamsResponse) string { return strings.Join(taskNames(r.ActiveTasks), " ") }

func statusOf(r *streamsResponse) string {
	var codes []int8
	for _, s := range r.Status {
		codes = append(codes, s.StatusCode)
	}
	return fmt.Sprint(codes)
}

func (w *world) commitAs(id string, epoch, partition int32) message.Code {
	q := commit(id, epoch, 5)
	q.AtLeastV9 = true
	q.Offsets[0].Partition = partition
	return answer[*message.OffsetsCommitted](w.harness, q).Code
}

func TestStreamsGroupWaitsForTopicsAndMembers(t *testing.T) {
	w := newWorld(t, nil)
	r := w.streamsBeat(streamsJoin("a", "p", wordCount()))
	expect(t, "delayed, and without source topics", statusOf(r), "[5 1]")
	expect(t, "the interval, of which the client waits for two", r.HeartbeatIntervalMillis, 5000)
	expect(t, "the state", w.listed(), "streams NotReady")
	w.setTopic("t", 2)
	beat := answer[*message.StreamsGroupHeartbeatResponse](w.harness, &message.StreamsGroupHeartbeat{Request: following(r)})
	expect(t, "without internal topics", statusOf(&beat.Response), "[5 3]")
	expect(t, "the topics to create", len(beat.Missing), 2)
	w.setStreamsTopics(2)
	r = w.streamsBeat(following(r))
	expect(t, "the interval during the delay", r.HeartbeatIntervalMillis, 3000)
	expect(t, "the state", w.listed(), "streams Assigning")
	w.pass(3 * time.Second)
	r = w.streamsBeat(following(r))
	expect(t, "the tasks", activeOf(r)+" "+statusOf(r), "0_0 0_1 1_0 1_1 []")
	expect(t, "the endpoint's topics", len(r.PartitionsByUserEndpoint[0].ActivePartitions), 2)
	expect(t, "unchanged endpoints are left out", w.streamsBeat(following(r)).PartitionsByUserEndpoint == nil, true)
	w.failOver()
	expect(t, "endpoints after a failover", len(w.streamsBeat(following(r)).PartitionsByUserEndpoint), 1)

	w.setTopic("t", 3)
	r = w.streamsBeat(following(r))
	expect(t, "with internal topics that are too small", activeOf(r)+statusOf(r), "[2]")
}

func TestStreamsTasksMoveAfterTheirRevocation(t *testing.T) {
	w := newWorld(t, undelayed)
	w.setStreamsTopics(2)
	first := w.streamsBeat(streamsJoin("a", "p", wordCount()))
	b := w.streamsBeat(streamsJoin("b", "q", wordCount()))
	expect(t, "the new member's tasks", activeOf(b), "")
	expect(t, "its interval", b.HeartbeatIntervalMillis, 250)
	a := w.streamsBeat(following(first))
	expect(t, "the kept tasks", activeOf(a), "0_0 1_0")
	expect(t, "a commit while revoking", w.commitAs("a", first.MemberEpoch, 1), message.OK)
	expect(t, "tasks before the revocation", activeOf(w.streamsBeat(following(b))), "")
	a = w.streamsBeat(following(a))
	expect(t, "tasks after it", activeOf(w.streamsBeat(following(b))), "0_1 1_1")

	w.failOver()
	expect(t, "the state", w.listed(), "streams Stable")
	expect(t, "an old epoch with a kept task", w.commitAs("a", first.MemberEpoch, 0), message.OK)
	expect(t, "an old epoch with a revoked task", w.commitAs("a", first.MemberEpoch, 1), message.StaleMemberEpoch)
	expect(t, "an epoch before the task arrived", w.commitAs("b", first.MemberEpoch, 1), message.StaleMemberEpoch)
	expect(t, "a future epoch", w.commitAs("a", a.MemberEpoch+1, 0), message.StaleMemberEpoch)
	expect(t, "a commit from outside", w.commitAs("", -1, 0), message.UnknownMemberID)
	txn := transactional(0, 9)
	txn.CommitOffsets = *commit("a", first.MemberEpoch, 9)
	expect(t, "a zombie's transaction", answer[*message.OffsetsCommitted](w.harness, txn).Code, message.IllegalGeneration)
	fetch := &message.FetchOffsets{Group: "g", Member: "a", MemberEpoch: first.MemberEpoch, All: true}
	expect(t, "a fetch with an old epoch", answer[*message.OffsetsFetched](w.harness, fetch).Code, message.StaleMemberEpoch)
	expect(t, "an old epoch with revoked tasks", message.Code(w.streamsBeat(following(first)).ErrorCode), message.FencedMemberEpoch)
}

func TestAStreamsMemberThatDoesNotRevokeIsRemoved(t *testing.T) {
	w := newWorld(t, undelayed)
	w.setStreamsTopics(1)
	a := w.streamsBeat(streamsJoin("a", "p", wordCount()))
	b := w.streamsBeat(streamsJoin("b", "q", wordCount()))
	w.streamsBeat(following(a))
	w.pass(21 * time.Second)
	expect(t, "the other member's tasks", activeOf(w.streamsBeat(following(b))), "0_0 1_0")
	expect(t, "its heartbeat", message.Code(w.streamsBeat(following(a)).ErrorCode), message.UnknownMemberID)
}

func TestStreamsTopologyChangesOnlyInAnEmptyGroup(t *testing.T) {
	w := newWorld(t, map[string]string{"group.streams.initial.rebalance.delay.ms": "0", "group.streams.max.size": "2"})
	w.setStreamsTopics(1)
	newer, other := wordCount(), wordCount()
	newer.Epoch = 1
	other.Epoch = 1
	other.Subtopologies = other.Subtopologies[:1]
	a := w.streamsBeat(streamsJoin("a", "p", newer))
	expect(t, "another topology", message.Code(w.streamsBeat(streamsJoin("b", "q", other)).ErrorCode), message.InvalidRequest)
	stale := w.streamsBeat(streamsJoin("b", "q", wordCount()))
	expect(t, "an older epoch", activeOf(stale)+statusOf(stale), "[0]")
	expect(t, "a third member", message.Code(w.streamsBeat(streamsJoin("c", "q", newer)).ErrorCode), message.GroupMaxSizeReached)

	w.streamsBeat(&streamsRequest{Group: "g", MemberID: "b", MemberEpoch: -1, ShutdownApplication: true})
	expect(t, "after a request to shut down", statusOf(w.streamsBeat(following(a))), "[4]")
	w.streamsBeat(&streamsRequest{Group: "g", MemberID: "a", MemberEpoch: -1})
	r := w.streamsBeat(streamsJoin("c", "p", other))
	expect(t, "another topology in the empty group", activeOf(r)+statusOf(r), "0_0[]")
}

func TestStreamsGroupsMigrateOffline(t *testing.T) {
	w := newWorld(t, undelayed)
	w.setStreamsTopics(2)
	id := w.gather(1)[0]
	answer[*message.OffsetsCommitted](w.harness, commit(id, 1, 42))
	expect(t, "joining a classic group with a member", message.Code(w.streamsBeat(streamsJoin("a", "p", wordCount())).ErrorCode), message.GroupIDNotFound)
	w.pass(time.Minute)
	invalid := wordCount()
	invalid.Subtopologies = invalid.Subtopologies[1:]
	expect(t, "an invalid topology", message.Code(w.streamsBeat(streamsJoin("a", "p", invalid)).ErrorCode), message.StreamsInvalidTopology)
	expect(t, "the group after it", w.listed(), "classic Empty")

	w.streamsBeat(streamsJoin("a", "p", wordCount()))
	w.failOver()
	expect(t, "the group", fmt.Sprint(w.listed(), w.committed()), "streams Stable42")
	expect(t, "a classic member", answer[*message.GroupJoined](w.harness, join("")).Code, message.InconsistentGroupProtocol)
	w.pass(time.Minute)
	w.gather(1)
	w.failOver()
	expect(t, "the group", fmt.Sprint(w.listed(), w.committed()), "classic Stable42")
}

func TestStreamsOffsetsStayWhileTheyAreUsed(t *testing.T) {
	w := newWorld(t, undelayed)
	w.setStreamsTopics(2)
	r := w.streamsBeat(streamsJoin("a", "p", wordCount()))
	w.commitAs("a", r.MemberEpoch, 1)
	for range 4 * bounds.Retention / time.Minute {
		w.pass(30 * time.Second)
		w.streamsBeat(following(r))
	}
	deletion := &message.DeleteOffsets{Group: "g", Topics: []message.TopicPartitions{{Topic: "t", Partitions: []int32{1}}}}
	expect(t, "deleting the offset", answer[*message.OffsetsDeleted](w.harness, deletion).Codes[0], message.GroupSubscribedToTopic)
	expect(t, "deleting the group", w.deleteGroup(), message.NonEmptyGroup)
	w.pass(bounds.Retention / 2)
	expect(t, "the offset of the empty group", w.committed(), 5)
	w.pass(bounds.Retention)
	w.failOver()
	w.compact()
	expect(t, "groups and records", w.groups.Count()+len(w.log), 0)
}
