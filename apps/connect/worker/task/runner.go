package task

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"runtime/debug"
	"sync"
	"sync/atomic"
	"time"

	"github.com/troupe-broker/troupe/apps/connect/worker/plan"
	"github.com/troupe-broker/troupe/apps/connect/worker/state"
	"github.com/troupe-broker/troupe/internal/client/delay"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// restartBackoff is the pause after a failure.
var restartBackoff = delay.Backoff{Min: 250 * time.Millisecond, Max: 10 * time.Second}

// errReopen ends a run that has not failed, such as that of a sink whose topics have changed.
var errReopen = errors.New("the task is opened again")

// errUnfinished is for a task that was stopped, and could not write or commit what it had.
var errUnfinished = errors.New("its last records are not committed")

// runner keeps one task doing what one order asks for.
type runner struct {
	env       *Environment
	id        state.TaskID
	connector state.Connector
	order     string
	log       *slog.Logger
	report    report
	// hasOpened is set when a run has opened the connector.
	hasOpened bool
	// gone has the partitions of a sink that its last run has found missing.
	gone map[connect.Partition]state.Progress
	// rejected is the record for which its last run has failed.
	rejected rejection
	// failure describes the end of the last run that has failed.
	failure failure
	// hasDisorder is set once records of a key were found out of order.
	hasDisorder bool
	// confirmations counts the commits that a sink has asked for, as before each table that it writes.
	confirmations atomic.Int64

	// ctx ends when the task is to stop, and abandoned when it has had its time for that.
	ctx       context.Context
	cancel    context.CancelFunc
	abandoned chan struct{}
	ended     chan struct{}
}

// startRunner starts a task when its predecessor in this process has ended. That can be nil.
func startRunner(env *Environment, id state.TaskID, c state.Connector, predecessor *runner) *runner {
	r := &runner{env: env, id: id, connector: c, order: Order(c, id.Task), log: env.Log.With("connector", id.Connector, "task", id.Task),
		abandoned: make(chan struct{}), ended: make(chan struct{})}
	r.ctx, r.cancel = context.WithCancel(context.Background())
	r.report.changed = env.Changed
	r.report.status = state.Status{State: state.Unassigned, Order: r.order}
	if predecessor != nil {
		r.report.status.State = state.Restarting
		r.report.keepLosses(predecessor.report.snapshot(), c.Target)
	} else if env.Statuses != nil {
		last, _ := env.Statuses.Get(state.StatusKey{TaskID: id})
		r.report.keepLosses(last, c.Target)
	}
	go func() {
		defer close(r.ended)
		if predecessor != nil {
			predecessor.awaitEnd()
			r.report.keepLosses(predecessor.report.snapshot(), c.Target)
		}
		var inspecting sync.WaitGroup
		if id.Task == 0 {
			inspecting.Go(r.inspect)
		}
		r.keepRunning()
		inspecting.Wait()
	}()
	return r
}

func (r *runner) stop() {
	r.cancel()
	go r.afterGrace(2*stopGrace, func() { close(r.abandoned) })
}

// afterGrace calls end after a time, which begins again while a sink is seen to make progress.
func (r *runner) afterGrace(grace time.Duration, end func()) {
	for round, seen := 0, int64(-1); round < stopGracesMax && seen != r.confirmations.Load(); round++ {
		seen = r.confirmations.Load()
		select {
		case <-time.After(grace):
		case <-r.ended:
		}
	}
	end()
}

func (r *runner) hasEnded() bool {
	select {
	case <-r.ended:
		return true
	default:
		return false
	}
}

func (r *runner) awaitEnd() {
	select {
	case <-r.ended:
	case <-r.abandoned:
	}
}

func (r *runner) keepRunning() {
	if r.connector.Target != state.Running {
		r.report.setState(r.connector.Target)
		return
	}
	for pause := restartBackoff.Min; r.ctx.Err() == nil; {
		hasWorked, err := r.runOnce()
		if hasWorked {
			pause = restartBackoff.Min
		}
		switch {
		case err == nil:
			return
		case errors.Is(err, errReopen):
			delay.For(r.ctx, restartBackoff.Min)
			continue
		case errors.Is(err, errUnfinished):
			r.log.Warn("the task has stopped, and continues at its last commit when it starts again", "err", err)
			r.report.fail(err.Error())
			return
		case r.ctx.Err() != nil:
			return
		}
		r.log.Warn("the task has failed, and starts again", "err", err, "pause", pause)
		r.report.fail(err.Error())
		delay.For(r.ctx, pause)
		pause = restartBackoff.Next(pause)
	}
}

// runOnce runs the task until it fails, is stopped or has finished. Its error has no secret.
func (r *runner) runOnce() (hasWorked bool, err error) {
	if err := r.awaitFormat(); err != nil {
		return false, err
	}
	p, err := r.env.Plan(r.connector.Settings) // secrets can have changed since the last plan
	if err != nil {
		return false, err
	}
	if p.Tasks != r.connector.Tasks {
		return false, fmt.Errorf("this worker would run %d tasks instead of %d: store the connector's settings again", p.Tasks, r.connector.Tasks)
	}
	run := newRun(r, p)
	err = Guard(func() error {
		if plan.IsSink(p.Connector) {
			return runSink(run)
		}
		return runSource(run)
	})
	hasWorked = run.close()
	if err != nil {
		err = redacted{err, p.Redact(err.Error())}
	}
	if err != nil && !errors.Is(err, errReopen) {
		r.failure.noteError(err.Error(), run.openedAt, time.Now())
	}
	return hasWorked, err
}

// redacted is an error with a message that has no secrets.
type redacted struct {
	cause   error
	message string
}

func (r redacted) Error() string { return r.message }
func (r redacted) Unwrap() error { return r.cause }

// Guard turns a panic of a connector into an error, so that other tasks go on.
func Guard(do func() error) (err error) {
	defer func() {
		if cause := recover(); cause != nil {
			err = fmt.Errorf("panic: %v\n%s", cause, debug.Stack())
		}
	}()
	return do()
}
