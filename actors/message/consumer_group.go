package message

import (
	"time"

	"github.com/troupe-broker/troupe/internal/protocol"
)

// Messages between client connections and the coordinators of consumer groups (KIP-848). The
// coordinator assigns partitions, each member has an epoch, and members send nothing but
// heartbeats.

// Member epochs with a meaning: the member joins, leaves, or (a static member) leaves for a while
// and keeps its place.
const (
	JoinMemberEpoch        int32 = 0
	LeaveMemberEpoch       int32 = -1
	StaticLeaveMemberEpoch int32 = -2
)

// ConsumerGroupHeartbeat joins a group, stays in it, or leaves it. Fields that have not changed may
// be left out. ConsumerGroupHeartbeatResponse answers it: at once or, where the heartbeat may be
// held, when something has changed for the member.
type ConsumerGroupHeartbeat struct {
	Origin
	Group, Member    string
	MemberEpoch      int32
	Instance         string        // of a static member; empty: dynamic
	Rack             string        // empty: not given
	RebalanceTimeout time.Duration // the longest time for revoking; negative: not given
	Topics           []string      // subscribed by name; nil: not given
	Pattern          *string       // regular expression of names; nil: not given, empty: removed
	Assignor         string        // preferred by the member; empty: not given
	OwnedPartitions  []PartitionID // that the member still has; nil: not given
	ClientID, Host   string
	Hold             HeartbeatHold
	// Visible reports whether the client may know a topic. nil: it may know all.
	Visible func(topic string) bool
	// Rights is comparable, and differs between two heartbeats if the results of Visible can.
	Rights any
}

// ConsumerGroupHeartbeatResponse answers ConsumerGroupHeartbeat.
type ConsumerGroupHeartbeatResponse struct {
	Code              Code
	Message           string // the reason, where Code is not OK
	Member            string
	MemberEpoch       int32
	HeartbeatInterval time.Duration // time until the next heartbeat
	HasAssignment     bool          // Assignment is set, and may have changed
	Assignment        []PartitionID // by topic id and index
}

// DescribeConsumerGroups asks for full descriptions of consumer groups (KIP-848).
type DescribeConsumerGroups struct {
	Groups   []string
	Progress bool // it asks for their progress too
}

// ConsumerGroupsDescribed answers DescribeConsumerGroups, in the order of the request.
type ConsumerGroupsDescribed struct{ Groups []DescribedConsumerGroup }

// DescribedConsumerGroup is a consumer group (KIP-848). Code is GroupIDNotFound where there is
// none, or where the group is a classic one.
type DescribedConsumerGroup struct {
	Code                        Code
	Message                     string
	Group, State, Assignor      string
	GroupEpoch, AssignmentEpoch int32
	Members                     []DescribedConsumerMember
	Progress                    *protocol.GroupProgress // nil unless it was requested
}

// DescribedConsumerMember is a member with its current and its target assignment.
type DescribedConsumerMember struct {
	Member, Instance, Rack, ClientID, Host string
	MemberEpoch                            int32
	Topics                                 []string
	Pattern                                string
	Assignment, TargetAssignment           []PartitionID // by topic id and index
	Classic                                bool          // it uses the classic protocol
}
