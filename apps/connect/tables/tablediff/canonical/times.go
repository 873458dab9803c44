package canonical

import (
	"bytes"
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"time"
)

const (
	clockPattern = `([01]\d|2[0-4]):([0-5]\d):([0-5]\d)(\.\d+)?`
	zonePattern  = `(?:Z|([+-])(\d\d)(?::(\d\d))?(?::(\d\d))?)?`
)

func pattern(expression string) func() *regexp.Regexp {
	return sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile("^" + expression + "$") })
}

var (
	timestampForm = pattern(`([+-]?\d{4,9})-(\d\d)-(\d\d)(?:[ T]` + clockPattern + zonePattern + `)?( BC)?`)
	zonedTimeForm = pattern(`(?:1970-01-01[ T])?` + clockPattern + zonePattern)
	intervalForm  = pattern(`P(?:(-?\d{1,10})Y)?(?:(-?\d{1,10})M)?(?:(-?\d{1,10})D)?` +
		`(?:T(?:(-?\d{1,12})H)?(?:(-?\d{1,12})M)?(?:(-?\d{1,15})(?:\.(\d{1,9}))?S)?)?`)
)

// number reads a group of a pattern. An empty group is 0.
func number(digits string) int64 {
	n, _ := strconv.ParseInt(digits, 10, 64)
	return n
}

func seconds(parts []string) int64 {
	return number(parts[0])*3600 + number(parts[1])*60 + number(parts[2])
}

// secondsInUTC reads the groups of clockPattern and zonePattern.
func secondsInUTC(groups []string) int64 {
	return seconds(groups) - number(groups[4]+"1")*seconds(groups[5:])
}

// trimFraction removes the zeros that end a fraction of a second.
func trimFraction(text []byte) []byte {
	if point := bytes.IndexByte(text, '.'); point >= 0 {
		if _, rest := cutDigits(text[point+1:]); len(rest) == 0 {
			return bytes.TrimSuffix(bytes.TrimRight(text, "0"), []byte("."))
		}
	}
	return text
}

// appendTimestamp appends a time in UTC, and only the date for midnight. The year 0 is 1 BC.
func appendTimestamp(dst, cell []byte) []byte {
	const dateEnd, clockEnd = len(time.DateOnly), len(time.DateTime)
	plain := bytes.TrimSuffix(bytes.TrimSuffix(cell, []byte("Z")), []byte("+00"))
	if len(cell) == dateEnd {
		return append(dst, cell...)
	}
	if len(plain) >= clockEnd && (plain[dateEnd] == ' ' || plain[dateEnd] == 'T') {
		if _, rest := cutDigits(bytes.TrimPrefix(plain[clockEnd:], []byte("."))); len(rest) == 0 {
			return appendClock(append(dst, plain[:dateEnd]...), plain[dateEnd+1:])
		}
	}
	m := timestampForm().FindStringSubmatch(string(cell))
	if m == nil {
		return append(dst, cell...)
	}
	year, month, day := int(number(m[1])), time.Month(number(m[2])), int(number(m[3]))
	if m[len(m)-1] != "" {
		year = 1 - year
	}
	t := time.Date(year, month, day, 0, 0, 0, 0, time.UTC)
	if t.Month() != month || t.Day() != day {
		return append(dst, cell...)
	}
	t = t.Add(time.Duration(secondsInUTC(m[4:])) * time.Second)
	return appendClock(t.AppendFormat(dst, time.DateOnly), []byte(t.Format(time.TimeOnly)+m[7]))
}

func appendClock(dst, clock []byte) []byte {
	clock = trimFraction(clock)
	if string(clock) == "00:00:00" {
		return dst
	}
	return append(append(dst, ' '), clock...)
}

func appendTimeInUTC(dst, cell []byte) []byte {
	m := zonedTimeForm().FindStringSubmatch(string(cell))
	if m == nil {
		return append(dst, cell...)
	}
	dst = time.Unix(secondsInUTC(m[1:]), 0).UTC().AppendFormat(dst, time.TimeOnly)
	return append(append(dst, trimFraction([]byte(m[4]))...), 'Z')
}

// appendDuration keeps months, days and hours apart, since their lengths vary.
func appendDuration(dst, cell []byte) []byte {
	if !bytes.HasPrefix(cell, []byte("P")) {
		return append(dst, trimFraction(bytes.TrimSuffix(cell, []byte("Z")))...)
	}
	m := intervalForm().FindStringSubmatch(string(cell))
	if m == nil {
		return append(dst, cell...)
	}
	whole, nanos := seconds(m[4:]), number((m[7] + "000000000")[:9])
	if strings.HasPrefix(m[6], "-") {
		nanos = -nanos
	}
	if months, days := 12*number(m[1])+number(m[2]), number(m[3]); months != 0 || days != 0 {
		dst = fmt.Appendf(dst, "%d months %d days ", months, days)
	}
	if whole < 0 || (whole == 0 && nanos < 0) {
		dst = append(dst, '-')
		whole, nanos = -whole, -nanos
	}
	if nanos < 0 {
		whole, nanos = whole-1, nanos+1e9
	}
	clock := fmt.Appendf(nil, "%02d:%02d:%02d.%09d", whole/3600, whole/60%60, whole%60, nanos)
	return append(dst, trimFraction(clock)...)
}
