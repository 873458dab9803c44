package tablesync

import (
	"slices"

	"github.com/troupe-broker/troupe/sdk/connect"
)

// Layout is what all blocks of one shape share.
type Layout struct {
	Shape *Shape
	// Key has the places of the key's columns, and all the places of all columns.
	Key, all []int
	checksum uint32
	// These make the events.
	row, key, envelope *connect.Schema
	source             *connect.Struct
}

// KeyPlaces returns the places in Columns of the key's columns.
func (s *Shape) KeyPlaces() (places []int) {
	for _, name := range s.Key {
		places = append(places, slices.IndexFunc(s.Columns, func(c Column) bool { return c.Name == name }))
	}
	return places
}

func newLayout(product Product, shape *Shape) *Layout {
	object := func(fields ...connect.Field) *connect.Schema {
		return &connect.Schema{Type: connect.TypeStruct, Optional: true, Fields: fields}
	}
	l := &Layout{Shape: shape, Key: shape.KeyPlaces(), checksum: shape.checksum(), row: object(), key: object()}
	for i, c := range shape.Columns {
		l.all = append(l.all, i)
		l.row.Fields = append(l.row.Fields, connect.Field{Name: c.Name, Schema: c.Schema})
	}
	for _, i := range l.Key {
		l.key.Fields = append(l.key.Fields, l.row.Fields[i])
	}
	text := connect.String("").Schema
	source := object(connect.Field{Name: "connector", Schema: text})
	l.source = &connect.Struct{Schema: source, Values: []any{string(product)}}
	l.envelope = object(connect.Field{Name: "before", Schema: l.row}, connect.Field{Name: "after", Schema: l.row},
		connect.Field{Name: "source", Schema: source}, connect.Field{Name: "op", Schema: text})
	return l
}
