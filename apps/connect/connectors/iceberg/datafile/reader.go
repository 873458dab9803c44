package datafile

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"runtime"

	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/spec"
	"github.com/troupe-broker/troupe/apps/connect/connectors/objects/columnar"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// rowBytesMax bounds the memory of a row. A few bytes can describe a list of any length.
const rowBytesMax = 256 << 20

var errDamaged = errors.New("the Parquet file is damaged")

// ReadOptions are the options of a Reader.
type ReadOptions struct {
	// Mapping gives ids to the columns of a file that has none.
	Mapping spec.NameMapping
	// Constants has, by field id, the values of columns that the file lacks.
	Constants map[int]any
	// ReusesRow lets Next overwrite the slice that it returned before.
	ReusesRow bool
}

// Reader reads the rows of a file in the form of a schema, which can be older or newer than the
// file. Only the columns of that schema are fetched.
type Reader struct {
	options ReadOptions
	in      *watchedInput
	file    *columnar.File
	root    *projection
	cursors []*cursor
	// position is that of the next row, and groupEnd is the end of the open row group.
	position, groupEnd int64
	row                []any
	rowBytes           int
	err                error
}

// watchedInput keeps the first failure of a store, so that an outage is not taken for damage.
type watchedInput struct {
	in  io.ReaderAt
	err error
}

func (w *watchedInput) ReadAt(p []byte, offset int64) (int, error) {
	n, err := w.in.ReadAt(p, offset)
	if w.err == nil && err != io.EOF {
		w.err = err
	}
	return n, err
}

func need(holds bool) {
	if !holds {
		panic(errDamaged)
	}
}

func check(err error) {
	if err != nil {
		panic(err)
	}
}

// guard turns the panics of need, check and bounds checks into a lasting error.
func (r *Reader) guard(err *error) {
	switch cause := recover().(type) {
	case nil:
		return
	case runtime.Error:
		r.err = fmt.Errorf("%w: %w", errDamaged, cause)
	default:
		r.err = fmt.Errorf("%v", cause)
	}
	r.err = cmp.Or(r.in.err, r.err)
	*err = r.err
}

// NewReader reads the footer of a file. Close must follow.
func NewReader(in io.ReaderAt, size int64, schema *spec.Schema, options ReadOptions) (_ *Reader, err error) {
	r := &Reader{options: options, in: &watchedInput{in: in}}
	defer r.guard(&err)
	r.file, err = columnar.OpenFile(r.in, size)
	check(err)
	left := r.file.NumRows
	for _, g := range r.file.RowGroups {
		need(g.NumRows >= 0 && g.NumRows <= left)
		left -= g.NumRows
	}
	need(left == 0)
	r.root, r.cursors = project(r.file.Schema, schema, options)
	return r, nil
}

// Rows returns the number of rows in the file.
func (r *Reader) Rows() int64 { return r.file.NumRows }

// Close releases the decoders.
func (r *Reader) Close() { r.file.Close() }

// SeekRow sets the position of the next row. It is fastest forwards.
func (r *Reader) SeekRow(position int64) (err error) {
	if r.err != nil || position < 0 || position > r.Rows() {
		return cmp.Or(r.err, fmt.Errorf("the file has no row %d", position))
	}
	defer r.guard(&err)
	r.seek(position)
	return nil
}

func (r *Reader) seek(position int64) {
	if position == r.Rows() || (position == r.position && position < r.groupEnd) {
		r.position = position
		return
	}
	if position < r.position || position >= r.groupEnd {
		r.openGroup(position)
	}
	for _, c := range r.cursors {
		c.skipRows(position - r.position)
	}
	r.position = position
}

// openGroup goes to the start of the row group that has a position.
func (r *Reader) openGroup(position int64) {
	const buffersBytes, bufferBytesMax = 16 << 20, 2 << 20
	groups := r.file.RowGroups
	for r.position = 0; r.position+groups[0].NumRows <= position; groups = groups[1:] {
		r.position += groups[0].NumRows
	}
	r.groupEnd = r.position + groups[0].NumRows
	for _, c := range r.cursors {
		chunk := &groups[0].Columns[c.column.leaf]
		need(chunk.FilePath == "" && chunk.MetaData.Type == c.column.Type.V)
		check(c.pages.Open(r.file, &chunk.MetaData, min(buffersBytes/len(r.cursors), bufferBytesMax)))
		c.left = 0
		c.starts = c.starts[:0]
	}
}

// Next returns a row, or io.EOF. Rows can share the bytes of their values.
func (r *Reader) Next() (_ []any, err error) {
	if r.err != nil || r.position == r.Rows() {
		return nil, cmp.Or(r.err, io.EOF)
	}
	defer r.guard(&err)
	if r.position == r.groupEnd {
		r.seek(r.position)
	}
	if r.row == nil || !r.options.ReusesRow {
		r.row = make([]any, len(r.root.children))
	}
	r.rowBytes = 0
	r.readFields(r.root, r.row)
	r.position++
	if r.position == r.groupEnd {
		for _, c := range r.cursors {
			need(c.left == 0)
		}
	}
	return r.row, nil
}

func (r *Reader) readFields(p *projection, values []any) []any {
	for i, child := range p.children {
		values[i] = r.read(child)
	}
	if p.isHollow {
		p.cursors[0].skip(p.repetition)
	}
	return values
}

// read assembles a value from its columns.
func (r *Reader) read(p *projection) any {
	const valueBytes = 64
	r.rowBytes += valueBytes
	if r.rowBytes > rowBytesMax {
		panic(errors.New("a row of the Parquet file needs more than 256 MiB of memory"))
	}
	if p.cursors == nil {
		return p.constant
	}
	first := p.cursors[0]
	switch {
	case first.definition < p.definition:
		p.skipNulls()
		return nil
	case p.kind < spec.Struct:
		v, size := first.read()
		r.rowBytes += size
		return v
	case p.kind == spec.Struct:
		return r.readFields(p, make([]any, len(p.children)))
	}
	hasMore := first.definition > p.definition
	if !hasMore {
		p.skipNulls()
	}
	if p.kind == spec.List {
		items := []any{}
		for ; hasMore; hasMore = first.repetition > p.repetition {
			items = append(items, r.read(p.children[0]))
		}
		return items
	}
	entries := connect.Map{}
	for ; hasMore; hasMore = first.repetition > p.repetition {
		entries = append(entries, connect.Entry{Key: r.read(p.children[0]), Value: r.read(p.children[1])})
	}
	return entries
}

func (p *projection) skipNulls() {
	for _, c := range p.cursors {
		need(c.definition < c.column.definition)
		c.advance()
	}
}
