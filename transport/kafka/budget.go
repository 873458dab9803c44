package kafka

import (
	"sync"
	"sync/atomic"
)

// Memory bounds the memory that the clients of all listeners of a node may use. Batches that are
// rewritten have a budget of their own: they wait for one another and never for requests, which
// wait for them.
type Memory struct {
	requests *budget
	batches  *budget
	// remote has records from the object store, until they are sent. Producers never wait for it.
	remote *budget
}

// NewMemory returns a Memory with that many bytes for requests, half as many for batches that are
// rewritten, and remoteBytes for records from the object store.
func NewMemory(bytes, remoteBytes int64) *Memory {
	// A reader's next fetch can arrive before its last response has returned the memory.
	remoteBytes = max(remoteBytes, remoteReadsMax*remoteAnswerBytes)
	return &Memory{requests: newBudget(bytes), batches: newBudget(bytes / 2), remote: newBudget(remoteBytes)}
}

// budget bounds how many bytes are held at once, like a weighted semaphore.
type budget struct {
	max     int64
	used    atomic.Int64
	waiting atomic.Int32

	mu       sync.Mutex
	released sync.Cond
}

func newBudget(max int64) *budget {
	b := &budget{max: max}
	b.released.L = &b.mu
	return b
}

// acquire takes n bytes as soon as they are free or nothing is held, so that one request always
// gets in. It returns false once stop returns true; call wake after a change of what stop reads.
func (b *budget) acquire(n int64, stop func() bool) bool {
	if b.tryAcquire(n) {
		return true
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.waiting.Add(1)
	defer b.waiting.Add(-1)
	for !b.tryAcquire(n) {
		if stop() {
			return false
		}
		b.released.Wait()
	}
	return true
}

func (b *budget) tryAcquire(n int64) bool {
	if now := b.used.Add(n); now <= b.max || now == n {
		return true
	}
	b.used.Add(-n)
	return false
}

func (b *budget) isHalfUsed() bool { return b.used.Load() > b.max/2 }

// release returns n bytes.
func (b *budget) release(n int64) {
	b.used.Add(-n)
	if b.waiting.Load() > 0 {
		b.wake()
	}
}

func (b *budget) wake() {
	b.mu.Lock()
	b.released.Broadcast()
	b.mu.Unlock()
}
