package worker

import (
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/apps/connect/plan"
	"github.com/troupe-broker/troupe/apps/connect/state"
	"github.com/troupe-broker/troupe/apps/connect/task"
	"github.com/troupe-broker/troupe/internal/client/level"
)

// levelTimeout limits the request for the feature level.
const levelTimeout = 15 * time.Second

// withBehavior returns settings in which Java's class names mean Java's behavior, unless the name
// has run on release 0.3.0, or is new while the cluster is at that release's level. stored are its
// present settings, if it has any. If isCurrent is set, the caller writes the connector's
// EditionRecord before a task starts.
func withBehavior(ctx context.Context, env *task.Environment, settings, stored map[string]string) (_ map[string]string, isCurrent bool, err error) {
	settings = plan.Unmarked(settings)
	if env.Catalog.LacksMark(stored) {
		return settings, false, nil
	}
	if name := settings["name"]; !plan.IsMarked(stored) {
		isOld, err := env.Offsets.IsOfFirstEdition(ctx, name, stored != nil)
		if err == nil && !isOld && !env.Offsets.HasEdition(name) {
			isOld, err = isHeld(ctx, env)
		}
		if isOld || err != nil {
			return settings, false, err
		}
	}
	return env.Catalog.Mark(settings), true, nil
}

// isHeld reports whether the cluster can still return to release 0.3.0.
func isHeld(ctx context.Context, env *task.Environment) (bool, error) {
	ctx, cancel := context.WithTimeout(ctx, levelTimeout)
	defer cancel()
	return level.IsBelow(ctx, env.Cluster.Kafka, level.Release040)
}

// checkHold refuses a change to behavior=java, which no worker could continue after a rollback.
func checkHold(ctx context.Context, env *task.Environment, settings, stored map[string]string) error {
	if !plan.AsksForJava(settings) || plan.AsksForJava(stored) || plan.IsMarked(stored) {
		return nil
	}
	if held, err := isHeld(ctx, env); !held {
		return err
	}
	return Problems{{Setting: "behavior",
		Message: "java needs feature level 4: upgrade all nodes, and run 'troupe cluster upgrade'"}}
}

// keptBehavior returns the records by which a name keeps the behavior of release 0.3.0 without its
// settings and offsets.
func keptBehavior(env *task.Environment, name string, c *state.Connector) []*kgo.Record {
	switch o := env.Offsets; {
	case env.Catalog.LacksMark(c.Settings): // 0.3.0 may have replaced a newer one after a rollback
		return []*kgo.Record{o.FirstEditionRecord(name), o.EditionTombstone(name)}
	case plan.IsMarked(c.Settings), o.IsLoaded() && o.HasEdition(name):
		return nil
	default:
		return []*kgo.Record{o.FirstEditionRecord(name)}
	}
}

// awaitKeptBehavior waits until no open transaction hides those records from the workers.
func (w *Worker) awaitKeptBehavior(ctx context.Context) {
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
	return w.env.Catalog.DescribeBehavior(c.Settings)
}
