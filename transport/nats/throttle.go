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
		g.pause(q.Published(principal, bytes))
	}
}

// throttleOutput delays the server's next write for as long as the client's quota requires. That
// time does not count towards the server's deadline, which is for clients that do not read.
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
	wait := q.Received(principal, bytes)
	g.pause(wait)
	if wait > 0 && !g.writeDeadline.IsZero() {
		g.writeDeadline = g.writeDeadline.Add(wait)
		_ = g.socket.SetWriteDeadline(g.writeDeadline) // a closed socket fails in the next write
	}
}

// pause waits for a time, or until the connection or the door is closed.
func (g *gate) pause(d time.Duration) {
	if d <= 0 {
		return
	}
	select {
	case <-time.After(d):
	case <-g.open.Done():
	case <-g.door.closed:
	}
}

// passesOutput reports whether the server may write to the sockets of new clients directly.
func (s *Security) passesOutput() bool {
	return s.isOpen() && (s.Quotas == nil || !s.Quotas.LimitsReceiving(anonymous))
}
