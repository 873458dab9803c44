package kafka

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
)

// streamsGroupHeartbeatAPI serves StreamsGroupHeartbeat, by which a thread of Kafka Streams joins
// and stays in its group, reports its topology and its tasks, and receives tasks (KIP-1071, S143).
// The response of v1 has the lag at which a warm-up task has caught up.
var streamsGroupHeartbeatAPI = api{key: 88, min: 0, max: 1, handle: decoded(onStreamsGroupHeartbeat),
	schema: "s s 4 4 s s 4 ?(4 (s [s] [s] (s 4 2 (s s)) [s] (s 4 2 (s s)) ([2] [2] [2]))) (s [4]) (s [4]) (s [4]) s ?(s 2) (s s) (s 4 8) (s 4 8) 1"}

const (
	// streamsTextBytesMax is the length of the longest member id, instance id, process id and host of
	// an endpoint.
	streamsTextBytesMax = 255
	// internalTopicsTimeout is how long a heartbeat waits for the creation of internal topics.
	internalTopicsTimeout = 3 * time.Second
	// createdIntervalMillis is the heartbeat interval after that creation.
	createdIntervalMillis = 100
	// statusMissingInternalTopics is the status whose detail has the cause if it fails.
	statusMissingInternalTopics = 3
)

// checkStreamsEnabled returns UnsupportedVersion if streams groups are off.
func checkStreamsEnabled(r *Request) message.Problem {
	if !slices.Contains(r.Layers().Strings("group.coordinator.rebalance.protocols"), "streams") {
		return message.Problem{Code: message.UnsupportedVersion, Message: "The streams group protocol is not enabled: see group.coordinator.rebalance.protocols."}
	}
	return r.requireFeature(message.StreamsVersionFeature, "A streams group")
}

func onStreamsGroupHeartbeat(c stage.Context, r *Request, q *kmsg.StreamsGroupHeartbeatRequest) {
	refuse := func(c stage.Context, p message.Problem) {
		r.Respond(c, &kmsg.StreamsGroupHeartbeatResponse{ErrorCode: int16(p.Code), ErrorMessage: stringOrNil(p.Message)})
	}
	if p := checkStreamsHeartbeat(c, r, q); p.Code != message.OK {
		refuse(c, p)
		return
	}
	ask := &message.StreamsGroupHeartbeat{Request: q, ClientID: r.ClientID(), Host: r.clientHost()}
	sendHeartbeat(c, r, q.Group, q.MemberID, ask, message.HoldNone, func(c stage.Context, beat *message.StreamsGroupHeartbeatResponse, code message.Code) {
		switch {
		case code != message.OK:
			refuse(c, message.Problem{Code: code})
		case len(beat.Missing) > 0:
			createInternalTopics(c, r, beat)
		default:
			r.Respond(c, &beat.Response)
		}
	})
}

// checkStreamsHeartbeat checks the rights and the form of a heartbeat, in Kafka's order.
func checkStreamsHeartbeat(c stage.Context, r *Request, q *kmsg.StreamsGroupHeartbeatRequest) message.Problem {
	if p := checkStreamsEnabled(r); p.Code != message.OK {
		return p
	}
	if refused := r.checkGroup(c, kmsg.ACLOperationRead, q.Group); refused != message.OK {
		return refusal(refused)
	}
	var topics []string
	for i := 0; q.Topology != nil && i < len(q.Topology.Subtopologies); i++ {
		s := &q.Topology.Subtopologies[i]
		if len(s.SourceTopicRegex) > 0 {
			return message.Problem{Code: message.InvalidRequest, Message: "Regular expressions for source topics are not supported yet."}
		}
		topics = appendTopologyTopics(topics, slices.Concat(s.SourceTopics, s.RepartitionSinkTopics), s.RepartitionSourceTopics, s.StateChangelogTopics)
	}
	for _, name := range topics {
		switch {
		case isInternalTopic(name):
			return message.Problem{Code: message.StreamsInvalidTopology, Message: "Use of Kafka internal topics " + name + " in a Kafka Streams topology is prohibited."}
		case invalidTopicName(name):
			return message.Problem{Code: message.StreamsInvalidTopology, Message: fmt.Sprintf("Topic names %.300s are not valid topic names.", name)}
		}
		if refused := r.checkTopic(c, kmsg.ACLOperationDescribe, name); refused != message.OK {
			return refusal(refused)
		}
	}
	if cause := invalidStreamsHeartbeat(q); cause != "" {
		return message.Problem{Code: message.InvalidRequest, Message: cause}
	}
	return message.Problem{}
}

// appendTopologyTopics appends the names of a subtopology's topics.
func appendTopologyTopics(to, names []string, repartitions, changelogs []kmsg.TopicInfo) []string {
	to = append(to, names...)
	for _, t := range slices.Concat(repartitions, changelogs) {
		to = append(to, t.Topic)
	}
	return to
}

// invalidStreamsHeartbeat returns what is wrong with a heartbeat in Kafka's words; empty if nothing
// is.
func invalidStreamsHeartbeat(q *kmsg.StreamsGroupHeartbeatRequest) string {
	joins := q.MemberEpoch == message.JoinMemberEpoch
	switch {
	case q.InstanceID != nil && *q.InstanceID == "":
		return "InstanceId can't be empty."
	case len(stringOrEmpty(q.InstanceID)) > streamsTextBytesMax:
		return fmt.Sprintf("InstanceId has at most %d bytes.", streamsTextBytesMax)
	case q.InstanceID == nil && q.MemberEpoch == message.StaticLeaveMemberEpoch:
		return "InstanceId can't be null."
	case q.MemberID == "":
		return "MemberId can't be empty."
	case q.Group == "":
		return "GroupId can't be empty."
	case q.RackID != nil && *q.RackID == "":
		return "RackId can't be empty."
	case max(len(q.MemberID), len(stringOrEmpty(q.ProcessID))) > streamsTextBytesMax, q.UserEndpoint != nil && len(q.UserEndpoint.Host) > streamsTextBytesMax:
		return fmt.Sprintf("MemberId, ProcessId and the host of UserEndpoint have at most %d bytes.", streamsTextBytesMax)
	case joins && q.RebalanceTimeoutMillis < 0:
		return "RebalanceTimeoutMs must be provided in first request."
	case joins && (q.ActiveTasks == nil || len(q.ActiveTasks)+len(q.StandbyTasks)+len(q.WarmupTasks) > 0):
		return "ActiveTasks, StandbyTasks and WarmupTasks must be empty when (re-)joining."
	case joins && q.Topology == nil:
		return "Topology must be non-null when (re-)joining."
	case q.MemberEpoch < message.StaticLeaveMemberEpoch:
		return "MemberEpoch is invalid."
	case (q.ActiveTasks == nil) != (q.StandbyTasks == nil), (q.ActiveTasks == nil) != (q.WarmupTasks == nil):
		return "If one task-type is non-null, all must be non-null."
	case !joins && q.Topology != nil:
		return "Topology can only be provided when (re-)joining."
	}
	return ""
}

// createInternalTopics creates a topology's missing topics with the rights and the quota of the
// client, and then responds. After a failure the status has the cause, and the next heartbeat tries
// again.
func createInternalTopics(c stage.Context, r *Request, beat *message.StreamsGroupHeartbeatResponse) {
	resp, ask := &beat.Response, &message.CreateTopics{}
	var failures []string
	fail := func(topic string, p message.Problem) {
		failures = append(failures, fmt.Sprintf("%s (%s)", topic, strings.TrimSuffix(p.Message, ".")))
	}
	for i := range beat.Missing {
		t := &beat.Missing[i]
		p := refusal(r.checkCreateTopic(c, t.Name))
		if p.Code == message.OK {
			p = r.checkStreamSettings(c, t.Name, settingsOf(t))
		}
		if p.Code == message.OK {
			p = r.useMutations(c, int(t.Partitions), true)
		}
		if p.Code == message.OK {
			ask.Topics = append(ask.Topics, *t)
		} else {
			fail(t.Name, p)
		}
	}
	askController(c, r, ask, internalTopicsTimeout, func(c stage.Context, created *message.TopicsCreated, p message.Problem) {
		for i, t := range ask.Topics {
			if i < len(created.Results) {
				p = created.Results[i].Problem
			}
			if p.Code != message.OK {
				r.changeMutations(c, -int(t.Partitions))
			}
			if p.Code != message.OK && p.Code != message.TopicAlreadyExists {
				fail(t.Name, p)
			}
		}
		at := slices.IndexFunc(resp.Status, func(s kmsg.StreamsGroupHeartbeatResponseStatus) bool {
			return s.StatusCode == statusMissingInternalTopics
		})
		if len(failures) == 0 {
			resp.HeartbeatIntervalMillis = min(resp.HeartbeatIntervalMillis, createdIntervalMillis)
		} else if at >= 0 {
			resp.Status[at].StatusDetail += "; Creation failed: " + strings.Join(failures[:min(len(failures), 3)], ", ") + "."
		}
		r.Respond(c, resp)
	})
}
