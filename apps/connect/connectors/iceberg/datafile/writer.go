package datafile

import (
	"cmp"
	"encoding/binary"
	"io"
	"os"
	"slices"
	"unsafe"

	"github.com/parquet-go/parquet-go/encoding/thrift"
	"github.com/parquet-go/parquet-go/format"

	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/spec"
	"github.com/troupe-broker/troupe/sdk/connect"
)

const (
	magic = "PAR1"
	// groupRowsMax lets readers work in parallel also on rows that compress very well.
	groupRowsMax = 500_000
	// measureBytes is how much is added between two looks at the sizes of all columns.
	measureBytes = 32 << 10
)

// Writer writes one file. Its output gets nothing until a row group ends.
type Writer struct {
	layout  *Layout
	out     io.Writer
	columns []column
	groups  []format.RowGroup
	// totals has the statistics of the finished row groups, by column.
	totals []statistics
	// rows counts all rows, and groupRows those of the open row group.
	rows      int64
	groupRows int
	written   int64
	// memory and groupBytes are from the last call of measure. added counts the bytes since.
	memory, groupBytes, added int
	// footerMemory is that of groups.
	footerMemory int
	// err is the first failure of the output or of a codec.
	err error
}

// NewWriter starts a file. A writer that is not closed needs no cleanup.
func (l *Layout) NewWriter(out io.Writer) *Writer {
	w := &Writer{layout: l, out: out, columns: make([]column, len(l.leaves))}
	w.measure()
	return w
}

// Write adds a row, and keeps nothing of it. After a *RowError the writer is unchanged.
func (w *Writer) Write(row []any) error {
	l := w.layout
	if w.err != nil {
		return w.err
	}
	if err := l.Check(row); err != nil {
		return err
	}
	w.addFields(l.root, row, 0)
	w.rows++
	w.groupRows++
	endsPages := w.groupRows%l.pageRows == 0
	if endsPages || w.added >= min(measureBytes, l.pageBytes, l.groupBytes) {
		for i := range w.columns {
			if c := &w.columns[i]; endsPages || c.pageBytes() >= l.pageBytes {
				w.err = cmp.Or(w.err, c.endPage(l.leaves[i], &l.options))
			}
		}
		w.measure()
	}
	if w.groupBytes >= l.groupBytes || w.groupRows >= groupRowsMax {
		return w.Flush()
	}
	return w.err
}

func (w *Writer) addFields(n *node, values []any, repetition byte) {
	for i, child := range n.children {
		w.add(child, valueAt(values, i), repetition)
	}
}

// add splits a checked value into its columns.
func (w *Writer) add(n *node, v any, repetition byte) {
	switch {
	case v == nil:
		w.addNulls(n, repetition, n.definition-1)
	case n.Type.Kind < spec.Struct:
		c := &w.columns[n.first]
		before := len(c.values)
		c.addLevels(n, repetition, n.definition)
		c.addValue(n, v)
		w.added += len(c.values) - before + 2
	case n.Type.Kind == spec.Struct:
		w.addFields(n, v.([]any), repetition)
	default:
		items, _ := v.([]any)
		entries, _ := v.(connect.Map)
		if len(items)+len(entries) == 0 {
			w.addNulls(n, repetition, n.definition)
		}
		for _, item := range items {
			w.add(n.children[0], item, repetition)
			repetition = n.repetition + 1
		}
		for _, e := range entries {
			w.add(n.children[0], e.Key, repetition)
			w.add(n.children[1], e.Value, repetition)
			repetition = n.repetition + 1
		}
	}
}

func (w *Writer) addNulls(n *node, repetition, definition byte) {
	for i := n.first; i < n.end; i++ {
		w.columns[i].addLevels(w.layout.leaves[i], repetition, definition)
		w.columns[i].nulls++
		w.added += 2
	}
}

func (w *Writer) measure() {
	w.added = 0
	w.groupBytes = 0
	w.memory = int(unsafe.Sizeof(*w)) + w.footerMemory
	for i := range w.columns {
		stored, memory := w.columns[i].sizes()
		w.groupBytes += stored
		w.memory += memory
	}
	for i := range w.totals {
		w.memory += w.totals[i].memory()
	}
}

// Rows returns the number of rows, which is also the position of the next one.
func (w *Writer) Rows() int64 { return w.rows }

// Buffered estimates the writer's memory, without what its output holds.
func (w *Writer) Buffered() int { return w.memory + 2*w.added }

// Size estimates the size of the file if it were closed now.
func (w *Writer) Size() int64 { return w.written + int64(w.groupBytes+w.added) }

func (w *Writer) write(data []byte) {
	if w.err == nil {
		_, w.err = w.out.Write(data)
		w.written += int64(len(data))
	}
}

// Flush ends the row group, and frees its memory.
func (w *Writer) Flush() error {
	if w.totals == nil {
		w.totals = make([]statistics, len(w.columns))
		w.write([]byte(magic))
	}
	if w.groupRows == 0 || w.err != nil {
		return w.err
	}
	group := format.RowGroup{NumRows: int64(w.groupRows), FileOffset: w.written, Ordinal: int16(len(w.groups)),
		Columns: make([]format.ColumnChunk, len(w.columns))}
	for i, n := range w.layout.leaves {
		c, metadata := &w.columns[i], &group.Columns[i].MetaData
		w.err = cmp.Or(w.err, c.endChunk(n, &w.layout.options, w.written, metadata))
		for _, page := range c.chunk.pages {
			w.write(page)
		}
		w.totals[i].merge(n, &c.chunk.statistics)
		w.footerMemory += int(unsafe.Sizeof(group.Columns[i])) + c.chunk.memory()
		group.TotalByteSize += metadata.TotalUncompressedSize
		*c = column{}
	}
	group.TotalCompressedSize = w.written - group.FileOffset
	w.groups = append(w.groups, group)
	w.groupRows = 0
	w.measure()
	return w.err
}

// Close ends the file. The caller sets the Path, SpecID and Partition of the result.
func (w *Writer) Close() (spec.DataFile, error) {
	if err := w.Flush(); err != nil {
		return spec.DataFile{}, err
	}
	l := w.layout
	footer, err := thrift.Marshal(&thrift.CompactProtocol{}, &format.FileMetaData{
		Version: 1, Schema: l.elements, NumRows: w.rows, RowGroups: w.groups,
		KeyValueMetadata: []format.KeyValue{{Key: "iceberg.schema", Value: l.schemaJSON}},
		// Java trusts statistics only with this form.
		CreatedBy:    "troupe version 1.0.0 (build iceberg)",
		ColumnOrders: slices.Repeat([]format.ColumnOrder{{Value: &format.TypeDefinedOrder{}}}, len(l.leaves))})
	w.write(append(binary.LittleEndian.AppendUint32(footer, uint32(len(footer))), magic...))
	file := spec.DataFile{Format: spec.Parquet, Records: w.rows, Bytes: w.written}
	for _, g := range w.groups {
		file.SplitOffsets = append(file.SplitOffsets, g.FileOffset)
	}
	for i, n := range l.leaves {
		w.totals[i].addTo(&file.Metrics, n)
	}
	err = cmp.Or(err, w.err)
	*w = Writer{rows: w.rows, written: w.written, err: os.ErrClosed}
	return file, err
}
