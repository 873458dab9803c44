package cdc

import (
	"encoding/base64"
	"slices"
	"strconv"
	"strings"

	"github.com/troupe-broker/troupe/apps/connect/worker/convert"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// A unit is the value of a unitHeader: the name of a logical time, or scalePrefix and the scale
// of a decimal. That of an array ends in arraySuffix.
const scalePrefix, arraySuffix = "scale=", "[]"

// UTCParameter marks one of Debezium's timestamps as an instant. Without it they have no zone.
const UTCParameter = convert.UTCParameter

// unitOf returns "" for a type whose values need none.
func unitOf(s *connect.Schema) string {
	switch {
	case s == nil:
	case s.Name == connect.DecimalName:
		return scalePrefix + s.Parameters["scale"]
	case s.Type == connect.TypeArray && unitOf(s.Items) != "":
		return unitOf(s.Items) + arraySuffix
	case (s.Type == connect.TypeInt32 || s.Type == connect.TypeInt64) && isTimeName(s.Name):
		return s.Name
	}
	return ""
}

func isTimeName(name string) bool {
	return strings.HasPrefix(name, "io.debezium.time.") || name == connect.DateName || name == connect.TimeName || name == connect.TimestampName
}

// AddUnits adds the units of a captured record's key, and with ofValue those of its row. A column
// that has different ones in both gets none.
func AddUnits(r *connect.Record, ofValue bool) {
	if !IsCaptured(r.Headers) {
		return
	}
	r.Headers = slices.Clip(r.Headers)
	add := func(own, other connect.Data, addsShared bool) {
		if own.Schema == nil || own.Value == nil {
			return
		}
		for _, f := range own.Schema.Fields {
			unit := unitOf(f.Schema)
			if unit == "" {
				continue
			}
			if twin, isShared := other.Field(f.Name); !isShared || addsShared && unitOf(twin.Schema) == unit {
				r.Headers = append(r.Headers, connect.Header{Key: unitHeader + f.Name, Value: []byte(unit)})
			}
		}
	}
	row := Parse(r).Row
	add(r.Key, row, true)
	if ofValue {
		add(row, r.Key, false)
	}
}

// DropUnit removes that of a column.
func DropUnit(r *connect.Record, column string) { dropHeaders(r, unitHeader+column) }

// WithUnit gives a value without a schema that of a unit. Any other value stays as it is, as does
// one that does not fit the unit.
func WithUnit(d connect.Data, unit string) connect.Data {
	if d.Schema != nil || d.Value == nil || unit == "" {
		return d
	}
	unit, isArray := strings.CutSuffix(unit, arraySuffix)
	s := &connect.Schema{Type: connect.TypeInt64, Name: unit, Optional: true}
	scale, isDecimal := strings.CutPrefix(unit, scalePrefix)
	switch _, err := strconv.ParseInt(scale, 10, 16); {
	case isDecimal && err == nil:
		s = &connect.Schema{Type: connect.TypeBytes, Name: connect.DecimalName, Optional: true, Parameters: map[string]string{"scale": scale}}
	case !isTimeName(unit):
		return d
	case strings.HasSuffix(unit, ".Date"), strings.HasSuffix(unit, ".Time"):
		s.Type = connect.TypeInt32
	}
	if isArray {
		s = &connect.Schema{Type: connect.TypeArray, Items: s, Optional: true}
	}
	if value, fits := typedValue(s, d.Value); fits {
		return connect.Data{Schema: s, Value: value}
	}
	return d
}

// typedValue returns a value of JSON with the Go type that it has under the schema of a unit.
func typedValue(s *connect.Schema, value any) (_ any, fits bool) {
	const decimalBytesMax = 1 << 10
	switch v := value.(type) {
	case int64:
		if s.Type == connect.TypeInt32 {
			return int32(v), int64(int32(v)) == v
		}
		return v, s.Type == connect.TypeInt64
	case string:
		unscaled, err := base64.StdEncoding.DecodeString(v)
		return unscaled, s.Type == connect.TypeBytes && err == nil && len(unscaled) > 0 && len(unscaled) <= decimalBytesMax
	case []any:
		items := make([]any, len(v))
		fits = s.Type == connect.TypeArray
		for i := 0; fits && i < len(v); i++ {
			items[i], fits = typedValue(s.Items, v[i])
		}
		return items, fits
	}
	return nil, value == nil
}
