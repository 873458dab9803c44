package synced

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"time"

	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/catalog"
	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/spec"
	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/table"
	"github.com/troupe-broker/troupe/apps/connect/tables/tablesync"
)

// Begin implements [tablesync.Table].
func (c *tableCopy) Begin(ctx context.Context, s tablesync.State) error {
	c.closeWriter()
	builder := newRowBuilder(c.source.Product, s.Shape)
	r, err := c.load(ctx)
	if err == nil && c.table == nil {
		r, err = c.create(ctx, s.Topic, builder.defineSchema(nil))
	}
	if err != nil {
		return err
	}
	if r.State.Topic != s.Topic {
		return tablesync.Mismatch("the topic " + r.State.Topic + " has taken the name of its copy")
	}
	c.maintain(ctx) // it must see the files of an abandoned generation, to delete them later
	c.table.StepAside("")
	schema, err := c.addSchema(ctx, builder)
	if err != nil {
		return err
	}
	err = c.store(ctx, s, func() (table.Change, error) {
		return table.Change{Operation: "append", IsRoot: true, SchemaID: &schema.ID,
			Updates: removeAside(c.table.Metadata())}, nil
	})
	if err == nil && c.table.Metadata().Head(asideBranch) == nil {
		return tablesync.Refuse("the catalog keeps no branches of tables, which a sync needs: use another catalog")
	}
	c.scheduleCommit()
	return err
}

func (c *tableCopy) create(ctx context.Context, topic string, schema *spec.Schema) (record, error) {
	if err := schema.Check(); err != nil {
		return record{}, c.refuse(ctx, err)
	}
	d := catalog.Definition{Schema: schema, Properties: map[string]string{"format-version": "2"}}
	maps.Copy(d.Properties, c.target.options.CreateProperties)
	maps.Copy(d.Properties, record{State: tablesync.State{Topic: topic}}.properties())
	err := c.retry(ctx, func() error {
		_, err := c.target.catalog.Create(ctx, c.name, d)
		return err
	})
	if err != nil && !errors.Is(err, catalog.ErrExists) {
		return record{}, err
	}
	r, err := c.load(ctx)
	if err == nil && c.table == nil {
		err = tablesync.Refuse("the name %s is taken, but not by a table: choose another namespace", c.name)
	}
	return r, err
}

// Publish implements [tablesync.Table]. The new snapshot follows the published snapshot, so neither
// time travel nor a rollback finds a part of a generation.
func (c *tableCopy) Publish(ctx context.Context, s tablesync.State) error {
	c.closeWriter()
	c.maintain(ctx) // it must see the manifests of the branch, to delete them later
	err := c.store(ctx, s, func() (table.Change, error) {
		m := c.table.Metadata()
		change := table.Change{Operation: "overwrite", SchemaID: &m.CurrentSchemaID, Updates: removeAside(m)}
		added, addedErr := c.table.Files(ctx)
		for _, e := range added {
			change.Added = append(change.Added, e.File)
		}
		c.table.StepAside("")
		removed, removedErr := c.table.Files(ctx)
		for _, e := range removed {
			change.Removed = append(change.Removed, e.File.Path)
		}
		return change, cmp.Or(addedErr, removedErr, checkLayout(c.table.Metadata(), m.Schema()))
	})
	c.dueAt = time.Time{}
	if err == nil {
		c.maintain(ctx)
	}
	return err
}

// removeAside removes the branch with its snapshots. Java's expiry would take snapshots without a
// branch for rolled back, and delete their files although they are published.
func removeAside(m *spec.Metadata) []spec.Update {
	if m.Head(asideBranch) == nil {
		return nil
	}
	isKept := map[int64]bool{}
	for name := range m.Refs {
		for _, s := range table.Ancestors(m, m.Head(name)) {
			isKept[s.ID] = isKept[s.ID] || name != asideBranch
		}
	}
	updates := []spec.Update{spec.RemoveRef(asideBranch)}
	for _, s := range table.Ancestors(m, m.Head(asideBranch)) {
		if !isKept[s.ID] {
			updates = append(updates, spec.RemoveSnapshots([]int64{s.ID})) // older catalogs take no list
		}
	}
	return updates
}
