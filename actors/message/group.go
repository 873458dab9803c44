package message

import (
	"time"
	"unicode/utf16"

	"github.com/troupe-broker/troupe/internal/protocol"
)

// Messages between client connections and the coordinators of groups. A coordinator runs where its
// partition of __consumer_offsets is led, and clients find it by FindCoordinator, so that most of
// these messages stay on one node (wire_tags.go lists the others). Every request may also be
// answered by *CoordinatorInactive.

// OffsetsTopic is the internal topic that stores groups and their offsets.
const OffsetsTopic = "__consumer_offsets"

// CoordinatorInactive answers any request to a coordinator that is not active. Code is
// CoordinatorLoadInProgress, NotCoordinator, or CoordinatorNotAvailable where the coordinator's log
// cannot be written.
type CoordinatorInactive struct{ Code Code }

// CoordinatorIndex is the partition of an internal topic whose leader coordinates a group or a
// transactional id. It uses Java's String.hashCode, as every client tool does. partitions is the
// topic's number of partitions, at least 1.
func CoordinatorIndex(key string, partitions int) int32 {
	var h int32
	for _, unit := range utf16.Encode([]rune(key)) {
		h = 31*h + int32(unit)
	}
	return (h & 0x7fffffff) % int32(partitions)
}

// JoinGroup asks to join a group or to stay in it (KIP-62, KIP-345, KIP-394). GroupJoined answers
// it once the members have joined.
type JoinGroup struct {
	Origin
	Group, Member    string // Member is empty for a new member
	Instance         string // of a static member; empty: dynamic (KIP-345)
	ProtocolType     string
	Protocols        []GroupProtocol // in order of preference
	SessionTimeout   time.Duration
	RebalanceTimeout time.Duration // how long a rebalance waits for this member
	ClientID, Host   string
	// RequireMemberID (v4): a new member gets an id, and has to join again with it (KIP-394).
	RequireMemberID bool
	// SupportsSkipAssignment (v9): the leader can be asked not to assign again (KIP-814).
	SupportsSkipAssignment bool
}

// GroupProtocol is an assignment strategy that a member supports, and the member's metadata for it.
type GroupProtocol struct {
	Name     string
	Metadata []byte
}

// GroupJoined answers JoinGroup. Only the leader gets Members.
type GroupJoined struct {
	Code                   Code
	Generation             int32 // -1 on error
	ProtocolType, Protocol string
	Leader, Member         string
	SkipAssignment         bool
	Members                []JoinedMember
}

// JoinedMember is one member as the group's leader sees it.
type JoinedMember struct {
	ID, Instance string
	Metadata     []byte
}

// SyncGroup asks for a member's assignment. The leader's request carries everybody's.
type SyncGroup struct {
	Group, Member, Instance string
	Generation              int32
	ProtocolType, Protocol  *string // v5; nil: not given
	Assignments             []GroupAssignment
}

// GroupAssignment is what the leader assigns to a member.
type GroupAssignment struct {
	Member     string
	Assignment []byte
}

// GroupSynced answers SyncGroup.
type GroupSynced struct {
	Code                   Code
	ProtocolType, Protocol string
	Assignment             []byte
}

// GroupHeartbeat keeps a member's session alive. GroupHeartbeatResponse answers it: at once or,
// where the heartbeat may be held, when something has changed for the member.
type GroupHeartbeat struct {
	Group, Member, Instance string
	Generation              int32
	Hold                    HeartbeatHold
}

// HeartbeatHold sets whether a coordinator may hold a heartbeat until something has changed for the
// member, and how the client times its heartbeats.
type HeartbeatHold uint8

// How heartbeats may be held.
const (
	HoldNone         HeartbeatHold = iota // it is answered at once
	HoldAllowed                           // the client counts the interval from its last request
	HoldFromResponse                      // the client counts the interval from the last response
	HoldBriefly                           // as HoldAllowed, but the client waits for 1 s at most
)

// ReleaseHeartbeat has a member's heartbeat answered if it is held. The client has sent another
// request on its connection, where responses are in order, or the connection is closed
// (Disconnected). It has no answer itself.
type ReleaseHeartbeat struct {
	Group, Member string
	Disconnected  bool
}

// GroupHeartbeatResponse answers GroupHeartbeat.
type GroupHeartbeatResponse struct{ Code Code }

// LeaveGroup removes members from a group.
type LeaveGroup struct {
	Group   string
	Members []LeavingMember
	// ByAdministrator is set if the members do not leave by themselves.
	ByAdministrator bool
}

// LeavingMember identifies a member that leaves by its id, its instance, or both.
type LeavingMember struct{ Member, Instance string }

// GroupLeft answers LeaveGroup. Codes are those of the members, in order; nil if Code is not OK.
type GroupLeft struct {
	Code  Code
	Codes []Code
}

// CommitOffsets commits offsets of partitions that exist: the client's connection has checked that.
// Generation -1 without a member is a commit from outside of the group's membership (S70).
type CommitOffsets struct {
	Origin
	Group, Member, Instance string
	Generation              int32
	// AtLeastV9: a missing group is GroupIDNotFound (S71), and Generation may be a member epoch
	// (S82).
	AtLeastV9 bool
	// Retention (v2-4) is how long these offsets are kept, whatever else holds; 0: as all others.
	Retention time.Duration
	Offsets   []CommittedOffset
	// Expected has, for each offset, the one that it may replace, or -1 for none. An offset that would
	// replace another gets StaleMemberEpoch. nil: any is replaced. It does not cross between nodes.
	Expected []int64
}

// CommittedOffset is one partition's committed offset.
type CommittedOffset struct {
	Topic       string
	TopicID     TopicID
	Partition   int32
	Offset      int64
	LeaderEpoch int32 // -1: unknown
	Metadata    string
}

// OffsetsCommitted answers CommitOffsets. Codes are those of the offsets, in order. If Code is not
// OK, it applies to all of them, and Codes is nil.
type OffsetsCommitted struct {
	Code  Code
	Codes []Code
}

// FetchOffsets asks for a group's committed offsets. It never fails for a group that does not exist
// (S73).
type FetchOffsets struct {
	Group string
	// Member (v9) is set for a group whose members have epochs (KIP-848); empty: not given.
	Member      string
	MemberEpoch int32 // -1: not given
	Topics      []TopicPartitions
	All         bool // every committed offset; Topics is empty
	// RequireStable: an offset in an open transaction is answered with UnstableOffsetCommit
	// (KIP-447).
	RequireStable bool
	// OnlyCopies answers with -1 for the offsets that no mirror has committed. It does not cross
	// between nodes.
	OnlyCopies bool
	// Client has sent the request, and may be a member. It does not cross between nodes either.
	Client ClientKey
}

// TopicPartitions lists partitions of one topic.
type TopicPartitions struct {
	Topic      string
	Partitions []int32
}

// OffsetsFetched answers FetchOffsets: in the order of the request or, with All, by topic and
// partition.
type OffsetsFetched struct {
	Code   Code
	Topics []FetchedTopic
}

// FetchedTopic lists a topic's committed offsets.
type FetchedTopic struct {
	Topic   string
	Offsets []FetchedOffset
}

// FetchedOffset is one partition's committed offset. Offset and LeaderEpoch are -1 if there is
// none.
type FetchedOffset struct {
	Partition   int32
	Offset      int64
	LeaderEpoch int32
	Metadata    string
	Code        Code
}

// DeleteOffsets deletes a group's committed offsets (KIP-496).
type DeleteOffsets struct {
	Group  string
	Topics []TopicPartitions
}

// OffsetsDeleted answers DeleteOffsets. Codes are those of the partitions, in the order of the
// request; nil if Code is not OK.
type OffsetsDeleted struct {
	Code  Code
	Codes []Code
}

// DeleteGroups deletes groups without members.
type DeleteGroups struct{ Groups []string }

// GroupsDeleted answers DeleteGroups with a code for each group. It is OperationNotAttempted for a
// share group whose state has to be deleted first (see FindShareTopics).
type GroupsDeleted struct{ Codes []Code }

// ListGroups asks for the groups of one coordinator. An empty list matches all. Names of states and
// types are compared without regard to case (KIP-518, KIP-848).
type ListGroups struct{ States, Types []string }

// GroupsListed answers ListGroups, by name.
type GroupsListed struct {
	Code   Code
	Groups []ListedGroup
}

// ListedGroup is one group in a list.
type ListedGroup struct {
	Group, ProtocolType, State, Type string
}

// DescribeGroups asks for full descriptions of classic groups.
type DescribeGroups struct {
	Groups   []string
	Progress bool // it asks for their progress too
}

// GroupsDescribed answers DescribeGroups, in the order of the request.
type GroupsDescribed struct{ Groups []DescribedGroup }

// DescribedGroup is a classic group. Without one, Code is GroupIDNotFound and State is Dead.
type DescribedGroup struct {
	Code                   Code
	Group, State           string
	ProtocolType, Protocol string
	Members                []DescribedMember
	Progress               *protocol.GroupProgress // nil unless it was requested
}

// DescribedMember is a member of a classic group.
type DescribedMember struct {
	Member, Instance, ClientID, Host string
	Metadata, Assignment             []byte
}

// TopicsChanged reports to a coordinator which topics were deleted, whose offsets and the like it
// has to delete too, and which are new or have more partitions. A topic that was deleted and
// created again is in both lists. Created are the new ones among Grown.
type TopicsChanged struct{ Deleted, Grown, Created []string }

// CommitTxnOffsets commits offsets as a part of a producer's transaction: they are not visible
// before the transaction is committed (KIP-98, KIP-447). OffsetsCommitted answers it. A commit
// without a member comes from outside of the group's membership.
type CommitTxnOffsets struct {
	CommitOffsets
	TransactionalID string
	ProducerID      int64
	ProducerEpoch   int16 // of the producer
	// TxnVersion is the transaction.version that the producer uses. In version 2 the coordinator
	// adds the offsets' partition to the transaction itself (KIP-890).
	TxnVersion int16
	// Abortable (v4): the client understands the code for a transaction that can only be aborted.
	Abortable bool
}
