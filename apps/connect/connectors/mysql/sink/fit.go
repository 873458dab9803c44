package sink

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"
	"unicode/utf8"

	"github.com/troupe-broker/troupe/apps/connect/database/cdc"
	"github.com/troupe-broker/troupe/apps/connect/database/dbsink"
)

// Even a strict server rounds numbers and times, cuts blanks, and guesses at texts. This file finds
// such values.

var (
	errNoNumber      = errors.New("the value is no finite number in the usual spelling")
	errNullTimestamp = errors.New("the value is null, but the column is NOT NULL")
)

// tolerate returns nil for the reason against a value if the server may decide.
func (e *encoder) tolerate(c *column, reason error) error {
	return e.Tolerate(e.schema, reason, e.isKey, c.family == timeFamily)
}

func (c *column) checkBytes(value []byte) error {
	switch {
	case c.family == bytesFamily && len(value) > c.length:
		return dbsink.ErrCut
	case c.kind == "binary" && len(value) < c.length: // it would be padded
		return dbsink.ErrChanged
	}
	return nil
}

func (c *column) checkText(text []byte) error {
	switch {
	case c.kind == "enum":
		return c.checkLabel(string(text))
	case c.kind == "set":
		for label := range strings.SplitSeq(string(text), ",") {
			if err := c.checkLabel(label); err != nil {
				return err
			}
		}
	case c.collation == "" || len(text) <= c.length:
	case utf8.RuneCount(text) > c.length, strings.HasSuffix(c.kind, "text") && strings.HasPrefix(c.collation, "utf8"):
		return dbsink.ErrCut
	}
	return nil
}

// checkLabel refuses a label's number or another spelling of it. The catalog does not show every
// character as it is, so labels with those are left to the server.
func (c *column) checkLabel(label string) error {
	isUnusual := strings.ContainsFunc(label, func(r rune) bool { return r < ' ' || r == '\\' || r > 0xffff })
	if label == "" || isUnusual || strings.Contains(c.typeSQL, literal(label)) {
		return nil
	}
	return dbsink.ErrChanged
}

// isNumber reports whether a text is a number as JSON writes it.
func isNumber(text []byte) bool {
	return len(text) > 0 && len(bytes.Trim(text, "0123456789+-.eE")) == 0 && json.Valid(text)
}

// appendNumber writes no quotes, since the server compares a text and a number as floats.
func (e *encoder) appendNumber(dst []byte, c *column, text []byte) ([]byte, error) {
	if !isNumber(text) {
		if err := e.tolerate(c, errNoNumber); err != nil {
			return nil, err
		}
		if !e.isKey {
			return appendQuoted(dst, text), nil
		}
		text = bytes.TrimSpace(text)
		if _, err := strconv.ParseFloat(string(text), 64); err != nil || bytes.ContainsAny(text, "xXnN_") {
			return nil, errNoNumber // it would match the key 0
		}
	}
	digits, power := dbsink.SplitNumber(make([]byte, 0, 40), text)
	if len(digits) == 0 {
		return append(dst, '0'), nil
	}
	reason := c.checkNumber(text, len(digits), power)
	if reason != nil && c.family != floatFamily && c.kind != "decimal" && !e.Defers(e.schema) {
		return nil, reason // round.values leaves out integers
	}
	if err := e.tolerate(c, reason); err != nil {
		return nil, err
	}
	if c.family == floatFamily {
		f, err := strconv.ParseFloat(string(text), c.floatBits())
		if err != nil || (f == 0 && !e.Defers(e.schema)) {
			return nil, dbsink.ErrRange
		}
		if f == 0 && reason == nil {
			err = e.tolerate(c, dbsink.ErrRounded)
		} else if reason == nil {
			err = e.CheckNearest(e.Field.Data, c.floatBits(), e.isKey)
		}
		return strconv.AppendFloat(dst, f, 'e', -1, 64), err
	}
	if max(power, -power) > 2*precisionMax {
		return append(dst, text...), e.checkRange(c, power < 0)
	}
	start := len(dst)
	if text[0] == '-' {
		dst = append(dst, '-')
	}
	dst = appendPlain(dst, digits, power)
	return dst, e.checkRange(c, c.holdsInteger(dst[start:]))
}

// checkRange refuses a number that the server would refuse too, but with the column to widen.
func (e *encoder) checkRange(c *column, isHeld bool) error {
	if isHeld || e.isCondition {
		return nil
	}
	return e.tolerate(c, dbsink.ErrRange)
}

// appendPlain appends a number without an exponent, which would make it a float.
func appendPlain(dst, digits []byte, power int) []byte {
	if power >= 0 {
		return append(append(dst, digits...), strings.Repeat("0", power)...)
	}
	whole := len(digits) + power
	if whole <= 0 {
		return append(append(append(dst, "0."...), strings.Repeat("0", -whole)...), digits...)
	}
	return append(append(append(dst, digits[:whole]...), '.'), digits[whole:]...)
}

func (c *column) floatBits() int {
	if c.kind == "float" {
		return 32
	}
	return 64
}

// checkNumber takes a number other than 0, with the results of [dbsink.SplitNumber].
func (c *column) checkNumber(text []byte, digits, power int) error {
	switch {
	case c.scale >= 0 && -power > c.scale:
		return dbsink.ErrRounded
	case c.family == floatFamily:
		return dbsink.CheckFloat(text, c.floatBits())
	case c.kind == "decimal" && digits+power > c.precision-c.scale, c.family == bitFamily && text[0] == '-':
		return dbsink.ErrRange
	case c.kind == "year" && digits+power <= 2: // the server would add a century
		return dbsink.ErrChanged
	}
	return nil
}

// timeParts finds the date, the time, the digits of its fraction, and the zone.
var timeParts = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`^(\d{4}-\d\d-\d\d)?(?:(?:^|[T ])(-?\d{2,3}:\d\d(?::\d\d(?:\.(\d+))?)?))?(Z|[-+]\d\d:\d\d)?$`)
})

// appendTime appends a time without a zone, which only some servers could read.
func (e *encoder) appendTime(dst []byte, c *column, text []byte) ([]byte, error) {
	parts := timeParts().FindStringSubmatch(string(text))
	if parts == nil || (parts[1] == "" && parts[2] == "") {
		return appendQuoted(dst, text), e.tolerate(c, dbsink.ErrTimeForm)
	}
	date, clock, fraction, zone := parts[1], parts[2], parts[3], parts[4]
	name := dbsink.LogicalName(e.schema)
	if name == cdc.ZonedTimeName && c.kind != "time" {
		date = "1970-01-01"
	}
	if zone != "Z" && strings.Trim(zone, "+-0:") != "" {
		instant, err := time.Parse(time.RFC3339Nano, date+"T"+clock+zone)
		if err != nil || (c.kind != "timestamp" && name != cdc.ZonedTimestampName) {
			return appendQuoted(dst, text), e.tolerate(c, dbsink.ErrChanged)
		}
		date, clock, _ = strings.Cut(instant.UTC().Format("2006-01-02 15:04:05.999999999"), " ")
	}
	if err := e.tolerate(c, c.checkTime(date, clock, fraction)); err != nil {
		return nil, err
	}
	wall := strings.TrimSpace(date + " " + clock)
	if zone == "" || c.kind != "timestamp" || !e.hasServerZone {
		return append(append(append(dst, '\''), wall...), '\''), nil
	}
	if _, err := time.Parse(time.DateTime, wall); err != nil { // the function would return NULL
		return nil, dbsink.ErrTimeForm
	}
	return fmt.Appendf(dst, "CONVERT_TZ('%s', '+00:00', @@time_zone)", wall), nil
}

func (c *column) checkTime(date, clock, fraction string) error {
	switch {
	case c.kind != "time" && (date == "" || strings.HasPrefix(clock, "-")), c.kind == "time" && clock == "":
		return dbsink.ErrChanged
	case c.kind == "time" && date != "", c.kind == "date" && strings.ContainsAny(clock, "123456789"):
		return dbsink.ErrCut
	case len(strings.TrimRight(fraction, "0")) > c.scale:
		return dbsink.ErrRounded
	}
	return nil
}

// holdsInteger reports whether a whole number in plain digits is in the range of a column.
func (c *column) holdsInteger(text []byte) bool {
	var err error
	switch bits := c.integerBits(); {
	case bits == 0:
	case c.isUnsigned, c.family == bitFamily:
		_, err = strconv.ParseUint(string(text), 10, bits)
	default:
		_, err = strconv.ParseInt(string(text), 10, bits)
	}
	return !errors.Is(err, strconv.ErrRange) && (text[0] != '-' || !c.isUnsigned)
}

// integerBits returns 0 for a type that is no integer.
func (c *column) integerBits() int {
	switch c.kind {
	case "bit":
		return c.precision
	case "bigint":
		return 64
	}
	return 8 * (1 + slices.Index([]string{"tinyint", "smallint", "mediumint", "int"}, c.kind))
}
