package kafka

import (
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/broker/access"
	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
)

// shareGroupHeartbeatAPI serves ShareGroupHeartbeat, by which a client joins and stays in a share
// group, and receives its partitions (KIP-932, S87). v0 was a preview that no broker serves.
var shareGroupHeartbeatAPI = api{key: 76, min: 1, max: 1, handle: decoded(onShareGroupHeartbeat), schema: "s s 4 s [s]"}

// shareGroupDescribeAPI serves ShareGroupDescribe, which describes share groups with their members.
var shareGroupDescribeAPI = api{key: 77, min: 1, max: 1, handle: decoded(onShareGroupDescribe), schema: "[s] 1"}

// requireFeature returns UnsupportedVersion unless a feature is enabled. what begins the message.
func (r *Request) requireFeature(feature, what string) message.Problem {
	if r.Image.Feature(feature) < 1 {
		return message.Problem{Code: message.UnsupportedVersion, Message: fmt.Sprintf("%s needs the feature %s, which is disabled.", what, feature)}
	}
	return message.Problem{}
}

// checkShareGroup returns an error if share groups are off, or if the client may not do something
// to one.
func (r *Request) checkShareGroup(c stage.Context, op kmsg.ACLOperation, group string) message.Problem {
	if p := r.requireFeature(message.ShareVersionFeature, "A share group"); p.Code != message.OK {
		return p
	}
	if refused := r.checkGroup(c, op, group); refused != message.OK {
		return refusal(refused)
	}
	if group == "" || len(group) > message.ShareGroupBytesMax {
		return message.Problem{Code: message.InvalidGroupID, Message: fmt.Sprintf("The id of a share group must have 1 to %d bytes.", message.ShareGroupBytesMax)}
	}
	return message.Problem{}
}

func onShareGroupHeartbeat(c stage.Context, r *Request, q *kmsg.ShareGroupHeartbeatRequest) {
	if p := checkShareHeartbeat(c, r, q); p.Code != message.OK {
		refused := &message.ConsumerGroupHeartbeatResponse{Code: p.Code, Message: p.Message}
		r.Respond(c, shareHeartbeatResponse(r.Image, refused))
		return
	}
	ask := &message.ShareGroupHeartbeat{Group: q.GroupID, Member: q.MemberID, MemberEpoch: q.MemberEpoch, Rack: stringOrEmpty(q.RackID),
		Topics: q.SubscribedTopicNames, ClientID: r.ClientID(), Host: r.clientHost()}
	for _, name := range ask.Topics {
		if r.may(access.Action{Operation: kmsg.ACLOperationRead, Type: kmsg.ACLResourceTypeTopic, Name: name}) {
			ask.Readable = append(ask.Readable, name)
		}
	}
	sendHeartbeat(c, r, q.GroupID, q.MemberID, ask, message.HoldNone, func(c stage.Context, beat *message.ConsumerGroupHeartbeatResponse, code message.Code) {
		beat.Code = firstError(code, beat.Code)
		r.Respond(c, shareHeartbeatResponse(r.conn.latestImage(c, r.Image), beat))
	})
}

// checkShareHeartbeat checks the rights and the form of a heartbeat, with Kafka's messages.
func checkShareHeartbeat(c stage.Context, r *Request, q *kmsg.ShareGroupHeartbeatRequest) message.Problem {
	switch p := r.checkShareGroup(c, kmsg.ACLOperationRead, q.GroupID); {
	case p.Code == message.InvalidGroupID:
		return invalidShareRequest(p.Message)
	case p.Code != message.OK:
		return p
	case q.MemberID == "" || len(q.MemberID) > shareMemberBytesMax:
		return invalidShareRequest(fmt.Sprintf("The id of a member must have 1 to %d bytes.", shareMemberBytesMax))
	case q.RackID != nil && *q.RackID == "":
		return invalidShareRequest("RackId can't be empty.")
	case q.MemberEpoch == message.JoinMemberEpoch && len(q.SubscribedTopicNames) == 0:
		return invalidShareRequest("SubscribedTopicNames must be set in first request.")
	case q.MemberEpoch < message.LeaveMemberEpoch:
		return invalidShareRequest("MemberEpoch is invalid.")
	case len(q.SubscribedTopicNames) > message.ShareTopicsMax:
		return invalidShareRequest(fmt.Sprintf("A member of a share group subscribes to at most %d topics.", message.ShareTopicsMax))
	}
	for _, name := range q.SubscribedTopicNames {
		if refused := r.checkTopic(c, kmsg.ACLOperationDescribe, name); refused != message.OK {
			return refusal(refused)
		}
	}
	return message.Problem{}
}

func shareHeartbeatResponse(img *image.Image, beat *message.ConsumerGroupHeartbeatResponse,
) *kmsg.ShareGroupHeartbeatResponse {
	resp := kmsg.NewPtrShareGroupHeartbeatResponse()
	resp.ErrorCode = int16(beat.Code)
	resp.ErrorMessage = stringOrNil(beat.Message)
	resp.MemberID = stringOrNil(beat.Member)
	resp.MemberEpoch = beat.MemberEpoch
	resp.HeartbeatIntervalMillis = int32(beat.HeartbeatInterval.Milliseconds())
	if beat.HasAssignment {
		resp.Assignment = &kmsg.ShareGroupHeartbeatResponseAssignment{}
		for topic, partitions := range byTopic(beat.Assignment) {
			resp.Assignment.TopicPartitions = append(resp.Assignment.TopicPartitions,
				kmsg.ShareGroupHeartbeatResponseAssignmentTopicPartition{
					TopicID: img.PublicID(topic), Partitions: partitions})
		}
	}
	return resp
}

func onShareGroupDescribe(c stage.Context, r *Request, q *kmsg.ShareGroupDescribeRequest) {
	resp := kmsg.NewPtrShareGroupDescribeResponse()
	resp.Groups = make([]kmsg.ShareGroupDescribeResponseGroup, len(q.GroupIDs))
	off := r.requireFeature(message.ShareVersionFeature, "A share group")
	groupFanOut[message.ConsumerGroupsDescribed]{
		groups: q.GroupIDs,
		find: func(group string) (message.Address, message.Code) {
			if p := r.checkShareGroup(c, kmsg.ACLOperationDescribe, group); p.Code != message.OK {
				return message.Address{}, p.Code
			}
			return r.groupCoordinator(group)
		},
		request: func(groups []string) any { return &message.DescribeShareGroups{Groups: groups} },
		timeout: coordinatorTimeout,
		count:   func(d *message.ConsumerGroupsDescribed) int { return len(d.Groups) },
		set: func(place int, d *message.ConsumerGroupsDescribed, i int) {
			resp.Groups[place] = describedShareGroup(r, q, &d.Groups[i])
		},
		fail: func(place int, code message.Code) {
			resp.Groups[place] = shareGroupError(q.GroupIDs[place], code, off.Message)
		},
		done: func(c stage.Context) { r.Respond(c, resp) },
	}.send(c, r)
}

func shareGroupError(group string, code message.Code, text string) kmsg.ShareGroupDescribeResponseGroup {
	out := kmsg.NewShareGroupDescribeResponseGroup()
	out.GroupID = group
	out.ErrorCode = int16(code)
	out.ErrorMessage = stringOrNil(text)
	return out
}

// describedShareGroup describes a group, unless a member subscribes to a topic that the client may
// not see.
func describedShareGroup(r *Request, q *kmsg.ShareGroupDescribeRequest, d *message.DescribedConsumerGroup) kmsg.ShareGroupDescribeResponseGroup {
	out := shareGroupError(d.Group, d.Code, d.Message)
	out.GroupState = d.State
	out.GroupEpoch = d.GroupEpoch
	out.AssignmentEpoch = d.AssignmentEpoch
	out.Assignor = d.Assignor
	if q.IncludeAuthorizedOperations && d.Code == message.OK {
		out.AuthorizedOperations = r.authorizedOperations(kmsg.ACLResourceTypeGroup, d.Group)
	}
	for _, m := range d.Members {
		if slices.ContainsFunc(m.Topics, r.hidesTopic) {
			return shareGroupError(d.Group, message.TopicAuthorizationFailed, hiddenTopicsText)
		}
		one := kmsg.ShareGroupDescribeResponseGroupMember{MemberID: m.Member, RackID: stringOrNil(m.Rack), MemberEpoch: m.MemberEpoch,
			ClientID: m.ClientID, ClientHost: m.Host, SubscribedTopicNames: m.Topics}
		for _, t := range assignmentOf(r, m.Assignment).TopicPartitions {
			one.Assignment.TopicPartitions = append(one.Assignment.TopicPartitions, kmsg.ShareGroupDescribeResponseGroupMemberAssignmentTopicPartition(t))
		}
		out.Members = append(out.Members, one)
	}
	return out
}

// hidesTopic reports whether the client may not describe a topic.
func (r *Request) hidesTopic(name string) bool { return !r.maySee(kmsg.ACLResourceTypeTopic, name) }
