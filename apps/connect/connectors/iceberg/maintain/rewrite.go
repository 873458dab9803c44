package maintain

import (
	"bytes"
	"context"
	"errors"

	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/datafile"
	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/spec"
	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/table"
)

var errRowCount = errors.New("it does not have the number of rows that its manifest lists")

// fileError is the failure to read a file.
type fileError struct {
	path string
	err  error
}

func (e *fileError) Error() string { return e.path + ": " + e.err.Error() }

func (e *fileError) Unwrap() error { return e.err }

func readDeletes(ctx context.Context, t *table.Table, f *spec.DataFile, visit func(string, int64)) error {
	in, err := t.IO().Open(ctx, f.Path)
	count := int64(0)
	if err == nil {
		err = datafile.ReadDeletes(in, in.Size(), func(path string, position int64) {
			count++
			if count <= f.Records {
				visit(path, position)
			}
		})
	}
	if err == nil && count != f.Records {
		err = errRowCount
	}
	if err != nil {
		return &fileError{f.Path, err}
	}
	return nil
}

// rewriter writes the files of a job. It does not change its table, so several can run at once.
type rewriter struct {
	table       *table.Table
	layout      *datafile.Layout
	job         *job
	targetBytes int64
	// writer writes to out. It is nil between files.
	writer *datafile.Writer
	out    bytes.Buffer
}

func (r *rewriter) run(ctx context.Context) error {
	deleted, err := r.deletedRows(ctx)
	if err != nil {
		return err
	}
	r.out.Grow(int(min(sizeOf(r.job.data), r.targetBytes)) * 9 / 8)
	for _, e := range r.job.data {
		if err := r.copyRows(ctx, &e.File, deleted[e.File.Path]); err != nil {
			return err
		}
	}
	if err := r.endFile(ctx); err != nil {
		return err
	}
	return r.mergeDeletes(ctx)
}

// deletedRows returns a bitmap for each data file of the job.
func (r *rewriter) deletedRows(ctx context.Context) (map[string][]byte, error) {
	deleted, sources := map[string][]byte{}, map[*file]bool{}
	for _, data := range r.job.data {
		deleted[data.File.Path] = make([]byte, max(data.File.Records, 0)/8+1)
		for _, deletes := range data.related {
			sources[deletes] = true
		}
	}
	for e := range sources {
		target := e.File.Target()
		err := readDeletes(ctx, r.table, &e.File, func(path string, row int64) {
			if bitmap := deleted[path]; uint64(row)/8 < uint64(len(bitmap)) && (target == "" || target == path) {
				bitmap[row/8] |= 1 << (row % 8)
			}
		})
		if err != nil {
			return nil, err
		}
	}
	return deleted, nil
}

func (r *rewriter) copyRows(ctx context.Context, f *spec.DataFile, deleted []byte) error {
	m := r.table.Metadata()
	in, err := r.table.IO().Open(ctx, f.Path)
	if err != nil {
		return &fileError{f.Path, err}
	}
	rows, err := datafile.NewReader(in, in.Size(), m.Schema(),
		datafile.ReadOptions{Mapping: m.NameMapping(), Constants: m.Constants(f), ReusesRow: true})
	if err != nil {
		return &fileError{f.Path, err}
	}
	defer rows.Close()
	if rows.Rows() != f.Records {
		return &fileError{f.Path, errRowCount}
	}
	for i := range f.Records {
		if deleted[i/8]&(1<<(i%8)) != 0 {
			continue
		}
		if err := r.copyRow(rows, i); err != nil {
			return &fileError{f.Path, err}
		}
		if err := r.endFullFile(ctx); err != nil {
			return err
		}
	}
	return nil
}

func (r *rewriter) copyRow(rows *datafile.Reader, position int64) error {
	if err := rows.SeekRow(position); err != nil {
		return err
	}
	row, err := rows.Next()
	if err != nil {
		return err
	}
	if r.writer == nil {
		r.writer = r.layout.NewWriter(&r.out)
	}
	return r.writer.Write(row)
}

// endFullFile decides by the real size. An estimate could end small files, which would be merged
// again and again.
func (r *rewriter) endFullFile(ctx context.Context) error {
	if r.writer.Size() < r.targetBytes*9/8 {
		return ctx.Err()
	}
	if err := r.writer.Flush(); err != nil || r.writer.Size() < r.targetBytes*3/4 {
		return err
	}
	return r.endFile(ctx)
}

func (r *rewriter) endFile(ctx context.Context) error {
	if r.writer == nil {
		return nil
	}
	f, err := r.writer.Close()
	if err != nil {
		return err
	}
	r.writer = nil
	return r.store(ctx, f)
}

func (r *rewriter) mergeDeletes(ctx context.Context) error {
	positions := map[string][]int64{}
	for _, e := range r.job.deletes {
		isKept := map[string]bool{}
		for _, data := range e.related {
			isKept[data.File.Path] = true
		}
		err := readDeletes(ctx, r.table, &e.File, func(path string, row int64) {
			if isKept[path] {
				positions[path] = append(positions[path], row)
			}
		})
		if err != nil {
			return err
		}
	}
	if len(positions) == 0 {
		return nil
	}
	f, err := datafile.WriteDeletes(&r.out, r.table.Properties(), positions)
	if err != nil {
		return err
	}
	return r.store(ctx, f)
}

// store writes r.out into the job's partition, which can be one of an earlier spec.
func (r *rewriter) store(ctx context.Context, f spec.DataFile) error {
	m, input, directory := r.table.Metadata(), &r.job.removed()[0].File, ""
	// An earlier spec can have lost its column.
	if p, err := spec.NewPartitioner(m.SpecByID(input.SpecID), m.Schema()); err == nil {
		directory = p.Path(input.Partition)
	}
	f.Path = r.table.NewDataPath(directory)
	f.SpecID = input.SpecID
	f.Partition = input.Partition
	r.job.written = append(r.job.written, f)
	defer r.out.Reset()
	return r.table.IO().Write(ctx, f.Path, r.out.Bytes())
}
