package check

import (
	"time"

	"github.com/troupe-broker/troupe/actors/message"
)

// Group is what the members of a consumer group know together.
type Group struct {
	Name    string
	history *History
	// generation is the largest in which a member got its assignment.
	generation       int32
	owners           map[generationPartition]string
	committedOffsets map[*Partition]int64 // the largest whose commit was acknowledged
	// unansweredCommits holds offsets whose commits got no response.
	unansweredCommits map[*Partition]map[int64]bool
	ownerships        map[*Partition]ownership
	memberEpochs      map[string]int32 // of KIP-848 members, by member id
}

// ownership is a KIP-848 member's hold on a partition. Until then it may only lose the partition by
// revoking it.
type ownership struct {
	member string
	until  time.Duration
}

// generationPartition is a partition in one generation.
type generationPartition struct {
	generation int32
	partition  *Partition
}

// Group returns the group of a name, and creates it if needed.
func (h *History) Group(name string) *Group {
	for _, g := range h.groups {
		if g.Name == name {
			return g
		}
	}
	g := &Group{Name: name, history: h, owners: map[generationPartition]string{}, committedOffsets: map[*Partition]int64{}, unansweredCommits: map[*Partition]map[int64]bool{}, ownerships: map[*Partition]ownership{}, memberEpochs: map[string]int32{}}
	h.groups = append(h.groups, g)
	return g
}

// Generation returns the floor for a member that starts to join now.
func (g *Group) Generation() int32 { return g.generation }

// CheckGeneration checks the generation that a member got. floor is from before it joined.
func (g *Group) CheckGeneration(member string, floor, generation int32) {
	if generation < floor {
		g.history.Fail(GenerationsRise, "Group %s: %s joined generation %d, and others had an assignment in %d before.", g.Name, member, generation, floor)
	}
}

// CheckAssignment checks a member's assignment in a generation.
func (g *Group) CheckAssignment(member string, generation int32, partitions []*Partition) {
	g.generation = max(g.generation, generation)
	for _, p := range partitions {
		at := generationPartition{generation, p}
		if other, has := g.owners[at]; has && other != member {
			g.history.Fail(OneOwnerPerGeneration, "Group %s: in generation %d both %s and %s read %s.", g.Name, generation, other, member, p)
		}
		g.owners[at] = member
	}
}

// CheckOwner checks that a member is the only owner of its partitions, which it has from now until
// at least another time. A node's clock that jumps ahead ends sessions sooner by that much in a
// simulated world; a real machine uses the monotonic clock.
func (g *Group) CheckOwner(member string, partitions []*Partition, now, until time.Duration) {
	for _, p := range partitions {
		if c, has := g.ownerships[p]; has && c.member != member && c.until-g.history.ClockAhead > now && until > now {
			g.history.Fail(OneHolderAtATime, "Group %s: %s was assigned %s, which %s owns until at least %v.", g.Name, member, p, c.member, c.until)
		}
		if until > now {
			g.ownerships[p] = ownership{member, until}
		}
	}
}

// Revoked records that a member has reported that it has revoked partitions.
func (g *Group) Revoked(member string, partitions []*Partition) {
	for _, p := range partitions {
		if g.ownerships[p].member == member {
			delete(g.ownerships, p)
		}
	}
}

// AllOwned reports whether each partition has an owner. Classic members do not report when they
// stop, so with any of them in the group the answer is true.
func (g *Group) AllOwned(partitions []*Partition, now time.Duration) bool {
	if len(g.owners) > 0 {
		return true
	}
	for _, p := range partitions {
		if c, has := g.ownerships[p]; !has || c.until <= now {
			return false
		}
	}
	return true
}

// CheckMemberEpoch checks the epoch that a KIP-848 member got. floor is from before its request.
// joins: it had no epoch before.
func (g *Group) CheckMemberEpoch(id string, floor, epoch int32, joins bool) {
	was := g.memberEpochs[id]
	if joins {
		was = floor
	}
	if epoch < was {
		g.history.Fail(GenerationsRise, "Group %s: member %s got epoch %d after %d.", g.Name, id, epoch, was)
	}
	g.memberEpochs[id] = epoch
	g.generation = max(g.generation, epoch)
}

// Floor returns the lower bound for a fetch of the group's offset that starts now; -1 if none was
// committed.
func (g *Group) Floor(p *Partition) int64 {
	if at, ok := g.committedOffsets[p]; ok {
		return at
	}
	return -1
}

// Committed records an acknowledged commit.
func (g *Group) Committed(p *Partition, offset int64) {
	g.committedOffsets[p] = max(g.Floor(p), offset)
}

// CommitUnanswered records a commit without a response. It may wait on an abandoned connection and
// take effect late, after commits of greater offsets by the same member in the same epoch.
func (g *Group) CommitUnanswered(p *Partition, offset int64) {
	if g.unansweredCommits[p] == nil {
		g.unansweredCommits[p] = map[int64]bool{}
	}
	g.unansweredCommits[p][offset] = true
}

// CheckFetchedOffset checks a group's offset against the floor from before the request. After
// an unclean election or a recovery, the coordinator moves offsets back to the end of the log.
func (g *Group) CheckFetchedOffset(member string, p *Partition, floor, offset int64) {
	if p.recoveredEnd != nil {
		floor = min(floor, *p.recoveredEnd)
	}
	if offset < floor && !g.unansweredCommits[p][offset] && !p.Topic.UncleanElected {
		g.history.Fail(CommittedOffsetsStay, "Group %s: %s got for %s the offset %d, after %d was committed.", g.Name, member, p, offset, floor)
	}
}

// Refused records that a member got an error it should not get.
func (g *Group) Refused(member, what string, code message.Code) {
	g.history.Fail(MembersGoOn, "Group %s: %s is refused %s with code %d.", g.Name, member, what, code)
}
