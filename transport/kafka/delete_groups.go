package kafka

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
)

// deleteGroupsAPI serves DeleteGroups, which deletes groups without members and their committed
// offsets (KIP-229, S76). v2 is flexible.
var deleteGroupsAPI = api{key: 42, min: 0, max: 2, handle: decoded(onDeleteGroups), schema: "[s]"}

func onDeleteGroups(c stage.Context, r *Request, q *kmsg.DeleteGroupsRequest) {
	resp := kmsg.NewPtrDeleteGroupsResponse()
	resp.Groups = make([]kmsg.DeleteGroupsResponseGroup, len(q.Groups))
	for i, group := range q.Groups {
		resp.Groups[i].Group = group
		r.auditChange(kmsg.ACLOperationDelete, kmsg.ACLResourceTypeGroup, group, "delete the group", &resp.Groups[i].ErrorCode)
	}
	groupFanOut[message.GroupsDeleted]{
		groups:  q.Groups,
		find:    r.authorizedCoordinator(c, kmsg.ACLOperationDelete, r.groupCoordinator),
		request: func(groups []string) any { return &message.DeleteGroups{Groups: groups} },
		timeout: commitTimeout(r),
		count:   func(d *message.GroupsDeleted) int { return len(d.Codes) },
		set:     func(place int, d *message.GroupsDeleted, i int) { resp.Groups[place].ErrorCode = int16(d.Codes[i]) },
		fail:    func(place int, code message.Code) { resp.Groups[place].ErrorCode = int16(code) },
		done:    func(c stage.Context) { r.Respond(c, resp) },
	}.send(c, r)
}
