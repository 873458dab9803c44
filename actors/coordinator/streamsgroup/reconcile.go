package streamsgroup

import (
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors/coordinator/membership"
	"github.com/troupe-broker/troupe/actors/message"
)

// A member's progress towards its target. The log holds these numbers, which are Kafka's.
const (
	memberStable     int8 = iota + 1
	memberUnrevoked       // it must first revoke tasks
	memberUnreleased      // it waits for tasks of its target
)

func (m *member) state() int8 {
	switch {
	case !m.revoking.isEmpty():
		return memberUnrevoked
	case !m.assigned.equal(m.target):
		return memberUnreleased
	}
	return memberStable
}

// reconcile moves a member one step towards its target. owned are the tasks that its heartbeat
// reports; nil if it has none, which proves nothing: the member may be starting a task just now.
func (g *Group) reconcile(now time.Time, m *member, owned *assignment) {
	mayOwn := func(a assignment) bool { return !a.isEmpty() && (owned == nil || owned.overlaps(a)) }
	if mayOwn(m.revoking) || m.epoch == g.targetEpoch && m.state() == memberStable {
		return
	}
	// A copy that is to become active stays up to date until then.
	surplus := m.assigned.minus(m.target).withoutCopiesOf(m.target.active)
	m.assigned = m.assigned.minus(surplus)
	m.revoking = assignment{}
	if mayOwn(surplus) {
		m.revoking = surplus
	} else {
		gained := g.released(m, m.target.minus(m.assigned))
		m.assigned = m.assigned.withoutCopiesOf(gained.active).plus(gained)
		m.epoch = g.targetEpoch
	}
	m.setRevocationDeadline(now)
	since := map[task]int32{}
	for _, t := range slices.Concat(m.assigned.active, m.revoking.active) {
		since[t] = m.epoch
		if earlier, had := m.since[t]; had {
			since[t] = earlier
		}
	}
	m.since = since
}

func (m *member) setRevocationDeadline(now time.Time) {
	m.revocationDeadline = time.Time{}
	if !m.revoking.isEmpty() {
		m.revocationDeadline = now.Add(time.Duration(m.rebalanceMillis) * time.Millisecond)
	}
}

// released returns those of the wanted tasks that a member can have now: no other member runs them,
// and no other member of its process has them in any role.
func (g *Group) released(m *member, wanted assignment) assignment {
	for _, other := range g.members {
		if other == m {
			continue
		}
		for _, held := range [...]assignment{other.assigned, other.revoking} {
			wanted.active = wanted.active.minus(held.active)
			if other.process == m.process {
				wanted = wanted.without(held.active).without(held.standby).without(held.warmup)
			}
		}
	}
	return wanted
}

// Reads reports whether members may be reading a topic.
func (g *Group) Reads(topic string) bool {
	return len(g.members) > 0 && g.topology.readBy[topic] != nil
}

// CheckCommit returns an error unless offsets may be committed. With an older member epoch, a
// member may commit for active tasks that it has had since then: no other member has run them
// meanwhile.
func (g *Group) CheckCommit(q *message.CommitOffsets) message.Code {
	m := g.member(q.Member)
	switch {
	case q.Generation < 0 && len(g.members) == 0:
		return message.OK
	case m == nil, m.isAway():
		return message.UnknownMemberID
	case !q.AtLeastV9:
		return message.UnsupportedVersion
	case q.Generation == m.epoch:
		return message.OK
	case q.Generation > m.epoch:
		return message.StaleMemberEpoch
	}
	for _, o := range q.Offsets {
		hasHad := func(subtopology string) bool {
			since, has := m.since[task{subtopology, o.Partition}]
			return has && since <= q.Generation
		}
		if !slices.ContainsFunc(g.topology.readBy[o.Topic], hasHad) {
			return message.StaleMemberEpoch
		}
	}
	return message.OK
}

// CheckFetch returns an error unless a member that asks for offsets is in its current epoch.
func (g *Group) CheckFetch(q *message.FetchOffsets) message.Code {
	switch m := g.member(q.Member); {
	case m == nil:
		return message.UnknownMemberID
	case m.epoch != q.MemberEpoch:
		return message.StaleMemberEpoch
	}
	return message.OK
}

// checkEpoch fences a member that is not in its current epoch. The previous one is accepted from a
// member that has missed a response, and owns nothing but what it may.
func (m *member) checkEpoch(epoch int32, owned *assignment) message.Problem {
	if epoch == m.epoch || epoch == m.previousEpoch && owned != nil &&
		owned.minus(m.assigned).minus(m.revoking).withoutCopiesOf(m.assigned.active.plus(m.revoking.active)).isEmpty() {
		return message.Problem{}
	}
	return membership.Refuse(message.FencedMemberEpoch, "The streams group member has another member epoch (%d) than the one known by the "+
		"group coordinator (%d). The member must abandon all its partitions and rejoin.", epoch, m.epoch)
}
