// Package when reads times and durations as Python, JavaScript, Java and Go print them, and
// durations as people type them. Headers, settings and flags share one grammar of durations.
//
// Results for headers are milliseconds. They are rounded up and never wrap around, so nothing that
// waits for them is early. They do not depend on the machine's time zone.
package when

import (
	"math"
	"math/big"
	"regexp"
	"strconv"
	"strings"
)

// BytesMax is the length beyond which no text is read.
const BytesMax = 160

// unquote removes blanks, and the quotes of JSON and of Python's repr.
func unquote(text string) string {
	if len(text) > BytesMax {
		return ""
	}
	return strings.Trim(text, "\"'\\ \t\r\n")
}

// decimalForm limits the exponent, and with it the cost of a number.
var decimalForm = regexp.MustCompile(`^[+-]?(\d+\.?\d*|\.\d+)([eE][+-]?\d{1,2})?$`)

// decimal returns nil unless the text is a number.
func decimal(text string) *big.Rat {
	if !decimalForm.MatchString(text) {
		return nil
	}
	n, _ := new(big.Rat).SetString(text)
	return n
}

// rounded rounds away from zero, which keeps the sign.
func rounded(n *big.Rat) int64 {
	whole, rest := new(big.Int).QuoRem(n.Num(), n.Denom(), new(big.Int))
	whole.Add(whole, big.NewInt(int64(rest.Sign())))
	if !whole.IsInt64() {
		return int64(n.Sign()) * math.MaxInt64
	}
	return whole.Int64()
}

// Number reads a decimal number, which may have a fraction and an exponent.
func Number(text string) (n int64, ok bool) {
	text = unquote(text)
	if n, err := strconv.ParseInt(text, 10, 64); err == nil {
		return n, true
	}
	if n := decimal(text); n != nil {
		return rounded(n), true
	}
	return 0, false
}
