package sink

import (
	"bytes"
	"errors"
	"math"
	"math/big"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/troupe-broker/troupe/apps/connect/database/cdc"
	"github.com/troupe-broker/troupe/apps/connect/database/dbsink"
	"github.com/troupe-broker/troupe/sdk/connect"
)

var errRelative = errors.New("the value would depend on the time of writing: send the date or time itself")

var errNoText = errors.New("the value has a NUL or is no UTF-8, which only bytea can hold")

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
		return dbsink.CheckFloat(text, 32)
	case "float8":
		return dbsink.CheckFloat(text, 64)
	case "date", "time", "timetz", "timestamp", "timestamptz", "interval":
		return c.checkTime(text)
	case "varchar", "bpchar": // PostgreSQL cuts blanks at the end
		if c.modifier >= 0 && len(text) > c.modifier-4 && utf8.RuneCount(text) > c.modifier-4 {
			return dbsink.ErrCut
		}
	case "daterange", "datemultirange":
		return checkBounds("date", text)
	case "tsrange", "tsmultirange":
		return checkBounds("timestamp", text)
	case "tstzrange", "tstzmultirange":
		return checkBounds("timestamptz", text)
	case "oid": // PostgreSQL wraps negative numbers
		if bytes.ContainsRune(text, '-') {
			return dbsink.ErrChanged
		}
	case "name":
		if len(text) > nameBytesMax {
			return dbsink.ErrCut
		}
	case "char":
		if len(text) > 1 && (len(text) != 4 || text[0] != '\\') {
			return dbsink.ErrCut
		}
	}
	return nil
}

func (c *column) checkDecimal(text []byte) error {
	if c.kind == "money" && (hasDecimalComma(text) || !bytes.ContainsAny(text, "0123456789")) {
		return dbsink.ErrChanged
	}
	scale, hasScale := c.scale()
	if !hasScale {
		return nil
	}
	switch digits, power := dbsink.SplitNumber(make([]byte, 0, 40), text); {
	case len(digits) == 0:
	case -power > scale:
		return dbsink.ErrRounded
	case c.kind == "numeric" && len(digits)+power+scale > (c.modifier-4)>>16:
		return dbsink.ErrRange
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

// fitInteger rewrites a whole number such as 1.0 or 1e3 in dst[start:], so that an integer takes
// it. It refuses a fraction or an overflow. PostgreSQL would too, but without a remedy.
func (c *column) fitInteger(dst []byte, start int) ([]byte, error) {
	const digitsMax = 19
	if text := dst[start:]; bytes.ContainsAny(text, ".eE") {
		digits, power := dbsink.SplitNumber(nil, text)
		if len(digits) == 0 {
			digits, power = []byte("0"), 0
		}
		if power < 0 {
			return dst, dbsink.ErrRounded
		}
		if _, err := strconv.ParseFloat(string(text), 64); err == nil && power <= digitsMax && !bytes.ContainsAny(text, "xX") {
			sign := len(text) - len(bytes.TrimPrefix(text, []byte("-")))
			dst = append(append(dst[:start+sign], digits...), strings.Repeat("0", power)...)
		}
	}
	if _, err := strconv.ParseInt(string(dst[start:]), 10, 8*int(c.kind[3]-'0')); errors.Is(err, strconv.ErrRange) {
		return dst, dbsink.ErrRange
	}
	return dst, nil
}

// scale returns that with which the source writes a decimal column.
func (e encoder) scale(c *column) (scale int, ok bool) {
	if c.kind != "money" || e.Assumes(cdc.MoneyDigits, e.MoneyDigits) {
		return c.scale()
	}
	if digits, err := strconv.ParseUint(e.MoneyDigits, 10, 5); err == nil {
		return int(digits), true
	}
	return c.scale()
}

// checkValue returns the error of checkFit, unless the settings leave the value to PostgreSQL. It
// keeps one that PostgreSQL would raise too, since ours gets a remedy.
func (e encoder) checkValue(c *column, s *connect.Schema, text []byte) error {
	err := c.checkFit(text)
	switch {
	case err == nil, c.kind == "numeric" && errors.Is(err, dbsink.ErrRange):
		return err
	// The session lacks the server's locale.
	case c.kind == "money" && errors.Is(err, dbsink.ErrChanged):
		return err
	case (c.kind == "varchar" || c.kind == "bpchar") && c.checkFit(bytes.TrimRight(text, " ")) != nil:
		return err
	}
	return e.Tolerate(s, err, e.isKey, isTimeType(c.kind))
}

// roundInteger rounds the number in dst[start:] as PostgreSQL does when it assigns one to an
// integer: a float to the even neighbor, and a decimal away from zero.
func roundInteger(dst []byte, start int, value any) []byte {
	switch v := value.(type) {
	case float32:
		return strconv.AppendFloat(dst[:start], math.RoundToEven(float64(v)), 'f', 0, 64)
	case float64:
		return strconv.AppendFloat(dst[:start], math.RoundToEven(v), 'f', 0, 64)
	}
	if exact, ok := new(big.Rat).SetString(string(dst[start:])); ok {
		return append(dst[:start], exact.FloatString(0)...)
	}
	return dst
}
