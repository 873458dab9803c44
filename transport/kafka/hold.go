package kafka

import (
	"strings"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
)

// A coordinator may hold a heartbeat until there is news for its member. Responses are in order
// (S5). So the coordinator has to answer as soon as the client sends another request on the same
// connection, and it drops the heartbeat when the connection ends.

// heldHeartbeat is a heartbeat that a coordinator may hold.
type heldHeartbeat struct {
	coordinator message.Address // the zero address: there is no heartbeat
	group       string
	member      string
	released    bool // the coordinator was asked to answer now
}

// holdingBySoftware has the clients whose heartbeats may be held, by their software name (KIP-511).
// They are known to have nothing else wait for the response. Some others, like KafkaJS, do nothing
// until they have it, so their heartbeats are answered at once. franz-go counts the time to its
// next heartbeat from the response to the last one, the others from when they sent it.
//
// Java's consumer drops its coordinator when a response takes longer than request.timeout.ms, which
// the broker does not know. The others wait for longer than the session timeout.
var holdingBySoftware = map[string]message.HeartbeatHold{"apache-kafka-java": message.HoldBriefly, "kgo": message.HoldFromResponse, "kafka-python": message.HoldAllowed}

// isLibrdkafka reports whether a client software is librdkafka, which has many names in other
// languages.
func isLibrdkafka(software string) bool {
	return strings.Contains(software, "rdkafka") || strings.HasPrefix(software, "confluent-kafka")
}

// holdingFor returns how heartbeats of a client software may be held.
func holdingFor(software string) message.HeartbeatHold {
	if isLibrdkafka(software) {
		return message.HoldAllowed
	}
	return holdingBySoftware[software]
}

// holding returns how a heartbeat that starts now may be held.
func (k *connection) holding() message.HeartbeatHold {
	if k.started < len(k.queue) { // another request waits behind it
		return message.HoldNone
	}
	return holdingFor(k.software)
}

// setHeldHeartbeat records a heartbeat that was sent to a coordinator which may hold it.
func (k *connection) setHeldHeartbeat(at message.Address, group, member string) {
	k.heldHeartbeat = heldHeartbeat{coordinator: at, group: group, member: member}
}

// clearHeldHeartbeat forgets a heartbeat that is answered.
func (k *connection) clearHeldHeartbeat() { k.heldHeartbeat = heldHeartbeat{} }

// releaseHeldHeartbeat asks the coordinator to answer a held heartbeat, because another request has
// arrived.
func (k *connection) releaseHeldHeartbeat(c stage.Context) {
	if h := &k.heldHeartbeat; !h.coordinator.IsZero() && !h.released {
		h.released = true
		c.Send(h.coordinator, &message.ReleaseHeartbeat{Group: h.group, Member: h.member})
	}
}

// dropHeldHeartbeat notifies the coordinator that the connection has ended.
func (k *connection) dropHeldHeartbeat(c stage.Context) {
	if h := k.heldHeartbeat; !h.coordinator.IsZero() {
		c.Send(h.coordinator, &message.ReleaseHeartbeat{Group: h.group, Member: h.member, Disconnected: true})
	}
	k.clearHeldHeartbeat()
}

// sendHeartbeat sends a heartbeat to the coordinator of a group, which may hold it.
func sendHeartbeat[A any](c stage.Context, r *Request, group, member string, ask any, how message.HeartbeatHold, then func(c stage.Context, answer *A, code message.Code)) {
	if at, code := r.namedGroupCoordinator(group); code == message.OK && how != message.HoldNone {
		r.releaseFrame()
		r.conn.setHeldHeartbeat(at, group, member)
	}
	askGroupCoordinator(c, r, group, ask, coordinatorTimeout, message.CoordinatorNotAvailable, func(c stage.Context, answer *A, code message.Code) {
		r.conn.clearHeldHeartbeat()
		then(c, answer, code)
	})
}
