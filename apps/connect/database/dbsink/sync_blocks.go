package dbsink

import (
	"context"
	"fmt"
	"slices"

	"github.com/troupe-broker/troupe/apps/connect/database/cdc"
	"github.com/troupe-broker/troupe/apps/connect/tables/tablesync"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// blockPlace locates a change in a block. Its event is only built if the change is refused.
type blockPlace struct {
	// block is nil for a change that has come as an event.
	block *tablesync.Block
	place int
}

func (p blockPlace) hasTexts() bool { return p.block != nil && p.block.HasTexts() }

// countAlike returns how many of the first changes can be planned together. The planner compares
// keys as lines, and a source's text can spell a key differently than an event. A row that is
// deleted and inserted again could then be inserted first.
func countAlike(changes []change) int {
	for i := range changes {
		if changes[i].from.hasTexts() != changes[0].from.hasTexts() {
			return i
		}
	}
	return len(changes)
}

// event returns the record of a change of a synced table.
func (c *change) event() *connect.Record {
	if c.from.block != nil {
		return c.from.block.EventAt(c.from.place)
	}
	return c.record
}

// ApplyBlock implements [tablesync.BlockTable].
func (c *syncCopy) ApplyBlock(ctx context.Context, b *tablesync.Block) error {
	if _, isPostgres := c.target.sql.(TypeProvider); b.HasTexts() && !isPostgres {
		return tablesync.ErrTexts
	}
	if err := c.prepareRows(ctx); err != nil {
		return err
	}
	if len(b.Shape.Columns) != len(c.rows.stated.Columns) {
		return errLacksColumn
	}
	// append would grow the slice in small steps.
	if all := c.rows.pending.changes; len(all)+b.Changes() > cap(all) {
		c.rows.pending.changes = slices.Grow(all, b.Changes()+2*len(all))
	}
	order := slices.Clone(b.Key)
	for i := range b.Shape.Columns {
		if !slices.Contains(b.Key, i) {
			order = append(order, i)
		}
	}
	var first *connect.Record // it shows the kind of the source
	return b.Each(func(next *tablesync.Change) error {
		if first == nil {
			first = b.Event(next)
		}
		r := &c.target.row
		err := c.rows.readChange(r, b, order, next)
		if err == nil {
			err = c.prepareKey(ctx, r)
		}
		if err == nil {
			err = c.rows.addRow(r, first, blockPlace{b, next.Place})
		}
		if err != nil {
			return fmt.Errorf("%s: %w", tablesync.DescribeRow(b.Event(next)), err)
		}
		return nil
	})
}

// readChange is [syncRows.readEvent] for a block. order has the places of a row's fields.
func (w *syncRows) readChange(r *Row, b *tablesync.Block, order []int, c *tablesync.Change) error {
	r.Fields = r.Fields[:0]
	r.Keys = len(b.Key)
	r.Change.Op = c.Op
	switch {
	case r.Keys == 0 && (c.Op == cdc.Update || c.Op == cdc.Delete):
		return tablesync.Refuse("an update or a delete has no key")
	case r.Keys == 0:
		r.Op = OpInsert
	case c.Op == cdc.Delete:
		r.Op = OpDelete
		order = b.Key
	default:
		r.Op = OpUpsert
	}
	for _, i := range order {
		column, cell := &b.Shape.Columns[i], &c.Cells[i]
		r.Fields = append(r.Fields, Field{Name: column.Name, Exact: cell.Exact,
			IsVerbatim: cell.Value == nil && cell.Exact != nil && b.HasTexts() && w.hasSourceType[i],
			Data:       connect.Data{Schema: column.Schema, Value: cell.Value}})
	}
	if r.hasNullKey() {
		return tablesync.Refuse("a field of the key is null")
	}
	w.adapt(r)
	return nil
}
