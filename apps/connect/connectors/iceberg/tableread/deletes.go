package tableread

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/spec"
	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/table"
)

// equalityDeletes has the deletes that compare the same columns. Only other writers make them.
type equalityDeletes struct {
	schema spec.Schema
	// places has the place of each of those columns in a scanned row.
	places []int
	// files has the files that delete each key.
	files map[string][]*spec.Entry
}

// readEqualityDeletes appends the columns that the deletes need to the scanned schema.
func readEqualityDeletes(ctx context.Context, t *table.Table, files []spec.Entry,
	scanned *spec.Schema) (map[string]*equalityDeletes, error) {
	all := map[string]*equalityDeletes{}
	for i := range files {
		e := &files[i]
		if e.File.Content != spec.EqualityDeletes {
			continue
		}
		ids := fmt.Sprint(e.File.EqualityIDs)
		if all[ids] == nil {
			all[ids] = &equalityDeletes{files: map[string][]*spec.Entry{}}
			if err := all[ids].findColumns(e.File.EqualityIDs, t.Metadata().Schema(), scanned); err != nil {
				return nil, err
			}
		}
		d := all[ids]
		err := t.ReadAll(ctx, &e.File, &d.schema, func(_ int64, row []any) error {
			key := d.key(func(i int) any { return row[i] })
			d.files[key] = append(d.files[key], e)
			return nil
		})
		if err != nil {
			return nil, err
		}
	}
	return all, nil
}

func (d *equalityDeletes) findColumns(ids []int, whole, scanned *spec.Schema) error {
	for _, id := range ids {
		hasID := func(f spec.Field) bool { return f.ID == id }
		place := slices.IndexFunc(whole.Fields, hasID)
		if place < 0 {
			return errors.New("it has equality deletes on a dropped or nested column: rewrite its data files")
		}
		if !slices.ContainsFunc(scanned.Fields, hasID) {
			scanned.Fields = append(scanned.Fields, whole.Fields[place])
		}
		d.schema.Fields = append(d.schema.Fields, whole.Fields[place])
		d.places = append(d.places, slices.IndexFunc(scanned.Fields, hasID))
	}
	return nil
}

func (d *equalityDeletes) key(valueOf func(column int) any) string {
	var key []byte
	for i := range d.schema.Fields {
		key = append(appendJSON(key, &d.schema.Fields[i].Type, valueOf(i)), ',')
	}
	return string(key)
}

func (d *equalityDeletes) removes(data *spec.Entry, row []any) bool {
	key := d.key(func(i int) any { return row[d.places[i]] })
	return slices.ContainsFunc(d.files[key], func(e *spec.Entry) bool { return e.AppliesTo(data) })
}
