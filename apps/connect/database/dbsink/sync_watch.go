package dbsink

import (
	"context"
	"strconv"
	"time"

	"github.com/troupe-broker/troupe/apps/connect/tables/tablesync"
)

// Watcher is the [Copies] of a database that shows with one query which tables have changed.
type Watcher interface {
	// ReadVersions returns a text for each table whose comment has a mark. It changes with the table's
	// identity, comment, triggers and rules. A name other than nil limits the result to that table.
	ReadVersions(ctx context.Context, mark string, only *TableName) (map[TableName]string, error)
}

// watch has the results that the checks of all idle copies share.
type watch struct {
	readAt time.Time
	tables map[TableName]string
	// states has the version of each row of the state table.
	states map[string]string
}

// noteVersion must come before the table is checked. A change in between then shows later.
func (c *syncCopy) noteVersion(ctx context.Context) error {
	watcher, isWatcher := c.target.sql.(Watcher)
	if !isWatcher || c.stored.Stage != tablesync.Published {
		return nil
	}
	versions, err := watcher.ReadVersions(ctx, ownMark, &c.name)
	c.version = versions[c.name]
	return err
}

// IsUnchanged implements [tablesync.WatchedTable].
func (c *syncCopy) IsUnchanged(ctx context.Context) (bool, error) {
	const ageMax = 2 * time.Second
	if c.version == "" || c.stored.Stage != tablesync.Published {
		return false, nil
	}
	s := c.target
	if time.Since(s.watch.readAt) > ageMax {
		if err := s.readWatch(ctx); err != nil {
			return false, err
		}
	}
	return s.watch.tables[c.name] == c.version && s.watch.states[c.id] == strconv.FormatInt(c.stored.version, 10), nil
}

// readWatch leaves a failure that is no outage to the full check of each copy.
func (s *syncTarget) readWatch(ctx context.Context) error {
	tables, err := s.sql.(Watcher).ReadVersions(ctx, ownMark, nil)
	if err != nil {
		return err
	}
	rows, err := s.sql.Query(ctx, "SELECT id, version FROM "+s.sql.Quote(s.stateTable()))
	if err != nil && s.sql.Classify(err) == Outage {
		return err
	}
	s.watch = watch{readAt: time.Now(), tables: tables, states: map[string]string{}}
	for _, row := range rows {
		s.watch.states[row[0]] = row[1]
	}
	return nil
}
