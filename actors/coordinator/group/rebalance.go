package group

import (
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors/message"
)

// prepareRebalance starts a rebalance, or completes the one under way if all members have joined.
func (g *Groups) prepareRebalance(now time.Time, o *Group) {
	if o.state != preparing {
		for _, m := range o.members {
			if m.syncCaller != 0 {
				g.reply(m.syncCaller, &message.GroupSynced{Code: message.RebalanceInProgress})
				m.syncCaller = 0
			}
		}
		wait := o.maxRebalanceTimeout()
		o.rebalance = rebalance{memberAdded: true}
		if o.state == empty {
			o.rebalance.initial = true
			o.rebalance.memberAdded = false
			delay := g.settings.InitialDelay
			o.rebalance.delayLeft = max(wait-delay, 0)
			wait = delay
		}
		o.setState(preparing, now)
		g.markChanged(o)
		g.setRebalanceTimer(o, now.Add(wait))
	}
	g.tryCompleteJoin(now, o)
}

// tryCompleteJoin completes the join phase if all members have joined.
func (g *Groups) tryCompleteJoin(now time.Time, o *Group) {
	if o.state == preparing && o.allJoined() && (!o.rebalance.initial || !now.Before(o.rebalance.due) || len(o.members) == 0) {
		g.completeJoin(now, o)
	}
}

// rebalanceDue ends the time to join, or to request an assignment. The initial delay is extended
// while further members join (KIP-134).
func (g *Groups) rebalanceDue(now time.Time, o *Group) {
	r := &o.rebalance
	switch {
	case o.state != preparing:
		g.removeUnsynced(now, o)
		return
	case r.initial && r.memberAdded && r.delayLeft > 0:
		more := min(g.settings.InitialDelay, r.delayLeft)
		r.delayLeft -= more
		r.memberAdded = false
		g.setRebalanceTimer(o, now.Add(more))
		return
	}
	g.completeJoin(now, o)
}

// completeJoin begins a generation with the members that have joined. Static members keep their
// place until their session ends (S57).
func (g *Groups) completeJoin(now time.Time, o *Group) {
	clear(o.pendingJoins)
	o.members = slices.DeleteFunc(o.members, func(m *member) bool { return m.joinCaller == 0 && m.instance == "" })
	if here := slices.IndexFunc(o.members, func(m *member) bool { return m.joinCaller != 0 }); here < 0 && len(o.members) > 0 {
		// only static members are left, and none has joined
		g.setRebalanceTimer(o, now.Add(o.maxRebalanceTimeout()))
		return
	} else if l := o.member(o.leader); here >= 0 && (l == nil || l.joinCaller == 0) {
		o.leader = o.members[here].id
	}
	o.rebalance = rebalance{}
	o.generation++
	o.noteRebalance(now)
	g.markChanged(o)
	if len(o.members) == 0 {
		g.becomeEmpty(now, o)
		return
	}
	o.protocol = o.selectProtocol()
	o.setState(completing, now)
	for _, m := range o.members {
		m.isNew = false
		m.synced = false
		if m.joinCaller != 0 {
			g.reply(m.joinCaller, o.joinResponse(m, m.id == o.leader))
			m.joinCaller = 0
		}
		g.renewSession(now, o, m)
	}
	g.setRebalanceTimer(o, now.Add(o.maxRebalanceTimeout()))
}

// becomeEmpty makes a group without members Empty. Its offsets stay.
func (g *Groups) becomeEmpty(now time.Time, o *Group) {
	o.setState(empty, now)
	o.leader = ""
	o.protocol = ""
	o.assigned = nil
	g.subscribers.markOutdated(o)
	g.addRecord(o.metadataRecord())
}

// syncGroup distributes assignments (S60). The leader's assignment is written before any member
// receives it.
func (g *Groups) syncGroup(now time.Time, from Caller, m *message.SyncGroup) {
	o := g.byName[m.Group]
	g.fenceOutdated(now, o)
	if o != nil && o.consumerGroup != nil {
		g.reply(from, g.syncConsumerGroup(now, o, m))
		return
	}
	is, code := g.validateSync(o, m)
	if code != message.OK {
		g.reply(from, &message.GroupSynced{Code: code})
		return
	}
	g.renewSession(now, o, is)
	is.synced = true
	is.syncedAt = now
	if !slices.ContainsFunc(o.members, func(m *member) bool { return !m.synced }) {
		o.rebalance = rebalance{}
	}
	if o.state == stable {
		g.reply(from, o.syncResponse(is))
		return
	}
	if is.syncCaller != 0 {
		g.reply(is.syncCaller, &message.GroupSynced{Code: message.UnknownMemberID})
	}
	is.syncCaller = from
	if from == 0 {
		is.syncCaller = ^Caller(0)
	}
	if is.id == o.leader {
		g.storeAssignment(now, o, m.Assignments)
	}
}

func (g *Groups) validateSync(o *Group, m *message.SyncGroup) (*member, message.Code) {
	if o == nil {
		return nil, message.UnknownMemberID
	}
	is, code := o.findMember(m.Member, m.Instance)
	differs := func(sent *string, current string) bool { return sent != nil && *sent != current }
	switch {
	case code != message.OK:
	case m.Generation != o.generation:
		code = message.IllegalGeneration
	case differs(m.ProtocolType, o.protocolType), differs(m.Protocol, o.protocol) && o.state != preparing:
		code = message.InconsistentGroupProtocol
	case o.state == empty:
		code = message.UnknownMemberID
	case o.state == preparing:
		code = message.RebalanceInProgress
	}
	return is, code
}

// storeAssignment completes a rebalance. A member without an assignment from the leader gets an
// empty one.
func (g *Groups) storeAssignment(now time.Time, o *Group, assignments []message.GroupAssignment) {
	for _, m := range o.members {
		m.assignment = []byte{}
		for _, a := range assignments {
			if a.Member == m.id {
				m.assignment = a.Assignment
			}
		}
	}
	r := o.metadataRecord()
	if r.Size() > g.settings.BatchBytesMax {
		g.rejectAssignment(now, o)
		return
	}
	o.setState(stable, now)
	g.addRecord(r)
	g.noteAssignedTopics(o)
	g.startRecent(now, o)
	for _, m := range o.members {
		if m.syncCaller != 0 {
			g.reply(m.syncCaller, o.syncResponse(m))
			m.syncCaller = 0
			g.renewSession(now, o, m)
		}
	}
}

// rejectAssignment refuses an assignment that is too large for a record, and starts another
// rebalance so that no member waits for it.
func (g *Groups) rejectAssignment(now time.Time, o *Group) {
	for _, m := range o.members {
		m.assignment = nil
		if m.syncCaller != 0 {
			g.reply(m.syncCaller, &message.GroupSynced{Code: message.UnknownServerError})
			m.syncCaller = 0
		}
	}
	g.prepareRebalance(now, o)
}

func (o *Group) syncResponse(m *member) *message.GroupSynced {
	return &message.GroupSynced{ProtocolType: o.protocolType, Protocol: o.protocol, Assignment: m.assignment}
}
