package capture

import (
	"fmt"
	"slices"

	"github.com/troupe-broker/troupe/apps/connect/tables/tablesync"
)

// SyncShape returns the shape of a table's events. typeOf returns the [tablesync.Column.Type] for a
// place in Columns. An error is the cause for which the table cannot be synced.
func (t *Table) SyncShape(typeOf func(column int) string) (*tablesync.Shape, error) {
	shape := &tablesync.Shape{}
	for _, i := range t.Fields {
		c := t.Columns[i]
		column := tablesync.Column{Name: c.fieldName, Schema: tablesync.Essence(c.Field)}
		if c.hide == nil {
			column.Type = typeOf(i)
		}
		shape.Columns = append(shape.Columns, column)
	}
	for _, i := range t.Key {
		c := t.Columns[i]
		if c.hide != nil || !slices.Contains(t.Fields, i) {
			return nil, fmt.Errorf("the column %s of %s is masked or excluded, but belongs to the key", c.Name, t)
		}
		shape.Key = append(shape.Key, c.fieldName)
	}
	if t.leak != nil {
		return nil, fmt.Errorf("%w, or --exclude-columns", t.leak)
	}
	if shape.Columns == nil {
		return nil, fmt.Errorf("%s has no captured column", t)
	}
	return shape, nil
}

// Fill gives a new column of the table's shape the cell that it has in all existing rows, and
// returns the change for [Sync.Migrate].
func (t *Table) Fill(shape *tablesync.Shape, column int, cell Cell) Change {
	c := t.Columns[column]
	added := shape.Column(c.fieldName)
	if added == nil || (cell.Kind == NullCell && c.hide == nil) {
		return ColumnAdded.OfColumn(c.Name)
	}
	if c.hide == nil {
		if value, isExact := c.Codec.Decode(cell.Text); isExact {
			added.Fill = tablesync.EncodeFill(value)
		}
	}
	if added.Fill == nil {
		return ColumnFilled.OfColumn(c.Name)
	}
	return DefaultAdded.OfColumn(c.Name)
}

// compareShapes returns the changes that two shapes show by themselves.
func compareShapes(before, after *tablesync.Shape) (changes []Change) {
	if !slices.Equal(before.Key, after.Key) {
		changes = append(changes, Change{Kind: KeyChanged})
	}
	for _, c := range after.Columns {
		if old := before.Column(c.Name); old != nil && old.Form() != c.Form() {
			changes = append(changes, ValuesChanged.Because(c.Name+" has another type"))
		}
	}
	return changes
}
