package datafile

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"github.com/parquet-go/parquet-go/deprecated"
	"github.com/parquet-go/parquet-go/encoding/thrift"
	"github.com/parquet-go/parquet-go/format"

	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/spec"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// depthMax bounds the nesting of a file, in which a list or a map takes two levels.
const depthMax = 90

// Layout is the form of the files for one schema. It is safe for concurrent use.
type Layout struct {
	options
	root       *node
	leaves     []*node
	elements   []format.SchemaElement
	schemaJSON string
}

// node is a field of the schema.
type node struct {
	spec.Field
	// name is the full name in Iceberg, and path that in Parquet.
	name     string
	path     []string
	children []*node
	// first and end are the range of its leaves.
	first, end int
	// definition and repetition are the levels of a value that is not null.
	definition, repetition byte
	physical               format.Type
	// size is that of a leaf's values, or 0 if each has its length in front.
	size    int
	metrics metricsMode
}

// NewLayout returns the layout for a schema and the properties of its table.
func NewLayout(schema *spec.Schema, properties map[string]string) (*Layout, error) {
	o, err := parseOptions(properties)
	if err != nil {
		return nil, err
	}
	text, _ := json.Marshal(schema) // plain values
	l := &Layout{options: o, schemaJSON: string(text), elements: []format.SchemaElement{{Name: "table"}},
		root: &node{Field: spec.Field{Required: true, Type: spec.Type{Kind: spec.Struct, Fields: schema.Fields}}}}
	if err := l.addChildren(l.root, *l.root); err != nil {
		return nil, err
	}
	if len(l.leaves) == 0 {
		return nil, errors.New("a table needs at least one column")
	}
	return l, setMetricsModes(l.leaves, properties)
}

// addChildren adds the parts of n to the last element. group has that element's path and levels.
func (l *Layout) addChildren(n *node, group node) error {
	at, count := len(l.elements)-1, int32(0)
	for i, f := range n.Type.Fields {
		f.Name = n.Type.PartName(i)
		f.Required = f.Required || (n.Type.Kind == spec.Map && i == 0)
		child := &node{Field: f, name: f.Name, path: append(slices.Clip(group.path), f.Name), first: len(l.leaves),
			definition: group.definition, repetition: group.repetition}
		if n != l.root {
			child.name = n.name + "." + f.Name
		}
		before := len(l.elements)
		if err := l.addField(child); err != nil {
			return err
		}
		child.end = len(l.leaves)
		n.children = append(n.children, child)
		switch {
		case child.end > child.first:
			count++
		case f.Required || n.Type.Kind != spec.Struct:
			return fmt.Errorf("the column %q is a struct without fields, which Parquet cannot store", child.name)
		default: // an optional struct without fields reads as null
			l.elements = l.elements[:before]
		}
	}
	l.elements[at].NumChildren = thrift.New(count)
	return nil
}

func (l *Layout) addField(n *node) error {
	if len(n.path) > depthMax || n.Type.Kind == spec.Unknown {
		return fmt.Errorf("the column %.200q is nested too deeply, or its type is not supported", n.name)
	}
	e := elementOf(n.Type)
	e.Name = n.Name
	e.FieldID = int32(n.ID)
	e.RepetitionType = thrift.New(format.Required)
	if !n.Required {
		e.RepetitionType.V = format.Optional
		n.definition++
	}
	l.elements = append(l.elements, e)
	if !n.Type.IsNested() {
		n.physical = e.Type.V
		n.size = valueSize(&e)
		l.leaves = append(l.leaves, n)
		return nil
	}
	if n.Type.Kind == spec.Struct {
		return l.addChildren(n, *n)
	}
	name := "list"
	if n.Type.Kind == spec.Map {
		name = "key_value"
	}
	l.elements[len(l.elements)-1].NumChildren = thrift.New[int32](1)
	l.elements = append(l.elements, format.SchemaElement{Name: name, RepetitionType: thrift.New(format.Repeated)})
	group := node{path: append(n.path, name), definition: n.definition + 1, repetition: n.repetition + 1}
	return l.addChildren(n, group)
}

// elementOf returns the Parquet type that Iceberg's specification gives to a type.
func elementOf(t spec.Type) (e format.SchemaElement) {
	if !t.IsNested() {
		e.Type = thrift.New(physicalOf(t))
	}
	if e.Type.V == format.FixedLenByteArray {
		e.TypeLength = thrift.New(int32(t.FixedBytes()))
	}
	annotate := func(logical format.LogicalTypeValue, converted deprecated.ConvertedType) {
		e.LogicalType.Value = logical
		e.ConvertedType = thrift.New(converted)
	}
	micros := format.TimeUnit{Value: &format.MicroSeconds{}}
	switch t.Kind {
	case spec.Date:
		annotate(&format.DateType{}, deprecated.Date)
	case spec.Time:
		annotate(&format.TimeType{Unit: micros}, deprecated.TimeMicros)
	case spec.Timestamp, spec.TimestampTZ:
		isUTC := t.Kind == spec.TimestampTZ
		annotate(&format.TimestampType{IsAdjustedToUTC: isUTC, Unit: micros}, deprecated.TimestampMicros)
	case spec.String:
		annotate(&format.StringType{}, deprecated.UTF8)
	case spec.UUID:
		e.LogicalType.Value = &format.UUIDType{}
	case spec.Decimal:
		e.Scale = thrift.New(int32(t.Scale))
		e.Precision = thrift.New(int32(t.Precision))
		annotate(&format.DecimalType{Scale: e.Scale.V, Precision: e.Precision.V}, deprecated.Decimal)
	case spec.List:
		annotate(&format.ListType{}, deprecated.List)
	case spec.Map:
		annotate(&format.MapType{}, deprecated.Map)
	}
	return e
}

func physicalOf(t spec.Type) format.Type {
	switch k := t.Kind; {
	case k == spec.Boolean:
		return format.Boolean
	case k == spec.Float:
		return format.Float
	case k == spec.Double:
		return format.Double
	case k == spec.String, k == spec.Binary:
		return format.ByteArray
	case k == spec.Int, k == spec.Date, k == spec.Decimal && t.Precision <= 9:
		return format.Int32
	case k == spec.UUID, k == spec.Fixed, k == spec.Decimal && t.Precision > 18:
		return format.FixedLenByteArray
	}
	return format.Int64
}

// valueSize returns the bytes of a column's values, or 0 if they vary. A boolean takes a byte.
func valueSize(e *format.SchemaElement) int {
	switch e.Type.V {
	case format.Boolean:
		return 1
	case format.Int32, format.Float:
		return 4
	case format.Int64, format.Double:
		return 8
	case format.Int96:
		return 12
	case format.FixedLenByteArray:
		return int(e.TypeLength.V)
	}
	return 0
}

// RowError reports a row that does not fit the schema.
type RowError struct {
	Column string
	Err    error
}

func (e *RowError) Error() string { return fmt.Sprintf("column %q: %v", e.Column, e.Err) }

func (e *RowError) Unwrap() error { return e.Err }

// Check returns a *RowError if a row cannot be written. Values missing from the end of a row or
// struct are null.
func (l *Layout) Check(row []any) error {
	if len(row) > len(l.root.children) {
		return &RowError{Err: errors.New("the row has more values than the table has columns")}
	}
	return l.root.checkFields(row)
}

func (n *node) checkFields(values []any) error {
	for i, child := range n.children {
		if err := child.check(valueAt(values, i)); err != nil {
			return err
		}
	}
	return nil
}

func valueAt(values []any, i int) any {
	if i < len(values) {
		return values[i]
	}
	return nil
}

func (n *node) check(v any) error {
	if v == nil {
		if n.Required {
			return &RowError{n.name, errors.New("it is required, and the value is null")}
		}
		return nil
	}
	if err := n.Type.Check(v); err != nil {
		return &RowError{n.name, err}
	}
	switch n.Type.Kind {
	case spec.Struct:
		return n.checkFields(v.([]any))
	case spec.List:
		for _, item := range v.([]any) {
			if err := n.children[0].check(item); err != nil {
				return err
			}
		}
	case spec.Map:
		for _, e := range v.(connect.Map) {
			if err := n.checkFields([]any{e.Key, e.Value}); err != nil {
				return err
			}
		}
	}
	return nil
}
