// Package wait lets a test poll for a state. A wait that reaches its limit ends the test, with the
// limit and the last state in its message.
package wait

import (
	"errors"
	"fmt"
	"time"
)

// T is the part of testing.TB that a wait needs.
type T interface {
	Helper()
	Fatalf(format string, args ...any)
}

// pause returns the time until the next check. Cheap checks follow each other closely, so that they
// see short states. Costly ones, such as commands, leave the processor to the system under test.
func pause(waited, checkTook time.Duration) time.Duration {
	return max(time.Millisecond, min(waited/10, 20*time.Millisecond), min(2*checkTook, 200*time.Millisecond))
}

// Poll repeats a check until it returns nil, or returns its last error. The last check begins after
// the limit, so a machine that stalls cannot fail a wait with an outdated state.
func Poll(limit time.Duration, check func() error) error {
	began := time.Now()
	for {
		waited := time.Since(began)
		err := check()
		if err == nil {
			return nil
		}
		if waited >= limit {
			return fmt.Errorf("not within %v: %w", limit, err)
		}
		time.Sleep(pause(waited, time.Since(began)-waited))
	}
}

// NoError waits until a check returns nil. Its error describes the state.
func NoError(t T, limit time.Duration, check func() error) {
	t.Helper()
	if err := Poll(limit, check); err != nil {
		t.Fatalf("%v", err)
	}
}

// For is NoError for a check whose errors do not name what is awaited.
func For(t T, limit time.Duration, what string, check func() error) {
	t.Helper()
	if err := Poll(limit, check); err != nil {
		t.Fatalf("%s: %v", what, err)
	}
}

// Until waits until a condition holds. It has no state to report, so prefer NoError or Equal.
func Until(t T, limit time.Duration, what string, holds func() bool) {
	t.Helper()
	NoError(t, limit, func() error {
		if !holds() {
			return errors.New(what)
		}
		return nil
	})
}

// Equal waits until read returns want.
func Equal[V comparable](t T, limit time.Duration, want V, read func() V) {
	t.Helper()
	NoError(t, limit, func() error {
		if got := read(); got != want {
			return fmt.Errorf("got [%v], want [%v]", got, want)
		}
		return nil
	})
}
