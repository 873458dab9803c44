package jetstream

import (
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
)

// roomRequest is the listener's open AwaitRoom. Until it is answered, the listener pauses the
// publishers that give no reply subject.
type roomRequest struct {
	// caller is zero if there is none.
	caller stage.Caller
	// position is the end of the queue when the request arrived.
	position int64
}

// awaitRoom takes the listener's request. It replaces an earlier one, which has timed out.
func (s *Stream) awaitRoom(c stage.Context) {
	s.room = roomRequest{c.Caller(), s.publisher.QueueEnd()}
}

// confirmRoom answers the listener's request once the publisher has room.
func (s *Stream) confirmRoom(c stage.Context) {
	if s.room.caller.IsZero() {
		return
	}
	if s.publisher.HasRoom(s.room.position, nodeQueues(c, s.carried.queued)) {
		c.Answer(s.room.caller, &message.AwaitRoom{})
		s.room = roomRequest{}
	}
}
