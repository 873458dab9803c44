package delta

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/datafile"
	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/rows"
	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/spec"
	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/table"
)

// widenedBytesMax bounds the work that one record can cause.
const widenedBytesMax = 10 << 30

// ErrFixed is for a column that must keep its type.
var ErrFixed = errors.New("the column cannot be widened")

// WidenedProperty lists the IDs of the columns that have replaced others. Release 0.5.0 wrote
// "true", and replaced only numbers.
const WidenedProperty = "troupe.widened"

// ErrWidened makes a task start again.
var ErrWidened = errors.New("another task has widened a column, so the uncommitted rows are written again")

// Narrowed returns a schema with the earlier columns in the place of those that have replaced them
// with a wider type. It returns nil if there are none.
func Narrowed(m *spec.Metadata, earlier *spec.Schema) (narrowed *spec.Schema) {
	current := m.Schema()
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
		if old != nil && gone[old.ID] && f.ID > earlier.LastID() && (rows.IsWider(old.Type, f.Type) || isListed(m, f)) {
			*f = *old
			narrowed = clone
		}
	})
	return narrowed
}

func isListed(m *spec.Metadata, f *spec.Field) bool {
	return slices.Contains(strings.Split(m.Properties[WidenedProperty], ","), strconv.Itoa(f.ID))
}

// checkColumns fails if uncommitted files have a column that readers would no longer see.
func (w *Writer) checkColumns() error {
	if len(w.files.stored) > 0 && Narrowed(w.table.Metadata(), w.schema) != nil {
		return ErrWidened
	}
	return nil
}

// Widening copies a table's files to a schema in which wider columns replace some others. Rows
// keep their positions, so a copy stays valid while other tasks delete rows.
type Widening struct {
	Table    *table.Table
	From, To *spec.Schema
	// Builder makes the rows of To.
	Builder interface {
		Widen(from *spec.Schema, row []any) error
	}
	// IsForced also copies a large table, and the files of other writers.
	IsForced bool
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
	c = table.Change{Operation: "replace", SchemaID: &x.To.ID,
		Properties: map[string]string{WidenedProperty: x.replacements()}}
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

func (x *Widening) replacements() string {
	var ids []string
	known := map[int]bool{}
	x.From.Walk(func(f *spec.Field, _ string, _ []int) { known[f.ID] = true })
	x.To.Walk(func(f *spec.Field, _ string, _ []int) {
		if !known[f.ID] || isListed(x.Table.Metadata(), f) {
			ids = append(ids, strconv.Itoa(f.ID))
		}
	})
	return strings.Join(ids, ",")
}

// checkFiles refuses a table to which others add rows, since they could still commit the old
// column. A compaction cannot do that: its commit fails once its input files are gone.
func (x *Widening) checkFiles(live []spec.Entry) error {
	m := x.Table.Metadata()
	hasOtherAppends := slices.ContainsFunc(m.Snapshots, func(s *spec.Snapshot) bool {
		return s.Summary["operation"] == "append" && !x.Table.IsOwn(s.ManifestList)
	})
	isCompacted := func(e *spec.Entry) bool {
		s := m.Snapshot(e.SnapshotID)
		return e.SequenceNumber < e.FileSequenceNumber || (s != nil && s.Summary["operation"] == "replace")
	}
	var size int64
	for _, e := range live {
		switch {
		case e.File.Content == spec.EqualityDeletes, e.File.Format != spec.Parquet:
			return fmt.Errorf("%w, since the table has equality deletes or other files than Parquet: compact it",
				ErrFixed)
		case x.IsForced, x.Table.IsOwn(e.File.Path), e.File.Content != spec.Data:
		case hasOtherAppends || !isCompacted(&e):
			return fmt.Errorf("%w unasked, since the table has rows of another writer: stop that first", ErrFixed)
		}
		size += e.File.Bytes
	}
	if size > widenedBytesMax && !x.IsForced {
		return fmt.Errorf("%w unasked, since the table has over %d GiB", ErrFixed, widenedBytesMax>>30)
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
		if err := x.Builder.Widen(x.From, row); err != nil {
			return fmt.Errorf("%w, since an earlier row would not fit: %w", ErrFixed, err)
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
