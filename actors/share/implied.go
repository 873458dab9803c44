package share

import (
	"time"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
	"github.com/troupe-broker/troupe/actors/share/delivery"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/persistence/vfs"
)

// lettersPatience is how long retention waits for implied dead letters that cannot be written.
const lettersPatience = time.Minute

// claimFacts decide what the safeguards demand of a removal for one group.
type claimFacts struct {
	// isInUse: the metadata names the topic for the group, until a week after its last member.
	isInUse     bool
	isCompacted bool
	// hasChosenAge: somebody has set the retention.ms that the topic has.
	hasChosenAge bool
	isDiskShort  bool
	lettersFail  bool
}

// claim returns the demand of a group's implied protections. It never keeps records that somebody
// has chosen to delete, and never fills a disk.
func (f claimFacts) claim(implied setting.Implied) delivery.Claim {
	if !f.isInUse || f.isCompacted || f.isDiskShort {
		return delivery.Claim{}
	}
	return delivery.Claim{Holds: implied.Hold && !f.hasChosenAge, Letters: implied.RemovalLetters && !f.lettersFail}
}

// noteClaimFacts updates a group's facts for a removal. It warns before a short disk ends a claim.
func (g *group) noteClaimFacts(c stage.Context, p *partition, m *message.PermitRemoval) {
	topic, since := p.topicName(), g.letters.failingSince
	space := vfs.SpaceOf(c.FS()).State()
	wasShort := g.claimFacts.isDiskShort
	g.claimFacts = claimFacts{
		isInUse:      p.image.Config(message.ResourceQueue, g.name)[topic] != "",
		isCompacted:  p.isCompacted,
		hasChosenAge: !p.image.TopicConfig(p.image.TopicByID(p.id.Topic), p.layers).HeldByGroups,
		lettersFail:  !since.IsZero() && c.Now().Sub(since) >= lettersPatience,
	}
	neededFrom := g.neededFrom(m)
	g.claimFacts.isDiskShort = p.image.EndsHolds(space.Full, space.Shortfall())
	if !wasShort && neededFrom < min(g.neededFrom(m), m.End()) {
		c.Log().Warn("retention no longer waits for a share group: the disk is short of space",
			"group", g.name, "topic", topic, "partition", p.id.Index)
	}
}
