package iceberg

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/catalog"
	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/delta"
	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/fileio"
	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/synced"
	"github.com/troupe-broker/troupe/apps/connect/tables/tablesync"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// The default times between two commits of a synced table.
const directorySyncInterval, catalogSyncInterval = 2 * time.Second, 5 * time.Second

// checkSync refuses the settings with which a copy would differ from its source.
func checkSync(c connect.Config) error {
	forbidden := []string{tablesSetting, routeSetting, operationSetting, metadataSetting,
		defaultPrefix + keysEnding, defaultPrefix + partitionEnding, defaultPrefix + typesEnding,
		defaultPrefix + branchEnding + "=main", createPrefix + "format-version=2",
		dynamicSetting + "=false", moveSetting + "=false", nullDefaultSetting + "=false", ignoreCaseSetting + "=false",
		createSetting + "=true", evolveSetting + "=true", optionalSetting + "=true", upsertSetting + "=true",
		eventsSetting + "=true", truncateSetting + "=true"}
	for _, name := range slices.Sorted(maps.Keys(c.Below(tablePrefix))) {
		forbidden = append(forbidden, tablePrefix+name)
	}
	return tablesync.Forbid(c, forbidden...)
}

func openSync(ctx context.Context, t *connect.SinkTask) (connect.Sink, error) {
	s, err := newSyncSession(ctx, t)
	if err != nil {
		return nil, err
	}
	if err := catalog.LockWriter(s.catalog, t.Name, workersOf(t)); err != nil {
		return nil, errors.Join(err, s.catalog.Close())
	}
	return tablesync.OpenSink(ctx, t, synced.NewTarget(s.catalog, s.syncOptions()))
}

// OpenTarget returns a target for a check of the copies. It takes no lock, and waits for no outage.
func OpenTarget(ctx context.Context, t *connect.Task) (tablesync.Target, error) {
	s, err := newSyncSession(ctx, &connect.SinkTask{Task: *t})
	if err != nil {
		return nil, err
	}
	o := s.syncOptions()
	o.Retry = func(_ context.Context, attempt func() error) error { return attempt() }
	o.Maintains = false
	o.ReportMaintenance = func(string, error) {}
	return synced.NewTarget(s.catalog, o), nil
}

// newSyncSession returns a session without places, since the copies have their own positions.
func newSyncSession(ctx context.Context, t *connect.SinkTask) (*session, error) {
	o, err := newOptions(t.Config)
	if err := errors.Join(err, checkSync(t.Config)); err != nil {
		return nil, err
	}
	buffer := newBuffer(ctx, t.Config)
	c, err := catalog.Open(&t.Task)
	if err != nil {
		return nil, err
	}
	if err := c.Check(ctx); err != nil {
		return nil, errors.Join(err, c.Close())
	}
	return &session{task: t, options: o, catalog: c, status: status{task: t}, buffer: buffer}, nil
}

func (s *session) syncOptions() synced.Options {
	config, interval := s.task.Config, catalogSyncInterval
	properties := map[string]string{originProperty: originSink}
	maps.Copy(properties, config.Below(createPrefix))
	if s.catalog.IsDirectory() {
		interval = directorySyncInterval
		properties[writerProperty] = s.task.Name
	}
	return synced.Options{
		Options: delta.Options{Retry: s.retry, Directories: s.task.Directories, BufferBytes: s.buffer.Bytes(),
			Tables: max(len(s.task.Partitions), 1)},
		Namespace:         config.Text(namespaceSetting),
		Warehouse:         config.Text(fileio.Prefix + "warehouse"),
		Interval:          cmp.Or(config.Duration(intervalSetting), interval),
		CreateProperties:  properties,
		WriteProperties:   s.options.writeProperties,
		Maintains:         config.Bool(maintainSetting),
		ReportMaintenance: s.status.noteMaintenance,
	}
}

// workersOf identifies a task's group of workers and its cluster.
func workersOf(t *connect.SinkTask) string {
	sum := sha256.Sum256([]byte(t.Group + "@" + t.Cluster))
	return hex.EncodeToString(sum[:4])
}
