package delta

import (
	"bytes"
	"context"
	"errors"
	"fmt"

	"github.com/troupe-broker/troupe/apps/connect/iceberg/datafile"
	"github.com/troupe-broker/troupe/apps/connect/iceberg/rows"
	"github.com/troupe-broker/troupe/apps/connect/iceberg/spec"
	"github.com/troupe-broker/troupe/apps/connect/iceberg/table"
)

// widenedBytesMax bounds the work that one record can cause.
const widenedBytesMax = 10 << 30

// ErrFixed is for a column that must keep its type.
var ErrFixed = errors.New("the column cannot be widened")

var errWidened = errors.New("another task has widened a column, so the uncommitted rows are written again")

// Narrowed returns a schema with the earlier columns in the place of those that have replaced them
// with a wider type. It returns nil if there are none.
func Narrowed(current, earlier *spec.Schema) (narrowed *spec.Schema) {
	if current.ID == earlier.ID {
		return nil
	}
	gone := map[int]bool{}
	byName := map[string]*spec.Field{}
	earlier.Walk(func(f *spec.Field, name string, _ []int) {
		gone[f.ID] = true
		byName[name] = f
	})
	clone := current.Clone()
	clone.Walk(func(f *spec.Field, _ string, _ []int) { delete(gone, f.ID) })
	clone.Walk(func(f *spec.Field, name string, _ []int) {
		old := byName[name]
		if old != nil && gone[old.ID] && f.ID > earlier.LastID() && rows.IsWider(old.Type, f.Type) {
			*f = *old
			narrowed = clone
		}
	})
	return narrowed
}

// checkColumns fails if uncommitted files have a column that readers would no longer see.
func (w *Writer) checkColumns() error {
	if len(w.files.stored) > 0 && Narrowed(w.table.Metadata().Schema(), w.schema) != nil {
		return errWidened
	}
	return nil
}

// Widening copies a table's files to a schema in which wider columns replace some numbers. Rows
// keep their positions, so a copy stays valid while other tasks delete rows.
type Widening struct {
	Table    *table.Table
	From, To *spec.Schema
	// copies has the written files by the paths of their originals.
	copies map[string]spec.DataFile
}

// Change returns the commit that replaces all files of the loaded snapshot. After a conflict it is
// called again, and copies only the new ones.
func (x *Widening) Change(ctx context.Context) (c table.Change, err error) {
	live, err := x.Table.Files(ctx)
	if err == nil {
		err = x.checkFiles(live)
	}
	if err != nil {
		return c, asConflict(err)
	}
	c = table.Change{Operation: "replace", SchemaID: &x.To.ID}
	var data []spec.Entry
	for _, e := range live {
		c.Removed = append(c.Removed, e.File.Path)
		if e.File.Content != spec.Data {
			continue
		}
		if err := x.copyFile(ctx, &e.File); err != nil {
			return c, asConflict(err)
		}
		data = append(data, e)
		c.Added = append(c.Added, x.copies[e.File.Path])
	}
	deletes, err := x.copyDeletes(ctx, data)
	c.Added = append(c.Added, deletes...)
	return c, asConflict(err)
}

// checkFiles refuses a table with other writers, which could still commit the old column.
func (x *Widening) checkFiles(live []spec.Entry) error {
	var size int64
	for _, e := range live {
		if !x.Table.IsOwn(e.File.Path) {
			return fmt.Errorf("%w, since the table has files of another writer", ErrFixed)
		}
		size += e.File.Bytes
	}
	if size > widenedBytesMax {
		return fmt.Errorf("%w, since the table has over %d GiB", ErrFixed, widenedBytesMax>>30)
	}
	return nil
}

func (x *Widening) copyFile(ctx context.Context, f *spec.DataFile) error {
	const rowGroupBytes = 16 << 20
	if _, isCopied := x.copies[f.Path]; isCopied {
		return nil
	}
	layout, err := datafile.NewLayout(x.To, x.Table.Properties())
	if err != nil {
		return err
	}
	var out bytes.Buffer
	w := layout.NewWriter(&out)
	err = x.Table.ReadAll(ctx, f, x.From, func(_ int64, row []any) (err error) {
		for i := range row {
			row[i], err = rows.Widen(&x.From.Fields[i], &x.To.Fields[i], row[i])
			if err != nil {
				return fmt.Errorf("%w, since an earlier row would not fit: %w", ErrFixed, err)
			}
		}
		if err := w.Write(row); err != nil || w.Buffered() < rowGroupBytes {
			return err
		}
		return w.Flush()
	})
	if err != nil {
		return err
	}
	written, err := w.Close()
	if err != nil {
		return err
	}
	written = located(written, x.Table.NewDataPath(""), f)
	if err := x.Table.IO().Write(ctx, written.Path, out.Bytes()); err != nil {
		return err
	}
	if x.copies == nil {
		x.copies = map[string]spec.DataFile{}
	}
	x.copies[f.Path] = written
	return nil
}

func (x *Widening) copyDeletes(ctx context.Context, data []spec.Entry) (written []spec.DataFile, err error) {
	deleted, err := x.Table.Deleted(ctx, data)
	for path, gone := range deleted {
		if len(gone) == 0 {
			continue
		}
		target := x.copies[path]
		var positions []int64
		for row := range target.Records {
			if gone.Has(row) {
				positions = append(positions, row)
			}
		}
		var out bytes.Buffer
		f, err := datafile.WriteDeletes(&out, x.Table.Properties(), map[string][]int64{target.Path: positions})
		if err != nil {
			return nil, err
		}
		f = located(f, x.Table.NewDataPath(""), &target)
		if err := x.Table.IO().Write(ctx, f.Path, out.Bytes()); err != nil {
			return nil, err
		}
		written = append(written, f)
	}
	return written, err
}
