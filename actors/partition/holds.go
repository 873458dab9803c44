package partition

import (
	"time"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/partition/removal"
	"github.com/troupe-broker/troupe/actors/stage"
)

// holdsRefusedFor is how long a leader takes no hold after a shortage. Retention gets a turn
// meanwhile to make room on a full disk.
const holdsRefusedFor = 10 * time.Minute

// holding is the state of a leader whose log is being backed up. Other replicas have none.
type holding struct {
	holds removal.Holds
	timer stage.Timer // for the end of the next lease
	// beginners wait for what is under way: a canceled compaction pass may still replace a segment,
	// and the tier's start may still move.
	beginners []stage.Caller
	// deletions wait for a cut.
	deletions deletions
}

// checkHolds is a message of the partition to itself: a lease may be over.
type checkHolds struct{}

// all returns the holds. h may be nil.
func (h *holding) all() removal.Holds {
	if h == nil {
		return nil
	}
	return h.holds
}

// holdLog carries out a step of a hold.
func (p *Partition) holdLog(c stage.Context, m *message.HoldLog) {
	serves := p.phase == open && p.viewPublished && p.replica.Leads()
	// A leader with a full disk resigns only if its followers have room, but it always asks them.
	since := c.Now().Add(-holdsRefusedFor)
	wasShort := p.carried.resignedAt.After(since) || (serves && p.roomPoll.BeganAfter(since))
	if serves && m.Step == message.HoldBegin && p.holding == nil && !wasShort {
		p.holding = new(holding)
	}
	h, answer := p.holding, &message.LogHeld{}
	switch {
	case h == nil:
	case m.Step == message.HoldRelease:
		h.holds.Release(m.Token)
	case !serves:
	case m.Step == message.HoldBegin:
		h.holds.Begin(m.Token, c.Now())
		p.compaction.held = true
		p.compaction.cancel(c, p.localLog())
		p.tiers.postponeRetention()
		h.beginners = append(h.beginners, c.Caller())
		answer = nil
	case m.Step == message.HoldCut && p.compaction.pass != nil: // the backup has not waited
		h.holds.Release(m.Token)
	case m.Step == message.HoldCut:
		l := p.replica.Leadership()
		answer.View = h.holds.Cut(m.Token, p.log.View(p.published), l.Config.Remote.Enabled || l.Tier.HasRecords(), c.Now())
	case m.Step == message.HoldRead:
		answer.View = h.holds.Read(m.Token, m.From)
	case m.Step == message.HoldRenew:
		h.holds.Renew(m.Token, c.Now())
	}
	if answer != nil {
		c.Answer(c.Caller(), answer)
	}
	p.checkHolds(c)
}

// checkHolds ends the holds whose lease is over, and continues what no longer has to wait.
func (p *Partition) checkHolds(c stage.Context) {
	h := p.holding
	if h == nil {
		return
	}
	h.timer.Stop()
	if next := h.holds.Expire(c.Now()); next.IsZero() {
		p.holding = nil
		p.compaction.held = false
		p.compaction.sealedAtCheck = -1
		p.compaction.checkSoon(c, p.localLog())
	} else {
		h.timer = c.After(next.Sub(c.Now()), &checkHolds{})
	}
	p.answerBeginners(c, h)
	if !h.holds.AwaitCut() {
		waiting := h.deletions
		h.deletions = nil
		for _, d := range waiting {
			p.handleRequest(c, request{d.from, &message.DeleteRecords{Offset: d.target}})
		}
	}
}

// answerBeginners answers them once no removal is under way, or no hold is left. h may be nil.
func (p *Partition) answerBeginners(c stage.Context, h *holding) {
	if h == nil || len(h.holds) > 0 && (p.compaction.pass != nil || p.tiers.isExpiring()) {
		return
	}
	for _, from := range h.beginners {
		c.Answer(from, &message.LogHeld{})
	}
	h.beginners = nil
}

// endHolds ends all holds. Their backups take another cut.
func (p *Partition) endHolds(c stage.Context, code message.Code) {
	if h := p.holding; h != nil {
		h.deletions.answer(c, code, -1)
		h.deletions = nil
		h.holds = nil
		p.checkHolds(c)
	}
}
