package convert

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/troupe-broker/troupe/sdk/connect"
)

// applyMetadata applies the logical type, and the properties that Confluent's converter writes.
func (t *avroType) applyMetadata(described any) {
	s := t.schema
	switch logical := member[string](described, "logicalType"); {
	case logical == "decimal" && s.Type == connect.TypeBytes:
		s.Name = connect.DecimalName
		setParameter(s, "scale", strconv.FormatInt(member[int64](described, "scale"), 10))
		if precision := member[int64](described, "precision"); precision > 0 && precision != avroPrecision {
			setParameter(s, precisionParameter, strconv.FormatInt(precision, 10))
		}
	case logical != "":
		s.Name = cmp.Or(avroTemporal(logical, s.Type), s.Name)
	}
	if s.Type != connect.TypeStruct && strings.HasPrefix(s.Name, "org.apache.kafka.") {
		s.Version = 1
	}
	s.Name = cmp.Or(member[string](described, "connect.name"), s.Name)
	s.Version = cmp.Or(int(member[int64](described, "connect.version")), s.Version)
	s.Doc = cmp.Or(member[string](described, "connect.doc"), member[string](described, "doc"))
	if given := parametersOf(member[connect.Map](described, "connect.parameters")); given != nil {
		maps.Copy(given, s.Parameters)
		s.Parameters = given
	}
	narrow(s, member[string](described, "connect.type"))
	t.setDefault(member[any](described, "connect.default"))
}

// avroTemporal returns the name for a time. Those that Kafka Connect lacks have Debezium's.
func avroTemporal(logical string, t connect.Type) string {
	switch t.String() + " " + strings.TrimPrefix(logical, "local-") {
	case "int32 date":
		return connect.DateName
	case "int32 time-millis":
		return connect.TimeName
	case "int64 timestamp-millis":
		return connect.TimestampName
	case "int64 time-micros":
		return "io.debezium.time.MicroTime"
	case "int64 timestamp-micros":
		return "io.debezium.time.MicroTimestamp"
	case "int64 timestamp-nanos":
		return "io.debezium.time.NanoTimestamp"
	}
	return ""
}

// UTCParameter marks one of Debezium's timestamps as an instant.
const UTCParameter = "parquet.isAdjustedToUTC"

// markZone marks a timestamp as an instant or a local time. [avroTemporal] names both alike.
func markZone(s *connect.Schema, logical string) {
	switch s.Type.String() + " " + logical {
	case "int64 local-timestamp-millis":
		s.Name = "io.debezium.time.Timestamp"
	case "int64 timestamp-micros", "int64 timestamp-nanos":
		setParameter(s, UTCParameter, "true")
	}
}

// setDefault skips an invalid default, which a registry may hold, and that of a general union.
func (t *avroType) setDefault(given any) {
	if given == nil || t.kind == avroUnion {
		return
	}
	if value, err := valueBy(t.schema, withBytes(t.schema, given)); err == nil {
		t.schema.Default = value
	}
}

// withBytes returns the JSON of a default with bytes in place of their characters.
func withBytes(s *connect.Schema, given any) any {
	switch v := given.(type) {
	case string:
		if s.Type == connect.TypeBytes {
			raw := []byte{}
			for _, r := range v {
				raw = append(raw, byte(r))
			}
			return raw
		}
	case []any:
		items := s.Items
		if s.Type == connect.TypeMap {
			items = entrySchema(s)
		}
		v = slices.Clone(v)
		for i := 0; i < len(v) && items != nil; i++ {
			v[i] = withBytes(items, v[i])
		}
		return v
	case connect.Map:
		v = slices.Clone(v)
		for i, e := range v {
			if k := s.Index(e.Key.(string)); k >= 0 {
				v[i].Value = withBytes(s.Fields[k].Schema, e.Value)
			} else if s.Items != nil {
				v[i].Value = withBytes(s.Items, e.Value)
			}
		}
		return v
	}
	return given
}
