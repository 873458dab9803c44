package avro

import (
	"encoding/binary"
	"fmt"
	"math/big"
	"strconv"
	"strings"
)

// decimalDigitsMax limits the decimals that JSON shows as numbers, since converting them takes more
// than linear time.
const decimalDigitsMax = 1000

// decimal is the number digits × 10^-scale.
type decimal struct {
	negative bool
	// digits has no leading zeros, and is empty for 0.
	digits string
	scale  int
}

// parseDecimal splits a JSON number. It fails if the exponent is beyond all use.
func parseDecimal(number string) (d decimal, ok bool) {
	number, d.negative = strings.CutPrefix(number, "-")
	if e := strings.IndexAny(number, "eE"); e >= 0 {
		exponent, err := strconv.ParseInt(number[e+1:], 10, 16)
		if err != nil {
			return d, false
		}
		d.scale = -int(exponent)
		number = number[:e]
	}
	whole, fraction, _ := strings.Cut(number, ".")
	d.digits = strings.TrimLeft(whole+fraction, "0")
	d.scale += len(fraction)
	return d, true
}

// rescale returns the same number with another scale, or the reason why that loses digits.
func (d decimal) rescale(precision, scale int) (rescaled decimal, reason string) {
	rescaled = decimal{negative: d.negative, scale: scale}
	significant := strings.TrimRight(d.digits, "0")
	zeros := len(d.digits) - len(significant) + scale - d.scale
	switch {
	case significant == "":
	case zeros < 0:
		reason = fmt.Sprintf("has more than %d decimal places", scale)
	case len(significant)+zeros > precision:
		reason = fmt.Sprintf("has more than %d digits before the decimal point", precision-scale)
	default:
		rescaled.digits = significant + strings.Repeat("0", zeros)
	}
	return rescaled, reason
}

func (d decimal) appendJSON(dst []byte) []byte {
	if d.negative {
		dst = append(dst, '-')
	}
	digits := strings.Repeat("0", max(0, max(d.scale, 0)+1-len(d.digits))) + d.digits
	if d.scale < 0 {
		return fmt.Appendf(dst, "%se%d", digits, -d.scale)
	}
	point := len(digits) - d.scale
	dst = append(dst, digits[:point]...)
	if d.scale > 0 {
		dst = append(append(dst, '.'), digits[point:]...)
	}
	return dst
}

// unscaled returns the digits in big-endian two's complement, with at least size bytes.
func (d decimal) unscaled(size int) []byte {
	n, _ := new(big.Int).SetString("0"+d.digits, 10)
	negative := d.negative && n.Sign() != 0
	if negative {
		n.Sub(n, big.NewInt(1))
	}
	b := n.FillBytes(make([]byte, max(size, n.BitLen()/8+1)))
	if negative {
		for i := range b {
			b[i] = ^b[i]
		}
	}
	return b
}

// decodeDecimal returns the number in the bytes of a decimal or big-decimal. It fails if they are
// no number of that type, or too long a one.
func decodeDecimal(l logical, b []byte) (d decimal, ok bool) {
	precision := min(l.precision, decimalDigitsMax)
	d.scale = l.scale
	if l.kind == logicalBigDecimal {
		precision = decimalDigitsMax
		b, d.scale = splitBigDecimal(b)
	}
	if len(b) == 0 || len(b) > decimalDigitsMax || d.scale > decimalDigitsMax {
		return d, false
	}
	n := new(big.Int).SetBytes(b)
	d.negative = b[0] >= 0x80
	if d.negative {
		n.Sub(new(big.Int).Lsh(big.NewInt(1), uint(8*len(b))), n)
	}
	d.digits = strings.TrimLeft(n.String(), "0")
	return d, len(d.digits) <= precision
}

// splitBigDecimal returns the parts of a big-decimal: Avro's bytes, followed by an int. It returns
// nil for an invalid one.
func splitBigDecimal(b []byte) (unscaled []byte, scale int) {
	length, size := binary.Varint(b)
	if size <= 0 || length < 0 || length >= int64(len(b)-size) {
		return nil, 0
	}
	unscaled, rest := b[size:][:length], b[size:][length:]
	wide, size := binary.Varint(rest)
	if size != len(rest) || wide < -decimalDigitsMax || wide > decimalDigitsMax {
		return nil, 0
	}
	return unscaled, int(wide)
}

// encodeDecimal returns the bytes of a decimal or big-decimal for a JSON number, or the reason why
// there are none.
func encodeDecimal(n *node, number string) (b []byte, reason string) {
	d, ok := parseDecimal(number)
	l := n.logical
	if !ok || len(d.digits) > decimalDigitsMax || max(l.scale, d.scale, -d.scale, n.size) > decimalDigitsMax {
		return nil, fmt.Sprintf("needs more than %d digits", decimalDigitsMax)
	}
	if l.kind == logicalBigDecimal {
		unscaled := d.unscaled(0)
		b = append(binary.AppendVarint(nil, int64(len(unscaled))), unscaled...)
		return binary.AppendVarint(b, int64(d.scale)), ""
	}
	d, reason = d.rescale(min(l.precision, decimalDigitsMax), l.scale)
	return d.unscaled(n.size), reason
}
