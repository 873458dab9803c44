package kafka

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
)

// consumerGroupHeartbeatAPI serves ConsumerGroupHeartbeat. A client joins and stays in a group
// whose partitions the broker assigns, reports the partitions that it owns, and receives its
// assignment (KIP-848, S77-S81). From v1 on the client makes its member id itself, and may
// subscribe to a pattern (KIP-1082).
var consumerGroupHeartbeatAPI = api{key: 68, min: 0, max: 1, handle: decoded(onConsumerGroupHeartbeat), schema: "s s 4 s s 4 [s] s@1+ s (16 [4])"}

func onConsumerGroupHeartbeat(c stage.Context, r *Request, q *kmsg.ConsumerGroupHeartbeatRequest) {
	p := validateConsumerHeartbeat(r, q)
	if p.Code == message.OK {
		p.Code = authorizeConsumerHeartbeat(c, r, q)
	}
	if p.Code != message.OK {
		refused := &message.ConsumerGroupHeartbeatResponse{Code: p.Code, Message: p.Message}
		r.Respond(c, consumerHeartbeatResponse(r.Image, refused))
		return
	}
	ask := &message.ConsumerGroupHeartbeat{Group: q.Group, Member: q.MemberID, MemberEpoch: q.MemberEpoch, Instance: stringOrEmpty(q.InstanceID), Rack: stringOrEmpty(q.RackID),
		RebalanceTimeout: millis(q.RebalanceTimeoutMillis), Topics: q.SubscribedTopicNames, Pattern: q.SubscribedTopicRegex, Assignor: stringOrEmpty(q.ServerAssignor),
		OwnedPartitions: ownedPartitions(r.Image, q), ClientID: r.ClientID(), Host: r.clientHost(),
		Hold: r.conn.holding(), Visible: r.visibleTopics(), Rights: r.viewer().version()}
	sendHeartbeat(c, r, q.Group, q.MemberID, ask, ask.Hold, func(c stage.Context, beat *message.ConsumerGroupHeartbeatResponse, code message.Code) {
		if code != message.OK {
			beat = &message.ConsumerGroupHeartbeatResponse{Code: code}
		}
		r.Respond(c, consumerHeartbeatResponse(r.conn.latestImage(c, r.Image), beat))
	})
}

// authorizeConsumerHeartbeat returns an error if the client may not use the group, or may not see a
// topic that it subscribes to.
func authorizeConsumerHeartbeat(c stage.Context, r *Request, q *kmsg.ConsumerGroupHeartbeatRequest) message.Code {
	refused := r.checkGroup(c, kmsg.ACLOperationRead, q.Group)
	for i := 0; refused == message.OK && i < len(q.SubscribedTopicNames); i++ {
		refused = r.checkTopic(c, kmsg.ACLOperationDescribe, q.SubscribedTopicNames[i])
	}
	return refused
}

// ownedPartitions returns the partitions that a member reports to own, nil if it reports nothing.
func ownedPartitions(img *image.Image, q *kmsg.ConsumerGroupHeartbeatRequest) []message.PartitionID {
	if q.Topics == nil {
		return nil
	}
	owned := []message.PartitionID{}
	for _, t := range q.Topics {
		id := storedID(img, t.TopicID)
		for _, p := range t.Partitions {
			owned = append(owned, message.PartitionID{Topic: id, Index: p})
		}
	}
	return owned
}

// validateConsumerHeartbeat checks a heartbeat as Kafka does, and with Kafka's messages.
func validateConsumerHeartbeat(r *Request, q *kmsg.ConsumerGroupHeartbeatRequest) message.Problem {
	invalid := func(text string) message.Problem { return message.Problem{Code: message.InvalidRequest, Message: text} }
	blank := func(s *string) bool { return s != nil && *s == "" }
	long := func(s *string) bool { return s != nil && len(*s) > idBytesMax }
	size := 0
	for _, name := range q.SubscribedTopicNames {
		size += len(name) + 2
	}
	switch joins := q.MemberEpoch == message.JoinMemberEpoch; {
	case !consumerProtocolEnabled(r):
		return message.Problem{Code: message.UnsupportedVersion, Message: "The consumer group protocol is not enabled: see group.coordinator.rebalance.protocols and the feature group.version."}
	case q.MemberID == "" && (r.Version >= 1 || !joins):
		return invalid("MemberId can't be empty.")
	case q.Group == "":
		return invalid("GroupId can't be empty.")
	case blank(q.InstanceID):
		return invalid("InstanceId can't be empty.")
	case blank(q.RackID):
		return invalid("RackId can't be empty.")
	case long(&q.MemberID), long(q.InstanceID), long(q.RackID), long(q.SubscribedTopicRegex), long(q.ServerAssignor):
		return invalid("A text is longer than 32767 bytes.")
	case size > groupRecordBytesMax(r)/2:
		return invalid("SubscribedTopicNames are more than a group can keep: see max.message.bytes of " + groupTopic + ".")
	case joins && q.RebalanceTimeoutMillis < 0:
		return invalid("RebalanceTimeoutMs must be provided in first request.")
	case joins && (q.Topics == nil || len(q.Topics) > 0):
		return invalid("TopicPartitions must be empty when (re-)joining.")
	case joins && q.SubscribedTopicNames == nil && q.SubscribedTopicRegex == nil:
		return invalid("Either SubscribedTopicNames or SubscribedTopicRegex must be non-null when (re-)joining.")
	case q.MemberEpoch == message.StaticLeaveMemberEpoch && q.InstanceID == nil:
		return invalid("InstanceId can't be null.")
	case q.MemberEpoch < message.StaticLeaveMemberEpoch:
		return invalid("MemberEpoch is invalid.")
	}
	return message.Problem{}
}

// consumerProtocolEnabled reports whether KIP-848 groups are enabled.
func consumerProtocolEnabled(r *Request) bool {
	return r.Image.Feature("group.version") >= 1 && slices.Contains(r.Layers().Strings("group.coordinator.rebalance.protocols"), "consumer")
}

// consumerHeartbeatResponse needs an image that is as new as the coordinator's.
func consumerHeartbeatResponse(img *image.Image, beat *message.ConsumerGroupHeartbeatResponse,
) *kmsg.ConsumerGroupHeartbeatResponse {
	resp := kmsg.NewPtrConsumerGroupHeartbeatResponse()
	resp.ErrorMessage = stringOrNil(beat.Message)
	resp.ErrorCode = int16(beat.Code)
	resp.MemberEpoch = beat.MemberEpoch
	if beat.Code != message.OK {
		return resp
	}
	resp.HeartbeatIntervalMillis = int32(beat.HeartbeatInterval.Milliseconds())
	resp.MemberID = &beat.Member
	if beat.HasAssignment {
		resp.Assignment = &kmsg.ConsumerGroupHeartbeatResponseAssignment{}
		for topic, partitions := range byTopic(beat.Assignment) {
			resp.Assignment.Topics = append(resp.Assignment.Topics, kmsg.ConsumerGroupHeartbeatResponseAssignmentTopic{
				TopicID: img.PublicID(topic), Partitions: partitions})
		}
	}
	return resp
}

// byTopic yields topics with the indexes of their partitions. In the list a topic's partitions are
// adjacent.
func byTopic(all []message.PartitionID) func(yield func(message.TopicID, []int32) bool) {
	return func(yield func(message.TopicID, []int32) bool) {
		for len(all) > 0 {
			topic, partitions := all[0].Topic, []int32(nil)
			for len(all) > 0 && all[0].Topic == topic {
				partitions, all = append(partitions, all[0].Index), all[1:]
			}
			if !yield(topic, partitions) {
				return
			}
		}
	}
}
