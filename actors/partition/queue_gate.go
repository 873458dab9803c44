package partition

import (
	"math"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/persistence/log"
)

// permitTimeout is how long the share groups may take to permit a removal.
const permitTimeout = 10 * time.Second

// queueGate keeps retention and compaction from taking the unfinished records of queues. A message
// that would remove some is handled a second time, with the answer of the leader's share actor.
// Without an answer nothing is removed.
//
//	Sweep, checkDirty, Compact ─▶ PermitRemoval ─▶ share actor ─▶ RemovalPermitted ─▶ again
//
// The metadata names the topics of queues, so the replicas of other topics ask nobody.
type queueGate struct {
	// asks has at most one element for each purpose.
	asks []*permitAsk
	// granted is the ask whose message is being handled again; nil at other times.
	granted *permitAsk
}

// permitPurpose is what a permit is for.
type permitPurpose uint8

const (
	forSweep permitPurpose = iota
	forTrim
	forDirtyCheck
	forPass
	forObjects // the uploader answers: see objectCheck
	forGroups  // the broker actor answers: see groupHold
)

// permitAsk is a PermitRemoval with the message that waits for it.
type permitAsk struct {
	id          stage.RequestID
	purpose     permitPurpose
	leaderEpoch int32
	waiting     request
	// below is the answer; 0 if there was none.
	below int64
	// checked is the answer for the purpose forObjects; nil if there was none.
	checked *message.ObjectsChecked
	sentAt  time.Time
	// held is the answer for the purpose forGroups; nil if there was none.
	held *message.GroupHoldRead
}

// hasQueues reports whether removals need a permit. No group can make an internal topic grow.
func (l localLog) hasQueues(c stage.Context) bool {
	if img := nodeImage(c); img != nil {
		l.carried.hasQueues = len(img.QueuesOf(l.leadership.TopicName)) > 0
	}
	return l.carried.hasQueues && !l.leadership.Internal
}

func (g *queueGate) idle() bool { return len(g.asks) == 0 && g.granted == nil }

// askForSweep sends a request whose answer repeats the sweep, unless one of that purpose is open.
// It returns when the open request was sent.
func (g *queueGate) askForSweep(
	c stage.Context, purpose permitPurpose, to message.Address, m any, timeout time.Duration,
) time.Time {
	if at := slices.IndexFunc(g.asks, func(a *permitAsk) bool { return a.purpose == purpose }); at >= 0 {
		return g.asks[at].sentAt
	}
	g.asks = append(g.asks, &permitAsk{id: c.Ask(to, m, timeout), purpose: purpose, sentAt: c.Now(),
		waiting: request{message: &message.Sweep{}}})
	return c.Now()
}

// permit returns the offset below which the present message may remove records.
func (g *queueGate) permit(purpose permitPurpose) (below int64, answered bool) {
	if g.granted == nil || g.granted.purpose != purpose {
		return 0, false
	}
	return g.granted.below, true
}

// ask asks for a permit. It reports false if another message waits for the same.
func (g *queueGate) ask(c stage.Context, l localLog, purpose permitPurpose, m *message.PermitRemoval, r request) bool {
	for _, a := range g.asks {
		if a.purpose == purpose {
			return false
		}
	}
	m.Partition = l.carried.ID
	id := c.Ask(message.SharesAt(l.leadership.Leader), m, permitTimeout)
	g.asks = append(g.asks, &permitAsk{id: id, purpose: purpose, leaderEpoch: l.leadership.LeaderEpoch, waiting: r})
	return true
}

// intercept reports whether a message answers an ask. It then passes the waiting one to receive.
func (g *queueGate) intercept(c stage.Context, leaderEpoch int32, receive stage.Actor) bool {
	for i, a := range g.asks {
		if a.id != c.Answers() {
			continue
		}
		g.asks = append(g.asks[:i], g.asks[i+1:]...)
		if m, ok := c.Message().(*message.RemovalPermitted); ok && a.leaderEpoch == leaderEpoch {
			a.below = m.Below
			if m.More && a.purpose == forSweep {
				c.Send(c.Self(), a.waiting.message)
			}
		}
		a.checked, _ = c.Message().(*message.ObjectsChecked)
		a.held, _ = c.Message().(*message.GroupHoldRead)
		g.granted = a
		receive.Receive(heldContext{c, a.waiting})
		g.granted = nil
		return true
	}
	return false
}

// limitRetention returns the part of the disk's retention that the queues permit now.
//
// A follower deletes only what is below its leader's log start. So it has every record that a group
// may need when it leads, also after a reset. A short disk ends that for groups without settings.
func (g *queueGate) limitRetention(c stage.Context, l localLog, leads bool, old log.Retention) log.Retention {
	// The disk of a tiered log gives up only what is uploaded: see tierPermit.
	if l.leadership.Config.Remote.Copy || l.leadership.Tier.HasRecords() || !l.hasQueues(c) {
		return old
	}
	allBelow := log.Retention{Age: -1, Bytes: 0, Below: min(l.Start(), old.Below)}
	if img := nodeImage(c); !leads && img != nil && isDiskShort(c) && !img.HasChosenQueue(l.leadership.TopicName) {
		return old
	}
	if !leads {
		return allBelow
	}
	wanted, err := l.wantedRemoval(old, c.Now())
	if err != nil {
		c.Log().Warn("old segments not deleted; the next sweep tries again",
			"topic", l.leadership.TopicName, "err", err)
		return allBelow
	}
	below, answered := g.permit(forSweep)
	if !answered && len(wanted.Expired) > 0 {
		g.ask(c, l, forSweep, wanted, request{message: &message.Sweep{}})
	}
	allBelow.Below = max(allBelow.Below, min(below, wanted.End(), old.Below))
	return allBelow
}

// wantedRemoval returns the request for what retention would delete from the disk.
func (l localLog) wantedRemoval(old log.Retention, now time.Time) (*message.PermitRemoval, error) {
	m := new(message.PermitRemoval)
	expired, err := l.ExpiredSegments(old, now)
	if err != nil {
		return nil, err
	}
	for _, s := range expired {
		m.Expired = append(m.Expired, message.ExpiredPart(s))
	}
	old.Age = -1
	oversize, err := l.ExpiredSegments(old, now)
	if len(oversize) > 0 {
		m.OversizeEnd = oversize[len(oversize)-1].End
	}
	return m, err
}

// limitCompaction returns the offset below which the log may be compacted. If ok is false, the
// message again is handled when that is known.
func (g *queueGate) limitCompaction(c stage.Context, l localLog, p permitPurpose, again any) (below int64, ok bool) {
	if !l.hasQueues(c) {
		return math.MaxInt64, true
	}
	if l.leadership.Mirrored { // no share actor runs beside a copy, which must keep the source's jobs
		return 0, true
	}
	if below, answered := g.permit(p); answered || l.leadership.Leader == message.NoNode {
		return below, true
	}
	g.ask(c, l, p, &message.PermitRemoval{Compaction: true}, request{message: again})
	return 0, false
}

// limitTrim returns the part of a DeleteRecords that is carried out now; ok is false for none. A
// client's needs no permit. A stream's limits are retention, and the stream repeats its request.
func (g *queueGate) limitTrim(c stage.Context, l localLog, leads bool, d deletion) (_ deletion, ok bool) {
	if d.from.Address.Kind != message.KindStream || !leads || !l.hasQueues(c) {
		return d, true
	}
	below, answered := g.permit(forTrim)
	again := request{d.from, &message.DeleteRecords{Offset: d.target}}
	switch {
	case below >= d.target:
		return d, true
	case !answered && g.ask(c, l, forTrim, &message.PermitRemoval{OversizeEnd: d.target}, again):
		return d, false
	}
	deletions{d}.answer(c, message.OffsetNotAvailable, -1)
	return deletion{target: below, from: stage.Caller{Address: d.from.Address}}, below > 0
}
