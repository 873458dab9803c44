package partition

import (
	"slices"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
)

// leadsTier reports whether this replica changes a tier.
func (p *Partition) leadsTier() bool {
	l := p.replica.Leadership()
	return l.Config.Remote.Enabled && p.replica.Leads()
}

// tierState returns the tiering of this leader epoch. Other replicas have none, to save memory.
func (p *Partition) tierState() *tiering {
	if p.tiering == nil {
		p.tiering = new(tiering)
	}
	return p.tiering
}

// endTiering gives up what is under way. The controller refuses it, and the collector deletes it.
func (p *Partition) endTiering(c stage.Context) {
	if p.tiering == nil {
		return
	}
	for _, d := range p.tiering.deletions {
		c.Answer(d.from, &message.RecordsDeleted{Code: message.NotLeaderOrFollower, LowWatermark: -1})
	}
	p.tiering = nil
}

func (p *Partition) tierLog() tierLog {
	return tierLog{Log: p.log, id: p.carried.ID, leadership: p.replica.Leadership(), published: &p.published,
		isPublished: p.viewPublished && p.leadsTier(), deletions: p.deletions}
}

// tierIdle reports whether the log may be closed.
func (p *Partition) tierIdle() bool {
	return !p.tierLog().needsUpload() && p.tiering.isIdle()
}

// checkTierSoon schedules a check if there is anything to do.
func (p *Partition) checkTierSoon(c stage.Context) {
	if !p.leadsTier() || p.tiering != nil && p.tiering.scheduled || p.tierIdle() {
		return
	}
	t := p.tierState()
	t.scheduled = true
	c.After(min(tierCheckInterval, p.replica.Leadership().Config.Remote.UploadInterval), &checkTier{t})
}

// advanceTier begins the next change of the tier, if one is due.
func (p *Partition) advanceTier(c stage.Context) {
	if p.phase != open || !p.leadsTier() {
		return
	}
	t := p.tierState()
	p.continueDeletions(c)
	t.advance(c, p.tierLog())
	p.checkTierSoon(c)
}

// receiveTier dispatches the steps of a change.
func (p *Partition) receiveTier(c stage.Context) {
	t := p.tiering
	if m, ok := c.Message().(*checkTier); ok && m.of == t {
		t.scheduled = false
		p.advanceTier(c)
		return
	}
	if t == nil || t.request == 0 || c.Answers() != t.request {
		return
	}
	t.answered(c, p.tierLog())
	p.advanceTier(c)
}

// continueDeletions hands the deletions that the tier has on to the disk.
func (p *Partition) continueDeletions(c stage.Context) {
	start := p.replica.Leadership().Tier.OrZero().Start
	p.tiering.deletions = slices.DeleteFunc(p.tiering.deletions, func(d deletion) bool {
		if d.target <= start {
			p.deleteRecords(c, d.from, &message.DeleteRecords{Offset: d.target})
		}
		return d.target <= start
	})
}
