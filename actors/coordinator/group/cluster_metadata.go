package group

import (
	"iter"
	"maps"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/coordinator/membership"
	"github.com/troupe-broker/troupe/actors/message"
)

// ClusterMetadata is an immutable view of the topics and of groups' dynamic settings.
type ClusterMetadata interface {
	Version() int64
	// Topic returns a topic by its name.
	Topic(name string) (Topic, bool)
	// TopicNames yields the names of the topics that begin with a prefix, ascending.
	TopicNames(prefix string) iter.Seq[string]
	// Partition returns a partition by its topic's name; nil if there is none.
	Partition(topic string, index int32) (message.PartitionID, *image.Partition)
	// HasReplicaInRack reports whether a partition has a replica in a rack.
	HasReplicaInRack(p message.PartitionID, rack string) bool
	// HeartbeatTiming returns a group's session timeout and heartbeat interval.
	HeartbeatTiming(group string) (session, heartbeat time.Duration)
	// HoldMax is how long a heartbeat may be held; zero: it is answered at once.
	HoldMax(group string) time.Duration
	// TxnCoordinator returns the coordinator of a transactional id; found is false while there is
	// none.
	TxnCoordinator(id string) (at message.Address, found bool)
	// VerifiesTxns reports whether partitions are verified for producers that add them to their
	// transactions themselves (KIP-890).
	VerifiesTxns() bool
}

// Topic is what groups know of a topic.
type Topic struct {
	Name       string
	ID         message.TopicID
	Partitions int32
}

// hashTopics returns a hash that changes when one of the topics is replaced or its partitions
// change (KIP-1101).
func hashTopics(c ClusterMetadata, names []string) int64 {
	return membership.HashTopics(names, func(name string) (message.TopicID, int32) {
		t, _ := c.Topic(name)
		return t.ID, t.Partitions
	})
}

// TopicsChanged has the committed offsets follow their topics, and updates the assignments of
// groups that subscribe to new, deleted or larger topics. It visits no other group, unless there
// are no names.
func (g *Groups) TopicsChanged(now time.Time, gone, grown []string) Effects {
	wasRenamed := func(name string) bool {
		t := g.image.Topic(name)
		return t == nil || len(t.Deletions) > 0
	}
	if len(gone) > 0 || len(grown) == 0 || slices.ContainsFunc(grown, wasRenamed) {
		g.offsets.followTopics(now, gone)
	}
	changed := slices.Concat(gone, grown)
	for _, o := range g.groupsToUpdate(changed, grown) {
		g.fenceOutdated(now, o)
		for _, name := range grown {
			if len(o.offsets[name]) > 0 && g.keepsStarts() {
				g.offsets.followGrowth(now, o, name)
			}
		}
		if o.consumerGroup != nil {
			g.reassignIfChanged(now, o, changed)
		}
		if o.delegate != nil {
			g.runDelegate(now, o, o.delegate.TopicsChanged)
		}
	}
	return g.takeEffects(now)
}

// groupsToUpdate returns the groups that follow a changed topic, or have offsets in a grown one.
// Without names, it returns all that have members or a delegate.
func (d *directory) groupsToUpdate(changed, grown []string) []*Group {
	if len(changed) == 0 {
		return sortGroups(d.subscribers.all())
	}
	found := d.subscribers.find(changed)
	for _, name := range grown {
		maps.Copy(found, d.byOffsets.groupsOf(name))
	}
	return sortGroups(maps.Keys(found))
}

func setOf(names []string) map[string]bool {
	set := make(map[string]bool, len(names))
	for _, name := range names {
		set[name] = true
	}
	return set
}

// reassignIfChanged updates a group's target assignment if topics that it subscribes to have
// changed.
func (g *Groups) reassignIfChanged(now time.Time, o *Group, changed []string) {
	k := o.consumerGroup
	for _, text := range k.sortedPatterns() {
		if matches, isAffected := k.patterns[text].matchesAfter(g.cluster, changed); isAffected {
			g.setMatches(now, o, text, matches)
		}
	}
	if len(k.members) > 0 && hashTopics(g.cluster, k.subscribedTopics()) != k.topicsHash {
		g.reassign(now, o)
	}
}
