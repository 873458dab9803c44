package convert

import (
	"bytes"
	"math"
	"strconv"
	"strings"
)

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

// PrintsAs reports whether the nearest float to a number is printed with the number's digits: in
// its shortest form, or with mayBeLonger also when it is rounded to as many digits.
func PrintsAs(f float64, bits int, number string, mayBeLonger bool) bool {
	const digitsMax = 800
	digits, _ := SplitNumber(make([]byte, 0, 40), []byte(number))
	matches := func(precision int) bool {
		text := strconv.AppendFloat(make([]byte, 0, 40), f, 'e', precision, bits)
		printed, _ := SplitNumber(make([]byte, 0, 40), text)
		return bytes.Equal(printed, digits)
	}
	return matches(-1) || (mayBeLonger && matches(min(len(digits), digitsMax)-1))
}

// IsFloatText reports whether a program can have written a number for its nearest float.
//
// Some programs get the last digit wrong: Java before version 19 for huge numbers, and RapidJSON
// for doubles with long fractions. Amounts and IDs look like neither.
func IsFloatText(number string, f float64, bits int) bool {
	const amountPlaces = 8
	sure, printed, normalMin := 15, 17, 0x1p-1022
	if bits == 32 {
		sure, printed, normalMin = 6, 9, 0x1p-126
	}
	digits, power := SplitNumber(make([]byte, 0, 40), []byte(number))
	size := math.Abs(f)
	mayBeOff := (bits == 64 && power < -amountPlaces) || (size > 1<<63 && strings.ContainsAny(number, "eE"))
	isShort := len(digits) <= sure || (mayBeOff && len(digits) <= printed)
	if (isShort && size >= normalMin) || PrintsAs(f, bits, number, true) {
		return true
	}
	double, _ := strconv.ParseFloat(number, 64) // it is in range
	return bits == 32 && double == f && IsFloatText(number, f, 64)
}
