// Package work hands the jobs of a queue to a command or an HTTP service, for programs without a
// share consumer. The SDK's worker fetches the jobs and renews their locks.
//
// A worker is in the share group only while its runner is available. So an outage uses up no
// deliveries, and other workers get the jobs.
package work

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/troupe-broker/troupe/internal/client/delay"
	"github.com/troupe-broker/troupe/internal/client/fault"
	"github.com/troupe-broker/troupe/sdk"
)

// Runner does jobs, several at a time.
type Runner interface {
	// Run returns nil for a job that is done, and an error marked by [sdk.Final] to reject it.
	Run(ctx context.Context, job Job) error
	// Check returns why no job can run now.
	Check(ctx context.Context) error
}

var (
	// errNotStarted marks an error that is no failure of the job. The worker pauses, or ends if the
	// error is also marked by [sdk.Stop].
	errNotStarted = errors.New("the job was not started")
	// errBroken marks the error of a job during which the runner may have crashed.
	errBroken = errors.New("the connection ended without a response")
)

const (
	checkInterval = 500 * time.Millisecond
	checkTimeout  = 5 * time.Second
)

// Outcome describes one run of a job.
type Outcome struct {
	ID      string `json:"id"`
	Attempt int    `json:"attempt"`
	// Result is done, failed, rejected, or returned for a job that goes back without a failure.
	Result  string  `json:"result"`
	Error   string  `json:"error,omitempty"`
	Seconds float64 `json:"seconds"`
}

// Worker connects a queue to a runner. Its callbacks are called from several goroutines.
type Worker struct {
	Name string
	// Queue has the limits. Its Timeout counts only while a job runs.
	Queue  *sdk.Queue[[]byte]
	Runner Runner
	Report func(Job, Outcome)
	// Paused gets the cause when the worker stops taking jobs, and nil when it takes them.
	Paused func(cause error)

	suspects *suspects
	checking sync.Mutex
}

// Run works until ctx ends and the running jobs have finished.
func (w *Worker) Run(ctx context.Context) error {
	w.suspects = newSuspects(w.Queue.Parallel)
	queue := *w.Queue
	queue.Timeout = 0
	for cause := w.check(ctx); w.awaitRunner(ctx, cause); {
		membership, leave := context.WithCancelCause(ctx)
		err := queue.Work(membership, func(ctx context.Context, r sdk.Record[[]byte]) error {
			return w.handle(ctx, membership, leave, Job{r, w.Name})
		})
		leave(nil)
		cause = context.Cause(membership)
		if err != nil {
			return err
		}
	}
	return nil
}

func (w *Worker) check(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, checkTimeout)
	defer cancel()
	return w.Runner.Check(ctx)
}

// awaitRunner returns when an outage is over, or false when ctx ends.
// It reports the cause at growing intervals, since that can change.
func (w *Worker) awaitRunner(ctx context.Context, cause error) bool {
	began := time.Now()
	for due := began; cause != nil && ctx.Err() == nil; cause = w.check(ctx) {
		if time.Until(due) <= 0 {
			due = time.Now().Add(min(time.Since(began)+checkTimeout, time.Minute))
			w.Paused(cause)
		}
		delay.For(ctx, checkInterval)
	}
	if ctx.Err() != nil {
		return false
	}
	w.Paused(nil)
	return true
}

// handle runs a job, and leaves the group if the runner has become unavailable.
func (w *Worker) handle(ctx, membership context.Context, leave context.CancelCauseFunc, job Job) error {
	id := job.ID()
	done, err := w.suspects.admit(membership, id)
	if err != nil {
		return err
	}
	began := time.Now()
	err = w.runInTime(ctx, job)
	outcome := Outcome{ID: id, Attempt: job.Attempt, Result: "done", Seconds: time.Since(began).Seconds()}
	if err != nil {
		outcome.Error = err.Error()
	}
	switch {
	case err == nil:
	case fault.IsOneOf(err, errNotStarted, errOutputClosed):
		outcome.Result = "returned"
		leave(err)
		err = interruption{err}
	case ctx.Err() != nil:
		outcome.Result = "returned"
	case fault.VerdictOf(err).Final:
		outcome.Result = "rejected"
	default:
		outcome.Result = "failed"
		w.leaveIfUnavailable(membership, leave)
	}
	done(err)
	w.Report(job, outcome)
	return err
}

func (w *Worker) runInTime(ctx context.Context, job Job) error {
	if err := job.checkSize(); err != nil {
		return err
	}
	if limit := w.Queue.Timeout; limit > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeoutCause(ctx, limit, fmt.Errorf("the job ran for longer than %v", limit))
		defer cancel()
	}
	return w.Runner.Run(ctx, job)
}

func (w *Worker) leaveIfUnavailable(membership context.Context, leave context.CancelCauseFunc) {
	if !w.checking.TryLock() {
		return
	}
	defer w.checking.Unlock()
	if err := w.check(membership); err != nil {
		leave(err)
	}
}

// interruption makes an SDK worker that is stopping return the job without a failure.
type interruption struct{ error }

func (i interruption) Unwrap() []error { return []error{i.error, context.Canceled} }
