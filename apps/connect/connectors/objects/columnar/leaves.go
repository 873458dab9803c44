package columnar

import (
	"encoding/binary"
	"fmt"
	"math"
	"math/big"
	"strconv"
	"time"

	"github.com/parquet-go/parquet-go"
	"github.com/parquet-go/parquet-go/deprecated"
	"github.com/parquet-go/parquet-go/format"

	"github.com/troupe-broker/troupe/apps/connect/database/cdc"
	"github.com/troupe-broker/troupe/apps/connect/worker/convert"
	"github.com/troupe-broker/troupe/sdk/connect"
)

func logicalOf(t parquet.Type) format.LogicalTypeValue {
	if logical := t.LogicalType(); logical != nil {
		return logical.Value
	}
	return nil
}

// leafSource returns a new schema for the values of a column, and the function that reads one.
func leafSource(t parquet.Type, e *format.SchemaElement) (*connect.Schema, func(parquet.Value) any) {
	// The library's types do not show these two.
	if _, isHalf := e.LogicalType.Value.(*format.Float16Type); isHalf {
		return &connect.Schema{Type: connect.TypeFloat32}, float16Value
	}
	if e.ConvertedType.Valid && e.ConvertedType.V == deprecated.Interval {
		return &connect.Schema{Type: connect.TypeString}, intervalText
	}
	name := ""
	switch logical := logicalOf(t).(type) {
	case *format.StringType, *format.EnumType, *format.JsonType:
		return &connect.Schema{Type: connect.TypeString}, func(v parquet.Value) any { return string(v.ByteArray()) }
	case *format.UUIDType:
		return &connect.Schema{Type: connect.TypeString}, func(v parquet.Value) any {
			b := v.ByteArray()
			return fmt.Sprintf("%x-%x-%x-%x-%x", b[:4], b[4:6], b[6:8], b[8:10], b[10:])
		}
	case *format.DecimalType:
		return decimalSchema(logical.Scale, logical.Precision), unscaledValue
	case *format.IntType:
		if !logical.IsSigned && logical.BitWidth == 32 {
			return &connect.Schema{Type: connect.TypeInt64}, func(v parquet.Value) any { return int64(v.Uint32()) }
		}
		if !logical.IsSigned && logical.BitWidth == 64 {
			return decimalSchema(0, 20), func(v parquet.Value) any { return convert.DecimalBytes(new(big.Int).SetUint64(v.Uint64())) }
		}
	case *format.DateType:
		name = connect.DateName
	case *format.TimeType:
		name = timeName(logical.Unit, connect.TimeName, "Time")
	case *format.TimestampType:
		return timestampSchema(logical), func(v parquet.Value) any { return v.Int64() }
	}
	switch t.Kind() {
	case parquet.Boolean:
		return &connect.Schema{Type: connect.TypeBoolean}, func(v parquet.Value) any { return v.Boolean() }
	case parquet.Int32:
		return &connect.Schema{Type: connect.TypeInt32, Name: name}, func(v parquet.Value) any { return v.Int32() }
	case parquet.Int64:
		return &connect.Schema{Type: connect.TypeInt64, Name: name}, func(v parquet.Value) any { return v.Int64() }
	case parquet.Int96:
		return &connect.Schema{Type: connect.TypeInt64, Name: debeziumTime + "MicroTimestamp"}, int96Micros
	case parquet.Float:
		return &connect.Schema{Type: connect.TypeFloat32}, func(v parquet.Value) any { return v.Float() }
	case parquet.Double:
		return &connect.Schema{Type: connect.TypeFloat64}, func(v parquet.Value) any { return v.Double() }
	}
	return &connect.Schema{Type: connect.TypeBytes}, func(v parquet.Value) any { return append([]byte{}, v.ByteArray()...) }
}

func timestampSchema(t *format.TimestampType) *connect.Schema {
	s := &connect.Schema{Type: connect.TypeInt64, Name: timeName(t.Unit, debeziumTime+"Timestamp", "Timestamp")}
	switch {
	case t.IsAdjustedToUTC && t.Unit.Value.Duration() == time.Millisecond:
		s.Name = connect.TimestampName
	case t.IsAdjustedToUTC:
		s.Parameters = map[string]string{cdc.UTCParameter: "true"}
	}
	return s
}

func timeName(unit format.TimeUnit, millis, kind string) string {
	switch unit.Value.Duration() {
	case time.Microsecond:
		return debeziumTime + "Micro" + kind
	case time.Nanosecond:
		return debeziumTime + "Nano" + kind
	}
	return millis
}

func decimalSchema(scale, precision int32) *connect.Schema {
	return &connect.Schema{Type: connect.TypeBytes, Name: connect.DecimalName, Version: 1,
		Parameters: map[string]string{"scale": strconv.Itoa(int(scale)), "connect.decimal.precision": strconv.Itoa(int(precision))}}
}

func unscaledValue(v parquet.Value) any {
	switch v.Kind() {
	case parquet.Int32:
		return convert.DecimalBytes(big.NewInt(int64(v.Int32())))
	case parquet.Int64:
		return convert.DecimalBytes(big.NewInt(v.Int64()))
	}
	return convert.DecimalBytes(convert.DecimalInt(v.ByteArray()))
}

// int96Micros reads Spark's timestamp: the nanoseconds of a Julian day.
func int96Micros(v parquet.Value) any {
	const julian1970, microsPerDay = 2440588, 86_400_000_000
	return (int64(v.Int96()[2])-julian1970)*microsPerDay + int96Nanos(v)/1000
}

// int96Nanos returns the time of day.
func int96Nanos(v parquet.Value) int64 { return v.Int96().Int64() }

// float16Value reads a sign, 5 bits of exponent and 10 of fraction.
func float16Value(v parquet.Value) any {
	bits := uint32(binary.LittleEndian.Uint16(v.ByteArray()))
	sign, exponent, fraction := bits>>15<<31, bits>>10&31, bits&1023
	switch exponent {
	case 0:
		return math.Float32frombits(sign | math.Float32bits(float32(fraction)/(1<<24)))
	case 31:
		return math.Float32frombits(sign | 255<<23 | fraction<<13)
	}
	return math.Float32frombits(sign | (exponent+127-15)<<23 | fraction<<13)
}

// intervalText reads months, days and milliseconds.
func intervalText(v parquet.Value) any {
	b, order := v.ByteArray(), binary.LittleEndian
	millis := order.Uint32(b[8:])
	return fmt.Sprintf("P%dM%dDT%d.%03dS", order.Uint32(b), order.Uint32(b[4:]), millis/1000, millis%1000)
}
