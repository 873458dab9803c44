package synced

import (
	"cmp"
	"context"
	"slices"

	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/spec"
	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/table"
	"github.com/troupe-broker/troupe/apps/connect/tables/tablesync"
)

// defineSchema returns the schema for the builder's rows. A column keeps its ID and comment while
// it keeps its name and type. m is nil for a new table.
func (b *rowBuilder) defineSchema(m *spec.Metadata) *spec.Schema {
	schema, current, lastID := &spec.Schema{}, map[string]spec.Field{}, 0
	if m != nil {
		lastID = m.LastColumnID
		for _, s := range m.Schemas {
			schema.ID = max(schema.ID, s.ID+1)
		}
		for _, f := range m.Schema().Fields {
			current[f.Name] = f
		}
	}
	hasFloatKey := false
	for _, c := range b.columns {
		f := spec.Field{Name: c.Name, Type: c.stored}
		if isSameField(current[c.Name], f) {
			f = current[c.Name]
		}
		f.Required = c.isKey
		schema.Fields = append(schema.Fields, f)
		hasFloatKey = hasFloatKey || (c.isKey && (f.Type.Kind == spec.Float || f.Type.Kind == spec.Double))
	}
	schema = schema.Clone()
	spec.AssignIDs(schema.Fields, lastID)
	if !hasFloatKey { // Iceberg allows no such identifier field
		schema.IdentifierFieldIDs = b.keyIDs(schema)
	}
	return schema
}

func (b *rowBuilder) keyIDs(schema *spec.Schema) (ids []int) {
	for i, c := range b.columns {
		if c.isKey {
			ids = append(ids, schema.Fields[i].ID)
		}
	}
	return ids
}

func isSameField(a, b spec.Field) bool {
	return a.Name == b.Name && a.Type.String() == b.Type.String() &&
		slices.EqualFunc(a.Type.Fields, b.Type.Fields, isSameField)
}

// withSortedKey returns a copy for comparisons, since catalogs keep identifier fields as a set.
func withSortedKey(s *spec.Schema) *spec.Schema {
	s = s.Clone()
	slices.Sort(s.IdentifierFieldIDs)
	return s
}

func isSameSchema(a, b *spec.Schema) bool { return withSortedKey(a).Equal(withSortedKey(b)) }

func withoutComments(s *spec.Schema) *spec.Schema {
	s = withSortedKey(s)
	s.Walk(func(f *spec.Field, _ string, _ []int) { f.Doc = "" })
	return s
}

// addSchema adds the builder's schema without selecting it. That takes a commit of its own, since
// the catalog chooses the ID that a snapshot needs.
func (c *tableCopy) addSchema(ctx context.Context, builder *rowBuilder) (added *spec.Schema, err error) {
	var schema *spec.Schema
	err = c.retry(ctx, func() error {
		if err := c.table.Refresh(ctx); err != nil {
			return err
		}
		m := c.table.Metadata()
		if schema == nil || findSchema(m, schema) == nil { // or else an earlier attempt was applied
			schema = builder.defineSchema(m)
		}
		if err := schema.Check(); err != nil {
			return c.refuse(ctx, err)
		}
		_, err := c.checkFence()
		err = cmp.Or(err, checkLayout(m, schema))
		if err == nil && findSchema(m, schema) == nil {
			err = c.table.Commit(ctx, table.Change{
				Updates:      []spec.Update{spec.AddSchema(schema, max(m.LastColumnID, schema.LastID()))},
				Requirements: []spec.Requirement{spec.AssertLastColumnID(m.LastColumnID)}})
		}
		added = findSchema(c.table.Metadata(), schema)
		if err == nil && added == nil {
			return tablesync.Refuse("the catalog has not kept the new columns of %s", c.name)
		}
		return err
	})
	return added, err
}

func findSchema(m *spec.Metadata, wanted *spec.Schema) *spec.Schema {
	for _, s := range slices.Backward(m.Schemas) {
		if isSameSchema(s, wanted) {
			return s
		}
	}
	return nil
}

// checkLayout refuses a schema with which readers could no longer load the table.
func checkLayout(m *spec.Metadata, next *spec.Schema) error {
	for _, id := range m.LayoutColumns() {
		if next.Name(id) == "" {
			return tablesync.Refuse("its copy is partitioned or sorted by the column %.100q, which is dropped or "+
				"has another type: change that, or drop the copy", m.Schema().Name(id))
		}
	}
	return nil
}
