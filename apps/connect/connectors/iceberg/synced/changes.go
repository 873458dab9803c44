package synced

import (
	"context"
	"time"

	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/delta"
	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/table"
	"github.com/troupe-broker/troupe/apps/connect/database/cdc"
	"github.com/troupe-broker/troupe/apps/connect/tables/tablesync"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// asideIntervals is the number of intervals between two commits that no reader waits for.
const asideIntervals = 10

// Apply implements [tablesync.Table].
func (c *tableCopy) Apply(ctx context.Context, r *connect.Record) error {
	if c.writer == nil {
		if err := c.openWriter(ctx); err != nil {
			c.closeWriter()
			return classify(err)
		}
	}
	c.hasChanges = true
	before, event := c.writer.Bytes(), cdc.Parse(r)
	if err := c.writeEvent(ctx, &event); err != nil {
		return err
	}
	return c.target.limitMemory(ctx, c.writer.Bytes()-before)
}

func (c *tableCopy) openWriter(ctx context.Context) error {
	if err := c.checkUnchanged(); err != nil {
		return err
	}
	c.builder = newRowBuilder(c.source.Product, c.stored.State.Shape)
	schema := c.table.Metadata().Schema()
	if !isSameSchema(schema, c.builder.defineSchema(c.table.Metadata())) {
		return tablesync.Mismatch("its copy has other column types than this release chooses")
	}
	c.writer = delta.NewWriter(c.table, c.target.options.Options)
	if err := c.writer.Bind(); err != nil {
		return c.refuse(ctx, err)
	}
	if ids := c.builder.keyIDs(schema); ids != nil {
		return c.writer.UseKey(ctx, ids)
	}
	return nil
}

func (c *tableCopy) closeWriter() {
	if c.writer != nil {
		_ = c.writer.Close() // it has only scratch files
	}
	c.writer = nil
	c.builder = nil
	c.hasChanges = false
}

func (c *tableCopy) writeEvent(ctx context.Context, event *cdc.Change) error {
	row, err := c.builder.buildRow(event)
	if err != nil {
		return err
	}
	if err := c.writer.Check(row); err != nil {
		return c.refuse(ctx, err)
	}
	if c.builder.key.size == 0 {
		return c.writer.Append(ctx, row)
	}
	c.key, err = c.writer.AppendKey(c.key[:0], row)
	if err != nil {
		return c.refuse(ctx, err)
	}
	if event.Op == cdc.Delete {
		return c.writer.Delete(c.key, false)
	}
	return c.writer.Upsert(ctx, c.key, row)
}

// Commit implements [tablesync.Table].
func (c *tableCopy) Commit(ctx context.Context, s tablesync.State, isUrgent bool) (isStored bool, err error) {
	if !isUrgent && c.target.now().Before(c.dueAt) {
		return false, nil
	}
	began := time.Now()
	if err := c.storeChanges(ctx, s); err != nil {
		return false, err
	}
	if !isUrgent {
		c.maintain(ctx)
	}
	c.target.committing += time.Since(began)
	c.scheduleCommit()
	return true, nil
}

func (c *tableCopy) storeChanges(ctx context.Context, s tablesync.State) error {
	if !c.hasChanges {
		return c.store(ctx, s, func() (table.Change, error) { return table.Change{Operation: "append"}, nil })
	}
	if err := c.writer.Seal(ctx); err != nil {
		return err
	}
	if err := c.store(ctx, s, func() (table.Change, error) { return c.writer.Change(ctx) }); err != nil {
		return err
	}
	c.writer.Committed()
	c.hasChanges = false
	return nil
}

func (c *tableCopy) scheduleCommit() {
	interval := c.target.options.Interval
	if c.table.IsAside() {
		interval = max(interval, min(asideIntervals*interval, time.Minute))
	}
	c.dueAt = c.target.now().Add(interval)
}
