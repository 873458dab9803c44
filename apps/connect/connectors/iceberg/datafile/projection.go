package datafile

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/parquet-go/parquet-go/deprecated"
	"github.com/parquet-go/parquet-go/format"

	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/spec"
)

// fileNode is an element of a file's schema.
type fileNode struct {
	*format.SchemaElement
	children               []*fileNode
	definition, repetition int
	// leaf is the number of a leaf's column, and size is its valueSize.
	leaf, size int
}

func (n *fileNode) isRepeated() bool { return n.RepetitionType.V == format.Repeated }

// projection reads a field of the table from a file.
type projection struct {
	kind     spec.Kind
	children []*projection
	// cursors read its leaves. If there are none, the file lacks the field, which is constant.
	cursors  []*cursor
	constant any
	// definition and repetition are the levels of a value that is not null.
	definition, repetition int
	// isHollow marks a struct of which the file has only other fields. One of them shows its nulls.
	isHollow bool
}

// projector matches the fields of a table with those of a file.
type projector struct {
	// elements is the unread rest of the file's schema, and leaves counts those that were read.
	elements  []format.SchemaElement
	leaves    int
	hasIDs    bool
	constants map[int]any
	cursors   []*cursor
}

// project panics if the file does not fit the schema.
func project(elements []format.SchemaElement, schema *spec.Schema, o ReadOptions) (*projection, []*cursor) {
	p := &projector{elements: elements[1:], constants: o.Constants}
	root := &fileNode{SchemaElement: &elements[0]}
	p.readChildren(root)
	if !p.hasIDs && o.Mapping == nil {
		panic(errors.New("the Parquet file has no field ids, and the table has no schema.name-mapping.default"))
	}
	top := p.field(spec.Type{Kind: spec.Struct, Fields: schema.Fields}, root, o.Mapping)
	return top, p.cursors
}

func (p *projector) readChildren(parent *fileNode) {
	for range parent.NumChildren.V {
		n := &fileNode{SchemaElement: &p.elements[0], definition: parent.definition, repetition: parent.repetition,
			leaf: p.leaves, size: valueSize(&p.elements[0])}
		p.elements = p.elements[1:]
		p.hasIDs = p.hasIDs || n.FieldID > 0
		if n.RepetitionType.V != format.Required {
			n.definition++
		}
		if n.isRepeated() {
			n.repetition++
		}
		if n.Type.Valid && n.NumChildren.V == 0 {
			p.leaves++
		}
		p.readChildren(n)
		if p.leaves > n.leaf {
			parent.children = append(parent.children, n)
		}
	}
}

// field returns the projection of one occurrence of n.
func (p *projector) field(t spec.Type, n *fileNode, mapping spec.NameMapping) *projection {
	result, first := &projection{kind: t.Kind, definition: n.definition, repetition: n.repetition}, len(p.cursors)
	switch {
	case t.IsNested() != (n.children != nil):
		panic(mismatch(t, n))
	case !t.IsNested():
		p.cursors = append(p.cursors, &cursor{column: n, convert: newConversion(t, n)})
	case t.Kind == spec.Struct:
		result.children = p.structFields(t, n, mapping)
		if len(p.cursors) == first {
			for n.children != nil {
				n = n.children[0]
			}
			result.isHollow = true
			p.cursors = append(p.cursors, &cursor{column: n})
		}
	default:
		items := n.children[0]
		// The repeated node is itself the element in lists of old writers.
		isElement := t.Kind == spec.List &&
			(len(items.children) != 1 || items.Name == "array" || items.Name == n.Name+"_tuple")
		if len(n.children) != 1 || !items.isRepeated() || (!isElement && len(items.children) != len(t.Fields)) {
			panic(mismatch(t, n))
		}
		for i, f := range t.Fields {
			if names := mapping.Find(t.PartName(i)).Fields; isElement {
				result.children = append(result.children, p.field(f.Type, items, names))
			} else {
				result.children = append(result.children, p.member(f.Type, items.children[i], names))
			}
		}
	}
	result.cursors = p.cursors[first:]
	return result
}

// member is like field, but a repeated node stands for a whole list.
func (p *projector) member(t spec.Type, n *fileNode, mapping spec.NameMapping) *projection {
	if !n.isRepeated() {
		return p.field(t, n, mapping)
	}
	if t.Kind != spec.List {
		panic(mismatch(t, n))
	}
	element := p.field(t.Fields[0].Type, n, mapping.Find("element").Fields)
	return &projection{kind: spec.List, children: []*projection{element}, cursors: element.cursors,
		definition: n.definition - 1, repetition: n.repetition - 1}
}

func (p *projector) structFields(t spec.Type, n *fileNode, mapping spec.NameMapping) (fields []*projection) {
	byID := map[int]*fileNode{}
	for _, child := range n.children {
		id := int(child.FieldID)
		if id <= 0 {
			id = mapping.Find(child.Name).ID
		}
		if id <= 0 && mapping == nil { // readers disagree on such a column, so null would be a guess
			panic(fmt.Errorf("the column %q of the Parquet file has no field id", child.Name))
		}
		byID[id] = child
	}
	for _, f := range t.Fields {
		if child := byID[f.ID]; child != nil {
			fields = append(fields, p.member(f.Type, child, mapping.Find(child.Name).Fields))
			continue
		}
		if f.Required && p.constants[f.ID] == nil {
			panic(fmt.Errorf("the Parquet file lacks the required column %q", f.Name))
		}
		fields = append(fields, &projection{constant: spec.Promote(f.Type, p.constants[f.ID])})
	}
	return fields
}

func mismatch(t spec.Type, n *fileNode) error {
	return fmt.Errorf("the column %q of the Parquet file cannot be read as %s", n.Name, t)
}

// newConversion returns the function that turns a leaf's plain values into values of a type.
func newConversion(t spec.Type, n *fileNode) func([]byte) any {
	physical, unit, scale, isUnsigned := n.Type.V, n.unit(), n.scale(), n.isUnsigned()
	isInteger := physical == format.Int32 || physical == format.Int64
	isBytes := physical == format.ByteArray || physical == format.FixedLenByteArray
	isTime := t.Kind == spec.Time || t.Kind == spec.Timestamp || t.Kind == spec.TimestampTZ
	switch {
	case scale != t.Scale:
	case t.Kind == spec.Decimal && isInteger:
		return func(v []byte) any { return spec.DecimalOf(integer(v)) }
	case t.Kind == spec.Decimal && isBytes:
		return func(v []byte) any { return slices.Clone(spec.TrimDecimal(v)) }
	case t.Kind == spec.Long && physical == format.Int32 && isUnsigned:
		return func(v []byte) any { return int64(uint32(integer(v))) }
	case t.Kind == spec.Long && isInteger:
		return func(v []byte) any { return integer(v) }
	case isTime && physical == format.Int96: // the nanoseconds of a Julian day
		const julian1970, dayMicros = 2440588, 86_400_000_000
		return func(v []byte) any { return (integer(v[8:])-julian1970)*dayMicros + integer(v[:8])/1000 }
	case isTime && isInteger && unit == time.Nanosecond:
		return func(v []byte) any { return time.Unix(0, integer(v)).UnixMicro() }
	case isTime && physical == format.Int64, t.Kind == spec.Time && isInteger:
		return func(v []byte) any { return integer(v) * unit.Microseconds() }
	case t.Kind == spec.Double && (physical == format.Float || physical == format.Double):
		return func(v []byte) any { return float(v) }
	case t.Kind == spec.String && isBytes:
		return func(v []byte) any { return string(v) }
	case physical == physicalOf(t), isBytes && (t.Kind == spec.Binary || t.Kind == spec.Fixed):
		size := cmp.Or(t.FixedBytes(), n.size) // DuckDB stores a fixed with its length
		return func(v []byte) any {
			need(size == 0 || len(v) == size)
			return spec.ParseValue(t, v)
		}
	}
	panic(mismatch(t, n))
}

func (n *fileNode) unit() time.Duration {
	switch logical := n.LogicalType.Value.(type) {
	case *format.TimeType:
		return logical.Unit.Value.Duration()
	case *format.TimestampType:
		return logical.Unit.Value.Duration()
	}
	if n.ConvertedType.V == deprecated.TimeMillis || n.ConvertedType.V == deprecated.TimestampMillis {
		return time.Millisecond
	}
	return time.Microsecond
}

func (n *fileNode) scale() int {
	if logical, ok := n.LogicalType.Value.(*format.DecimalType); ok {
		return int(logical.Scale)
	}
	return max(int(n.Scale.V), 0)
}

func (n *fileNode) isUnsigned() bool {
	logical, ok := n.LogicalType.Value.(*format.IntType)
	return (ok && !logical.IsSigned) || n.ConvertedType.V == deprecated.Uint32
}
