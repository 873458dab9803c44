package delivery

import (
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors/message"
)

// A lost connection may be a crashed worker or a restarted proxy. With keep-alive the heartbeats
// decide: the connection's leases stay, and end as a crash when their member is silent or gone.

// missedHeartbeats is how many intervals a member may be silent after a lost connection.
const missedHeartbeats = 3

// silence measures the time without a heartbeat by how far the member's session has run down.
//
// It needs neither the session timeout nor the clock of the coordinator, which can differ from this
// node's. A heartbeat or a new coordinator lengthens the session, and so begins a new silence.
type silence struct {
	// since is the time of the first sample; 0 before it.
	since int64
	// first and last are what was left of the session at the first and the latest sample.
	first, last int64
}

// observe adds a sample, and returns for how long the member has certainly sent no heartbeat.
func (s *silence) observe(now, sessionMillis int64) time.Duration {
	if s.since == 0 || sessionMillis > s.last {
		*s = silence{since: now, first: sessionMillis}
	}
	s.last = sessionMillis
	// A lowered session timeout shortens the session at once, so the time must have passed too.
	return time.Duration(min(s.first-s.last, now-s.since)) * time.Millisecond
}

// KeepsLocks reports whether a member keeps its records after the end of a session.
func (q *Queue) KeepsLocks(m *message.EndShareSession) bool {
	return m.Detached || (m.Lost && q.settings.KeepAlive > 0)
}

// disconnect leaves the lease of a lost connection to its member. The inquiry for a lone record
// begins now, because the member's other partitions may have new leaders when the lease ends.
func (q *Queue) disconnect(now int64, l *lease) {
	member := l.session.Member
	l.lostAt = now
	l.silence = silence{}
	q.locks.detach(l)
	q.locks.hasDisconnected = true
	l.accompanied = q.locks.heldBy(member) > 1
	if !l.accompanied && !l.isolated {
		inquiry := Inquiry{Member: member, Since: l.began - crashSpreadMillis, lease: l}
		q.locks.inquiries = append(q.locks.inquiries, inquiry)
	}
}

// EndAbandoned ends the leases of lost connections whose members have left the group, or have
// missed several heartbeats of an interval. askedAt is when the members were requested; the member
// of a later connection may have joined since.
func (q *Queue) EndAbandoned(now, askedAt int64, members []message.LiveShareMember, interval time.Duration) {
	isAlive := func(l *lease) bool {
		i := slices.IndexFunc(members, func(m message.LiveShareMember) bool { return m.Member == l.session.Member })
		return i >= 0 && l.silence.observe(now, members[i].SessionMillis) < missedHeartbeats*interval
	}
	q.locks.hasDisconnected = false
	for _, l := range q.locks.leases {
		switch {
		case l.lostAt == 0 || l.held == 0 || l.phase == inquired:
		case l.lostAt > askedAt || isAlive(l):
			q.locks.hasDisconnected = true
		default:
			l.phase = running
			l.dropped = true
			q.locks.endAt(l, now)
		}
	}
	q.Advance(now)
}
