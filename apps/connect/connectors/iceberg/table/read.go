package table

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/datafile"
	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/fileio"
	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/spec"
)

// Positions is a set of rows in a file.
type Positions map[int64]uint64

// Has reports whether a row is in the set.
func (p Positions) Has(row int64) bool { return p[row>>6]&(1<<(row&63)) != 0 }

func (p Positions) add(row int64) { p[row>>6] |= 1 << (row & 63) }

// Deleted returns the rows of some live data files that position deletes remove, by their paths.
func (t *Table) Deleted(ctx context.Context, files []spec.Entry) (map[string]Positions, error) {
	if len(files) == 0 {
		return nil, nil
	}
	live, err := t.Files(ctx)
	if err != nil {
		return nil, err
	}
	deleted, byPartition := map[string]Positions{}, map[string][]*spec.Entry{}
	for i := range files {
		key := files[i].File.PartitionKey()
		byPartition[key] = append(byPartition[key], &files[i])
		deleted[files[i].File.Path] = Positions{}
	}
	for _, e := range live {
		if e.File.Content != spec.PositionDeletes {
			continue
		}
		targets := map[string]int64{}
		for _, data := range byPartition[e.File.PartitionKey()] {
			if e.AppliesTo(data) {
				targets[data.File.Path] = data.File.Records
			}
		}
		if len(targets) == 0 {
			continue
		}
		err := t.withFile(ctx, &e.File, func(in *fileio.File) error {
			return datafile.ReadDeletes(in, in.Size(), func(path string, row int64) {
				if row >= 0 && row < targets[path] {
					deleted[path].add(row)
				}
			})
		})
		if err != nil {
			return nil, err
		}
	}
	return deleted, nil
}

// ReadLive visits the rows of live data files that no position delete removes. It does not apply
// equality deletes.
func (t *Table) ReadLive(ctx context.Context, files []spec.Entry, schema *spec.Schema,
	visit func(file *spec.Entry, position int64, row []any) error) error {
	deleted, err := t.Deleted(ctx, files)
	for i := 0; i < len(files) && err == nil; i++ {
		e := &files[i]
		gone := deleted[e.File.Path]
		err = t.ReadAll(ctx, &e.File, schema, func(position int64, row []any) error {
			if gone.Has(position) {
				return nil
			}
			return visit(e, position, row)
		})
	}
	return err
}

// ReadAll visits the rows of a data file, also the deleted ones.
func (t *Table) ReadAll(ctx context.Context, f *spec.DataFile, schema *spec.Schema,
	visit func(position int64, row []any) error) error {
	return t.withReader(ctx, f, schema, func(r *datafile.Reader) error {
		for position := int64(0); ; position++ {
			row, err := r.Next()
			switch {
			case errors.Is(err, io.EOF) && position == f.Records:
				return ctx.Err()
			case errors.Is(err, io.EOF), err == nil && position == f.Records:
				return fmt.Errorf("it does not have the %d rows that its manifest lists", f.Records)
			case err == nil:
				err = visit(position, row)
			}
			if err != nil {
				return err
			}
		}
	})
}

// ReadAt visits some rows of a data file, which need not be committed. It sorts the positions.
func (t *Table) ReadAt(ctx context.Context, f *spec.DataFile, schema *spec.Schema, positions []int64,
	visit func(position int64, row []any) error) error {
	slices.Sort(positions)
	return t.withReader(ctx, f, schema, func(r *datafile.Reader) error {
		for _, position := range positions {
			if err := r.SeekRow(position); err != nil {
				return err
			}
			row, err := r.Next()
			if err == nil {
				err = visit(position, row)
			}
			if err != nil {
				return err
			}
		}
		return nil
	})
}

func (t *Table) withReader(ctx context.Context, f *spec.DataFile, schema *spec.Schema,
	read func(*datafile.Reader) error) error {
	return t.withFile(ctx, f, func(in *fileio.File) error {
		o := datafile.ReadOptions{Mapping: t.Metadata().NameMapping(), Constants: t.Metadata().Constants(f)}
		r, err := datafile.NewReader(in, in.Size(), schema, o)
		if err != nil {
			return err
		}
		defer r.Close()
		return read(r)
	})
}

// withFile prefers the store's error to the reader's, which can hide that it is an outage.
func (t *Table) withFile(ctx context.Context, f *spec.DataFile, read func(*fileio.File) error) error {
	if f.Format != spec.Parquet {
		return fmt.Errorf("%s has the format %.20q, and only Parquet can be read: rewrite the table", f.Path, f.Format)
	}
	in, err := t.IO().Open(ctx, f.Path)
	if err != nil {
		return err
	}
	if err := read(in); err != nil {
		return fmt.Errorf("%s: %w", f.Path, cmp.Or(in.Err(), err))
	}
	return nil
}
