package sink

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/troupe-broker/troupe/apps/connect/database/cdc"
	"github.com/troupe-broker/troupe/apps/connect/database/dbsink"
	"github.com/troupe-broker/troupe/sdk/connect"
)

const (
	yearName = "io.debezium.time.Year"
	setName  = "io.debezium.data.EnumSet"
	// anyNumber is the type for numbers whose scale is unknown.
	anyNumber                       = "decimal(65,30)"
	precisionMax, scaleMax, bitsMax = 65, 30, 64
	sourceColumn                    = "__debezium.source.column."
)

// ownType returns the widest type for a value, so that later ones fit too. No text of a record is
// part of it.
func ownType(d connect.Data, isKey bool) string {
	if d.Schema != nil {
		return schemaType(d.Schema)
	}
	switch d.Value.(type) {
	case bool:
		return "tinyint(1)"
	case int32:
		return "int"
	case int64:
		if isKey {
			return "bigint"
		}
		return anyNumber // the next value may have a fraction
	case float64, connect.Number:
		return anyNumber
	case []byte:
		return "longblob"
	case []any, connect.Map:
		return "json"
	}
	return "longtext"
}

func parameter(s *connect.Schema, name string) int {
	n, _ := strconv.Atoi(s.Parameters[name])
	return max(n, 0)
}

func decimalType(s *connect.Schema, precision int) string {
	scale := min(parameter(s, "scale"), scaleMax)
	return fmt.Sprintf("decimal(%d,%d)", min(max(precision, scale), precisionMax), scale)
}

func schemaType(s *connect.Schema) string {
	switch logical := dbsink.LogicalType(s.Name); {
	case s.Name == connect.DecimalName:
		return decimalType(s, precisionMax)
	case logical == "numeric":
		return anyNumber
	case logical == "date", logical == "json", logical == "point":
		return logical
	case logical == "time":
		return "time(6)"
	case logical == "timestamp", logical == "timestamptz": // TIMESTAMP ends in 2038
		return "datetime(6)"
	case s.Name == yearName:
		return "year"
	case s.Name == cdc.BitsName && parameter(s, "length") > 0 && parameter(s, "length") <= bitsMax:
		return fmt.Sprintf("bit(%d)", parameter(s, "length"))
	case strings.HasPrefix(s.Name, "io.debezium.data.geometry."):
		return "geometry"
	}
	return physicalType(s.Type)
}

func physicalType(t connect.Type) string {
	return cmp.Or(map[connect.Type]string{
		connect.TypeInt8: "tinyint", connect.TypeInt16: "smallint", connect.TypeInt32: "int",
		connect.TypeInt64: "bigint", connect.TypeFloat32: "float", connect.TypeFloat64: "double",
		connect.TypeBoolean: "tinyint(1)", connect.TypeString: "longtext", connect.TypeBytes: "longblob",
	}[t], "json")
}

// connectType returns the type that Confluent's and Aiven's sinks choose. They know only the
// logical types of Kafka Connect.
func connectType(s *connect.Schema, isShort bool) string {
	switch {
	case s.Name == connect.TimeName:
		return "time(3)"
	case s.Name == connect.TimestampName:
		return "datetime(3)"
	case s.Name == connect.DecimalName, s.Name == connect.DateName, s.Type >= connect.TypeArray,
		dbsink.IsListedTimestamp(s):
		return schemaType(s)
	case s.Type == connect.TypeBoolean:
		return "tinyint"
	case s.Type == connect.TypeBytes:
		return "varbinary(1024)"
	case s.Type == connect.TypeString && isShort:
		return "varchar(256)"
	case s.Type == connect.TypeString:
		return "text"
	}
	return physicalType(s.Type)
}

// debeziumType returns the type that Debezium's sink chooses.
func debeziumType(s *connect.Schema, isKey bool) string {
	const precisionDefault, keyLength, varyingMax = 38, 255, 16383
	source, length := strings.ToLower(s.Parameters[sourceColumn+"type"]), parameter(s, sourceColumn+"length")
	own, scale := schemaType(s), parameter(s, sourceColumn+"scale")
	varying := map[string]string{"longtext": "varchar", "longblob": "varbinary"}[own]
	switch allowed := s.Parameters["allowed"]; {
	case s.Name == connect.DecimalName:
		precision := parameter(s, "connect.decimal.precision")
		if precision == 0 && parameter(s, "scale") >= precisionDefault { // a polled plain numeric
			return anyNumber
		}
		return decimalType(s, cmp.Or(precision, precisionDefault))
	case s.Name == cdc.EnumName && allowed != "":
		return "enum" + labelList(allowed)
	case s.Name == setName && allowed != "":
		return "set" + labelList(allowed)
	case s.Name == cdc.ZonedTimestampName:
		return fmt.Sprintf("timestamp(%d)", min(cmp.Or(scale, 6), 6))
	case s.Name == cdc.ZonedTimeName:
		return "datetime(6)"
	case (own == "time(6)" || own == "datetime(6)") && scale > 0 && scale < 6:
		return strings.Replace(own, "6", strconv.Itoa(scale), 1)
	case own == "int" && source == "mediumint":
		return source
	case varying != "" && isKey:
		return fmt.Sprintf("%s(%d)", varying, min(cmp.Or(length, keyLength), keyLength))
	case own == "longblob" && slices.Contains([]string{"tinyblob", "blob", "mediumblob"}, source):
		return source
	case own == "longtext" && source == "char" && length <= keyLength:
		return fmt.Sprintf("char(%d)", max(length, 1))
	case (own == "longblob" || source == "varchar") && varying != "" && length > 0 && length <= varyingMax:
		return fmt.Sprintf("%s(%d)", varying, length)
	}
	return own
}

// labelList quotes the labels of an enum's schema, in which a backslash protects a comma.
func labelList(allowed string) string {
	labels := strings.Split(strings.ReplaceAll(allowed, `\,`, "\x00"), ",")
	for i, label := range labels {
		labels[i] = literal(strings.ReplaceAll(label, "\x00", ","))
	}
	return "(" + strings.Join(labels, ",") + ")"
}
