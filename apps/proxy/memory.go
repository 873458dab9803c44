package proxy

import (
	"context"
	"os"
	"runtime/debug"
	"time"

	"golang.org/x/sync/semaphore"

	"github.com/troupe-broker/troupe/internal/format/text"
)

const (
	// memoryBytes is the budget for the bodies, records and responses of all requests.
	memoryBytes = 256 << 20
	// leaseStep is the least that a request takes from the budget.
	leaseStep = 64 << 10
	// memoryWait is how long a request waits for memory. The limit also ends a deadlock of requests
	// that each have some and need more.
	memoryWait = 3 * time.Second
)

// ballast delays garbage collections. It is never touched, so it takes no physical memory.
//
//lint:ignore U1000 it only has to exist
var ballast []byte

// TuneCollector sets the garbage collector of a proxy's process, unless the environment does. The
// heap is usually so small that Go would collect it after every few requests.
func TuneCollector() {
	if os.Getenv("GOGC")+os.Getenv("GOMEMLIMIT") == "" {
		ballast = make([]byte, 48<<20)
		debug.SetMemoryLimit(3 * memoryBytes)
	}
}

// lease is one request's part of the budget. It grows with what the request really sends.
type lease struct {
	from        *semaphore.Weighted
	held, spent int
}

// spend accounts for bytes that the request allocates.
func (l *lease) spend(size int) error {
	l.spent += size
	if l.spent <= l.held {
		return nil
	}
	more := max(l.spent-l.held, leaseStep)
	if l.held+more > memoryBytes {
		return problemf(codeTooLarge, "the request needs more than %s of memory", text.Bytes(memoryBytes))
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
