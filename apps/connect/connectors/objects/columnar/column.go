package columnar

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"iter"
	"reflect"

	"github.com/parquet-go/parquet-go"
	"github.com/parquet-go/parquet-go/compress"
	"github.com/parquet-go/parquet-go/encoding/thrift"
	"github.com/parquet-go/parquet-go/format"

	"github.com/troupe-broker/troupe/sdk/connect"
)

const (
	columnsMax = 2000
	// depthMax is the nesting from which values are JSON.
	depthMax = 24
	// valueColumn has a value that is no struct.
	valueColumn = "value"
)

var errType = errors.New("the value does not have the type of its schema")

// column is a node of a Parquet schema.
type column struct {
	name string
	// kind is TypeStruct, TypeArray or TypeMap, and 0 for a leaf.
	kind       connect.Type
	children   []*column
	isRequired bool
	// isEntryList writes a map as a list of keys with values. hasTwoLevels is for any list.
	isEntryList, hasTwoLevels bool
	// positions has those of the children by name, for an object of JSON.
	positions map[string]int

	// leaf, value and index are set for a leaf.
	leaf  parquet.Node
	value func(any) (parquet.Value, error)
	index int
}

// group is a parquet.Group that keeps the order of its fields.
type group struct {
	parquet.Group
	fields []parquet.Field
}

func (g group) Fields() []parquet.Field { return g.fields }

// GoType returns none in particular: rows are written without reflection.
func (group) GoType() reflect.Type { return reflect.TypeFor[any]() }

type field struct {
	parquet.Node
	name string
}

func (f field) Name() string                    { return f.name }
func (field) Value(reflect.Value) reflect.Value { return reflect.Value{} }

// table turns values into rows.
type table struct {
	name string
	root parquet.Node
	top  *column
	// leaves has the values of one row, by column.
	leaves [][]parquet.Value
	// avroSchema goes into the footer, unless it is empty.
	avroSchema string
}

func newTable(top *column) *table {
	t := &table{name: "record", top: top}
	t.root = t.node(top)
	return t
}

// node returns the schema of a column, and numbers its leaves.
func (t *table) node(c *column) parquet.Node {
	switch {
	case c.kind == connect.TypeArray:
		return c.listOf(t.child(c.children[0]))
	case c.isEntryList:
		return c.listOf(t.group(c))
	case c.kind == connect.TypeMap:
		return parquet.Map(t.child(c.children[0]), t.child(c.children[1]))
	case c.kind == connect.TypeStruct:
		return t.group(c)
	}
	c.index = len(t.leaves)
	t.leaves = append(t.leaves, nil)
	return c.leaf
}

func (t *table) child(c *column) parquet.Node {
	if c.isRequired {
		return t.node(c)
	}
	return parquet.Optional(t.node(c))
}

func (t *table) group(c *column) parquet.Node {
	g := group{Group: parquet.Group{}}
	for _, child := range c.children {
		g.Group[child.name] = t.child(child)
		g.fields = append(g.fields, field{g.Group[child.name], child.name})
	}
	return g
}

// levels are Parquet's for the next value. depth counts the lists and maps around it.
type levels struct{ repetition, definition, depth int }

// appendRow appends the row of a struct or an object. It can refer to their bytes.
func (t *table) appendRow(row parquet.Row, v any) (parquet.Row, error) {
	for i := range t.leaves {
		t.leaves[i] = t.leaves[i][:0]
	}
	err := t.addFields(t.top, v, levels{})
	for _, values := range t.leaves {
		row = append(row, values...)
	}
	return row, err
}

func (t *table) add(c *column, v any, at levels) error {
	switch {
	case v == nil && c.isRequired:
		return errors.New("a key of a map or a required value is null")
	case v == nil:
		t.addNull(c, at)
		return nil
	case !c.isRequired:
		at.definition++
	}
	switch c.kind {
	case connect.TypeStruct:
		return t.addFields(c, v, at)
	case connect.TypeArray:
		return addItems(t, c, v, at, func(items []any, i int, at levels) error { return t.add(c.children[0], items[i], at) })
	case connect.TypeMap:
		return addItems(t, c, v, at, func(entries connect.Map, i int, at levels) error {
			return errors.Join(t.add(c.children[0], entries[i].Key, at), t.add(c.children[1], entries[i].Value, at))
		})
	}
	value, err := c.value(v)
	t.leaves[c.index] = append(t.leaves[c.index], value.Level(at.repetition, at.definition, c.index))
	return err
}

func (t *table) addNull(c *column, at levels) {
	if c.kind == 0 {
		t.leaves[c.index] = append(t.leaves[c.index], parquet.Value{}.Level(at.repetition, at.definition, c.index))
	}
	for _, child := range c.children {
		t.addNull(child, at)
	}
}

func (t *table) addFields(c *column, v any, at levels) error {
	var values []any
	if s, isStruct := v.(*connect.Struct); isStruct {
		values = s.Values
	} else if entries, isMap := v.(connect.Map); isMap && c.positions != nil {
		values = make([]any, len(c.children))
		for _, e := range entries {
			values[c.positions[e.Key.(string)]] = e.Value
		}
	}
	if len(values) != len(c.children) {
		return errType
	}
	for i, child := range c.children {
		if err := t.add(child, values[i], at); err != nil {
			return fmt.Errorf("field %.60q: %w", child.name, err)
		}
	}
	return nil
}

func addItems[S ~[]E, E any](t *table, c *column, v any, at levels, add func(S, int, levels) error) error {
	items, ok := v.(S)
	if !ok {
		return errType
	}
	if len(items) == 0 {
		t.addNull(c, at)
	}
	at.definition++
	at.depth++
	for i := range items {
		if err := add(items, i, at); err != nil {
			return err
		}
		at.repetition = at.depth
	}
	return nil
}

// write returns a file with one row group.
func (t *table) write(codec string, rows iter.Seq2[parquet.Row, error]) ([]byte, error) {
	const pagesBytes, pageBytesMax = 8 << 20, 256 << 10
	codecs := map[string]compress.Codec{"snappy": &parquet.Snappy, "gzip": &parquet.Gzip, "zstd": &parquet.Zstd, "brotli": &parquet.Brotli,
		"none": &parquet.Uncompressed}
	var out bytes.Buffer
	// Statistics have whole values, and readers refuse a page with a header of over 16 MiB.
	w := parquet.NewWriter(&out, parquet.NewSchema(t.name, t.root), parquet.Compression(codecs[codec]), parquet.DataPageVersion(1),
		parquet.PageBufferSize(min(pagesBytes/len(t.leaves), pageBytesMax)), parquet.DefaultEncodingFor(parquet.ByteArray, &parquet.Plain),
		parquet.DataPageStatistics(false))
	if t.avroSchema != "" {
		w.SetKeyValueMetadata("parquet.avro.schema", t.avroSchema)
		w.SetKeyValueMetadata("writer.model.name", "avro")
	}
	one := make([]parquet.Row, 1)
	for row, err := range rows {
		if err == nil {
			one[0] = row
			_, err = w.WriteRows(one)
		}
		if err != nil {
			return nil, err
		}
	}
	if err := w.Close(); err != nil {
		return nil, err
	}
	return dropLongBounds(out.Bytes(), w.File().Metadata())
}

// dropLongBounds writes the footer of a file again without long minima and maxima, since readers
// limit its size. The library's option for that would also empty the bounds in the page index, and
// queries would then skip pages that match.
func dropLongBounds(file []byte, metadata *format.FileMetaData) ([]byte, error) {
	const boundsBytesMax, trailerBytes = 2 << 10, 8
	for _, group := range metadata.RowGroups {
		for i := range group.Columns {
			if s := &group.Columns[i].MetaData.Statistics; len(s.MinValue)+len(s.MaxValue) > boundsBytesMax {
				*s = format.Statistics{NullCount: s.NullCount}
			}
		}
	}
	footer, err := thrift.Marshal(new(thrift.CompactProtocol), metadata)
	end := len(file) - trailerBytes
	file = append(file[:end-int(binary.LittleEndian.Uint32(file[end:]))], footer...)
	return append(binary.LittleEndian.AppendUint32(file, uint32(len(footer))), "PAR1"...), err
}
