package group

import (
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/message"
)

// upgrade changes a classic group with members to one by KIP-848 when the first member by KIP-848
// joins. All members keep their assignments, in an epoch that equals the generation. Members that
// wait for a reply have to join again.
func (g *Groups) upgrade(now time.Time, o *Group) *apiError {
	switch {
	case !g.settings.Consumer.Upgrades:
		return apiErrorf(message.GroupIDNotFound, "Cannot upgrade classic group %s to consumer group because online upgrade is disabled: see group.consumer.migration.policy.", o.name)
	case o.protocolType != consumerProtocol:
		return apiErrorf(message.GroupIDNotFound, "Cannot upgrade classic group %s to consumer group because the group does not use the consumer embedded protocol.", o.name)
	case len(o.members) >= g.settings.Consumer.SizeMax:
		return apiErrorf(message.GroupIDNotFound, "Cannot upgrade classic group %s to consumer group because the group size exceeds the consumer group maximum size.", o.name)
	}
	k := newConsumerGroup()
	for _, m := range o.members {
		if !g.convertMember(now, o, k, m) {
			return apiErrorf(message.GroupIDNotFound, "Cannot upgrade classic group %s to consumer group because the embedded consumer protocol is malformed.", o.name)
		}
	}
	for _, m := range o.members {
		g.failPendingRequests(m, message.RebalanceInProgress)
	}
	if o.generation > 0 {
		g.addRecord(Record{Key: groupKey(o.name)})
	}
	k.epoch = o.generation
	k.target.epoch = o.generation
	k.target.time = now.UnixMilli()
	*o = o.emptyCopy(now)
	o.consumerGroup = k
	g.subscribers.markOutdated(o)
	g.markChanged(o)
	k.topicsHash = hashTopics(g.cluster, k.subscribedTopics())
	g.addRecord(groupEpochRecord(o.name, k))
	for _, c := range k.members {
		g.addRecord(c.subscriptionRecord(o.name))
		g.addRecord(targetAssignmentRecord(o.name, c.id, k.target.byMember[c.id]))
		g.addRecord(c.currentAssignmentRecord(o.name))
		g.setConsumerTimer(o, c)
	}
	g.addRecord(targetAssignmentEpochRecord(o.name, k))
	return nil
}

// convertMember converts a classic member to one of a group by KIP-848; false if its metadata
// cannot be parsed.
func (g *Groups) convertMember(now time.Time, o *Group, k *consumerGroup, m *member) bool {
	subscription, ok := parseSubscription(m.protocols)
	if metadata := m.metadata(o.protocol); metadata != nil {
		subscription = kmsg.ConsumerMemberMetadata{}
		ok = subscription.ReadFrom(metadata) == nil
	}
	var has kmsg.ConsumerMemberAssignment
	if !ok || len(m.assignment) > 0 && has.ReadFrom(m.assignment) != nil {
		return false
	}
	c := &consumerMember{id: m.id, subscriptionWritten: true, epoch: o.generation, previousEpoch: o.generation, deadline: now.Add(m.sessionTimeout)}
	c.memberSubscription = memberSubscription{instance: m.instance, clientID: m.clientID, host: m.host, rebalanceTimeout: m.rebalanceTimeout,
		rack: stringOrEmpty(subscription.Rack), topicNames: slices.Compact(slices.Sorted(slices.Values(subscription.Topics))),
		classic: &classicMetadata{sessionTimeout: m.sessionTimeout, protocols: m.protocols}}
	var assigned []message.PartitionID
	for _, t := range has.Topics {
		topic, there := g.cluster.Topic(t.Topic)
		for _, p := range t.Partitions {
			if id := (message.PartitionID{Topic: topic.ID, Index: p}); there && k.owners[id] == nil {
				assigned = append(assigned, id)
			}
		}
	}
	k.setAssignment(c, o.generation, newPartitionSet(assigned), nil)
	k.target.byMember[c.id] = c.assigned
	k.add(c)
	return true
}

// downgrade changes a group by KIP-848 back to a classic one when only classic members are left,
// and starts a rebalance.
func (g *Groups) downgrade(now time.Time, o *Group) {
	k := o.consumerGroup
	if !g.settings.Consumer.Downgrades || slices.ContainsFunc(k.members, func(c *consumerMember) bool { return c.classic == nil }) {
		return
	}
	was := o.emptyCopy(now)
	was.generation = k.epoch
	was.protocolType = consumerProtocol
	was.state = stable
	for _, c := range k.members {
		was.members = append(was.members, &member{id: c.id, instance: c.instance, clientID: c.clientID, host: c.host, sessionTimeout: c.classic.sessionTimeout,
			rebalanceTimeout: c.rebalanceTimeout, protocols: c.classic.protocols, assignment: g.classicAssignment(c), synced: true})
	}
	was.leader = was.members[0].id
	was.protocol = was.selectProtocol()
	r := was.metadataRecord()
	if was.protocol == "" || r.Size() > g.settings.BatchBytesMax || len(was.members) > g.settings.SizeMax {
		return // it keeps its type
	}
	g.removeConsumerGroup(o)
	*o = was
	g.addRecord(r)
	for _, m := range o.members {
		g.renewSession(now, o, m)
	}
	g.prepareRebalance(now, o)
}
