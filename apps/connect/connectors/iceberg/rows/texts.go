package rows

import (
	"cmp"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/spec"
	"github.com/troupe-broker/troupe/apps/connect/database/cdc"
	"github.com/troupe-broker/troupe/apps/connect/worker/convert"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// toText returns JSON for a nested value, ISO 8601 for a time, and Base64 for bytes.
func toText(d connect.Data) (string, error) {
	var lost error
	text, err := physicalText(connect.Data{Value: toPlain(d, &lost)})
	return text, cmp.Or(err, lost)
}

// physicalText leaves times as their numbers.
func physicalText(d connect.Data) (string, error) {
	if unscaled, scale, ok := convert.Decimal(d); ok {
		return convert.DecimalText(unscaled, scale), nil
	}
	switch v := d.Value.(type) {
	case string:
		return v, nil
	case []byte:
		return base64.StdEncoding.EncodeToString(v), nil
	}
	encoded, err := convert.AppendJSON(nil, d)
	return strings.Trim(string(encoded), `"`), err
}

// toPlain returns a value that can be understood without its schema. It sets lost after a loss.
func toPlain(d connect.Data, lost *error) any {
	if unscaled, scale, ok := convert.Decimal(d); ok {
		return connect.Number(convert.DecimalText(unscaled, scale))
	}
	if n, ok := convert.Int64(d.Value); ok && new(Rules).timeKind(d.Schema) != spec.Unknown {
		return timeText(n, d.Schema)
	}
	switch v := d.Value.(type) {
	case string:
		escaped := convert.EscapeHalfPairs(v)
		if escaped != v {
			*lost = errSurrogate
		}
		return escaped
	case []any:
		items := make([]any, len(v))
		for i := range v {
			items[i] = toPlain(connect.Data{Schema: convert.Items(d.Schema), Value: v[i]}, lost)
		}
		return items
	case connect.Map, *connect.Struct:
		entries := connect.Map{}
		for name, field := range convert.Fields(d) {
			key := toPlain(keyAt(d, len(entries), name), lost)
			entries = append(entries, connect.Entry{Key: key, Value: toPlain(field, lost)})
		}
		return entries
	}
	return d.Value
}

// keyAt returns the key of a map's entry, or the name of a struct's field.
func keyAt(object connect.Data, position int, name string) connect.Data {
	entries, isMap := object.Value.(connect.Map)
	switch {
	case !isMap:
		return connect.Data{Value: name}
	case object.Schema == nil:
		return connect.Data{Value: entries[position].Key}
	}
	return connect.Data{Schema: object.Schema.Keys, Value: entries[position].Key}
}

// timeText writes the number of a logical time. A time of day may be negative or exceed a day.
func timeText(n int64, s *connect.Schema) string {
	micros, err := numberMicros(n, s, 1000)
	at := time.UnixMicro(micros).UTC()
	switch {
	case err == errInfinity && micros < 0:
		return "-infinity"
	case err == errInfinity:
		return "infinity"
	case err == errNanos:
		at = time.Unix(0, n).UTC()
	case err != nil && new(Rules).timeKind(s) == spec.Date:
		at = time.Unix(n*(microsPerDay/1e6), 0).UTC()
	case err != nil:
		return fmt.Sprint(n)
	}
	switch new(Rules).timeKind(s) {
	case spec.Date:
		return at.Format(time.DateOnly)
	case spec.Timestamp:
		return at.Format("2006-01-02T15:04:05.999999999")
	case spec.TimestampTZ:
		return at.Format(time.RFC3339Nano)
	}
	sign := ""
	if n < 0 {
		sign = "-"
		at = time.Unix(-at.Unix(), -int64(at.Nanosecond())).UTC()
	}
	return fmt.Sprintf("%s%02d:%s", sign, at.Unix()/3600, strings.TrimSuffix(at.Format("04:05.000000000"), "000"))
}

var storedTimes = [...]connect.Schema{
	spec.Date:      {Type: connect.TypeInt32, Name: connect.DateName},
	spec.Time:      {Type: connect.TypeInt64, Name: debeziumTime + "MicroTime"},
	spec.Timestamp: {Type: connect.TypeInt64, Name: debeziumTime + "MicroTimestamp"},
	spec.TimestampTZ: {Type: connect.TypeInt64, Name: debeziumTime + "MicroTimestamp",
		Parameters: map[string]string{cdc.UTCParameter: "true"}},
}

// storedData returns a column's value as a record would have it. A struct loses its null fields.
func storedData(t *spec.Type, value any) connect.Data {
	part := func(i int, value any) any { return toPlain(storedData(&t.Fields[i].Type, value), new(error)) }
	items, _ := value.([]any)
	bytes, _ := value.([]byte)
	entries := connect.Map{}
	switch kind := t.Kind; {
	case value == nil:
	case kind == spec.Boolean:
		return connect.Data{Schema: &connect.Schema{Type: connect.TypeBoolean}, Value: value}
	case isTime(kind):
		return connect.Data{Schema: &storedTimes[kind], Value: value}
	case kind == spec.Decimal && t.Scale != wideScale:
		return connect.Data{Schema: convert.DecimalSchema(t.Scale, true), Value: value}
	case kind == spec.Decimal:
		value = connect.Number(strings.TrimSuffix(strings.TrimRight(convert.DecimalText(bytes, t.Scale), "0"), "."))
	case kind == spec.Double:
		if number, err := json.Marshal(value); err == nil { // 10 stays 10, and NaN stays a float
			value = connect.Number(number)
		}
	case kind == spec.UUID:
		value = fmt.Sprintf("%x-%x-%x-%x-%x", bytes[:4], bytes[4:6], bytes[6:8], bytes[8:10], bytes[10:])
	case kind == spec.List:
		for i := range items {
			items[i] = part(0, items[i])
		}
	case kind == spec.Struct:
		for i, item := range items {
			if item != nil {
				entries = append(entries, connect.Entry{Key: FieldName(&t.Fields[i]), Value: part(i, item)})
			}
		}
		value = entries
	case kind == spec.Map:
		for _, e := range value.(connect.Map) {
			entries = append(entries, connect.Entry{Key: part(0, e.Key), Value: part(1, e.Value)})
		}
		value = entries
	}
	return connect.Data{Value: value}
}
