package share

import (
	"math"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/share/delivery"
	"github.com/troupe-broker/troupe/actors/stage"
)

// removals answers the replicas that want to remove records. Records are evicted only while such a
// request waits, so a longer retention saves the rest.
//
//	PermitRemoval ─▶ load, find starts ─▶ evict ─▶ dead letters ─▶ save ─▶ RemovalPermitted
type removals struct {
	waiting []*removal
	// expired is what retention has last wanted to delete, under limits.
	expired []message.ExpiredPart
	limits  retentionLimits
	// requestedRound is the last save that a permit has asked for.
	requestedRound uint64
	// loggedAt is when a request last ran out of patience and was logged.
	loggedAt time.Time
}

// removal is a request without an answer.
type removal struct {
	*message.PermitRemoval
	from    stage.Caller
	arrived time.Time
	// groups are those that the metadata names for the topic.
	groups []string
	// permit is nil until it is decided. It is sent once the round of the ticket is saved.
	permit *message.RemovalPermitted
	ticket message.ShareTicket
}

const (
	// evictionTime is how long a request waits for dead letters before it is permitted a part.
	evictionTime = 3 * time.Second
	// removalPatience is how long it waits at all.
	removalPatience = evictionTime + askTimeout
)

// retentionLimits are the settings of a topic by which records expire.
type retentionLimits struct {
	deletes       bool
	millis, bytes int64
	pausedUntil   int64
}

func (p *partition) retentionLimits() retentionLimits {
	t := p.image.TopicConfig(p.image.TopicByID(p.id.Topic), p.layers)
	return retentionLimits{t.CleanupDelete, t.RetentionMillis, t.RetentionBytes, t.RetentionPausedUntil}
}

func (r *removals) add(c stage.Context, p *partition, m *message.PermitRemoval) {
	one := &removal{PermitRemoval: m, from: c.Caller(), arrived: c.Now(), groups: p.image.QueuesOf(p.topicName())}
	r.waiting = append(r.waiting, one)
	if len(m.Expired) > 0 {
		r.expired = m.Expired
		r.limits = p.retentionLimits()
	}
}

// metadataChanged forgets what has expired under other limits.
func (r *removals) metadataChanged(c stage.Context, p *partition) {
	if r.expired != nil && r.limits != p.retentionLimits() {
		r.expired = nil
		r.refuseWaiting(c)
	}
}

func (r *removals) refuseWaiting(c stage.Context) {
	for _, one := range r.waiting {
		c.Answer(one.from, &message.RemovalPermitted{})
	}
	r.waiting = nil
}

func (r *removals) considerTimes(next *nextTime) {
	for _, one := range r.waiting {
		next.consider(one.arrived.Add(evictionTime))
		next.consider(one.arrived.Add(removalPatience))
	}
}

// heldBytes returns the size of the expired parts that a group still needs.
func (r *removals) heldBytes(g *group) (bytes int64) {
	from := g.neededFrom(&message.PermitRemoval{})
	for _, part := range r.expired {
		if part.End > from {
			bytes += part.Bytes
		}
	}
	return bytes
}

// serveRemovals answers the requests that need not wait any longer.
func (s *Share) serveRemovals(c stage.Context) {
	s.removals.waiting = slices.DeleteFunc(s.removals.waiting, func(r *removal) bool {
		if r.permit == nil {
			s.decideRemoval(c, r)
		}
		switch {
		case r.permit != nil && r.ticket.Round <= s.store.saved:
			r.permit.Below = min(r.permit.Below, s.neededFrom(r)) // a group may have been reset
			c.Answer(r.from, r.permit)
		case c.Now().Sub(r.arrived) >= removalPatience:
			s.removals.logUnknown(c, &s.partition)
			c.Answer(r.from, &message.RemovalPermitted{})
		default:
			return false
		}
		return true
	})
}

// decideRemoval evicts records, and sets the permit when no more are worth waiting for.
func (s *Share) decideRemoval(c stage.Context, r *removal) {
	if s.view == nil || (s.store.exists() && !s.store.loaded) {
		return
	}
	settled, evicting := true, false
	for _, name := range r.groups {
		settled = s.findStart(c, name, r.arrived) && settled
	}
	if !settled {
		return
	}
	for _, g := range s.groups {
		g.noteClaimFacts(c, &s.partition, r.PermitRemoval)
		evicting = g.evict(c, &s.partition, r.PermitRemoval) || evicting
	}
	if evicting && c.Now().Sub(r.arrived) < evictionTime {
		return
	}
	r.permit = &message.RemovalPermitted{Below: s.neededFrom(r), More: evicting}
	// The next leader must find these records finished, and a replaced leader cannot save.
	if s.store.loaded {
		r.ticket = s.store.ticket()
		s.removals.requestSave(&s.store)
	}
}

// requestSave has the next round begin, also without changes.
func (r *removals) requestSave(s *store) {
	if round := s.ticket().Round; round > r.requestedRound {
		r.requestedRound = round
		s.saveNow()
	}
}

func (r *removals) logUnknown(c stage.Context, p *partition) {
	if c.Now().Sub(r.loggedAt) >= lostLogInterval {
		r.loggedAt = c.Now()
		c.Log().Warn("old records are kept: the state of their share groups is unavailable",
			"topic", p.topicName(), "partition", p.id.Index)
	}
}

// neededFrom returns the first offset that some group needs. A group that is beginning may need
// any.
func (s *Share) neededFrom(r *removal) int64 {
	from := int64(math.MaxInt64)
	for _, g := range s.groups {
		if g.isBeginning() && slices.Contains(r.groups, g.name) {
			return 0
		}
		from = min(from, g.neededFrom(r.PermitRemoval))
	}
	return from
}

// claim returns what a group may demand of the topic. Letters that were set up by somebody without
// a right to the topic hold nothing back.
func (g *group) claim() delivery.Claim {
	implied := g.claimFacts.claim(g.settings.Implied)
	letters := (g.settings.RemovalLetters || implied.Letters) && !g.permit.IsForeign
	return delivery.Claim{Letters: letters, Holds: g.settings.HoldsRetention || implied.Holds}
}

func (g *group) neededFrom(m *message.PermitRemoval) int64 {
	if g.state == nil {
		return math.MaxInt64
	}
	return g.claim().NeededFrom(g.state.Start(), m)
}

// evict kills the next records that give way to a removal, and reports whether that is under way.
func (g *group) evict(c stage.Context, p *partition, m *message.PermitRemoval) bool {
	if g.state == nil || g.claim() == (delivery.Claim{}) {
		return false
	}
	g.usedAt = c.Now() // the start moves past transaction markers only when the log is read
	end := min(g.claim().EvictionEnd(m), g.limit(p))
	if g.state.Start() >= end || g.letters.problem != "" {
		return false
	}
	g.state.Evict(c.Now().UnixMilli(), end)
	return g.state.HasDead() || (g.lacksIndexBelow(end) && g.problem.Code == message.OK)
}
