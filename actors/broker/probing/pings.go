package probing

import (
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors/message"
)

const (
	// PingsPerSecond is the mean rate of pings to a node.
	PingsPerSecond = 8
	// pingsKept is the number of pings that a report covers.
	pingsKept = PingsPerSecond * int(window/time.Second)
)

// Pings are the latest pings to one node, the oldest first.
type Pings struct {
	sent []ping
	// incarnation is the process that got them.
	incarnation message.TopicID
	// leastBehind is the fewest replicas that this process was seen to have outside of their ISRs.
	leastBehind int
}

// Observe drops the pings that say nothing about the node's health: those to an earlier process,
// and those during its recovery. A node recovers while ever fewer of its replicas are behind.
func (p *Pings) Observe(incarnation message.TopicID, behind int) {
	if incarnation != p.incarnation || behind < p.leastBehind {
		*p = Pings{incarnation: incarnation, leastBehind: behind}
	}
}

type ping struct {
	number      int64
	at          time.Time
	isAnswered  bool
	took        time.Duration
	syncedBytes int64
}

// Sent records a ping.
func (p *Pings) Sent(number int64, now time.Time) {
	p.sent = append(p.sent[max(len(p.sent)+1-pingsKept, 0):], ping{number: number, at: now})
}

// Answered records a pong. It also ends the wait for earlier pings, which a reset link has lost.
func (p *Pings) Answered(m *message.Pong, now time.Time) {
	for i := range p.sent {
		if s := &p.sent[i]; !s.isAnswered && s.number <= m.Number {
			s.isAnswered = true
			s.took = max(now.Sub(s.at), 0)
			s.syncedBytes = m.SyncedBytes
		}
	}
}

// Delay sums up the pings, if there are enough. A ping without an answer counts with its age.
// roundTrip is the link's own estimate, which is too high for a node that mostly pauses.
func (p *Pings) Delay(roundTrip time.Duration, now time.Time) (d message.PeerDelay, ok bool) {
	if len(p.sent) < pingsKept {
		return d, false
	}
	seconds := make([]time.Duration, pingsKept/PingsPerSecond)
	first, last := p.sent[0], p.sent[0]
	for i, s := range p.sent {
		took := now.Sub(s.at)
		if s.isAnswered {
			took = s.took
			roundTrip = min(roundTrip, took)
			last = s
		}
		seconds[i/PingsPerSecond] += took / PingsPerSecond
	}
	slices.Sort(seconds)
	var mean time.Duration
	for _, took := range seconds[:len(seconds)-1] {
		mean += took / time.Duration(len(seconds)-1)
	}
	span := max(last.at.Sub(first.at), time.Second)
	return message.PeerDelay{
		Quartile:       beyondDistance(seconds[len(seconds)/4], roundTrip),
		Mean:           beyondDistance(mean, roundTrip),
		BytesPerSecond: (last.syncedBytes - first.syncedBytes) * 1000 / span.Milliseconds(),
	}, true
}

// beyondDistance returns the part of an answer's time that a link's round trip does not explain. A
// distant link that is in full use queues records for about two more round trips.
func beyondDistance(took, roundTrip time.Duration) time.Duration { return max(took-3*roundTrip, 0) }
