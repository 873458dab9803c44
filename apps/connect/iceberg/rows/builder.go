package rows

import (
	"errors"
	"fmt"
	"slices"

	"github.com/troupe-broker/troupe/apps/connect/convert"
	"github.com/troupe-broker/troupe/apps/connect/iceberg/spec"
	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// ErrNoColumn is for a field with a value that the table has no place for.
var ErrNoColumn = errors.New("the table has no column for it")

var errRequired = errors.New("it is null or missing, and its column is required")

// Unchanged stands in a row for a value of its earlier version.
type Unchanged struct{}

// Builder makes the rows of one schema.
type Builder struct {
	rules *Rules
	root  column
	row   []any
}

type column struct {
	spec.Field
	parts []column
	names nameIndex
}

// NewBuilder returns one for a schema. names can be nil.
func (r *Rules) NewBuilder(s *spec.Schema, names spec.NameMapping) *Builder {
	root := spec.Field{Type: spec.Type{Kind: spec.Struct, Fields: s.Fields}}
	return &Builder{rules: r, root: r.newColumn(root, aliasesOf(names)), row: make([]any, len(s.Fields))}
}

func (r *Rules) newColumn(f spec.Field, further aliases) column {
	c := column{Field: f}
	if f.Type.Kind == spec.Struct {
		c.names = newNameIndex(f.Type.Fields, further, r.IgnoresCase)
	}
	for _, part := range f.Type.Fields {
		c.parts = append(c.parts, r.newColumn(part, further))
	}
	return c
}

// Build returns a row, which is valid until the next call. Any error is that of a bad record.
func (b *Builder) Build(fields []Field) ([]any, error) {
	clear(b.row)
	for i := range fields {
		if err := b.set(&b.root, b.row, i, &fields[i]); err != nil {
			return nil, err
		}
	}
	return b.row, b.root.checkRequired(b.row)
}

// BuildKey returns a row that has only the columns at the start of some paths.
func (b *Builder) BuildKey(fields []Field, paths [][]int) ([]any, error) {
	clear(b.row)
	for i := range fields {
		position, has := b.root.names.find(fields[i].Name)
		if !has || !slices.ContainsFunc(paths, func(path []int) bool { return path[0] == position }) {
			continue
		}
		if err := b.set(&b.root, b.row, position, &fields[i]); err != nil {
			return nil, err
		}
	}
	return b.row, nil
}

// set puts a field into the values of a struct. position is a guess that saves a look-up.
func (b *Builder) set(parent *column, values []any, position int, f *Field) (err error) {
	has := position < len(values) && parent.parts[position].Name == f.Name
	if !has {
		position, has = parent.names.find(f.Name)
	}
	switch {
	case !has && isEmpty(f.Value):
	case !has && b.rules.Drop != nil:
		b.rules.Drop(f.Name)
	case !has:
		err = ErrNoColumn
	case values[position] != nil:
		err = errors.New("another field of the record has the same column: rename one with ReplaceField")
	case f.IsUnchanged:
		values[position] = Unchanged{}
	default:
		values[position], err = b.value(&parent.parts[position], f.Data)
	}
	if err != nil {
		return inField(f.Name, err)
	}
	return nil
}

func inField(name string, err error) error {
	return fmt.Errorf("field %q: %w", text.Clip(name, 100), err)
}

// isEmpty reports whether a value has nothing but nulls.
func isEmpty(value any) bool {
	hasValue := func(item any) bool { return !isEmpty(item) }
	switch v := value.(type) {
	case []any:
		return !slices.ContainsFunc(v, hasValue)
	case *connect.Struct:
		return !slices.ContainsFunc(v.Values, hasValue)
	case connect.Map:
		return !slices.ContainsFunc(v, func(e connect.Entry) bool { return hasValue(e.Value) })
	}
	return value == nil
}

func (c *column) checkRequired(values []any) error {
	for i, value := range values {
		if value == nil && c.parts[i].Required {
			return inField(c.parts[i].Name, errRequired)
		}
	}
	return nil
}

func (b *Builder) value(c *column, d connect.Data) (any, error) {
	if d.Value == nil && d.Schema != nil && b.rules.UsesDefaults {
		d.Value = d.Schema.Default
	}
	switch items, isList := d.Value.([]any); {
	case d.Value == nil && c.Required:
		return nil, errRequired
	case d.Value == nil:
		return nil, nil
	case c.Type.Kind == spec.Struct && convert.IsObject(d):
		return b.structValue(c, d)
	case c.Type.Kind == spec.Map && convert.IsObject(d):
		return b.mapValue(c, d)
	case c.Type.Kind == spec.List && isList:
		return b.listValue(c, items, convert.Items(d.Schema))
	}
	value, err := b.rules.fit(&c.Field, d)
	if err != nil {
		return nil, fmt.Errorf("its column has the type %v, and %w", c.Type, err)
	}
	return value, nil
}

func (b *Builder) structValue(c *column, d connect.Data) (any, error) {
	values, position := make([]any, len(c.parts)), 0
	for name, field := range convert.Fields(d) {
		if err := b.set(c, values, position, &Field{Name: name, Data: field}); err != nil {
			return nil, err
		}
		position++
	}
	return values, c.checkRequired(values)
}

func (b *Builder) listValue(c *column, items []any, s *connect.Schema) (_ any, err error) {
	values := make([]any, len(items))
	for i := 0; i < len(items) && err == nil; i++ {
		values[i], err = b.value(&c.parts[0], connect.Data{Schema: s, Value: items[i]})
	}
	return values, err
}

func (b *Builder) mapValue(c *column, d connect.Data) (_ any, err error) {
	given, isMap := d.Value.(connect.Map)
	entries := make(connect.Map, 0, len(given))
	keys := map[string]bool{}
	for name, field := range convert.Fields(d) {
		key := connect.Data{Value: name}
		if isMap && d.Schema != nil {
			key = connect.Data{Schema: d.Schema.Keys, Value: given[len(entries)].Key}
		}
		var e connect.Entry
		e.Key, err = b.value(&c.parts[0], key)
		if err == nil {
			e.Value, err = b.value(&c.parts[1], field)
		}
		if err != nil {
			return nil, err
		}
		id, isText := e.Key.(string)
		if !isText {
			id = fmt.Sprintf("%#v", e.Key)
		}
		if keys[id] { // readers would refuse the whole file
			return nil, errors.New("the map has a key twice")
		}
		keys[id] = true
		entries = append(entries, e)
	}
	return entries, nil
}
