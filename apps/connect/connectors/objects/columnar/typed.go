package columnar

import (
	"fmt"
	"reflect"
	"slices"

	"github.com/parquet-go/parquet-go"

	"github.com/troupe-broker/troupe/apps/connect/worker/convert"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// Typed collects records of one schema. The first record decides it.
type Typed struct {
	Codec string
	// HasAvroLayout writes the columns of Java's connectors. HasMetadata is for their Avro schema.
	HasAvroLayout, HasMetadata bool

	schema *connect.Schema
	table  *table
	rows   []parquet.Row
	size   int
}

// Fits reports whether a record has the schema.
func (t *Typed) Fits(d connect.Data) bool {
	if t.schema != d.Schema && reflect.DeepEqual(t.schema, d.Schema) {
		t.schema = d.Schema
	}
	return t.schema == d.Schema || t.schema == nil && d.Schema != nil
}

// Add adds a record that fits. It keeps no reference to the value.
func (t *Typed) Add(d connect.Data) error {
	const valueBytes, columnBytes = 24, 512
	if t.table == nil {
		table, err := t.tableFor(d.Schema)
		if err != nil {
			return err
		}
		t.schema = d.Schema
		t.table = table
		t.size = len(table.leaves)*columnBytes + len(table.avroSchema)
	}
	if !hasFields(d.Schema) {
		d.Value = &connect.Struct{Values: []any{d.Value}}
	}
	row, err := t.table.appendRow(make(parquet.Row, 0, len(t.table.leaves)), d.Value)
	if err != nil {
		return err
	}
	t.rows = append(t.rows, row)
	t.size += (1 + cap(row)) * valueBytes
	for _, v := range row {
		if v.Kind() == parquet.ByteArray || v.Kind() == parquet.FixedLenByteArray {
			t.size += len(v.ByteArray())
		}
	}
	return nil
}

// Undo removes the record that was just added.
func (t *Typed) Undo() { t.rows = t.rows[:len(t.rows)-1] }

// Size returns the bytes in memory.
func (t *Typed) Size() int { return t.size }

// Encode returns the file.
func (t *Typed) Encode() ([]byte, error) {
	return t.table.write(t.Codec, func(yield func(parquet.Row, error) bool) {
		for _, row := range t.rows {
			if !yield(row, nil) {
				return
			}
		}
	})
}

func hasFields(s *connect.Schema) bool {
	return s.Type == connect.TypeStruct && len(s.Fields) > 0 && s.Name != convert.VariableDecimalName
}

func (t *Typed) tableFor(s *connect.Schema) (*table, error) {
	if !hasFields(s) {
		s = &connect.Schema{Type: connect.TypeStruct, Fields: []connect.Field{{Name: valueColumn, Schema: s}}}
	}
	if t.HasAvroLayout {
		return avroTable(s, t.HasMetadata)
	}
	var b builder
	top := b.column(s, nil)
	if b.err != nil {
		return nil, b.err
	}
	return newTable(top), nil
}

// builder turns a schema into columns.
type builder struct {
	leaves int
	err    error
}

// column returns that of a schema within others. A recursive schema becomes JSON.
func (b *builder) column(s *connect.Schema, outer []*connect.Schema) *column {
	if s == nil || b.err != nil || len(outer) >= depthMax || slices.Contains(outer, s) {
		return b.count(jsonLeaf(parquet.JSON(), s))
	}
	c := &column{kind: s.Type}
	outer = append(outer, s)
	switch {
	case s.Name == convert.VariableDecimalName:
		return b.count(jsonLeaf(parquet.String(), s))
	case s.Type == connect.TypeArray:
		c.children = []*column{b.column(s.Items, outer)}
	case s.Type == connect.TypeMap:
		c.children = []*column{b.column(s.Keys, outer), b.column(s.Items, outer)}
		c.children[0].isRequired = true
	case hasFields(s):
		for i, f := range s.Fields {
			if b.err == nil && s.Index(f.Name) != i {
				b.err = fmt.Errorf("the schema has the field %.60q twice", f.Name)
			}
			c.children = append(c.children, b.column(f.Schema, outer))
			c.children[i].name = f.Name
		}
	default:
		return b.count(schemaLeaf(s))
	}
	return c
}

func (b *builder) count(leaf *column) *column {
	b.leaves++
	if b.leaves == columnsMax+1 {
		b.err = fmt.Errorf("the schema has more than %d columns", columnsMax)
	}
	return leaf
}
