package sink

import (
	"bytes"
	"errors"
	"strconv"
	"strings"
	"unicode/utf8"
)

var (
	errRounded  = errors.New("the value would be rounded: give the column a wider type, or round it before")
	errCut      = errors.New("a part of the value would be lost: give the column a wider type")
	errRelative = errors.New("the value would depend on the time of writing: send the date or time itself")
)

// checkFit returns an error for a text that PostgreSQL would round or cut for a column. It passes
// the texts that PostgreSQL refuses by itself.
func (c *column) checkFit(text []byte) error {
	if c.isRelative(text) {
		return errRelative
	}
	switch c.kind {
	case "numeric", "money":
		return c.checkDecimal(text)
	case "float4":
		return checkFloat(text, 32)
	case "float8":
		return checkFloat(text, 64)
	case "date", "time", "timetz", "timestamp", "timestamptz", "interval":
		return c.checkTime(text)
	case "varchar", "bpchar": // PostgreSQL cuts blanks at the end
		if c.modifier >= 0 && len(text) > c.modifier-4 && utf8.RuneCount(text) > c.modifier-4 {
			return errCut
		}
	case "oid": // PostgreSQL wraps negative numbers
		if bytes.ContainsRune(text, '-') {
			return errRange
		}
	case "name":
		if len(text) > nameBytesMax {
			return errCut
		}
	case "char":
		if len(text) > 1 && (len(text) != 4 || text[0] != '\\') {
			return errCut
		}
	}
	return nil
}

func (c *column) checkDecimal(text []byte) error {
	if c.kind == "money" && hasDecimalComma(text) {
		return errChanged
	}
	scale, hasScale := c.scale()
	if !hasScale {
		return nil
	}
	switch digits, power := splitNumber(make([]byte, 0, 40), text); {
	case len(digits) == 0:
	case -power > scale:
		return errRounded
	case c.kind == "numeric" && len(digits)+power+scale > (c.modifier-4)>>16:
		return errRange
	}
	return nil
}

// hasDecimalComma reports whether a comma does not separate thousands. PostgreSQL ignores it.
func hasDecimalComma(text []byte) bool {
	for _, group := range bytes.Split(text, []byte(","))[1:] {
		if len(group)-len(bytes.TrimLeft(group, "0123456789")) != 3 {
			return true
		}
	}
	return false
}

// isRelative reports whether PostgreSQL would read a text by its clock.
func (c *column) isRelative(text []byte) bool {
	isTime := strings.HasPrefix(c.kind, "time") || strings.HasPrefix(c.kind, "date") ||
		strings.HasPrefix(c.kind, "ts") && strings.HasSuffix(c.kind, "range")
	if !isTime || !bytes.ContainsAny(text, "oOyY") {
		return false
	}
	for word := range bytes.FieldsFuncSeq(bytes.ToLower(text), func(r rune) bool { return r < 'a' || r > 'z' }) {
		switch string(word) {
		case "now", "today", "tomorrow", "yesterday":
			return true
		}
	}
	return false
}

// scale returns the number of digits after the point, if the column has a fixed one.
func (c *column) scale() (scale int, ok bool) {
	if c.kind == "money" {
		return 2, true
	}
	return ((c.modifier-4)&0x7ff ^ 0x400) - 0x400, c.modifier >= 4
}

// splitNumber returns the digits of a number without zeros at either end, and the power of ten of
// the last one.
func splitNumber(dst, text []byte) (digits []byte, power int) {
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

// fitInteger rewrites a whole number such as 1.0 or 1e3 in dst[start:], so that an integer takes
// it. It refuses a fraction or an overflow. PostgreSQL would too, but without a remedy.
func (c *column) fitInteger(dst []byte, start int) ([]byte, error) {
	const digitsMax = 19
	if text := dst[start:]; bytes.ContainsAny(text, ".eE") {
		digits, power := splitNumber(nil, text)
		if len(digits) == 0 {
			digits, power = []byte("0"), 0
		}
		if power < 0 {
			return dst, errRounded
		}
		if _, err := strconv.ParseFloat(string(text), 64); err == nil && power <= digitsMax && !bytes.ContainsAny(text, "xX") {
			sign := len(text) - len(bytes.TrimPrefix(text, []byte("-")))
			dst = append(append(dst[:start+sign], digits...), strings.Repeat("0", power)...)
		}
	}
	if _, err := strconv.ParseInt(string(dst[start:]), 10, 8*int(c.kind[3]-'0')); errors.Is(err, strconv.ErrRange) {
		return dst, errRange
	}
	return dst, nil
}

// checkFloat passes a number if the nearest float, printed with as many digits, gives it back.
func checkFloat(text []byte, bits int) error {
	const digitsMax = 800
	if bytes.ContainsAny(text, "xX") {
		return errors.New("it is no decimal number")
	}
	digits, _ := splitNumber(make([]byte, 0, 40), text)
	if len(digits) <= 6 || bits == 64 && len(digits) <= 15 {
		return nil
	}
	f, err := strconv.ParseFloat(string(bytes.TrimSpace(text)), bits)
	if err != nil {
		return nil
	}
	for _, precision := range []int{-1, min(len(digits), digitsMax) - 1} {
		printed, _ := splitNumber(make([]byte, 0, 40), strconv.AppendFloat(make([]byte, 0, 40), f, 'e', precision, bits))
		if bytes.Equal(printed, digits) {
			return nil
		}
	}
	return errRounded
}
