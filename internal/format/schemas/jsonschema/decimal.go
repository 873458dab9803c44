package jsonschema

import (
	"bytes"
	"cmp"
	"math/big"
	"strconv"
)

// decimal is the exact number sign × 0.digits × 10^point. No operation expands the power, so
// 1e999999999 costs as much as its text.
type decimal struct {
	sign int
	// digits neither starts nor ends with a zero.
	digits []byte
	point  int64
}

// exponentMax is the value at which larger exponents stop counting.
const exponentMax = 1e17

// parse sets the decimal to a valid JSON number, and returns it. It reuses the memory of digits.
func (n *decimal) parse(text []byte) *decimal {
	sign, digits, point, inFraction := 1, n.digits[:0], int64(0), false
scan:
	for i, b := range text {
		switch {
		case b == '0' && len(digits) == 0:
			if inFraction {
				point--
			}
		case isDigit(b):
			digits = append(digits, b)
			if !inFraction {
				point++
			}
		case b == '-':
			sign = -1
		case b == '.':
			inFraction = true
		default:
			exponent, _ := strconv.ParseInt(string(text[i+1:]), 10, 64) // saturates
			point += max(-exponentMax, min(exponent, exponentMax))
			break scan
		}
	}
	for len(digits) > 0 && digits[len(digits)-1] == '0' {
		digits = digits[:len(digits)-1]
	}
	if len(digits) == 0 {
		sign, point = 0, 0
	}
	n.sign = sign
	n.digits = digits
	n.point = point
	return n
}

func (n *decimal) compare(other *decimal) int {
	switch {
	case n.sign != other.sign:
		return cmp.Compare(n.sign, other.sign)
	case n.point != other.point:
		return n.sign * cmp.Compare(n.point, other.point)
	}
	return n.sign * bytes.Compare(n.digits, other.digits)
}

// zeros returns the power of ten by which the digits, read as an integer, are multiplied.
func (n *decimal) zeros() int64 { return n.point - int64(len(n.digits)) }

func (n *decimal) isInteger() bool { return n.zeros() >= 0 }

// count returns an integer as a limit of a length. No length reaches the largest result.
func (n *decimal) count() int {
	if n.point > 10 {
		return n.sign * unlimited
	}
	value, _ := strconv.ParseInt(string(n.append(nil)), 10, 32) // saturates
	return int(value)
}

// divisorDigitsMax limits the digits of multipleOf, and with them the cost of a digit of a record.
const divisorDigitsMax = 100

// isMultipleOf reports whether a positive divisor divides the number.
func (n *decimal) isMultipleOf(divisor *decimal) bool {
	if n.sign == 0 || n.zeros() < divisor.zeros() {
		return n.sign == 0
	}
	if string(divisor.digits) == "1" {
		return true
	}
	// Zeros add only the factors 2 and 5, of which the divisor has fewer than four for each digit.
	zeros := min(n.zeros()-divisor.zeros(), 4*int64(len(divisor.digits)))
	if len(divisor.digits) > 18 {
		return isBigMultiple(append(bytes.Clone(n.digits), bytes.Repeat([]byte("0"), int(zeros))...), divisor.digits)
	}
	var modulus, rest uint64
	for _, b := range divisor.digits {
		modulus = modulus*10 + uint64(b-'0')
	}
	for _, b := range n.digits {
		rest = (rest*10 + uint64(b-'0')) % modulus
	}
	for ; zeros > 0 && rest != 0; zeros-- {
		rest = rest * 10 % modulus
	}
	return rest == 0
}

// isBigMultiple divides piece by piece, since big.Int parses a long text in quadratic time.
func isBigMultiple(digits, divisor []byte) bool {
	var modulus, rest big.Int
	modulus.SetString(string(divisor), 10)
	for len(digits) > 0 {
		piece := digits[:min(len(digits), 4*divisorDigitsMax)]
		digits = digits[len(piece):]
		rest.SetString(rest.String()+string(piece), 10)
		rest.Mod(&rest, &modulus)
	}
	return rest.Sign() == 0
}

// append appends the number as JSON. Equal numbers have equal texts.
func (n *decimal) append(dst []byte) []byte {
	const zeros = "00000000000000000000"
	if n.sign < 0 {
		dst = append(dst, '-')
	}
	switch {
	case n.sign == 0:
		return append(dst, '0')
	case n.isInteger() && n.zeros() <= int64(len(zeros)):
		return append(append(dst, n.digits...), zeros[:n.zeros()]...)
	case !n.isInteger() && n.point > 0:
		return append(append(append(dst, n.digits[:n.point]...), '.'), n.digits[n.point:]...)
	case n.point <= 0 && -n.point <= int64(len(zeros)):
		return append(append(append(dst, "0."...), zeros[:-n.point]...), n.digits...)
	}
	return strconv.AppendInt(append(append(dst, n.digits...), 'e'), n.zeros(), 10)
}

func (n *decimal) String() string { return shorten(string(n.append(nil)), nameBytesMax) }
