package worker

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/apps/connect/worker/plan"
	"github.com/troupe-broker/troupe/apps/connect/worker/state"
	"github.com/troupe-broker/troupe/apps/connect/worker/task"
)

// A worker's methods wrap these errors. Wrong settings are reported as [Problems].
var (
	ErrNotFound = errors.New("not found")
	ErrExists   = errors.New("already exists")
	// ErrRefused is for a request that is wrong, or does not fit the connector's state.
	ErrRefused = errors.New("the request is refused")
)

// Problems is the error for wrong settings. It names each of them.
type Problems = plan.Problems

// States of connectors and tasks. An operator can ask for the first three.
const (
	Running    = state.Running
	Paused     = state.Paused
	Stopped    = state.Stopped
	Failed     = state.Failed
	Unassigned = state.Unassigned
	Restarting = state.Restarting
)

func notFound(name string) error { return fmt.Errorf("connector %.200s %w", name, ErrNotFound) }

// Info describes a connector.
type Info struct {
	Name string
	// Type is "source" or "sink"; "unknown" if this worker lacks its class.
	Type string
	// Settings has "[hidden]" for each secret. A value that is sent back like that is kept.
	Settings map[string]string
	// Tasks is the number of tasks. It is 0 while the connector is stopped.
	Tasks int
}

// refreshTimeout is how long a reading waits for the brokers before it uses what the worker has.
const refreshTimeout = time.Second

// Refresh waits a moment for the changes that other workers have made. Names, Info, Status and
// Topics answer from memory, also during an outage.
func (w *Worker) Refresh(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, refreshTimeout)
	defer cancel()
	_ = w.configs.Sync(ctx) // Health reports an outage
}

// Names returns the names of all connectors, in order.
func (w *Worker) Names() []string { return slices.Sorted(maps.Keys(maps.Collect(w.configs.All()))) }

// Info returns a connector.
func (w *Worker) Info(name string) (Info, error) {
	c, exists := w.configs.Get(name)
	if !exists {
		return Info{}, notFound(name)
	}
	return w.info(name, c), nil
}

func (w *Worker) info(name string, c state.Connector) Info {
	catalog := w.env.Catalog
	info := Info{Name: name, Type: typeOf(catalog, c), Settings: catalog.Hide(catalog.Rewrite(c.Settings)),
		Tasks: c.Tasks}
	if c.Target == Stopped {
		info.Tasks = 0
	}
	return info
}

func typeOf(catalog *plan.Catalog, c state.Connector) string {
	switch connector, err := catalog.Connector(c.Settings["connector.class"]); {
	case err != nil:
		return "unknown"
	case plan.IsSink(connector):
		return "sink"
	}
	return "source"
}

// Create adds a connector after [Worker.Validate]. It begins in a state, by default Running.
func (w *Worker) Create(ctx context.Context, name string, settings map[string]string, target string) (Info, error) {
	if err := checkTarget(cmp.Or(target, Running)); err != nil {
		return Info{}, err
	}
	info, _, err := w.store(ctx, name, func(current *state.Connector) (state.Connector, error) {
		if current != nil {
			return state.Connector{}, fmt.Errorf("connector %s %w", name, ErrExists)
		}
		return state.Connector{Settings: settings, Target: cmp.Or(target, Running)}, nil
	})
	return info, err
}

// Put creates a connector, or replaces its settings.
func (w *Worker) Put(ctx context.Context, name string, settings map[string]string) (info Info, isNew bool, err error) {
	return w.store(ctx, name, func(current *state.Connector) (state.Connector, error) {
		next := *cmp.Or(current, &state.Connector{Target: Running})
		next.Settings = settings
		return next, nil
	})
}

// Patch changes some settings of a connector, and removes the settings that are nil.
func (w *Worker) Patch(ctx context.Context, name string, changes map[string]*string) (Info, error) {
	info, _, err := w.store(ctx, name, func(current *state.Connector) (state.Connector, error) {
		if current == nil {
			return state.Connector{}, notFound(name)
		}
		next := *current
		next.Settings = w.env.Catalog.Rewrite(current.Settings)
		for setting, value := range changes {
			delete(next.Settings, setting)
			if value != nil {
				next.Settings[setting] = *value
			}
		}
		return next, nil
	})
	return info, err
}

// errOvertaken is for settings that were checked against a row that is no longer the newest.
var errOvertaken = errors.New("the connector has changed meanwhile")

// store checks the settings that edit returns, and writes them. The check can take seconds, so it
// precedes the change, which would hold up all others.
func (w *Worker) store(ctx context.Context, name string, edit func(*state.Connector) (state.Connector, error)) (Info, bool, error) {
	if w.member.AwaitsOlder() {
		return Info{}, false, fmt.Errorf("%w: workers of an older release still run the group's connectors, and could "+
			"misread these settings: finish the upgrade first", ErrRefused)
	}
	for {
		row, exists, err := w.newest(ctx, name)
		if err != nil {
			return Info{}, false, err
		}
		var current *state.Connector
		if exists {
			current = &row
		}
		next, err := edit(current)
		if err != nil {
			return Info{}, false, err
		}
		change, err := w.complete(ctx, name, &next, row.Settings)
		if err != nil {
			return Info{}, false, err
		}
		err = w.configs.Change(ctx, name, func(_ context.Context, newest *state.Connector) (state.Change, error) {
			if (newest != nil) != exists || exists && newest.Change != row.Change {
				return state.Change{}, errOvertaken
			}
			return change, nil
		})
		if err == nil && len(change.Records) > 0 {
			syncBriefly(ctx, w.env.Offsets) // Behavior and the next change need the format
		}
		if !errors.Is(err, errOvertaken) {
			return w.info(name, next), !exists, err
		}
	}
}

// complete checks a connector's settings, and sets its name, its secrets and its number of tasks.
// It returns the change that stores the connector.
func (w *Worker) complete(ctx context.Context, name string, c *state.Connector, stored map[string]string) (change state.Change, err error) {
	if given, isNamed := c.Settings["name"]; isNamed && given != name {
		return change, Problems{{Setting: "name", Message: fmt.Sprintf("it is %.200q, but the request is for %.200q", given, name)}}
	}
	settings, format, err := w.prepare(ctx, named(name, c.Settings), stored)
	if err == nil && stored == nil {
		err = keepChosenEdition(ctx, w.env.Offsets, settings, format)
	}
	if err != nil {
		return change, err
	}
	p, err := task.Check(ctx, w.env, settings, format)
	if err != nil {
		return change, err
	}
	c.Settings = plan.Mark(settings, format)
	c.Tasks = p.Tasks
	change.Row = c
	change.Records, err = formatRecords(ctx, w.env, name, format)
	return change, err
}

// prepare returns settings with the secrets that they hide, and the format of their name.
func (w *Worker) prepare(ctx context.Context, settings, stored map[string]string) (
	_ map[string]string, format state.Format, err error,
) {
	settings, err = w.env.Catalog.Unhide(settings, stored)
	if err == nil {
		format, err = formatOf(ctx, w.env, settings, stored)
	}
	return settings, format, err
}

func named(name string, settings map[string]string) map[string]string {
	all := map[string]string{}
	maps.Copy(all, settings)
	all["name"] = name
	return all
}

// Validate returns the faults of settings, and tries the connection if they have none. It changes
// nothing.
func (w *Worker) Validate(ctx context.Context, settings map[string]string) Problems {
	return w.Review(ctx, settings).Problems
}

// Hide returns settings as they may be shown.
func (w *Worker) Hide(settings map[string]string) map[string]string {
	return w.env.Catalog.Hide(settings)
}
