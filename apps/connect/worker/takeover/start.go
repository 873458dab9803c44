package takeover

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/apps/connect/worker/rest/client"
	"github.com/troupe-broker/troupe/apps/connect/worker/state"
	"github.com/troupe-broker/troupe/internal/client/delay"
)

const (
	startTimeout   = 3 * time.Minute
	statusInterval = 250 * time.Millisecond
	// failuresMax lets a task try for some seconds, since a database can still hold Java's session.
	failuresMax = 5
	// provenTime is how long tasks must run that have moved records, or have none to move.
	provenTime = 2 * time.Second
	// idleTime is that for a source without records, and bufferingTime for a sink with a backlog
	// that has not flushed yet, which one for files may do only after an hour.
	idleTime, bufferingTime = 5 * time.Second, 20 * time.Second
)

// trial decides from a series of statuses whether a connector runs. The state RUNNING alone only
// means that a task was opened.
type trial struct {
	// since is when all tasks were first seen running after the last failure, or zero.
	since             time.Time
	failures, records int64
}

func (t *trial) observe(s client.Status, now time.Time) (runs bool, err error) {
	earlier, areRunning := t.failures, len(s.Tasks) > 0
	*t = trial{since: t.since}
	for _, task := range s.Tasks {
		t.failures += task.Failures
		t.records += task.Records
		areRunning = areRunning && task.State == state.Running
		if task.Failures >= failuresMax {
			err = fmt.Errorf("its task %d fails on Troupe's workers: %s", task.ID, task.LastError)
		}
	}
	if err != nil || !areRunning {
		t.since = time.Time{}
		return false, err
	}
	if t.since.IsZero() || t.failures != earlier {
		t.since = now
	}
	needed := bufferingTime
	if t.records > 0 || (s.Lag != nil && *s.Lag == 0) {
		needed = provenTime
	} else if s.Type == "source" {
		needed = idleTime
	}
	return now.Sub(t.since) >= needed, nil
}

// start gives Troupe's connector its state, and returns when a running one has passed its trial.
func (t *Takeover) start(ctx context.Context, c *Connector) error {
	c.mayRun = c.State == state.Running
	if err := setState(ctx, t.Troupe, c); err != nil || !c.mayRun {
		return err
	}
	var tried trial
	return t.awaitStatus(ctx, c.Name, "started", func(s client.Status) (bool, error) {
		runs, err := tried.observe(s, time.Now())
		c.hasWritten = c.hasWritten || tried.records > 0
		return runs, err
	})
}

// stopOurs returns when no task of Troupe's connector can run.
func (t *Takeover) stopOurs(ctx context.Context, c *Connector) error {
	if !c.mayRun {
		return nil
	}
	if err := t.Troupe.Stop(ctx, c.Name); err != nil {
		return err
	}
	isActive := func(task client.TaskStatus) bool {
		return task.State != state.Stopped && task.State != state.Unassigned
	}
	return t.awaitStatus(ctx, c.Name, "stopped", func(s client.Status) (bool, error) {
		return s.Connector.State == state.Stopped && !slices.ContainsFunc(s.Tasks, isActive), nil
	})
}

// awaitStatus asks Troupe's workers until a status is accepted or refused.
func (t *Takeover) awaitStatus(ctx context.Context, name, goal string, judge func(client.Status) (bool, error)) error {
	ctx, cancel := context.WithTimeout(ctx, startTimeout)
	defer cancel()
	var cause error
	for delay.For(ctx, statusInterval) {
		status, err := t.Troupe.Status(ctx, name)
		if err != nil {
			cause = err
			continue
		}
		if isReached, err := judge(status); isReached || err != nil {
			return err
		}
		for _, task := range status.Tasks {
			if task.LastError != "" {
				cause = errors.New(task.LastError)
			}
		}
	}
	return fmt.Errorf("it has not %s on Troupe's workers: %w", goal, errors.Join(cause, ctx.Err()))
}
