package capture

import (
	"slices"

	"github.com/troupe-broker/troupe/apps/connect/database/cdc"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// shape has the schemas of an event. key is nil for a table without one.
type shape struct{ key, row, envelope *connect.Schema }

// variant returns the schemas in which each column is optional whose byte is not 0.
func (t *Table) variant(isNull []byte) *shape {
	const variantsMax = 16
	s := t.variants[string(isNull)]
	if s == nil {
		if t.variants == nil || len(t.variants) >= variantsMax {
			t.variants = map[string]*shape{}
		}
		s = t.newShape(isNull)
		t.variants[string(isNull)] = s
	}
	return s
}

func (t *Table) newShape(isNull []byte) *shape {
	structOf := func(suffix string, columns []int) *connect.Schema {
		s := &connect.Schema{Type: connect.TypeStruct, Name: t.schemaName + suffix}
		for _, i := range columns {
			field := t.Columns[i].Field
			if suffix == ".Key" {
				field = &t.Columns[i].Codec.Schema
			}
			if isNull[i] != 0 || (t.isAllOptional && suffix == ".Value") {
				field = new(*field)
				field.Optional = true
			}
			s.Fields = append(s.Fields, connect.Field{Name: t.Columns[i].fieldName, Schema: field})
		}
		return s
	}
	s := &shape{row: structOf(".Value", t.Fields)}
	s.row.Optional = true
	if t.Key != nil {
		s.key = structOf(".Key", t.Key)
	}
	s.envelope = &connect.Schema{Type: connect.TypeStruct, Name: t.schemaName + ".Envelope", Version: 2, Fields: []connect.Field{
		{Name: "before", Schema: s.row}, {Name: "after", Schema: s.row}, {Name: "source", Schema: t.Source},
		TransactionField(), Required("op", connect.TypeString),
		Optional("ts_ms", connect.TypeInt64), Optional("ts_us", connect.TypeInt64),
		Optional("ts_ns", connect.TypeInt64)}}
	return s
}

// apply gives an event these schemas. A key keeps its own if it can, since they choose its
// partition.
func (s *shape) apply(key, envelope *connect.Struct) {
	envelope.Schema = s.envelope
	for _, value := range envelope.Values[:2] {
		if row, has := value.(*connect.Struct); has {
			row.Schema = s.row
		}
	}
	if key != nil && slices.Contains(key.Values, nil) {
		key.Schema = s.key
	}
}

// SourceSchema describes the field "source": the fields of all databases, and then some of its own.
func SourceSchema(name string, own ...connect.Field) *connect.Schema {
	const text, number = connect.TypeString, connect.TypeInt64
	snapshot := &connect.Schema{Type: text, Optional: true, Name: cdc.EnumName, Version: 1, Default: "false",
		Parameters: map[string]string{"allowed": "true,first,first_in_data_collection,last_in_data_collection,last,false,incremental"}}
	return StructSchema(name, append([]connect.Field{
		Required("version", text), Required("connector", text), Required("name", text), Required("ts_ms", number),
		{Name: "snapshot", Schema: snapshot}, Required("db", text), Optional("sequence", text),
		Optional("ts_us", number), Optional("ts_ns", number)}, own...)...)
}

// Required returns a field that cannot be null.
func Required(name string, physical connect.Type) connect.Field {
	return connect.Field{Name: name, Schema: &connect.Schema{Type: physical}}
}

// Optional returns a field that can be null.
func Optional(name string, physical connect.Type) connect.Field {
	return connect.Field{Name: name, Schema: &connect.Schema{Type: physical, Optional: true}}
}

// TransactionField returns the field "transaction" of an event.
func TransactionField() connect.Field {
	block := StructSchema("event.block", Required("id", connect.TypeString), Required("total_order", connect.TypeInt64),
		Required("data_collection_order", connect.TypeInt64))
	block.Optional = true
	return connect.Field{Name: "transaction", Schema: block}
}

// StructSchema returns one of version 1.
func StructSchema(name string, fields ...connect.Field) *connect.Schema {
	return &connect.Schema{Type: connect.TypeStruct, Name: name, Version: 1, Fields: fields}
}

// StructData returns a struct with a value for each field.
func StructData(s *connect.Schema, values ...any) connect.Data {
	return connect.Data{Schema: s, Value: &connect.Struct{Schema: s, Values: values}}
}
