package group

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/coordinator/brain"
	"github.com/troupe-broker/troupe/actors/message"
)

// balanceBySearch defines balance: for each move it searches all partitions of a member.
func balanceBySearch(u *balancer) {
	load := func(i int) int { return len(u.members[i].assigned) }
	moveOne := func(from int) bool {
		best, to, isNear := -1, -1, false
		for at, p := range u.members[from].assigned {
			candidate := u.leastLoadedOf(u.subscribersOf(p), nil)
			isCloser := u.isInRack(p, candidate) && !u.isInRack(p, from)
			isBetter := to < 0 || load(candidate) < load(to) || (candidate == to && (isCloser || !isNear))
			if isBetter && load(candidate)+1 < load(from) {
				best, to, isNear = at, candidate, isCloser
			}
		}
		if best >= 0 {
			u.assign(u.members[from].assigned[best], to)
			u.members[from].assigned = slices.Delete(u.members[from].assigned, best, best+1)
		}
		return best >= 0
	}
	order := make([]int, len(u.members))
	for i := range order {
		order[i] = i
	}
	for moved := true; moved; {
		slices.SortStableFunc(order, func(a, b int) int { return cmp.Compare(load(b), load(a)) })
		moved = slices.ContainsFunc(order, moveOne)
	}
}

// The same assignments are as balanced, as sticky and as near to their racks.
func TestBalanceEqualsASearchOfAllPartitions(t *testing.T) {
	for seed := range uint64(1000) {
		random := rand.New(rand.NewPCG(seed, 1))
		topics := make([]int32, 1+random.IntN(8))
		for i := range topics {
			topics[i] = random.Int32N(25)
		}
		var members []memberPlan
		for round := range 5 {
			members = append(members, testMembers(1+random.IntN(3))...)
			masks := make([]uint64, len(members))
			for i := range members {
				members[i].rack = []string{"", "a", "b", "c"}[random.IntN(4)]
				masks[i] = random.Uint64() | -(seed % 2) // with odd seeds, all read everything
			}
			newPlan := func() *plan {
				p := testPlan(topics, slices.Clone(members), func(i, t int) bool { return masks[i]>>t&1 == 1 })
				p.hasReplicaInRack = func(id message.PartitionID, rack string) bool {
					key := uint64(id.Index)<<16 | uint64(id.Topic[0])<<8 | uint64(rack[0])
					return rand.NewPCG(seed, key).Uint64()%3 == 0
				}
				return p
			}
			got, want := newPlan(), newBalancer(newPlan())
			assignUniform(got)
			want.assignRest(want.keepPrevious())
			balanceBySearch(want)
			for i, m := range got.members {
				if !slices.Equal(m.assigned, want.members[i].assigned) {
					t.Fatalf("seed %d, round %d: member %d has %v, want %v", seed, round, i, m.assigned,
						want.members[i].assigned)
				}
			}
			members = nextMembers(got)[random.IntN(2):]
		}
	}
}

func TestASecondMemberCostsLittleForEachPartition(t *testing.T) {
	const partitions = 20_000
	topics := slices.Repeat([]int32{100}, partitions/100)
	alone := testPlan(topics, testMembers(1), allSubscribe)
	assignUniform(alone)
	two, lookups := testPlan(topics, append(nextMembers(alone), memberPlan{rack: "a"}), allSubscribe), 0
	two.hasReplicaInRack = func(p message.PartitionID, _ string) bool {
		lookups++
		return p.Index%3 == 0
	}
	assignUniform(two)
	if moved(two) != partitions/2 || lookups > partitions {
		t.Errorf("%d of %d partitions move, after %d look-ups of racks", moved(two), partitions, lookups)
	}
}

// BenchmarkJoin has a member join and leave a group with 20,000 partitions.
func BenchmarkJoin(b *testing.B) {
	topics, settings := testTopics{}, bounds
	settings.BatchBytesMax = 1 << 20
	settings.Consumer.SizeMax = 1000
	for i := range byte(200) {
		topics[fmt.Sprint("events-", i)] = testTopic{id: i + 1, partitions: 100}
	}
	for _, assignor := range Assignors() {
		for _, members := range []int{1, 100} {
			b.Run(fmt.Sprint(assignor, "/", members), func(b *testing.B) {
				g, names := New(settings, topics, brain.Env{}), slices.Collect(topics.TopicNames(""))
				beat := func(member int, epoch int32) {
					g.Decide(time.Unix(1, 0), 0, &message.ConsumerGroupHeartbeat{Group: "g", Member: fmt.Sprint(member),
						MemberEpoch: epoch, Topics: names, Assignor: assignor})
				}
				for i := range members {
					beat(i, message.JoinMemberEpoch)
				}
				for b.Loop() {
					beat(members, message.JoinMemberEpoch)
					beat(members, message.LeaveMemberEpoch)
				}
			})
		}
	}
}
