package dbsink

import (
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/apps/connect/tables/tablesync"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// Reshape implements [tablesync.Table]. It alters the table first, and fills the new columns in the
// transaction of the state, so it can be repeated and holds no exclusive lock for long. If
// something is in the way, the next generation waits for it.
func (c *syncCopy) Reshape(ctx context.Context, state tablesync.State) error {
	c.rows = nil
	if err := c.chooseTypes(ctx, state.Shape); err != nil {
		return c.target.confine(err)
	}
	added := slices.DeleteFunc(slices.Clone(state.Shape.Columns), func(column tablesync.Column) bool {
		return c.stored.Shape.Column(column.Name) != nil
	})
	err := c.alterColumns(ctx, state.Shape, added)
	if err == nil {
		owned := c.stored.Owned
		if state.Stage == tablesync.Published {
			owned = columnNames(state.Shape)
		}
		err = c.store(ctx, state, owned, func() error { return c.fillColumns(ctx, state.Shape, added) })
	}
	if _, isObstacle := errors.AsType[tablesync.Obstacle](err); isObstacle || c.target.sql.Classify(err) != Outage {
		return tablesync.Mismatch("its copy cannot be altered in place: " + err.Error())
	}
	return err
}

func (c *syncCopy) alterColumns(ctx context.Context, shape *tablesync.Shape, added []tablesync.Column) error {
	sql, owned := c.target.sql, slices.Clone(c.stored.Owned)
	t, err := c.describeCurrent(ctx)
	if err != nil {
		return err
	}
	present := sql.Layout(t).Types
	dropped := slices.DeleteFunc(columnNames(c.stored.Shape), func(name string) bool {
		return shape.Column(name) != nil || present[name] == ""
	})
	if c.stored.Stage == tablesync.Published {
		for _, column := range added {
			if present[column.Name] != "" && !slices.Contains(owned, column.Name) {
				return tablesync.Obstacle("it has a column " + column.Name + " already")
			}
			owned = append(owned, column.Name)
		}
		if err := c.checkDrops(ctx, t, dropped); err != nil {
			return err
		}
	}
	isPresent := func(column tablesync.Column) bool { return present[column.Name] != "" }
	clauses, err := c.target.define(slices.DeleteFunc(slices.Clone(added), isPresent), shape)
	if err != nil {
		return err
	}
	for i := range clauses {
		clauses[i] = "ADD COLUMN " + clauses[i]
	}
	for _, name := range dropped {
		clauses = append(clauses, "DROP COLUMN "+sql.QuoteColumn(name))
	}
	retyped, err := c.retypeClauses(present, shape)
	if err != nil {
		return err
	}
	clauses = append(clauses, retyped...)
	if err := c.store(ctx, c.stored.State, owned, nil); err != nil || clauses == nil {
		return err
	}
	if err := sql.AllowChanges(ctx, t); err != nil {
		return err
	}
	return sql.Alter(ctx, "ALTER TABLE "+t.SQL+" "+strings.Join(clauses, ", "))
}

func (c *syncCopy) fillColumns(ctx context.Context, shape *tablesync.Shape, added []tablesync.Column) error {
	t, err := c.describeCurrent(ctx)
	if err != nil {
		return err
	}
	var assignments []string
	sql, rows := c.target.sql, newSyncRows(c, t, shape)
	for _, column := range added {
		value, err := column.FillValue()
		if err != nil {
			return tablesync.Obstacle(err.Error())
		}
		if value == nil {
			continue
		}
		data := connect.Data{Schema: column.Schema, Value: value}
		r := Row{Op: OpInsert, Fields: []Field{{Name: column.Name, Data: data}}}
		rows.adapt(&r)
		filled, err := rows.encodeAlone(&connect.Record{}, &r)
		if err != nil {
			return rows.misfit(column.Name, err)
		}
		assignments = append(assignments, sql.QuoteColumn(column.Name)+" = "+sql.LineLiteral(filled.line))
	}
	if assignments != nil {
		_, err = sql.Exec(ctx, "UPDATE "+t.SQL+" SET "+strings.Join(assignments, ", "))
	}
	return err
}
