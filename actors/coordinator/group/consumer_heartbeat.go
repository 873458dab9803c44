package group

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/actors/message"
)

// ConsumerSettings are the limits of groups by KIP-848.
type ConsumerSettings struct {
	SizeMax   int      // members of a group
	Assignors []string // the default first; never empty
	// Upgrades: a classic group of consumers becomes one by KIP-848 when a member by KIP-848 joins
	Upgrades bool
	// Downgrades: a group becomes a classic one again when its last member by KIP-848 leaves
	Downgrades bool
}

// apiError is an error code with its message; nil: there is no error.
type apiError struct {
	code message.Code
	text string
}

func apiErrorf(code message.Code, format string, values ...any) *apiError {
	return &apiError{code, fmt.Sprintf(format, values...)}
}

func (t *apiError) response() *message.ConsumerGroupHeartbeatResponse {
	return &message.ConsumerGroupHeartbeatResponse{Code: t.code, Message: t.text}
}

// handleConsumerHeartbeat answers a member's heartbeat at once, or holds it until there is news. A
// heartbeat of a member that has to revoke partitions is not held, because the member reports the
// revocation with its next one.
func (g *Groups) handleConsumerHeartbeat(now time.Time, from Caller, m *message.ConsumerGroupHeartbeat) {
	if o := g.byName[m.Group]; o != nil {
		g.releaseMember(now, o, m.Member)
	}
	answer := g.consumerHeartbeat(now, m)
	if o := g.byName[m.Group]; answer.Code == message.OK && m.MemberEpoch >= message.JoinMemberEpoch && o != nil {
		c := o.consumerGroup.member(answer.Member)
		hold, interval := g.consumerHoldTime(o, c, m.Hold)
		if c.state != unrevokedPartitions {
			answer.HeartbeatInterval = interval
		}
		if hold > 0 && from != 0 && c.state != unrevokedPartitions && !answer.HasAssignment && m.MemberEpoch == c.epoch {
			g.holdHeartbeat(now, o, heldHeartbeat{from: from, member: m.Member, consumer: m}, m.Hold, hold)
			return
		}
	}
	g.reply(from, answer)
}

// currentConsumerAnswer returns what a held heartbeat would be answered with now, and whether that
// is news. The partitions that the heartbeat reported as owned are ignored: the member may have
// taken up others since, which it was assigned before.
func (g *Groups) currentConsumerAnswer(now time.Time, m *message.ConsumerGroupHeartbeat) (*message.ConsumerGroupHeartbeatResponse, bool) {
	o := g.byName[m.Group]
	if o == nil || o.consumerGroup == nil {
		return apiErrorf(message.GroupIDNotFound, "Group %s not found.", m.Group).response(), true
	}
	c := o.consumerGroup.member(m.Member)
	if c == nil || c.epoch == message.StaticLeaveMemberEpoch {
		return apiErrorf(message.UnknownMemberID, "Member %s is not a member of group %s.", m.Member, o.name).response(), true
	}
	before := c.assigned
	news := g.reconcile(now, o, c, nil, false)
	_, interval := g.consumerHoldTime(o, c, m.Hold)
	if c.state == unrevokedPartitions {
		_, interval = g.cluster.HeartbeatTiming(o.name)
	}
	answer := &message.ConsumerGroupHeartbeatResponse{Member: c.id, MemberEpoch: c.epoch, HeartbeatInterval: interval}
	if !samePartitions(before, c.assigned) || m.MemberEpoch != c.epoch {
		answer.HasAssignment = true
		answer.Assignment = c.assigned
	}
	return answer, news || m.MemberEpoch != c.epoch
}

// consumerHeartbeat is S77-S80. With heartbeats a member joins, reports changes of its subscription
// and the partitions that it owns, and leaves.
func (g *Groups) consumerHeartbeat(now time.Time, m *message.ConsumerGroupHeartbeat) *message.ConsumerGroupHeartbeatResponse {
	if m.MemberEpoch < message.JoinMemberEpoch {
		return g.consumerLeave(now, m)
	}
	if m.Member == "" { // v0
		named := *m
		named.Member = g.env.NewUUID().String()
		m = &named
	}
	if t := g.validateHeartbeat(m); t != nil {
		return t.response()
	}
	o, t := g.groupForHeartbeat(now, m)
	if t != nil {
		return t.response()
	}
	c, t := g.memberForHeartbeat(o, m)
	if t != nil {
		return t.response()
	}
	g.updateMember(now, o, c, m)
	before := c.assigned
	owned := newPartitionSet(m.OwnedPartitions)
	g.reconcile(now, o, c, owned, m.OwnedPartitions != nil)
	session, interval := g.cluster.HeartbeatTiming(o.name)
	c.deadline = now.Add(session)
	g.setConsumerTimer(o, c)
	answer := &message.ConsumerGroupHeartbeatResponse{Member: c.id, MemberEpoch: c.epoch, HeartbeatInterval: interval}
	full := m.RebalanceTimeout >= 0 && (m.Topics != nil || m.Pattern != nil) && m.OwnedPartitions != nil
	// A topic that has returned under another name has the same partitions, and a new public id.
	mayHaveNewIDs := m.MemberEpoch != c.epoch && g.image.HasRenamedTopic(c.assigned)
	if m.MemberEpoch == message.JoinMemberEpoch || full || mayHaveNewIDs || !samePartitions(before, c.assigned) {
		answer.HasAssignment = true
		answer.Assignment = c.assigned
	}
	return answer
}

// validateHeartbeat refuses fields that no group can accept.
func (g *Groups) validateHeartbeat(m *message.ConsumerGroupHeartbeat) *apiError {
	if m.Assignor != "" && !slices.Contains(g.settings.Consumer.Assignors, m.Assignor) {
		return apiErrorf(message.UnsupportedAssignor, "ServerAssignor %s is not supported. Supported assignors: %s.", m.Assignor, strings.Join(g.settings.Consumer.Assignors, ", "))
	}
	if m.Pattern != nil && *m.Pattern != "" {
		if _, err := compilePattern(*m.Pattern); err != nil {
			return apiErrorf(message.InvalidRegularExpression, "SubscribedTopicRegex `%s` is not a valid regular expression: %v.", *m.Pattern, err)
		}
	}
	return nil
}

// groupForHeartbeat returns the group, and creates it for a member that joins. A classic group
// without members changes its type (S83).
func (g *Groups) groupForHeartbeat(now time.Time, m *message.ConsumerGroupHeartbeat) (*Group, *apiError) {
	o := g.byName[m.Group]
	switch {
	case o == nil && m.MemberEpoch != message.JoinMemberEpoch:
		return nil, apiErrorf(message.GroupIDNotFound, "Group %s not found.", m.Group)
	case o != nil && o.consumerGroup == nil && (m.MemberEpoch != message.JoinMemberEpoch || o.delegate != nil):
		return nil, apiErrorf(message.GroupIDNotFound, "Group %s is not a consumer group.", m.Group)
	case o != nil && o.consumerGroup == nil && len(o.members) > 0:
		if t := g.upgrade(now, o); t != nil {
			return nil, t
		}
	}
	o = g.getOrCreate(now, m.Group)
	if o.consumerGroup == nil {
		g.toConsumerGroup(now, o)
	}
	if len(o.consumerGroup.members) >= g.settings.Consumer.SizeMax && o.consumerGroup.member(m.Member) == nil {
		return nil, apiErrorf(message.GroupMaxSizeReached, "The consumer group has reached its maximum capacity of %d members.", g.settings.Consumer.SizeMax)
	}
	return o, nil
}

// memberForHeartbeat returns the member that sent the heartbeat, and adds it if it joins.
func (g *Groups) memberForHeartbeat(o *Group, m *message.ConsumerGroupHeartbeat) (*consumerMember, *apiError) {
	k := o.consumerGroup
	c, joins := k.member(m.Member), m.MemberEpoch == message.JoinMemberEpoch
	if m.Instance != "" {
		old := k.staticMember(m.Instance)
		switch {
		case old == nil && !joins:
			return nil, apiErrorf(message.UnknownMemberID, "Instance id %s is unknown.", m.Instance)
		case old != nil && old.id != m.Member && !joins:
			return nil, apiErrorf(message.FencedInstanceID, "Static member %s with instance id %s was fenced by member %s.", m.Member, m.Instance, old.id)
		case old != nil && old.id != m.Member && old.epoch != message.StaticLeaveMemberEpoch:
			return nil, apiErrorf(message.UnreleasedInstanceID, "Static member %s with instance id %s cannot join the group because the instance id is owned by %s member.",
				m.Member, m.Instance, old.id)
		case old != nil && old.id != m.Member && c == nil:
			return g.replaceStaticConsumer(o, old, m.Member), nil
		case old != nil:
			c = old
		}
	}
	switch {
	case c == nil && !joins:
		return nil, apiErrorf(message.UnknownMemberID, "Member %s is not a member of group %s.", m.Member, o.name)
	case c == nil:
		c = &consumerMember{id: m.Member, memberSubscription: memberSubscription{instance: m.Instance}}
		k.add(c)
		return c, nil
	}
	return c, c.validateEpoch(m)
}

// validateEpoch fences a member that is not in its current epoch (S79). The previous epoch is
// accepted from a member that may not have received the response with the current one. A member
// that joins again starts anew.
func (c *consumerMember) validateEpoch(m *message.ConsumerGroupHeartbeat) *apiError {
	switch {
	case m.MemberEpoch == message.JoinMemberEpoch, m.MemberEpoch == c.epoch:
		return nil
	case m.MemberEpoch > c.epoch:
		return apiErrorf(message.FencedMemberEpoch, "The consumer group member has a greater member epoch (%d) than the one known by the group coordinator (%d). The member must abandon all its partitions and rejoin.",
			m.MemberEpoch, c.epoch)
	case m.MemberEpoch == c.previousEpoch && m.OwnedPartitions != nil && newPartitionSet(m.OwnedPartitions).isSubsetOf(c.assigned):
		return nil
	}
	return apiErrorf(message.FencedMemberEpoch, "The consumer group member has a smaller member epoch (%d) than the one known by the group coordinator (%d). The member must abandon all its partitions and rejoin.",
		m.MemberEpoch, c.epoch)
}

// updateMember applies a heartbeat to a member. A changed subscription leads to a new target
// assignment.
func (g *Groups) updateMember(now time.Time, o *Group, c *consumerMember, m *message.ConsumerGroupHeartbeat) {
	was := *c
	c.applyHeartbeat(m)
	hasOtherRights := o.consumerGroup.takeRights(c, m, c.pattern != was.pattern)
	g.memberUpdated(now, o, c, &was)
	if hasOtherRights && c.pattern == was.pattern {
		g.followRights(now, o, c, &was)
	}
}

// memberUpdated writes what has changed of a member.
func (g *Groups) memberUpdated(now time.Time, o *Group, c, was *consumerMember) {
	if c.pattern != "" && c.pattern != was.pattern {
		g.resolvePattern(now, o, c.pattern)
	}
	bumps := !slices.Equal(was.topicNames, c.topicNames) || was.pattern != c.pattern || o.consumerGroup.target.epoch == 0
	if bumps {
		g.bumpEpoch(o)
	}
	if !c.subscriptionWritten || bumps || c.clientID != was.clientID || c.host != was.host || c.instance != was.instance || c.rack != was.rack ||
		c.assignor != was.assignor || c.rebalanceTimeout != was.rebalanceTimeout || !c.classic.equal(was.classic) {
		c.subscriptionWritten = true
		g.addRecord(c.subscriptionRecord(o.name))
	}
	if was.pattern != c.pattern {
		g.prunePattern(o, was.pattern)
	}
	if bumps {
		g.updateTarget(now, o)
	}
}

// applyHeartbeat takes over the fields that a heartbeat sets.
func (c *consumerMember) applyHeartbeat(m *message.ConsumerGroupHeartbeat) {
	c.clientID = m.ClientID
	c.host = m.Host
	c.classic = nil
	if m.MemberEpoch == message.JoinMemberEpoch {
		c.droppedHolds = 0
	}
	for _, field := range [...]struct {
		value string
		to    *string
	}{{m.Instance, &c.instance}, {m.Rack, &c.rack}, {m.Assignor, &c.assignor}} {
		if field.value != "" {
			*field.to = field.value
		}
	}
	if m.RebalanceTimeout >= 0 {
		c.rebalanceTimeout = m.RebalanceTimeout
	}
	if m.Topics != nil {
		c.topicNames = slices.Compact(slices.Sorted(slices.Values(m.Topics)))
	}
	if m.Pattern != nil {
		c.pattern = *m.Pattern
	}
}

// replaceStaticConsumer gives the place and the target assignment of a static member that has left
// temporarily to a client that joins with its group instance id (KIP-345).
func (g *Groups) replaceStaticConsumer(o *Group, old *consumerMember, id string) *consumerMember {
	k, successor := o.consumerGroup, *old
	c := &successor
	c.id = id
	c.epoch = message.JoinMemberEpoch
	c.previousEpoch = message.JoinMemberEpoch
	c.timerSet = false
	c.subscriptionWritten = true
	k.target.byMember[id] = k.target.byMember[old.id]
	g.addRecord(c.subscriptionRecord(o.name))
	g.addRecord(targetAssignmentRecord(o.name, id, k.target.byMember[id]))
	g.addRecord(c.currentAssignmentRecord(o.name))
	k.remove(old)
	k.add(c)
	for _, p := range c.assigned {
		k.owners[p] = c
	}
	g.removeMemberRecords(o, old.id)
	return c
}

// setConsumerTimer sets a timer for the member's next deadline.
func (g *Groups) setConsumerTimer(o *Group, c *consumerMember) {
	due := c.nextDeadline()
	if c.timerSet && !due.Before(c.timerAt) {
		return
	}
	c.timerSet = true
	c.timerAt = due
	g.timers.set(timer{at: due, group: o, consumer: c})
}

// nextDeadline is when the member will be removed unless it sends a request.
func (c *consumerMember) nextDeadline() time.Time {
	due := c.deadline
	if !c.revocationDeadline.IsZero() && c.revocationDeadline.Before(due) {
		due = c.revocationDeadline
	}
	if c.classic != nil && !c.classic.rebalanceDeadline.IsZero() && c.classic.rebalanceDeadline.Before(due) {
		due = c.classic.rebalanceDeadline
	}
	return due
}

// consumerDue removes a member whose session is over, or that has not revoked partitions in time.
func (g *Groups) consumerDue(now time.Time, o *Group, c *consumerMember) {
	if o.consumerGroup == nil || o.consumerGroup.member(c.id) != c || c.timerAt.After(now) {
		return
	}
	c.timerSet = false
	if c.nextDeadline().After(now) {
		g.setConsumerTimer(o, c)
		return
	}
	g.removeConsumer(now, o, c)
}
