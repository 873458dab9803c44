package broker

import (
	"slices"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
)

// updateKeptOut sends this node's leaders their records again if a follower outside of the ISR has
// become active or inactive. That changes Leadership.KeptOut, but no partition in the metadata.
func (b *Broker) updateKeptOut(c stage.Context, before *image.Image) {
	if before == nil {
		return
	}
	var changed []message.NodeID
	for other := range b.image.Brokers() {
		if b.image.Active(other.ID) != before.Active(other.ID) {
			changed = append(changed, other.ID)
		}
	}
	if len(changed) == 0 {
		return
	}
	for t := range b.image.StoredTopics() {
		if l, was := b.topics[t.ID], before.StoredTopic(t.ID); l != nil && was != nil {
			b.resendToLeaders(c, l, was, changed)
		}
	}
}

// resendToLeaders does that for one topic. Partitions that have changed have their records already.
func (b *Broker) resendToLeaders(c stage.Context, l *localTopic, was *image.Topic, changed []message.NodeID) {
	for i := range int32(min(len(l.topic.Partitions), len(was.Partitions))) {
		p := &l.topic.Partitions[i]
		isOut := func(n message.NodeID) bool { return p.IsReplica(n) && !p.InSync(n) }
		switch {
		case !p.IsLeader(c.Self().Node), !slices.ContainsFunc(changed, isOut), partitionChanged(was.Partition(i), p):
		case l.replicas[i] != awake:
			l.replicas[i] = dormantBehind
		case !b.isStopping(l.topic.PartitionID(i)):
			b.sendLeadership(c, l, i)
		}
	}
}
