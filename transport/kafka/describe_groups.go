package kafka

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/internal/protocol"
)

// describeGroupsAPI serves DescribeGroups, which describes classic groups with their members (S68).
// v3 has authorized operations (KIP-430), v4 the names of static members (KIP-345), v5 is flexible.
// v6 has a code for a missing group (KIP-1043); in older versions such a group is Dead.
var describeGroupsAPI = api{key: 15, min: 0, max: 6, handle: decoded(onDescribeGroups), schema: "[s] 1@3+"}

func onDescribeGroups(c stage.Context, r *Request, q *kmsg.DescribeGroupsRequest) {
	resp := kmsg.NewPtrDescribeGroupsResponse()
	resp.Groups = make([]kmsg.DescribeGroupsResponseGroup, len(q.Groups))
	_, progress := protocol.Field(&q.UnknownTags, protocol.ProgressTag)
	groupFanOut[message.GroupsDescribed]{
		groups:  q.Groups,
		find:    r.authorizedCoordinator(c, kmsg.ACLOperationDescribe, r.groupCoordinator),
		request: func(groups []string) any { return &message.DescribeGroups{Groups: groups, Progress: progress} },
		timeout: coordinatorTimeout,
		count:   func(d *message.GroupsDescribed) int { return len(d.Groups) },
		set: func(place int, d *message.GroupsDescribed, i int) {
			resp.Groups[place] = describedGroup(r, q, &d.Groups[i])
		},
		fail: func(place int, code message.Code) { resp.Groups[place] = classicGroupError(q.Groups[place], code) },
		done: func(c stage.Context) { r.Respond(c, resp) },
	}.send(c, r)
}

func classicGroupError(group string, code message.Code) kmsg.DescribeGroupsResponseGroup {
	out := kmsg.NewDescribeGroupsResponseGroup()
	out.Group = group
	out.ErrorCode = int16(code)
	return out
}

func describedGroup(r *Request, q *kmsg.DescribeGroupsRequest, d *message.DescribedGroup) kmsg.DescribeGroupsResponseGroup {
	out := classicGroupError(d.Group, d.Code)
	out.State = d.State
	out.ProtocolType = d.ProtocolType
	out.Protocol = d.Protocol
	if d.Code == message.GroupIDNotFound {
		out.ErrorMessage = stringOrNil("Group " + d.Group + " not found.")
		if r.Version < 6 {
			out.ErrorCode = int16(message.OK)
		}
	}
	if q.IncludeAuthorizedOperations && out.ErrorCode == int16(message.OK) {
		out.AuthorizedOperations = r.authorizedOperations(kmsg.ACLResourceTypeGroup, d.Group)
	}
	r.setProgress(&out.UnknownTags, d.Progress)
	for _, m := range d.Members {
		out.Members = append(out.Members, kmsg.DescribeGroupsResponseGroupMember{MemberID: m.Member, InstanceID: stringOrNil(m.Instance), ClientID: m.ClientID, ClientHost: m.Host,
			ProtocolMetadata: m.Metadata, MemberAssignment: m.Assignment})
	}
	return out
}
