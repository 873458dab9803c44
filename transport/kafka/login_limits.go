package kafka

import (
	"errors"
	"fmt"
	"time"
)

// Clients that have not authenticated yet may use little:
const (
	// smallLoginBytes is the size of a request that needs no room in the listener's loginMemory.
	smallLoginBytes = 16 << 10
	// loginMemoryBytes is how many bytes of larger requests a listener holds at once.
	loginMemoryBytes = 16 << 20
	// loginTimeout is how long the TLS handshake and the login may take.
	loginTimeout = 30 * time.Second
)

var errLoginMemory = errors.New("too many clients send large requests before they authenticate")

// Authenticated lifts the limits for clients that have not authenticated.
func (s *socket) Authenticated() { s.authenticated.Store(true) }

// admitLogin checks the size of a request from a client that has not authenticated. done is called
// when the request needs its memory no longer.
func (s *socket) admitLogin(size int) (done func(), err error) {
	done = func() {}
	if s.authenticated.Load() {
		return done, nil
	}
	if most := s.listener.limits.LoginBytes; size > most {
		return done, fmt.Errorf("the request has %d bytes, and %d are allowed before the client has authenticated (sasl.server.max.receive.size)", size, most)
	}
	if size <= smallLoginBytes {
		return done, nil
	}
	memory := s.listener.loginMemory
	if !memory.TryAcquire(int64(size)) {
		return done, errLoginMemory
	}
	return func() { memory.Release(int64(size)) }, nil
}

// idleLimit returns how long the client may be silent now.
func (s *socket) idleLimit() time.Duration {
	idle := s.listener.limits.Idle
	if !s.authenticated.Load() {
		idle = min(idle, max(time.Until(s.loginDeadline), 0))
	}
	return idle
}

// errLoginTimeout ends a connection whose client has not authenticated in time.
var errLoginTimeout = fmt.Errorf("the client has not authenticated within %v", loginTimeout)
