package shares

import (
	"container/list"
	"sync"
	"sync/atomic"
)

// Budget hands out the bytes of a share in the order in which they are asked for. It is safe for
// concurrent use, and takes no lock while nobody waits.
//
// Nobody overtakes a waiter, and a request above the limit is granted once nothing is held. So
// every waiter gets its turn, provided that no holder waits for the same budget.
type Budget struct {
	bytes, bytesMax atomic.Int64
	waits           atomic.Int64
	// waiting is the length of queue. Await raises it before it reads bytes, and Release reads it
	// after it has lowered bytes, so one of them sees the other.
	waiting atomic.Int64

	mu    sync.Mutex
	queue list.List // of *Waiter
}

// Waiter is a place in the queue of a budget.
type Waiter struct {
	bytes   int64
	granted func()
	// place is nil once the waiter has left the queue.
	place *list.Element
}

// NewBudget returns a budget with so many bytes.
func NewBudget(bytes int64) *Budget {
	b := &Budget{}
	b.bytesMax.Store(bytes)
	return b
}

// TryAcquire takes bytes if nobody waits, and if they are free or nothing is held.
func (b *Budget) TryAcquire(bytes int64) bool { return !b.HasWaiters() && b.take(bytes) }

func (b *Budget) take(bytes int64) bool {
	for {
		held := b.bytes.Load()
		if held > 0 && held+bytes > b.bytesMax.Load() {
			return false
		}
		if b.bytes.CompareAndSwap(held, held+bytes) {
			return true
		}
	}
}

// Await queues a request that TryAcquire has refused. granted is called once the bytes are taken,
// possibly before Await returns. It runs on any goroutine, and must not block.
func (b *Budget) Await(bytes int64, granted func()) *Waiter {
	w := &Waiter{bytes: bytes, granted: granted}
	b.waits.Add(1)
	b.mu.Lock()
	w.place = b.queue.PushBack(w)
	b.waiting.Add(1)
	b.mu.Unlock()
	b.grant()
	return w
}

// Cancel takes a waiter out of the queue, or releases its bytes if they were granted meanwhile.
func (b *Budget) Cancel(w *Waiter) {
	b.mu.Lock()
	held := w.bytes
	if w.place != nil {
		b.dequeue(w)
		held = 0
	}
	b.mu.Unlock()
	b.Release(held)
}

func (b *Budget) dequeue(w *Waiter) {
	b.queue.Remove(w.place)
	w.place = nil
	b.waiting.Add(-1)
}

// grant serves the first waiters, as far as their bytes are free.
func (b *Budget) grant() {
	if !b.HasWaiters() {
		return
	}
	var served []*Waiter
	b.mu.Lock()
	for b.queue.Len() > 0 {
		w := b.queue.Front().Value.(*Waiter)
		if !b.take(w.bytes) {
			break
		}
		b.dequeue(w)
		served = append(served, w)
	}
	b.mu.Unlock()
	for _, w := range served {
		w.granted()
	}
}

// Add counts bytes that are in memory already, also beyond the limit.
func (b *Budget) Add(bytes int64) { b.bytes.Add(bytes) }

// Release returns bytes.
func (b *Budget) Release(bytes int64) {
	b.bytes.Add(-bytes)
	b.grant()
}

// Resize changes the limit. Holders keep their bytes.
func (b *Budget) Resize(bytes int64) {
	b.bytesMax.Store(bytes)
	b.grant()
}

// Bytes returns how much is held.
func (b *Budget) Bytes() int64 { return b.bytes.Load() }

// BytesMax returns the limit.
func (b *Budget) BytesMax() int64 { return b.bytesMax.Load() }

// HasWaiters reports whether anybody waits.
func (b *Budget) HasWaiters() bool { return b.waiting.Load() > 0 }

// Use returns how full the budget of a share is.
func (b *Budget) Use(s *Share) Use {
	return Use{Share: s, Bytes: b.Bytes(), BytesMax: b.BytesMax(), Waits: b.waits.Load()}
}
