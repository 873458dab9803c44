package iceberg

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/catalog"
	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/table"
	"github.com/troupe-broker/troupe/apps/connect/database/cdc"
	"github.com/troupe-broker/troupe/apps/connect/shared/scrub"
	"github.com/troupe-broker/troupe/sdk/connect"
)

var errNoKey = errors.New("the record has no key to find its row by: set " + defaultPrefix + keysEnding +
	", or give the source's table a primary key")

// prepare makes the table ready for a change, and reports whether it needs [target.apply]. It
// changes no row, so a misfit leaves nothing behind.
func (t *target) prepare(ctx context.Context, c *change, later []connect.Record) (isWanted bool, err error) {
	c.renames = t.shape.renames
	t.shape.rules.Topic = c.record.From.Topic
	if t.table == nil {
		if err := t.find(ctx, c, later); err != nil || t.table == nil {
			return false, err
		}
	}
	if c.record.Offset < t.next[c.record.From].Next {
		return false, nil
	}
	if c.op == opTruncate {
		return true, t.checkTruncate(c.record)
	}
	if err := t.followSettings(ctx); err != nil {
		return false, err
	}
	if err := t.chooseKey(ctx, c); err != nil {
		return false, err
	}
	if err := t.admit(ctx, c.record); err != nil {
		return false, err
	}
	if c.writesRow() {
		return true, t.prepareWidened(ctx, c, later)
	}
	err = errNoKey
	if t.shape.keys != nil {
		err = t.readDeletedKey(c)
	}
	followsDelete := c.isCaptured || t.session.options.operationPath != nil
	switch {
	case err == nil:
		return true, nil
	case c.op == opTombstone && (t.shape.keys == nil || followsDelete):
		return false, t.session.status.noteSkipped(c.record)
	case c.op == opTombstone:
		return false, t.session.skip(c.record, "", err.Error(), "")
	}
	return false, misfit{err}
}

// find loads or creates the table. It leaves it missing if the change needs none.
func (t *target) find(ctx context.Context, c *change, later []connect.Record) error {
	o := t.session.options
	if time.Since(t.loaded) >= lookupInterval || !o.isDynamic || o.creates {
		if err := t.load(ctx); err != nil || t.table != nil {
			return err
		}
	}
	const remedy = "create it, or set " + createSetting + "=true"
	switch {
	case !c.writesRow():
		t.session.status.skipped++
		return nil
	case !o.creates && o.isDynamic:
		return t.session.skip(c.record, o.config.Text(routeSetting), "its table does not exist", remedy)
	case !o.creates:
		return errors.New("it does not exist: " + remedy)
	}
	return t.create(ctx, c, later)
}

func (t *target) create(ctx context.Context, c *change, later []connect.Record) error {
	s := t.session
	definition, err := t.shape.define(c, later, s.options.ofTable(t.name, partitionEnding))
	if err != nil {
		return misfit{fmt.Errorf("it cannot be created from this record: %w", err)}
	}
	definition.Properties[originProperty] = originSink
	if s.catalog.IsDirectory() {
		definition.Properties[writerProperty] = s.task.Name
	}
	name, _ := catalog.ParseName(t.name)
	err = s.retry(ctx, func() error {
		_, err := s.catalog.Create(ctx, name, definition)
		return err
	})
	if err != nil && !errors.Is(err, catalog.ErrExists) {
		return err
	}
	if err := t.load(ctx); err != nil || t.table != nil {
		return err
	}
	return errors.New("it was created, but the catalog does not find it")
}

// chooseKey begins to upsert with the first change that asks for it. All later ones upsert too.
func (t *target) chooseKey(ctx context.Context, c *change) error {
	if t.shape.keys == nil {
		names, err := t.shape.keyFor(c)
		if err != nil || names == nil {
			return err
		}
		ids, err := t.shape.findColumns(t.shape.schema, names)
		if err != nil {
			return fmt.Errorf("%w: set %s, or %s=OLD:NEW if a column was renamed", err, defaultPrefix+keysEnding,
				tableSetting(t.name, renamesEnding))
		}
		if err := t.commit(ctx); err != nil {
			return err
		}
		if err := t.writer.UseKey(ctx, ids); err != nil {
			return err
		}
		if err := t.bind(); err != nil {
			return err
		}
	}
	if c.event.IsEvent && t.shape.givenKeys == nil {
		return c.checkKey(t.name, t.shape.keys, &t.session.options.rules)
	}
	return nil
}

func (t *target) prepareRow(ctx context.Context, c *change, later []connect.Record) error {
	sh := &t.shape
	sh.readFields(c, sh.keys, sh.metadata)
	err := sh.buildRow(c, t.writer)
	if err != nil || sh.isNewSchema(c.row.Schema) {
		if err := t.evolve(ctx, c, later, err != nil); err != nil {
			return err
		}
		err = sh.buildRow(c, t.writer)
	}
	if err != nil {
		return misfit{err}
	}
	if !sh.isPartial {
		return nil
	}
	return t.checkPartial(c)
}

// checkPartial handles a row that lacks unchanged values, if the table does not have them either.
func (t *target) checkPartial(c *change) error {
	sh := &t.shape
	if has, err := t.writer.HasValues(sh.oldKey); err != nil || has {
		return err
	}
	if !c.event.MayBeNew() && !c.event.IsSuperseded() {
		return misfit{errors.New("the update lacks unchanged long values, and its row is missing: " +
			"take a snapshot of the source's table, or give it REPLICA IDENTITY FULL")}
	}
	for i := range sh.fields {
		f := &sh.fields[i]
		if !f.IsUnchanged {
			continue
		}
		if !c.event.IsSuperseded() && !c.event.IsSettledLater() {
			if err := cdc.CheckUnchanged(&t.session.task.Task, c.record, f.Name); err != nil {
				return err
			}
		}
		f.IsUnchanged = false
		sh.omitted = append(sh.omitted, f.Name)
	}
	sh.isPartial = false
	if err := sh.buildRow(c, t.writer); err != nil {
		return misfit{err}
	}
	return nil
}

// evolve gives the table the columns for a row, or finds those that another program has added.
func (t *target) evolve(ctx context.Context, c *change, later []connect.Record, isMisfit bool) error {
	isStale := isMisfit && time.Since(t.loaded) >= lookupInterval
	err := t.session.retry(ctx, func() error {
		if isStale {
			if err := t.refresh(ctx); err != nil {
				return err
			}
		}
		isStale = true
		m := t.table.Metadata()
		next, err := t.shape.extend(m, c, later)
		if err != nil || next == nil {
			return err
		}
		return t.table.Commit(ctx, withSchema(table.Change{}, m, next))
	})
	if err != nil || t.table.Metadata().CurrentSchemaID == t.shape.schema.ID {
		return err
	}
	if err := t.writer.Seal(ctx); err != nil {
		return err
	}
	return t.bind()
}

// checkTruncate refuses one that could delete other rows than the earlier ones of its source.
func (t *target) checkTruncate(r *connect.Record) error {
	o, topics := t.session.options, t.session.task.Partitions
	event := cdc.Parse(r)
	ownsTopic := strings.HasSuffix(scrub.Name("_"+r.From.Topic), scrub.Name("_"+event.Source().Table))
	ownsTable := len(topics) == 1 || (o.followsTopics() && r.Topic == r.From.Topic)
	switch {
	case topics[r.From.Topic] != 1:
		return fmt.Errorf("the truncate at offset %d of %s could delete newer rows of other partitions: "+
			"use a topic with one partition, or set %s=false", r.Offset, r.From, truncateSetting)
	case o.truncates == "" && (!ownsTopic || !ownsTable):
		return fmt.Errorf("the truncate at offset %d of %s could delete rows of other source tables: "+
			"set %s to true or false", r.Offset, r.From, truncateSetting)
	}
	return nil
}

// apply adds the change that was prepared last.
func (t *target) apply(ctx context.Context, c *change) (err error) {
	r, sh := c.record, &t.shape
	isOutdated, err := t.isOutdated(c)
	switch {
	case err != nil, isOutdated:
	case c.op == opTruncate:
		t.writer.Truncate()
	case !c.writesRow():
		err = t.writer.Delete(sh.oldKey, c.event.NewKey() != nil)
	case sh.keys == nil:
		err = t.writer.Append(ctx, sh.row)
	case sh.isPartial:
		err = t.writer.Patch(sh.key, sh.oldKey, sh.row)
	default:
		err = t.writer.Upsert(ctx, sh.key, sh.row)
	}
	if err == nil && c.op == opUpdate && !bytes.Equal(sh.key, sh.oldKey) {
		err = t.writer.Delete(sh.oldKey, false)
	}
	if c.writesRow() && !isOutdated {
		t.noteMissing(c)
	}
	m := t.session.newMark(r.From, r.Offset+1, r.Checksum)
	if sh.keys != nil {
		t.noteKey(c, &m)
	}
	t.next[r.From] = m
	t.noteWaiting(r)
	return err
}
