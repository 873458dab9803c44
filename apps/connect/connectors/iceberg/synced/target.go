// Package synced keeps the copies of synced tables in Iceberg. It has no stable API.
//
// A generation is built on a branch of its copy, with a schema that is not the current schema. One
// commit then moves its files to the main branch, selects its schema, and removes the branch.
package synced

import (
	"context"
	"time"

	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/catalog"
	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/delta"
	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/maintain"
	"github.com/troupe-broker/troupe/apps/connect/tables/tablesync"
)

// Options are the sink's settings.
type Options struct {
	delta.Options
	// Namespace is passed to [catalog.CopyName], and Warehouse to [catalog.FoldSource].
	Namespace, Warehouse string
	// Interval is the least time between two commits of a copy's changes.
	Interval                          time.Duration
	CreateProperties, WriteProperties map[string]string
	Maintains                         bool
	// ReportMaintenance gets the outcome of each run of the maintenance.
	ReportMaintenance func(table string, err error)
}

type target struct {
	catalog catalog.Catalog
	options Options
	open    map[*tableCopy]bool
	// closed keeps the indexes of keys and the maintenance, since idle tables are often reopened.
	closed map[tablesync.Name]*tableCopy
	// grownBytes is the memory that changes have taken since the buffer was last measured.
	grownBytes int
	// committing is the total time of all commits of changes.
	committing time.Duration
}

// NewTarget returns a target that owns the catalog.
func NewTarget(c catalog.Catalog, o Options) tablesync.Target {
	return &target{catalog: c, options: o, open: map[*tableCopy]bool{}, closed: map[tablesync.Name]*tableCopy{}}
}

// Open implements [tablesync.Target].
func (t *target) Open(ctx context.Context, source tablesync.Name) (tablesync.Table, tablesync.State, error) {
	name, err := catalog.CopyName(catalog.FoldSource(t.options.Warehouse, source), t.options.Namespace,
		t.catalog.IsDirectory())
	if err != nil {
		return nil, tablesync.State{}, tablesync.Refuse("%w; rename the table, or leave it out", err)
	}
	c, isKnown := t.closed[source]
	if !isKnown {
		c = &tableCopy{target: t, source: source, name: name,
			maintainer: maintain.New(maintain.Options{MemoryBytes: int64(t.options.BufferBytes)})}
	}
	state, err := c.resume(ctx)
	if err != nil {
		return nil, tablesync.State{}, err
	}
	delete(t.closed, source)
	t.open[c] = true
	if isKnown {
		c.maintain(ctx)
	}
	return c, state, nil
}

// now is a clock that stands still during commits. So a task with hundreds of busy tables still
// reads records for a whole interval between two rounds of commits.
func (t *target) now() time.Time { return time.Now().Add(-t.committing) }

// limitMemory stores the largest open files. If that is not enough, all commits become due.
func (t *target) limitMemory(ctx context.Context, grownBytes int) error {
	quarter := t.options.BufferBytes / 4
	t.grownBytes += grownBytes
	if t.grownBytes < quarter {
		return nil
	}
	t.grownBytes = 0
	var writers []*delta.Writer
	for c := range t.open {
		if c.hasChanges {
			writers = append(writers, c.writer)
		}
	}
	left, err := delta.Shrink(ctx, writers, 3*quarter)
	if left > 3*quarter {
		for c := range t.open {
			c.dueAt = time.Time{}
		}
	}
	return err
}

// Close implements [tablesync.Target].
func (t *target) Close() error {
	for _, c := range t.closed {
		c.closeWriter()
	}
	return t.catalog.Close()
}
