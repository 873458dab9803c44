package convert

import (
	"fmt"
	"math/big"
	"strconv"
	"strings"

	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// VariableDecimalName is Debezium's name for a struct of "scale" and "value", a decimal whose scale
// differs between records.
const VariableDecimalName = "io.debezium.data.VariableScaleDecimal"

// Bounds of decimals. Every numeric of PostgreSQL is within them.
const (
	decimalDigitsMax = 150_000
	decimalBytesMax  = 64 << 10
	plainScaleMax    = 16383
)

// DecimalSchema returns the schema of decimals with a scale.
func DecimalSchema(scale int, optional bool) *connect.Schema {
	return &connect.Schema{Type: connect.TypeBytes, Optional: optional, Name: connect.DecimalName, Version: 1,
		Parameters: map[string]string{"scale": strconv.Itoa(scale)}}
}

// DecimalScale returns the scale of a schema. ok is false if it is nil or not that of a decimal.
func DecimalScale(s *connect.Schema) (scale int, ok bool) {
	if s == nil || s.Type != connect.TypeBytes || s.Name != connect.DecimalName {
		return 0, false
	}
	n, err := strconv.ParseInt(s.Parameters["scale"], 10, 32)
	return int(n), err == nil
}

// Decimal returns the parts of a decimal with a fixed or a variable scale. ok is false for all
// other data, and for more than 64 KiB.
func Decimal(d connect.Data) (unscaled []byte, scale int, ok bool) {
	switch v := d.Value.(type) {
	case []byte:
		scale, ok = DecimalScale(d.Schema)
		return v, scale, ok && len(v) <= decimalBytesMax
	case *connect.Struct:
		if v.Schema.Name == VariableDecimalName && len(v.Values) == 2 {
			n, hasScale := v.Values[0].(int32)
			unscaled, ok = v.Values[1].([]byte)
			return unscaled, int(n), ok && hasScale && len(unscaled) <= decimalBytesMax
		}
	}
	return nil, 0, false
}

// DecimalText returns a decimal as a number of JSON and SQL, such as "-12.30". It has an exponent
// only if the scale is beyond ±16383.
func DecimalText(unscaled []byte, scale int) string {
	var digits string
	if len(unscaled) <= 8 {
		var n int64
		for _, b := range unscaled {
			n = n<<8 | int64(b)
		}
		shift := 64 - 8*len(unscaled)
		digits = strconv.FormatInt(n<<shift>>shift, 10)
	} else {
		digits = DecimalInt(unscaled).String()
	}
	switch {
	case scale == 0, scale < 0 && digits == "0":
		return digits
	case scale > plainScaleMax, scale < -plainScaleMax:
		return digits + "E" + strconv.Itoa(-scale)
	case scale < 0:
		return digits + strings.Repeat("0", -scale)
	}
	sign := ""
	if digits[0] == '-' {
		sign, digits = "-", digits[1:]
	}
	if len(digits) <= scale {
		return sign + "0." + strings.Repeat("0", scale-len(digits)) + digits
	}
	return sign + digits[:len(digits)-scale] + "." + digits[len(digits)-scale:]
}

// DecimalInt returns the integer of a two's complement.
func DecimalInt(unscaled []byte) *big.Int {
	n := new(big.Int).SetBytes(unscaled)
	if len(unscaled) > 0 && unscaled[0] >= 0x80 {
		n.Sub(n, new(big.Int).Lsh(big.NewInt(1), uint(8*len(unscaled))))
	}
	return n
}

// DecimalBytes returns the shortest two's complement of an integer, as Java writes it.
func DecimalBytes(n *big.Int) []byte {
	if n.Sign() >= 0 {
		return n.FillBytes(make([]byte, n.BitLen()/8+1))
	}
	bytes := DecimalBytes(new(big.Int).Not(n))
	for i := range bytes {
		bytes[i] = ^bytes[i]
	}
	return bytes
}

// ParseDecimal returns the unscaled two's complement of a number such as "-1.50" or "2e3". It never
// rounds: a number that needs a larger scale is an error.
func ParseDecimal(number string, scale int) ([]byte, error) {
	isNegative, digits, own, err := splitDecimal(number)
	if err != nil {
		return nil, err
	}
	switch extra := own - scale; {
	case digits == "":
	case extra > len(digits)-len(strings.TrimRight(digits, "0")):
		return nil, fmt.Errorf("%s has more than %d decimal places", text.Clip(number, 60), scale)
	case len(digits)-extra > decimalDigitsMax:
		return nil, fmt.Errorf("%s has more than %d digits", text.Clip(number, 60), decimalDigitsMax)
	case extra >= 0:
		digits = digits[:len(digits)-extra]
	default:
		digits += strings.Repeat("0", -extra)
	}
	return unscaledBytes(isNegative, digits), nil
}

// ParseVariableDecimal is like [ParseDecimal], with the scale that the number is written in.
func ParseVariableDecimal(number string) (unscaled []byte, scale int, err error) {
	isNegative, digits, scale, err := splitDecimal(number)
	if err != nil {
		return nil, 0, err
	}
	return unscaledBytes(isNegative, digits), scale, nil
}

// splitDecimal returns the digits of a number without zeros before them, and its scale.
func splitDecimal(number string) (isNegative bool, digits string, scale int, err error) {
	rest, isNegative := strings.CutPrefix(number, "-")
	if !isNegative {
		rest = strings.TrimPrefix(rest, "+")
	}
	exponent := int64(0)
	if i := strings.IndexAny(rest, "eE"); i >= 0 {
		exponent, err = strconv.ParseInt(rest[i+1:], 10, 24)
		rest = rest[:i]
	}
	whole, fraction, _ := strings.Cut(rest, ".")
	digits = whole + fraction
	if err != nil || digits == "" || len(digits) > decimalDigitsMax || strings.Trim(digits, "0123456789") != "" {
		return false, "", 0, fmt.Errorf("%q is no decimal number of at most %d digits", text.Clip(number, 60), decimalDigitsMax)
	}
	return isNegative, strings.TrimLeft(digits, "0"), len(fraction) - int(exponent), nil
}

func unscaledBytes(isNegative bool, digits string) []byte {
	var n big.Int
	if len(digits) <= 18 {
		small, _ := strconv.ParseInt(digits, 10, 64)
		n.SetInt64(small)
	} else {
		n.SetString(digits, 10)
	}
	if isNegative {
		n.Neg(&n)
	}
	return DecimalBytes(&n)
}
