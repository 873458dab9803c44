// Package work hands the jobs of a queue to a command or an HTTP service, for programs without a
// share consumer. The SDK's worker fetches the jobs and renews their locks.
//
// A worker is in the share group only while its runner is available. So an outage uses up no
// deliveries, and other workers get the jobs. Leaving the group ends no running job: the member
// that has left renews their locks until they finish, while its successor takes new jobs.
package work

import (
	"context"
	"errors"
	"fmt"
	"math"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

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
	// CanEndJobs reports whether a job has ended when Run returns for the end of its context.
	CanEndJobs() bool
}

var (
	// errNotStarted marks an error that is no failure of the job. The worker pauses, or ends if the
	// error is also marked by [sdk.Stop].
	errNotStarted = errors.New("the job was not started")
	// errBroken marks the error of a job during which the runner may have crashed.
	errBroken = errors.New("the connection ended without a response")
	// errUnread marks the error of a request that the service has not read to its end. That happens
	// to the requests in its backlog when it stops, and to a large one that it refuses at once.
	errUnread = errors.New("the service closed the connection before it had read the job")
)

const (
	checkInterval = 500 * time.Millisecond
	checkTimeout  = 5 * time.Second
)

// Outcome describes one run of a job.
type Outcome struct {
	ID      string `json:"id"`
	Attempt int    `json:"attempt"`
	// Result is done, failed, rejected, returned for a job that goes back without a failure, or busy
	// for a job that the worker keeps because of the service's load.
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
	// Slowed gets a response about the service's load now and then, while there are any.
	Slowed func(cause error)

	suspects *suspects
	throttle *throttle
	slowings delay.Quota
	checking sync.Mutex
}

// membership is one stay in the share group.
type membership struct {
	// present ends when the member takes no more jobs, and running when its jobs must end.
	present, running context.Context
	leave            context.CancelCauseFunc
	// stop keeps the worker from joining again.
	stop context.CancelFunc
}

var errGraceOver = errors.New("the worker stops, and --grace is over")

// Run works until ctx ends and the running jobs have finished.
func (w *Worker) Run(ctx context.Context) error {
	w.suspects = newSuspects(w.Queue.Parallel)
	w.throttle = newThrottle(w.Queue.Parallel)
	queue := *w.Queue
	queue.Timeout = 0
	queue.Grace = math.MaxInt64
	running, endJobs := context.WithCancelCause(context.WithoutCancel(ctx))
	defer endJobs(nil)
	taking, stop := context.WithCancel(ctx)
	defer stop()
	context.AfterFunc(taking, func() {
		delay.For(running, w.Queue.Grace)
		endJobs(errGraceOver)
	})
	var members errgroup.Group
	for cause := w.check(taking); w.awaitRunner(taking, cause); {
		m := membership{running: running, stop: stop}
		m.present, m.leave = context.WithCancelCause(taking)
		members.Go(func() error {
			err := queue.Work(m.present, func(locked context.Context, r sdk.Record[[]byte]) error {
				return w.handle(locked, m, Job{r, w.Name})
			})
			if err != nil {
				stop()
			}
			return err
		})
		<-m.present.Done()
		cause = context.Cause(m.present)
	}
	return members.Wait()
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

// handle runs a job, and runs it again for as long as the service refuses it because of its load.
// The job stays in this worker meanwhile, because Kafka counts each delivery as an attempt.
func (w *Worker) handle(locked context.Context, m membership, job Job) error {
	running, endRun := withEndOf(locked, m.running)
	defer endRun()
	waiting, endWait := withEndOf(m.present, locked)
	defer endWait()
	var turn turn
	for id := job.ID(); ; {
		done, err := w.suspects.admit(waiting, id)
		if err != nil {
			return err
		}
		if err := w.throttle.await(waiting, &turn); err != nil {
			done(errNotStarted)
			return err
		}
		began := time.Now()
		err = w.runInTime(running, job)
		if errors.Is(err, errUnread) && w.check(running) != nil {
			err = w.suspects.blameForOutage(id, err)
		}
		outcome := Outcome{ID: id, Attempt: job.Attempt, Seconds: time.Since(began).Seconds()}
		isSingledOut := w.throttle.noteResult(&turn, err)
		if err != nil {
			outcome.Error = err.Error()
		}
		outcome.Result = resultOf(err, running.Err() != nil, isSingledOut)
		w.react(m, outcome.Result, err)
		done(err)
		w.Report(job, outcome)
		if outcome.Result == resultReturned {
			return interruption{err}
		}
		if outcome.Result != resultBusy {
			return err
		}
		if busy, _ := errors.AsType[busyError](err); isSingledOut {
			delay.For(waiting, max(busy.retryAfter, busyBackoff.Max))
		}
	}
}

// withEndOf returns a context that also ends with another one.
func withEndOf(parent, other context.Context) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancelCause(parent)
	stop := context.AfterFunc(other, func() { cancel(context.Cause(other)) })
	return ctx, func() {
		stop()
		cancel(nil)
	}
}

// The values of Outcome.Result.
const (
	resultDone     = "done"
	resultFailed   = "failed"
	resultRejected = "rejected"
	resultReturned = "returned"
	resultBusy     = "busy"
)

// resultOf decides what a run means for its job. isCut is set after a stop or a lost lock.
func resultOf(err error, isCut, isSingledOut bool) string {
	switch busy, isBusy := errors.AsType[busyError](err); {
	case err == nil:
		return resultDone
	case isCut, fault.IsOneOf(err, errNotStarted, errOutputClosed):
		return resultReturned
	case isBusy && !(busy.mayBeFailure && isSingledOut):
		return resultBusy
	case fault.VerdictOf(err).Final:
		return resultRejected
	}
	return resultFailed
}

// react stops the worker, or leaves the group, if a run shows that no job can run.
func (w *Worker) react(m membership, result string, err error) {
	switch {
	case fault.VerdictOf(err).Stop:
		m.stop()
	case errors.Is(err, errNotStarted):
		m.leave(err)
	case result == resultBusy:
		if _, isDue := w.slowings.Take(1, repeatInterval); isDue {
			w.Slowed(err)
		}
		fallthrough
	case result == resultFailed:
		w.leaveIfUnavailable(m)
	}
}

func (w *Worker) runInTime(ctx context.Context, job Job) error {
	if err := job.checkSize(); err != nil {
		return err
	}
	if w.Queue.Timeout > 0 {
		limit, cause := timeLimit(w.Queue.Timeout, w.Runner.CanEndJobs())
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeoutCause(ctx, limit, cause)
		defer cancel()
	}
	return w.Runner.Run(ctx, job)
}

// overtimeMin is the least time for which a worker awaits a response after the timeout.
const overtimeMin = time.Minute

// timeLimit returns how long a job may run, and its error after that. A job that cannot be ended
// must not be retried while it may run. So it keeps its lock for longer, and is then rejected.
func timeLimit(timeout time.Duration, canEnd bool) (time.Duration, error) {
	if canEnd {
		return timeout, fmt.Errorf("the job ran for longer than %v", timeout)
	}
	limit := timeout + min(max(timeout, overtimeMin), math.MaxInt64-timeout)
	return limit, sdk.Final(fmt.Errorf("the service has not responded within %v, and may still run the job", limit))
}

func (w *Worker) leaveIfUnavailable(m membership) {
	if !w.checking.TryLock() {
		return
	}
	defer w.checking.Unlock()
	if err := w.check(m.present); err != nil {
		m.leave(err)
	}
}

// interruption makes an SDK worker that is stopping return the job without a failure.
type interruption struct{ error }

func (i interruption) Unwrap() []error { return []error{i.error, context.Canceled} }
