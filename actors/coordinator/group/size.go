package group

import (
	"github.com/troupe-broker/troupe/actors/coordinator/brain"
	"github.com/troupe-broker/troupe/actors/coordinator/streamsgroup"
	"github.com/troupe-broker/troupe/actors/message"
)

// Estimates of memory, without names and metadata. Members count only within their group.
const (
	groupBytes  = 1024
	topicBytes  = 256
	offsetBytes = 192
	memberBytes = 512
	// indexedTopicBytes is counted once for all groups with offsets in a topic.
	indexedTopicBytes = 256
)

var _ brain.Limited = (*Groups)(nil)

// Bytes is part of brain.Limited.
func (g *Groups) Bytes() int64 { return g.bytes + int64(len(g.offsets.txns.unstable))*offsetBytes }

// grow changes the size of the group's coordinator.
func (o *Group) grow(bytes int) { o.directory.bytes += int64(bytes) }

// hasMembersOf reports whether the members of a classic group take so much memory; 0 is never
// reached. An old client that restarts during a long rebalance leaves a member behind each time.
func (o *Group) hasMembersOf(bytes int64) bool {
	sum := int64(len(o.members)) * memberBytes
	for _, m := range o.members {
		for _, p := range m.protocols {
			sum += int64(len(p.Metadata))
		}
	}
	return bytes > 0 && sum >= bytes
}

// Creates is part of brain.Limited.
func (g *Groups) Creates(request any) (name string, creates bool) {
	switch m := request.(type) {
	case *message.JoinGroup:
		name, creates = m.Group, g.validateJoin(nil, m) == message.OK
	case *message.ConsumerGroupHeartbeat:
		name, creates = m.Group, m.MemberEpoch == message.JoinMemberEpoch
	case *message.ShareGroupHeartbeat:
		name, creates = m.Group, m.MemberEpoch == message.JoinMemberEpoch
	case *message.StreamsGroupHeartbeat:
		name, creates = m.Request.Group, m.Request.MemberEpoch == message.JoinMemberEpoch
	case *message.CommitOffsets:
		name, creates = m.Group, m.Generation < 0
	case *message.CommitTxnOffsets:
		name, creates = m.Group, m.Generation < 0
	case *message.FindShareTopics:
		name, creates = m.Group, m.Purpose.Creates()
	case *message.RegisterShareTopic:
		name, creates = m.Group, true
	}
	return name, creates && g.byName[name] == nil && g.offsets.txns.unstableInGroup[name] == 0
}

// Refusal is part of brain.Limited.
func (g *Groups) Refusal(request any, p message.Problem) any {
	switch request.(type) {
	case *message.JoinGroup:
		return &message.GroupJoined{Code: p.Code, Generation: -1}
	case *message.ConsumerGroupHeartbeat, *message.ShareGroupHeartbeat:
		return &message.ConsumerGroupHeartbeatResponse{Code: p.Code, Message: p.Message}
	case *message.StreamsGroupHeartbeat:
		return streamsgroup.Refusal(p)
	case *message.FindShareTopics:
		return &message.ShareTopicsFound{Problem: p}
	case *message.RegisterShareTopic:
		return &message.ShareTopicRegistered{Problem: p}
	}
	return &message.OffsetsCommitted{Code: p.Code}
}
