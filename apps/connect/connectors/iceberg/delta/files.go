package delta

import (
	"bytes"
	"context"
	"errors"
	"maps"
	"math"
	"slices"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/datafile"
	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/fileio"
	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/spec"
	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/table"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// files divides rows among the data files of their partitions.
type files struct {
	table       *table.Table
	options     Options
	layout      *datafile.Layout
	partitioner *spec.Partitioner
	specID      int
	targetBytes int64

	// open has a file for each partition with rows in memory.
	open        map[string]*file
	stored      []spec.DataFile
	firstStored time.Time
	// bytes is the memory of the open files, and of the descriptions of the stored ones.
	bytes int

	// partition and key are reused for each row.
	partition []any
	key       []byte
}

// file is a data file in memory.
type file struct {
	key string
	// entry has the path and the partition, and the rest once the file is stored.
	entry  *spec.Entry
	writer *datafile.Writer
	out    bytes.Buffer
	// number is that in the index of keys.
	number, rows uint32
	bytes        int
}

func (x *files) bind() error {
	const usualBytes = 512 << 20
	m, properties := x.table.Metadata(), x.table.Properties()
	var errs [3]error
	x.specID = m.DefaultSpecID
	x.layout, errs[0] = datafile.NewLayout(m.Schema(), properties)
	x.partitioner, errs[1] = spec.NewPartitioner(m.Spec(), m.Schema())
	x.targetBytes, errs[2] = spec.NumberProperty(properties, "write.target-file-size-bytes", usualBytes)
	return errors.Join(errs[:]...)
}

func (x *files) partitionOf(row []any) []any {
	x.partition = x.partitioner.Partition(x.partition[:0], row)
	return x.partition
}

// write returns the file whose last row this is.
func (x *files) write(ctx context.Context, row []any) (*file, error) {
	const fileBytes, rowsBetweenChecks = 1024, 256
	x.key = spec.AppendPartitionKey(x.key[:0], x.specID, x.partitionOf(row))
	f := x.open[string(x.key)]
	if f == nil {
		partition, _ := detach(x.partition)
		f = &file{key: string(x.key), entry: &spec.Entry{File: spec.DataFile{SpecID: x.specID,
			Partition: partition.([]any),
			Path:      x.table.NewDataPath(x.partitioner.Path(x.partition))}}}
		f.writer = x.layout.NewWriter(&f.out)
		x.open[f.key] = f
	}
	if err := f.writer.Write(row); err != nil {
		return nil, err
	}
	f.rows++
	buffered := f.writer.Buffered()
	if buffered > x.options.BufferBytes/4 {
		if err := f.writer.Flush(); err != nil {
			return nil, err
		}
		buffered = f.writer.Buffered()
	}
	x.bytes -= f.bytes
	f.bytes = fileBytes + buffered + f.out.Cap()
	x.bytes += f.bytes
	if f.rows%rowsBetweenChecks == 0 && (f.writer.Size() >= x.targetBytes || f.rows > math.MaxInt32) {
		return f, x.store(ctx, []*file{f})
	}
	return f, nil
}

func (x *files) storeAll(ctx context.Context) error {
	return x.store(ctx, slices.Collect(maps.Values(x.open)))
}

// store closes files and uploads them, a few at a time.
func (x *files) store(ctx context.Context, all []*file) error {
	const entryBytes, columnBytes = 800, 160
	if len(x.stored) == 0 {
		x.firstStored = time.Now()
	}
	for some := range slices.Chunk(all, uploadsMax) {
		contents := map[string][]byte{}
		for _, f := range some {
			described, err := f.writer.Close()
			if err != nil {
				return err
			}
			f.entry.File = located(described, f.entry.File.Path, &f.entry.File)
			contents[f.entry.File.Path] = f.out.Bytes()
			f.writer = nil
			f.out = bytes.Buffer{}
			delete(x.open, f.key)
			x.stored = append(x.stored, f.entry.File)
			x.bytes += entryBytes + columnBytes*len(described.Metrics.Sizes) - f.bytes
		}
		if err := x.options.Retry(ctx, func() error { return upload(ctx, x.table.IO(), contents) }); err != nil {
			return err
		}
	}
	return nil
}

// located gives a written file its path, and the partition of another.
func located(f spec.DataFile, path string, like *spec.DataFile) spec.DataFile {
	f.Path = path
	f.SpecID = like.SpecID
	f.Partition = like.Partition
	return f
}

const uploadsMax = 8

func upload(ctx context.Context, store fileio.IO, contents map[string][]byte) error {
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(uploadsMax)
	for path, data := range contents {
		group.Go(func() error { return store.Write(ctx, path, data) })
	}
	return group.Wait()
}

func (x *files) reset() {
	clear(x.open)
	x.stored = nil
	x.bytes = 0
}

// Shrink stores the largest open files until some writers need at most limit bytes. It returns the
// bytes that are left, which only a commit frees if they are more.
func Shrink(ctx context.Context, writers []*Writer, limit int) (left int, err error) {
	for {
		owners := map[*file]*Writer{}
		left = 0
		for _, w := range writers {
			left += w.Bytes()
			for _, f := range w.files.open {
				owners[f] = w
			}
		}
		if left <= limit || len(owners) == 0 {
			return left, nil
		}
		chosen := map[*Writer][]*file{}
		for _, f := range slices.SortedFunc(maps.Keys(owners), func(a, b *file) int { return b.bytes - a.bytes }) {
			if left > limit {
				chosen[owners[f]] = append(chosen[owners[f]], f)
				left -= f.bytes
			}
		}
		for w, some := range chosen {
			if err := w.files.store(ctx, some); err != nil {
				return 0, err
			}
		}
	}
}

// detach returns a copy of a value that keeps no fetched batch in memory, and its size.
func detach(value any) (_ any, size int) {
	const overhead = 40
	add := func(part any) any {
		part, n := detach(part)
		size += n
		return part
	}
	switch v := value.(type) {
	case string:
		return strings.Clone(v), overhead + len(v)
	case []byte:
		return bytes.Clone(v), overhead + len(v)
	case []any:
		items := make([]any, len(v))
		for i := range v {
			items[i] = add(v[i])
		}
		value = items
	case connect.Map:
		entries := make(connect.Map, len(v))
		for i, e := range v {
			entries[i] = connect.Entry{Key: add(e.Key), Value: add(e.Value)}
		}
		value = entries
	}
	return value, overhead + size
}
