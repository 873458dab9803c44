package iceberg

import (
	"errors"
	"reflect"
	"regexp"

	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/rows"
	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/spec"
	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/table"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// draft is the next schema of a table. Its new columns can still take other types.
type draft struct {
	rules  *rows.Rules
	names  spec.NameMapping
	schema *spec.Schema
	// lastID is the highest ID that a committed column has had.
	lastID int
	// builder makes the rows of schema, once a record has been added.
	builder *rows.Builder
}

// add changes the draft only if the fields then fit, so that a bad record changes no table.
func (d *draft) add(fields []rows.Field, isTyped bool) error {
	earlierID := max(d.lastID, d.schema.LastID())
	for schema := d.schema; ; {
		next, err := d.rules.Extend(schema, d.names, fields, isTyped)
		var builder *rows.Builder
		if err == nil {
			schema = next
			spec.AssignIDs(schema.Fields, max(earlierID, schema.LastID()))
			builder = d.rules.NewBuilder(schema, d.names)
			_, err = builder.Build(fields)
		}
		if err == nil {
			err = schema.Check()
		}
		if err == nil {
			d.schema = schema
			d.builder = builder
			return nil
		}
		narrow, isNarrow := errors.AsType[*rows.NarrowError](err)
		if !isNarrow || narrow.Column <= d.lastID ||
			!(narrow.IsAutomatic || narrow.Column > earlierID || narrow.To.Kind == spec.Double) {
			return err
		}
		schema = schema.Clone()
		column, _ := schema.Field(narrow.Column)
		column.Type = narrow.To
		spec.AssignIDs(schema.Fields, max(earlierID, schema.LastID()))
	}
}

// addLater adds the rest of a batch of plain JSON, so that the batch needs a single new schema.
func (s *shape) addLater(d *draft, c *change, later []connect.Record) {
	o := s.options
	route := fieldAt(c.record.Value, o.routePath).Value
	var other change
	for i := 0; c.row.Schema == nil && i < len(later); i++ {
		r := &later[i]
		isRouted := o.routePath == nil || reflect.DeepEqual(route, fieldAt(r.Value, o.routePath).Value)
		if r.Topic != c.record.Topic || !isRouted || o.readChange(&other, r) != nil || !other.writesRow() ||
			other.row.Schema != nil {
			continue
		}
		o.followTransforms(&other)
		other.renames = s.renames
		ahead := *s
		ahead.fields = nil
		ahead.readFields(&other, s.keys, s.metadata)
		if _, err := d.builder.Build(ahead.fields); err != nil {
			_ = d.add(ahead.fields, false) // the record is refused or widens a column in its own turn
		}
	}
}

// finish numbers the new columns without gaps, in the order that catalogs use.
func (d *draft) finish() *spec.Schema {
	d.schema.Walk(func(f *spec.Field, _ string, _ []int) {
		if f.ID > d.lastID {
			f.ID = 0
		}
	})
	spec.AssignIDs(d.schema.Fields, d.lastID)
	return d.schema
}

// extend returns the schema that the fields need, or nil if the table keeps its own.
func (s *shape) extend(m *spec.Metadata, c *change, later []connect.Record) (*spec.Schema, error) {
	if !s.options.evolves {
		return nil, nil
	}
	s.rules.Partitions = partitionFields(m)
	d := draft{rules: &s.rules, names: m.NameMapping(), schema: m.Schema(), lastID: m.LastColumnID}
	if err := d.add(s.fields, c.row.Schema != nil); err != nil {
		return nil, misfit{err}
	}
	if d.schema.Equal(m.Schema()) {
		return nil, nil
	}
	s.addLater(&d, c, later)
	return d.finish(), nil
}

// firstSchema returns the columns of a new table. It changes the rules, so it needs a copy of s.
func (s *shape) firstSchema(c *change, later []connect.Record, partitioning string) (*spec.Schema, error) {
	if err := s.rules.ChooseTimes(s.fields, partitioning); err != nil {
		return nil, err
	}
	d := draft{rules: &s.rules, schema: &spec.Schema{}}
	if err := d.add(s.fields, c.row.Schema != nil); err != nil {
		return nil, err
	}
	// The caller reports an error of the partitioning.
	if p, err := spec.ParsePartitionSpec(withColumnNames(partitioning, d.schema), d.schema); err == nil {
		s.rules.Partitions = p.Fields
	}
	first := d.schema
	s.addLater(&d, c, later)
	if !s.options.evolves { // later records choose only the types
		d.schema.Fields = columnsUpTo(d.schema.Fields, first.LastID())
	}
	return d.finish(), nil
}

// columnsUpTo removes the columns above an ID, at any depth.
func columnsUpTo(columns []spec.Field, lastID int) (kept []spec.Field) {
	for _, f := range columns {
		if f.ID <= lastID {
			f.Type.Fields = columnsUpTo(f.Type.Fields, lastID)
			kept = append(kept, f)
		}
	}
	return kept
}

// withColumnNames replaces the fields in a partitioning whose columns have other names.
func withColumnNames(partitioning string, schema *spec.Schema) string {
	return regexp.MustCompile(`[^(), ]+`).ReplaceAllStringFunc(partitioning, func(word string) string {
		for i := range schema.Fields {
			if rows.FieldName(&schema.Fields[i]) == word {
				return schema.Fields[i].Name
			}
		}
		return word
	})
}

// withSchema adds a new schema to a commit. It gives next an unused ID, which Nessie requires.
func withSchema(c table.Change, base *spec.Metadata, next *spec.Schema) table.Change {
	for _, s := range base.Schemas {
		next.ID = max(next.ID, s.ID+1)
	}
	c.Updates = append([]spec.Update{spec.AddSchema(next, max(base.LastColumnID, next.LastID())),
		spec.SetCurrentSchema(-1)}, base.MappingUpdates(next)...)
	c.Requirements = []spec.Requirement{spec.AssertCurrentSchema(base.CurrentSchemaID),
		spec.AssertLastColumnID(base.LastColumnID)}
	return c
}
