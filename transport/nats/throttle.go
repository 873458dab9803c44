package nats

import "time"

// Quotas are the byte rates of users. All connections call it at once.
type Quotas interface {
	// Published counts bytes of messages from a principal. It returns how long the client must wait.
	Published(principal string, bytes int) time.Duration
	// Received does the same for bytes that were sent to it.
	Received(principal string, bytes int) time.Duration
	// LimitsReceiving reports whether a quota applies to what a principal receives.
	LimitsReceiving(principal string) bool
}

// anonymous is the principal of clients that do not log in.
const anonymous = "User:ANONYMOUS"

// throttleInput holds back what the client has published for as long as its quota requires.
func (g *gate) throttleInput(principal string, bytes int) {
	if q := g.door.security.Quotas; q != nil && bytes > 0 {
		waited := g.pause(q.Published, principal, bytes)
		g.wasThrottled = g.wasThrottled || waited > 0
	}
}

// throttleOutput delays the server's next write for as long as the client's quota requires.
func (g *gate) throttleOutput(bytes int) {
	q := g.door.security.Quotas
	if q == nil {
		return
	}
	g.mu.Lock()
	principal := g.who.Principal
	g.mu.Unlock()
	if principal == "" { // it has not logged in
		return
	}
	g.extendWriteDeadline(g.pause(q.Received, principal, bytes))
}

// pause counts bytes and waits as long as the quota requires, or until the connection or the door
// is closed. It waits in steps, since the quota may be raised or removed, and returns their sum.
func (g *gate) pause(count func(principal string, bytes int) time.Duration, principal string, bytes int) (waited time.Duration) {
	for left := count(principal, bytes); left > 0; {
		step := min(left, recheckInterval)
		select {
		case <-time.After(step):
		case <-g.open.Done():
			return waited
		case <-g.door.closed:
			return waited
		}
		waited += step
		left = min(left-step, count(principal, 0)) // what others use meanwhile does not prolong it
	}
	return waited
}

// passesOutput reports whether the server may write to the sockets of new clients directly.
func (s *Security) passesOutput() bool {
	return s.isOpen() && (s.Quotas == nil || !s.Quotas.LimitsReceiving(anonymous))
}
