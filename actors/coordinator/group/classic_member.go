package group

import (
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/coordinator/membership"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/internal/protocol"
)

// classicMetadata is kept for a member of a group by KIP-848 that speaks the classic protocol
// (S83). It joins and syncs, and is answered at once with what the coordinator assigns. Its
// generation is its member epoch.
type classicMetadata struct {
	sessionTimeout time.Duration
	protocols      []message.GroupProtocol
	// rebalanceDeadline: deadline to join, or to request the assignment; zero: there is none
	rebalanceDeadline time.Time
}

func (s *classicMetadata) equal(other *classicMetadata) bool {
	if s == nil || other == nil {
		return s == other
	}
	return s.sessionTimeout == other.sessionTimeout && (&member{protocols: s.protocols}).hasProtocols(other.protocols)
}

// encode encodes the metadata as a nullable struct in a tagged field.
func (s *classicMetadata) encode() []byte {
	if s == nil {
		return []byte{0}
	}
	to := kbin.AppendInt32([]byte{1}, int32(s.sessionTimeout.Milliseconds()))
	to = kbin.AppendCompactArrayLen(to, len(s.protocols))
	for _, p := range s.protocols {
		to = kbin.AppendCompactBytes(protocol.AppendCompactString(to, p.Name), p.Metadata)
		to = membership.AppendTag(to, nil)
	}
	return membership.AppendTag(to, nil)
}

// parseSubscription decodes the subscription of a classic consumer. It is the same in all of its
// protocols.
func parseSubscription(protocols []message.GroupProtocol) (subscription kmsg.ConsumerMemberMetadata, ok bool) {
	return subscription, len(protocols) > 0 && subscription.ReadFrom(protocols[0].Metadata) == nil
}

// validateClassicJoin returns the error code for a classic client that may not join a group by
// KIP-848.
func (g *Groups) validateClassicJoin(o *Group, m *message.JoinGroup) message.Code {
	k := o.consumerGroup
	_, readable := parseSubscription(m.Protocols)
	c := k.member(m.Member)
	if old := k.staticMember(m.Instance); old != nil {
		c = old
	}
	switch {
	case m.ProtocolType != consumerProtocol || !readable || !k.supportsProtocols(m.Protocols, c):
		return message.InconsistentGroupProtocol
	case m.Instance != "" && m.Member != "" && c == nil:
		return message.UnknownMemberID
	case m.Instance != "" && m.Member != "" && c.id != m.Member:
		return message.FencedInstanceID
	case c == nil && len(k.members) >= g.settings.Consumer.SizeMax:
		return message.GroupMaxSizeReached
	}
	return message.OK
}

// supportsProtocols reports whether all other classic members support one of the protocols, so that
// the group can become a classic one.
func (k *consumerGroup) supportsProtocols(protocols []message.GroupProtocol, but *consumerMember) bool {
	return slices.ContainsFunc(protocols, func(p message.GroupProtocol) bool {
		return !slices.ContainsFunc(k.members, func(c *consumerMember) bool {
			return c != but && c.classic != nil && !(&member{protocols: c.classic.protocols}).supports(p.Name)
		})
	})
}

// joinConsumerGroup adds a classic member, or moves it to the current epoch.
func (g *Groups) joinConsumerGroup(now time.Time, o *Group, from Caller, m *message.JoinGroup) {
	k, id := o.consumerGroup, m.Member
	if id == "" {
		id = m.ClientID
		if m.Instance != "" {
			id = m.Instance
		}
		id += "-" + g.env.NewUUID().String()
	}
	if m.Member == "" && m.RequireMemberID && m.Instance == "" {
		g.replyJoinError(from, id, message.MemberIDRequired)
		return
	}
	c := k.member(id)
	if old := k.staticMember(m.Instance); old != nil && old.id != id {
		c = g.replaceStaticConsumer(o, old, id)
	}
	if c == nil {
		c = &consumerMember{id: id, memberSubscription: memberSubscription{instance: m.Instance}}
		k.add(c)
	}
	was := *c
	subscription, _ := parseSubscription(m.Protocols)
	c.clientID = m.ClientID
	c.host = m.Host
	c.rebalanceTimeout = m.RebalanceTimeout
	c.pattern = ""
	c.topicNames = slices.Compact(slices.Sorted(slices.Values(subscription.Topics)))
	if subscription.Rack != nil {
		c.rack = *subscription.Rack
	}
	c.classic = &classicMetadata{sessionTimeout: m.SessionTimeout, protocols: m.Protocols, rebalanceDeadline: now.Add(m.RebalanceTimeout)}
	g.memberUpdated(now, o, c, &was)
	g.reconcile(now, o, c, g.ownedPartitions(&subscription), true)
	c.deadline = now.Add(m.SessionTimeout)
	g.setConsumerTimer(o, c)
	g.reply(from, &message.GroupJoined{Generation: c.epoch, ProtocolType: consumerProtocol, Protocol: m.Protocols[0].Name, Member: c.id})
}

// ownedPartitions returns the partitions that a subscription reports as owned.
func (g *Groups) ownedPartitions(subscription *kmsg.ConsumerMemberMetadata) partitionSet {
	var owned []message.PartitionID
	for _, t := range subscription.OwnedPartitions {
		if topic, there := g.cluster.Topic(t.Topic); there {
			for _, p := range t.Partitions {
				owned = append(owned, message.PartitionID{Topic: topic.ID, Index: p})
			}
		}
	}
	return newPartitionSet(owned)
}

// findClassicMember returns the classic member of a group by KIP-848 that a request names.
func (k *consumerGroup) findClassicMember(id, instance string) (*consumerMember, message.Code) {
	c := k.member(id)
	if instance != "" {
		c = k.staticMember(instance)
		if c != nil && c.id != id {
			return nil, message.FencedInstanceID
		}
	}
	if c == nil || c.classic == nil {
		return nil, message.UnknownMemberID
	}
	return c, message.OK
}

// syncConsumerGroup returns a classic member's assignment.
func (g *Groups) syncConsumerGroup(now time.Time, o *Group, m *message.SyncGroup) *message.GroupSynced {
	k := o.consumerGroup
	c, code := k.findClassicMember(m.Member, m.Instance)
	if code != message.OK {
		return &message.GroupSynced{Code: code}
	}
	protocol := c.classic.protocols[0].Name
	switch {
	case m.Generation != c.epoch:
		return &message.GroupSynced{Code: message.IllegalGeneration}
	case m.ProtocolType != nil && *m.ProtocolType != consumerProtocol, m.Protocol != nil && *m.Protocol != protocol:
		return &message.GroupSynced{Code: message.InconsistentGroupProtocol}
	case k.epoch > c.epoch && c.state != unrevokedPartitions:
		g.scheduleRejoin(now, o, c)
		return &message.GroupSynced{Code: message.RebalanceInProgress}
	}
	c.deadline = now.Add(c.classic.sessionTimeout)
	c.classic.rebalanceDeadline = time.Time{}
	g.setConsumerTimer(o, c)
	return &message.GroupSynced{ProtocolType: consumerProtocol, Protocol: protocol, Assignment: g.classicAssignment(c)}
}

// classicAssignment encodes a member's partitions for a classic consumer, in the version of its
// subscription.
func (g *Groups) classicAssignment(c *consumerMember) []byte {
	subscription, _ := parseSubscription(c.classic.protocols)
	a := kmsg.ConsumerMemberAssignment{Version: subscription.Version}
	for _, name := range c.topicNames {
		t, _ := g.cluster.Topic(name)
		of := kmsg.ConsumerMemberAssignmentTopic{Topic: name}
		for _, p := range c.assigned {
			if p.Topic == t.ID {
				of.Partitions = append(of.Partitions, p.Index)
			}
		}
		if len(of.Partitions) > 0 {
			a.Topics = append(a.Topics, of)
		}
	}
	return a.AppendTo(nil)
}

// scheduleRejoin sets the deadline for a member that has to join again.
func (g *Groups) scheduleRejoin(now time.Time, o *Group, c *consumerMember) {
	if c.classic.rebalanceDeadline.IsZero() {
		c.classic.rebalanceDeadline = now.Add(c.rebalanceTimeout)
		g.setConsumerTimer(o, c)
	}
}

// classicMemberHeartbeat handles a classic member's heartbeat. The member has to join again when
// the epoch has changed, when it must revoke partitions, or when the partitions that it waits for
// are free.
func (g *Groups) classicMemberHeartbeat(now time.Time, o *Group, m *message.GroupHeartbeat, extendSession bool) message.Code {
	k := o.consumerGroup
	c, code := k.findClassicMember(m.Member, m.Instance)
	switch {
	case code != message.OK:
		return code
	case m.Generation != c.epoch:
		return message.IllegalGeneration
	}
	if extendSession {
		c.deadline = now.Add(c.classic.sessionTimeout)
		g.setConsumerTimer(o, c)
	}
	_, waits := k.available(c, k.target.byMember[c.id].subtract(c.assigned))
	if c.epoch < k.epoch || c.state == unrevokedPartitions || c.state == unreleasedPartitions && !waits {
		g.scheduleRejoin(now, o, c)
		return message.RebalanceInProgress
	}
	return message.OK
}

// leaveConsumerGroup removes a member, whichever protocol it speaks: administrators remove members
// with this request.
func (g *Groups) leaveConsumerGroup(now time.Time, o *Group, l message.LeavingMember) message.Code {
	c := o.consumerGroup.member(l.Member)
	if l.Instance != "" {
		c = o.consumerGroup.staticMember(l.Instance)
	}
	switch {
	case c == nil:
		return message.UnknownMemberID
	case l.Instance != "" && l.Member != "" && l.Member != c.id:
		return message.FencedInstanceID
	}
	g.removeConsumer(now, o, c)
	return message.OK
}
