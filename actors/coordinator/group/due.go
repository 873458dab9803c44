package group

import (
	"container/heap"
	"time"
)

// timer wakes the state machine for a group or one of its members. It may fire too early: the
// deadline is kept by the group or the member.
type timer struct {
	at        time.Time
	order     uint64 // timers of the same time fire in the order in which they were set
	group     *Group
	member    *member // nil: the group's rebalance
	consumer  *consumerMember
	pendingID string // an issued member id that has not joined; empty: none
	holds     bool   // the group's held heartbeats
	delegate  bool   // the group's delegate
}

type timers struct {
	queue []timer
	count uint64
}

func (t *timers) Len() int { return len(t.queue) }
func (t *timers) Less(i, j int) bool {
	a, b := &t.queue[i], &t.queue[j]
	return a.at.Before(b.at) || a.at.Equal(b.at) && a.order < b.order
}
func (t *timers) Swap(i, j int) { t.queue[i], t.queue[j] = t.queue[j], t.queue[i] }
func (t *timers) Push(x any)    { t.queue = append(t.queue, x.(timer)) }
func (t *timers) Pop() any {
	last := len(t.queue) - 1
	a := t.queue[last]
	t.queue[last] = timer{}
	t.queue = t.queue[:last]
	return a
}

func (t *timers) set(a timer) {
	t.count++
	a.order = t.count
	heap.Push(t, a)
}

// Due is the time of the next Expire; zero: never.
func (g *Groups) Due() time.Time {
	due := time.Time{}
	if len(g.timers.queue) > 0 {
		due = g.timers.queue[0].at
	}
	if at := g.offsets.txns.retryAt; !at.IsZero() && (due.IsZero() || at.Before(due)) {
		due = at
	}
	if g.settings.RetentionCheckInterval > 0 && len(g.byName) > 0 {
		if check := g.retentionChecked.Add(g.settings.RetentionCheckInterval); due.IsZero() || check.Before(due) {
			due = check
		}
	}
	return due
}

// Expire does everything that is due now.
func (g *Groups) Expire(now time.Time) Effects {
	for len(g.timers.queue) > 0 && !g.timers.queue[0].at.After(now) {
		g.timerFired(now, heap.Pop(&g.timers).(timer))
	}
	g.offsets.retryVerifications(now)
	if g.settings.RetentionCheckInterval > 0 && !now.Before(g.retentionChecked.Add(g.settings.RetentionCheckInterval)) {
		g.retentionChecked = now
		g.applyRetention(now)
	}
	return g.takeEffects(now)
}

// applyRetention deletes expired offsets, and the groups that are left with nothing.
func (g *Groups) applyRetention(now time.Time) {
	for _, o := range g.sorted() {
		g.offsets.expireOffsets(now, o)
		if o.state == empty && o.removable() && len(g.offsets.txns.partitionsOf(o.name)) == 0 {
			g.removeGroup(now, o)
		}
	}
	if g.offsets.ranges.unanswered == 0 {
		g.offsets.ranges = logRanges{}
	}
}

func (g *Groups) timerFired(now time.Time, a timer) {
	o := a.group
	if g.byName[o.name] != o {
		return
	}
	switch {
	case a.delegate:
		if o.delegate != nil && a.at.Equal(o.delegateTimerAt) {
			o.delegateTimerAt = time.Time{}
			g.runDelegate(now, o, o.delegate.Expire)
		}
	case a.holds:
		g.holdsDue(now, o)
	case a.pendingID != "":
		if until, waits := o.pendingJoins[a.pendingID]; waits && !until.After(now) {
			delete(o.pendingJoins, a.pendingID)
			g.afterMemberRemoved(now, o)
		}
	case a.consumer != nil:
		g.consumerDue(now, o, a.consumer)
	case a.member == nil:
		if !o.rebalance.due.IsZero() && !o.rebalance.due.After(now) {
			g.rebalanceDue(now, o)
		}
	default:
		a.member.timerSet = false
		g.sessionDue(now, o, a.member)
	}
}

// sessionDue removes a member whose session is over. The session of a member that waits for a reply
// goes on (S63), except for a new member, whose client may be gone.
func (g *Groups) sessionDue(now time.Time, o *Group, m *member) {
	if o.member(m.id) != m {
		return
	}
	if waits := m.joinCaller != 0 || m.syncCaller != 0; waits && !m.isNew {
		m.deadline = now.Add(m.sessionTimeout)
	}
	if m.deadline.After(now) {
		g.setSessionTimer(o, m)
		return
	}
	g.removeMember(now, o, m)
}

// renewSession begins a member's session anew.
func (g *Groups) renewSession(now time.Time, o *Group, m *member) {
	m.deadline = now.Add(m.sessionTimeout)
	if m.isNew {
		m.deadline = now.Add(newMemberTimeout)
	}
	g.setSessionTimer(o, m)
}

// setSessionTimer sets a timer for a member's deadline. One timer is enough: if it fires too early
// it is set again. An earlier one is added only when the deadline has moved forward.
func (g *Groups) setSessionTimer(o *Group, m *member) {
	if m.timerSet && !m.deadline.Before(m.timerAt) {
		return
	}
	m.timerSet = true
	m.timerAt = m.deadline
	g.timers.set(timer{at: m.deadline, group: o, member: m})
}

// setRebalanceTimer sets the deadline of a rebalance.
func (g *Groups) setRebalanceTimer(o *Group, due time.Time) {
	o.rebalance.due = due
	g.timers.set(timer{at: due, group: o})
}
