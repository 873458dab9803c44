package sink

import (
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/apps/connect/database/cdc"
	"github.com/troupe-broker/troupe/apps/connect/database/dbsink"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// columnType returns the type of a new column. It has no length or scale, so that later values fit
// too. No text of a record is part of it.
func columnType(f dbsink.Field, isKey, isEvent bool) string {
	if f.Schema == nil && f.Exact != nil {
		return "text"
	}
	if f.Schema == nil {
		return inferredType(f.Data, isKey, isEvent)
	}
	name := schemaType(f.Schema)
	if isKey && name == "json" {
		return "jsonb" // json has no equality
	}
	return name
}

func inferredType(d connect.Data, isKey, isEvent bool) string {
	switch d.Value.(type) {
	case bool:
		return "boolean"
	case int32:
		return "integer"
	case int64:
		if isKey {
			return "bigint"
		}
		return "numeric" // the next value may have a fraction
	case float64, connect.Number:
		return "numeric"
	case []byte:
		return "bytea"
	case []any, connect.Map:
		switch {
		case isEvent && dbsink.HasFields(d, "scale", "value"):
			return "numeric"
		case isEvent && dbsink.HasFields(d, "x", "y", "wkb", "srid"):
			return "point"
		}
		return "jsonb"
	}
	return "text"
}

func schemaType(s *connect.Schema) string {
	source := strings.ToLower(s.Parameters["__debezium.source.column.type"])
	if s.Type == connect.TypeString && slices.Contains(strings.Fields(
		"jsonb inet cidr macaddr macaddr8 int4range int8range numrange tsrange tstzrange daterange numeric"), source) {
		return source
	}
	if dbsink.LogicalType(s.Name) == "timestamp" && s.Parameters[cdc.UTCParameter] == "true" {
		return "timestamptz"
	}
	if name := dbsink.LogicalType(s.Name); name != "" {
		return name
	}
	switch s.Type {
	case connect.TypeInt8, connect.TypeInt16:
		return "smallint"
	case connect.TypeInt32:
		return "integer"
	case connect.TypeInt64:
		return "bigint"
	case connect.TypeFloat32:
		return "real"
	case connect.TypeFloat64:
		return "double precision"
	case connect.TypeBoolean:
		return "boolean"
	case connect.TypeString:
		return "text"
	case connect.TypeBytes:
		return "bytea"
	case connect.TypeArray:
		if s.Items != nil && (s.Items.Type < connect.TypeArray || dbsink.LogicalType(s.Items.Name) != "") {
			return schemaType(s.Items) + "[]"
		}
	}
	return "jsonb"
}
