package sink

import (
	"bytes"
	"cmp"
	"errors"
	"regexp"
	"strings"
	"sync"
	"time"

	"github.com/troupe-broker/troupe/apps/connect/database/dbsink"
)

var errDayOrder = errors.New("the date can begin with the day or the month: write it as in 2024-01-31, " +
	"or read it with TimestampConverter and its format")

var errZone = errors.New("the zone has several meanings, and PostgreSQL takes UTC+2 as west of Greenwich: " +
	"write a bare offset such as +02:00, or a name such as Asia/Kolkata")

// doubtfulZone finds an offset after a name, whose sign POSIX inverts, and the abbreviations that
// large regions share.
var doubtfulZone = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`(?i)(^|[^a-z/])((utc|z|[a-z]{1,3}t)[-+]?[0:]*[1-9]|[aic]st\b)`)
})

// shortFirst finds a date of numbers that does not begin with a whole year.
var shortFirst = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`^[A-Za-z,\s]*\d\d?[-/. ]+\d\d?[-/. ]+\d`) })

// basicClock finds a time of day without colons, alone or after an ISO date.
var basicClock = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`(?i)^\s*(?:(?:\d{8}|\d{4,}-\d\d-\d\d)[T ]+|T?)(\d{4}|\d{6})(?:$|\D)`)
})

// bareDate matches the spellings of a day that have neither a time nor a zone other than UTC.
var bareDate = sync.OnceValue(func() *regexp.Regexp {
	const month, gap = `(jan|feb|mar|apr|may|jun|jul|aug|sep|oct|nov|dec)[a-z]*`, `[-/., ]*`
	const day = `\d+[-/. ]\d{1,2}[-/. ]\d+|\d{6,8}|\d{4}[-.]\d{3}|j\d+|epoch|[-+]?infinity|` +
		month + gap + `\d+` + gap + `\d+|\d+` + gap + month + gap + `\d+`
	return regexp.MustCompile(`(?i)^\s*((mon|tue|wed|thu|fri|sat|sun)[a-z]*[, ]+)?(` + day + `)( ?(z|utc|gmt|[-+]00(:?00)?|ad|bc|at))*[\s,T]*$`)
})

// checkTime refuses too many digits of a second, and a date, time or zone that a column lacks.
// PostgreSQL drops those in any spelling, so one that is not understood here is refused too.
func (c *column) checkTime(text []byte) error {
	if c.kind == "interval" {
		return cmp.Or(c.checkFraction(text), c.checkIntervalFields(text))
	}
	date, clock, zone := c.splitTime(text)
	if err := c.checkFraction(clock); err != nil {
		return err
	}
	isMidnight := !bytes.ContainsAny(clock, "123456789") && !bytes.ContainsAny(zone, "Pp")
	switch {
	case c.kind == "date" && !isMidnight, c.kind != "timetz" && c.kind != "timestamptz" && !isUTC(zone):
		return dbsink.ErrCut
	case bytes.Contains(clock, []byte(":60")): // a leap second would become the next second
		return dbsink.ErrRounded
	case hasDoubtfulZone(date, zone):
		return errZone
	case c.kind == "time" || c.kind == "timetz":
		if bytes.ContainsAny(date, "0123456789") {
			return dbsink.ErrCut
		}
	case isISODate(date):
	case shortFirst().Match(date):
		return errDayOrder
	case c.kind == "timestamptz" && (clock != nil || !bytes.ContainsRune(date, '.')):
	case !bareDate().Match(date):
		return dbsink.ErrTimeForm
	}
	return nil
}

func hasDoubtfulZone(date, zone []byte) bool {
	if zone == nil && len(date) > len(time.DateOnly) && isISODate(date[:len(time.DateOnly)]) {
		zone = date[len(time.DateOnly):]
	}
	return len(zone) > 1 && bytes.ContainsAny(zone, "TtZz") && doubtfulZone().Match(zone)
}

func (c *column) checkFraction(clock []byte) error {
	precision := 6
	if c.modifier >= 0 {
		precision = min(c.modifier&0xffff, precision)
	}
	_, fraction, _ := bytes.Cut(clock[bytes.IndexByte(clock, ':')+1:], []byte("."))
	fraction = fraction[:len(fraction)-len(bytes.TrimLeft(fraction, "0123456789"))]
	if len(bytes.TrimRight(fraction, "0")) > precision {
		return dbsink.ErrRounded
	}
	return nil
}

// splitTime returns a time of day, and the texts before and after it. Without one, all is the date.
func (c *column) splitTime(text []byte) (date, clock, zone []byte) {
	start := -1
	if colon := bytes.IndexByte(text, ':'); colon >= 0 {
		start = len(bytes.TrimRight(text[:colon], "0123456789"))
	}
	if start > 0 && (text[start-1] == '+' || text[start-1] == '-') { // that colon is a zone's
		start = -1
	}
	if start < 0 && !isISODate(text) {
		// Alone, such digits are a time only for a column without a date.
		if found := basicClock().FindSubmatchIndex(text); found != nil && (found[2] >= 8 || c.kind == "time" || c.kind == "timetz") {
			start = found[2]
		}
	}
	if start < 0 {
		return text, nil, nil
	}
	zone = bytes.TrimLeft(text[start:], "0123456789:.")
	return text[:start], text[start : len(text)-len(zone)], zone
}

// isISODate recognizes the usual date faster than bareDate.
func isISODate(text []byte) bool {
	text = bytes.TrimRight(text, "T ")
	return len(text) == len("2006-01-02") && text[4] == '-' && text[7] == '-' && len(bytes.Trim(text, "0123456789-")) == 0
}

// isUTC reports whether the text after a time of day names no other zone than UTC.
func isUTC(rest []byte) bool {
	if len(rest) == 0 {
		return true
	}
	for word := range strings.FieldsSeq(strings.ToUpper(string(rest))) {
		switch strings.Trim(word, "+-0:") {
		case "", "Z", "UTC", "GMT", "AM", "PM", "BC", "AD":
		default:
			return false
		}
	}
	return true
}
