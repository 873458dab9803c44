package kafka

import (
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
)

// leaveGroupAPI serves LeaveGroup, which removes members from a classic group (S65). v3 removes
// several, also by the names of static members (KIP-345), v4 is flexible, v5 has a reason
// (KIP-800). Below v3 the one member's error is that of the response.
var leaveGroupAPI = api{key: 13, min: 0, max: 5, handle: decoded(onLeaveGroup), schema: "s s@-2 (s s s@5+)@3+"}

func onLeaveGroup(c stage.Context, r *Request, q *kmsg.LeaveGroupRequest) {
	if refused := r.checkGroup(c, kmsg.ACLOperationRead, q.Group); refused != message.OK {
		r.Respond(c, leaveGroupResponse(r, q, nil, refused))
		return
	}
	ask := &message.LeaveGroup{Group: q.Group, Members: []message.LeavingMember{{Member: q.MemberID}}}
	if r.Version >= 3 {
		ask.Members = make([]message.LeavingMember, len(q.Members))
		for i, m := range q.Members {
			ask.Members[i] = message.LeavingMember{Member: m.MemberID, Instance: stringOrEmpty(m.InstanceID)}
			// Kafka's tools and ours give a reason such as "member was removed by an admin".
			if m.MemberID == "" || strings.Contains(stringOrEmpty(m.Reason), "by an admin") {
				ask.ByAdministrator = true
			}
		}
	}
	askGroupCoordinator(c, r, q.Group, ask, coordinatorTimeout, message.CoordinatorNotAvailable, func(c stage.Context, left *message.GroupLeft, code message.Code) {
		if code == message.OK {
			code = left.Code
		}
		if code == message.OK && len(left.Codes) != len(ask.Members) {
			code = message.UnknownServerError
		}
		r.Respond(c, leaveGroupResponse(r, q, left.Codes, code))
	})
}

func leaveGroupResponse(r *Request, q *kmsg.LeaveGroupRequest, codes []message.Code, code message.Code) *kmsg.LeaveGroupResponse {
	resp := kmsg.NewPtrLeaveGroupResponse()
	resp.ErrorCode = int16(code)
	if code != message.OK {
		return resp
	}
	if r.Version < 3 {
		resp.ErrorCode = int16(codes[0])
		return resp
	}
	for i, m := range q.Members {
		resp.Members = append(resp.Members, kmsg.LeaveGroupResponseMember{MemberID: m.MemberID, InstanceID: m.InstanceID, ErrorCode: int16(codes[i])})
	}
	return resp
}
