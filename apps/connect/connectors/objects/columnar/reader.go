package columnar

import (
	"cmp"
	"fmt"
	"io"
	"slices"

	"github.com/parquet-go/parquet-go"
	"github.com/parquet-go/parquet-go/format"

	"github.com/troupe-broker/troupe/sdk/connect"
)

// Reader reads the rows of a file as structs.
type Reader struct {
	// CheckCut, unless it is nil, gets each column in which a row loses the nanoseconds of an INT96.
	// Next returns its error.
	CheckCut func(column string) error

	in   *overlay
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
	// refusal is the first error of CheckCut.
	refusal error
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
	if err := checkFooter(in, size, columnsMax); err != nil {
		return nil, err
	}
	patched := &overlay{file: in}
	open := func(bufferBytes int) (*parquet.File, error) {
		return parquet.OpenFile(patched, size, parquet.SkipMagicBytes(true), parquet.SkipPageIndex(true), parquet.SkipBloomFilters(true),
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
	elements := slices.DeleteFunc(slices.Clone(f.Metadata().Schema), func(e format.SchemaElement) bool { return !e.Type.Valid })
	r = &Reader{in: patched, file: f, top: newSource(f.Root(), elements), row: make([]parquet.Row, 1), leaves: make([][]parquet.Value, columns)}
	r.top.schema.Optional = false
	return r, checkNames(f.Root())
}

// checkNames refuses two columns of one name in a group, which no converter could read back.
func checkNames(group *parquet.Column) error {
	seen := map[string]bool{}
	for _, column := range group.Columns() {
		if seen[column.Name()] {
			return fmt.Errorf("it has two columns named %q: rename one", column.Name())
		}
		seen[column.Name()] = true
		if err := checkNames(column); err != nil {
			return err
		}
	}
	return nil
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
		if err := checkPages(r.in, metadata, &r.file.Metadata().RowGroups[0]); err != nil {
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
	d = connect.Data{Schema: r.top.schema, Value: r.content(r.top)}
	return d, r.refusal
}
