package convert

import (
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/sdk/connect"
)

func (m *protoMessage) packStruct(fields []any) (_ any, err error) {
	values := make([]any, len(m.schema.Fields))
	for i, f := range m.fields {
		if f.isNulls {
			continue
		}
		value := fields[i]
		if f.nulls > 0 {
			value, err = withNulls(value, fields[f.nulls].([]any))
		}
		if err == nil {
			value, err = checked(f.schema, value, false)
		}
		switch {
		case err != nil:
			return nil, inField(f.Name, err)
		case f.branch < 0:
			values[f.slot] = value
		case value != nil:
			s := m.schema.Fields[f.slot].Schema
			union := &connect.Struct{Schema: s, Values: make([]any, len(s.Fields))}
			union.Values[f.branch] = value
			values[f.slot] = union
		}
	}
	return &connect.Struct{Schema: m.schema, Values: values}, nil
}

func (m *protoMessage) unpackStruct(value any) ([]any, error) {
	values, fields := value.(*connect.Struct).Values, make([]any, len(m.fields))
	for i, f := range m.fields {
		if f.isNulls {
			continue
		}
		value, err := checked(m.schema.Fields[f.slot].Schema, values[f.slot], false)
		if err == nil && f.branch >= 0 && value != nil {
			value, err = checked(f.schema, value.(*connect.Struct).Values[f.branch], false)
		}
		if err != nil {
			return nil, inField(f.Name, err)
		}
		fields[i] = value
		if f.nulls > 0 {
			fields[i], fields[f.nulls] = withoutNulls(value, f.item.Optional)
		}
	}
	return fields, nil
}

// withoutNulls splits an array or a map into what Protobuf can hold, and its nulls.
func withoutNulls(value any, hasOptionalItems bool) (rest any, nulls []any) {
	if value == nil {
		return nil, []any{int32(-1)}
	}
	items, _ := value.([]any)
	for i, item := range items {
		if item == nil && hasOptionalItems {
			nulls = append(nulls, int32(i))
		}
	}
	if nulls == nil {
		return value, nil
	}
	return slices.DeleteFunc(slices.Clone(items), func(item any) bool { return item == nil }), nulls
}

func withNulls(value any, nulls []any) (any, error) {
	if len(nulls) == 0 {
		return value, nil
	}
	if nulls[0] == int32(-1) {
		return nil, nil
	}
	rest, _ := value.([]any)
	items := make([]any, 0, len(rest)+len(nulls))
	for _, position := range nulls {
		count := int(position.(int32)) - len(items)
		if count < 0 || count > len(rest) {
			return nil, errMisfit
		}
		items = append(append(items, rest[:count]...), nil)
		rest = rest[count:]
	}
	return append(items, rest...), nil
}

const dayMillis = 24 * 60 * 60 * 1000

// asWellKnown makes a scalar of a message that stands for one, and reports whether it does. A
// schema can declare other fields under such a name.
func (m *protoMessage) asWellKnown(name string, params map[string]string, unwraps bool) bool {
	has := func(types ...connect.Type) bool {
		return slices.EqualFunc(m.fields, types, func(f *protoField, t connect.Type) bool { return f.schema.Type == t && !f.HasPresence })
	}
	const int32Type, int64Type = connect.TypeInt32, connect.TypeInt64
	switch {
	case name == decimalMessage && has(connect.TypeBytes, int64Type, int32Type):
		m.asDecimal(params)
	case name == dateMessage && has(int32Type, int32Type, int32Type):
		m.asTemporal(connect.DateName, int32Type, packDate, func(days int64) []any {
			year, month, day := time.UnixMilli(days * dayMillis).UTC().Date()
			return []any{int32(year), int32(month), int32(day)}
		})
	case name == timeMessage && has(int32Type, int32Type, int32Type, int32Type):
		m.asTemporal(connect.TimeName, int32Type, func(n []int64) (int64, bool) { return ((n[0]*60+n[1])*60+n[2])*1000 + n[3]/1e6, true },
			func(ms int64) []any {
				return []any{int32(ms / 3_600_000), int32(ms / 60_000 % 60), int32(ms / 1000 % 60), int32(ms % 1000 * 1e6)}
			})
	case name == timestampMessage && has(int64Type, int32Type):
		m.asTemporal(connect.TimestampName, int64Type, packTimestamp,
			func(ms int64) []any { return []any{time.UnixMilli(ms).Unix(), int32(time.UnixMilli(ms).Nanosecond())} })
	case unwraps && strings.HasPrefix(name, "google.protobuf.") && strings.HasSuffix(name, "Value") && len(m.fields) == 1 &&
		m.fields[0].absent != nil:
		m.asWrapper(params)
	default:
		return false
	}
	return true
}

// keepMicros makes a well-known time count microseconds.
func (m *protoMessage) keepMicros(name string) {
	switch name {
	case timeMessage:
		m.asTemporal("io.debezium.time.MicroTime", connect.TypeInt64,
			func(n []int64) (int64, bool) { return ((n[0]*60+n[1])*60+n[2])*1e6 + n[3]/1000, true },
			func(n int64) []any {
				return []any{int32(n / 3600e6), int32(n / 60e6 % 60), int32(n / 1e6 % 60), int32(n % 1e6 * 1000)}
			})
	case timestampMessage:
		m.asTemporal("io.debezium.time.MicroTimestamp", connect.TypeInt64, func(n []int64) (int64, bool) {
			micros := time.Unix(n[0], n[1]).UnixMicro()
			return micros, time.UnixMicro(micros).Unix() == n[0]
		}, func(n int64) []any { return []any{time.UnixMicro(n).Unix(), int32(time.UnixMicro(n).Nanosecond())} })
		setParameter(m.schema, UTCParameter, "true")
	}
}

// watchCuts notes each well-known time that is finer than a unit. Its last field has nanoseconds.
func (m *protoMessage) watchCuts(unit time.Duration, field string, found *recordLosses) {
	pack := m.pack
	m.pack = func(fields []any) (any, error) {
		if nanos, _ := Int64(fields[len(fields)-1]); nanos%int64(unit) != 0 {
			found.add(field, cutTime)
		}
		return pack(fields)
	}
}

func packDate(n []int64) (days int64, ok bool) {
	date := time.Date(int(n[0]), time.Month(n[1]), int(n[2]), 0, 0, 0, 0, time.UTC)
	return date.Unix() / (dayMillis / 1000), int64(date.Month()) == n[1] && int64(date.Day()) == n[2]
}

func packTimestamp(n []int64) (millis int64, ok bool) {
	millis = time.Unix(n[0], n[1]).UnixMilli()
	return millis, time.UnixMilli(millis).Unix() == n[0]
}

func (m *protoMessage) asTemporal(name string, t connect.Type, pack func([]int64) (int64, bool), unpack func(int64) []any) {
	m.schema = &connect.Schema{Type: t, Name: name, Version: 1}
	m.pack = func(fields []any) (any, error) {
		var parts [4]int64
		for i := range fields {
			parts[i], _ = Int64(fields[i])
		}
		n, isValid := pack(parts[:])
		value, fits := integer(t, n)
		if !isValid || !fits {
			return nil, errors.New("it is no valid " + strings.ToLower(simpleName(name)))
		}
		return value, nil
	}
	m.unpack = func(value any) ([]any, error) {
		n, _ := Int64(value)
		return unpack(n), nil
	}
}

func (m *protoMessage) asWrapper(params map[string]string) {
	narrow(m.fields[0].item, params[itemPrefix+"type"])
	m.fields[0].setAbsent()
	m.schema = new(*m.fields[0].schema)
	m.pack = func(fields []any) (any, error) { return fields[0], nil }
	m.unpack = func(value any) ([]any, error) { return []any{value}, nil }
}

// asDecimal gives a field that declares no scale a variable one.
func (m *protoMessage) asDecimal(params map[string]string) {
	m.schema = DecimalSchema(0, false)
	m.schema.Parameters["scale"] = params["scale"]
	if params["precision"] != "" {
		m.schema.Parameters[precisionParameter] = params["precision"]
	}
	scale, isFixed := DecimalScale(m.schema)
	if !isFixed {
		m.schema = &connect.Schema{Type: connect.TypeStruct, Name: VariableDecimalName, Version: 1, Fields: []connect.Field{
			{Name: "scale", Schema: m.fields[2].schema}, {Name: "value", Schema: m.fields[0].schema}}}
	}
	m.pack = func(fields []any) (any, error) {
		unscaled, own := fields[0].([]byte), int(fields[2].(int32))
		switch {
		case len(unscaled) > decimalBytesMax:
			return nil, errors.New("the decimal is too long")
		case !isFixed:
			return &connect.Struct{Schema: m.schema, Values: []any{fields[2], unscaled}}, nil
		case own == scale && len(unscaled) > 0:
			return unscaled, nil
		}
		return ParseDecimal(DecimalText(unscaled, own), scale)
	}
	m.unpack = func(value any) ([]any, error) {
		unscaled, own, ok := Decimal(connect.Data{Schema: m.schema, Value: value})
		if !ok {
			return nil, errors.New("it is no decimal of at most 64 KiB")
		}
		precision := len(strings.TrimPrefix(DecimalText(unscaled, 0), "-"))
		return []any{unscaled, int64(precision), int32(own)}, nil
	}
}
