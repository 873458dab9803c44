package when

import (
	"cmp"
	"math/big"
	"regexp"
	"strconv"
	"strings"
	"time"
)

// Reading is how well a time was understood.
type Reading uint8

// The readings.
const (
	Unreadable Reading = iota
	Ambiguous          // the zone is missing or unclear, and the time is the latest possible one
	Exact
)

// Time reads a date, or the seconds, milliseconds, microseconds or nanoseconds since 1970.
func Time(text string) (millis int64, _ Reading) {
	text = unquote(text)
	if n, err := strconv.ParseInt(text, 10, 64); err == nil && n >= earliestNumber && n < latestNumber {
		return n, Exact
	}
	if t, err := time.Parse(time.RFC3339, text); err == nil {
		return millisOf(t), Exact
	}
	if n := decimal(text); n != nil {
		return since1970(n)
	}
	return parseDate(text)
}

func millisOf(t time.Time) int64 { return t.Add(time.Millisecond - 1).UnixMilli() }

// A number has the unit with which it is between the years 1998 and 10000. Others, such as 60000 or
// 20270115, were hardly meant as a time in 1970.
const earliestNumber, latestNumber = 900e9, 253_402_300_800_000

func since1970(n *big.Rat) (int64, Reading) {
	if n.Sign() <= 0 {
		return 0, Exact
	}
	for _, perSecond := range [...]int64{1, 1e3, 1e6, 1e9} {
		millis := rounded(new(big.Rat).Mul(n, big.NewRat(1000, perSecond)))
		if millis >= earliestNumber && millis < latestNumber {
			return millis, Exact
		}
	}
	return 0, Unreadable
}

var (
	// remark follows the offset in JavaScript's Date, Java's ZonedDateTime and Go's Time.
	remark = regexp.MustCompile(`( \(.*\)|\[.*\]| m=[+-][\d.]+)$`)
	// dateForm matches the day, the minute, the second, the zone, and the year of java.util.Date.
	dateForm = regexp.MustCompile(`^([^:]+?)(?:[Tt ](\d\d?:\d\d)(:\d\d(?:[.,]\d+)?)?(.*?)( \d{4})?)?$`)
	// offsetForm allows the name that Go adds.
	offsetForm = regexp.MustCompile(
		`^(?:GMT|UTC)?([+-])([01]\d)(?::?([0-5]\d)(?::?([0-5]\d))?)?(?: [A-Za-z]{3}\S*| [+-]\d+)?$`)
	abbreviation = regexp.MustCompile(`^([A-Za-z]{3,5})?$`)
)

var dayLayouts = [...]string{time.DateOnly, "Mon Jan 2 2006", "Mon, 2 Jan 2006", "2 Jan 2006"}

func parseDate(text string) (int64, Reading) {
	parts := dateForm.FindStringSubmatch(remark.ReplaceAllString(text, ""))
	if parts == nil {
		return 0, Unreadable
	}
	local := parts[1] + parts[5] + " " + cmp.Or(parts[2], "00:00") + cmp.Or(parts[3], ":00")
	offset, reading := parseZone(strings.TrimSpace(parts[4]))
	for _, layout := range dayLayouts {
		if t, err := time.Parse(layout+" "+time.TimeOnly, local); err == nil && reading != Unreadable {
			return millisOf(t.Add(-offset)), reading
		}
	}
	return 0, Unreadable
}

// zoneHours has the abbreviations with one usual meaning, and no other in which a time comes later.
// CST, IST and AST are not among them.
var zoneHours = map[string]float64{
	"Z": 0, "z": 0, "UT": 0, "UTC": 0, "GMT": 0,
	"WET": 0, "WEST": 1, "BST": 1, "CET": 1, "CEST": 2, "EET": 2, "EEST": 3, "MSK": 3,
	"WAT": 1, "CAT": 2, "SAST": 2, "EAT": 3,
	"PKT": 5, "ICT": 7, "WIB": 7, "HKT": 8, "SGT": 8, "JST": 9, "KST": 9,
	"AWST": 8, "ACST": 9.5, "ACDT": 10.5, "AEST": 10, "AEDT": 11, "NZST": 12, "NZDT": 13,
	"ART": -3, "BRT": -3, "EDT": -4, "EST": -5, "CDT": -5, "MDT": -6, "MST": -7, "PDT": -7, "PST": -8,
	"AKDT": -8, "AKST": -9, "HST": -10,
}

// westernmost is the offset of the zone in which a time comes last.
const westernmost = -12 * time.Hour

func parseZone(text string) (offset time.Duration, _ Reading) {
	if hours, isKnown := zoneHours[text]; isKnown {
		return time.Duration(hours * float64(time.Hour)), Exact
	}
	if abbreviation.MatchString(text) {
		return westernmost, Ambiguous
	}
	parts := offsetForm.FindStringSubmatch(text)
	if parts == nil {
		return 0, Unreadable
	}
	for i, unit := range [...]time.Duration{time.Hour, time.Minute, time.Second} {
		n, _ := strconv.Atoi(parts[1] + parts[2+i]) // 0 if the part is missing
		offset += time.Duration(n) * unit
	}
	return offset, Exact
}
