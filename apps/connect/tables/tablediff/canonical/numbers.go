package canonical

import (
	"bytes"
	"math"
	"math/big"
	"strconv"

	"github.com/troupe-broker/troupe/apps/connect/tables/tablediff/stored"
)

func forNumbers(meaning, own stored.Kind) Func {
	isFloat := func(k stored.Kind) bool { return k == stored.Float32 || k == stored.Float64 }
	switch {
	case own == stored.Bits:
		return func(dst, cell []byte) []byte { return appendInBase(dst, cell, 2, 10) }
	case own == stored.Boolean, meaning == stored.Boolean:
		return appendBoolean
	case own == stored.Integer:
		return Verbatim
	case isFloat(meaning), isFloat(own):
		return func(dst, cell []byte) []byte { return appendFloat(dst, cell, meaning, own) }
	}
	return appendNumber
}

func appendBoolean(dst, cell []byte) []byte {
	switch string(cell) {
	case "t", "true":
		return append(dst, '1')
	case "f", "false":
		return append(dst, '0')
	}
	return appendNumber(dst, cell)
}

func appendInBase(dst, cell []byte, from, to int) []byte {
	if n, ok := new(big.Int).SetString(string(cell), from); ok {
		return n.Append(dst, to)
	}
	return append(dst, cell...)
}

// appendFloat appends the shortest digits that identify a float. The copy of a float32 may have
// those digits or the exact value, but a float64 never equals its rounding to 32 bits.
func appendFloat(dst, cell []byte, meaning, own stored.Kind) []byte {
	bits := 64
	if own == stored.Float32 {
		bits = 32
	}
	f, err := strconv.ParseFloat(string(cell), bits)
	switch {
	case err != nil:
		return append(dst, cell...)
	case math.IsInf(f, 1):
		return append(dst, "Infinity"...)
	case math.IsInf(f, -1):
		return append(dst, "-Infinity"...)
	case meaning == stored.Integer && f == math.Trunc(f):
		return strconv.AppendFloat(dst, f, 'f', 0, 64)
	case meaning == stored.Float64:
		bits = 64
	case meaning == stored.Float32 && float64(float32(f)) == f:
		bits = 32
	}
	var buffer [32]byte
	return appendNumber(dst, strconv.AppendFloat(buffer[:0], f, 'g', -1, bits))
}

func cutDigits(text []byte) (digits, rest []byte) {
	i := 0
	for i < len(text) && text[i]-'0' <= 9 {
		i++
	}
	return text[:i], text[i:]
}

// appendNumber appends a number in JSON's syntax with all its digits, and without needless zeros.
func appendNumber(dst, cell []byte) []byte {
	unsigned, isNegative := bytes.CutPrefix(cell, []byte("-"))
	whole, rest := cutDigits(unsigned)
	var fraction []byte
	if len(rest) > 1 && rest[0] == '.' {
		fraction, rest = cutDigits(rest[1:])
	}
	power := -len(fraction)
	if len(rest) > 0 && (rest[0] == 'e' || rest[0] == 'E') {
		if exponent, err := strconv.ParseInt(string(rest[1:]), 10, 30); err == nil {
			power += int(exponent)
			rest = nil
		}
	}
	if len(rest) > 0 || len(whole) == 0 || (len(whole) > 1 && whole[0] == '0') {
		return append(dst, cell...)
	}
	var buffer [48]byte
	all := bytes.TrimLeft(append(append(buffer[:0], whole...), fraction...), "0")
	if len(all) == 0 {
		return append(dst, '0')
	}
	if isNegative {
		dst = append(dst, '-')
	}
	digits := bytes.TrimRight(all, "0")
	return appendScaled(dst, digits, power+len(all)-len(digits))
}

// appendScaled appends digits times a power of ten.
func appendScaled(dst, digits []byte, power int) []byte {
	const zeros = "000000000000000000000000"
	switch point := len(digits) + power; {
	case power > len(zeros), -point > len(zeros):
		return strconv.AppendInt(append(append(dst, digits...), 'e'), int64(power), 10)
	case power >= 0:
		return append(append(dst, digits...), zeros[:power]...)
	case point > 0:
		return append(append(append(dst, digits[:point]...), '.'), digits[point:]...)
	default:
		return append(append(append(dst, "0."...), zeros[:-point]...), digits...)
	}
}
