package synced

import (
	"context"

	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/delta"
	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/spec"
	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/table"
	"github.com/troupe-broker/troupe/apps/connect/tables/tablesync"
)

// Reshape implements [tablesync.Table]. It always adds a snapshot, since some readers show the
// columns of the latest snapshot.
func (c *tableCopy) Reshape(ctx context.Context, s tablesync.State) error {
	c.closeWriter()
	builder := newRowBuilder(c.source.Product, s.Shape)
	values, err := builder.buildFills(c.stored.State.Shape)
	if err != nil {
		return err
	}
	schema, err := c.addSchema(ctx, builder)
	if err != nil {
		return err
	}
	rewrite := &delta.Widening{Table: c.table, From: schema, To: schema, Builder: values, IsForced: true}
	err = c.store(ctx, s, func() (table.Change, error) {
		if len(values) == 0 {
			return table.Change{Operation: "append", SchemaID: &schema.ID}, nil
		}
		if err := c.checkRewritable(ctx); err != nil {
			return table.Change{}, err
		}
		change, err := rewrite.Change(ctx)
		change.Operation = "overwrite"
		return change, err
	})
	if err == nil {
		c.maintain(ctx)
	}
	return err
}

// checkRewritable bounds the memory of a rewrite, and the time for which the other tables wait.
func (c *tableCopy) checkRewritable(ctx context.Context) error {
	live, err := c.table.Files(ctx)
	left := 2 * int64(c.target.options.BufferBytes)
	for _, e := range live {
		left -= e.File.Bytes
	}
	if left < 0 {
		return tablesync.Mismatch("a new column has a default, and the copy is too large to fill it in place")
	}
	return err
}

// fills has the values of new columns, by their places in a row.
type fills map[int]any

// Widen implements the builder of a [delta.Widening].
func (f fills) Widen(_ *spec.Schema, row []any) error {
	for place, value := range f {
		row[place] = value
	}
	return nil
}

func (b *rowBuilder) buildFills(before *tablesync.Shape) (fills, error) {
	values := fills{}
	for i, c := range b.columns {
		if c.Fill == nil || before.Column(c.Name) != nil {
			continue
		}
		value, err := c.FillValue()
		if err != nil {
			return nil, tablesync.Mismatch(err.Error())
		}
		values[i], err = c.convert(value, nil)
		if err != nil {
			return nil, err
		}
	}
	return values, nil
}
