package worker

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/apps/connect/worker/state"
	"github.com/troupe-broker/troupe/apps/connect/worker/task"
	"github.com/troupe-broker/troupe/internal/client/delay"
)

// settleTimeout is how long a change of state waits for the tasks.
const settleTimeout = 6 * time.Second

func checkTarget(target string) error {
	if target != Running && target != Paused && target != Stopped {
		return fmt.Errorf("%w: a connector can be RUNNING, PAUSED or STOPPED, not %.40q", ErrRefused, target)
	}
	return nil
}

// edit changes the row of a connector that must exist.
func (w *Worker) edit(ctx context.Context, name string, change func(context.Context, *state.Connector) (state.Change, error)) error {
	return w.configs.Change(ctx, name, func(ctx context.Context, c *state.Connector) (state.Change, error) {
		if c == nil {
			return state.Change{}, notFound(name)
		}
		return change(ctx, c)
	})
}

// SetState lets a connector run, or pauses or stops it. In both cases its tasks close their
// connections, and SetState waits a few seconds for that. Only a stopped connector can get other
// offsets.
func (w *Worker) SetState(ctx context.Context, name, target string) error {
	if err := checkTarget(target); err != nil {
		return err
	}
	err := w.edit(ctx, name, func(_ context.Context, c *state.Connector) (state.Change, error) {
		c.Target = target
		return state.Change{Row: c}, nil
	})
	if err != nil || target == Running {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, settleTimeout)
	defer cancel()
	for !w.hasSettled(name) && delay.For(ctx, 10*time.Millisecond) {
	}
	return nil
}

// hasSettled reports whether no task of a connector runs against its target.
func (w *Worker) hasSettled(name string) bool {
	c, _ := w.configs.Get(name)
	return c.Target == Running || !slices.ContainsFunc(w.taskStatuses(name, c), func(t TaskStatus) bool {
		return t.State != c.Target && t.Worker != ""
	})
}

// Restart opens tasks of a connector again at once. Without numbers it restarts all.
func (w *Worker) Restart(ctx context.Context, name string, tasks ...int) error {
	return w.edit(ctx, name, func(_ context.Context, c *state.Connector) (state.Change, error) {
		for _, index := range tasks {
			if index < 0 || index >= c.Tasks || c.Target == Stopped {
				return state.Change{}, fmt.Errorf("task %d of connector %s %w", index, name, ErrNotFound)
			}
		}
		restarts := map[int]int{}
		maps.Copy(restarts, c.Restarts)
		for index := range c.Tasks {
			if len(tasks) == 0 || slices.Contains(tasks, index) {
				restarts[index]++
			}
		}
		c.Restarts = restarts
		return state.Change{Row: c}, nil
	})
}

// Delete stops and deletes a connector. Its offsets stay, so a connector of the same name
// continues.
func (w *Worker) Delete(ctx context.Context, name string) error {
	if err := w.SetState(ctx, name, Stopped); err != nil {
		return err
	}
	err := w.edit(ctx, name, func(ctx context.Context, c *state.Connector) (change state.Change, err error) {
		change.Records, err = w.env.MigrationRecords(ctx, c.Settings)
		return change, err
	})
	if err == nil {
		w.awaitDeletedFormat(ctx, name)
	}
	return err
}

// Purge is Delete that also removes the offsets, and the resources that the connector has made for
// itself in the other system, such as a replication slot. After an error the connector remains, and
// is stopped.
func (w *Worker) Purge(ctx context.Context, name string) error {
	if err := w.SetState(ctx, name, Stopped); err != nil {
		return err
	}
	c, _ := w.configs.Get(name)
	if err := remove(ctx, w.env, c.Settings); err != nil {
		return err
	}
	err := w.editStopped(ctx, name, func(ctx context.Context, c *state.Connector) (state.Change, error) {
		return resetOffsets(ctx, w.env, name, c)
	})
	if err == nil {
		w.awaitDeletedFormat(ctx, name)
	}
	return err
}

// remove calls a connector's Remove.
func remove(ctx context.Context, env *task.Environment, settings map[string]string) error {
	if err := env.AwaitFormat(ctx, settings["name"]); err != nil {
		return err
	}
	p, err := env.Plan(settings)
	if err != nil || p.Connector.Remove == nil {
		return err
	}
	if err := fenceTasks(ctx, env, p.Name); err != nil {
		return err
	}
	t := task.Outside(env, p)
	t.Cluster, err = env.Cluster.ID(ctx)
	if err != nil {
		return err
	}
	if err := task.Guard(func() error { return p.Connector.Remove(ctx, t) }); err != nil {
		return errors.New(p.Redact(err.Error()))
	}
	return nil
}
