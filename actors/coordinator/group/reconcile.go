package group

import (
	"time"
)

// reconcile moves a member towards its target assignment. The member first revokes what it has to
// give up, and then receives partitions that are free (S80).
//
// owned is what the member reports to own, if reported is true. changed reports whether there is
// something new to respond with or to write.
func (g *Groups) reconcile(now time.Time, o *Group, c *consumerMember, owned partitionSet, said bool) (changed bool) {
	k := o.consumerGroup
	switch {
	case c.state == memberStable && c.epoch == k.target.epoch:
		return false
	case c.state == unrevokedPartitions && (!said || len(owned.intersect(c.pendingRevocation)) > 0):
		return false
	}
	target := k.target.byMember[c.id]
	keep, give := c.assigned.intersect(target), c.assigned.subtract(target)
	get, waits := k.available(c, target.subtract(keep))
	epoch, state := k.target.epoch, memberStable
	switch {
	case len(give) > 0 && (!said || len(owned.intersect(give)) > 0):
		epoch, state, get = c.epoch, unrevokedPartitions, nil
	case waits:
		state, give = unreleasedPartitions, nil
	default:
		give = nil
	}
	if c.state == state && c.epoch == epoch && len(give)+len(get) == 0 && len(keep) == len(c.assigned) {
		return false
	}
	g.markChanged(o)
	k.setAssignment(c, epoch, keep.union(get), give)
	c.setEpoch(epoch, state)
	c.reconciledAt = now
	c.revocationDeadline = time.Time{}
	if state == unrevokedPartitions && c.classic == nil {
		c.revocationDeadline = now.Add(c.rebalanceTimeout)
	}
	g.addRecord(c.currentAssignmentRecord(o.name))
	return true
}

// available returns those of the wanted partitions that no other member owns; waits reports whether
// some are still owned.
func (k *consumerGroup) available(c *consumerMember, wanted partitionSet) (get partitionSet, waits bool) {
	for _, p := range wanted {
		if owner := k.owners[p]; owner != nil && owner != c {
			waits = true
			continue
		}
		get = append(get, p)
	}
	return get, waits
}

// reassign begins a new group epoch and computes its target assignment.
func (g *Groups) reassign(now time.Time, o *Group) {
	g.bumpEpoch(o)
	g.updateTarget(now, o)
}

// bumpEpoch begins a new group epoch. Its record comes before those of the new target assignment:
// if the log ends between them, the next coordinator assigns again.
func (g *Groups) bumpEpoch(o *Group) {
	k := o.consumerGroup
	k.epoch++
	g.subscribers.markOutdated(o)
	g.markChanged(o)
	k.topicsHash = hashTopics(g.cluster, k.subscribedTopics())
	g.addRecord(groupEpochRecord(o.name, k))
}

// updateTarget computes the target assignment of all partitions of all subscribed topics.
func (g *Groups) updateTarget(now time.Time, o *Group) {
	k := o.consumerGroup
	p := g.newPlan(k)
	k.target.assignor = g.preferredAssignor(k)
	assignors[k.target.assignor](p)
	for i, c := range k.members {
		is := g.limitToRecord(newPartitionSet(p.members[i].assigned))
		was, known := k.target.byMember[c.id]
		if known && samePartitions(was, is) {
			continue
		}
		k.target.byMember[c.id] = is
		g.addRecord(targetAssignmentRecord(o.name, c.id, is))
	}
	k.target.epoch = k.epoch
	k.target.time = now.UnixMilli()
	o.noteRebalance(now)
	g.addRecord(targetAssignmentEpochRecord(o.name, k))
}

func samePartitions(a, b partitionSet) bool { return len(a) == len(b) && a.isSubsetOf(b) }

// limitToRecord truncates an assignment to what fits a record. A member that would get a hundred
// thousand partitions must share them.
func (g *Groups) limitToRecord(p partitionSet) partitionSet {
	return p[:min(len(p), max(1, g.settings.BatchBytesMax/32))]
}

// preferredAssignor is the assignor that most members prefer; without a preference the first one of
// the settings.
func (g *Groups) preferredAssignor(k *consumerGroup) string {
	votes := map[string]int{}
	best := g.settings.Consumer.Assignors[0]
	for _, c := range k.members {
		if c.assignor == "" {
			continue
		}
		votes[c.assignor]++
	}
	for _, name := range g.settings.Consumer.Assignors {
		if votes[name] > votes[best] {
			best = name
		}
	}
	return best
}

// newPlan returns the input of an assignor.
func (g *Groups) newPlan(k *consumerGroup) *plan {
	p := &plan{hasReplicaInRack: g.cluster.HasReplicaInRack}
	at := map[string]int{}
	for i, c := range k.members {
		name := c.id
		if c.instance != "" {
			name = c.instance
		}
		p.members = append(p.members, memberPlan{name: name, rack: c.rack, previous: k.target.byMember[c.id]})
		for _, topic := range k.topicsOfMember(c) {
			n, seen := at[topic]
			if !seen {
				t, there := g.cluster.Topic(topic)
				if !there {
					continue
				}
				n = len(p.topics)
				at[topic] = n
				p.topics = append(p.topics, topicPlan{Topic: t})
			}
			p.topics[n].subscribers = append(p.topics[n].subscribers, i)
		}
	}
	return p
}
