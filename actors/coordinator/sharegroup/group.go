// Package sharegroup keeps the members of one share group (KIP-932), and the topics in which it has
// state. That state is with the leaders of the partitions (actors/share).
//
// Several members read one partition, and the leader's locks keep them apart. So no member has to
// release a partition before another one gets it. A member's assignment is a function of the
// members and the topics (assign.go). It is computed at the member's first heartbeat in a new group
// epoch.
package sharegroup

import (
	"slices"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/actors/coordinator/membership"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
)

// Type is the type and the protocol type of share groups in ListGroups.
const Type = "share"

// waitingInterval is the heartbeat interval of a member that waits for a topic to be created.
// franz-go accepts no shorter one.
const waitingInterval = time.Second

// Group is a share group.
type Group struct {
	name string
	// epoch rises when the members, their subscriptions or the subscribed topics change.
	epoch int32
	// changedAt is when the epoch began. Without members, that is when the last one left.
	changedAt time.Time
	// topicsHash is the hash of the subscribed topics for which the epoch began.
	topicsHash int64
	// members are sorted by id.
	members []*member
	// stateTopics may have state of the group. No other topic has any.
	stateTopics []stateTopic
	// awaited have no state yet, and may not exist (young.go). The oldest is first.
	awaited []stateTopic
	// deletion identifies a period in which the group is not used, and state is deleted; zero: none.
	deletion message.TopicID
	// deletionEnd is when the last request of that period has ended at the latest.
	deletionEnd time.Time
	// visitAt is the time of the next visit to the leaders; zero while there are no stateTopics.
	visitAt time.Time
	// youngHash is the hash of the topics with young partitions. earlyPauses are the pauses after
	// the remaining visits for its last change.
	youngHash   int64
	earlyPauses []time.Duration
	announced   announcement
}

type member struct {
	id string
	subscription
	// subscribed is false only during a replay, while the log has shown nothing but the assignment.
	subscribed bool
	// epoch is the group epoch of assigned. previousEpoch is the one that the member had reported
	// before, which it reports again if a response was lost.
	epoch, previousEpoch int32
	assigned             []message.PartitionID
	// deadline is the end of the session.
	deadline time.Time
}

// subscription is what a member has requested.
type subscription struct {
	rack, clientID, host string
	// topics are in ascending order.
	topics []string
}

var _ membership.Group = (*Group)(nil)

// New returns a group of which the log has no record yet.
func New(name string) *Group { return &Group{name: name} }

// Type implements membership.Group.
func (g *Group) Type() string { return Type }

// State implements membership.Group.
func (g *Group) State() string {
	if len(g.members) == 0 {
		return "Empty"
	}
	return "Stable"
}

// Size implements membership.Group.
func (g *Group) Size() int { return len(g.members) }

func (g *Group) settings(e membership.Env) setting.Membership {
	return e.Layers.ShareMembership(e.Image.Config(message.ResourceGroup, g.name))
}

func (g *Group) memberIndex(id string) (int, bool) {
	return slices.BinarySearchFunc(g.members, id, func(m *member, id string) int { return strings.Compare(m.id, id) })
}

func (g *Group) member(id string) *member {
	if i, found := g.memberIndex(id); found {
		return g.members[i]
	}
	return nil
}

func (g *Group) getOrAdd(id string) *member {
	i, found := g.memberIndex(id)
	if !found {
		g.members = slices.Insert(g.members, i, &member{id: id})
	}
	return g.members[i]
}

// Heartbeat lets a member join, stay or leave.
func (g *Group) Heartbeat(e membership.Env, q *message.ShareGroupHeartbeat) *message.ConsumerGroupHeartbeatResponse {
	settings := g.settings(e)
	if p := g.checkHeartbeat(e, q, settings.SizeMax); p.Code != message.OK {
		return &message.ConsumerGroupHeartbeatResponse{Code: p.Code, Message: p.Message}
	}
	if q.MemberEpoch == message.LeaveMemberEpoch {
		g.removeMembers(e, func(m *member) bool { return m.id == q.Member })
		return &message.ConsumerGroupHeartbeatResponse{Member: q.Member, MemberEpoch: q.MemberEpoch}
	}
	g.deletion = message.TopicID{}
	m := g.getOrAdd(q.Member)
	m.deadline = e.Now.Add(settings.Session)
	g.subscribe(e, m, q)
	g.await(e, q.Readable)
	// A member that names its topics has joined, or has had an error.
	sends := q.Topics != nil || q.MemberEpoch != m.epoch
	if m.epoch != g.epoch {
		next := g.assignment(e, m)
		sends = sends || !slices.Equal(next, m.assigned) || e.Image.HasRenamedTopic(next)
		m.assigned = next
		m.previousEpoch = q.MemberEpoch
		m.epoch = g.epoch
		g.writeAssignment(e, m)
	}
	answer := &message.ConsumerGroupHeartbeatResponse{Member: m.id, MemberEpoch: m.epoch, HeartbeatInterval: settings.Heartbeat}
	if sends {
		answer.HasAssignment = true
		answer.Assignment = m.assigned
	}
	if slices.ContainsFunc(m.topics, func(name string) bool { return e.Image.Topic(name) == nil }) {
		answer.HeartbeatInterval = min(settings.Heartbeat, waitingInterval)
	}
	return answer
}

func (g *Group) checkHeartbeat(e membership.Env, q *message.ShareGroupHeartbeat, sizeMax int) message.Problem {
	m, joins := g.member(q.Member), q.MemberEpoch == message.JoinMemberEpoch
	var next subscription
	switch {
	case m == nil && !joins:
		return membership.UnknownMember(g.name, q.Member)
	case m == nil && len(g.members) >= sizeMax:
		return membership.Refuse(message.GroupMaxSizeReached, "The share group has reached its maximum capacity of %d members.", sizeMax)
	case q.MemberEpoch == message.LeaveMemberEpoch:
		return message.Problem{}
	case m == nil:
	case !joins && q.MemberEpoch != m.epoch && q.MemberEpoch != m.previousEpoch:
		return membership.Refuse(message.FencedMemberEpoch, "The share group member has another member epoch (%d) than the one known by the "+
			"group coordinator (%d). The member must abandon all its partitions and rejoin.", q.MemberEpoch, m.epoch)
	default:
		next = m.subscription
	}
	next = next.with(q)
	if !e.Fits(membership.MemberKey(subscriptionKey, g.name, q.Member), next.encode()) {
		return membership.Refuse(message.InvalidRequest, "SubscribedTopicNames are more than a group can keep: see message.max.bytes.")
	}
	return message.Problem{}
}

// with returns the subscription after a heartbeat.
func (s subscription) with(q *message.ShareGroupHeartbeat) subscription {
	s.clientID = q.ClientID
	s.host = q.Host
	if q.Rack != "" {
		s.rack = q.Rack
	}
	if q.Topics != nil {
		s.topics = slices.Compact(slices.Sorted(slices.Values(q.Topics)))
	}
	return s
}

// subscribe stores what a heartbeat changes. Other topics begin a new epoch.
func (g *Group) subscribe(e membership.Env, m *member, q *message.ShareGroupHeartbeat) {
	was := m.subscription
	m.subscription = was.with(q)
	bumps := !m.subscribed || !slices.Equal(was.topics, m.topics)
	m.subscribed = true
	if bumps {
		g.bumpEpoch(e)
	}
	if bumps || was.rack != m.rack || was.clientID != m.clientID || was.host != m.host {
		e.Write(membership.MemberKey(subscriptionKey, g.name, m.id), m.encode())
	}
}

// bumpEpoch begins a new epoch. Its record precedes those of the change, so that no member keeps an
// outdated assignment if only the first records of a request are written.
func (g *Group) bumpEpoch(e membership.Env) {
	g.epoch++
	g.changedAt = e.Now
	g.topicsHash = g.hashTopics(e)
	g.writeEpoch(e)
}

func (g *Group) hashTopics(e membership.Env) int64 {
	return membership.HashTopics(g.subscribedTopics(), e.Topic)
}

// subscribedTopics returns the topics of all members, ascending.
func (g *Group) subscribedTopics() []string {
	var names []string
	for i, m := range g.members {
		if i == 0 || !slices.Equal(m.topics, g.members[i-1].topics) {
			names = append(names, m.topics...)
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

func (g *Group) removeMembers(e membership.Env, isGone func(*member) bool) {
	var gone []string
	for _, m := range g.members {
		if isGone(m) {
			gone = append(gone, m.id)
		}
	}
	if len(gone) == 0 {
		return
	}
	g.members = slices.DeleteFunc(g.members, isGone)
	g.bumpEpoch(e)
	for _, id := range gone {
		e.Write(membership.MemberKey(assignmentKey, g.name, id), nil)
		e.Write(membership.MemberKey(subscriptionKey, g.name, id), nil)
	}
	g.forgetAbandoned(e)
}

// Due implements membership.Group.
func (g *Group) Due() time.Time {
	due := membership.Earliest(g.visitAt, g.announced.checkAt)
	for _, m := range g.members {
		due = membership.Earliest(due, m.deadline)
	}
	return due
}

// Expire removes the members whose sessions are over, and visits the leaders if that is due.
func (g *Group) Expire(e membership.Env) {
	g.removeMembers(e, func(m *member) bool { return !m.deadline.After(e.Now) })
	if !g.visitAt.IsZero() && !g.visitAt.After(e.Now) {
		g.visitLeaders(e)
	}
}

// Loaded implements membership.Group.
func (g *Group) Loaded(e membership.Env) {
	g.removeMembers(e, func(m *member) bool { return !m.subscribed })
	deadline := e.Now.Add(g.settings(e).Session)
	for _, m := range g.members {
		m.deadline = deadline
	}
	if g.changedAt.IsZero() { // an earlier release has written the epoch
		g.changedAt = e.Now
		g.writeEpoch(e)
	}
	g.planVisit(e)
	g.TopicsChanged(e)
}

// TopicsChanged implements membership.Group.
func (g *Group) TopicsChanged(e membership.Env) {
	if len(g.members) > 0 && g.hashTopics(e) != g.topicsHash {
		g.bumpEpoch(e)
	}
	g.followTopics(e)
	g.planEarlyVisits(e)
}

// FollowedTopics implements membership.Group.
func (g *Group) FollowedTopics() []string {
	names := g.subscribedTopics()
	for _, t := range slices.Concat(g.stateTopics, g.awaited) {
		names = append(names, t.name)
	}
	return names
}

// Describe returns the group with its members.
func (g *Group) Describe() message.DescribedConsumerGroup {
	d := message.DescribedConsumerGroup{Group: g.name, State: g.State(), Assignor: assignorName, GroupEpoch: g.epoch, AssignmentEpoch: g.epoch}
	for _, m := range g.members {
		d.Members = append(d.Members, message.DescribedConsumerMember{Member: m.id, Rack: m.rack, ClientID: m.clientID, Host: m.host,
			MemberEpoch: m.epoch, Topics: m.topics, Assignment: m.assigned})
	}
	return d
}
