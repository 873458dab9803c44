package cdc

import (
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
