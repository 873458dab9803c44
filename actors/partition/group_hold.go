package partition

import (
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/persistence/log"
	"github.com/troupe-broker/troupe/persistence/logview"
	"github.com/troupe-broker/troupe/persistence/vfs"
)

// groupHold keeps the built-in retention from deleting what consumer groups still need. Every
// replica asks for itself, so a new leader has the records too. The sweep waits in the queueGate.
//
//	Sweep ─▶ ReadGroupHold ─▶ broker actor ─▶ GroupHoldRead ─▶ Sweep again
//
// A short disk ends that hold, and the one of records whose timestamps are older than their
// arrival.
type groupHold struct {
	// answer is valid until the next sweep begins; nil if there is none.
	answer *message.GroupHoldRead
	// isLogged is set once the present hold was logged.
	isLogged bool
}

// limitRetention returns the part of the disk's retention that may be applied now, and the hold of
// the tier. waits is set if the sweep is repeated with an answer.
func (h *groupHold) limitRetention(
	c stage.Context, l localLog, leadsTier bool, old log.Retention,
) (_ log.Retention, tier logview.Hold, waits bool) {
	isTiered := l.leadership.Config.Remote.Copy || l.leadership.Tier.HasRecords()
	isShort := !isTiered && isDiskShort(c)
	if isShort {
		old = endArrivalHold(c, l, old)
	}
	if !isHeldByGroups(c, l.leadership) || !hasExpired(c, l, isTiered, leadsTier, old) {
		*h = groupHold{}
		return old, tier, false
	}
	waits = h.refresh(c, l)
	hold := holdOf(h.answer)
	if isTiered { // the disk gives up only what is uploaded
		return old, hold, waits
	}
	held := old
	held.Hold = hold
	if waits || expiredCount(c, l, held) == expiredCount(c, l, old) {
		return held, tier, waits
	}
	if isShort {
		c.Log().Warn("deleting old records that a group may still need: the disk is short of space", h.describe(l)...)
		return old, tier, false
	}
	if !h.isLogged {
		h.isLogged = true
		c.Log().Warn("old records are kept until a group has read them, or the disk is short", h.describe(l)...)
	}
	return held, tier, false
}

// refresh takes the answer that repeats a sweep, or asks for one. It reports whether it has none.
func (h *groupHold) refresh(c stage.Context, l localLog) (waits bool) {
	g := l.queues
	switch {
	case g.granted == nil:
		h.answer = nil
	case g.granted.purpose == forGroups && g.granted.held == nil:
		h.answer = &message.GroupHoldRead{IsIncomplete: true}
	case g.granted.purpose == forGroups:
		h.answer = g.granted.held
	}
	if h.answer == nil {
		g.askForSweep(c, forGroups, message.BrokerAt(c.Self().Node), &message.ReadGroupHold{Partition: l.carried.ID},
			permitTimeout)
	}
	return h.answer == nil
}

func (h *groupHold) describe(l localLog) []any {
	attributes := []any{"topic", l.leadership.TopicName, "partition", l.carried.ID.Index}
	if held := h.answer.Hold; held != nil {
		return append(attributes, "group", held.Group, "offset", held.Offset)
	}
	return append(attributes, "err", "a group coordinator has not answered")
}

// holdOf returns what an answer keeps. Without a complete one, that is every record.
func holdOf(m *message.GroupHoldRead) logview.Hold {
	switch {
	case m == nil || m.IsIncomplete:
		return logview.HoldFrom(0)
	case m.Hold != nil:
		return logview.HoldFrom(m.Hold.Offset)
	}
	return logview.Hold{}
}

// isHeldByGroups reports whether groups can hold a replica's records. A mirror's copy follows its
// source instead.
func isHeldByGroups(c stage.Context, l *message.Leadership) bool {
	return l.Config.HeldByGroups && !l.Internal && !l.Mirrored && hasLevel8(c)
}

// hasExpired reports whether retention would delete something for its age, without a hold.
func hasExpired(c stage.Context, l localLog, isTiered, leadsTier bool, old log.Retention) bool {
	if !isTiered {
		old.Bytes = -1
		return expiredCount(c, l, old) != 0
	}
	age, tier := l.leadership.Config.MaxAgeMillis(c.Now()), l.leadership.Tier
	return leadsTier && age >= 0 && tier.HasRecords() && tier.OldestMillis < c.Now().UnixMilli()-age
}

// expiredCount returns how many segments a retention deletes; -1 if that is unknown.
func expiredCount(c stage.Context, l localLog, r log.Retention) int {
	all, err := l.ExpiredSegments(r, c.Now())
	if err != nil {
		return -1
	}
	return len(all)
}

// endArrivalHold returns the retention that goes by timestamps alone, as Kafka's does.
func endArrivalHold(c stage.Context, l localLog, old log.Retention) log.Retention {
	byTimestamps := old
	byTimestamps.ByArrival = false
	if old.ByArrival && l.queues.granted == nil && expiredCount(c, l, byTimestamps) > expiredCount(c, l, old) {
		c.Log().Warn("deleting recent records by their old timestamps: the disk is short of space",
			"topic", l.leadership.TopicName, "partition", l.carried.ID.Index)
	}
	return byTimestamps
}

// isDiskShort reports whether the holds of the safeguards end on this node.
func isDiskShort(c stage.Context) bool {
	s := vfs.SpaceOf(c.FS()).State()
	return nodeImage(c).EndsHolds(s.Full, s.Shortfall())
}

// hasLevel8 reports whether all nodes know the messages about arrivals and holds.
func hasLevel8(c stage.Context) bool {
	img := nodeImage(c)
	return img != nil && img.Level() >= message.Level8
}
