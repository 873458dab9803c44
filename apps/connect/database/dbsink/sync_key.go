package dbsink

import (
	"context"

	"github.com/troupe-broker/troupe/apps/connect/database/cdc"
	"github.com/troupe-broker/troupe/apps/connect/tables/tablesync"
)

// A large table gets its key after its rows, which halves the target's work. Until then it takes
// only rows that were read, as plain inserts. The key comes before the first streamed change, and
// before the table is published.
//
// A source that has crashed sends some rows again, so a key can have two rows by then. Either will
// do: if they differ, the change between them is yet to come, and has the whole row.

// A table with fewer rows has its key from the start. One with more gets it at the upper bound,
// since all other tables wait while it is built.
const lateKeyRowsMin, lateKeyRowsMax = 10_000, 10_000_000

// KeyBuilder is the [Copies] of a database that builds a key faster than it keeps one.
type KeyBuilder interface {
	// BuildKey adds a primary key within a transaction. Of the rows with equal keys it keeps any one.
	BuildKey(ctx context.Context, t *Table, key []string) error
}

// defersKey decides for a new generation.
func (c *syncCopy) defersKey(state tablesync.State) bool {
	_, isBuilder := c.target.sql.(KeyBuilder)
	return isBuilder && state.ExpectedRows >= lateKeyRowsMin
}

// lacksKey takes the table with the stored generation.
func (c *syncCopy) lacksKey(t *Table) bool {
	_, isBuilder := c.target.sql.(KeyBuilder)
	return isBuilder && c.stored.Stage != tablesync.Published && len(c.stored.Shape.Key) > 0 &&
		len(c.target.sql.Layout(t).Key) == 0
}

// prepareKey makes a row an insert while its table lacks the key, or else builds the key.
func (c *syncCopy) prepareKey(ctx context.Context, r *Row) error {
	if !c.rows.lacksKey {
		return nil
	}
	c.mayLackKey = true
	if r.Change.Op == cdc.Read && c.stored.Sequence < lateKeyRowsMax {
		r.Op = OpInsert
		return nil
	}
	pending := c.rows.pending
	if err := c.buildKey(ctx); err != nil {
		return c.target.confine(err)
	}
	if err := c.prepareRows(ctx); err != nil {
		return err
	}
	return c.rows.adopt(pending)
}

// buildKey does nothing for a table that has its key. It discards the pending changes.
func (c *syncCopy) buildKey(ctx context.Context) error {
	c.rows = nil
	if !c.mayLackKey {
		return nil
	}
	t, err := c.describeCurrent(ctx)
	if err == nil && c.lacksKey(t) {
		err = c.store(ctx, c.stored.State, c.stored.Owned, func() error {
			return c.target.sql.(KeyBuilder).BuildKey(ctx, t, c.stored.Shape.Key)
		})
	}
	c.mayLackKey = err != nil
	return err
}

// adopt takes over the inserts from before the key, as upserts. Both have the same lines.
func (w *syncRows) adopt(pending batch) error {
	upserts := map[*Shape]*Shape{}
	for i := range pending.changes {
		c := &pending.changes[i]
		if upserts[c.shape] == nil {
			r := Row{Op: OpUpsert, Keys: c.shape.Keys}
			for _, name := range c.shape.Names {
				r.Fields = append(r.Fields, Field{Name: name})
			}
			upsert, err := w.table.Columns.NewShape(&r)
			if err != nil || len(upsert.Names) != len(r.Fields) {
				return errLacksColumn
			}
			upserts[c.shape] = upsert
			w.shapes[OpUpsert] = upsert
		}
		c.shape = upserts[c.shape]
	}
	w.pending = pending
	return nil
}
