package rows

import (
	"math"
	"strconv"
	"strings"

	"github.com/troupe-broker/troupe/apps/connect/worker/convert"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// toFloat takes a decimal number for exact if the result is printed with the same digits, like 0.1.
func toFloat(d connect.Data, bits int) (float64, error) {
	sureDigits := 15 // every number of that length survives
	if bits == 32 {
		sureDigits = 6
	}
	if n, ok := convert.Int64(d.Value); ok {
		if isLargeInteger(d.Value) || (bits == 32 && int64(float32(n)) != n) {
			return float64(n), errDigits
		}
		return float64(n), nil
	}
	if f, ok := d.Value.(float32); ok {
		return float64(f), nil
	}
	text := numberText(d)
	f, err := strconv.ParseFloat(text, bits)
	switch {
	case err != nil && math.IsInf(f, 0):
		return 0, errRange
	case err != nil:
		return 0, errType
	case len(text) <= sureDigits && math.Abs(f) > 1e-30, math.IsNaN(f), math.IsInf(f, 0):
		return f, nil
	case isLargeInteger(d.Value) && math.Abs(f) < 1e20: // such IDs fit the wide decimal
		return f, errDigits
	}
	return f, compareDigits(text, f, bits, logicalName(d.Schema) == "")
}

// compareDigits returns the loss of a parsed number. Programs print the same double in several
// ways: with more digits than needed, or with a 17th digit that is not the closest.
func compareDigits(text string, f float64, bits int, mayBePrinted bool) error {
	const printedDigits, amountPlaces = 17, 8
	var buffer [32]byte
	if string(strconv.AppendFloat(buffer[:0], f, 'f', -1, bits)) == text { // the usual case
		return nil
	}
	digits, _ := convert.SplitNumber(buffer[:0], []byte(text))
	_, places, _ := strings.Cut(text, ".")
	switch {
	case convert.PrintsAs(f, bits, text, mayBePrinted):
		return nil
	case !mayBePrinted || f == 0:
	case bits == 64 && len(digits) <= printedDigits && len(places) > amountPlaces:
		return errLastDigit
	}
	return errDigits
}

// isLargeInteger reports whether a value is past the range in which a double has every integer.
func isLargeInteger(value any) bool {
	switch v := value.(type) {
	case int64:
		return v > 1<<53 || v < -1<<53
	case connect.Number:
		return len(v) > 15 && !strings.ContainsAny(string(v), ".eE")
	}
	return false
}
