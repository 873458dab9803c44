package rows

import (
	"errors"
	"fmt"
	"slices"

	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/spec"
	"github.com/troupe-broker/troupe/apps/connect/worker/convert"
	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// errNoColumn is for a field with a value that the table has no place for.
var errNoColumn = errors.New("the table has no column for it")

// ErrTwice is for a field that needs a column of its own, as E does beside e.
var ErrTwice = errors.New("another field of the record has the same column: rename one with ReplaceField")

var errRequired = errors.New("it is null or missing, and its column is required")

// Unchanged stands in a row for a value of its earlier version.
type Unchanged struct{}

// Builder makes the rows of one schema.
type Builder struct {
	rules   *Rules
	root    column
	row     []any
	changes []Change
	// isLookup is set while the builder makes a key that is not stored.
	isLookup bool
}

type column struct {
	spec.Field
	// path is the column's full name, and field the name of its field in records.
	path, field string
	parts       []column
	names       nameIndex
	// unit is the chosen unit of numbers for a timestamp, or empty.
	unit                        string
	isChosen, isInferred, isKey bool
	// visits counts the values of a struct. givenAt is the parent's count at the latest field.
	visits, givenAt int
}

// NewBuilder returns one for a schema. names can be nil.
func (r *Rules) NewBuilder(s *spec.Schema, names spec.NameMapping) *Builder {
	root := spec.Field{Type: spec.Type{Kind: spec.Struct, Fields: s.Fields}}
	return &Builder{rules: r, root: r.newColumn(root, "", aliasesOf(names)), row: make([]any, len(s.Fields))}
}

func (r *Rules) newColumn(f spec.Field, path string, further aliases) column {
	chosen, isChosen := r.Types.find(path)
	isPartitionTime := isTime(f.Type.Kind) &&
		slices.ContainsFunc(r.Partitions, func(p spec.PartitionField) bool { return p.SourceID == f.ID })
	c := column{Field: f, path: path, field: FieldName(&f), unit: chosen.unit, isChosen: isChosen,
		isInferred: r.IsInferred && !isPartitionTime, isKey: slices.Contains(r.Keys, path)}
	if f.Type.Kind == spec.Struct {
		c.names = newNameIndex(f.Type.Fields, further, r.IgnoresCase)
	}
	c.parts = make([]column, len(f.Type.Fields))
	for i, part := range f.Type.Fields {
		c.parts[i] = r.newColumn(part, below(path)+f.Type.PartName(i), further)
	}
	return c
}

// below returns the prefix of the full names within a column.
func below(path string) string {
	if path == "" {
		return ""
	}
	return path + "."
}

func (b *Builder) reset(isLookup bool) {
	clear(b.row)
	b.changes = b.changes[:0]
	b.isLookup = isLookup
	b.root.visits++
}

// Missing returns the top-level columns for which the latest row had no field.
func (b *Builder) Missing() (names []string) {
	for i := range b.root.parts {
		if c := &b.root.parts[i]; c.givenAt != b.root.visits {
			names = append(names, c.Name)
		}
	}
	return names
}

// Build returns a row, which is valid until the next call. Any error is that of a bad record.
func (b *Builder) Build(fields []Field) ([]any, error) {
	b.reset(false)
	for i := range fields {
		if err := b.set(&b.root, b.row, i, &fields[i]); err != nil {
			return nil, err
		}
	}
	return b.row, b.root.checkRequired(b.row)
}

// BuildKey returns a row that has only the columns at the start of some paths.
func (b *Builder) BuildKey(fields []Field, paths [][]int) ([]any, error) {
	b.reset(true)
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
	has := position < len(values) && parent.parts[position].field == f.Name
	if !has {
		position, has = parent.names.find(f.Name)
		if has && f.Value == nil && f.Schema == nil && !f.IsUnchanged && parent.parts[position].field != f.Name {
			return nil // the column may belong to a field in another case
		}
		// The keys of a nested object can be data, such as IDs.
		if _, isExact := parent.names.exact[f.Name]; has && !isExact && f.Schema == nil && parent != &b.root {
			b.noteOtherCase(parent)
		}
	}
	switch {
	case !has && (b.rules.SkipsNewFields || isEmpty(f.Value)):
	case !has && b.rules.Evolves:
		err = errNoColumn
	case !has:
		err = b.dropField(parent, f.Name)
	case values[position] != nil, b.rules.IsInferred && parent.parts[position].givenAt == parent.visits:
		err = ErrTwice
	case f.IsUnchanged:
		values[position] = Unchanged{}
	case f.Exact != nil && b.TakesExact(f):
		values[position], err = b.value(&parent.parts[position], exactNumber(f))
	case f.IsFromMySQL:
		values[position], err = b.value(&parent.parts[position], typedBoolean(&parent.parts[position], f.Data))
	default:
		values[position], err = b.value(&parent.parts[position], f.Data)
	}
	if err != nil {
		return inField(f.Name, err)
	}
	if has {
		parent.parts[position].givenAt = parent.visits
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
	value, err := b.primitive(c, d)
	if err != nil {
		return b.substitute(c, d, err)
	}
	return value, nil
}

// substitute handles the ways in which plain JSON writes no value, and refuses any other misfit.
// PHP writes an empty object as [], Lua an empty list as {}, and forms a missing number as "".
func (b *Builder) substitute(c *column, d connect.Data, cause error) (any, error) {
	items, isList := d.Value.([]any)
	entries, isObject := d.Value.(connect.Map)
	switch {
	case d.Schema != nil, len(items)+len(entries) > 0:
	case isList && c.Type.IsNested():
		return b.value(c, connect.Data{Value: connect.Map{}})
	case isObject && c.Type.IsNested():
		return []any{}, nil
	case d.Value == "" && !c.Required:
		cause = b.accept(c, d, errEmpty)
		if cause == nil {
			return nil, nil
		}
	}
	return nil, b.refusal(c, d, cause)
}

func (b *Builder) structValue(c *column, d connect.Data) (any, error) {
	c.visits++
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
	given, _ := d.Value.(connect.Map)
	entries := make(connect.Map, 0, len(given))
	keys := map[string]bool{}
	for name, field := range convert.Fields(d) {
		var e connect.Entry
		e.Key, err = b.value(&c.parts[0], keyAt(d, len(entries), name))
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
