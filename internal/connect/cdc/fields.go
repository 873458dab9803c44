package cdc

import (
	"fmt"

	"github.com/troupe-broker/troupe/sdk/connect"
)

// UTCParameter marks one of Debezium's timestamps as an instant. Without it they have no zone.
const UTCParameter = "parquet.isAdjustedToUTC"

// IsObject reports whether a value is a struct or a map.
func IsObject(d connect.Data) bool {
	switch d.Value.(type) {
	case *connect.Struct, connect.Map:
		return true
	}
	return false
}

// EachField visits the fields of a struct, or the entries of a map.
func EachField(d connect.Data, visit func(name string, d connect.Data)) {
	switch v := d.Value.(type) {
	case *connect.Struct:
		for i, f := range v.Schema.Fields {
			visit(f.Name, connect.Data{Schema: f.Schema, Value: v.Values[i]})
		}
	case connect.Map:
		var items *connect.Schema
		if d.Schema != nil {
			items = d.Schema.Items
		}
		for _, e := range v {
			name, isText := e.Key.(string)
			if !isText {
				name = fmt.Sprint(e.Key)
			}
			visit(name, connect.Data{Schema: items, Value: e.Value})
		}
	}
}

func fieldNames(d connect.Data) (names []string) {
	EachField(d, func(name string, _ connect.Data) { names = append(names, name) })
	return names
}

// TextField returns a field that is a text, or "".
func TextField(d connect.Data, name string) string {
	f, _ := d.Field(name)
	text, _ := f.Value.(string)
	return text
}
