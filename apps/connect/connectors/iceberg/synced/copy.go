package synced

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"io/fs"
	"syscall"
	"time"

	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/catalog"
	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/delta"
	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/maintain"
	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/spec"
	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/table"
	"github.com/troupe-broker/troupe/apps/connect/tables/tablesync"
	"github.com/troupe-broker/troupe/sdk/connect"
)

const errDropped = tablesync.Mismatch("its copy was dropped or replaced")

var errFenced = errors.New("another task has written its copy")

// tableCopy implements [tablesync.Table].
type tableCopy struct {
	target *target
	source tablesync.Name
	name   catalog.Name
	// table is nil while the copy does not exist. Between calls it is on the branch of stored.
	table *table.Table
	// stored is the record that this task has last read or written, with its shape.
	stored record
	// writer and builder are nil until a change needs them, since the writer reads all keys.
	writer  *delta.Writer
	builder *rowBuilder
	// key is reused for each change.
	key        []byte
	hasChanges bool
	// dueAt is the earliest time of the next commit, by [target.now].
	dueAt      time.Time
	maintainer *maintain.Maintainer
}

func (c *tableCopy) retry(ctx context.Context, attempt func() error) error {
	return classify(c.target.options.Retry(ctx, attempt))
}

// classify marks the errors that concern only one table.
func classify(err error) error {
	if errors.Is(err, table.ErrReplaced) {
		return errDropped
	}
	if errors.Is(err, catalog.ErrRefused) {
		return tablesync.Refusal{Reason: err}
	}
	return err
}

// load finds the table that has the copy's name now. The record is zero if there is no table.
func (c *tableCopy) load(ctx context.Context) (record, error) {
	err := c.retry(ctx, func() (err error) {
		if c.table != nil {
			if err := c.table.Refresh(ctx); !errors.Is(err, table.ErrReplaced) {
				return err
			}
		}
		c.closeWriter()
		c.stored = record{}
		c.table, err = table.Open(ctx, c.target.catalog, c.name,
			table.Options{Writer: fileOwner, Properties: c.target.options.WriteProperties})
		return err
	})
	if errors.Is(err, catalog.ErrNotFound) {
		return record{}, nil
	}
	if err != nil {
		return record{}, c.refuse(ctx, err)
	}
	r, isCopy := readRecord(c.table.Metadata())
	if !isCopy {
		return r, tablesync.Refuse("the table %s exists, and no sync has created it: "+
			"drop it, or choose another namespace or directory", c.name)
	}
	if c.table.Metadata().FormatVersion == 1 {
		return r, c.refuse(ctx, delta.ErrFormat)
	}
	return r, nil
}

// refuse keeps a lasting error from stopping the other tables. Most errors of a disk pass.
func (c *tableCopy) refuse(ctx context.Context, err error) error {
	_, isOfDisk := errors.AsType[*fs.PathError](err)
	isPassing := isOfDisk && !errors.Is(err, fs.ErrPermission) && !errors.Is(err, syscall.ENOTDIR)
	if isPassing || ctx.Err() != nil || connect.IsUnavailable(err) {
		return err
	}
	return tablesync.Refuse("the table %s: %w", c.name, err)
}

// resume returns the stored state, or only its topic if the copy lacks the state's rows.
func (c *tableCopy) resume(ctx context.Context) (tablesync.State, error) {
	r, err := c.load(ctx)
	if err != nil || c.table == nil {
		return tablesync.State{}, err
	}
	if r.Commit != c.stored.Commit {
		c.closeWriter()
	}
	err = json.Unmarshal([]byte(c.table.Metadata().Properties[shapeProperty]), &r.State.Shape)
	c.stored = r
	c.table.StepAside(branchOf(r.State))
	if err != nil || r.State.Shape == nil || r.checkRows(c.table) != nil {
		c.closeWriter()
		return tablesync.State{Topic: r.State.Topic}, nil
	}
	return r.State, nil
}

// checkFence returns the loaded record, and fails if another task has stored it.
func (c *tableCopy) checkFence() (record, error) {
	r, isCopy := readRecord(c.table.Metadata())
	if !isCopy {
		return r, errDropped
	}
	if r.Commit != c.stored.Commit {
		return r, errFenced
	}
	return r, nil
}

// checkUnchanged fails unless the loaded table has the stored state and its rows.
func (c *tableCopy) checkUnchanged() error {
	r, err := c.checkFence()
	return cmp.Or(err, r.checkRows(c.table))
}

// store commits a state with a snapshot on the state's branch. Each attempt calls prepare on the
// branch of the state before, and asserts the very version that it has checked.
func (c *tableCopy) store(ctx context.Context, s tablesync.State, prepare func() (table.Change, error)) error {
	id := table.NewSnapshotID()
	next := record{State: s, UUID: c.table.Metadata().UUID, Commit: id, Snapshot: id}
	err := c.retry(ctx, func() error {
		c.table.StepAside(branchOf(c.stored.State))
		if err := c.table.Refresh(ctx); err != nil {
			return err
		}
		r, err := c.checkFence()
		if r.Commit == id { // the response to an earlier attempt was lost
			return nil
		}
		if isBegin := s.Sequence == 0; err == nil && !isBegin {
			err = r.checkRows(c.table)
		}
		if err != nil {
			return err
		}
		change, err := prepare()
		if err != nil {
			return err
		}
		c.table.StepAside(branchOf(s))
		next.Schema = *cmp.Or(change.SchemaID, &c.table.Metadata().CurrentSchemaID)
		change.SnapshotID = id
		change.Requirements = assertBranches(c.table)
		change.Properties = next.properties()
		if change.SchemaID != nil {
			change.Properties[shapeProperty] = toJSON(s.Shape)
		}
		if change.SchemaID != nil && !c.table.IsAside() {
			change.Updates = append(change.Updates, spec.SetCurrentSchema(next.Schema))
		}
		return c.table.Commit(ctx, change)
	})
	if err == nil {
		c.stored = next
	}
	c.table.StepAside(branchOf(c.stored.State))
	return err
}

// maintain tidies a copy without pending changes. A failure is only reported.
func (c *tableCopy) maintain(ctx context.Context) {
	if c.stored.Commit == 0 || c.checkUnchanged() != nil {
		return
	}
	err := c.recordCompaction(ctx)
	if err == nil && c.target.options.Maintains {
		_, err = c.maintainer.Run(ctx, c.table)
	}
	if err == nil {
		err = c.recordCompaction(ctx)
	}
	if !errors.Is(err, catalog.ErrConflict) && ctx.Err() == nil {
		c.target.options.ReportMaintenance(c.name.String(), err)
	}
}

// recordCompaction moves the record to the head, before the snapshots that prove its rows expire.
func (c *tableCopy) recordCompaction(ctx context.Context) error {
	r, _ := readRecord(c.table.Metadata())
	if c.checkUnchanged() != nil || r.Snapshot == c.table.Snapshot().ID {
		return nil
	}
	r.Snapshot = c.table.Snapshot().ID
	r.Schema = c.table.Metadata().CurrentSchemaID
	return c.table.Commit(ctx, table.Change{Properties: r.properties(), Requirements: assertBranches(c.table)})
}

// Close implements [tablesync.Table].
func (c *tableCopy) Close() {
	if c.hasChanges {
		c.closeWriter()
	}
	if other := c.target.closed[c.source]; other != nil { // two topics name the same table
		other.closeWriter()
	}
	delete(c.target.open, c)
	c.target.closed[c.source] = c
}
