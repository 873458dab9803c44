package proxy

import (
	"context"
	"os"
	"time"

	"golang.org/x/sync/semaphore"

	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/internal/memory"
	"github.com/troupe-broker/troupe/internal/memory/shares"
)

const (
	// limitMax is the memory limit at which the proxy's shares are largest.
	limitMax = 768 << 20
	// leaseStep is the least that a request takes from the budget.
	leaseStep = 64 << 10
	// memoryWait is how long a request waits for memory. The limit also ends a deadlock of requests
	// that each have some and need more.
	memoryWait = 3 * time.Second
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
type budget struct {
	*semaphore.Weighted
	bytes int
}

func newBudget(limit int64) *budget {
	bytes := shares.ProxyRequests.Of(limit)
	return &budget{semaphore.NewWeighted(bytes), int(bytes)}
}

// lease is one request's part of the budget. It grows with what the request really sends.
type lease struct {
	from        *budget
	held, spent int
}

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
	if !l.from.TryAcquire(int64(more)) {
		ctx, cancel := context.WithTimeout(context.Background(), memoryWait)
		defer cancel()
		if l.from.Acquire(ctx, int64(more)) != nil {
			return errBusy
		}
	}
	l.held += more
	return nil
}

func (l *lease) release() {
	l.from.Release(int64(l.held))
	l.held = 0
}
