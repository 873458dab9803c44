package streamsgroup

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/coordinator/membership"
	"github.com/troupe-broker/troupe/actors/message"
)

// A static member has an instance id. When it closes, it is away: it runs no task, and keeps its
// target until its session ends. The next member with that instance id takes its place, and the
// other members notice nothing.

func (m *member) isAway() bool { return m.epoch == message.StaticLeaveMemberEpoch }

// holderOf returns the member with the instance id of a request; nil if there is none.
func (g *Group) holderOf(q *kmsg.StreamsGroupHeartbeatRequest) *member {
	if q.InstanceID == nil {
		return nil
	}
	if i := slices.IndexFunc(g.members, func(m *member) bool { return m.instance == *q.InstanceID }); i >= 0 {
		return g.members[i]
	}
	return nil
}

// checkInstance refuses a request whose instance id belongs to another member, unless that is away
// and the request joins.
func (g *Group) checkInstance(e membership.Env, q *kmsg.StreamsGroupHeartbeatRequest) message.Problem {
	holder, joins := g.holderOf(q), q.MemberEpoch == message.JoinMemberEpoch
	switch {
	case q.InstanceID == nil, holder != nil && holder.id == q.MemberID:
	case holder == nil && joins:
	case holder == nil:
		return membership.Refuse(message.UnknownMemberID, "Instance id %s is unknown.", *q.InstanceID)
	case !joins:
		return membership.Refuse(message.FencedInstanceID,
			"Static member %s with instance id %s was fenced by member %s.", q.MemberID, holder.instance, holder.id)
	case !holder.isAway():
		return membership.Refuse(message.UnreleasedInstanceID, "Static member %s with instance id %s cannot join the "+
			"group because the instance id is owned by %s member.", q.MemberID, holder.instance, holder.id)
	case g.member(q.MemberID) != nil:
		return membership.Refuse(message.InvalidRequest, "Member %s is in the group without the instance id %s.",
			q.MemberID, holder.instance)
	}
	return message.Problem{}
}

// leaveForNow makes a static member away. Both of its epochs change, so a late heartbeat is fenced.
func (g *Group) leaveForNow(e membership.Env, m *member) {
	*m = member{id: m.id, profile: m.profile, hasProfile: true, target: m.target,
		epoch: message.StaticLeaveMemberEpoch, previousEpoch: message.StaticLeaveMemberEpoch,
		deadline: e.Now.Add(g.settings(e).Session)}
	g.writeAssignment(e, m)
	g.endpointsEpoch++
	g.forgetStoppedApplication()
}

// replace gives the target of a member that is away to one that joins.
//
// The new target is written first and the new profile last. If the coordinator fails in between,
// the next one finds a member without a profile, removes it, and computes a target. In another
// order it could find neither member, and their tasks would not run until the next rebalance.
func (g *Group) replace(e membership.Env, away *member, q *kmsg.StreamsGroupHeartbeatRequest) {
	if q.ProcessID == nil || *q.ProcessID != away.process || q.Topology.Epoch != away.topologyEpoch {
		g.bumpEpoch(e)
	}
	m := g.getOrAdd(q.MemberID)
	m.target = away.target
	g.writeTarget(e, m)
	g.removeMemberRecords(e, away)
	g.members = slices.DeleteFunc(g.members, func(other *member) bool { return other == away })
}
