package capture

import (
	"cmp"
	"context"
	"fmt"
	"iter"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/apps/connect/connectors/mysql"
	"github.com/troupe-broker/troupe/apps/connect/connectors/mysql/values"
	core "github.com/troupe-broker/troupe/apps/connect/database/capture"
)

// keyRange reads a part of a table in the order of a key. Snapshots, incremental snapshots and
// syncs all read through it. They differ in the ranges that they choose, and in their transactions.
type keyRange struct {
	table *table
	// order has no columns for a table that is read as a whole, in its own order.
	order *order
	// after and upTo are nil for a range that is open at that end.
	after, upTo []string
	// filter is empty, or a user's condition.
	filter string
	// limit is 0, or the most rows to read.
	limit int
	// locking is empty, or a clause of [snapshots.beginChunk].
	locking string
	// ownQuery is empty, or a result of [selectFromQuery] that replaces the range.
	ownQuery string
}

func wholeTable(t *table) keyRange {
	return keyRange{table: t, order: &order{definition: t.definition}}
}

// isSelected reports whether events need a column. The user may lack the right to read the others.
func isSelected(t *core.Table, i int) bool {
	return slices.Contains(t.Fields, i) || slices.Contains(t.Key, i)
}

// open begins a query with a result for each column.
func (r keyRange) open(ctx context.Context, db *mysql.Conn) (*mysql.Rows, error) {
	if r.ownQuery != "" {
		return db.Stream(ctx, r.ownQuery)
	}
	query := r.selection(func(i int) bool { return isSelected(r.table.Table, i) })
	if r.order.key == nil { // new rows come last in the table's own order
		return db.Stream(ctx, query+" USE INDEX ()")
	}
	isSame := func(name string, k keyColumn) bool { return strings.EqualFold(name, k.Name) }
	// The server may prefer to sort all rows.
	if slices.EqualFunc(r.table.definition.PrimaryKey(), r.order.key, isSame) {
		query += " FORCE INDEX (PRIMARY)"
	}
	within, args := r.bounds()
	if r.filter != "" {
		within += " AND (" + r.filter + "\n)"
	}
	query += " WHERE " + within + " ORDER BY " + r.order.list("", ", ")
	if r.limit > 0 {
		query += fmt.Sprint(" LIMIT ", r.limit)
	}
	return db.Stream(ctx, query+r.locking, args...)
}

// selection returns SELECT and FROM. A column is null unless it is wanted or belongs to the order.
func (r keyRange) selection(isWanted func(column int) bool) string {
	results := slices.Repeat([]string{"NULL"}, len(r.table.Columns))
	for i := range results {
		if isWanted(i) || slices.Contains(r.order.columns, i) {
			results[i] = values.Select(&r.table.definition.Columns[i])
		}
	}
	return "SELECT " + strings.Join(results, ", ") + " FROM " + quoteTable(r.table.definition.Name)
}

// bounds returns the condition for the keys of the range.
func (r keyRange) bounds() (string, []any) {
	after, first := r.order.condition(">", r.after)
	upTo, second := r.order.condition("<=", r.upTo)
	return after + " AND " + upTo, append(first, second...)
}

// keyOf returns a row's place in the order.
func (r keyRange) keyOf(row []core.Cell) ([]string, error) {
	return values.Key(r.table.definition, nil, r.order.columns, row)
}

// findKey skips some keys of the range and returns the next, or nil. direction is "" or " DESC". It
// ignores the filter.
func (r keyRange) findKey(ctx context.Context, db *mysql.Conn, direction string, skipped int,
) (key []string, err error) {
	within, args := r.bounds()
	rows, err := db.Stream(ctx, fmt.Sprintf("%s WHERE %s ORDER BY %s LIMIT %d, 1",
		r.selection(func(int) bool { return false }), within, r.order.list(direction, ", "), skipped), args...)
	if err != nil {
		return nil, err
	}
	for row := make([]core.Cell, len(r.table.Columns)); rows.Next(); {
		for _, i := range r.order.columns {
			row[i].Text = string(rows.Cells[i])
		}
		key, err = r.keyOf(row)
	}
	return key, cmp.Or(rows.Err(), err)
}

// cellBytes is the size of a [core.Cell] without its text.
const cellBytes = 24

// page holds rows in memory, so that their transaction never waits for the broker.
type page struct {
	// cells has one row after another.
	cells       []core.Cell
	count, size int
	// last is the key of the last row, if the range can have further rows.
	last []string
}

func (p page) rows() iter.Seq[[]core.Cell] {
	return slices.Chunk(p.cells, max(len(p.cells)/max(p.count, 1), 1))
}

// readPage reads the first rows of the range. If it stops at bytesMax, that ends the session.
func (r keyRange) readPage(ctx context.Context, db *mysql.Conn, bytesMax int) (p page, err error) {
	rows, err := r.open(ctx, db)
	if err != nil {
		return p, err
	}
	defer rows.Close()
	var buffer core.Events
	width, isCut := len(r.table.Columns), false
	p.cells = make([]core.Cell, 0, min(r.limit*width, bytesMax/cellBytes))
	for ; rows.Next(); p.count++ {
		isCut = p.size >= bytesMax
		if isCut {
			break
		}
		p.cells = append(p.cells, make([]core.Cell, width)...)
		buffer.CopyRow(p.cells[p.count*width:], rows.Cells)
		p.size = buffer.Bytes + cellBytes*len(p.cells)
	}
	if rows.Err() == nil && (isCut || (r.limit > 0 && p.count == r.limit)) {
		p.last, err = r.keyOf(p.cells[len(p.cells)-width:])
	}
	return p, cmp.Or(rows.Err(), err)
}
