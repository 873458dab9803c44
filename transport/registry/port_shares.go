package registry

import (
	"context"
	"sync"
	"sync/atomic"

	"golang.org/x/sync/semaphore"

	"github.com/troupe-broker/troupe/actors/registry/subjects"
)

// shares divides an amount among clients. None gets more than half, so that one client cannot lock
// the others out.
type shares struct {
	total *semaphore.Weighted
	half  int64
	// held is what clients have of the total, and waits counts those who found no room at once.
	held, waits atomic.Int64

	mu sync.Mutex
	// clients has those that hold something or wait for it.
	clients map[string]*share
}

type share struct {
	*semaphore.Weighted
	// claimed is what the client holds or waits for. The mutex of shares guards it.
	claimed int64
}

var (
	errShareUsed = subjects.Errorf(Throttled, "This client has too many requests in progress: try again")
	errBusy      = subjects.Errorf(subjects.Unavailable, "The registry has too many requests in progress: try again")
)

func newShares(total int64) *shares {
	return &shares{total: semaphore.NewWeighted(total), half: total / 2, clients: map[string]*share{}}
}

// tryTake takes a positive amount if it is free now.
func (s *shares) tryTake(client string, n int64) error {
	return s.takeBy(client, n, func(*semaphore.Weighted, int64) bool { return false })
}

// take waits for a positive amount.
func (s *shares) take(ctx context.Context, client string, n int64) error {
	return s.takeBy(client, n, func(w *semaphore.Weighted, n int64) bool { return w.Acquire(ctx, n) == nil })
}

// takeBy calls await for what is not free now.
func (s *shares) takeBy(client string, n int64, await func(*semaphore.Weighted, int64) bool) error {
	acquire := func(w *semaphore.Weighted, n int64) bool {
		if w.TryAcquire(n) {
			return true
		}
		s.waits.Add(1)
		return await(w, n)
	}
	own := s.claim(client, n)
	if !acquire(own.Weighted, n) {
		s.claim(client, -n)
		return errShareUsed
	}
	if !acquire(s.total, n) {
		own.Release(n)
		s.claim(client, -n)
		return errBusy
	}
	s.held.Add(n)
	return nil
}

// release returns what was taken.
func (s *shares) release(client string, n int64) {
	s.claim(client, -n).Release(n)
	s.held.Add(-n)
	s.total.Release(n)
}

// claim changes what a client claims, and returns its share.
func (s *shares) claim(client string, n int64) *share {
	s.mu.Lock()
	defer s.mu.Unlock()
	own := s.clients[client]
	if own == nil {
		own = &share{Weighted: semaphore.NewWeighted(s.half)}
		s.clients[client] = own
	}
	own.claimed += n
	if own.claimed == 0 {
		delete(s.clients, client)
	}
	return own
}
