package nats

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/troupe-broker/troupe/internal/memory"
)

const (
	// payloadFree is the largest payload that needs no room. The server's buffer for a connection
	// has this size.
	payloadFree = 64 << 10
	// payloadLarge separates the two kinds of payloads, so that very large ones delay no usual ones.
	payloadLarge = 2 << 20
	// payloadTimeout is how long a client may take to send a payload that has room.
	payloadTimeout = 30 * time.Second
)

// payloads limits the memory of messages that clients are sending. The server allocates all of a
// message when it has read its size.
type payloads struct {
	usual, large payloadRoom
	// stalled counts the clients that were disconnected because they did not use their room.
	stalled atomic.Uint64
}

// payloadRoom is a semaphore for one kind of payloads.
type payloadRoom struct {
	size atomic.Int64
	// isExceeded reports whether the room has to shrink.
	isExceeded func() bool
	// waits counts the payloads that were not admitted at once.
	waits atomic.Int64

	mu   sync.Mutex
	used int
	// waiting are in the order of their arrival.
	waiting []*payloadWaiter
}

type payloadWaiter struct {
	bytes    int
	admitted chan struct{}
}

func newPayloads(budget int) *payloads {
	p := &payloads{usual: payloadRoom{isExceeded: memory.IsExceeded}, large: payloadRoom{isExceeded: memory.IsExceeded}}
	p.resize(budget)
	return p
}

func (p *payloads) resize(budget int) {
	for _, r := range []*payloadRoom{&p.usual, &p.large} {
		r.change(func() { r.size.Store(int64(budget / 2)) })
	}
}

func (p *payloads) roomFor(size int) *payloadRoom {
	if size > payloadLarge {
		return &p.large
	}
	return &p.usual
}

// admit waits until there is room for the copies of a payload, in the order of the calls. One is
// always admitted.
func (p *payloads) admit(ctx context.Context, size, copies int) (release func(), err error) {
	if size <= payloadFree {
		return func() {}, nil
	}
	r := p.roomFor(size)
	w := &payloadWaiter{bytes: int(min(int64(size)*int64(copies), r.size.Load())), admitted: make(chan struct{})}
	r.change(func() { r.waiting = append(r.waiting, w) })
	release = func() {
		r.change(func() {
			if i := slices.Index(r.waiting, w); i >= 0 {
				r.waiting = slices.Delete(r.waiting, i, i+1)
			} else {
				r.used -= w.bytes
			}
		})
	}
	select {
	case <-w.admitted:
		return release, nil
	default:
		r.waits.Add(1)
	}
	select {
	case <-w.admitted:
		return release, nil
	case <-ctx.Done():
		release()
		return nil, ctx.Err()
	}
}

// change runs a function under the mutex, and admits the waiters that fit afterwards.
func (r *payloadRoom) change(do func()) {
	r.mu.Lock()
	defer r.mu.Unlock()
	do()
	size := memory.Shrink(int(r.size.Load()), r.isExceeded())
	for len(r.waiting) > 0 && (r.used == 0 || r.used+r.waiting[0].bytes <= size) {
		r.used += r.waiting[0].bytes
		close(r.waiting[0].admitted)
		r.waiting = slices.Delete(r.waiting, 0, 1)
	}
}

// preferNewest gives the last waiter the place of a client that has stalled. Clients stall
// together, so the first waiters have probably stalled too.
func (r *payloadRoom) preferNewest(release func()) {
	r.change(func() {
		if last := len(r.waiting) - 1; last > 0 {
			r.waiting = slices.Insert(r.waiting[:last], 0, r.waiting[last])
		}
	})
	release()
}

func (r *payloadRoom) usage() (bytes, waiting int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.used, len(r.waiting)
}
