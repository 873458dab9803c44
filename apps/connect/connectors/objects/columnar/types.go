package columnar

import (
	"errors"
	"fmt"
	"math"
	"math/big"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/parquet-go/parquet-go"

	"github.com/troupe-broker/troupe/apps/connect/database/cdc"
	"github.com/troupe-broker/troupe/apps/connect/worker/convert"
	"github.com/troupe-broker/troupe/sdk/connect"
)

const debeziumTime = "io.debezium.time."

// leafOf returns a column for values of one Go type.
func leafOf[T any](node parquet.Node, value func(T) parquet.Value) *column {
	return &column{leaf: node, value: func(v any) (parquet.Value, error) {
		typed, ok := v.(T)
		if !ok {
			return parquet.Value{}, errType
		}
		return value(typed), nil
	}}
}

func textValue(v any) (parquet.Value, error) {
	text, ok := v.(string)
	if !ok || !utf8.ValidString(text) {
		return parquet.Value{}, errors.New("it is no text in UTF-8")
	}
	return parquet.ByteArrayValue([]byte(text)), nil
}

// jsonLeaf returns a column for any value.
func jsonLeaf(node parquet.Node, s *connect.Schema) *column {
	return &column{leaf: node, value: func(v any) (parquet.Value, error) {
		text, err := convert.AppendReadableJSON(nil, connect.Data{Schema: s, Value: v})
		return parquet.ByteArrayValue(text), err
	}}
}

// schemaLeaf returns the column of a schema without fields or items.
func schemaLeaf(s *connect.Schema) *column {
	switch s.Type {
	case connect.TypeInt8:
		return leafOf(parquet.Int(8), func(n int8) parquet.Value { return parquet.Int32Value(int32(n)) })
	case connect.TypeInt16:
		return leafOf(parquet.Int(16), func(n int16) parquet.Value { return parquet.Int32Value(int32(n)) })
	case connect.TypeInt32:
		return leafOf(int32Node(s.Name), parquet.Int32Value)
	case connect.TypeInt64:
		return leafOf(int64Node(s), parquet.Int64Value)
	case connect.TypeFloat32:
		return leafOf(parquet.Leaf(parquet.FloatType), parquet.FloatValue)
	case connect.TypeFloat64:
		return leafOf(parquet.Leaf(parquet.DoubleType), parquet.DoubleValue)
	case connect.TypeBoolean:
		return leafOf(parquet.Leaf(parquet.BooleanType), parquet.BooleanValue)
	case connect.TypeString:
		if s.Name == debeziumTime+"ZonedTimestamp" {
			return &column{leaf: parquet.Timestamp(parquet.Microsecond), value: zonedValue}
		}
		return &column{leaf: parquet.String(), value: textValue}
	case connect.TypeBytes:
		if scale, isDecimal := convert.DecimalScale(s); isDecimal {
			return decimalLeaf(s, scale)
		}
		return leafOf(parquet.Leaf(parquet.ByteArrayType), func(b []byte) parquet.Value { return parquet.ByteArrayValue(b).Clone() })
	}
	return jsonLeaf(parquet.JSON(), s)
}

func int32Node(name string) parquet.Node {
	switch name {
	case connect.DateName, debeziumTime + "Date":
		return parquet.Date()
	case connect.TimeName, debeziumTime + "Time":
		return parquet.Time(parquet.Millisecond)
	}
	return parquet.Leaf(parquet.Int32Type)
}

func int64Node(s *connect.Schema) parquet.Node {
	isUTC := s.Parameters[cdc.UTCParameter] == "true"
	switch s.Name {
	case connect.TimestampName:
		return parquet.Timestamp(parquet.Millisecond)
	case debeziumTime + "Timestamp":
		return parquet.TimestampAdjusted(parquet.Millisecond, false)
	case debeziumTime + "MicroTimestamp":
		return parquet.TimestampAdjusted(parquet.Microsecond, isUTC)
	case debeziumTime + "NanoTimestamp":
		return parquet.TimestampAdjusted(parquet.Nanosecond, isUTC)
	case debeziumTime + "MicroTime":
		return parquet.Time(parquet.Microsecond)
	case debeziumTime + "NanoTime":
		return parquet.Time(parquet.Nanosecond)
	}
	return parquet.Leaf(parquet.Int64Type)
}

// zonedValue reads an ISO time with a year of any length, or one of PostgreSQL's infinities.
func zonedValue(v any) (parquet.Value, error) {
	const yearMax = 290_000
	text, _ := v.(string)
	switch text {
	case "":
		return parquet.Value{}, errType
	case "infinity":
		return parquet.Int64Value(math.MaxInt64), nil
	case "-infinity":
		return parquet.Int64Value(-math.MaxInt64), nil
	}
	end := 1 + strings.IndexByte(text[1:], '-')
	year, yearErr := strconv.Atoi(text[:end])
	t, err := time.Parse(time.RFC3339Nano, "2000"+text[end:]) // a leap year
	switch {
	case yearErr != nil || err != nil:
		return parquet.Value{}, errors.New("it is no time in ISO 8601 with a zone")
	case year > yearMax || year < -yearMax:
		return parquet.Value{}, fmt.Errorf("its year is outside ±%d, the range of Parquet's timestamps: use JSON or CSV", yearMax)
	case t.Nanosecond()%1000 != 0:
		return parquet.Value{}, errors.New("it is no time of whole microseconds")
	}
	_, offset := t.Zone()
	t = time.Date(year, t.Month(), t.Day(), t.Hour(), t.Minute(), t.Second()-offset, t.Nanosecond(), time.UTC)
	return parquet.Int64Value(t.UnixMicro()), nil
}

// decimalLeaf returns a column of decimals, or of their texts if readers have no such type.
func decimalLeaf(s *connect.Schema, scale int) *column {
	const usualPrecision, precisionMax = 38, 76
	precision, err := strconv.Atoi(s.Parameters["connect.decimal.precision"])
	if err != nil {
		precision = usualPrecision
	}
	if scale < 0 || precision < max(scale, 1) || precision > precisionMax {
		return jsonLeaf(parquet.String(), s)
	}
	limit := new(big.Int).Exp(big.NewInt(10), big.NewInt(int64(precision)), nil)
	size := limit.BitLen()/8 + 1
	return &column{leaf: parquet.Decimal(scale, precision, parquet.FixedLenByteArrayType(size)), value: func(v any) (parquet.Value, error) {
		unscaled, ok := v.([]byte)
		if !ok {
			return parquet.Value{}, errType
		}
		if len(unscaled) >= size && convert.DecimalInt(unscaled).CmpAbs(limit) >= 0 {
			return parquet.Value{}, fmt.Errorf("the decimal has more than %d digits", precision)
		}
		unscaled = unscaled[max(len(unscaled)-size, 0):]
		fixed := make([]byte, size-len(unscaled), size)
		if len(unscaled) > 0 && unscaled[0] >= 0x80 {
			for i := range fixed {
				fixed[i] = 0xff
			}
		}
		return parquet.FixedLenByteArrayValue(append(fixed, unscaled...)), nil
	}}
}
