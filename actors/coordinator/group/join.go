package group

import (
	"time"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/internal/protocol"
)

// joinGroup is S53-S59. A new client becomes a member or is given a member id; a known member
// confirms that it takes part in the rebalance.
func (g *Groups) joinGroup(now time.Time, from Caller, m *message.JoinGroup) {
	o := g.byName[m.Group]
	if code := g.validateJoin(o, m); code != message.OK {
		g.replyJoinError(from, m.Member, code)
		return
	}
	o = g.getOrCreate(now, m.Group)
	g.subscribers.markOutdated(o)
	if o.consumerGroup != nil && o.hasMembers() {
		g.joinConsumerGroup(now, o, from, m)
		return
	}
	if o.consumerGroup != nil {
		g.toClassicGroup(now, o)
	}
	if o.delegate != nil { // a streams group without members becomes a classic one, with its offsets
		o.delegate.Remove(g.delegateEnv(now))
		*o = o.emptyCopy(now)
	}
	if m.Member == "" {
		g.joinNew(now, o, from, m)
		return
	}
	g.rejoin(now, o, from, m)
}

// validateJoin returns the error code for a client that may not join.
func (g *Groups) validateJoin(o *Group, m *message.JoinGroup) message.Code {
	switch {
	case m.SessionTimeout < g.settings.SessionMin, m.SessionTimeout > g.settings.SessionMax:
		return message.InvalidSessionTimeout
	case o == nil && m.Member != "":
		return message.UnknownMemberID
	case o == nil && (m.ProtocolType == "" || len(m.Protocols) == 0):
		return message.InconsistentGroupProtocol
	case o == nil:
		return message.OK
	case o.shareGroup() != nil, o.delegate != nil && o.hasMembers():
		return message.InconsistentGroupProtocol
	case o.consumerGroup != nil && o.hasMembers():
		return g.validateClassicJoin(o, m)
	case (o.consumerGroup != nil || o.delegate != nil) && m.Member != "":
		return message.UnknownMemberID
	case !o.supportsProtocols(m.ProtocolType, m.Protocols) && o.staticMember(m.Instance) == nil:
		return message.InconsistentGroupProtocol
	case o.member(m.Member) == nil && o.staticMember(m.Instance) == nil && g.full(o, m.Member):
		return message.GroupMaxSizeReached
	case o.member(m.Member) == nil && o.staticMember(m.Instance) == nil && o.hasMembersOf(g.settings.MembersBytesMax):
		return message.CoordinatorLoadInProgress // clients retry it, and abandoned members expire
	}
	return message.OK
}

// full reports whether the group takes no further member (S66). An issued member id has its place.
func (g *Groups) full(o *Group, id string) bool {
	if _, expected := o.pendingJoins[id]; expected {
		return false
	}
	return len(o.members)+len(o.pendingJoins) >= g.settings.SizeMax
}

func (g *Groups) replyJoinError(to Caller, id string, code message.Code) {
	g.reply(to, &message.GroupJoined{Code: code, Generation: -1, Member: id})
}

func (g *Groups) joinNew(now time.Time, o *Group, from Caller, m *message.JoinGroup) {
	if m.Instance != "" {
		id := g.newMemberID(m.Instance)
		if old := o.staticMember(m.Instance); old != nil {
			g.replaceStaticMember(now, o, old, id, from, m)
			return
		}
		g.addMember(now, o, id, from, m)
		return
	}
	id := g.newMemberID(m.ClientID)
	if !m.RequireMemberID {
		g.addMember(now, o, id, from, m)
		return
	}
	until := now.Add(m.SessionTimeout)
	o.pendingJoins[id] = until
	g.timers.set(timer{at: until, group: o, pendingID: id})
	g.replyJoinError(from, id, message.MemberIDRequired)
}

func (g *Groups) rejoin(now time.Time, o *Group, from Caller, m *message.JoinGroup) {
	if _, expected := o.pendingJoins[m.Member]; expected && m.Instance == "" {
		delete(o.pendingJoins, m.Member)
		g.addMember(now, o, m.Member, from, m)
		return
	}
	is, code := o.findMember(m.Member, m.Instance)
	if code != message.OK {
		g.replyJoinError(from, m.Member, code)
		return
	}
	again := o.state == preparing || o.state == stable && is.id == o.leader || !is.hasProtocols(m.Protocols)
	if !again { // the previous response was lost (S59)
		g.renewSession(now, o, is)
		g.reply(from, o.joinResponse(is, o.state == completing && is.id == o.leader))
		return
	}
	g.failPendingRequests(is, message.UnknownMemberID)
	is.update(from, m)
	g.renewSession(now, o, is)
	g.prepareRebalance(now, o)
}

// addMember adds a new member and starts a rebalance.
func (g *Groups) addMember(now time.Time, o *Group, id string, from Caller, m *message.JoinGroup) {
	is := &member{id: id, instance: m.Instance, isNew: true}
	is.update(from, m)
	if len(o.members) == 0 {
		o.protocolType = m.ProtocolType
	}
	if o.leader == "" || o.member(o.leader) == nil {
		o.leader = id
	}
	o.members = append(o.members, is)
	o.rebalance.memberAdded = true
	g.renewSession(now, o, is)
	g.prepareRebalance(now, o)
}

func (m *member) update(from Caller, j *message.JoinGroup) {
	m.clientID = j.ClientID
	m.host = j.Host
	m.sessionTimeout = j.SessionTimeout
	m.rebalanceTimeout = j.RebalanceTimeout
	m.protocols = j.Protocols
	m.joinCaller = from
	m.supportsSkipAssignment = j.SupportsSkipAssignment
	m.droppedHolds = 0
	if from == 0 {
		m.joinCaller = ^Caller(0) // no reply is expected, but the member has joined
	}
}

// failPendingRequests answers a member's earlier requests with an error code.
func (g *Groups) failPendingRequests(m *member, code message.Code) {
	if m.joinCaller != 0 {
		g.replyJoinError(m.joinCaller, m.id, code)
	}
	if m.syncCaller != 0 {
		g.reply(m.syncCaller, &message.GroupSynced{Code: code})
	}
	m.joinCaller = 0
	m.syncCaller = 0
}

// replaceStaticMember gives the place of a static member to a client that joins with the same group
// instance id and without a member id (S64). The earlier client is fenced. If the assignment would
// not change there is no rebalance.
func (g *Groups) replaceStaticMember(now time.Time, o *Group, old *member, id string, from Caller, m *message.JoinGroup) {
	leads, before := o.leader == old.id, old.id
	g.failPendingRequests(old, message.FencedInstanceID)
	protocols := old.protocols
	old.id = id
	g.markChanged(o)
	if leads {
		o.leader = id
	}
	old.update(from, m)
	g.renewSession(now, o, old)
	same := o.state == stable && o.selectProtocol() == o.protocol && string(metadataOf(protocols, o.protocol)) == string(old.metadata(o.protocol))
	if !same {
		g.prepareRebalance(now, o)
		return
	}
	old.joinCaller = 0
	g.addRecord(o.metadataRecord())
	answer := o.joinResponse(old, leads && old.supportsSkipAssignment)
	answer.SkipAssignment = leads && old.supportsSkipAssignment
	if leads && !old.supportsSkipAssignment {
		answer.Leader = before // as leader it would assign again, and no member waits for that
	}
	g.reply(from, answer)
}

// joinResponse describes the generation to a member. Only the leader receives the list of members.
func (o *Group) joinResponse(m *member, leads bool) *message.GroupJoined {
	a := &message.GroupJoined{Generation: o.generation, ProtocolType: o.protocolType, Protocol: o.protocol, Leader: o.leader, Member: m.id}
	if leads {
		for _, one := range o.members {
			a.Members = append(a.Members, message.JoinedMember{ID: one.id, Instance: one.instance, Metadata: one.metadata(o.protocol)})
		}
	}
	return a
}

// newMemberID cuts a prefix with which the ID would not fit into the group's record.
func (g *Groups) newMemberID(prefix string) string {
	suffix := "-" + g.env.NewUUID().String()
	return prefix[:min(len(prefix), protocol.StringBytesMax-len(suffix))] + suffix
}
