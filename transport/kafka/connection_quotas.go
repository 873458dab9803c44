package kafka

import (
	"sync"
	"time"
)

// ConnectionQuotas counts the connections of all listeners of a node. Its limit leaves out the
// descriptors that the logs and the HTTP port need, so that in a rush of clients the clients wait
// and not the broker.
type ConnectionQuotas struct {
	max int64

	mu   sync.Mutex
	used int64
	// others counts the connections of other protocols. Kafka's settings do not limit them.
	others int64
	perIP  map[string]int64
	rate   rateLimiter
}

// NewConnectionQuotas returns quotas for that many descriptors.
func NewConnectionQuotas(limit int) *ConnectionQuotas {
	return &ConnectionQuotas{max: int64(limit), perIP: map[string]int64{}}
}

// full reports whether a further client has to wait for a descriptor.
func (s *ConnectionQuotas) full() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.used+s.others >= s.max
}

// Take counts a connection of another protocol, or returns false if there is no descriptor for it.
// The last eighth is for Kafka's clients, which the commands of operators are, too.
func (s *ConnectionQuotas) Take() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.used+s.others >= s.max-s.max/8 {
		return false
	}
	s.others++
	return true
}

// Release undoes one Take.
func (s *ConnectionQuotas) Release() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.others--
}

func (s *ConnectionQuotas) count() int64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.used
}

// add counts a connection, or returns false if its address has as many as allowed.
func (s *ConnectionQuotas) add(ip string, limit int64) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.perIP[ip] >= limit {
		return false
	}
	s.perIP[ip]++
	s.used++
	return true
}

// remove uncounts a connection that was added.
func (s *ConnectionQuotas) remove(ip string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.used--
	if s.perIP[ip]--; s.perIP[ip] == 0 {
		delete(s.perIP, ip)
	}
}

// wait returns how long the next connection has to wait at a rate of perSecond.
func (s *ConnectionQuotas) wait(perSecond int64) time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.rate.wait(perSecond, time.Now())
}

// rateLimiter spreads events over time. Those of one second may come at once.
type rateLimiter struct{ next time.Time }

// wait returns 0, and counts the event, if the event may happen now.
func (p *rateLimiter) wait(perSecond int64, now time.Time) time.Duration {
	if perSecond <= 0 {
		return time.Second
	}
	if wait := p.next.Sub(now); wait > 0 {
		return wait
	}
	interval := time.Second / time.Duration(perSecond)
	if earliest := now.Add(interval - time.Second); p.next.Before(earliest) {
		p.next = earliest
	}
	p.next = p.next.Add(interval)
	return 0
}
