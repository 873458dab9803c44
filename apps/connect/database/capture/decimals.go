package capture

import (
	"encoding/binary"
	"math/bits"
	"strconv"
	"strings"

	"github.com/troupe-broker/troupe/apps/connect/database/cdc"
	"github.com/troupe-broker/troupe/apps/connect/worker/convert"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// FixedDecimalCodec is [Options.DecimalCodec] for a type with a precision.
func (o *Options) FixedDecimalCodec(precision, scale int) Codec {
	c := o.DecimalCodec(scale, true)
	if c.Name == connect.DecimalName {
		c = c.With("connect.decimal.precision", strconv.Itoa(precision))
	}
	return c
}

// DecimalCodec reads digits such as -12.50, and follows decimal.handling.mode.
func (o *Options) DecimalCodec(scale int, isFixed bool) Codec {
	switch mode := o.Text("decimal.handling.mode"); {
	case mode == "double":
		return o.doubleCodec()
	case mode == "string":
		return NewCodec(connect.TypeString, "", func(text string) (any, bool) { return decimalText(text, scale) })
	case !isFixed:
		return o.variableDecimalCodec()
	}
	return NewCodec(connect.TypeBytes, connect.DecimalName, func(text string) (any, bool) {
		if unscaled := shortDecimal(text, scale); unscaled != nil {
			return unscaled, true
		}
		unscaled, err := convert.ParseDecimal(text, scale)
		if err != nil {
			return nil, false
		}
		return unscaled, true
	}).With("scale", strconv.Itoa(scale))
}

// doubleCodec counts a number as exact if its shortest text has the same digits.
func (o *Options) doubleCodec() Codec {
	c := FloatCodec[float64](connect.TypeFloat64, 64)
	if parse := c.Decode; o.HasExactHeaders {
		c.Decode = func(text string) (any, bool) {
			value, isExact := parse(text)
			if strings.Contains(text, ".") {
				text = strings.TrimSuffix(strings.TrimRight(text, "0"), ".")
			}
			return value, isExact && strconv.FormatFloat(value.(float64), 'f', -1, 64) == text
		}
	}
	return c
}

// shortDecimal is the fast way to a number that fits int64 and is written in its scale. It returns
// nil for all others.
func shortDecimal(text string, scale int) []byte {
	whole, fraction, _ := strings.Cut(text, ".")
	if len(fraction) != scale || len(text) > 18 {
		return nil
	}
	n, err := strconv.ParseInt(whole+fraction, 10, 64)
	if err != nil {
		return nil
	}
	return Unscaled(n)
}

// Unscaled returns the bytes of Connect's decimal with these digits.
func Unscaled(n int64) []byte {
	size := bits.Len64(uint64(n^n>>63))/8 + 1
	return binary.BigEndian.AppendUint64(make([]byte, 0, 8), uint64(n))[8-size:]
}

// decimalText returns a number with at least a scale, or Debezium's word for a special value.
func decimalText(text string, scale int) (any, bool) {
	switch text {
	case "NaN":
		return "NAN", true
	case "Infinity":
		return "POSITIVE_INFINITY", false
	case "-Infinity":
		return "NEGATIVE_INFINITY", false
	}
	if whole, fraction, _ := strings.Cut(text, "."); len(fraction) < scale {
		return whole + "." + fraction + strings.Repeat("0", scale-len(fraction)), true
	}
	return text, true
}

func (o *Options) variableDecimalCodec() Codec {
	c := NewCodec(connect.TypeStruct, cdc.VariableDecimalName, nil)
	c.Doc = "Variable scaled decimal"
	c.Fields = []connect.Field{Required("scale", connect.TypeInt32), Required("value", connect.TypeBytes)}
	c.Decode = func(text string) (any, bool) {
		short := text
		if strings.Contains(text, ".") {
			short = strings.TrimRight(text, "0")
		}
		unscaled, scale, err := convert.ParseVariableDecimal(short)
		if err != nil {
			return nil, false
		}
		return &connect.Struct{Schema: &c.Schema, Values: []any{int32(scale), unscaled}}, short == text ||
			!o.HasExactHeaders
	}
	return c
}
