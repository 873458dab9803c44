package group

import (
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors/coordinator/membership"
	"github.com/troupe-broker/troupe/actors/message"
)

// Group is a group with its offsets: a classic one, one by KIP-848, or one with a delegate. A group
// without members and offsets need not be kept, unless it is a share group.
type Group struct {
	name  string
	state state
	// stateSince is when the state last changed.
	stateSince time.Time
	// generation rises with every rebalance of a classic group.
	generation int32
	// protocolType is empty if no member has ever joined.
	protocolType string
	// protocol is supported by all members. It is selected with the generation.
	protocol string
	// leader is the id of the member that assigns partitions.
	leader string
	// members are in the order in which they joined.
	members []*member
	// pendingJoins are member ids that were issued and not used yet, with their deadlines
	// (KIP-394).
	pendingJoins map[string]time.Time
	rebalance    rebalance
	// offsets are the committed offsets by topic and partition.
	offsets map[string]map[int32]offset
	// assigned are the topics of the classic members' assignment. assignedCheck is the index of the
	// metadata with which they were last compared.
	assigned      []assignedTopic
	assignedCheck int64
	// earliestTenure is the last tenure in which a member began at the earliest offset.
	earliestTenure int32
	// consumerGroup is nil for a classic group. Otherwise there are no classic members.
	consumerGroup *consumerGroup
	// delegate has the members of a share group or a streams group. It is nil for other types.
	delegate membership.Group
	// delegateTimerAt is when a timer will wake the delegate; zero: none is set.
	delegateTimerAt time.Time
	holds           heldHeartbeats
	// rebalances are the times of the newest rebalances, the oldest first.
	rebalances []time.Time
	// presences are the newest periods with members, the oldest first.
	presences []presence
	// directory has the group, and counts and indexes its offsets.
	directory *directory
}

// emptyCopy returns a group of the same name without members, to change the type of the group.
// Offsets, held heartbeats and presences stay.
func (o *Group) emptyCopy(now time.Time) Group {
	return Group{name: o.name, stateSince: now, pendingJoins: map[string]time.Time{}, offsets: o.offsets,
		holds: o.holds, presences: o.presences, directory: o.directory}
}

type state uint8

const (
	empty state = iota
	preparing
	completing
	stable
)

var stateNames = [...]string{"Empty", "PreparingRebalance", "CompletingRebalance", "Stable"}

// String is the name on the wire (S68).
func (s state) String() string { return stateNames[s] }

// rebalance is the state of a rebalance under way.
type rebalance struct {
	// due is the deadline for members to join (preparing) or to request their assignment
	// (completing); zero: none.
	due time.Time
	// initial is true if the group was empty. The rebalance then waits for further members.
	initial bool
	// delayLeft is by how much the initial delay may still be extended.
	delayLeft time.Duration
	// memberAdded is true if a member has joined since the last extension.
	memberAdded bool
}

// member is a member of a classic group.
type member struct {
	id, instance                     string
	clientID, host                   string
	sessionTimeout, rebalanceTimeout time.Duration
	protocols                        []message.GroupProtocol
	assignment                       []byte
	// joinCaller and syncCaller wait for a reply to their JoinGroup or SyncGroup; 0: none.
	joinCaller, syncCaller Caller
	// supportsSkipAssignment is true if the member, as leader, accepts that the assignment stays
	// (KIP-814).
	supportsSkipAssignment bool
	// isNew is true until the member is part of a generation.
	isNew bool
	// synced is true if the member has requested its assignment in this generation.
	synced bool
	// syncedAt is when it last did so.
	syncedAt time.Time
	// longestSilence is the longest time that has passed before one of its heartbeats.
	longestSilence time.Duration
	// droppedHolds counts how often the connection was lost while a heartbeat was held.
	droppedHolds uint8
	// deadline is the end of the session.
	deadline time.Time
	// timerSet is true while a timer will check the deadline, at timerAt.
	timerSet bool
	timerAt  time.Time
}

// newMemberTimeout limits how long a new member may wait for its first generation, whatever its
// session timeout is (KAFKA-7641).
const newMemberTimeout = 5 * time.Minute

func (o *Group) setState(s state, now time.Time) {
	if o.state != s {
		o.state = s
		o.stateSince = now
	}
}

func (o *Group) member(id string) *member {
	if i := o.memberIndex(id); i >= 0 {
		return o.members[i]
	}
	return nil
}

func (o *Group) memberIndex(id string) int {
	return slices.IndexFunc(o.members, func(m *member) bool { return m.id == id })
}

// staticMember returns the member with a group instance id; nil if there is none.
func (o *Group) staticMember(instance string) *member {
	for _, m := range o.members {
		if instance != "" && m.instance == instance {
			return m
		}
	}
	return nil
}

// findMember returns the member that a request names, or the error code if it is not one (KIP-345).
func (o *Group) findMember(id, instance string) (*member, message.Code) {
	if instance != "" {
		m := o.staticMember(instance)
		switch {
		case m == nil:
			return nil, message.UnknownMemberID
		case m.id != id:
			return nil, message.FencedInstanceID
		}
		return m, message.OK
	}
	if m := o.member(id); m != nil {
		return m, message.OK
	}
	return nil, message.UnknownMemberID
}

// maxRebalanceTimeout is the longest rebalance timeout of all members.
func (o *Group) maxRebalanceTimeout() (d time.Duration) {
	for _, m := range o.members {
		d = max(d, m.rebalanceTimeout)
	}
	return d
}

// allJoined reports whether all known members have joined.
func (o *Group) allJoined() bool {
	return len(o.pendingJoins) == 0 && !slices.ContainsFunc(o.members, func(m *member) bool { return m.joinCaller == 0 })
}

// supportsProtocols reports whether a client with these protocols can become a member.
func (o *Group) supportsProtocols(protocolType string, protocols []message.GroupProtocol) bool {
	if len(o.members) == 0 {
		return protocolType != "" && len(protocols) > 0
	}
	return o.protocolType == protocolType && slices.ContainsFunc(protocols, func(p message.GroupProtocol) bool { return o.allSupport(p.Name, nil) })
}

// allSupport reports whether all members but one support a protocol.
func (o *Group) allSupport(name string, but *member) bool {
	return !slices.ContainsFunc(o.members, func(m *member) bool { return m != but && !m.supports(name) })
}

func (m *member) supports(name string) bool {
	return slices.ContainsFunc(m.protocols, func(p message.GroupProtocol) bool { return p.Name == name })
}

// metadata is what a member has sent with a protocol.
func (m *member) metadata(name string) []byte { return metadataOf(m.protocols, name) }

func metadataOf(protocols []message.GroupProtocol, name string) []byte {
	for _, p := range protocols {
		if p.Name == name {
			return p.Metadata
		}
	}
	return nil
}

// hasProtocols reports whether a member's protocols and their metadata are unchanged.
func (m *member) hasProtocols(protocols []message.GroupProtocol) bool {
	return slices.EqualFunc(m.protocols, protocols, func(a, b message.GroupProtocol) bool {
		return a.Name == b.Name && string(a.Metadata) == string(b.Metadata)
	})
}

// selectProtocol returns the protocol that most members prefer among those that all support (S58).
// Of several the first in the leader's order is selected.
func (o *Group) selectProtocol() string {
	votes := map[string]int{}
	for _, m := range o.members {
		for _, p := range m.protocols {
			if o.allSupport(p.Name, m) {
				votes[p.Name]++
				break
			}
		}
	}
	best := ""
	first := o.members[0]
	if l := o.member(o.leader); l != nil {
		first = l
	}
	for _, p := range first.protocols {
		if votes[p.Name] > votes[best] {
			best = p.Name
		}
	}
	return best
}

// removable reports whether the group has nothing that must be kept.
func (o *Group) removable() bool {
	return !o.hasMembers() && len(o.offsets) == 0 && o.shareGroup() == nil
}

// hasMembers reports whether the group has members or has issued member ids.
func (o *Group) hasMembers() bool {
	return len(o.members)+len(o.pendingJoins) > 0 || o.consumerGroup != nil && len(o.consumerGroup.members) > 0 ||
		o.delegate != nil && o.delegate.Size() > 0
}

// hasMetadataRecord reports whether the log holds more of the group than offsets.
func (o *Group) hasMetadataRecord() bool {
	return o.generation > 0 || o.consumerGroup != nil || o.delegate != nil
}

// hasMemberEpochs reports whether members commit and fetch offsets with their member epochs.
func (o *Group) hasMemberEpochs() bool { return o.consumerGroup != nil || o.streamsGroup() != nil }
