package worker

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"sync"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/apps/connect/shared/foreground"
	"github.com/troupe-broker/troupe/apps/connect/worker/plan"
	"github.com/troupe-broker/troupe/apps/connect/worker/state"
	"github.com/troupe-broker/troupe/apps/connect/worker/task"
)

// Foreground runs all tasks of given connectors in this process. It joins no group, and stores
// nothing but offsets.
type Foreground struct {
	env        *task.Environment
	name       string
	connectors map[string]state.Connector
	supervisor *task.Supervisor
	close      func() []Status
}

// Run checks the settings of connectors, each with its name, and starts them. ctx limits only this
// call. The error for wrong settings wraps [Problems]. An outage of the other system is no error:
// the tasks fail, and start again.
func Run(ctx context.Context, o Options, connectors ...map[string]string) (*Foreground, error) {
	env, err := o.environment()
	if err != nil {
		return nil, err
	}
	f := &Foreground{env: env, name: o.Name, connectors: map[string]state.Connector{}, supervisor: task.NewSupervisor(env)}
	env.Offsets, err = state.OpenOffsets(ctx, env.Cluster)
	if err != nil {
		env.Cluster.Close()
		return nil, err
	}
	if err := f.addAll(ctx, connectors); err != nil {
		env.Offsets.Close()
		env.Cluster.Close()
		return nil, err
	}
	env.Changed = func() {}
	env.Newest = func(_ context.Context, name string) (state.Connector, bool, error) {
		return f.connectors[name], true, nil
	}
	wanted := map[state.TaskID]state.Connector{}
	for name, c := range f.connectors {
		for index := range c.Tasks {
			wanted[state.TaskID{Connector: name, Task: index}] = c
		}
	}
	f.supervisor.Set(wanted)
	f.close = sync.OnceValue(func() []Status {
		defer env.Cluster.Close()
		defer env.Offsets.Close()
		return f.statuses(f.supervisor.Close())
	})
	return f, nil
}

// addAll checks the connectors. If all are valid, it stores the formats that are missing.
func (f *Foreground) addAll(ctx context.Context, connectors []map[string]string) error {
	if err := f.endKilledTasks(ctx, connectors); err != nil {
		return err
	}
	var errs []error
	added := map[string][]*kgo.Record{}
	for _, given := range connectors {
		settings, isUnnamed := cutUnnamedMark(given)
		name := settings["name"]
		format, err := formatOf(ctx, f.env, settings, nil)
		if err == nil {
			err = keepChosenEdition(ctx, f.env.Offsets, settings, format)
		}
		if err != nil {
			return err
		}
		if isUnnamed {
			added[name], err = f.followUnnamed(ctx, settings, connectors)
		}
		if err == nil {
			err = f.add(ctx, settings, format)
		}
		if err != nil {
			errs = append(errs, fmt.Errorf("connector %.200s:\n%w", name, err))
		}
		records, err := formatRecords(ctx, f.env, name, format)
		if err != nil {
			return err
		}
		added[name] = append(added[name], records...)
	}
	if len(errs) > 0 {
		return errors.Join(errs...)
	}
	for name, records := range added {
		if len(records) > 0 {
			errs = append(errs, f.env.Offsets.Store(ctx, name, records))
		}
	}
	return errors.Join(errs...)
}

// endKilledTasks aborts the transactions of an earlier run while they keep the offsets from being
// read.
func (f *Foreground) endKilledTasks(ctx context.Context, connectors []map[string]string) error {
	for _, settings := range connectors {
		tasks, _ := strconv.Atoi(settings["tasks.max"]) // a wrong value is reported later
		for index := 0; index < min(max(tasks, 1), plan.TasksMax) && !f.env.Offsets.IsLoaded(); index++ {
			if err := f.env.Cluster.Fence(ctx, f.env.Cluster.TransactionalID(state.TaskID{Connector: settings["name"], Task: index})); err != nil {
				return err
			}
		}
	}
	return nil
}

func (f *Foreground) add(ctx context.Context, settings map[string]string, format state.Format) error {
	p, err := task.CheckDespiteOutage(foreground.Starting(ctx), f.env, settings, format)
	if err != nil {
		return err
	}
	if _, isTwice := f.connectors[p.Name]; isTwice {
		return Problems{{Setting: "name", Message: "two connectors have it"}}
	}
	if behavior := f.env.Catalog.DescribeBehavior(settings, format); behavior != "" {
		f.env.Log.Info("a connector has Java's class names, or keeps an older format", "connector", p.Name, "behavior", behavior)
	}
	f.connectors[p.Name] = state.Connector{Settings: settings, Tasks: p.Tasks, Target: Running}
	return nil
}

// Statuses returns the statuses of all connectors, by name.
func (f *Foreground) Statuses() []Status { return f.statuses(f.supervisor.Statuses()) }

func (f *Foreground) statuses(reported map[state.TaskID]state.Status) (all []Status) {
	for _, name := range slices.Sorted(maps.Keys(f.connectors)) {
		c := f.connectors[name]
		tasks := make([]TaskStatus, c.Tasks)
		for index := range tasks {
			tasks[index] = newTaskStatus(index, f.name, reported[state.TaskID{Connector: name, Task: index}])
		}
		status := newStatus(name, typeOf(f.env.Catalog, c), Running, tasks)
		status.State = Running
		all = append(all, status)
	}
	return all
}

// IsCaughtUp reports whether every sink has got all records that its topics hold now. It may still
// hold records back until Close.
func (f *Foreground) IsCaughtUp(ctx context.Context) bool {
	for name, c := range f.connectors {
		if typeOf(f.env.Catalog, c) == "sink" && !f.supervisor.HasRead(ctx, name, c) {
			return false
		}
	}
	return true
}

// Close lets the tasks commit and end, and returns their last statuses. A task for which that
// fails is Failed.
func (f *Foreground) Close() []Status { return f.close() }
