package iceberg

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/catalog"
	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/delta"
	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/rows"
	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/spec"
	"github.com/troupe-broker/troupe/apps/connect/database/cdc"
	"github.com/troupe-broker/troupe/apps/connect/worker/convert"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// shape turns changes into the rows, keys and columns of one table. It has no input or output.
type shape struct {
	options *options
	rules   rows.Rules
	// renames has the new names of top-level fields, by their old names.
	renames map[string]string
	branch  string
	// givenKeys are the ID columns of the settings, and identifiers those of the schema.
	givenKeys, identifiers []string
	// keys are the fields by which rows are replaced, or nil while they are appended.
	keys     []string
	metadata []string
	schema   *spec.Schema
	// builder and keyBuilder each reuse a row.
	builder, keyBuilder *rows.Builder
	// seen has the schemas of records that were compared with the table's.
	seen map[*connect.Schema]bool
	// latest is the schema of the latest captured row.
	latest *connect.Schema
	// followsSettings is set once the columns have their chosen names and types.
	followsSettings bool

	// These describe the latest change. oldKey is the key of the row before it.
	fields      []rows.Field
	row         []any
	key, oldKey []byte
	// isPartial is set if the row lacks unchanged values.
	isPartial bool
	// omitted names the unchanged values that the table lacks too. They are written as null.
	omitted []string
}

func newShape(o *options, name string) shape {
	renames, _ := parseRenames(o.own[[2]string{name, renamesEnding}]) // newOptions has checked them
	return shape{options: o, givenKeys: split(o.ofTable(name, keysEnding), ","), seen: map[*connect.Schema]bool{},
		branch: o.ofTable(name, branchEnding), rules: o.rulesOf(name), renames: renames}
}

func (s *shape) bind(m *spec.Metadata, keys []string) {
	s.schema = m.Schema()
	s.keys = nil
	for _, name := range keys {
		column := s.schema.Find(name)
		s.keys = append(s.keys, strings.TrimSuffix(name, column.Name)+rows.FieldName(column))
	}
	s.rules.Keys = keys
	s.rules.Partitions = partitionFields(m)
	s.rules.IsInferred = s.options.infersTypes(m.Properties)
	s.builder = s.rules.NewBuilder(s.schema, m.NameMapping())
	s.keyBuilder = s.rules.NewBuilder(s.schema, m.NameMapping())
	s.metadata = s.options.metadataColumns(s.schema, keys != nil)
	s.identifiers = nil
	for _, id := range s.schema.IdentifierFieldIDs {
		s.identifiers = append(s.identifiers, s.schema.Name(id))
	}
}

// partitionFields includes the fields of earlier partitionings.
func partitionFields(m *spec.Metadata) (all []spec.PartitionField) {
	for _, p := range m.Specs {
		all = append(all, p.Fields...)
	}
	return all
}

// keyFor returns the columns by which a change finds its row, or nil if it is appended.
func (s *shape) keyFor(c *change) (names []string, err error) {
	o := s.options
	isChange := o.upserts == "true" || o.operationPath != nil || c.event.IsEvent || (c.isCaptured && o.upserts == "")
	switch {
	case !isChange && o.upserts == "false":
	case s.givenKeys != nil:
		names = s.givenKeys
	case s.identifiers != nil:
		names = s.identifiers
	case o.upserts == "true", c.event.IsEvent, isChange && convert.IsObject(c.record.Key):
		names = c.keyColumns()
	}
	if names == nil && (c.op == opUpdate || (c.op == opInsert && o.upserts == "true")) {
		return nil, misfit{errNoKey}
	}
	return names, nil
}

// findColumns returns the IDs of a key's columns.
func (s *shape) findColumns(schema *spec.Schema, names []string) (ids []int, err error) {
	for _, name := range names {
		found := schema.Find(name)
		schema.Walk(func(f *spec.Field, full string, _ []int) {
			isRenamed := strings.TrimSuffix(full, f.Name)+rows.FieldName(f) == name
			if isRenamed || (found == nil && s.options.rules.IsSameName(name, full)) {
				found = f
			}
		})
		if found == nil {
			return nil, fmt.Errorf("there is no column %.100q for the key", name)
		}
		if _, path := schema.Field(found.ID); path == nil || found.Type.IsNested() {
			return nil, fmt.Errorf("the column %.100q of the key is no single value", name)
		}
		ids = append(ids, found.ID)
	}
	return ids, nil
}

func (s *shape) readFields(c *change, keys, metadata []string) {
	s.fields = c.appendFields(s.fields[:0], c.row)
	s.omitted = nil
	c.event.EachExact(cdc.After, func(column string, text []byte) {
		if f := s.findField(c, column); f != nil {
			f.Exact = text
		}
	})
	mayLack := keys != nil && (c.event.IsEvent || s.options.operationPath != nil || c.event.IsFlattened())
	for i := 0; mayLack && i < len(s.fields); i++ {
		f := &s.fields[i]
		if c.event.IsUnchanged(f.Name, f.Value) ||
			(c.op == opUpdate && !c.event.IsEvent && cdc.IsPlaceholder(f.Value)) {
			f.IsUnchanged = true
			f.Value = nil
		}
	}
	s.fields = c.addMetadata(c.addKey(s.fields, c.record.Key, keys, &s.options.rules), metadata)
	s.isPartial = mayLack && slices.ContainsFunc(s.fields, func(f rows.Field) bool { return f.IsUnchanged })
}

// buildRow makes the row and the keys of the fields. Any error is that of a bad record.
func (s *shape) buildRow(c *change, w *delta.Writer) (err error) {
	s.row, err = s.builder.Build(s.fields)
	if err == nil && !s.isPartial {
		err = w.Check(s.row)
	}
	if err != nil || s.keys == nil {
		return err
	}
	s.key, err = w.AppendKey(s.key[:0], s.row)
	// The source sends no delete when a key changes that only the sink knows.
	hasOld := c.op == opUpdate && c.event.IsEvent && (s.givenKeys != nil || c.record.Key.Value == nil) &&
		s.readOldKey(c, w, c.event.Before, connect.Data{}) == nil
	if s.isPartial && c.event.OldKey() != nil {
		hasOld = s.readOldKey(c, w, connect.Data{}, c.oldKey()) == nil
	}
	if !hasOld {
		s.oldKey = append(s.oldKey[:0], s.key...)
	}
	return err
}

// readOldKey takes the key's columns from a row, or else from a record's key.
func (s *shape) readOldKey(c *change, w *delta.Writer, row, key connect.Data) error {
	fields := c.addKey(c.appendFields(nil, row), key, s.keys, &s.options.rules)
	values, err := s.keyBuilder.BuildKey(fields, w.KeyPaths())
	if err == nil {
		s.oldKey, err = w.AppendKey(s.oldKey[:0], values)
	}
	return err
}

// isNewSchema is true once for each schema, whose new fields become columns even if they are null.
func (s *shape) isNewSchema(schema *connect.Schema) bool {
	const seenMax = 100
	if schema == nil || s.seen[schema] {
		return false
	}
	if len(s.seen) >= seenMax {
		clear(s.seen)
	}
	s.seen[schema] = true
	return true
}

// define returns a new table for a change. Any error is that of a bad record.
func (s *shape) define(c *change, later []connect.Record, partitioning string) (d catalog.Definition, err error) {
	keys, err := s.keyFor(c)
	if err != nil {
		return d, err
	}
	s = new(*s) // the table may not come about
	s.keys = keys
	s.metadata = s.options.metadataColumns(nil, keys != nil)
	s.readFields(c, keys, s.metadata)
	if keys == nil {
		keys = s.givenKeys
	}
	s.rules.Keys = keys
	s.borrowFields(c, later, partitioning)
	d.Properties = map[string]string{}
	if !s.rules.KeepsPhysicalTypes {
		d.Properties[inferredProperty] = "true"
	}
	if s.options.config.Bool(maintainSetting) {
		d.Properties["write.metadata.delete-after-commit.enabled"] = "true"
	}
	maps.Copy(d.Properties, s.options.config.Below(createPrefix))
	s.rules.IsInferred = s.options.infersTypes(d.Properties)
	d.Schema, err = s.firstSchema(c, later, partitioning)
	if err != nil {
		return d, err
	}
	if len(d.Schema.Fields) == 0 {
		return d, errors.New("it has no field with a value")
	}
	ids, err := s.findColumns(d.Schema, keys)
	if err != nil {
		return d, err
	}
	setIdentifiers(d.Schema, ids)
	partitions, err := spec.ParsePartitionSpec(withColumnNames(partitioning, d.Schema), d.Schema)
	if err != nil {
		return d, err
	}
	d.Spec = *partitions
	return d, nil
}

// borrowFields takes the partition columns whose types a change does not show from later records.
func (s *shape) borrowFields(c *change, later []connect.Record, partitioning string) {
	var other change
	isSeparator := func(r rune) bool { return strings.ContainsRune("(), ", r) }
	for name := range strings.FieldsFuncSeq(partitioning, isSeparator) {
		isNamed := func(f rows.Field) bool { return s.options.rules.IsSameName(f.Name, name) }
		i := slices.IndexFunc(s.fields, isNamed)
		if c.row.Schema != nil || (i >= 0 && s.fields[i].Value != nil) || strings.Contains(partitioning, name+"(") {
			continue
		}
		for j := range later {
			if later[j].Topic != c.record.Topic || s.options.readChange(&other, &later[j]) != nil {
				continue
			}
			fields := other.appendFields(nil, other.row)
			if k := slices.IndexFunc(fields, isNamed); k >= 0 && fields[k].Value != nil {
				s.fields = append(slices.DeleteFunc(s.fields, isNamed), fields[k])
				break
			}
		}
	}
}

// setIdentifiers declares a key, unless it has a floating-point number, which Iceberg forbids.
func setIdentifiers(schema *spec.Schema, ids []int) {
	schema.IdentifierFieldIDs = ids
	for _, id := range ids {
		column, path := schema.Field(id)
		if column.Type.Kind == spec.Float || column.Type.Kind == spec.Double {
			schema.IdentifierFieldIDs = nil
		}
		fields := schema.Fields
		for _, i := range path {
			fields[i].Required = true
			fields = fields[i].Type.Fields
		}
	}
}
