// Package delay has the pauses of clients: a sleep that a context ends, a wake-up, exponential
// backoff, and a quota for lines of logs. Actors use the timers of their stage instead.
package delay

import (
	"context"
	"sync"
	"time"
)

// For sleeps until a time has passed or ctx ends. It reports whether ctx is still open.
func For(ctx context.Context, d time.Duration) bool {
	if d > 0 {
		select {
		case <-ctx.Done():
		case <-time.After(d):
		}
	}
	return ctx.Err() == nil
}

// Wake ends the present or next wait for a channel with room for one value. It never blocks.
func Wake(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// Backoff is a pause that begins at Min, and doubles with each failure up to Max. A Min above Max
// holds, because users can set it. Callers add their own jitter.
type Backoff struct{ Min, Max time.Duration }

// Next returns the pause that follows another. The one after 0 is Min.
func (b Backoff) Next(pause time.Duration) time.Duration { return max(b.Min, min(2*pause, b.Max)) }

// After returns the pause after a number of failures in a row. It is Min for less than two.
func (b Backoff) After(failures int) time.Duration {
	pause := b.Min
	for ; failures > 1 && pause < b.Max; failures-- {
		pause = b.Next(pause)
	}
	return pause
}

// Wait sleeps after a number of failures in a row. It reports whether ctx is still open.
func (b Backoff) Wait(ctx context.Context, failures int) bool { return For(ctx, b.After(failures)) }

// Quota limits how often something happens, such as a line of a log. Any goroutine can use it.
type Quota struct {
	mu            sync.Mutex
	until         time.Time
	left, refused int
}

// Take allows count calls in each period. One that is allowed learns how many were refused since
// the last such.
func (q *Quota) Take(count int, period time.Duration) (refused int, ok bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if now := time.Now(); !now.Before(q.until) {
		q.until = now.Add(period)
		q.left = count
	}
	if q.left == 0 {
		q.refused++
		return 0, false
	}
	q.left--
	refused = q.refused
	q.refused = 0
	return refused, true
}
