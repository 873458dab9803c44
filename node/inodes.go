package node

import (
	"sync"
	"sync/atomic"
	"time"
)

// inodeWait is how long a report waits for a new count of inodes.
const inodeWait = 100 * time.Millisecond

// inodeCount is zero if the file system has no limit, or does not report it.
type inodeCount struct{ total, free int64 }

// inodeGauge counts the inodes of a file system that may hang.
type inodeGauge struct {
	counting sync.Mutex
	last     atomic.Value // an inodeCount
}

// read returns the last count if a new count takes too long.
func (g *inodeGauge) read(path string) inodeCount {
	if g.counting.TryLock() {
		done := make(chan struct{})
		go func() {
			g.last.Store(countInodes(path))
			g.counting.Unlock()
			close(done)
		}()
		select {
		case <-done:
		case <-time.After(inodeWait):
		}
	}
	count, _ := g.last.Load().(inodeCount)
	return count
}
