package avro

import (
	"math"
	"strings"
	"time"
)

// The seconds from 1970 to the years 0 and 10000, between which RFC 3339 has a text.
const (
	textSecondsMin = -62167219200
	textSecondsMax = 253402300800
)

// layout returns the form of a date, time or timestamp.
func (l logical) layout() string {
	switch l.kind {
	case logicalDate:
		return time.DateOnly
	case logicalTime:
		return "15:04:05.999999999"
	case logicalLocalTimestamp:
		return "2006-01-02T15:04:05.999999999"
	}
	return time.RFC3339Nano
}

// toTime returns the time for a count of units, if its layout can show it.
func (l logical) toTime(count int64) (time.Time, bool) {
	var seconds, nanoseconds int64
	if l.unit == day {
		seconds = count * int64(day/time.Second)
	} else {
		perSecond := int64(time.Second / l.unit)
		seconds, nanoseconds = count/perSecond, count%perSecond*int64(l.unit)
	}
	t := time.Unix(seconds, nanoseconds).UTC()
	if l.kind == logicalTime {
		return t, count >= 0 && count < int64(day/l.unit)
	}
	return t, t.Unix() >= textSecondsMin && t.Unix() < textSecondsMax
}

// parseTime returns the count of units for a text, or the reason why there is none.
func (l logical) parseTime(text string) (count int64, reason string) {
	t, err := time.Parse(l.layout(), strings.Replace(text, " ", "T", 1))
	if err != nil {
		example := time.Date(2030, time.January, 31, 23, 59, 0, 0, time.UTC).Format(l.layout())
		return 0, "is no " + l.name + `: write a number, or a string such as "` + example + `"`
	}
	seconds, nanoseconds := t.Unix(), int64(t.Nanosecond())
	switch l.kind {
	case logicalDate:
		return seconds / int64(day/time.Second), ""
	case logicalTime:
		seconds -= textSecondsMin
	}
	if nanoseconds%int64(l.unit) != 0 {
		return 0, "has more decimal places than " + l.name + " can hold"
	}
	if l.unit == time.Nanosecond && (t.Before(time.Unix(0, math.MinInt64)) || t.After(time.Unix(0, math.MaxInt64))) {
		return 0, "is outside the range of " + l.name
	}
	return seconds*int64(time.Second/l.unit) + nanoseconds/int64(l.unit), ""
}
