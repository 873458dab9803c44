package check

import (
	"time"
)

// shareMember is one member of a share group, with its sessions at all nodes.
type shareMember struct {
	id string
	// heartbeats last from the sending of each successful one to its response.
	heartbeats []timeSpan
	// letGo has the times at which it has ended a session itself, and leftAt the time of its end.
	letGo  []time.Duration
	leftAt time.Duration
	// crashedWith are the jobs that it had when it crashed.
	crashedWith []*Delivery
}

type timeSpan struct{ from, to time.Duration }

func (m *shareMember) String() string { return m.id }

func (g *ShareGroup) member(id string) *shareMember {
	if g.members[id] == nil {
		g.members[id] = &shareMember{id: id, leftAt: never}
	}
	return g.members[id]
}

// Heartbeat records the success of a heartbeat that was sent at a time.
func (g *ShareGroup) Heartbeat(member string, sent time.Duration) {
	m := g.member(member)
	m.heartbeats = append(m.heartbeats, timeSpan{sent, g.queue.history.Now()})
}

// aliveUntil returns how long, from a time on, the member has certainly been in its group with a
// heartbeat that is younger than timeout.
func (m *shareMember) aliveUntil(at, timeout time.Duration) time.Duration {
	for _, h := range m.heartbeats {
		if h.to <= at {
			at = max(at, h.from+timeout)
		}
	}
	return min(at, m.leftAt)
}

// Left records the end of a member. After a crash, held has its jobs.
func (g *ShareGroup) Left(member string, held []*Delivery) {
	m := g.member(member)
	m.leftAt = g.queue.history.Now()
	m.crashedWith = held
}

// SessionEnd is how a share session has ended.
type SessionEnd uint8

// The ends of a session.
const (
	SessionClosed  SessionEnd = iota + 1 // by a request that has got its response
	SessionDropped                       // the member has closed the connection
	SessionLost                          // the node or the network has closed it
)

// Ended records the end of the session.
func (s *ShareSession) Ended(how SessionEnd) {
	s.end = how
	s.endedAt = s.group.queue.history.Now()
	switch {
	case s.last.Closes:
		s.member.letGo = append(s.member.letGo, s.last.sent)
	case how == SessionDropped:
		s.member.letGo = append(s.member.letGo, s.endedAt)
	}
}

// Has reports whether a delivery was made in this session.
func (s *ShareSession) Has(d *Delivery) bool { return d.fetch.session == s }
