package kafka

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
)

// heartbeatAPI serves Heartbeat. It keeps a member of a classic group alive, and the response shows
// the member to rejoin. v3 has static members (KIP-345), v4 is flexible.
var heartbeatAPI = api{key: 12, min: 0, max: 4, handle: decoded(onHeartbeat), schema: "s 4 s s@3+"}

func onHeartbeat(c stage.Context, r *Request, q *kmsg.HeartbeatRequest) {
	if r.respondIfRefused(c, r.checkGroup(c, kmsg.ACLOperationRead, q.Group)) {
		return
	}
	ask := &message.GroupHeartbeat{Group: q.Group, Member: q.MemberID, Instance: stringOrEmpty(q.InstanceID), Generation: q.Generation, Hold: r.conn.holding()}
	sendHeartbeat(c, r, q.Group, q.MemberID, ask, ask.Hold, func(c stage.Context, beat *message.GroupHeartbeatResponse, code message.Code) {
		resp := kmsg.NewPtrHeartbeatResponse()
		resp.ErrorCode = int16(code)
		if code == message.OK {
			resp.ErrorCode = int16(beat.Code)
		}
		r.Respond(c, resp)
	})
}
