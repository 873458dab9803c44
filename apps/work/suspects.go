package work

import (
	"context"
	"errors"
	"fmt"
	"sync"

	"golang.org/x/sync/semaphore"
)

const (
	// aloneAfter is the number of broken runs after which a job runs alone. A deploy causes one.
	aloneAfter = 2
	// suspectsMax bounds the memory for jobs that have died, or that other workers have finished.
	suspectsMax = 10_000
)

// suspects isolates jobs that may crash the runner. The jobs beside such a job fail with it, and
// come back with it after the same backoff, so they would die with it too.
type suspects struct {
	parallel int64
	slots    *semaphore.Weighted

	mu sync.Mutex
	// breaks counts the broken runs of each job.
	breaks map[string]int
}

func newSuspects(parallel int) *suspects {
	return &suspects{parallel: int64(parallel), slots: semaphore.NewWeighted(int64(parallel)), breaks: map[string]int{}}
}

// admit waits until a job may run. done takes the result of that run.
func (s *suspects) admit(ctx context.Context, id string) (done func(error), err error) {
	slots := int64(1)
	s.mu.Lock()
	if s.breaks[id] >= aloneAfter {
		slots = s.parallel
	}
	s.mu.Unlock()
	return func(result error) {
		s.noteResult(id, result)
		s.slots.Release(slots)
	}, s.slots.Acquire(ctx, slots)
}

// blameForOutage returns the error of a job that was left unread by a service which is gone now.
// That is no failure, unless the job ran alone: its beginning may be what crashes the service.
func (s *suspects) blameForOutage(id string, cause error) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.breaks[id] >= aloneAfter {
		return fmt.Errorf("%w: %v", errBroken, cause)
	}
	return fmt.Errorf("%w: %w: %v", errNotStarted, errBroken, cause)
}

func (s *suspects) noteResult(id string, result error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.breaks) >= suspectsMax {
		clear(s.breaks)
	}
	_, isBusy := errors.AsType[busyError](result)
	if errors.Is(result, errBroken) {
		s.breaks[id]++
	} else if !isBusy && !errors.Is(result, errNotStarted) {
		delete(s.breaks, id)
	}
}
