package cdc

import (
	"bytes"
	"math"
	"math/big"
	"strconv"

	"github.com/troupe-broker/troupe/apps/connect/worker/convert"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// ExceedsFloat reports whether a number with a schema needs a wider type than a float of some bits.
// The float for the decimal 19.99 is printed the same, but is 19.989999771118164 in a sum.
//
// A decimal or an integer must also equal the float's shortest digits, since a column keeps those
// digits when it becomes a decimal.
func ExceedsFloat(d connect.Data, bits int) bool {
	if d.Schema == nil {
		return false
	}
	if f, isDouble := d.Value.(float64); isDouble {
		return bits == 32 && float64(float32(f)) != f && !math.IsNaN(f)
	}
	var text string
	if unscaled, scale, isDecimal := convert.Decimal(d); isDecimal {
		text = convert.DecimalText(unscaled, scale)
	} else if n, _ := convert.Int64(d.Value); n > 1<<24 || n < -1<<24 {
		text = strconv.FormatInt(n, 10)
	} else {
		return false
	}
	f, err := strconv.ParseFloat(text, bits)
	number, isValid := new(big.Rat).SetString(text)
	if err != nil || !isValid || number.Cmp(new(big.Rat).SetFloat64(f)) != 0 {
		return true
	}
	printed, _ := new(big.Rat).SetString(strconv.FormatFloat(f, 'e', -1, bits))
	return number.Cmp(printed) != 0
}

// SplitNumber returns the digits of a number without zeros at either end, and the power of ten of
// the last one.
func SplitNumber(dst, text []byte) (digits []byte, power int) {
	isFraction := false
	for i, b := range text {
		if b == 'e' || b == 'E' {
			exponent, _ := strconv.ParseInt(string(bytes.TrimSpace(text[i+1:])), 10, 32)
			power += int(exponent)
			break
		}
		isDigit := '0' <= b && b <= '9'
		if isDigit && isFraction {
			power--
		}
		if isDigit && (b != '0' || len(dst) > 0) {
			dst = append(dst, b)
		}
		isFraction = isFraction || b == '.'
	}
	digits = bytes.TrimRight(dst, "0")
	return digits, power + len(dst) - len(digits)
}

// PrintsAs reports whether a float is printed with the digits from [SplitNumber]: in its shortest
// form, or with mayBeLonger also when it is rounded to as many digits.
func PrintsAs(f float64, bits int, digits []byte, mayBeLonger bool) bool {
	const digitsMax = 800
	matches := func(precision int) bool {
		text := strconv.AppendFloat(make([]byte, 0, 40), f, 'e', precision, bits)
		printed, _ := SplitNumber(make([]byte, 0, 40), text)
		return bytes.Equal(printed, digits)
	}
	return matches(-1) || (mayBeLonger && matches(min(len(digits), digitsMax)-1))
}
