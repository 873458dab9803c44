package proxy

import (
	"cmp"
	"os"
	"slices"
	"sync"
	"time"

	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/internal/memory"
	"github.com/troupe-broker/troupe/internal/memory/shares"
)

const (
	// limitMax is the memory limit at which the proxy's shares are largest.
	limitMax = 768 << 20
	// leaseStep is the least that a request takes from the budget.
	leaseStep = 64 << 10
	// memoryWait is how long a request waits for memory. It is below brokerTimeout, which may be
	// running meanwhile.
	memoryWait = 8 * time.Second
	// finisherPatience is how long a request with a slow client keeps others from being the finisher.
	finisherPatience = time.Second
)

// TuneCollector sets the garbage collector of a proxy's process, unless the environment does. The
// heap is usually so small that Go would collect it after every few requests.
func TuneCollector() {
	memory.AddBallast()
	if os.Getenv("GOGC") == "" {
		memory.SetLimit(min(memory.Limit(), limitMax))
	}
}

// budget has the memory for the bodies, records and responses of all requests.
//
// A request takes memory step by step, so all of it can belong to requests that need more. One of
// them, the finisher, therefore never waits, and may overdraw the budget. The oldest request that
// waits is the next finisher. All others together stay within the budget, and so does the finisher
// alone.
type budget struct {
	bytes int

	mu   sync.Mutex
	used int
	// arrivals counts the leases that have asked for memory.
	arrivals int64
	// waiting has the oldest lease first.
	waiting []*lease
	// finisher is nil until a request lacks room. It was chosen at finisherSince.
	finisher      *lease
	finisherSince time.Time
}

func newBudget(limit int64) *budget { return &budget{bytes: int(shares.ProxyRequests.Of(limit))} }

// lease is one request's part of the budget. It grows with what the request really sends.
type lease struct {
	from        *budget
	held, spent int
	// arrival is its place in the order of age; 0 before its first step.
	arrival int64
	// While it waits, it wants so many more bytes. granted is closed when it has them.
	wanted  int
	granted chan struct{}
}

// goFirst puts the lease before all others. It is for a request that blocks others while it waits.
func (l *lease) goFirst() { l.arrival = -1 }

// spend accounts for bytes that the request allocates.
func (l *lease) spend(size int) error {
	l.spent += size
	if l.spent <= l.held {
		return nil
	}
	more := max(l.spent-l.held, leaseStep)
	if l.held+more > l.from.bytes {
		return problemf(codeTooLarge, "the request needs more than %s of memory", text.Bytes(int64(l.from.bytes)))
	}
	if l.from.takeOrQueue(l, more) {
		return nil
	}
	for end := time.Now().Add(memoryWait); ; {
		select {
		case <-l.granted:
			return nil
		case <-time.After(finisherPatience):
		}
		if l.from.recheck(l, !time.Now().Before(end)) {
			return errBusy
		}
	}
}

func (l *lease) release() {
	b := l.from
	if l.held == 0 {
		return
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.used -= l.held
	l.held = 0
	if b.finisher == l {
		b.finisher = nil
	}
	b.grant()
}

// takeOrQueue reports whether the lease has got the bytes at once. Otherwise it waits for them.
func (b *budget) takeOrQueue(l *lease, bytes int) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	if l.arrival == 0 {
		b.arrivals++
		l.arrival = b.arrivals
	}
	at, _ := slices.BinarySearchFunc(b.waiting, l, func(x, y *lease) int { return cmp.Compare(x.arrival, y.arrival) })
	hasRoom := at == 0 && b.used+bytes <= b.bytes
	if hasRoom || l == b.finisher {
		b.used += bytes
		l.held += bytes
		return true
	}
	l.wanted = bytes
	l.granted = make(chan struct{})
	b.waiting = slices.Insert(b.waiting, at, l)
	b.grant()
	return false
}

// recheck replaces a slow finisher. If the lease is late and still waits, it removes that one from
// the queue, and reports so.
func (b *budget) recheck(l *lease, isLate bool) (hasLeft bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if at := slices.Index(b.waiting, l); isLate && at >= 0 {
		b.waiting = slices.Delete(b.waiting, at, at+1)
		hasLeft = true
	}
	b.grant()
	return hasLeft
}

// grant serves the waiting leases in the order of their age. It needs the lock.
func (b *budget) grant() {
	for len(b.waiting) > 0 {
		l := b.waiting[0]
		needsFinisher := b.finisher == nil || time.Since(b.finisherSince) >= finisherPatience
		if needsFinisher && b.used <= b.bytes {
			b.finisher = l
			b.finisherSince = time.Now()
		} else if b.used+l.wanted > b.bytes {
			return
		}
		b.used += l.wanted
		l.held += l.wanted
		b.waiting = slices.Delete(b.waiting, 0, 1)
		close(l.granted)
	}
}
