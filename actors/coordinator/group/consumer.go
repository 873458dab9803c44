package group

import (
	"slices"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/actors/message"
)

// consumerGroup is the part of a group that only groups by KIP-848 have: the members and their
// assignments. The group epoch rises when members or topics change, and a target assignment is
// computed for it at once. Each member moves from its current assignment to its target at its own
// pace. It first revokes what other members are to get, and then receives what others have
// released.
//
//	          the target has changed           it has revoked them
//	stable ──────────────────────▶ unrevoked ─────────────────────▶ stable in the new epoch
//	  │  ▲                                                             ▲
//	  │  └───────────────── the others have released them ─────────────┤
//	  └────────────────────────▶ unreleased ───────────────────────────┘
//	       others still own some
type consumerGroup struct {
	// epoch is the group epoch. For each a target assignment is computed.
	epoch int32
	// topicsHash is the hash of the subscribed topics for which the epoch began.
	topicsHash int64
	// members are sorted by id.
	members []*consumerMember
	target  targetAssignment
	// owners has the owner of each partition, also of those that must still be revoked. No
	// partition is assigned to a second member before it is gone from here.
	owners map[message.PartitionID]*consumerMember
	// patterns are the regular expressions that members subscribe by.
	patterns map[string]*pattern
}

// targetAssignment is the assignment that members move to, by member id.
type targetAssignment struct {
	epoch    int32
	assignor string
	byMember map[string]partitionSet
	time     int64 // when it was computed, in milliseconds
}

// consumerMember is a member of a group by KIP-848.
type consumerMember struct {
	id string
	memberSubscription
	// subscriptionWritten is true if the log has the subscription. During a replay it may have only
	// the assignment.
	subscriptionWritten bool
	// droppedHolds counts how often the connection was lost while a heartbeat was held.
	droppedHolds uint8
	sight        sight

	// epoch is the member epoch, which follows the target's.
	epoch, previousEpoch int32
	state                memberState
	// assigned are the partitions that the member owns and may keep.
	assigned partitionSet
	// pendingRevocation are those that it was asked to revoke and still owns.
	pendingRevocation partitionSet
	// assignedEpochs has the member epoch in which it received each of these partitions.
	assignedEpochs map[message.PartitionID]int32
	// reconciledAt is when its assignment or epoch last changed; zero after a replay.
	reconciledAt time.Time

	// deadline is the end of the session.
	deadline time.Time
	// revocationDeadline is zero if there is nothing to revoke.
	revocationDeadline time.Time
	// timerSet is true while a timer will check both deadlines, at timerAt.
	timerSet bool
	timerAt  time.Time
}

// memberSubscription is what a member has requested. The log has it in a record of its own.
type memberSubscription struct {
	instance, rack string
	clientID, host string
	// rebalanceTimeout is how long the member may take to revoke partitions.
	rebalanceTimeout time.Duration
	assignor         string
	// topicNames are the topics that it subscribes to by name, ascending.
	topicNames []string
	pattern    string
	// classic is nil for a member that speaks KIP-848.
	classic *classicMetadata
}

// memberState is a member's progress towards its target. The log holds these numbers, which are
// Kafka's.
type memberState int8

const (
	memberStable         memberState = iota // it has what its epoch assigns to it
	unrevokedPartitions                     // it must first revoke partitions
	unreleasedPartitions                    // other members still own partitions of its target
)

func newConsumerGroup() *consumerGroup {
	return &consumerGroup{owners: map[message.PartitionID]*consumerMember{}, patterns: map[string]*pattern{}, target: targetAssignment{byMember: map[string]partitionSet{}}}
}

func (k *consumerGroup) memberIndex(id string) (int, bool) {
	return slices.BinarySearchFunc(k.members, id, func(c *consumerMember, id string) int { return strings.Compare(c.id, id) })
}

func (k *consumerGroup) member(id string) *consumerMember {
	if i, found := k.memberIndex(id); found {
		return k.members[i]
	}
	return nil
}

func (k *consumerGroup) add(c *consumerMember) {
	i, _ := k.memberIndex(c.id)
	k.members = slices.Insert(k.members, i, c)
}

// staticMember returns the member with a group instance id; nil if there is none.
func (k *consumerGroup) staticMember(instance string) *consumerMember {
	for _, c := range k.members {
		if instance != "" && c.instance == instance {
			return c
		}
	}
	return nil
}

// stateName is the group's state on the wire (S68).
func (k *consumerGroup) stateName() string {
	switch {
	case len(k.members) == 0:
		return "Empty"
	case k.epoch > k.target.epoch:
		return "Assigning"
	case slices.ContainsFunc(k.members, func(c *consumerMember) bool { return c.state != memberStable || c.epoch != k.target.epoch }):
		return "Reconciling"
	}
	return "Stable"
}

// topicsOfMember returns the topics that a member subscribes to by name or by pattern, ascending.
func (k *consumerGroup) topicsOfMember(c *consumerMember) []string {
	p := k.patterns[c.pattern]
	if c.pattern == "" || p == nil {
		return c.topicNames
	}
	all := append(slices.DeleteFunc(slices.Clone(p.topics), c.sight.hides), c.topicNames...)
	slices.Sort(all)
	return slices.Compact(all)
}

// subscribedTopics returns the topics that any member subscribes to, ascending.
func (k *consumerGroup) subscribedTopics() []string {
	seen := map[string]bool{}
	var all []string
	for _, c := range k.members {
		for _, name := range k.topicsOfMember(c) {
			if !seen[name] {
				seen[name] = true
				all = append(all, name)
			}
		}
	}
	slices.Sort(all)
	return all
}

func (k *consumerGroup) subscribes(topic string) bool {
	return slices.ContainsFunc(k.members, func(c *consumerMember) bool {
		_, found := slices.BinarySearch(k.topicsOfMember(c), topic)
		return found
	})
}

// setAssignment replaces a member's partitions. Those that it no longer has become free.
func (k *consumerGroup) setAssignment(c *consumerMember, epoch int32, assigned, revoking partitionSet) {
	k.freePartitions(c)
	since := make(map[message.PartitionID]int32, len(assigned)+len(revoking))
	for _, list := range [...]partitionSet{assigned, revoking} {
		for _, p := range list {
			since[p] = epoch
			if c.has(p) {
				since[p] = c.assignedEpochs[p]
			}
			k.owners[p] = c
		}
	}
	c.assigned = assigned
	c.pendingRevocation = revoking
	c.assignedEpochs = since
}

func (c *consumerMember) has(p message.PartitionID) bool {
	_, has := c.assignedEpochs[p]
	return has
}

// freePartitions removes a member from the owners.
func (k *consumerGroup) freePartitions(c *consumerMember) {
	for _, list := range [...]partitionSet{c.assigned, c.pendingRevocation} {
		for _, p := range list {
			if k.owners[p] == c {
				delete(k.owners, p)
			}
		}
	}
}

// setEpoch moves a member to an epoch and a state.
func (c *consumerMember) setEpoch(epoch int32, s memberState) {
	c.previousEpoch = c.epoch
	c.epoch = epoch
	c.state = s
}
