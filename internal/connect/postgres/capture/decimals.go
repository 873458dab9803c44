package capture

import (
	"encoding/binary"
	"math/bits"
	"strconv"
	"strings"

	"github.com/troupe-broker/troupe/internal/connect/convert"
	"github.com/troupe-broker/troupe/internal/connect/postgres"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// numericModifier returns the parts of a modifier. The scale has 11 bits and a sign.
func numericModifier(modifier int32) (precision, scale int) {
	return int(modifier-4) >> 16, (int(modifier-4)&0x7ff ^ 0x400) - 0x400
}

func (o *options) numericCodec(modifier int32) codec {
	if modifier < 0 {
		return o.decimalCodec(0, false)
	}
	precision, scale := numericModifier(modifier)
	c := o.decimalCodec(scale, true)
	if c.Name == connect.DecimalName {
		c = c.with("connect.decimal.precision", strconv.Itoa(precision))
	}
	return c
}

func (o *options) decimalCodec(scale int, isFixed bool) codec {
	switch mode := o.Text("decimal.handling.mode"); {
	case mode == "double":
		return o.doubleCodec()
	case mode == "string":
		return newCodec(connect.TypeString, "", func(text string) (any, bool) { return decimalText(text, scale) })
	case !isFixed:
		return o.variableDecimalCodec()
	}
	return newCodec(connect.TypeBytes, connect.DecimalName, func(text string) (any, bool) {
		if unscaled := shortDecimal(text, scale); unscaled != nil {
			return unscaled, true
		}
		unscaled, err := convert.ParseDecimal(text, scale)
		if err != nil {
			return nil, false
		}
		return unscaled, true
	}).with("scale", strconv.Itoa(scale))
}

// doubleCodec counts a number as exact if its shortest text has the same digits.
func (o *options) doubleCodec() codec {
	c := floatCodec[float64](connect.TypeFloat64, 64)
	if parse := c.decode; o.hasExactHeaders {
		c.decode = func(text string) (any, bool) {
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

func (o *options) variableDecimalCodec() codec {
	c := newCodec(connect.TypeStruct, postgres.VariableDecimalName, nil)
	c.Doc = "Variable scaled decimal"
	c.Fields = []connect.Field{required("scale", connect.TypeInt32), required("value", connect.TypeBytes)}
	c.decode = func(text string) (any, bool) {
		short := text
		if strings.Contains(text, ".") {
			short = strings.TrimRight(text, "0")
		}
		unscaled, scale, err := convert.ParseVariableDecimal(short)
		if err != nil {
			return nil, false
		}
		return &connect.Struct{Schema: &c.Schema, Values: []any{int32(scale), unscaled}}, short == text || !o.hasExactHeaders
	}
	return c
}

// moneyCodec reads only the digits and the sign, since the rest depends on lc_monetary.
func (d *database) moneyCodec() codec {
	c := d.decimalCodec(int(d.Int("money.fraction.digits")), true)
	decode := c.decode
	c.decode = func(text string) (any, bool) {
		digits := strings.Repeat("0", d.moneyScale) + strings.Map(func(r rune) rune {
			if r < '0' || r > '9' {
				return -1
			}
			return r
		}, text)
		point := len(digits) - d.moneyScale
		number := strings.TrimLeft(digits[:point], "0")
		if number == "" {
			number = "0"
		}
		if strings.ContainsAny(text, "-(") {
			number = "-" + number
		}
		return decode(strings.TrimSuffix(number+"."+digits[point:], "."))
	}
	return c
}
