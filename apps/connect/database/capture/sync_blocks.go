package capture

import (
	"slices"

	"github.com/troupe-broker/troupe/apps/connect/database/cdc"
	"github.com/troupe-broker/troupe/apps/connect/tables/tablesync"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// packing maps the rows of a [Table] to the columns of a shape.
type packing struct {
	table *Table
	shape *tablesync.Shape
	// row and key are nil if the table's fields are not the shape's columns.
	row, key []packedColumn
}

type packedColumn struct {
	*Column
	// place is the column's place in a row.
	place int
	// isText is set if its cells pass without being decoded.
	isText bool
}

func newPacking(t *Table, shape *tablesync.Shape, hasTexts bool) *packing {
	p := &packing{table: t, shape: shape}
	own, err := t.SyncShape(func(int) string { return "" })
	if err != nil || !slices.Equal(own.Key, shape.Key) ||
		!slices.EqualFunc(own.Columns, shape.Columns, func(a, b tablesync.Column) bool {
			a.Type = b.Type
			return a.Name == b.Name && a.Form() == b.Form()
		}) {
		return p
	}
	for field, i := range t.Fields {
		isText := hasTexts && t.Columns[i].hide == nil && shape.Columns[field].PassesAsText()
		p.row = append(p.row, packedColumn{t.Columns[i], i, isText})
	}
	for _, field := range shape.KeyPlaces() {
		p.key = append(p.key, p.row[field])
	}
	return p
}

// chooseFormat returns the format of this run.
func chooseFormat(task *connect.SourceTask, product tablesync.Product) string {
	switch format := task.Config.Text(tablesync.FormatSetting); {
	case format == "":
		return tablesync.Events
	case format == tablesync.Texts && product != tablesync.Postgres:
		return tablesync.Blocks
	default:
		return format
	}
}

// pack adds a change to its table's block, and reports whether it has done so. Otherwise the caller
// must add an event. That closes the block, since later changes must follow the event.
func (s *Sync) pack(t *Table, op string, row []Cell, source *connect.Struct) bool {
	if s == nil || s.format == tablesync.Events {
		return false
	}
	synced := s.tables[t.Topic]
	if !synced.TakesEvents() {
		return false
	}
	if p := synced.packing; p == nil || p.table != t || p.shape != synced.Shape {
		synced.packing = newPacking(t, synced.Shape, s.format == tablesync.Texts)
	}
	columns, w := synced.packing.row, synced.block
	if op == cdc.Delete {
		columns = synced.packing.key
	}
	synced.block = nil
	if columns == nil || row == nil {
		return false
	}
	if w == nil || w.IsFull() {
		millis, _ := source.Values[sourceMillis].(int64)
		w = tablesync.NewBlockWriter(synced.Shape, millis, s.format == tablesync.Texts)
	}
	w.Begin(op)
	bytes := w.End(addCells(w, columns, row))
	if bytes == 0 {
		return false
	}
	if w.Changes() == 1 {
		s.events.Records = append(s.events.Records, connect.Record{Topic: t.Topic, Value: connect.Data{Value: w}})
	}
	synced.block = w
	s.events.Bytes += bytes
	return true
}

// addCells is [Events.decode] for a block. It returns false for a row that needs an event.
func addCells(w *tablesync.BlockWriter, columns []packedColumn, row []Cell) bool {
	for _, c := range columns {
		cell := row[c.place]
		var value any
		isExact := true
		switch {
		case cell.Kind == TextCell && c.isText:
			w.AddExact(c.Field, nil, cell.Text)
			continue
		case cell.Kind == TextCell:
			value, isExact = c.Codec.Decode(cell.Text)
		case cell.Kind != NullCell:
			return false
		}
		switch v := value.(type) {
		case error:
			return false
		case Inexact:
			value = v.Value
			cell.Text = v.Text
		}
		switch {
		case c.hide != nil:
			w.AddValue(c.Field, c.hide(value))
		case !isExact || cdc.IsPlaceholder(value):
			w.AddExact(c.Field, value, cell.Text)
		default:
			w.AddValue(c.Field, value)
		}
	}
	return true
}
