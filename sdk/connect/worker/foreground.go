package worker

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"

	"github.com/troupe-broker/troupe/internal/connect/state"
	"github.com/troupe-broker/troupe/internal/connect/task"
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
	var errs []error
	for _, settings := range connectors {
		if err := f.add(ctx, settings); err != nil {
			errs = append(errs, fmt.Errorf("connector %.200s:\n%w", settings["name"], err))
		}
	}
	err = errors.Join(errs...)
	if err == nil {
		env.Offsets, err = state.OpenOffsets(ctx, env.Cluster)
	}
	if err != nil {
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

func (f *Foreground) add(ctx context.Context, settings map[string]string) error {
	p, err := task.CheckDespiteOutage(ctx, f.env, settings)
	if err != nil {
		return err
	}
	if _, isTwice := f.connectors[p.Name]; isTwice {
		return Problems{{Setting: "name", Message: "two connectors have it"}}
	}
	f.connectors[p.Name] = state.Connector{Settings: maps.Clone(settings), Tasks: p.Tasks, Target: Running}
	return nil
}

// Statuses returns those of all connectors, by name.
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

// IsCaughtUp reports whether every sink has got all that its topics hold now. It may still hold
// records back until Close.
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
