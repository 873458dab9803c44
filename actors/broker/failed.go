package broker

import (
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
)

// A replica that has failed too often stays down until this process ends; the other replicas of
// this node go on. If it led its partition, another in-sync replica becomes the leader. If it
// followed, its leader notices that it stopped fetching.

// retryResign is a message to self: check whether a replica that is down is still the leader.
type retryResign struct{ partition message.PartitionID }

// CountFailed asks the broker of the same node how many replicas stay down. The answer is an int.
type CountFailed struct{}

const resignRetryInterval = time.Second

// replicaFailed records a replica that stays down.
func (b *Broker) replicaFailed(c stage.Context, m *stage.Terminated) {
	at := m.Address.Partition
	c.Log().Error("replica failed too often and stays down until this node is restarted", "partition", at, "err", m.Err)
	b.failed[at] = true
	// After a panic it may still have its turn to open the log.
	if next, ok := b.opts.Restart.Recovery.EndOpen(at, c.Now()); ok {
		c.Send(message.PartitionAt(c.Self().Node, next), &message.OpenLog{})
	}
	b.stopCoordinator(c, at, true)
	b.resignLeadership(c, at)
}

// resignLeadership asks for an in-sync set without this node. It repeats that until another node
// leads.
func (b *Broker) resignLeadership(c stage.Context, at message.PartitionID) {
	self := c.Self().Node
	_, p := b.image.Partition(at)
	if p == nil || !b.failed[at] || p.Leader != self {
		return
	}
	others := slices.DeleteFunc(slices.Clone(p.ISR), func(n message.NodeID) bool { return n == self })
	if len(others) > 0 {
		b.forwardAlterPartition(c, &message.AlterPartition{Partitions: []message.NewISR{{Partition: at, LeaderEpoch: p.LeaderEpoch, PartitionEpoch: p.PartitionEpoch, ISR: others}}})
	}
	c.After(resignRetryInterval, &retryResign{at})
}
