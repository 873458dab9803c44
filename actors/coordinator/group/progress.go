package group

import (
	"time"

	"github.com/troupe-broker/troupe/internal/protocol"
)

// This file reports why a group does not advance. No decision depends on what it keeps, and none of
// it is in the log.

const (
	// rebalancesKept is how many rebalances a group remembers, and how many presences.
	rebalancesKept = 16
	// rebalanceMerge is the time within which several rebalances count as one.
	rebalanceMerge = time.Second
)

// noteRebalance remembers the time of a rebalance.
func (o *Group) noteRebalance(now time.Time) {
	o.notePresence(now)
	n := len(o.rebalances)
	if n > 0 && now.Sub(o.rebalances[n-1]) < rebalanceMerge {
		return
	}
	o.rebalances = append(o.rebalances[max(0, n+1-rebalancesKept):], now)
}

// presence is a period in which a group has members. ended is zero while it lasts.
type presence struct{ began, ended time.Time }

// notePresence begins or ends a presence, if the first member has joined or the last has left.
func (o *Group) notePresence(at time.Time) {
	n, isPresent := len(o.presences), len(o.members) > 0 || o.consumerGroup != nil && len(o.consumerGroup.members) > 0
	switch wasPresent := o.presentSince() >= 0; {
	case isPresent && !wasPresent:
		o.presences = append(o.presences[max(0, n+1-rebalancesKept):], presence{began: at})
	case wasPresent && !isPresent:
		o.presences[n-1].ended = at
	}
}

// presentSince returns since when the group has had members, in milliseconds; -1: it has none.
func (o *Group) presentSince() int64 {
	if n := len(o.presences); n > 0 && o.presences[n-1].ended.IsZero() {
		return max(o.presences[n-1].began.UnixMilli(), 0)
	}
	return -1
}

// moveHistory is how the committed offset of a partition has changed. A commit of the same offset
// is no move, because clients that commit on a timer repeat it while they are stuck.
type moveHistory struct {
	count int
	// first and last are the times of moves, in milliseconds.
	first, last int64
	// interval is the time between the last two moves.
	interval time.Duration
	// work has the times that members took for a move, and mean their fading mean.
	work protocol.Peak
	mean time.Duration
	// pauses has the intervals in which the group was without members at some time.
	pauses protocol.Peak
}

// meanMoves is about how many moves the mean of a moveHistory covers.
const meanMoves = 8

// add notes a move. The times are in milliseconds, and presentSince is -1 without members.
func (h *moveHistory) add(at, presentSince int64) {
	previous := h.last
	h.last = at
	h.count++
	if h.count == 1 {
		h.first = at
		return
	}
	h.interval = time.Duration(max(at-previous, 1)) * time.Millisecond
	if presentSince < 0 || presentSince > previous {
		h.pauses.Add(at, h.interval)
	}
	if presentSince >= 0 {
		took := time.Duration(max(at-max(previous, presentSince), 1)) * time.Millisecond
		h.work.Add(at, took)
		h.mean += (took - h.mean) / time.Duration(min(h.count-1, meanMoves))
	}
}

func (h *moveHistory) progress(now time.Time) protocol.OffsetProgress {
	p := protocol.OffsetProgress{Unchanged: now.Sub(time.UnixMilli(h.last)), Interval: h.interval, Moves: h.count,
		Known: now.Sub(time.UnixMilli(h.first)), Longest: h.work.Longest, Mean: h.mean, Pause: h.pauses.Longest}
	if p.Longest > 0 {
		p.LongestAge = now.Sub(time.UnixMilli(h.work.Began))
	}
	return p
}

// silence is the time since the member's session was renewed.
func (m *member) silence(now time.Time) time.Duration {
	if m.joinCaller != 0 || m.syncCaller != 0 || m.isNew {
		return 0
	}
	return max(m.sessionTimeout-m.deadline.Sub(now), 0)
}

// progress returns the progress of a group of either type.
func (g *Groups) progress(now time.Time, o *Group) *protocol.GroupProgress {
	p := &protocol.GroupProgress{Members: map[string]protocol.MemberProgress{}, Offsets: map[string]map[int32]protocol.OffsetProgress{}}
	for _, at := range o.rebalances {
		p.Rebalances = append(p.Rebalances, now.Sub(at))
	}
	o.notePresence(now) // the first member may wait for its first generation
	for _, one := range o.presences {
		reported := protocol.Presence{Began: now.Sub(one.began)}
		if !one.ended.IsZero() {
			reported.Ended = max(now.Sub(one.ended), 1)
		}
		p.Presences = append(p.Presences, reported)
	}
	for _, m := range o.members {
		p.Members[m.id] = o.memberProgress(now, m)
	}
	if o.state == preparing && !o.rebalance.initial {
		for id, until := range o.pendingJoins {
			left := earliest(until, o.rebalance.due).Sub(now)
			p.Members[id] = protocol.MemberProgress{Step: protocol.StepJoin, Waited: now.Sub(o.stateSince), Left: left}
		}
	}
	if o.consumerGroup != nil {
		for _, c := range o.consumerGroup.members {
			p.Members[c.id] = g.consumerProgress(now, o, c)
		}
	}
	for _, h := range o.holds.list {
		if m, ok := p.Members[h.member]; ok {
			m.Silent = 0
			p.Members[h.member] = m
		}
	}
	for topic, partitions := range o.offsets {
		if protocol.IsAlias(topic) || !o.hasCommitsIn(topic) {
			continue
		}
		p.Offsets[topic] = make(map[int32]protocol.OffsetProgress, len(partitions))
		isUnsubscribed := o.presentSince() >= 0 && (o.consumerGroup != nil || o.protocolType == consumerProtocol) && !o.subscribes(topic)
		for index, is := range partitions {
			if is.start != noStart {
				continue
			}
			one := is.moves.progress(now)
			one.Unsubscribed = isUnsubscribed
			p.Offsets[topic][index] = one
		}
	}
	return p
}

func (o *Group) memberProgress(now time.Time, m *member) protocol.MemberProgress {
	p := protocol.MemberProgress{Silent: m.silence(now), Session: m.sessionTimeout, Heartbeat: m.longestSilence,
		Assigned: min(now.Sub(o.stateSince), now.Sub(m.syncedAt)), MaxPoll: m.rebalanceTimeout}
	switch {
	case o.rebalance.due.IsZero() || o.rebalance.initial:
		return p
	case o.state == preparing && m.joinCaller == 0:
		p.Step = protocol.StepJoin
	case o.state == completing && m.id == o.leader:
		p.Step = protocol.StepAssign
	case o.state == stable && !m.synced:
		p.Step = protocol.StepSync
	default:
		return p
	}
	p.Waited = now.Sub(o.stateSince)
	p.Left = o.rebalance.due.Sub(now)
	return p
}

func (g *Groups) consumerProgress(now time.Time, o *Group, c *consumerMember) protocol.MemberProgress {
	p := protocol.MemberProgress{Assigned: now.Sub(c.reconciledAt), MaxPoll: c.rebalanceTimeout}
	if c.reconciledAt.IsZero() {
		p.Assigned = now.Sub(o.stateSince)
	}
	p.Session, p.Heartbeat = g.cluster.HeartbeatTiming(o.name)
	step, due := protocol.StepRevoke, c.revocationDeadline
	if c.classic != nil {
		p.Session = c.classic.sessionTimeout
		step, due = protocol.StepJoin, c.classic.rebalanceDeadline
	}
	p.Silent = max(p.Session-c.deadline.Sub(now), 0)
	if !due.IsZero() {
		p.Step = step
		p.Left = due.Sub(now)
		p.Waited = c.rebalanceTimeout - p.Left
	}
	return p
}
