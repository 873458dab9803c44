package streams

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/troupe-broker/troupe/internal/client/delay"
	"github.com/troupe-broker/troupe/sdk/streams/internal/runner"
	"github.com/troupe-broker/troupe/sdk/streams/internal/task"
)

// Status describes one copy of an application.
type Status struct {
	// Tasks are in the order of their parts and partitions.
	Tasks []TaskStatus
	Counts
	// Commits and Aborts count the copy's transactions.
	Commits, Aborts int64
	// OutOfOrder counts the records whose results could be different in another run, and Disorders
	// has each reason for that with its remedy.
	OutOfOrder int64
	Disorders  []string
}

// Counts are what has happened to the records of committed transactions.
type Counts struct {
	// Processed counts all records that tasks have read, also from repartition topics.
	Processed int64
	// Late counts records whose windows were closed.
	Late int64
	// Dropped counts records that a step has left out for a missing key or value.
	Dropped int64
	// DeadLetters counts records and results that have failed. Undecodable counts the dead letters
	// that a codec has refused.
	DeadLetters, Undecodable int64
}

func countsOf(t *task.Totals) Counts {
	return Counts{Processed: t.Processed.Load(), Late: t.Late.Load(), Dropped: t.Dropped.Load(), DeadLetters: t.DeadLetters.Load(),
		Undecodable: t.Undecodable.Load()}
}

// TaskStatus describes a task, which runs a part of the topology for one partition.
type TaskStatus struct {
	// Part is named after the first of its input topics.
	Part      string
	Partition int32
	Role      Role
	Phase     Phase
	// Restored and ToRestore count the offsets of changelogs that the stores have read, and must read,
	// since the task has begun here.
	Restored, ToRestore int64
	// Lag has the offsets of each input topic that are not committed yet. It lacks a topic before the
	// brokers' first response, and is nil unless the task is active and restored.
	Lag map[string]int64
	// Err is the cause of the phase Failing.
	Err error
}

// Role is what a copy does for a task.
type Role string

// The roles of a copy.
const (
	// Active processes the task's records.
	Active Role = runner.Active
	// Standby keeps the task's stores up to date.
	Standby Role = runner.Standby
	// Warmup is a standby that takes the task when it has caught up.
	Warmup Role = runner.Warmup
)

// Phase is how far a task has come in its role.
type Phase string

// The phases of a task.
const (
	// Restoring reads the changelogs.
	Restoring Phase = runner.Restoring
	// Running processes records. A standby has this phase when it has caught up.
	Running Phase = runner.Running
	// Failing tries again, after repeated errors or an error of the state directory. A task also
	// has this phase, and goes on, while all records of an input go to the dead letters.
	Failing Phase = runner.Failing
)

// Status returns the copy's tasks, and its counts since NewApp. It sends no request.
func (a *App) Status() Status {
	s := Status{Counts: countsOf(&a.runner.Totals), Commits: a.runner.Commits.Load(), Aborts: a.runner.Aborts.Load(),
		OutOfOrder: a.runner.Disorders.Records.Load(), Disorders: a.runner.Disorders.Reasons()}
	for _, t := range a.runner.Tasks() {
		s.Tasks = append(s.Tasks, TaskStatus{t.ID.Part, t.ID.Partition, Role(t.Role), Phase(t.Phase), t.Restored, t.ToRestore, t.Lag, t.Err})
	}
	return s
}

// Counts returns what has happened to the records so far.
func (d *Driver) Counts() Counts { return countsOf(&d.totals) }

// Health returns nil if the copy runs, reaches the brokers, and has no task that is Failing.
// Otherwise the error has the cause. It does not wait, so it fits a readiness probe. Restoring is
// no error.
func (a *App) Health() error {
	if !a.running.Load() {
		return a.notRunning()
	}
	if err := a.runner.Health(); err != nil {
		return fmt.Errorf("application %s: %w", a.plan.App, err)
	}
	return nil
}

// notRunning returns an error that wraps the last one of Run.
func (a *App) notRunning() error {
	if result := a.result.Load(); result != nil && *result != nil {
		return fmt.Errorf("application %s has ended: %w", a.plan.App, *result)
	}
	return errors.New("application " + a.plan.App + " does not run")
}

// AwaitRunning waits until the copy has joined its group, and its active tasks are restored. A new
// copy has none while it warms up. AwaitRunning can be called before Run, and returns an error if
// Run has returned.
func (a *App) AwaitRunning(ctx context.Context) error {
	for {
		pending := a.runner.Pending()
		if pending == nil {
			return nil
		}
		if a.result.Load() != nil {
			return a.notRunning()
		}
		if !delay.For(ctx, 10*time.Millisecond) {
			return fmt.Errorf("%w: application %s: %w", ctx.Err(), a.plan.App, pending)
		}
	}
}
