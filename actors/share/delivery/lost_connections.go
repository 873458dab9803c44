package delivery

import (
	"slices"

	"github.com/troupe-broker/troupe/actors/message"
)

// A lost connection may be a crashed worker or a restarted proxy. With keep-alive the group
// decides: the leases of the connection stay, and end as a crash when their member is gone.

// KeepsLocks reports whether a member keeps its records after the end of a session.
func (q *Queue) KeepsLocks(m *message.EndShareSession) bool {
	return m.Detached || (m.Lost && q.settings.KeepAlive > 0)
}

// disconnect leaves the lease of a lost connection to its member. The inquiry for a lone record
// begins now, because the member's other partitions may have new leaders when the lease ends.
func (q *Queue) disconnect(now int64, l *lease) {
	member := l.session.Member
	l.lostAt = now
	q.locks.detach(l)
	q.locks.hasDisconnected = true
	l.accompanied = q.locks.heldBy(member) > 1
	if !l.accompanied && !l.isolated {
		inquiry := Inquiry{Member: member, Since: l.began - crashSpreadMillis, lease: l}
		q.locks.inquiries = append(q.locks.inquiries, inquiry)
	}
}

// EndAbandoned ends the leases of lost connections whose members have left the group. askedAt is
// when the members were requested; the member of a later connection may have joined since.
func (q *Queue) EndAbandoned(now, askedAt int64, members []message.LiveShareMember) {
	q.locks.hasDisconnected = false
	for _, l := range q.locks.leases {
		isHolder := func(m message.LiveShareMember) bool { return m.Member == l.session.Member }
		switch {
		case l.lostAt == 0 || l.held == 0 || l.phase == inquired:
		case l.lostAt > askedAt || slices.ContainsFunc(members, isHolder):
			q.locks.hasDisconnected = true
		default:
			l.phase = running
			l.dropped = true
			q.locks.endAt(l, now)
		}
	}
	q.Advance(now)
}
