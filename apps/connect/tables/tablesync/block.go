package tablesync

import (
	"encoding/binary"
	"errors"
	"hash/crc32"
	"slices"
	"strconv"
	"time"

	"github.com/troupe-broker/troupe/apps/connect/database/cdc"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// A block is a record with several changes of one table, without envelopes and schemas. Its value
// begins with a checksum of the columns' names, the source's time in milliseconds, and a byte that
// is 1 for [Texts]. Each change is the letter of its operation and a cell for each column, or in a
// delete for each column of the key. A cell is a value that an exact text can follow.
//
// Each change takes one sequence number, and the block has the position of its last.

// BlockHeader has the number of changes in a block.
const BlockHeader = "__troupe.sync.block"

// A block takes further changes below blockBytes, and a larger change needs an event. So a block
// stays below the megabyte that brokers take by default.
const blockBytes, blockHeadBytes = 256 << 10, 13

// Packed is the value of a block, which passes no converter.
type Packed []byte

// IsBlock reports whether a record has the header of a block.
func IsBlock(r *connect.Record) bool { return header(r, BlockHeader) != nil }

// ErrBlock is the error for a block in a sink without table.sync.
var ErrBlock = errors.New("it is a block of rows, which only a sink with " + SettingName + " reads: give the source " +
	FormatSetting + "=" + Events)

// textTypes are the types of PostgreSQL whose texts mean the same in a copy with wide types.
var textTypes = []string{"bool", "int2", "int4", "int8", "float4", "float8", "numeric", "text", "bpchar", "uuid",
	"json", "jsonb", "date", "timestamp", "timestamptz"}

// PassesAsText reports whether the column's cells are PostgreSQL's texts in a block with [Texts].
func (c *Column) PassesAsText() bool { return slices.Contains(textTypes, c.Type) }

// Cell is a column's value in a block.
type Cell struct {
	Value any
	// Exact, unless it is nil, is the source's own text, which counts instead of Value.
	Exact []byte
}

func (s *Shape) checksum() (sum uint32) {
	for _, c := range s.Columns {
		sum = crc32.Update(sum, crc32.IEEETable, append([]byte(c.Name), 0))
	}
	return sum
}

// BlockWriter builds a block. A change is [BlockWriter.Begin], its cells and [BlockWriter.End].
type BlockWriter struct {
	bytes   []byte
	changes int64
	// start is the place of the latest change, and fits is cleared by a value that has another type.
	start int
	fits  bool
}

// NewBlockWriter takes the source's time of the first change.
func NewBlockWriter(shape *Shape, millis int64, hasTexts bool) *BlockWriter {
	head := binary.BigEndian.AppendUint32(make([]byte, 0, 256), shape.checksum())
	return &BlockWriter{bytes: append(binary.BigEndian.AppendUint64(head, uint64(millis)), bit(hasTexts))}
}

// IsFull reports whether the next change belongs in another block.
func (w *BlockWriter) IsFull() bool { return len(w.bytes) >= blockBytes }

// Changes counts the changes so far.
func (w *BlockWriter) Changes() int64 { return w.changes }

// Begin begins a change.
func (w *BlockWriter) Begin(op string) {
	w.start = len(w.bytes)
	w.fits = true
	// append would grow the slice in small steps.
	if w.start > cap(w.bytes)*3/4 && cap(w.bytes) < blockBytes {
		w.bytes = slices.Grow(w.bytes, min(7*w.start, blockBytes-w.start+4<<10))
	}
	w.bytes = append(w.bytes, op[0])
}

// AddValue adds a cell with a value, which can be null.
func (w *BlockWriter) AddValue(s *connect.Schema, value any) {
	if w.fits {
		w.bytes, w.fits = appendValue(w.bytes, s, value)
	}
}

// AddExact adds a cell with the source's text, and with null or an approximation as its value.
func (w *BlockWriter) AddExact(s *connect.Schema, value any, text string) {
	w.fits = w.fits && len(text) <= blockBytes
	flags := len(w.bytes)
	w.AddValue(s, value)
	if w.fits {
		w.bytes[flags] |= hasExact
		w.bytes = appendBytes(w.bytes, text)
	}
}

// End returns the bytes of the change. It takes the change back and returns 0 if it is not whole,
// or if it needs an event.
func (w *BlockWriter) End(isWhole bool) (bytes int) {
	bytes = len(w.bytes) - w.start
	if !isWhole || !w.fits || bytes > blockBytes {
		w.bytes = w.bytes[:w.start]
		return 0
	}
	w.changes++
	return bytes
}

// Seal gives a record the value and the header of the block.
func (w *BlockWriter) Seal(r *connect.Record) {
	r.Value = connect.Data{Value: Packed(w.bytes)}
	r.Headers = []connect.Header{{Key: BlockHeader, Value: strconv.AppendInt(nil, w.changes, 10)}}
}

// countChanges returns the sequence numbers that a record takes.
func countChanges(r *connect.Record) int64 {
	if _, isBlock := r.Value.Value.(Packed); !isBlock {
		return 1
	}
	// A wrong number shows when the changes are read.
	count, _ := strconv.ParseUint(string(header(r, BlockHeader)), 10, 31)
	return int64(count)
}

// time returns the source's time of the first change, or zero.
func (p Packed) time() time.Time {
	if len(p) < blockHeadBytes || binary.BigEndian.Uint64(p[4:]) == 0 {
		return time.Time{}
	}
	return time.UnixMilli(int64(binary.BigEndian.Uint64(p[4:])))
}

// Block is a block with the shape that its table had at its position. It never changes.
type Block struct {
	*Layout
	packed  Packed
	changes int64
	// origin has the topic and the offset.
	origin connect.Record
}

// Change is a change in a block.
type Change struct {
	Op string
	// Cells has an entry for each column. A delete has null outside the key.
	Cells []Cell
	// Place is for [Block.EventAt].
	Place int
}

func newBlock(l *Layout, r *connect.Record, packed Packed) (*Block, error) {
	if len(packed) > 2*blockBytes { // its changes would take far more memory than their bytes
		return nil, Mismatch("a block of rows is larger than any source writes")
	}
	if len(packed) < blockHeadBytes || binary.BigEndian.Uint32(packed) != l.checksum {
		return nil, Mismatch("a block of rows lacks the columns that the source has stated")
	}
	origin := connect.Record{Topic: r.Topic, From: r.From, Offset: r.Offset, Time: r.Time}
	return &Block{Layout: l, packed: packed, changes: countChanges(r), origin: origin}, nil
}

// Changes returns the number of changes that the block states, as far as it has room for them.
func (b *Block) Changes() int { return int(min(b.changes, int64(len(b.packed)/2))) }

// HasTexts reports whether common types come as PostgreSQL's texts, without values.
func (b *Block) HasTexts() bool { return b.packed[blockHeadBytes-1] != 0 }

// Each passes the changes to a function, which must not keep them. It can keep their values.
func (b *Block) Each(visit func(*Change) error) error {
	r, c := valueReader{rest: b.packed[blockHeadBytes:]}, Change{Cells: make([]Cell, len(b.Shape.Columns))}
	for range b.changes {
		if b.readChange(&r, &c); r.isDamaged {
			break
		}
		if err := visit(&c); err != nil {
			return err
		}
	}
	if r.isDamaged || len(r.rest) > 0 {
		return Mismatch("a block of rows is damaged")
	}
	return nil
}

func (b *Block) readChange(r *valueReader, c *Change) {
	c.Place = len(b.packed) - len(r.rest)
	columns := b.all
	switch r.unsigned() {
	case 'r':
		c.Op = cdc.Read
	case 'c':
		c.Op = cdc.Create
	case 'u':
		c.Op = cdc.Update
	case 'd':
		c.Op = cdc.Delete
		columns = b.Key
		clear(c.Cells)
	default:
		r.require(false)
	}
	for _, i := range columns {
		flags, cell := r.unsigned(), Cell{}
		r.require(flags <= hasValue|hasExact)
		if flags&hasValue != 0 {
			cell.Value = r.value(b.Shape.Columns[i].Schema)
		}
		if flags&hasExact != 0 {
			cell.Exact = r.bytes()
		}
		c.Cells[i] = cell
	}
}

// EventAt returns the event for a change that [Block.Each] has passed.
func (b *Block) EventAt(place int) *connect.Record {
	c := Change{Cells: make([]Cell, len(b.Shape.Columns))}
	b.readChange(&valueReader{rest: b.packed[place:]}, &c)
	return b.Event(&c)
}

// Event returns a change as an event.
func (b *Block) Event(c *Change) *connect.Record {
	r := b.origin
	row, marks := &connect.Struct{Schema: b.row, Values: make([]any, len(c.Cells))}, cdc.Marks(nil)
	for i, cell := range c.Cells {
		row.Values[i] = cell.Value
		if cell.Exact == nil {
			continue
		}
		marks.Exact(cdc.After, b.Shape.Columns[i].Name, string(cell.Exact))
		if c.Op == cdc.Delete {
			marks.Exact(cdc.Before, b.Shape.Columns[i].Name, string(cell.Exact))
		}
	}
	r.Headers = marks
	fields := []any{nil, row, b.source, c.Op}
	if c.Op == cdc.Delete {
		fields = []any{row, nil, b.source, c.Op}
	}
	r.Value = connect.Data{Schema: b.envelope, Value: &connect.Struct{Schema: b.envelope, Values: fields}}
	if len(b.Key) > 0 {
		key := &connect.Struct{Schema: b.key, Values: make([]any, len(b.Key))}
		for field, i := range b.Key {
			key.Values[field] = row.Values[i]
		}
		r.Key = connect.Data{Schema: b.key, Value: key}
	}
	return &r
}
