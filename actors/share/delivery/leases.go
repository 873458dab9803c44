package delivery

import (
	"cmp"
	"slices"

	"github.com/troupe-broker/troupe/actors/message"
)

// This file decides how long a lease lasts beyond its lock duration, and beyond its session.

const (
	// unconfirmedMillis is how long a lease is kept alive while the group's coordinator does not
	// answer. It is the default session timeout.
	unconfirmedMillis = 45_000
	// restartMillis is how long after its latest end a stored lease is still restored. Its member
	// could not renew it while the node was down.
	restartMillis = 120_000
	// relayMillis is how long an acknowledgement may take by way of the former leader.
	relayMillis = 2000
)

func (q *Queue) lockEnd(now int64) int64 { return later(now, q.settings.LockDuration.Milliseconds()) }

func (q *Queue) keepAliveEnd(one *lease) int64 {
	return later(one.began, q.settings.KeepAlive.Milliseconds())
}

func (q *Queue) beginLease(now int64, s message.ShareSession) *lease {
	one := q.locks.begin(s, q.lockEnd(now))
	one.began = now
	return one
}

// expireLeases ends or extends the leases whose time has come.
func (q *Queue) expireLeases(now int64) {
	for _, one := range q.locks.expired(now) {
		switch {
		case one.phase == restored && now-restartMillis < max(q.lockEnd(one.began), q.keepAliveEnd(one)):
			one.phase = running
			q.locks.endAt(one, q.lockEnd(now))
		case one.phase == running && !one.dropped && now < q.keepAliveEnd(one):
			one.phase = unconfirmed
			q.locks.hasUnconfirmed = true
			q.locks.endAt(one, min(now+unconfirmedMillis, q.keepAliveEnd(one)))
		case one.phase == inquired:
			q.endCrashed(now, one, false)
		case one.blameless || (one.phase == unconfirmed && now < q.keepAliveEnd(one)):
			q.stopped(now, one)
		default:
			q.crashed(now, one, one.began)
		}
	}
}

// WantsMembers reports whether leases wait for KeepAlive or EndAbandoned.
func (q *Queue) WantsMembers() bool {
	return (q.locks.hasUnconfirmed || q.locks.hasDisconnected) && q.locks.len() > 0
}

// KeepAlive extends the overdue leases of the group's members, and ends the others.
func (q *Queue) KeepAlive(now int64, members []message.LiveShareMember) {
	q.locks.hasUnconfirmed = false
	for _, one := range q.locks.leases {
		if one.phase != unconfirmed {
			continue
		}
		one.phase = running
		i := slices.IndexFunc(members, func(m message.LiveShareMember) bool { return m.Member == one.session.Member })
		if i < 0 {
			one.dropped = true
			q.locks.endAt(one, now)
			continue
		}
		q.locks.endAt(one, min(later(now, max(members[i].SessionMillis, 1)), q.lockEnd(now), q.keepAliveEnd(one)))
	}
	q.Advance(now)
}

// EndSession releases the records of a session, and those of its member's earlier ones, unless
// KeepsLocks leaves them to the member.
func (q *Queue) EndSession(now int64, m *message.EndShareSession) {
	var ending []*lease
	for one := range q.locks.leasesOf(m.Session.Member) {
		if one.phase != inquired && (one.session == m.Session || one.detached) {
			ending = append(ending, one)
		}
	}
	for _, one := range ending {
		switch {
		case m.Detached:
			one.blameless = true
			q.locks.detach(one)
		case q.KeepsLocks(m):
			q.disconnect(now, one)
		case !m.Lost || one.dropped:
			q.stopped(now, one)
		case len(ending) > 1:
			q.endCrashed(now, one, false)
			q.noteLoss(now, m.Session.Member)
		default:
			q.crashed(now, one, one.began-crashSpreadMillis)
		}
	}
	q.placeUnblocked(now)
}

// NoteFetch stops keeping alive the records of a member's earlier sessions. Kafka's clients discard
// their acknowledgements, and a client that has kept the records renews them.
func (q *Queue) NoteFetch(now int64, m *message.AcquireRecords) {
	if !q.locks.hasDetached {
		return
	}
	q.locks.hasDetached = false
	for _, one := range q.locks.leases {
		switch {
		case !one.detached || one.dropped || one.held == 0 || one.phase == inquired:
		case one.session.Member != m.Session.Member:
			q.locks.hasDetached = true
		case m.Serial && !one.renewed:
			q.drop(one, min(one.until, now+relayMillis))
		case q.settings.KeepAlive > 0:
			q.drop(one, q.lockEnd(now))
		default:
			q.drop(one, one.until)
		}
	}
}

// drop sets the end of a lease whose client has probably forgotten it.
func (q *Queue) drop(one *lease, until int64) {
	one.phase = running
	one.dropped = true
	one.blameless = true
	q.locks.endAt(one, until)
}

// dropRefused stops keeping alive the records of a refused acknowledgement, which Kafka's clients
// do not repeat. The batches ascend.
func (q *Queue) dropRefused(now int64, m *message.AcknowledgeRecords) {
	if q.settings.KeepAlive == 0 {
		return
	}
	var named []int64
	for one := range q.locks.leasesOf(m.Session.Member) {
		for offset := range q.locks.offsetsOf(one) {
			if !one.dropped && one.takes(m) && hasOffset(m.Batches, offset) {
				named = append(named, offset)
			}
		}
	}
	if len(named) == 0 {
		return
	}
	slices.Sort(named)
	one := q.beginLease(now, m.Session)
	one.detached = true
	q.drop(one, one.until)
	for _, offset := range named {
		q.locks.lock(offset, one)
	}
}

func hasOffset(batches []message.AckBatch, offset int64) bool {
	i, _ := slices.BinarySearchFunc(batches, offset, func(b message.AckBatch, offset int64) int {
		return cmp.Compare(b.Last, offset)
	})
	return i < len(batches) && batches[i].First <= offset
}
