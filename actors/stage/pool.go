package stage

import (
	"runtime"
	"sync"
	"sync/atomic"
)

// messagesPerTurn is how many messages an actor handles before other ready actors get their turn.
const messagesPerTurn = 64

// sharedQueueInterval: once in so many turns, a worker looks at the shared queue before its own
// slot.
const sharedQueueInterval = 61

// yieldInterval: once in so many turns, a worker lets other goroutines run. There are more workers
// than cores, and Go interrupts a busy one only after 10 ms. The disk would be idle that long,
// while the goroutine with its next write waits for a core.
const yieldInterval = 64

// shortQueueMax is the length up to which no actor overtakes the shared queue. The partitions of a
// request, frame or round then all run before the disk or the connection that they send to, which
// needs one sync or one write for all. A longer queue would keep these waiting.
const shortQueueMax = 64

// pool runs ready actors on a few workers.
//
// An actor that gets a message from another actor goes into the slot of that actor's worker and
// runs there next: no lock, no wake-up, warm cache. A second one goes to the shared queue. So does
// the first if a few others wait there, or if its worker goes on with other messages while another
// is idle. So one actor at most waits for the end of a slow message although a worker is idle.
//
// A worker without work takes from the shared queue, then from the slots of others. At most one
// worker is being woken at a time, and it wakes the next if there is work left.
type pool struct {
	mu        sync.Mutex
	head      *mailboxRunner // the shared queue, linked through nextReady
	tail      *mailboxRunner
	length    atomic.Int32 // of that queue
	idle      []*worker
	waking    bool
	closed    bool
	workers   []*worker
	idleCount atomic.Int32 // len(idle)
	done      sync.WaitGroup
	// progressed is set if an actor was taken from the shared queue since the last relieve.
	progressed bool
	// blockedCalls counts the last calls of relieve that have found no progress.
	blockedCalls int
	// overflows is set while the workers are blocked, so that each ready actor needs a goroutine.
	// That includes partitions only with partitionsOverflow.
	overflows, partitionsOverflow bool
}

type worker struct {
	pool *pool
	slot atomic.Pointer[mailboxRunner]
	wake chan struct{}
	turn uint32
}

func newPool(workers int) *pool {
	p := new(pool)
	for range workers {
		p.workers = append(p.workers, &worker{pool: p, wake: make(chan struct{}, 1)})
	}
	p.done.Add(workers)
	for _, w := range p.workers {
		go w.run()
	}
	return p
}

// put queues an actor where any worker finds it.
func (p *pool) put(c *mailboxRunner, wake bool) {
	p.mu.Lock()
	if p.needsGoroutine(c) {
		p.mu.Unlock()
		go p.runInline(c)
		return
	}
	p.enqueue(c)
	w := p.claimIdleWorker(wake)
	p.mu.Unlock()
	w.signal()
}

// enqueue adds an actor to the shared queue. The caller holds the lock.
//
// In a long queue the disk actor goes first: it has a message from each partition, and would wait
// behind all of them after every turn. It cannot starve the others, because its work comes from
// them. The controller and broker actors go first too, or a node whose partitions wait for the disk
// would miss its heartbeats.
func (p *pool) enqueue(c *mailboxRunner) {
	switch ahead := p.length.Add(1) - 1; {
	case p.tail == nil:
		p.head = c
		p.tail = c
	case ahead > shortQueueMax && laneOf(c) != commonLane:
		c.nextReady = p.head
		p.head = c
	default:
		p.tail.nextReady = c
		p.tail = c
	}
}

// claimIdleWorker returns an idle worker to wake; nil if there is none or one is being woken. The
// caller holds the lock.
func (p *pool) claimIdleWorker(wake bool) *worker {
	if !wake || p.waking || len(p.idle) == 0 {
		return nil
	}
	w := p.idle[len(p.idle)-1]
	p.idle = p.idle[:len(p.idle)-1]
	p.idleCount.Store(int32(len(p.idle)))
	p.waking = true
	return w
}

func (w *worker) signal() {
	if w != nil {
		w.wake <- struct{}{}
	}
}

// get takes a ready actor from the shared queue or another worker's slot, or waits for one. It
// returns nil when the pool closes.
func (p *pool) get(w *worker) *mailboxRunner {
	woken := false
	for try := 0; ; try++ {
		p.mu.Lock()
		if woken {
			p.waking, woken = false, false
		}
		c := p.takeReady()
		if c != nil || p.closed {
			next := p.claimIdleWorker(p.head != nil)
			p.mu.Unlock()
			next.signal()
			return c
		}
		if try == 0 {
			p.mu.Unlock()
			runtime.Gosched()
			continue
		}
		p.idle = append(p.idle, w)
		p.idleCount.Store(int32(len(p.idle)))
		p.mu.Unlock()
		<-w.wake
		woken, try = true, -1
	}
}

// takeReady takes the next ready actor, nil if there is none. The caller holds the lock.
func (p *pool) takeReady() *mailboxRunner {
	if c := p.head; c != nil {
		p.progressed = true
		p.length.Add(-1)
		p.head = c.nextReady
		if p.head == nil {
			p.tail = nil
		}
		c.nextReady = nil
		return c
	}
	for _, w := range p.workers {
		if w.slot.Load() == nil { // a swap would take the slot out of its worker's cache
			continue
		}
		if c := w.slot.Swap(nil); c != nil {
			return c
		}
	}
	return nil
}

// inlineRunsMax is how many actors runInline runs, one after the other, before it returns.
const inlineRunsMax = 16

// runInline runs a ready actor, and those that it makes ready in turn, on the caller's goroutine.
// The caller would otherwise wake a worker and go to sleep. On a broker with little to do, such
// wake-ups are most of a request's cost.
func (p *pool) runInline(c *mailboxRunner) {
	w := &worker{pool: p}
	for range inlineRunsMax {
		c.worker = w
		if c.run(messagesPerTurn) {
			p.put(c, true)
		}
		c = w.slot.Swap(nil)
		if c == nil {
			return
		}
	}
	p.put(c, true)
}

// takeShared takes a ready actor if the shared queue has one, without waiting.
func (p *pool) takeShared() *mailboxRunner {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.head == nil {
		return nil
	}
	return p.takeReady()
}

// close ends the workers. No actor may be ready any more.
func (p *pool) close() {
	p.mu.Lock()
	p.closed = true
	idle := p.idle
	p.idle = nil
	p.mu.Unlock()
	for _, w := range idle {
		w.signal()
	}
	p.done.Wait()
}

func (w *worker) run() {
	defer w.pool.done.Done()
	for c := w.next(); c != nil; c = w.next() {
		c.worker = w
		more := c.run(messagesPerTurn)
		if more {
			w.pool.put(c, w.slot.Load() != nil)
		}
	}
}

func (w *worker) next() *mailboxRunner {
	if w.turn++; w.turn%yieldInterval == 0 {
		runtime.Gosched()
	}
	if w.turn%sharedQueueInterval == 0 {
		if c := w.pool.takeShared(); c != nil {
			return c
		}
	}
	if c := w.slot.Swap(nil); c != nil {
		return c
	}
	return w.pool.get(w)
}

// offer takes an actor that got a message from the one that this worker runs.
func (w *worker) offer(c *mailboxRunner) {
	if n := w.pool.length.Load(); (n > 0 && n <= shortQueueMax) || !w.slot.CompareAndSwap(nil, c) {
		w.pool.put(c, true)
	}
}

// share gives the actor in the slot to an idle worker, if there is one, because this worker goes on
// with another message.
func (w *worker) share() {
	if w.slot.Load() == nil || w.pool.idleCount.Load() == 0 {
		return
	}
	if c := w.slot.Swap(nil); c != nil {
		w.pool.put(c, true)
	}
}
