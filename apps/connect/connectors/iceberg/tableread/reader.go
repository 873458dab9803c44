// Package tableread reads Iceberg tables for a comparison. It has no stable API.
package tableread

import (
	"context"
	"errors"
	"reflect"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/catalog"
	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/rows"
	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/spec"
	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/table"
	"github.com/troupe-broker/troupe/apps/connect/tables/tablediff/stored"
)

// Reader is a [stored.Reader] for the main branches of a catalog's tables.
type Reader struct{ Catalog catalog.Catalog }

// Close implements [stored.Reader].
func (r Reader) Close() {
	_ = r.Catalog.Close() // nothing was written
}

func (r Reader) open(ctx context.Context, name stored.Name) (*table.Table, error) {
	full := catalog.Name{Table: name.Table}
	if name.Schema != "" {
		full.Namespace = strings.Split(name.Schema, ".")
	}
	return table.Open(ctx, r.Catalog, full, table.Options{})
}

// Describe implements [stored.Reader].
func (r Reader) Describe(ctx context.Context, name stored.Name) (*stored.Table, error) {
	t, err := r.open(ctx, name)
	if errors.Is(err, catalog.ErrNotFound) {
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	return &stored.Table{Name: name, Columns: columnsOf(t)}, nil
}

func columnsOf(t *table.Table) (all []stored.Column) {
	for _, f := range t.Metadata().Schema().Fields {
		all = append(all, stored.Column{Name: rows.FieldName(&f), Type: typeOf(&f.Type), Declared: f.Type.String()})
	}
	return all
}

// Scan implements [stored.Reader]. It reads one snapshot.
func (r Reader) Scan(ctx context.Context, s stored.Scan) error {
	t, err := r.open(ctx, s.Table.Name)
	if err != nil {
		return err
	}
	if !reflect.DeepEqual(columnsOf(t), s.Table.Columns) {
		return stored.ErrMigrated
	}
	files, err := t.Files(ctx)
	if err != nil {
		return err
	}
	schema := &spec.Schema{}
	for _, i := range s.Columns {
		schema.Fields = append(schema.Fields, t.Metadata().Schema().Fields[i])
	}
	deletes, err := readEqualityDeletes(ctx, t, files, schema)
	if err != nil {
		return err
	}
	files = slices.DeleteFunc(slices.Clone(files), func(e spec.Entry) bool { return e.File.Content != spec.Data })
	cells, buffer := make([][]byte, len(s.Columns)), []byte{}
	return t.ReadLive(ctx, files, schema, func(file *spec.Entry, _ int64, row []any) error {
		for _, d := range deletes {
			if d.removes(file, row) {
				return nil
			}
		}
		buffer = buffer[:0]
		for i := range cells {
			cells[i] = nil
			if start := len(buffer); row[i] != nil {
				buffer = appendCell(buffer, &schema.Fields[i].Type, row[i])
				cells[i] = buffer[start:]
			}
		}
		return s.Visit(cells)
	})
}
