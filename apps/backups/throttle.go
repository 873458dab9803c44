package backups

import (
	"context"
	"sync"
	"time"

	"github.com/troupe-broker/troupe/internal/client/delay"
)

// throttle spreads the reads of all workers over time. An idle time earns no credit.
type throttle struct {
	// rate is in bytes a second; 0: no limit.
	rate int64

	mu sync.Mutex
	// paidAt is when the bytes so far have had their time.
	paidAt time.Time
}

// fetchBytes is the size of a fetch. It is smaller at a low rate, so that the rate is kept evenly.
func (t *throttle) fetchBytes() int32 {
	if t.rate == 0 {
		return fetchBytes
	}
	return int32(min(max(t.rate/8, 1), fetchBytes))
}

// reserve returns how long the reader of some bytes has to wait. Its read has begun at began.
func (t *throttle) reserve(bytes int, began, now time.Time) time.Duration {
	if t.rate == 0 {
		return 0
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.paidAt.Before(began) {
		t.paidAt = began
	}
	t.paidAt = t.paidAt.Add(time.Duration(float64(bytes) / float64(t.rate) * float64(time.Second)))
	return max(t.paidAt.Sub(now), 0)
}

// paced returns each with a wait for the batches that it gets.
func (t *throttle) paced(ctx context.Context, each func(fetched) error) func(fetched) error {
	began := time.Now()
	return func(f fetched) error {
		bytes := 0
		for _, b := range f.batches {
			bytes += len(b)
		}
		if wait := t.reserve(bytes, began, time.Now()); wait > 0 && !delay.For(ctx, wait) {
			return ctx.Err()
		}
		began = time.Now()
		return each(f)
	}
}
