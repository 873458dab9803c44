package work

import (
	"context"
	"errors"
	"slices"
	"sort"
	"sync"
	"time"
)

// busyError is the error of a job that the service has refused because of its load.
type busyError struct {
	error
	// retryAfter is 0 if the service has named no time.
	retryAfter time.Duration
	// mayBeFailure is set for a refusal that services also give if a job fails: a 503 that names no
	// time, or a request that was left unread.
	mayBeFailure bool
}

func (e busyError) Unwrap() error { return e.error }

// throttle makes jobs wait for their turns, as its pace decides.
type throttle struct {
	mu   sync.Mutex
	pace pace
	// line is sorted by ticket.
	line  []*waiter
	timer *time.Timer
}

type waiter struct {
	turn     *turn
	admitted chan struct{}
}

func newThrottle(parallel int) *throttle {
	return &throttle{pace: pace{credits: parallel, creditsMax: parallel}}
}

// await returns when a job may start, or with the error of ctx.
func (t *throttle) await(ctx context.Context, turn *turn) error {
	w := &waiter{turn, make(chan struct{})}
	t.change(func() {
		t.pace.enter(turn)
		at := sort.Search(len(t.line), func(i int) bool { return t.line[i].turn.ticket > turn.ticket })
		t.line = slices.Insert(t.line, at, w)
	})
	select {
	case <-w.admitted:
	case <-ctx.Done():
		t.change(func() { t.line = slices.DeleteFunc(t.line, func(other *waiter) bool { return other == w }) })
	}
	return ctx.Err()
}

// noteResult takes the result of a run that await has allowed. It reports whether the service
// refuses this job alone.
func (t *throttle) noteResult(turn *turn, result error) (isSingledOut bool) {
	t.change(func() {
		if busy, isBusy := errors.AsType[busyError](result); isBusy {
			t.pace.noteRefused(turn, busy.retryAfter, len(t.line) > 0, time.Now())
			isSingledOut = t.pace.isSingledOut(turn)
		} else if !errors.Is(result, errNotStarted) {
			t.pace.noteTaken(turn)
		}
	})
	return isSingledOut
}

// change calls a function with the lock, and then admits the jobs that may start.
func (t *throttle) change(apply func()) {
	t.mu.Lock()
	defer t.mu.Unlock()
	apply()
	if t.timer != nil {
		t.timer.Stop()
	}
	for len(t.line) > 0 {
		now := time.Now()
		if wait := t.pace.nextStart().Sub(now); wait > 0 {
			t.timer = time.AfterFunc(wait, func() { t.change(func() {}) })
			return
		}
		next := 0
		if t.line[0].turn == t.pace.needsControl && len(t.line) > 1 {
			next = 1
		}
		t.pace.start(t.line[next].turn, now)
		close(t.line[next].admitted)
		t.line = slices.Delete(t.line, next, next+1)
	}
}
