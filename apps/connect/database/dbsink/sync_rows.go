package dbsink

import (
	"context"
	"errors"
	"slices"
	"strconv"

	"github.com/troupe-broker/troupe/apps/connect/database/cdc"
	"github.com/troupe-broker/troupe/apps/connect/tables/tablesync"
	"github.com/troupe-broker/troupe/apps/connect/worker/convert"
	"github.com/troupe-broker/troupe/sdk/connect"
)

const errLacksColumn = tablesync.Mismatch("its copy lacks a column or the key")

// syncRows has the pending changes of a copy.
type syncRows struct {
	target  *syncTarget
	table   *Table
	stated  *tablesync.Shape
	shapes  map[Operation]*Shape
	pending batch
	// hasFallback reports whether a column gets another type after a misfit.
	hasFallback func(*tablesync.Column) bool
	// asBytes has the texts that are stored as bytes.
	asBytes map[string]bool
	// hasSourceType shows for each stated column whether it has the very type of the source's column.
	hasSourceType []bool
	// lacksKey is set while the table is yet to get its key.
	lacksKey bool
}

func newSyncRows(c *syncCopy, t *Table, stated *tablesync.Shape) *syncRows {
	s := c.target
	w := &syncRows{target: s, table: t, stated: stated, shapes: map[Operation]*Shape{},
		asBytes: map[string]bool{}, lacksKey: c.lacksKey(t)}
	w.hasFallback = func(column *tablesync.Column) bool {
		return c.fallsBackToBytes(column, stated) || s.textType(*column, stated) != s.columnType(column, stated)
	}
	present := s.sql.Layout(t).Types
	for _, column := range stated.Columns {
		isKept := c.stored.KeepsTypes && column.PassesAsText() && !column.AsText && column.Remark == ""
		isPresent := column.Stored != "" && present[column.Name] == column.Stored
		w.hasSourceType = append(w.hasSourceType, isKept && isPresent)
		if column.AsText && column.Stored != "" {
			w.asBytes[column.Name] = true
		}
	}
	return w
}

// Apply implements [tablesync.Table].
func (c *syncCopy) Apply(ctx context.Context, record *connect.Record) error {
	if err := c.prepareRows(ctx); err != nil {
		return err
	}
	r := &c.target.row
	if err := c.rows.readEvent(r, record); err != nil {
		return err
	}
	if err := c.prepareKey(ctx, r); err != nil {
		return err
	}
	return c.rows.addRow(r, new(*record), blockPlace{})
}

// prepareRows reads the definition for each commit, since a value must be judged by its column's
// present type.
func (c *syncCopy) prepareRows(ctx context.Context) error {
	if c.rows == nil || len(c.rows.pending.changes) == 0 {
		t, err := c.describeCurrent(ctx)
		if err != nil {
			return err
		}
		if c.rows == nil || !slices.EqualFunc(t.Definition, c.rows.table.Definition, slices.Equal) {
			c.rows = newSyncRows(c, t, c.stored.Shape)
		}
	}
	return nil
}

// Commit implements [tablesync.Table].
func (c *syncCopy) Commit(ctx context.Context, state tablesync.State, _ bool) (bool, error) {
	if c.rows == nil {
		return true, c.store(ctx, state, c.stored.Owned, nil)
	}
	changes := c.rows.pending.changes
	c.rows.pending = batch{}
	err := c.commitChanges(ctx, state, changes, max(len(changes), 1))
	if c.target.db.IsRefusal(err) && c.target.sql.Classify(err) != Outdated {
		err = c.rows.findRefused(ctx, changes)
		if err == nil { // they fail only out of their order
			err = c.commitChanges(ctx, state, changes, 1)
		}
	}
	return true, c.target.confine(err)
}

// commitChanges lets some changes at a time share statements.
func (c *syncCopy) commitChanges(ctx context.Context, state tablesync.State, changes []change, together int) error {
	return c.store(ctx, state, c.stored.Owned, func() error { return c.rows.applyChanges(ctx, changes, together) })
}

func (w *syncRows) applyChanges(ctx context.Context, changes []change, together int) error {
	for {
		var statements []Statement
		for rest := changes; len(rest) > 0; {
			count := countAlike(rest[:min(together, len(rest))])
			statements = append(statements, plan(rest[:count])...)
			rest = rest[count:]
		}
		if err := w.target.db.Apply(ctx, statements); !errors.Is(err, ErrConflict) {
			return err
		}
	}
}

func (w *syncRows) readEvent(r *Row, record *connect.Record) error {
	if err := w.target.options.readRow(r, record); err != nil {
		return tablesync.Refusal{Reason: err}
	}
	isWhole := (r.Op == OpInsert || r.Op == OpUpsert) && len(r.Fields) == len(w.stated.Columns)
	if !r.Change.IsEvent || r.Keys != len(w.stated.Key) || (!isWhole && r.Op != OpDelete) {
		return tablesync.Mismatch("an event lacks the columns that the source has stated")
	}
	w.adapt(r)
	return nil
}

// adapt leaves each field only the form that has its whole value.
func (w *syncRows) adapt(r *Row) {
	for i := range r.Fields {
		f := &r.Fields[i]
		if f.IsVerbatim {
			continue
		}
		if text, isText := f.Value.(string); isText && w.asBytes[f.Name] {
			f.Data = connect.Data{Schema: &connect.Schema{Type: connect.TypeBytes}, Value: []byte(text)}
			if f.Exact != nil {
				f.Value = f.Exact
			}
		}
		bytes, isBytes := f.Value.([]byte)
		switch name := LogicalName(f.Schema); {
		case isBytes && name == "":
			f.Exact = nil
		case f.Exact != nil:
			f.Value = nil
		case isBytes && name == cdc.BitsName && IsBitText(w.stated.Column(f.Name)):
			f.Exact = bitText(bytes, f.Schema)
			f.Value = nil
		case f.Schema != nil && f.Schema.Type == connect.TypeArray:
			f.Data = spellTimes(f.Data)
		}
	}
}

// spellTimes gives an array of dates or times their texts. A JSON column would get bare numbers.
func spellTimes(array connect.Data) connect.Data {
	items, _ := array.Value.([]any)
	name := LogicalName(array.Schema.Items)
	if len(items) == 0 || !slices.Contains([]string{"date", "time", "timestamp"}, LogicalType(name)) {
		return array
	}
	items = slices.Clone(items)
	for i, item := range items {
		if n, isNumber := convert.Int64(item); isNumber {
			items[i] = string(AppendTime(nil, name, n))
		}
	}
	texts := &connect.Schema{Type: connect.TypeString, Optional: true}
	return connect.Data{Schema: &connect.Schema{Type: connect.TypeArray, Optional: true, Items: texts}, Value: items}
}

// IsBitText reports whether a column has bits that are no number of up to 64 bits.
func IsBitText(c *tablesync.Column) bool {
	if c == nil || c.Schema.Name != cdc.BitsName {
		return false
	}
	length, _ := strconv.Atoi(c.Schema.Parameters["length"])
	return c.AsText || c.Type == "varbit" || length > 64
}

// bitText returns the digits of little-endian bits.
func bitText(bytes []byte, s *connect.Schema) []byte {
	length, _ := strconv.ParseUint(s.Parameters["length"], 10, 27) // PostgreSQL's limit is lower
	digits := make([]byte, length)
	for i := range digits {
		digits[i] = '0'
		if i/8 < len(bytes) {
			digits[i] += bytes[i/8] >> (i % 8) & 1
		}
	}
	slices.Reverse(digits)
	return digits
}

// addRow keeps the record, unless the row is from a block.
func (w *syncRows) addRow(r *Row, record *connect.Record, from blockPlace) (err error) {
	sh := w.shapes[r.Op]
	if sh == nil || !slices.EqualFunc(sh.Names, r.Fields, func(name string, f Field) bool { return name == f.Name }) {
		sh, err = w.table.Columns.NewShape(r)
		if err != nil || len(sh.Names) != len(r.Fields) {
			return errLacksColumn
		}
		w.shapes[r.Op] = sh
	}
	c, err := w.encode(sh, record, r)
	if err != nil {
		return w.blameColumn(record, r, err, func(change) error { return nil })
	}
	c.from = from
	w.pending.changes = append(w.pending.changes, c)
	return nil
}

func (w *syncRows) encode(sh *Shape, record *connect.Record, r *Row) (change, error) {
	const linesBytes = 64 << 10
	e := w.target.options.NewEncoding()
	e.IsEvent = true
	e.IsCaptured = true
	e.record = record
	if used := len(w.pending.lines); used >= linesBytes && cap(w.pending.lines)-used < linesBytes/16 {
		w.pending.lines = make([]byte, 0, 2*linesBytes) // the earlier lines need no copy
	}
	lines, keyBytes, err := sh.Writer.AppendLine(w.pending.lines, e, r)
	// A sync accepts no loss.
	if err == nil && slices.ContainsFunc(r.Fields, func(f Field) bool { return f.IsApproximate || f.loss != nil }) {
		err = ErrChanged
	}
	if err != nil {
		r.forgetLosses()
		return change{}, err
	}
	c := change{shape: sh, line: lines[len(w.pending.lines):], keyBytes: keyBytes, isUpdate: r.Change.Op == cdc.Update,
		record: record}
	w.pending.lines = lines
	return c, nil
}

// encodeAlone encodes a row with other fields than the events have.
func (w *syncRows) encodeAlone(record *connect.Record, r *Row) (change, error) {
	sh, err := w.table.Columns.NewShape(r)
	if err != nil {
		return change{}, err
	}
	return w.encode(sh, record, r)
}
