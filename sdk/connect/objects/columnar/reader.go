package columnar

import (
	"cmp"
	"fmt"
	"io"
	"strings"

	"github.com/parquet-go/parquet-go"
	"github.com/parquet-go/parquet-go/format"

	"github.com/troupe-broker/troupe/sdk/connect"
)

// Reader reads the rows of a file as structs.
type Reader struct {
	file *parquet.File
	top  *source
	// next is the number of the next row group.
	next int
	// rows reads a row group, of which left rows are unread.
	rows parquet.Rows
	left int64
	row  []parquet.Row
	// leaves has the unread values of the row, by column.
	leaves [][]parquet.Value
}

// guard turns a panic into an error. A damaged file can cause one at many places.
func guard(err *error) {
	if cause := recover(); cause != nil {
		*err = fmt.Errorf("the Parquet file is damaged: %v", cause)
	}
}

// NewReader reads the footer of a file. Close must follow.
func NewReader(in io.ReaderAt, size int64) (r *Reader, err error) {
	const buffersBytes, bufferBytesMax = 32 << 20, 1 << 20
	defer guard(&err)
	if err := checkFooter(in, size); err != nil {
		return nil, err
	}
	open := func(bufferBytes int) (*parquet.File, error) {
		return parquet.OpenFile(in, size, parquet.SkipMagicBytes(true), parquet.SkipPageIndex(true), parquet.SkipBloomFilters(true),
			parquet.ReadBufferSize(bufferBytes))
	}
	f, err := open(buffersBytes / columnsMax)
	if err != nil {
		return nil, err
	}
	columns := len(f.Schema().Columns())
	if columns == 0 || columns > columnsMax {
		return nil, fmt.Errorf("it has %d columns, and 1 to %d are supported", columns, columnsMax)
	}
	if size > bufferBytesMax { // each column has a buffer, and each read is a request
		f, err = open(min(buffersBytes/columns, bufferBytesMax))
		if err != nil {
			return nil, err
		}
	}
	r = &Reader{file: f, top: newSource(f.Root()), row: make([]parquet.Row, 1), leaves: make([][]parquet.Value, columns)}
	r.top.schema.Optional = false
	return r, nil
}

// Close releases the buffers.
func (r *Reader) Close() {
	if r.rows != nil {
		_ = r.rows.Close() // nothing was written
		r.rows = nil
	}
}

// Next returns a row, or io.EOF.
func (r *Reader) Next() (d connect.Data, err error) {
	defer guard(&err)
	for r.left <= 0 {
		r.Close()
		if r.next == len(r.file.RowGroups()) {
			return d, io.EOF
		}
		group, metadata := r.file.RowGroups()[r.next], &r.file.Metadata().RowGroups[r.next]
		r.next++
		if group.NumRows() == 0 {
			continue
		}
		if err := checkPages(r.file, metadata); err != nil {
			return d, err
		}
		r.rows = group.Rows()
		r.left = group.NumRows()
	}
	if n, err := r.rows.ReadRows(r.row); n == 0 || err != nil && err != io.EOF {
		return d, fmt.Errorf("%d rows of a row group cannot be read: %v", r.left, cmp.Or(err, io.ErrNoProgress))
	}
	r.left--
	clear(r.leaves)
	r.row[0].Range(func(column int, values []parquet.Value) bool {
		r.leaves[column] = values
		return true
	})
	return connect.Data{Schema: r.top.schema, Value: r.content(r.top)}, nil
}

// source is a node of a file's schema.
type source struct {
	*parquet.Column
	// schema describes one occurrence, also if the node is repeated.
	schema   *connect.Schema
	children []*source
	// first and end are the range of its leaves.
	first, end int
	// isWrapper marks a level of a list that stands for its only child.
	isWrapper bool
	value     func(parquet.Value) any
}

func newSource(c *parquet.Column) *source {
	s := &source{Column: c, first: c.Index(), end: c.Index() + 1}
	if c.Leaf() {
		s.schema, s.value = leafSource(c.Type())
		s.schema.Optional = true
		return s
	}
	s.schema = &connect.Schema{Type: connect.TypeStruct, Optional: true}
	for _, column := range c.Columns() {
		child := newSource(column)
		if child.end > child.first {
			s.children = append(s.children, child)
			s.schema.Fields = append(s.schema.Fields, connect.Field{Name: column.Name(), Schema: child.fieldSchema()})
		}
	}
	if len(s.children) == 0 {
		s.end = s.first
		return s
	}
	s.first = s.children[0].first
	s.end = s.children[len(s.children)-1].end
	if len(s.children) == 1 && s.children[0].Repeated() {
		s.unwrap(s.children[0])
	}
	return s
}

// unwrap turns a group into the list or the map that it is marked as.
func (s *source) unwrap(items *source) {
	switch logicalOf(s.Type()).(type) {
	case *format.ListType:
		if len(items.children) == 1 && items.Name() != "array" && !strings.HasSuffix(items.Name(), "_tuple") {
			items.isWrapper = true
			items.schema = items.children[0].fieldSchema()
		}
		s.isWrapper = true
		s.schema = items.fieldSchema()
	case *format.MapType:
		if fields := items.schema.Fields; len(fields) == 2 {
			s.schema = &connect.Schema{Type: connect.TypeMap, Optional: true, Keys: fields[0].Schema, Items: fields[1].Schema}
			s.schema.Keys.Optional = false
		}
	}
}

func (s *source) fieldSchema() *connect.Schema {
	if s.Repeated() {
		return &connect.Schema{Type: connect.TypeArray, Optional: true, Items: s.schema}
	}
	return s.schema
}

// field returns the value of a node, which can be absent or repeated.
func (r *Reader) field(s *source) any {
	if r.leaves[s.first][0].DefinitionLevel() < s.MaxDefinitionLevel() {
		for i := s.first; i < s.end; i++ {
			r.leaves[i] = r.leaves[i][1:]
		}
		if s.Repeated() {
			return []any{}
		}
		return nil
	}
	if !s.Repeated() {
		return r.content(s)
	}
	items := []any{r.content(s)}
	for len(r.leaves[s.first]) > 0 && r.leaves[s.first][0].RepetitionLevel() == s.MaxRepetitionLevel() {
		items = append(items, r.content(s))
	}
	return items
}

// content returns one occurrence of a node.
func (r *Reader) content(s *source) any {
	switch {
	case s.value != nil:
		v := r.leaves[s.first][0]
		r.leaves[s.first] = r.leaves[s.first][1:]
		return s.value(v)
	case s.isWrapper:
		return r.field(s.children[0])
	case s.schema.Type == connect.TypeMap:
		entries := connect.Map{}
		for _, item := range r.field(s.children[0]).([]any) {
			pair := item.(*connect.Struct).Values
			entries = append(entries, connect.Entry{Key: pair[0], Value: pair[1]})
		}
		return entries
	}
	values := make([]any, len(s.children))
	for i, child := range s.children {
		values[i] = r.field(child)
	}
	return &connect.Struct{Schema: s.schema, Values: values}
}
