package group

import (
	"time"

	"github.com/troupe-broker/troupe/internal/protocol"
)

// This file reports why a group does not advance. No decision depends on what it keeps, and none of
// it is in the log.

const (
	// rebalancesKept is how many rebalances a group remembers.
	rebalancesKept = 16
	// rebalanceMerge is the time within which several rebalances count as one.
	rebalanceMerge = time.Second
)

// noteRebalance remembers the time of a rebalance.
func (o *Group) noteRebalance(now time.Time) {
	n := len(o.rebalances)
	if n > 0 && now.Sub(o.rebalances[n-1]) < rebalanceMerge {
		return
	}
	o.rebalances = append(o.rebalances[max(0, n+1-rebalancesKept):], now)
}

// follow sets when an offset has changed, given the one that it replaces. Clients that commit on a
// timer repeat an offset while they are stuck.
func (is *offset) follow(was offset, existed bool) {
	switch {
	case !existed:
		is.changeTime = is.commitTime
	case was.offset == is.offset:
		is.changeTime = was.changeTime
		is.changeInterval = was.changeInterval
	default:
		is.changeTime = is.commitTime
		is.changeInterval = max(is.commitTime-was.changeTime, 1)
	}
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
		p.Offsets[topic] = make(map[int32]protocol.OffsetProgress, len(partitions))
		for index, is := range partitions {
			p.Offsets[topic][index] = protocol.OffsetProgress{
				Unchanged: now.Sub(time.UnixMilli(is.changeTime)), Interval: time.Duration(is.changeInterval) * time.Millisecond}
		}
	}
	return p
}

func (o *Group) memberProgress(now time.Time, m *member) protocol.MemberProgress {
	p := protocol.MemberProgress{Silent: m.silence(now), Session: m.sessionTimeout, Heartbeat: m.longestSilence,
		Assigned: min(now.Sub(o.stateSince), now.Sub(m.syncedAt))}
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
	p := protocol.MemberProgress{Assigned: now.Sub(c.reconciledAt)}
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
