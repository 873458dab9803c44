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

// formatLevel is the first feature level at which no worker reads editions. Brokers do not read the
// record of a format, and older workers ignore it, so it is written at any level.
const formatLevel = 8

// formatOf returns the format that settings would run with. stored are the present settings of
// their name, if it has any.
func formatOf(ctx context.Context, env *task.Environment, settings, stored map[string]string) (state.Format, error) {
	o, name := env.Offsets, settings["name"]
	isNew := func() bool { return len(env.Catalog.Migrate(stored, "", o.Origin(name))) == 0 }
	if stored == nil && o.IsLoaded() && o.Format(name) == nil {
		syncBriefly(ctx, o) // another worker may just have deleted the name
	}
	// A killed task's transaction must not hold up a new name, so a deletion waits for that instead.
	if !o.IsLoaded() || !isNew() {
		if err := env.AwaitFormat(ctx, name); err != nil {
			return nil, err
		}
	}
	if stored != nil {
		return env.FormatOf(stored), nil
	}
	origin := o.Origin(name)
	if f := o.Format(name); f != nil {
		return f, nil
	}
	return env.Catalog.Migrate(nil, settings[plan.EditionSetting], origin), nil
}

// syncBriefly reads the offsets to their end, unless an open transaction holds that back.
func syncBriefly(ctx context.Context, o *state.Offsets) {
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	_ = o.Sync(ctx)
}

// keepChosenEdition migrates an older name without stored settings if its file chooses an edition.
// That comes before the validation, which makes the user remove the setting.
func keepChosenEdition(ctx context.Context, o *state.Offsets, settings map[string]string, f state.Format) error {
	name := settings["name"]
	if settings[plan.EditionSetting] == "" || len(f) == 0 || o.Format(name) != nil {
		return nil
	}
	err := o.Store(ctx, name, []*kgo.Record{o.FormatRecord(name, f)})
	syncBriefly(ctx, o)
	return err
}

// formatRecords returns the records that must be committed before a name runs with a format. While
// the cluster can return to 0.7.0, a new name also gets that release's records.
func formatRecords(ctx context.Context, env *task.Environment, name string, f state.Format) ([]*kgo.Record, error) {
	if env.Offsets.Format(name) != nil {
		return nil, nil
	}
	// The format comes first, so that no reader takes the other records for an older name's.
	records := []*kgo.Record{env.Offsets.FormatRecord(name, f)}
	if len(f) > 0 {
		return records, nil
	}
	ctx, cancel := context.WithTimeout(ctx, levelTimeout)
	defer cancel()
	clusterLevel, err := level.Of(ctx, env.Cluster.Kafka)
	if clusterLevel != 0 && clusterLevel < formatLevel { // Kafka has no level
		records = append(records, env.Offsets.RollbackRecords(name)...)
	}
	return records, err
}

// awaitDeletedFormat waits until no open transaction hides a deleted name's format from the
// workers.
func (w *Worker) awaitDeletedFormat(ctx context.Context, name string) {
	_ = w.env.AwaitFormat(ctx, name) // the deletion has succeeded anyway
}

// Behavior explains whether a stored connector follows Java's defaults or Troupe's, and which older
// formats its name keeps. It is empty if the settings leave nothing of that open.
func (w *Worker) Behavior(name string) string {
	c, exists := w.configs.Get(name)
	if !exists {
		return ""
	}
	return w.env.Catalog.DescribeBehavior(c.Settings, w.env.FormatOf(c.Settings))
}
