package worker

import (
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/apps/connect/worker/plan"
	"github.com/troupe-broker/troupe/apps/connect/worker/state"
	"github.com/troupe-broker/troupe/apps/connect/worker/task"
	"github.com/troupe-broker/troupe/internal/client/level"
)

// levelTimeout limits the request for the feature level.
const levelTimeout = 15 * time.Second

// withDefaults returns settings as they are stored, and the defaults of their name. stored are its
// present settings, if it has any. The caller stores the defaults before a task starts.
func withDefaults(ctx context.Context, env *task.Environment, settings, stored map[string]string) (
	map[string]string, plan.Defaults, error,
) {
	origin, err := readOrigin(ctx, env, settings["name"], stored)
	defaults := env.Catalog.DefaultsOf(stored, origin)
	if err == nil && defaults == (plan.Defaults{}) {
		defaults, err = newDefaults(ctx, env)
	}
	settings = plan.Unmarked(settings)
	if defaults.IsAfter03() {
		settings = env.Catalog.Mark(settings)
	}
	return settings, defaults, err
}

// readOrigin waits for the end of the offsets only if a stale origin could be stored for good. A
// killed task's transaction must not hold up other changes, so a deletion waits for that instead.
func readOrigin(ctx context.Context, env *task.Environment, name string, stored map[string]string) (
	state.Origin, error,
) {
	o := env.Offsets
	if plan.IsMarked(stored) || env.Catalog.LacksMark(stored) {
		return o.Origin(name), nil
	}
	if o.IsLoaded() && stored == nil { // another worker may just have deleted the name
		syncBriefly(ctx, o)
	}
	if origin := o.Origin(name); o.IsLoaded() && env.Catalog.DefaultsOf(stored, origin).IsAfter03() {
		return origin, nil
	}
	ctx, cancel := context.WithTimeout(ctx, 2*state.TransactionTimeout)
	defer cancel()
	err := o.Sync(ctx)
	return o.Origin(name), err
}

// syncBriefly reads the offsets to their end, unless an open transaction holds that back.
func syncBriefly(ctx context.Context, o *state.Offsets) {
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	_ = o.Sync(ctx)
}

// newDefaults returns the defaults of a new connector.
func newDefaults(ctx context.Context, env *task.Environment) (plan.Defaults, error) {
	ctx, cancel := context.WithTimeout(ctx, levelTimeout)
	defer cancel()
	featureLevel, err := level.Of(ctx, env.Cluster.Kafka)
	return plan.DefaultsAt(featureLevel), err
}

// keptEdition returns the records by which a name keeps its edition without its present settings
// and offsets.
func keptEdition(ctx context.Context, env *task.Environment, name string, c *state.Connector) ([]*kgo.Record, error) {
	if env.DefaultsOf(c.Settings).IsStored(env.Offsets.Origin(name)) {
		return nil, nil
	}
	ctx, cancel := context.WithTimeout(ctx, 2*state.TransactionTimeout)
	defer cancel()
	if err := env.Offsets.Sync(ctx); err != nil {
		return nil, err
	}
	return env.DefaultsOf(c.Settings).Records(env.Offsets, name), nil
}

// awaitKeptEdition waits until no open transaction hides those records from the workers.
func (w *Worker) awaitKeptEdition(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, 2*state.TransactionTimeout)
	defer cancel()
	_ = w.env.Offsets.Sync(ctx) // the deletion has succeeded anyway
}

// Behavior explains whether a stored connector follows Java's defaults or Troupe's. It is empty if
// the settings mean the same in both, or choose one with "behavior".
func (w *Worker) Behavior(name string) string {
	c, exists := w.configs.Get(name)
	if !exists {
		return ""
	}
	return w.env.Catalog.DescribeBehavior(w.env.DefaultsOf(c.Settings).Apply(c.Settings))
}
