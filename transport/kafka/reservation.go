package kafka

import (
	"time"

	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/internal/memory/shares"
)

// reservation is a number of bytes taken from a budget. Without a budget it counts nothing.
type reservation struct {
	budget *shares.Budget
	bytes  int64
	// waiter is set until the actor has learned that its bytes are granted.
	waiter *shares.Waiter
}

// tryAcquire fills an empty reservation, if that needs no wait.
func (h *reservation) tryAcquire(b *shares.Budget, bytes int64) bool {
	if !b.TryAcquire(bytes) {
		return false
	}
	*h = reservation{budget: b, bytes: bytes}
	return true
}

// await fills an empty reservation when its turn has come, and calls then on the actor. The
// connection reads no large request meanwhile. Only its end may release the reservation before.
func (h *reservation) await(k *connection, b *shares.Budget, bytes int64, then func(stage.Context)) {
	notify := k.opts.Notify
	granted := &delayedCall{func(c stage.Context) {
		k.reading.memoryWaits--
		*h = reservation{budget: b, bytes: bytes}
		then(c)
	}}
	k.reading.memoryWaits++
	*h = reservation{budget: b, waiter: b.Await(bytes, func() { notify(granted) })}
}

// add counts bytes that are in memory already.
func (h *reservation) add(bytes int) {
	if h.budget != nil {
		h.budget.Add(int64(bytes))
		h.bytes += int64(bytes)
	}
}

// keep returns what is held beyond so many bytes.
func (h *reservation) keep(bytes int64) {
	if h.bytes > bytes {
		h.budget.Release(h.bytes - bytes)
		h.bytes = bytes
	}
}

// release returns all bytes, or leaves the queue. h may be nil.
func (h *reservation) release() {
	if h == nil {
		return
	}
	if h.waiter != nil {
		h.budget.Cancel(h.waiter)
		h.waiter = nil
	}
	h.keep(0)
}

// estimateTime is how long a request keeps memory for a response that it has not built. After that
// it is waiting for something, such as a coordinator that hangs, and must not hold up others.
const estimateTime = time.Second

// reserve calls then once there is memory for building the response.
func (r *Request) reserve(c stage.Context, b *shares.Budget, bytes int64, then func(stage.Context)) {
	h := &reservation{}
	r.memory = h
	run := func(c stage.Context) {
		then(c)
		if h.bytes > 0 {
			r.After(c, estimateTime, func(stage.Context) { h.release() })
		}
	}
	if h.tryAcquire(b, bytes) {
		run(c)
		return
	}
	h.await(r.conn, b, bytes, func(c stage.Context) {
		r.Image = r.conn.latestImage(c, r.Image)
		run(c)
	})
}
