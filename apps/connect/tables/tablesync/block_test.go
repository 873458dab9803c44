package tablesync

import (
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"reflect"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/apps/connect/database/cdc"
	"github.com/troupe-broker/troupe/sdk/connect"
)

func randomSchema(random *rand.Rand, depth int) *connect.Schema {
	last := connect.TypeStruct
	if depth == 0 {
		last = connect.TypeBytes
	}
	s := &connect.Schema{Type: connect.TypeInt8 + connect.Type(random.IntN(int(last))), Optional: true}
	switch s.Type {
	case connect.TypeArray:
		s.Items = randomSchema(random, depth-1)
	case connect.TypeMap:
		s.Keys = randomSchema(random, 0)
		s.Items = randomSchema(random, depth-1)
	case connect.TypeStruct:
		for i := range random.IntN(3) {
			s.Fields = append(s.Fields, connect.Field{Name: fmt.Sprint("f", i), Schema: randomSchema(random, depth-1)})
		}
	}
	return s
}

func randomValue(random *rand.Rand, s *connect.Schema) any {
	n := []int64{0, -1, math.MinInt64, math.MaxInt64, 128, math.MinInt32, random.Int64()}[random.IntN(7)]
	text := []string{"", "a\tb\x00", "Grüße", strings.Repeat("x", 200)}[random.IntN(4)]
	if random.IntN(6) == 0 {
		return nil
	}
	switch s.Type {
	case connect.TypeArray:
		items := []any{}
		for range random.IntN(3) {
			items = append(items, randomValue(random, s.Items))
		}
		return items
	case connect.TypeMap:
		entries := connect.Map{}
		for range random.IntN(3) {
			key := randomValue(random, s.Keys)
			entries = append(entries, connect.Entry{Key: key, Value: randomValue(random, s.Items)})
		}
		return entries
	case connect.TypeStruct:
		fields := &connect.Struct{Schema: s, Values: []any{}}
		for _, f := range s.Fields {
			fields.Values = append(fields.Values, randomValue(random, f.Schema))
		}
		return fields
	}
	return []any{int8(n), int16(n), int32(n), n, float32(n) / 3, float64(n) / 3, n < 0, text, []byte(text)}[s.Type-1]
}

// randomBlock returns a block, and the changes that it must have.
func randomBlock(random *rand.Rand) (*Shape, *connect.Record, []Change) {
	shape := &Shape{}
	for i := range 1 + random.IntN(5) {
		shape.Columns = append(shape.Columns, Column{Name: fmt.Sprint("c", i), Schema: randomSchema(random, 2)})
	}
	key := random.IntN(len(shape.Columns))
	shape.Key = []string{shape.Columns[key].Name}
	w, record := NewBlockWriter(shape, 1234, false), &connect.Record{}
	var changes []Change
	for range 1 + random.IntN(6) {
		c := Change{Op: string("rcud"[random.IntN(4)]), Cells: make([]Cell, len(shape.Columns))}
		w.Begin(c.Op)
		for i, column := range shape.Columns {
			if c.Op == cdc.Delete && i != key {
				continue
			}
			c.Cells[i].Value = randomValue(random, column.Schema)
			if random.IntN(4) > 0 {
				w.AddValue(column.Schema, c.Cells[i].Value)
				continue
			}
			c.Cells[i].Exact = []byte("NaN"[:random.IntN(4)])
			w.AddExact(column.Schema, c.Cells[i].Value, string(c.Cells[i].Exact))
		}
		if isKept := random.IntN(5) > 0; w.End(isKept) > 0 {
			changes = append(changes, c)
		}
	}
	w.Seal(record)
	return shape, record, changes
}

func readBlock(shape *Shape, r *connect.Record) (changes []Change, err error) {
	b, err := newBlock(newLayout(Postgres, shape), r, r.Value.Value.(Packed))
	if err != nil {
		return nil, err
	}
	err = b.Each(func(c *Change) error {
		if event := b.Event(c); !cdc.Parse(event).IsEvent || cdc.Parse(b.EventAt(c.Place)).Op != c.Op {
			return fmt.Errorf("%+v is no event for %+v", event, c)
		}
		changes = append(changes, Change{Op: c.Op, Cells: append([]Cell(nil), c.Cells...)})
		return nil
	})
	return changes, err
}

func TestBlocksKeepTheirChanges(t *testing.T) {
	for seed := range uint64(2000) {
		shape, record, want := randomBlock(rand.New(rand.NewPCG(seed, 0)))
		got, err := readBlock(shape, record)
		if err != nil || !reflect.DeepEqual(got, want) || countChanges(record) != int64(len(want)) {
			t.Fatalf("seed %d: got %+v, %v; want %+v", seed, got, err, want)
		}
	}
}

func TestDamagedBlocksAskForAGeneration(t *testing.T) {
	for seed := range uint64(2000) {
		random := rand.New(rand.NewPCG(seed, 0))
		shape, record, _ := randomBlock(random)
		whole := record.Value.Value.(Packed)
		for _, damaged := range []Packed{whole[:random.IntN(len(whole))], append(whole[:len(whole):len(whole)], 'r')} {
			record.Value.Value = damaged
			_, err := readBlock(shape, record)
			if _, isMismatch := errors.AsType[Mismatch](err); !isMismatch {
				t.Fatalf("seed %d: %d of %d bytes give %v", seed, len(damaged), len(whole), err)
			}
		}
		whole[random.IntN(len(whole))] = byte(random.Uint32())
		record.Value.Value = whole
		_, err := readBlock(shape, record) // another byte can be another value
		if _, isMismatch := errors.AsType[Mismatch](err); err != nil && !isMismatch {
			t.Fatalf("seed %d: %v", seed, err)
		}
	}
}

func TestAHugeBlockIsNotRead(t *testing.T) {
	shape := &Shape{Columns: []Column{{Name: "a", Schema: connect.String("").Schema}}}
	w, record := NewBlockWriter(shape, 0, false), &connect.Record{}
	for range blockBytes {
		w.Begin(cdc.Read)
		w.AddValue(nil, nil)
		w.End(true)
	}
	w.Seal(record)
	if changes, err := readBlock(shape, record); err == nil || changes != nil {
		t.Errorf("got %d changes and %v", len(changes), err)
	}
}

func TestBlocksLeaveOddValuesToEvents(t *testing.T) {
	text := connect.String("").Schema
	w := NewBlockWriter(&Shape{Columns: []Column{{Name: "a", Schema: text}}}, 0, false)
	for _, value := range []any{"\xff", int32(1), strings.Repeat("x", blockBytes), []any{"a"}, errors.New("a")} {
		w.Begin(cdc.Read)
		w.AddValue(text, value)
		if w.End(true) != 0 || len(w.bytes) != blockHeadBytes {
			t.Errorf("the block has taken %.20v", value)
		}
	}
}

func TestRowsOfBlocksAreNamedByTheirTexts(t *testing.T) {
	number := &connect.Schema{Type: connect.TypeInt32, Optional: true}
	day := &connect.Schema{Type: connect.TypeInt32, Optional: true, Name: cdc.DateName}
	shape := &Shape{Columns: []Column{{Name: "id", Schema: number}, {Name: "day", Schema: day}},
		Key: []string{"id", "day"}}
	b := Block{Layout: newLayout(Postgres, shape)}
	event := b.Event(&Change{Op: cdc.Read, Cells: []Cell{{Exact: []byte("7")}, {Exact: []byte("2024-02-29")}}})
	if got, want := DescribeRow(event), `the row {"id":7,"day":"2024-02-29"}`; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
