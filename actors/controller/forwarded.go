package controller

import (
	"maps"
	"slices"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
)

// forward is a request in flight to another controller.
//
// A leader that freezes keeps its connections, so only the next election shows that it will not
// answer. Members of the quorum then take their requests back and send them to its successor. The
// old leader must not pass its copy on when it thaws: a topic that was deleted, and then created
// again, would be deleted a second time. So it returns such requests to their senders.
type forward struct {
	request
	to message.NodeID
	// isTakenBack is set once its answer is to be ignored.
	isTakenBack bool
}

// isRepeatedBySender reports whether a request is one of those that brokers send again by
// themselves within seconds.
func isRepeatedBySender(msg any) bool {
	switch msg.(type) {
	case *message.RegisterBroker, *message.BrokerHeartbeat, *message.AlterPartition:
		return true
	}
	return false
}

// takeBackForwarded has the requests that went to an earlier leader wait for the present one.
func (k *Controller) takeBackForwarded(leader message.NodeID) {
	if !k.isMember(k.raftID) {
		return
	}
	for _, id := range slices.Sorted(maps.Keys(k.forwarded)) {
		f := k.forwarded[id]
		if f.to != leader && !f.isTakenBack && !isRepeatedBySender(f.msg) {
			k.waitingForLeader = append(k.waitingForLeader, f.request)
			k.forwarded[id] = forward{isTakenBack: true}
		}
	}
}

// mayBeTakenBack reports whether a request was forwarded by a member of the quorum, which learns of
// the next leader by itself.
func (k *Controller) mayBeTakenBack(c stage.Context, r request) bool {
	from := r.caller.Address
	return from.Kind == message.KindController && from.Node != c.Self().Node && !isRepeatedBySender(r.msg) &&
		len(k.membersOf(from.Node)) > 0
}
