package group

import (
	"encoding/binary"
	"slices"

	"github.com/troupe-broker/troupe/actors/message"
)

// assignUniform balances the number of partitions over all members, whatever they subscribe to, and
// moves as few partitions as possible. A partition that has to move goes to a member in a rack with
// one of its replicas, if such a member has less than its share.
//
//	keepPrevious  members keep what they had and may still have
//	assignRest    the rest goes to the members with the fewest partitions
//	balance       while a member has two more than another that could take one of them
func assignUniform(p *plan) {
	u := newBalancer(p)
	u.assignRest(u.keepPrevious())
	u.balance()
}

// balancer is a plan whose topics are grouped into classes with the same subscribers.
type balancer struct {
	*plan
	topicIndex   map[message.TopicID]int
	topicClass   []int   // of each topic
	classMembers [][]int // of each class
}

func newBalancer(p *plan) *balancer {
	u := &balancer{plan: p, topicIndex: map[message.TopicID]int{}}
	p.sortTopics()
	for i, s := range p.topics {
		u.topicIndex[s.ID] = i
	}
	u.classify()
	return u
}

func (u *balancer) classify() {
	seen := map[string]int{}
	for _, s := range u.topics {
		key := make([]byte, 0, 4*len(s.subscribers))
		for _, r := range s.subscribers {
			key = binary.BigEndian.AppendUint32(key, uint32(r))
		}
		n, known := seen[string(key)]
		if !known {
			n = len(u.classMembers)
			seen[string(key)] = n
			u.classMembers = append(u.classMembers, s.subscribers)
		}
		u.topicClass = append(u.topicClass, n)
	}
}

// keepPrevious leaves members the partitions that they may keep, and returns the rest. Topics with
// few subscribers come first.
func (u *balancer) keepPrevious() (rest partitionSet) {
	taken := map[message.PartitionID]bool{}
	for i := range u.members {
		s := &u.members[i]
		for _, p := range s.previous {
			n, there := u.topicIndex[p.Topic]
			if !there || p.Index >= u.topics[n].Partitions || taken[p] {
				continue
			}
			if _, reads := slices.BinarySearch(u.topics[n].subscribers, i); reads {
				taken[p] = true
				s.assigned = append(s.assigned, p)
			}
		}
	}
	order := slices.Clone(u.topics)
	slices.SortStableFunc(order, func(a, b topicPlan) int { return len(a.subscribers) - len(b.subscribers) })
	for _, s := range order {
		for i := range s.Partitions {
			if p := (message.PartitionID{Topic: s.ID, Index: i}); !taken[p] {
				rest = append(rest, p)
			}
		}
	}
	return rest
}

// assignRest assigns unowned partitions: first to members in a near rack that have less than their
// share, then to the members with the fewest partitions.
func (u *balancer) assignRest(rest partitionSet) {
	share := u.fairShare()
	far := rest[:0]
	for _, p := range rest {
		if to := u.leastLoadedOf(u.subscribersOf(p), func(i int) bool { return len(u.members[i].assigned) < share && u.isInRack(p, i) }); to >= 0 {
			u.assign(p, to)
		} else {
			far = append(far, p)
		}
	}
	for _, p := range far {
		u.assign(p, u.leastLoadedOf(u.subscribersOf(p), nil))
	}
}

// fairShare is how many partitions each member would get if all subscribed to all topics.
func (u *balancer) fairShare() int {
	all := 0
	for _, s := range u.topics {
		all += int(s.Partitions)
	}
	return (all + len(u.members) - 1) / max(len(u.members), 1)
}

func (u *balancer) subscribersOf(p message.PartitionID) []int {
	return u.topics[u.topicIndex[p.Topic]].subscribers
}

func (u *balancer) isInRack(p message.PartitionID, i int) bool {
	return u.members[i].rack != "" && u.hasReplicaInRack(p, u.members[i].rack)
}

func (u *balancer) assign(p message.PartitionID, to int) {
	u.members[to].assigned = append(u.members[to].assigned, p)
}

// leastLoadedOf returns the first of the members with the fewest partitions; -1 if may admits none.
// A nil may admits all.
func (u *balancer) leastLoadedOf(among []int, may func(int) bool) int {
	best := -1
	for _, i := range among {
		if (best < 0 || len(u.members[i].assigned) < len(u.members[best].assigned)) && (may == nil || may(i)) {
			best = i
		}
	}
	return best
}
