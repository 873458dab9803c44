package synced

import (
	"fmt"
	"slices"

	"github.com/troupe-broker/troupe/apps/connect/database/cdc"
	"github.com/troupe-broker/troupe/apps/connect/tables/tablesync"
	"github.com/troupe-broker/troupe/sdk/connect"
)

const errOtherFields = tablesync.Mismatch("its event does not have the table's columns")

// rowBuilder turns the events of one shape into rows.
type rowBuilder struct {
	columns    []*column
	places     map[string]int
	whole, key binding
	// row and exact are reused for each event. exact has the texts in the event's headers.
	row   []any
	exact []*string
}

// binding has the column of each field in the latest schema of rows, or of keys.
type binding struct {
	// size is the number of fields that the schema must have.
	size   int
	schema *connect.Schema
	places []int
}

func newRowBuilder(product tablesync.Product, shape *tablesync.Shape) *rowBuilder {
	n := len(shape.Columns)
	b := &rowBuilder{places: map[string]int{}, whole: binding{size: n}, key: binding{size: len(shape.Key)},
		row: make([]any, n), exact: make([]*string, n)}
	for i, c := range shape.Columns {
		b.columns = append(b.columns, newColumn(product, c, slices.Contains(shape.Key, c.Name)))
		b.places[c.Name] = i
	}
	return b
}

// buildRow returns a row that is valid until the next call. The row of a delete has only the key.
func (b *rowBuilder) buildRow(event *cdc.Change) (row []any, err error) {
	data, fields := event.After, &b.whole
	switch hasKey := b.key.size > 0; {
	case event.Op == cdc.Read, event.Op == cdc.Create, event.Op == cdc.Update && hasKey:
	case event.Op == cdc.Delete && hasKey:
		data = event.Key
		fields = &b.key
	default:
		return nil, tablesync.Mismatch(fmt.Sprintf("its copy cannot apply the operation %.20q", event.Op))
	}
	given, isStruct := data.Value.(*connect.Struct)
	if !isStruct || !b.bindFields(fields, given.Schema) {
		return nil, errOtherFields
	}
	clear(b.row)
	clear(b.exact)
	event.EachExact(cdc.After, func(name string, text []byte) {
		if place, has := b.places[name]; has {
			b.exact[place] = new(string(text))
		}
	})
	for i, place := range fields.places {
		c, value := b.columns[place], given.Values[i]
		if event.Op != cdc.Read && event.IsUnchanged(c.Name, value) {
			return nil, errOtherFields
		}
		b.row[place], err = c.convert(value, b.exact[place])
		if err != nil {
			return nil, err
		}
	}
	return b.row, nil
}

// bindFields reports whether a schema has the names and types of the columns.
func (b *rowBuilder) bindFields(to *binding, s *connect.Schema) bool {
	if s == to.schema {
		return true
	}
	places := make([]int, 0, to.size)
	for _, f := range s.Fields {
		place, has := b.places[f.Name]
		if !has || !isSameType(f.Schema, b.columns[place].Schema) {
			return false
		}
		places = append(places, place)
	}
	if len(places) != to.size {
		return false
	}
	*to = binding{to.size, s, places}
	return true
}

func isSameType(a, b *connect.Schema) bool {
	if a == nil || b == nil {
		return a == b
	}
	return a.Type == b.Type && a.Name == b.Name && a.Parameters["scale"] == b.Parameters["scale"] &&
		isSameType(a.Keys, b.Keys) && isSameType(a.Items, b.Items) &&
		slices.EqualFunc(a.Fields, b.Fields, func(a, b connect.Field) bool { return isSameType(a.Schema, b.Schema) })
}
