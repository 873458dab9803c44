// Package delta collects the changes of an Iceberg table until its next commit: new data files,
// and position deletes for the rows that they replace. It has no stable API.
package delta

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/catalog"
	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/keyindex"
	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/rows"
	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/spec"
	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/table"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// uncommittedMax is the age at which a file is no longer committed, since maintenance may soon take
// it for an orphan.
const uncommittedMax = 12 * time.Hour

// ErrFormat is for a table that has no delete files.
var ErrFormat = errors.New("upserts and deletes need the table property format-version=2")

// Options are the surroundings of a writer.
type Options struct {
	// Retry repeats an attempt after an outage or a catalog.ErrConflict.
	Retry       func(ctx context.Context, attempt func() error) error
	Directories connect.Directories
	// BufferBytes is the memory that a number of Tables share.
	BufferBytes, Tables int
}

// Writer has the uncommitted changes of a table. After an error of a change it must be closed.
type Writer struct {
	table   *table.Table
	options Options
	schema  *spec.Schema
	files   files
	// keys is nil while rows are appended.
	keys    *keys
	patches patches
	// deletes are the stored files for the doomed rows, as of the snapshot deletesFor.
	deletes    []spec.DataFile
	deletesFor int64
	// truncates is set if the commit removes all earlier files.
	truncates bool
}

// NewWriter returns one that needs [Writer.Bind].
func NewWriter(t *table.Table, o Options) *Writer {
	return &Writer{table: t, options: o, files: files{table: t, options: o, open: map[string]*file{}}}
}

// Bind takes the table's current schema and partitioning for further rows. No row may have come
// since [Writer.Seal].
func (w *Writer) Bind() error {
	if err := w.checkColumns(); err != nil {
		return err
	}
	w.schema = w.table.Metadata().Schema()
	if w.keys != nil {
		if err := w.keys.bind(w.schema); err != nil {
			return err
		}
	}
	return w.files.bind()
}

// UseKey indexes the table's rows by some columns. The writer must have no changes.
func (w *Writer) UseKey(ctx context.Context, ids []int) error {
	if w.table.Metadata().FormatVersion == 1 {
		return ErrFormat
	}
	w.keys = newKeys(w.table, ids, w.options)
	if err := w.Bind(); err != nil {
		return err
	}
	return w.options.Retry(ctx, func() error { return w.refresh(ctx) })
}

func (w *Writer) refresh(ctx context.Context) error {
	if err := w.table.Refresh(ctx); err != nil {
		return err
	}
	return w.follow(ctx)
}

// follow brings the index to the table's loaded snapshot.
func (w *Writer) follow(ctx context.Context) error {
	if w.keys == nil || w.truncates {
		return nil
	}
	return asConflict(w.keys.follow(ctx, w.patches.origins()))
}

// asConflict lets a missing file be tried again: another program may have just expired it.
func asConflict(err error) error {
	if errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("%w (%w)", err, catalog.ErrConflict)
	}
	return err
}

// KeyNames returns the key's columns, or nil without one.
func (w *Writer) KeyNames() (names []string) {
	for i := 0; w.keys != nil && i < len(w.keys.ids); i++ {
		names = append(names, w.schema.Name(w.keys.ids[i]))
	}
	return names
}

// KeyPaths returns the places of the key's columns in a row.
func (w *Writer) KeyPaths() [][]int { return w.keys.columns.paths }

// AppendKey appends the key of a row. It fails if a part is null.
func (w *Writer) AppendKey(dst []byte, row []any) ([]byte, error) {
	for i, path := range w.KeyPaths() {
		switch spec.ValueAt(row, path).(type) {
		case nil, rows.Unchanged:
			return dst, fmt.Errorf("the column %q of the key is null or missing", w.KeyNames()[i])
		}
	}
	return w.keys.columns.appendKey(dst, row), nil
}

// Check returns an error for a row that has no partition.
func (w *Writer) Check(row []any) error { return w.files.partitioner.Check(w.files.partitionOf(row)) }

// Append adds a row to a table without a key.
func (w *Writer) Append(ctx context.Context, row []any) error {
	_, err := w.files.write(ctx, row)
	return err
}

// Upsert replaces all rows of a key.
func (w *Writer) Upsert(ctx context.Context, key []byte, row []any) error {
	f, err := w.files.write(ctx, row)
	if err != nil {
		return err
	}
	if f.rows == 1 {
		f.number = w.keys.addFile(f.entry)
	}
	w.patches.remove(key)
	return w.keys.replace(key, keyindex.Place{File: f.number, Row: f.rows - 1})
}

// Delete deletes all rows of a key. With isMove, the next patch can still take values from it.
func (w *Writer) Delete(key []byte, isMove bool) error {
	if isMove {
		if err := w.patches.keepMoved(w.keys, key); err != nil {
			return err
		}
	}
	w.patches.remove(key)
	return w.keys.delete(key)
}

// Truncate deletes all rows so far.
func (w *Writer) Truncate() {
	w.truncates = true
	w.files.reset()
	w.patches = patches{}
	if w.keys != nil {
		w.keys.clear()
	}
}

// Bytes returns the memory of the changes.
func (w *Writer) Bytes() int {
	if w.keys == nil {
		return w.files.bytes
	}
	return w.files.bytes + w.keys.bytes() + w.patches.bytes
}

// Seal stores all rows in files.
func (w *Writer) Seal(ctx context.Context) error {
	if err := w.files.storeAll(ctx); err != nil || w.patches.isEmpty() {
		return err
	}
	err := w.options.Retry(ctx, func() error {
		if err := w.refresh(ctx); err != nil {
			return err
		}
		return asConflict(w.completePatches(ctx))
	})
	if err != nil {
		return err
	}
	return w.files.storeAll(ctx)
}

// Change returns the commit of a sealed writer on the table's loaded snapshot. After a conflict it
// is called again, since the replaced rows may be in other files by then.
func (w *Writer) Change(ctx context.Context) (c table.Change, err error) {
	if len(w.files.stored) > 0 && time.Since(w.files.firstStored) > uncommittedMax {
		return c, fmt.Errorf("files have waited over %v for their commit, and are written again", uncommittedMax)
	}
	if err := cmp.Or(w.checkColumns(), w.follow(ctx)); err != nil {
		return c, err
	}
	if w.truncates {
		live, err := w.table.Files(ctx)
		if err != nil {
			return c, asConflict(err)
		}
		for _, e := range live {
			c.Removed = append(c.Removed, e.File.Path)
		}
	}
	if w.keys != nil && (w.deletes == nil || w.deletesFor != w.keys.snapshot.ID) {
		w.deletes, err = w.keys.writeDeletes(ctx)
		w.deletesFor = w.keys.snapshot.ID
	}
	c.Added = slices.Concat(w.files.stored, w.deletes)
	switch {
	case len(w.deletes)+len(c.Removed) == 0:
		c.Operation = "append"
	case len(w.files.stored) == 0:
		c.Operation = "delete"
	default:
		c.Operation = "overwrite"
	}
	return c, asConflict(err)
}

// Committed begins the next commit.
func (w *Writer) Committed() {
	w.files.reset()
	w.truncates = false
	if w.keys != nil {
		w.keys.committed(w.deletes)
	}
	w.deletes = nil
}

// Close deletes no stored file, since a commit with it may still be applied.
func (w *Writer) Close() error {
	if w.keys == nil {
		return nil
	}
	return w.keys.index.Close()
}
