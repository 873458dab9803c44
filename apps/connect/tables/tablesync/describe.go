package tablesync

import (
	"fmt"
	"slices"
	"strconv"

	"github.com/troupe-broker/troupe/apps/connect/database/cdc"
	"github.com/troupe-broker/troupe/apps/connect/worker/convert"
	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// DescribeRow names the row of an event by its key.
func DescribeRow(r *connect.Record) string {
	key, err := convert.AppendReadableJSON(nil, keyWithTexts(r))
	if err != nil || r.Key.Value == nil {
		return fmt.Sprint("the row at offset ", r.Offset)
	}
	return "the row " + text.Clip(string(key), 150)
}

// keyWithTexts returns the key of an event, with the source's text for each field without a value.
func keyWithTexts(r *connect.Record) connect.Data {
	key, isStruct := r.Key.Value.(*connect.Struct)
	if !isStruct || !slices.ContainsFunc(key.Values, func(value any) bool { return value == nil }) {
		return r.Key
	}
	schema := *key.Schema
	schema.Fields = slices.Clone(schema.Fields)
	values, event := slices.Clone(key.Values), cdc.Parse(r)
	event.EachExact(cdc.After, func(name string, exact []byte) {
		i := slices.IndexFunc(schema.Fields, func(f connect.Field) bool { return f.Name == name })
		if i < 0 || values[i] != nil {
			return
		}
		n, err := strconv.ParseInt(string(exact), 10, 64)
		if err == nil && schema.Fields[i].Schema.Type <= connect.TypeInt64 {
			schema.Fields[i].Schema = &connect.Schema{Type: connect.TypeInt64}
			values[i] = n
			return
		}
		schema.Fields[i].Schema = connect.String("").Schema
		values[i] = string(exact)
	})
	return connect.Data{Schema: &schema, Value: &connect.Struct{Schema: &schema, Values: values}}
}
