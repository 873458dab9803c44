package capture

import (
	"encoding/binary"
	"fmt"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/apps/connect/database/cdc"
	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// Chunk holds consecutive rows of an incremental snapshot until the stream has reached the place at
// which they were read. It gets the changes that its query has not seen.
type Chunk struct {
	// Key has the columns that identify a row.
	Key []int
	// MayRepeatKeys is set if Key is not unique. A row is then identified by all of its fields, so
	// updates and deletes must have the whole old row.
	MayRepeatKeys bool
	// DecodesKeys compares the values of keys, for a stream whose cells have another form than those
	// of queries.
	DecodesKeys bool

	rows []heldRow
	// places has one more than the indexes in rows, by identity.
	places map[string]int
}

// heldRow has no cells if it is gone.
type heldRow struct {
	table *Table
	cells []Cell
	// twin is 0, or one more than the index of another row with the same identity.
	twin int
}

// ChunkSize returns incremental.snapshot.chunk.size, bounded. A chunk also ends at [BatchBytes].
func (o *Options) ChunkSize() int {
	return int(min(max(o.Int("incremental.snapshot.chunk.size"), 1), 4*BatchRecords))
}

// ChunkKey returns the columns by which an incremental snapshot reads a table. own is its primary
// key, or nil. That is preferred, since it is unique and has an index. Any other result can have
// nulls and equal values. An error is for [RejectSignal].
func ChunkKey(t *Table, own []int, surrogate string) ([]int, error) {
	at := slices.IndexFunc(t.Columns, func(c *Column) bool { return c.Name == surrogate })
	if at < 0 {
		at = slices.IndexFunc(t.Columns, func(c *Column) bool { return strings.EqualFold(c.Name, surrogate) })
	}
	switch {
	case surrogate != "" && at < 0:
		return nil, fmt.Errorf("%s has no column %q for surrogate-key", t, text.Clip(surrogate, 100))
	case own != nil:
		return own, nil
	case surrogate != "" && !slices.Contains(t.Key, at) && (t.Columns[at].hide != nil ||
		!slices.Contains(t.Fields, at)):
		return nil, fmt.Errorf("the surrogate-key of %s is masked or excluded, and the offset would show its values", t)
	case surrogate != "":
		return []int{at}, nil
	case t.Key != nil:
		return t.Key, nil
	}
	return nil, fmt.Errorf("%s has no primary key: ask for a blocking snapshot, or name a surrogate-key", t)
}

func (c *Chunk) keyOf(t *Table, row []Cell) string {
	if c.MayRepeatKeys {
		return c.encode(t, c.Key, row) + c.encode(t, t.Fields, row)
	}
	return c.encode(t, c.Key, row)
}

func (c *Chunk) encode(t *Table, columns []int, row []Cell) string {
	var key []byte
	for _, i := range columns {
		part := row[i].Text
		if c.DecodesKeys && row[i].Kind == TextCell {
			value, _ := t.Columns[i].Codec.Decode(part)
			part = fmt.Sprint(value)
		}
		key = append(binary.AppendUvarint(append(key, row[i].Kind), uint64(len(part))), part...)
	}
	return string(key)
}

// Hold appends a row of the query, and keeps its cells.
func (c *Chunk) Hold(t *Table, row []Cell) {
	if c.places == nil {
		c.places = map[string]int{}
	}
	c.rows = append(c.rows, heldRow{table: t, cells: row})
	c.link(len(c.rows) - 1)
}

// link adds a row to places.
func (c *Chunk) link(at int) {
	row := &c.rows[at]
	key := c.keyOf(row.table, row.cells)
	row.twin = c.places[key]
	c.places[key] = at + 1
}

// unlink takes a row with another's identity out of places. It returns its index, or -1.
func (c *Chunk) unlink(t *Table, row []Cell) int {
	if row == nil {
		return -1
	}
	key := c.keyOf(t, row)
	at := c.places[key] - 1
	if at >= 0 {
		c.places[key] = c.rows[at].twin
	}
	return at
}

// Len returns the number of rows that the query had.
func (c *Chunk) Len() int { return len(c.rows) }

// Apply brings the rows up to a change. Either row can be nil. The table must have the columns of
// the query's. An update keeps the long values that it leaves out.
func (c *Chunk) Apply(t *Table, before, after []Cell) {
	if before == nil && !c.MayRepeatKeys {
		before = after
	}
	if before == nil || after == nil || c.encode(t, c.Key, before) != c.encode(t, c.Key, after) {
		c.Remove(t, before)
		if !c.MayRepeatKeys {
			c.Remove(t, after)
		}
		return
	}
	at := c.unlink(t, before)
	if at < 0 {
		return
	}
	defer c.link(at)
	c.rows[at].table = t
	for i, value := range after {
		if value.Kind != UnchangedCell {
			c.rows[at].cells[i] = Cell{value.Kind, strings.Clone(value.Text)}
		}
	}
}

// Remove drops the rows with the identities of some others, which can be nil.
func (c *Chunk) Remove(t *Table, rows ...[]Cell) {
	for _, row := range rows {
		if at := c.unlink(t, row); at >= 0 {
			c.rows[at] = heldRow{}
		}
	}
}

// AddChunk appends an event for each row that is left, and returns their number.
func (e *Events) AddChunk(c *Chunk, source *connect.Struct) (added int64) {
	for _, row := range c.rows {
		if row.cells != nil {
			e.Add(row.table, cdc.Read, nil, row.cells, source)
			added++
		}
	}
	return added
}
