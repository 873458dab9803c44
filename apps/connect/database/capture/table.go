package capture

import (
	"cmp"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/troupe-broker/troupe/sdk/connect"
)

// Table is a table with the columns that it had at one time. A source sets the fields up to Source,
// and calls [Options.Prepare].
type Table struct {
	// Schema is the part of its name before the dot, which is the database in MySQL.
	Schema, Name string
	Columns      []*Column
	// Key has the places in Columns of the fields of a key, and is nil without one.
	Key []int
	// HasNullableKey is set if the key is unique only in the rows in which it has no null.
	HasNullableKey bool
	// Partition is nil unless equal keys can have different hashes. One partition keeps their order.
	Partition *int32
	// Source describes the field "source".
	Source *connect.Schema

	// Fields has the places in Columns of the fields of a row.
	Fields   []int
	Topic    string
	Findings []Finding

	// leak is nil unless a mask lets a value of the table through.
	leak error
	// schemaName begins the names of its schemas.
	schemaName string
	// isAllOptional makes each field of a row optional, so that a new key does not change its schema.
	isAllOptional bool
	// shape has the schemas of most events.
	shape *shape
	// variants has further ones, by the required fields that they make optional.
	variants map[string]*shape
}

// Column is a column of a table.
type Column struct {
	Name string
	// Codec has the schema of its field in a key, with Optional and Default.
	Codec Codec
	// Field is its schema in "before" and "after". nil stands for the codec's.
	Field *connect.Schema
	// IsText is set if masks and hashes apply to it, and IsBinary if its bytes can be shortened.
	IsText, IsBinary bool
	// Length is the one that JDBC reports. It limits a hash, and no shorter column is truncated.
	Length int
	// Filler stands in "before" for an old value that the database does not send. It can be nil.
	Filler any
	// Placeholder returns the field for an [UnchangedCell], and whether it needs no header. It can be
	// nil if the database has no such cells.
	Placeholder func() (value any, isPlain bool)
	// Inputs names the columns from which a generated column is computed.
	Inputs []string

	// fieldName is its name in events.
	fieldName string
	// hide is nil unless a mask changes its values in "before" and "after".
	hide func(any) any
	// maskSetting names the mask or hash that matches it, if there is one.
	maskSetting string
}

// String returns the table's full name.
func (t *Table) String() string { return t.Schema + "." + t.Name }

// Prepare chooses a table's fields and masks by the names of its columns, and calls [Options.Seal].
func (o *Options) Prepare(t *Table) error {
	for i, c := range t.Columns {
		if !o.AllowsColumn([]string{t.String()}, c.Name) || c.Codec.IsOmitted {
			continue
		}
		t.Fields = append(t.Fields, i)
		if err := o.ApplyMask(t, i, []string{t.String() + "." + c.Name}); err != nil {
			return err
		}
	}
	return o.Seal(t)
}

// Seal gives its topic and schemas to a table that has its fields and masks.
func (o *Options) Seal(t *Table) error {
	t.Topic = o.TopicName(o.Prefix, t.Schema, t.Name)
	t.schemaName = o.SchemaName(t.Topic)
	t.isAllOptional = o.IsAllOptional
	for _, c := range t.Columns {
		c.fieldName = o.fieldName(c.Name)
		c.Field = cmp.Or(c.Field, &c.Codec.Schema)
	}
	t.shape = t.newShape(make([]byte, len(t.Columns)))
	return cmp.Or(t.checkFieldNames(), o.checkGenerated(t))
}

// CustomKey returns the columns of message.key.columns, or nil. It needs only the names.
func (o *Options) CustomKey(t *Table) (key []int) {
	for _, custom := range o.Keys {
		for _, p := range custom.Columns {
			for i, c := range t.Columns {
				if custom.Table.Match(t.String()) && p.MatchString(c.Name) && !slices.Contains(key, i) {
					key = append(key, i)
				}
			}
		}
	}
	return key
}

// PropagatesType reports whether the settings ask for a column's [Column.TypedSchema].
func (o *Options) PropagatesType(table, column, typeName string) bool {
	return o.typedColumns.Match(table+"."+column) || o.typedTypes.Match(table+"."+typeName)
}

// NoSize is the length or scale of a type without one.
const NoSize = math.MinInt32

// TypedSchema returns the column's schema with its type in the parameters. A length or scale
// that is [NoSize] is left out.
func (c *Column) TypedSchema(typeName string, length, scale int) *connect.Schema {
	const prefix = "__debezium.source.column."
	typed := c.Codec
	typed.Parameters = maps.Clone(typed.Parameters)
	typed = typed.With(prefix+"type", strings.ToUpper(typeName)).With(prefix+"name", c.Name)
	if length != NoSize {
		typed = typed.With(prefix+"length", strconv.Itoa(length))
	}
	if scale != NoSize {
		typed = typed.With(prefix+"scale", strconv.Itoa(scale))
	}
	return &typed.Schema
}

// Differ reports whether two rows have different cells in one of some columns.
func Differ(columns []int, before, after []Cell) bool {
	return slices.ContainsFunc(columns, func(i int) bool { return before[i] != after[i] })
}

// hasExactKey reports whether the fields of a row's key have its values without a header.
func (t *Table) hasExactKey(row []Cell) bool {
	return !slices.ContainsFunc(t.Key, func(i int) bool {
		if row[i].Kind != TextCell {
			return false
		}
		_, isExact := t.Columns[i].Codec.Decode(row[i].Text)
		return !isExact
	})
}
